"""Make sure that the photo storage and the archive are those that belong to the database.

Roles with different folders or buckets, or without their volume, would report every photo as
missing, and ``reconcile`` could delete the photos of another installation. So the database has one
record with a random id, and its storage has a small blob that is named after the id. A copy of the
storage has that blob too.

A role that finds no record writes the blob first and then the record. The first record wins, so
roles that start at the same time agree, and no crash leaves a record without its blob.

The archive has a record for each URL, because another URL begins another archive.
"""
