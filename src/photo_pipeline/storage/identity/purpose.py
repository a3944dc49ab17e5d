"""What differs between the photo storage and the archive when they are compared."""

from collections.abc import Callable
from dataclasses import dataclass
from operator import attrgetter
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.storage.blobs import archived_original_key


@dataclass(frozen=True, slots=True, kw_only=True)
class Purpose:
    """The role of a storage: photo storage or archive."""

    original: Callable[[Photo], str]  # returns the key of a photo's original in this storage
    one_per_url: bool  # a new URL starts a new, empty storage with its own record
    remedy: str  # how to correct a wrong storage
    if_lost: str = ""  # more advice, in case the photos are permanently lost
    if_emptied: str = ""  # replaces both if the right bucket has lost its files


PHOTOS: Final = Purpose(
    original=attrgetter("original"),
    one_per_url=False,
    remedy="mount the missing volume, or set PHOTO_STORAGE_URL to the same for all roles",
    if_lost="; to refill it from the backup, run `photo-pipeline recover --missing-files`; "
    "if the photos are lost for good, run `photo-pipeline use-storage`",
    if_emptied="run `photo-pipeline recover --missing-files`, which refills the bucket from the "
    "backup; if the photos are lost for good, run `photo-pipeline use-storage`",
)
ARCHIVE: Final = Purpose(
    original=archived_original_key,
    one_per_url=True,
    remedy="mount the missing volume, or set PHOTO_ARCHIVE_URL to a new folder to begin another "
    "archive",
)
