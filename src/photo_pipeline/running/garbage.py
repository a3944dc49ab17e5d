"""Exempt long-lived objects from garbage collection."""

import gc
from typing import Final

IMPORT_THRESHOLD: Final = 30_000
"""The collection threshold during imports, which create ten times as many objects and no garbage.
With Python's default, collections take a tenth of the start-up time."""

_DEFAULT_THRESHOLD: Final = gc.get_threshold()


def collect_seldom() -> None:
    """Skip most collections while modules are imported."""
    gc.set_threshold(IMPORT_THRESHOLD)


def freeze_existing_objects() -> None:
    """Collect as usual, but only what is created from now on.

    Otherwise the collector walks through all modules and connections every few photos, which took a
    seventh of a worker's CPU time.
    """
    gc.freeze()
    gc.set_threshold(*_DEFAULT_THRESHOLD)
