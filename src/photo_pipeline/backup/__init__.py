"""Back up an installation with mongodump and restic, and restore it."""
