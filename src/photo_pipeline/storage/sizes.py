"""Limit and remove the stored on-demand sizes of a photo. A request recreates a removed size."""

from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.pictures.on_demand import Size
from photo_pipeline.storage.blobs import Blobs, is_size, photo_prefixes
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses

MAX_CUSTOM_SIZES: Final = 100  # per photo; standard widths are few, so they need no limit


async def trim_sizes(photo: Photo, new_key: str, blobs: Blobs, uses: MongoSizeUses | None) -> None:
    """Remove the oldest custom sizes, so that MAX_CUSTOM_SIZES remain, including *new_key*."""
    others = [
        key
        for key in await _stored(photo.id, blobs)
        if key != new_key
        and (size := Size.parse(PurePosixPath(key).stem))
        and size.is_custom(photo)
    ]
    excess = max(0, len(others) + 1 - MAX_CUSTOM_SIZES)
    await _remove(others[:excess], blobs, uses)


async def remove_sizes(photo_id: str, blobs: Blobs, uses: MongoSizeUses | None) -> None:
    await _remove(await _stored(photo_id, blobs), blobs, uses)


async def _stored(photo_id: str, blobs: Blobs) -> list[str]:
    _, renditions = photo_prefixes(photo_id)
    return list(filter(is_size, await blobs.keys_under(renditions)))


async def _remove(keys: Sequence[str], blobs: Blobs, uses: MongoSizeUses | None) -> None:
    for key in keys:
        await blobs.delete(key)
    if keys and uses:
        await uses.forget(keys)
