"""Tune garbage collection and the memory allocator."""

import ctypes
import gc
from typing import Final

IMPORT_THRESHOLD: Final = 30_000
"""The collection threshold during imports, which create about 300,000 objects and no garbage. With
Python's default, collections take a tenth of the start-up time."""

KEPT_BYTES: Final = 8 * 1024 * 1024  # several times the renditions of a photo

_DEFAULT_THRESHOLD: Final = gc.get_threshold()

# parameters of mallopt(3)
_M_TRIM_THRESHOLD: Final = -1
_M_MMAP_THRESHOLD: Final = -3


def collect_seldom() -> None:
    gc.set_threshold(IMPORT_THRESHOLD)


def freeze_existing_objects() -> None:
    """Reset the threshold, and exempt all existing objects from collection.

    Otherwise the collector walks through all modules and connections every few photos, which took a
    seventh of a worker's CPU time.
    """
    gc.freeze()
    gc.set_threshold(*_DEFAULT_THRESHOLD)


def keep_freed_memory() -> None:
    """Keep up to KEPT_BYTES of freed memory for the next photo.

    By default glibc returns that memory to the kernel, and then gets it back page by page.
    """
    if mallopt := getattr(ctypes.CDLL(None), "mallopt", None):  # only glibc has it
        mallopt(_M_TRIM_THRESHOLD, KEPT_BYTES)
        mallopt(_M_MMAP_THRESHOLD, KEPT_BYTES)
