"""The registry of built-in stages, in processing order, and of built-in subscribers.

Each name is a module in ``pipeline/stages/`` or ``pipeline/subscribers/``. Its role, queues, dead
letters, status, retries and metrics follow from the name. ``pipeline/extensions.py`` finds the
stages and subscribers of installed packages.
"""

from typing import Final

PIPELINE: Final[tuple[str, ...]] = (
    "resize",
    "watermark",
    "detect",
)

SUBSCRIBERS: Final[tuple[str, ...]] = (
    "notify",
    "archive",
    "monitor",
)
