"""The folder that ``init`` writes. A site's steps need these values, but not the roles."""

from typing import Final

SETTINGS_FILE: Final = "settings.env"
FOLDER_MODE: Final = 0o2750
"""The service reads the files as a member of their group. With the setgid bit, a file keeps that
group when an editor replaces it."""
