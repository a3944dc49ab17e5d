"""Remove photos: the trash, the blocklist, erasure, and their recovery records."""
