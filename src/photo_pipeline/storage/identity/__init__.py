"""Make sure that the photo storage and the archive belong to the database.

A role that uses the wrong folder or bucket, or whose volume is not mounted, would report every
photo as missing, and ``reconcile`` could delete the photos of another installation. So the database
has one record with a random id, and its storage has an *id file* that is named after the id. A
copy of the storage has that file too.

A role that finds no record writes the id file first, so no crash leaves a record without its file.
The first record wins, so roles that start at the same time agree.

While the roles run, they write a heartbeat into the id file of the photo storage.

A restore begins a new generation, which stops the roles of the database that it came from.

The archive has a record for each URL, because a new URL starts a new archive.
"""
