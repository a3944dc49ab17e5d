"""The names that API keys and requests use for presets, views and shares.

They are apart from the models, so that a command can read a key without importing those.
"""

import re
from typing import Final

NAME: Final = re.compile("[a-z0-9][a-z0-9_-]{0,63}")
"""The names of renditions and presets: safe in URLs, on the command line and in metric labels."""
NAME_RULE: Final = (
    "must consist of a-z, 0-9, - and _ (at most 64 characters), and start with a letter or digit"
)

DEFAULT_PRESET: Final = "default"
OWN_PRESETS: Final = "*"
"""Stands for the site's own presets: ``default``, and those in its presets file."""

VISITOR: Final = "visitor"
"""The view of a photo that an application may pass on to anybody."""
VISITOR_WITH_OWNERS: Final = "visitor with owners"
"""The view of a key with ``owners=shown``. No request can ask for it."""
GUEST: Final = "guest"
"""The view of a share that also has private photos, and file names."""

SHARE_PREFIX: Final = "photoshare_"  # identifies a share's token without a lookup
