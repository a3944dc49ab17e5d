"""The folders of a site. Its steps need these values, but not the roles."""

from pathlib import Path
from typing import Final

SETTINGS_FILE: Final = "settings.env"
FOLDER_MODE: Final = 0o2750
"""The service reads the files as a member of their group. With the setgid bit, a file keeps that
group when an editor replaces it."""

PHOTOS_VOLUME: Final = Path("/var/lib/photo-pipeline/photos")
BUCKET_COPY_VOLUME: Final = Path("/var/lib/photo-pipeline/bucket-copy")
"""The image's folder for the bucket's copy. Only the services backup and nightly mount it."""
MOVED: Final = "moved"
"""The volume's folder for its old files after a move. Even if empty, it stops a second move."""
