"""Describe photos to moderators."""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Mapping, Sequence
from typing import Final

from aiohttp import web

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.views.review_item import ReviewItem, review_item
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL

_UNMODERATED: Final = Moderation(gate=Gate.OFF, verdict=Verdict.PASSED)


async def review_items(request: web.Request, photos: Sequence[Photo]) -> list[ReviewItem]:
    """Return what moderators see of *photos*, with the verdict counts of each uploader.

    If a photo has an owner, the owner counts as its uploader, because all owners share one API key.
    """
    stores = request.app[SERVICES].all_stores
    counts = stores.photos.counts
    public_url = request.app[PUBLIC_URL]
    owners = {photo.owner for photo in photos if photo.owner}
    names = {photo.uploaded_by for photo in photos if photo.uploaded_by and not photo.owner}
    owner_counts = await _count_each(counts.of_owner, owners)
    name_counts = await _count_each(counts.of_uploader, names)
    owner_names = await stores.owners.names(owners)

    def uploader_counts(photo: Photo) -> Mapping[Verdict, int] | None:
        if photo.owner:
            return owner_counts[photo.owner]
        if photo.uploaded_by:
            return name_counts[photo.uploaded_by]
        return None

    def item(photo: Photo) -> ReviewItem:
        moderation = photo.moderation or _UNMODERATED
        owner_name = owner_names.get(photo.owner) if photo.owner else None
        return review_item(photo, moderation, public_url, uploader_counts(photo), owner_name)

    return list(map(item, photos))


async def _count_each(
    count: Callable[[str], Awaitable[Mapping[Verdict, int]]], names: Collection[str]
) -> dict[str, Mapping[Verdict, int]]:
    counts = await asyncio.gather(*map(count, names))
    return dict(zip(names, counts, strict=True))
