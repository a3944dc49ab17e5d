"""What differs between the photo storage and the archive when they are compared."""

from collections.abc import Callable
from dataclasses import dataclass
from operator import attrgetter
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.storage.blobs import archived_original_key


@dataclass(frozen=True, slots=True, kw_only=True)
class Purpose:
    """What a storage is for.

    ``original`` returns the key of a photo's original there. ``one_per_url``: another URL begins
    another, empty storage, so each URL has its own record. ``remedy`` says how to correct a wrong
    storage, and ``if_lost`` what else helps if its photos are permanently lost.
    """

    original: Callable[[Photo], str]
    one_per_url: bool
    remedy: str
    if_lost: str = ""


PHOTOS: Final = Purpose(
    original=attrgetter("original"),
    one_per_url=False,
    remedy="mount the missing volume, or set PHOTO_STORAGE_URL to the same for all roles",
    if_lost="; if the photos are lost for good, run `photo-pipeline use-storage`",
)
ARCHIVE: Final = Purpose(
    original=archived_original_key,
    one_per_url=True,
    remedy="mount the missing volume, or set PHOTO_ARCHIVE_URL to a new folder to begin another "
    "archive",
)
