"""Find the photo of a requested picture, also while MongoDB has no primary.

Every request reads the photo's record from the primary, so a deletion or a verdict takes effect at
once in all API processes, without any message from RabbitMQ. A record is the part of a status
document that pictures need. Concurrent requests share one read, and decoded records are cached.

Without a primary, the API reads from a secondary. If no secondary responds, it falls back on its
cache of recently read records. Both fallbacks may be stale.
"""

import time
from collections.abc import Callable, Collection, Mapping
from contextlib import suppress
from functools import partial
from operator import attrgetter
from typing import Final, NamedTuple, Protocol, Self

from cachetools import FIFOCache
from pydantic import model_serializer

from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.services.pictures.shared_reads import SharedReads
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.errors import StoreUnavailableError, UnknownPhotoError
from photo_pipeline.runtime.settings import MIB
from photo_pipeline.storage.mongo.picture_records import LEFT_OUT, MongoPictureRecords

NEEDS_PRIMARY: Final = "MongoDB: this picture needs the primary, which is unavailable"

MAX_KEPT_BYTES: Final = 32 * MIB  # about 6,000 records, or 800 with their decoded photos
_DECODED_FACTOR: Final = 8  # with its decoded photo, a record needs 8 times as much memory

MAX_KEPT_AGE_S: Final = 300.0
"""The maximum age of a cached record that serves as a fallback. This covers a restart of MongoDB,
and is far less than the day for which HTTP caches may keep the picture."""

MAX_KNOWN_CHANGES: Final = 10_000  # enough photos to cover a secondary's lag at 60 uploads/s
_MAX_ID_LENGTH: Final = 100
_LEFT_OUT: Final = frozenset(LEFT_OUT)


class ServedPhoto(Photo, frozen=True, defer_build=True):
    """A photo without the fields in LEFT_OUT, so it can be neither stored nor shown.

    Reading such a field raises AttributeError, so that no default is mistaken for the real value.
    """

    @classmethod
    def of(cls, photo: Photo) -> Self:
        # Copy the state as pickle does, because model_construct is slow and fills in the defaults.
        served = cls.__new__(cls)
        fields = {name: value for name, value in vars(photo).items() if name not in _LEFT_OUT}
        served.__setstate__(photo.__getstate__() | {"__dict__": fields})
        return served

    @model_serializer
    def _refuse(self) -> None:
        raise TypeError("a served photo is incomplete: read the whole status document")


class Served(NamedTuple):
    """A ServedPhoto or a complete Photo; *stale* is true if the primary has not confirmed it."""

    photo: Photo
    stale: bool = False
    share: Share | None = None  # the requested share, if it exists and has not expired


class _GuestIds(NamedTuple):
    photo: str
    share: str


class _Records(NamedTuple):
    photo: bytes | None
    share: Share | None = None


class AccessMigration(Protocol):
    """A migration that restricts pictures, so that it must reach a photo before a request does."""

    def is_due(self, photo: Photo) -> bool: ...

    async def migrate_photo(self, photo_id: str) -> None: ...


class _CacheEntry(NamedTuple):
    record: bytes
    revision: int
    read_at: float
    photo: Photo | None  # the decoded record; see ``_remember``

    @property
    def cost(self) -> int:
        return len(self.record) * (1 if self.photo is None else _DECODED_FACTOR)


class ServedPhotos:
    """Finds photos for picture requests. With a token, it finds only that owner's photos."""

    def __init__(
        self,
        records: MongoPictureRecords,
        clock: Callable[[], float] = time.monotonic,
        migration: AccessMigration | None = None,
    ) -> None:
        self._migration = migration
        self._records = records
        self._clock = clock
        self._primary = SharedReads("primary", records.read)
        self._with_shares = SharedReads("primary", self._read_with_shares)
        self._secondary = SharedReads("secondary", partial(records.read, secondary=True))
        # A FIFOCache evicts the entry that was written longest ago.
        self._cache = FIFOCache[str, _CacheEntry](MAX_KEPT_BYTES, getsizeof=attrgetter("cost"))
        self._revisions = FIFOCache[str, int](MAX_KNOWN_CHANGES)  # the latest known, by photo id

    async def get(self, photo_id: str, share_id: str | None = None) -> Served:
        """Return the photo, and the share; raise UnknownPhotoError or StoreUnavailableError."""
        served = None
        # An id that cannot be sent to MongoDB would fail the shared read for every request.
        if photo_id.isascii() and len(photo_id) <= _MAX_ID_LENGTH:
            served = await self._find_migrated(photo_id, share_id)
        if served is None or current_owner() not in (None, served.photo.owner):
            raise UnknownPhotoError(f"no photo {photo_id}")
        return served

    async def has_primary(self) -> bool:
        with suppress(StoreUnavailableError):
            await self._primary.get("")  # any id will do
            return True
        return False

    def note_change(self, photo_id: str, revision: int) -> None:
        """Record that the photo has reached *revision*, so that no older one is served."""
        self._revisions[photo_id] = max(revision, self._revisions.get(photo_id, 0))
        entry = self._cache.get(photo_id)
        if entry and entry.revision < revision:
            self._cache.pop(photo_id, None)

    async def close(self) -> None:
        await self._primary.close()
        await self._with_shares.close()
        await self._secondary.close()

    async def _find_migrated(self, photo_id: str, share_id: str | None) -> Served | None:
        served = await self._find(photo_id, share_id)
        if not (served and self._migration and self._migration.is_due(served.photo)):
            return served
        if not served.stale:
            await self._migration.migrate_photo(photo_id)
            served = await self._find(photo_id, share_id)
        if served and self._migration.is_due(served.photo):
            raise StoreUnavailableError(NEEDS_PRIMARY)
        return served

    async def _find(self, photo_id: str, share_id: str | None) -> Served | None:
        try:
            record, share = await self._read_primary(photo_id, share_id)
        except StoreUnavailableError:
            if photo := await self._fall_back(photo_id):
                return Served(photo, stale=True)
            raise
        if record is None:
            self._cache.pop(photo_id, None)
            return None
        photo = self._decoded(photo_id, record)
        self._remember(photo, record)
        return Served(photo, share=share)

    async def _read_primary(self, photo_id: str, share_id: str | None) -> _Records:
        if share_id is None:
            return _Records(await self._primary.get(photo_id))
        return await self._with_shares.get(_GuestIds(photo_id, share_id)) or _Records(None)

    async def _read_with_shares(self, ids: Collection[_GuestIds]) -> Mapping[_GuestIds, _Records]:
        share_ids = {each.share for each in ids}
        records = await self._records.read({each.photo for each in ids}, share_ids=share_ids)
        found_ids = share_ids.intersection(records)
        shares = {each: self._records.decode_share(records[each]) for each in found_ids}
        return {each: _Records(records.get(each.photo), shares.get(each.share)) for each in ids}

    async def _fall_back(self, photo_id: str) -> Photo | None:
        """Return the photo from a secondary or from the cache, whichever has the later revision.

        Return None if that copy is known to be outdated, or was read too long ago.
        """
        with suppress(StoreUnavailableError):
            await self._update_cache_from_secondary(photo_id)
        entry = self._cache.get(photo_id)
        if entry is None or entry.revision < self._revisions.get(photo_id, 0):
            return None
        if self._clock() - entry.read_at > MAX_KEPT_AGE_S:
            return None
        return self._decoded(photo_id, entry.record)

    async def _update_cache_from_secondary(self, photo_id: str) -> None:
        if record := await self._secondary.get(photo_id):
            photo = self._decoded(photo_id, record)
            entry = self._cache.get(photo_id)
            if entry is None or entry.revision <= photo.revision:
                self._remember(photo, record)

    def _decoded(self, photo_id: str, record: bytes) -> Photo:
        entry = self._cache.get(photo_id)
        if entry and entry.photo and entry.record == record:
            return entry.photo
        return ServedPhoto.of(self._records.decode(record))

    def _remember(self, photo: Photo, record: bytes) -> None:
        # Most records are read only once, so keep the large decoded photo only on a repeated read.
        decoded = photo if photo.id in self._cache else None
        try:
            self._cache[photo.id] = _CacheEntry(record, photo.revision, self._clock(), decoded)
        except ValueError:  # the record is larger than the whole cache
            self._cache.pop(photo.id, None)
