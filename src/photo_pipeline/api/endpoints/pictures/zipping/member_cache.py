"""Cache the members of download links.

Every request for a link needs all its members, even one for a few bytes. Decoding a status
document costs several times as much as reading it.
"""

from collections.abc import Sequence
from contextlib import suppress
from hashlib import sha256
from itertools import batched
from typing import Final

from aiohttp import web
from cachetools import LRUCache

from photo_pipeline import errors
from photo_pipeline.api.endpoints.pictures.zipping.plan import Member, member_of
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.storage.mongo.photos import MongoPhotos

MAX_CACHED: Final = 20_000  # two links of the largest size; a member takes under a kilobyte
BATCH_SIZE: Final = 100  # status documents per query

TAKEN_DOWN: Final = (errors.UnknownPhotoError, errors.WithheldError)


class MemberCache:
    """Reuses a member only for exactly the same bytes of a status document, so none is stale.

    The revision would not do as a key, because a change of claims may keep it.
    """

    def __init__(self, photos: MongoPhotos) -> None:
        self._photos = photos
        self._cache: LRUCache[tuple[str, bytes], Member | None] = LRUCache(MAX_CACHED)

    async def current(self, photo_ids: Sequence[str], share: Share) -> list[Member]:
        """Return the members in the order of *photo_ids*, without the photos that are taken down.

        Raises the error of any other photo that has no member now.
        """
        by_id: dict[str, Member] = {}
        for batch in batched(photo_ids, BATCH_SIZE):
            for encoded in await self._photos.encoded(batch):
                if member := await self._member(encoded, share):
                    by_id[member.photo_id] = member
        return [by_id[photo_id] for photo_id in photo_ids if photo_id in by_id]

    async def _member(self, encoded: bytes, share: Share) -> Member | None:
        key = share.id, sha256(encoded).digest()
        if key in self._cache:
            return self._cache[key]
        member = None
        if photo := await self._photos.decode(encoded):
            with suppress(*TAKEN_DOWN):
                member = member_of(photo.id, photo, share)
        self._cache[key] = member
        return member


MEMBER_CACHE: Final = web.AppKey("member_cache", MemberCache)
