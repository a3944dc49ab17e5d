"""Make sure that the photo storage and the archive belong to the database.

A role that uses the wrong folder or bucket, or whose volume is not mounted, would report every
photo as missing, and ``reconcile`` could delete the photos of another installation. So the database
has one record with a random id, and its storage has a marker file that is named after the id. A
copy of the storage has the marker too.

A role that finds no record writes the marker first, so no crash leaves a record without its marker.
The first record wins, so roles that start at the same time agree.

While the roles run, they write a heartbeat into the marker of the photo storage.

A restore begins a new generation, which stops the roles of the database that it came from.

The archive has a record for each URL, because a new URL starts a new archive.
"""
