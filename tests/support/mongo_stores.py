"""The real stores of photos and jobs, with crash points and with access to their documents."""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from datetime import datetime

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change, PurgeCause
from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.photo_changes import filter_for, update_for
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Applied
from support.change_paths import check_paths
from support.fakes.faults import FaultInjector
from support.servers.shared_database import empty_database


class RealPhotos(MongoPhotos):
    """The status documents in *database*, by default in the emptied database of this process."""

    def __init__(
        self, injector: FaultInjector | None = None, database: Database | None = None
    ) -> None:
        self.database = empty_database() if database is None else database
        super().__init__(self.database)
        self._injector = injector or FaultInjector()
        self._blocking = self._collection.delegate
        self.purges: list[tuple[str, PurgeCause]] = []  # what applied changes asked for

    async def insert(self, photo: Photo) -> bool:
        with self._injector.effect("insert"):
            return await super().insert(photo)

    async def remove(self, photo_id: str) -> bool:
        with self._injector.effect("remove"):
            return await super().remove(photo_id)

    async def _update(
        self, photo_id: str, run: int, changes: Sequence[Change], last_read: Photo | None
    ) -> Applied:
        check_paths(*changes)
        with self._injector.effect(" + ".join(change.entry.type for change in changes)):
            result = await super()._update(photo_id, run, changes, last_read)
        if result.applied:
            self.purges += [(photo_id, change.purge) for change in changes if change.purge]
        return result

    async def clear_outbox(
        self, photo_id: str, run: int, revision: int | None = None, *, seen: int | None = None
    ) -> None:
        with self._injector.effect("paid"):
            await super().clear_outbox(photo_id, run, revision, seen=seen)

    async def add_to_outbox(self, photo: Photo, at: datetime) -> bool:
        with self._injector.effect("owe"):
            return await super().add_to_outbox(photo, at)

    async def end_background(self, photo: Photo, at: datetime) -> Photo | None:
        with self._injector.effect("end background"):
            return await super().end_background(photo, at)

    async def become(self, photo: Photo) -> None:
        """Store *photo*, and replace an existing document with this id."""
        self._blocking.delete_one({"_id": photo.id})
        await self.insert(photo)

    @contextmanager
    def editing(self, photo_id: str) -> Iterator[Document]:
        """Yield a stored document, and store it again after the block."""
        document = self._blocking.find_one({"_id": photo_id})
        yield document
        self._blocking.replace_one({"_id": photo_id}, document)

    def without_faults(self) -> MongoPhotos:
        return MongoPhotos(self.database)

    @property
    def _documents(self) -> dict[str, Document]:
        """Return copies of all documents. To change one, use ``editing``."""
        return {document["_id"]: document for document in self._blocking.find()}

    async def _all(self) -> list[Photo]:
        return await self._find({}, [("_id", -1)], None)

    def _stored(self, photo_id: str) -> Photo:
        return Photo.model_validate(self._blocking.find_one({"_id": photo_id}))

    def _apply(self, photo_id: str, run: int, change: Change) -> bool:
        matching = {"_id": photo_id, "run": run, **filter_for([change])}
        return self._blocking.update_one(matching, update_for([change])).matched_count == 1


class RealJobs(MongoJobs):
    """The jobs in *database*."""

    def __init__(self, database: Database) -> None:
        super().__init__(database)
        self.injector = FaultInjector()

    async def save(self, job: StoredJob) -> StoredJob | None:
        with self.injector.effect("save job"):
            return await super().save(job)
