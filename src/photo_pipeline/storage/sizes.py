"""Limit and remove the stored on-demand sizes of a photo. A request recreates a removed size."""

from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.sizes.on_demand import Size
from photo_pipeline.storage.blobs import Blobs, is_size, photo_prefixes
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses

MAX_CUSTOM_SIZES: Final = 100
"""The limit per photo. Standard widths are few, so only the budget of bytes limits them."""
BUDGET_FACTOR: Final = 10  # times the bytes of a photo's original and renditions
MIN_BUDGET_BYTES: Final = 20_000_000


def budget_bytes(photo: Photo) -> int:
    """Return how many bytes all sizes of *photo* may take."""
    own_bytes = photo.bytes + sum(rendition.bytes for rendition in photo.renditions)
    return max(MIN_BUDGET_BYTES, BUDGET_FACTOR * own_bytes)


async def make_room(
    photo: Photo, new_key: str, new_bytes: int, blobs: Blobs, uses: MongoSizeUses
) -> None:
    """Remove other sizes of *photo*, so that the size *new_key* fits within two limits.

    Above MAX_CUSTOM_SIZES, the oldest custom sizes are removed. Above the budget of bytes, sizes
    that were requested only once are removed first, and then the sizes that are in use.
    """
    bytes_by_key = await stored_sizes(photo.id, blobs)
    bytes_by_key.pop(new_key, None)
    keys_to_remove = _excess_custom_keys(photo, new_key, list(bytes_by_key))
    remaining_keys = [key for key in bytes_by_key if key not in keys_to_remove]
    remaining_bytes = sum(bytes_by_key[key] for key in remaining_keys)
    excess_bytes = new_bytes + remaining_bytes - budget_bytes(photo)
    if excess_bytes > 0:
        used_keys = await uses.used(remaining_keys)
        # The sort is stable, so each of the two groups stays oldest first.
        unused_first = sorted(remaining_keys, key=lambda key: key in used_keys)
        for key in unused_first:
            keys_to_remove.append(key)
            excess_bytes -= bytes_by_key[key]
            if excess_bytes <= 0:
                break
    await _remove(keys_to_remove, blobs, uses)


def _excess_custom_keys(photo: Photo, new_key: str, oldest_first: Sequence[str]) -> list[str]:
    """Return the oldest custom sizes that would exceed MAX_CUSTOM_SIZES once *new_key* is added."""
    if not _is_custom(new_key, photo):
        return []
    custom_keys = [key for key in oldest_first if _is_custom(key, photo)]
    excess_count = max(0, len(custom_keys) + 1 - MAX_CUSTOM_SIZES)
    return custom_keys[:excess_count]


async def remove_sizes(photo_id: str, blobs: Blobs, uses: MongoSizeUses | None) -> None:
    sizes = await stored_sizes(photo_id, blobs)
    await _remove(list(sizes), blobs, uses)


async def stored_sizes(photo_id: str, blobs: Blobs) -> dict[str, int]:
    """Return the bytes of each stored size by its key, oldest first."""
    _, renditions = photo_prefixes(photo_id)
    files = await blobs.bytes_under(renditions)
    return {key: byte_count for key, byte_count in files.items() if is_size(key)}


def _is_custom(key: str, photo: Photo) -> bool:
    size = Size.parse(PurePosixPath(key).stem)
    return size is not None and size.is_custom(photo)


async def _remove(keys: Sequence[str], blobs: Blobs, uses: MongoSizeUses | None) -> None:
    for key in keys:
        await blobs.delete(key)
    if keys and uses:
        await uses.forget(keys)
