"""Photos in a real database, which a test can back up, restore and recover."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from datetime import timedelta
from functools import partial
from random import Random
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.api.services.erasure import start_photo_erasure
from photo_pipeline.backup.recovery.run import recover
from photo_pipeline.backup.verify.run import verify
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.privacy import Privacy, implied_claims, privacy_changes
from photo_pipeline.domain.rules.removal.blocklist import blocklist_entry
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.review_changes import photo_judged
from photo_pipeline.domain.rules.runs.editing import run_edited, with_edit
from photo_pipeline.domain.rules.runs.job import ActivePhoto, StoredJob
from photo_pipeline.domain.values.actor import NOBODY, Actor
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.reconcile import recovery_records
from photo_pipeline.reconcile.jobs.erasure import Erase
from photo_pipeline.roles.resources import mongo_stores
from photo_pipeline.roles.storages import storage_identity
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage import inventory
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo import recovery_records as sources
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.operations.restoring import restoring_changes
from photo_pipeline.storage.photos import update_photo
from photo_pipeline.storage.stores import Stores
from support.pipeline import World
from support.stored_photos import finished_photo, small_photo

CROP = PhotoEdit(crop=(0, 0, 0.5, 1))


@dataclass(frozen=True)
class Library:
    """Changes photos as an earlier release does: without a record."""

    settings: Settings
    database: Database
    stores: Stores
    blobs: Blobs

    async def add(self, **fields: object) -> str:
        photo = await finished_photo(self.stores.photos, self.blobs, small_photo(Random(1)))  # noqa: S311
        if fields:
            await self.database["photos"].update_one({"_id": photo.id}, {"$set": fields})
        return photo.id

    async def get(self, photo_id: str) -> Photo:
        return await self.stores.photos.get(photo_id)

    async def judge(self, photo_id: str, verdict: Verdict) -> None:
        photo = await self.get(photo_id)
        at = decision_time(photo)
        moderation = Moderation(gate=Gate.OFF, verdict=verdict, by="ada", at=at)
        await self.stores.photos.apply(photo.id, photo.run, photo_judged(photo, moderation, at=at))

    async def crop(self, photo_id: str) -> None:
        photo = await self.get(photo_id)
        at = decision_time(photo)
        edited = with_edit(photo, CROP, None, at=at)
        change = run_edited(photo, edited, preset=photo.preset, pipeline=photo.pipeline, at=at)
        assert (await self.stores.photos.apply(photo.id, photo.run, change)).applied

    async def set_privacy(self, photo_id: str, privacy: Privacy) -> None:
        photo = await self.get(photo_id)
        at = decision_time(photo)
        switch = privacy_changes(photo, implied_claims(privacy, at), at=at)
        assert (await self.stores.photos.apply(photo.id, photo.run, *switch)).applied

    async def block(self, photo_id: str) -> None:
        photo = await self.get(photo_id)
        at = decision_time(photo)
        await self.stores.blocklist.put([blocklist_entry(photo, label="spam", by=None, at=at)])

    async def erase(self, job: StoredJob, photo_id: str) -> None:
        """Do the work of *job* for one photo."""
        erase = Erase(
            stores=self.stores,
            blobs=self.blobs,
            publisher=World().publisher,
            remove_dead_messages=AsyncMock(),
            had_archive=AsyncMock(return_value=True),
            has_archive=AsyncMock(return_value=False),
        )
        for _ in range(2):
            ended = await erase(job, ActivePhoto(id=photo_id, run=1), None)
        assert ended

    async def erase_by_owner(self, photo_id: str) -> None:
        await self.erase(
            await start_photo_erasure(photo_id, self.stores, Actor(by_owner=True)), photo_id
        )

    async def take_out_of_trash(self, photo_id: str) -> Photo:
        blocklist = self.stores.blocklist
        decide = partial(restoring_changes, blobs=self.blobs, blocklist=blocklist, actor=NOBODY)
        result = await update_photo(self.stores.photos, photo_id, decide)
        assert result.applied
        return result.photo

    async def evidence(self, photo_id: str) -> tuple[object, ...]:
        """Return the owner, moderators and label of an erased photo, and if copies stay."""
        photo = await self.get(photo_id)
        assert (photo.filename, photo.sha256, photo.erasure is None) == ("", "", False)
        moderators = [each.by for each in photo.timeline if each.type is EventType.PHOTO_REJECTED]
        label = (await self.stores.blocklist.entries([photo_id]))[photo_id].label
        return photo.owner, moderators, label, not photo.erasure.in_archive

    async def reconcile(self) -> int:
        recorder = recovery_records.RecoveryRecordWriter(
            sources=sources.MongoRecoverySources(self.database),
            stores=self.stores,
            blobs=self.blobs,
            bookmark=MongoBookmark(self.database, recovery_records.BOOKMARK),
        )
        return await recorder(asyncio.Event())

    async def snapshot(self) -> dict[str, list]:
        names = await self.database.list_collection_names()
        return {name: await self.database[name].find().to_list(None) for name in names}

    async def restore(self, backup: dict[str, list]) -> None:
        """Do what ``mongorestore --drop`` does: keep the collections that the backup lacks."""
        for name, documents in backup.items():
            await self.database[name].delete_many({})
            if documents:
                await self.database[name].insert_many(documents)

    @asynccontextmanager
    async def lost_changes(self) -> AsyncIterator[None]:
        """Let reconcile record the changes of the block, then restore and recover."""
        backup = await self.snapshot()
        yield
        await self.reconcile()
        await self.restore(backup)
        assert await recover(self.settings, preset="default") == 0
        assert await self.verify() != 1

    async def verify(self) -> int:
        return await verify(self.settings, photo_id=None, jobs=1, as_json=False, quick=True)


@pytest.fixture(name="library")
async def stored_library(
    settings: Settings, database: Database, monkeypatch: pytest.MonkeyPatch
) -> Library:
    monkeypatch.setattr(inventory, "MIN_AGE", -timedelta(minutes=1))
    monkeypatch.setattr(recovery_records, "OVERLAP", timedelta(0))
    url, stores = settings.store.storage_url, mongo_stores(database)
    await storage_identity(url, PHOTOS, database).refresh()
    for name in ("photos", "jobs", "job_photos", "known_pictures"):
        await database.create_collection(name)
    return Library(settings, database, stores, open_blobs(url))
