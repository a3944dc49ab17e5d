"""Choose a picture to serve while an on-demand size is not ready.

A stand-in has the aspect ratio of the size, and a format that the URL and ``Accept`` allow.
"""

from collections.abc import Collection, Sequence
from fractions import Fraction
from pathlib import PurePosixPath
from typing import Final, NamedTuple

from photo_pipeline.domain.photo import Rendition
from photo_pipeline.domain.rules.sizes.on_demand import Size, SizedPicture, sized_picture
from photo_pipeline.domain.rules.sizes.uncropped import whole_pictures
from photo_pipeline.storage.blobs import Blobs, size_key
from photo_pipeline.storage.sizes import stored_sizes

_FORMATS_WITHOUT_ACCEPT: Final = ("jpeg", "png")


class StoredSize(NamedTuple):
    """An on-demand size that is in the storage."""

    picture: SizedPicture
    bytes: int

    @property
    def width(self) -> int:
        return self.picture.dimensions[0]

    def covers(self, wanted: SizedPicture) -> bool:
        """Return whether a browser can show this size as *wanted* without enlarging it."""
        return self.width >= wanted.dimensions[0]


def allowed_formats(picture: SizedPicture, accepted: Sequence[str]) -> set[str]:
    """Return the formats of a stand-in for *picture*; *accepted* are those in ``Accept``."""
    if picture.size.format:
        return {picture.size.format}
    return {picture.format, *(accepted or _FORMATS_WITHOUT_ACCEPT)}


def find_rendition(picture: SizedPicture, formats: Collection[str]) -> Rendition | None:
    """Return a rendition that shows the same as *picture* in one of *formats*, or None."""
    if picture.changes_ratio:
        return None
    source = picture.source
    same_size = [
        rendition
        for rendition in whole_pictures(picture.photo)
        if rendition.stage == source.stage and rendition.width == source.width
    ]
    larger = sorted(picture.larger_copies, key=lambda rendition: rendition.width)
    for rendition in (source, *same_size, *larger):  # in order of preference
        if rendition.format in formats:
            return rendition
    return None


async def find_stored_size(
    picture: SizedPicture, formats: Collection[str], blobs: Blobs
) -> StoredSize | None:
    """Return the smallest stored size that covers *picture*, else the largest, else None."""
    candidates = []
    stored = await stored_sizes(picture.photo.id, blobs)
    for key, byte_count in stored.items():
        size = Size.parse(PurePosixPath(key).name)
        if size is None or size.format is None or size.format not in formats:
            continue
        if not _has_same_shape(size, picture.size):
            continue
        other = sized_picture(picture.photo, size, size.format)
        # Skip an outdated file. After a change of the photo, such as blurring, the key differs.
        if other and size_key(other) == key:
            candidates.append(StoredSize(other, byte_count))
    candidates.sort(key=lambda each: each.width)
    for candidate in candidates:
        if candidate.covers(picture):
            return candidate
    return candidates[-1] if candidates else None


def _has_same_shape(size: Size, other: Size) -> bool:
    """Return whether both sizes have the same aspect ratio, and are of the same kind.

    A box such as ``800x600`` never matches a public crop such as ``w800-4x3``, because the box may
    cut the watermark off.
    """
    return size.ratio == other.ratio and _box_ratio(size) == _box_ratio(other)


def _box_ratio(size: Size) -> Fraction | None:
    """Return the aspect ratio of a size such as ``800x600``, and None for other sizes."""
    if size.width and size.height and not size.ratio:
        return Fraction(size.width, size.height)
    return None
