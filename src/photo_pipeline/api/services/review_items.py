"""Describe photos to moderators."""

import asyncio
from collections.abc import Sequence

from aiohttp import web

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.views.review_item import ReviewItem, review_item
from photo_pipeline.http.path_prefix import PUBLIC_URL


async def review_items(request: web.Request, photos: Sequence[Photo]) -> list[ReviewItem]:
    """Return what moderators see of *photos*, and count other photos of their uploaders."""
    counts, public_url = request.app[SERVICES].all_stores.photos.counts, request.app[PUBLIC_URL]
    names = list({photo.uploaded_by for photo in photos if photo.uploaded_by})
    found = await asyncio.gather(*map(counts.of_uploader, names))
    of_uploader = dict(zip(names, found, strict=True))
    return [
        review_item(photo, photo.moderation, public_url, of_uploader.get(photo.uploaded_by or ""))
        for photo in photos
        if photo.moderation is not None
    ]
