"""Check that roles could work with MongoDB, without changing anything."""

from dataclasses import dataclass

from photo_pipeline.storage.mongo.client import Database, mongo_errors


@dataclass(frozen=True, slots=True)
class DatabaseState:
    """The version of MongoDB, and the name of its replica set or None."""

    version: str
    replica_set: str | None


async def inspect_database(database: Database) -> DatabaseState:
    """Read and write as a role does; raise StoreUnavailableError if that is not possible."""
    with mongo_errors():
        # This id matches nothing, but the update still needs a primary and write permission.
        await database["photos"].update_one({"_id": ""}, {"$set": {"status": ""}})
        await database["photos"].find_one({"_id": ""})
        hello = await database.command("hello")
        build = await database.command("buildInfo")
    return DatabaseState(str(build["version"]), hello.get("setName"))
