"""The owners in memory."""

import re
from collections.abc import AsyncIterator, Collection, Mapping, Sequence
from contextlib import asynccontextmanager
from datetime import datetime
from typing import Any

from photo_pipeline.domain.owners import StoredOwner, Usage
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.search.name_patterns import name_patterns
from photo_pipeline.domain.status import NOT_DELETED
from photo_pipeline.storage.mongo.access.credentials import StoredToken
from photo_pipeline.storage.mongo.owners.usage import Reservation
from photo_pipeline.storage.photos import Selection
from support.fakes.photos import FakePhotos


class FakeOwners:
    """The owners in memory; their usage is counted in *photos* each time."""

    def __init__(self, photos: FakePhotos | None = None) -> None:
        self._photos = photos or FakePhotos()
        self.owners: dict[str, StoredOwner] = {}
        self.revoked: list[str] = []

    async def ensure_indexes(self) -> None:
        return None

    async def get(self, owner: str) -> StoredOwner | None:
        return self.owners.get(owner)

    async def describe(self, owner: str) -> StoredOwner | None:
        if owner not in self.owners:
            return None
        own = await self._photos.page(Selection(statuses=NOT_DELETED, owners=(owner,)), 10_000)
        usage = Usage(len(own), sum(photo.bytes for photo in own))
        return self.owners[owner].model_copy(update={"usage": usage})

    async def page(
        self, after: str | None, limit: int, *, ids: Sequence[str] = (), name: str | None = None
    ) -> list[StoredOwner]:
        patterns = [] if name is None else name_patterns(name)
        matching = sorted(
            owner.id
            for owner in self.owners.values()
            if after is None or owner.id > after
            if not ids or owner.id in ids
            if all(re.search(each, owner.name or "", re.IGNORECASE) for each in patterns)
        )
        return [found for owner in matching[:limit] if (found := await self.describe(owner))]

    async def names(self, ids: Collection[str]) -> dict[str, str]:
        return {each.id: each.name for each in self.owners.values() if each.id in ids and each.name}

    async def put(self, owner: str, fields: Mapping[str, Any]) -> None:
        self.owners[owner] = self.owners.get(owner, StoredOwner(id=owner)).model_copy(update=fields)

    async def max_per_day(self, owner: str) -> int | None:
        return self.owners.get(owner, StoredOwner(id=owner)).max_per_day

    async def check_quota(self, owner: str, size: int, added: int = 1) -> None:
        if (found := await self.describe(owner)) and (refusal := found.refusal(size, added=added)):
            raise refusal

    @asynccontextmanager
    async def reserve(
        self, photo_id: str, changes: Mapping[str, Usage]
    ) -> AsyncIterator[Reservation]:
        for owner, change in changes.items():
            await self.put(owner, {})
            await self.check_quota(owner, change.bytes)
        yield Reservation()

    async def revoke(self, owner: str) -> None:
        self.revoked.append(owner)

    async def revoked_since(self, owner: str, since: datetime) -> bool:
        return False


class FakeTokens:
    """The tokens in memory."""

    def __init__(self) -> None:
        self.tokens: dict[str, StoredToken] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def add(self, token: StoredToken) -> None:
        self.tokens[token.digest] = token

    async def find(self, digest: str) -> StoredToken | None:
        token = self.tokens.get(digest)
        return token if token and token.expires_at > utc_now() else None
