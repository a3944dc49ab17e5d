// Initiate a replica set of one and wait for its primary. The startup probe repeats this until it exits with 0: while the
// image creates its users, a server without replication responds.
try {
  db.getSiblingDB("admin").auth(process.env.MONGO_INITDB_ROOT_USERNAME, process.env.MONGO_INITDB_ROOT_PASSWORD);
  if (!db.hello().setName) {
    rs.initiate({ _id: "rs0", members: [{ _id: 0, host: "mongodb-0.mongodb:27017" }] });
  }
  quit(db.hello().isWritablePrimary ? 0 : 1);
} catch (error) {
  print(error.message);
  quit(1);
}
