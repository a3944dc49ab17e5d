"""The smaller stores in memory."""

from collections import Counter
from collections.abc import Collection, Mapping, Sequence

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.rules.removal.blocklist import (
    BasicHashes,
    BlocklistEntry,
    HashedPicture,
    matching_label,
)
from photo_pipeline.domain.values.pictures.fingerprint import Fingerprint
from photo_pipeline.domain.values.uploads.batch import Batch
from photo_pipeline.errors import KeyReusedError
from photo_pipeline.storage.mongo.access.credentials import (
    EXPIRED_URL_RETENTION,
    MAX_DOWNLOADS_PER_OWNER,
    MAX_SESSIONS_PER_TOKEN,
    Download,
    StoredUploadUrl,
)
from support.fakes.faults import FaultInjector


class FakeIdempotencyKeys:
    """Idempotency keys in memory."""

    def __init__(self, injector: FaultInjector | None = None) -> None:
        self.records: dict[tuple[str, str], tuple[str, str]] = {}
        """By sender and key: fingerprint and photo id."""
        self._injector = injector or FaultInjector()

    async def ensure_indexes(self) -> None:
        return None

    async def find(self, key: str, fingerprint: str, sender: str = "") -> str | None:
        known = (sender, key) in self.records
        return self._photo_id((sender, key), fingerprint) if known else None

    async def claim(self, key: str, fingerprint: str, photo_id: str, sender: str = "") -> str:
        with self._injector.effect("claim"):
            self.records.setdefault((sender, key), (fingerprint, photo_id))
        return self._photo_id((sender, key), fingerprint)

    def _photo_id(self, key: tuple[str, str], fingerprint: str) -> str:
        claimed_by, photo_id = self.records[key]
        if claimed_by != fingerprint:
            raise KeyReusedError
        return photo_id


class FakeSessions:
    """Browser sessions in memory."""

    def __init__(self) -> None:
        self.keys: dict[str, str] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def begin(self, session: str, key: str) -> None:
        self.keys[session] = key

    async def trim(self, key: str) -> None:
        own = [session for session, its_key in self.keys.items() if its_key == key]
        for session in own[:-MAX_SESSIONS_PER_TOKEN]:
            del self.keys[session]

    async def key_of(self, session: str) -> str | None:
        return self.keys.get(session)

    async def existing(self, sessions: Sequence[str]) -> Mapping[str, bool]:
        return {session: True for session in sessions if await self.key_of(session)}

    async def end(self, session: str) -> None:
        self.keys.pop(session, None)


class FakeUploadUrls:
    """Upload URLs in memory."""

    def __init__(self) -> None:
        self.urls: dict[str, StoredUploadUrl] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def add(self, upload_url: StoredUploadUrl) -> None:
        self.urls[upload_url.photo_id] = upload_url

    async def find(self, photo_id: str) -> StoredUploadUrl | None:
        upload_url = self.urls.get(photo_id)
        return (
            upload_url
            if upload_url and upload_url.expires_at > utc_now() - EXPIRED_URL_RETENTION
            else None
        )

    async def existing(self, photo_ids: Sequence[str]) -> Mapping[str, bool]:
        return {photo_id: True for photo_id in photo_ids if await self.find(photo_id)}


class FakeDownloads:
    """Prepared downloads in memory."""

    def __init__(self) -> None:
        self.downloads: dict[str, Download] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def add(self, download: Download) -> None:
        self.downloads[download.id] = download
        if owner := download.owner_hash:
            own = [each.id for each in self.downloads.values() if each.owner_hash == owner]
            for download_id in own[:-MAX_DOWNLOADS_PER_OWNER]:
                del self.downloads[download_id]

    async def find(self, download_id: str) -> Download | None:
        download = self.downloads.get(download_id)
        return download if download and download.expires_at > utc_now() else None

    async def note_fetch(self, download_id: str, etag: str) -> None:
        download = self.downloads[download_id]
        etags = tuple(dict.fromkeys((*download.fetched_etags, etag)))
        self.downloads[download_id] = download.model_copy(update={"fetched_etags": etags})


class FakeUploadCounts:
    """The numbers of uploads in memory; all days are today."""

    def __init__(self) -> None:
        self.counts: Counter[str] = Counter()

    async def ensure_indexes(self) -> None:
        return None

    async def today(self, sender: str) -> int:
        return self.counts[sender]

    async def add(self, sender: str, limit: int) -> bool:
        if self.counts[sender] >= limit:
            return False
        self.counts[sender] += 1
        return True

    async def undo_add(self, sender: str) -> None:
        self.counts[sender] -= 1


class FakeBatches:
    """The batches in memory."""

    def __init__(self) -> None:
        self.batches: dict[str, Batch] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def add(self, batch: str, sender: str | None) -> None:
        known = self.batches.get(batch) or Batch(id=batch, sort_key=new_photo_id())
        by = tuple(dict.fromkeys([*known.by, *([sender] if sender else [])]))
        self.batches[batch] = known.model_copy(update={"by": by})

    async def page(self, before: str | None, limit: int, only: Sequence[str] = ()) -> list[Batch]:
        found = [
            batch
            for batch in self.batches.values()
            if (before is None or batch.sort_key < before) and (not only or batch.id in only)
        ]
        return sorted(found, key=lambda batch: batch.sort_key, reverse=True)[:limit]


class FakeDeliveries:
    """The delivery log in memory."""

    def __init__(self, injector: FaultInjector | None = None) -> None:
        self.keys: set[str] = set()
        self._injector = injector or FaultInjector()

    async def ensure_indexes(self) -> None:
        return None

    async def made(self, keys: Collection[str]) -> set[str]:
        return self.keys.intersection(keys)

    async def note(self, key: str) -> None:
        with self._injector.effect("note"):
            self.keys.add(key)


class FakeStagePauses:
    """The paused stages in memory."""

    def __init__(self) -> None:
        self.stages: set[str] = set()

    async def paused(self) -> frozenset[str]:
        return frozenset(self.stages)

    async def pause(self, stage: str) -> None:
        self.stages.add(stage)

    async def resume(self, stage: str) -> None:
        self.stages.discard(stage)


class FakeBlocklist:
    """The blocklist in memory."""

    def __init__(self) -> None:
        self.pictures: dict[str, BlocklistEntry] = {}

    async def ensure_indexes(self) -> None:
        return None

    async def label_of(
        self,
        basic_hashes: BasicHashes,
        ignore: str | None = None,
        fingerprint: Fingerprint | None = None,
    ) -> str | None:
        others = (each for each in self.pictures.values() if each.id != ignore)
        return matching_label(HashedPicture(basic_hashes, fingerprint), others)

    async def put(self, pictures: Sequence[BlocklistEntry]) -> int:
        before = len(self.pictures)
        self.pictures |= {each.id: each for each in pictures}
        return len(self.pictures) - before

    async def remove(self, picture_id: str) -> bool:
        return self.pictures.pop(picture_id, None) is not None

    async def remove_labelled(self, label: str, limit: int) -> list[str]:
        found = [each.id for each in self.pictures.values() if each.label == label][:limit]
        return [picture_id for picture_id in found if await self.remove(picture_id)]

    async def entries(self, ids: Sequence[str]) -> dict[str, BlocklistEntry]:
        return {id_: self.pictures[id_] for id_ in ids if id_ in self.pictures}

    async def count(self) -> int:
        return len(self.pictures)

    async def page(
        self, before: str | None, limit: int, label: str | None = None
    ) -> list[BlocklistEntry]:
        found = sorted(self.pictures.values(), key=lambda each: each.sort_key, reverse=True)
        wanted = [each for each in found if label in (None, each.label)]
        return [each for each in wanted if before is None or each.sort_key < before][:limit]


class FakeSizeUses:
    """The uses of on-demand sizes in memory; none expires."""

    def __init__(self) -> None:
        self.writes: list[set[str]] = []
        self.claims: dict[str, str] = {}

    async def ensure_indexes(self) -> None:
        pass

    async def claim(self, key: str, worker: str) -> bool:
        return self.claims.setdefault(key, worker) == worker

    async def record(self, keys: Collection[str]) -> None:
        self.writes.append(set(keys))

    async def forget(self, keys: Collection[str]) -> None:
        self.writes = [written - {*keys} for written in self.writes]

    async def used(self, keys: Collection[str]) -> set[str]:
        return set().union(*self.writes).intersection(keys)
