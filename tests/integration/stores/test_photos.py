"""The store of status documents, and the part of it that the fake has."""

import asyncio
from collections.abc import Callable
from datetime import timedelta
from typing import Any

import bson
import pytest

from photo_pipeline.domain.photo import (
    Photo,
    Position,
    Preservation,
    Rendition,
    StageError,
    utc_now,
)
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.privacy import privacy_changes
from photo_pipeline.domain.rules.removal.trash import new_trash, undeleted
from photo_pipeline.domain.rules.review_changes import photo_judged
from photo_pipeline.domain.values.claims import Claim, only
from photo_pipeline.domain.values.moderation import Gate, Moderation, decided
from photo_pipeline.domain.values.status import EventType, PhotoStatus, StageStatus
from photo_pipeline.errors import StoreUnavailableError, UnknownPhotoError
from photo_pipeline.storage.mongo import client as mongo_client
from photo_pipeline.storage.mongo.client import Database, check, open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import (
    BackgroundBacklog,
    Selection,
    mark_deleted,
    update_even_in_trash,
)
from support.fakes.photos import FAKE_AND_REAL
from support.pipeline import make_photo

ERROR = StageError(code="c", message="m", retryable=True)


@pytest.fixture
async def photo(photos: MongoPhotos) -> Photo:
    photo = make_photo(
        ["first", "second"], metadata={"a": {"b": [1, 2.5, None]}}, focal_point=(0.25, 1.0)
    )
    await photos.insert(photo)
    return photo


def _start() -> changes.Change:
    return changes.stage_started("first", attempt=1, worker="w", at=utc_now())


def _done(next_stage: str | None = "second") -> changes.Change:
    rendition = Rendition(
        name="one",
        stage="first",
        width=1,
        height=2,
        format="jpeg",
        content_type="image/jpeg",
        bytes=3,
        sha256="f",
        key="k",
    )
    return changes.stage_done(
        "first",
        recipe="r",
        renditions=[rendition],
        facts={"deep": {"list": [1, "two"]}},
        next_stage=next_stage,
        attempt=1,
        worker="w",
        at=utc_now(),
    )


@FAKE_AND_REAL
async def test_a_stored_photo_is_returned_unchanged(photos: MongoPhotos, photo: Photo) -> None:
    kept = photo.model_copy(update={"owed_since": photo.created_at})
    assert await photos.get(photo.id) == kept


@FAKE_AND_REAL
async def test_an_insert_does_not_replace_a_photo(photos: MongoPhotos, photo: Photo) -> None:
    changed = await photos.apply(photo.id, photo.run, _start())
    assert await photos.insert(photo) is False
    assert await photos.get(photo.id) == changed.photo
    assert await photos.insert(make_photo()) is True


@FAKE_AND_REAL
async def test_an_unknown_photo_raises_an_error(photos: MongoPhotos) -> None:
    with pytest.raises(UnknownPhotoError):
        await photos.get("nothing")
    with pytest.raises(UnknownPhotoError):
        await photos.apply("nothing", 1, _start())


@FAKE_AND_REAL
async def test_a_change_adds_a_revision_and_a_timeline_entry(
    photos: MongoPhotos, photo: Photo
) -> None:
    started = await photos.apply(photo.id, 1, _start())
    assert started.applied
    assert started.photo == await photos.get(photo.id)
    assert (started.photo.revision, started.photo.status) == (2, PhotoStatus.PROCESSING)
    assert started.photo.stages["first"].status is StageStatus.RUNNING
    assert started.photo.stages["first"].attempts == 1
    assert [e.type for e in started.photo.timeline] == [
        EventType.PHOTO_QUEUED,
        EventType.STAGE_STARTED,
    ]


@FAKE_AND_REAL
async def test_results_are_stored_with_the_change(photos: MongoPhotos, photo: Photo) -> None:
    await photos.apply(photo.id, 1, _start())
    done = (await photos.apply(photo.id, 1, _done())).photo
    assert done.rendition("one") is not None
    assert done.stages["first"].facts == {"deep": {"list": [1, "two"]}}
    assert done.stages["second"].queued_at == done.stages["first"].finished_at


@FAKE_AND_REAL
async def test_an_illegal_change_is_refused_and_returns_the_photo(
    photos: MongoPhotos, photo: Photo
) -> None:
    before = await photos.get(photo.id)
    refused = await photos.apply(photo.id, 1, _done())  # not started
    assert not refused.applied
    assert refused.photo == before == await photos.get(photo.id)


@FAKE_AND_REAL
async def test_done_is_final(photos: MongoPhotos, photo: Photo) -> None:
    await photos.apply(photo.id, 1, _start())
    await photos.apply(photo.id, 1, _done())
    failed = changes.stage_failed("first", error=ERROR, attempt=1, worker="w", at=utc_now())
    for change in (_start(), _done(), failed):
        refused = await photos.apply(photo.id, 1, change)
        assert not refused.applied
        assert refused.photo.stages["first"].status is StageStatus.DONE


@FAKE_AND_REAL
async def test_several_changes_are_one_update_or_none(photos: MongoPhotos, photo: Photo) -> None:
    ended = changes.photo_done(at=utc_now())
    onward = changes.stage_started("second", attempt=1, worker="w", at=utc_now())
    assert not (
        await photos.apply(photo.id, 1, _done(), onward)
    ).applied  # the stage has not started
    assert (await photos.get(photo.id)).revision == 1
    await photos.apply(photo.id, 1, _start())
    both = await photos.apply(photo.id, 1, _done(), onward)
    assert both.applied
    assert both.photo.revision == len(both.photo.timeline) == 4
    assert [slot.status for slot in both.photo.stages.values()][:2] == ["done", "running"]
    assert both.photo.position is not None
    assert both.photo.position.stage == "second"
    assert not (await photos.apply(photo.id, 1, _done(), ended)).applied  # it is done already
    assert (await photos.get(photo.id)).status is PhotoStatus.PROCESSING


async def test_a_photo_that_skipped_the_queue_does_not_count_as_begun(
    photos: MongoPhotos, photo: Photo
) -> None:
    """Otherwise each photo in that queue would seem to have lost its message."""
    await photos.apply(photo.id, 1, _start())
    assert await photos.begun("first") == [photo.stages["first"].queued_at]
    onward = changes.stage_started("second", attempt=1, worker="w", at=utc_now())
    assert (await photos.apply(photo.id, 1, _done(None), onward)).applied
    assert await photos.begun("second") == []


@FAKE_AND_REAL
async def test_a_stage_may_start_and_end_in_one_update(photos: MongoPhotos, photo: Photo) -> None:
    onward = changes.stage_started("second", attempt=1, worker="w", at=utc_now())
    both = await photos.apply(photo.id, 1, _start(), _done(None), onward)
    assert both.applied
    assert both.photo == await photos.get(photo.id)
    first, second, *_ = both.photo.stages.values()
    assert (first.status, first.attempts, first.unended) == (StageStatus.DONE, 1, 0)
    assert (second.status, second.attempts, second.unended) == (StageStatus.RUNNING, 1, 1)
    assert both.photo.revision == len(both.photo.timeline) == 4
    assert not (await photos.apply(photo.id, 1, _start(), _done())).applied


@FAKE_AND_REAL
async def test_a_redelivered_attempt_may_start_and_fail_in_one_update(
    photos: MongoPhotos, photo: Photo
) -> None:
    again = changes.stage_started("first", attempt=1, worker="w", at=utc_now(), redelivered=True)
    failed = changes.stage_failed("first", error=ERROR, attempt=1, worker="w", at=utc_now())
    both = await photos.apply(photo.id, 1, again, failed)
    assert both.applied
    slot = both.photo.stages["first"]
    assert (slot.status, slot.attempts, slot.unended) == (StageStatus.FAILED, 1, 0)
    assert not (await photos.apply(photo.id, 1, again, failed)).applied


@FAKE_AND_REAL
async def test_a_running_stage_may_start_again(photos: MongoPhotos, photo: Photo) -> None:
    retrying = changes.stage_retrying("first", error=ERROR, attempt=1, worker="w", at=utc_now())
    for change in (_start(), _start(), retrying, _start()):
        assert (await photos.apply(photo.id, 1, change)).applied
    now = await photos.get(photo.id)
    assert now.stages["first"].attempts == 3
    assert now.stages["first"].error is None


@FAKE_AND_REAL
async def test_a_change_of_another_run_or_unknown_stage_is_refused(
    photos: MongoPhotos, photo: Photo
) -> None:
    assert not (await photos.apply(photo.id, 2, _start())).applied
    other = changes.stage_started("third", attempt=1, worker="w", at=utc_now())
    assert not (await photos.apply(photo.id, 1, other)).applied


@FAKE_AND_REAL
async def test_a_photo_ends_once(photos: MongoPhotos, photo: Photo) -> None:
    await photos.apply(photo.id, 1, _start())
    assert (await photos.apply(photo.id, 1, changes.photo_done(at=utc_now()))).applied
    failed = changes.photo_failed(ERROR, "first", at=utc_now())
    refused = await photos.apply(photo.id, 1, failed)
    assert not refused.applied
    assert refused.photo.status is PhotoStatus.DONE
    assert refused.photo.finished_at is not None


@FAKE_AND_REAL
async def test_one_concurrent_change_ends_the_stage_and_revisions_have_no_gap(
    photos: MongoPhotos, photo: Photo
) -> None:
    started = await asyncio.gather(*(photos.apply(photo.id, 1, _start()) for _ in range(20)))
    assert sorted(a.photo.revision for a in started) == list(range(2, 22))
    ended = await asyncio.gather(*(photos.apply(photo.id, 1, _done()) for _ in range(20)))
    assert sum(a.applied for a in ended) == 1
    final = await photos.get(photo.id)
    assert final.revision == len(final.timeline) == 22


@FAKE_AND_REAL
async def test_the_outbox_is_pending_until_cleared(photos: MongoPhotos, photo: Photo) -> None:
    later = photo.created_at + timedelta(seconds=1)
    assert [p.id async for p in photos.pending_outbox(before=later)] == [photo.id]
    assert [p.id async for p in photos.pending_outbox(before=photo.created_at)] == []
    await photos.clear_outbox(photo.id, run=2)
    assert [p.id async for p in photos.pending_outbox(before=later)] == [photo.id]
    await photos.clear_outbox(photo.id, run=1)
    assert [p.id async for p in photos.pending_outbox(before=later)] == []
    assert (await photos.get(photo.id)).revision == 1


def _rejection(photo: Photo) -> changes.Change:
    before = photo.moderation or Moderation(gate=Gate.OFF)
    verdict = decided(before, approve=False, by="ada", reason=None, at=utc_now())
    return photo_judged(photo, verdict, at=utc_now())


def _hiding(photo: Photo) -> changes.Change:
    at = utc_now()
    return privacy_changes(photo, only(Claim(at=at), at), at=at)[0]


@FAKE_AND_REAL
@pytest.mark.parametrize("make_change", [_rejection, _hiding])
async def test_outbox_stays_pending_for_an_unseen_event(
    photos: MongoPhotos, photo: Photo, make_change: Callable[[Photo], changes.Change]
) -> None:
    assert (await photos.apply(photo.id, 1, make_change(photo))).applied
    assert (await photos.apply(photo.id, 1, _start())).applied
    for seen, pending in ((1, True), (2, False)):
        await photos.clear_outbox(photo.id, run=1, seen=seen)
        assert ((await photos.get(photo.id)).owed_since is not None) is pending


@FAKE_AND_REAL
@pytest.mark.parametrize("moderation", [None, Moderation(gate=Gate.HOLD)])
async def test_detection_does_not_overwrite_a_concurrent_rejection(
    photos: MongoPhotos, moderation: Moderation | None
) -> None:
    for rejected in (False, True):
        photo = make_photo(["detect"], moderation=moderation)
        await photos.insert(photo)
        if rejected:
            assert (await photos.apply(photo.id, 1, _rejection(photo))).applied
        attempt: dict[str, Any] = {"attempt": 1, "worker": "w", "at": utc_now()}
        results: dict[str, Any] = {"recipe": "r", "renditions": (), "facts": {}, "next_stage": None}
        done = changes.stage_done(
            "detect", **results, moderation=moderation, blocklist_label="spam", **attempt
        )
        result = await photos.apply(photo.id, 1, changes.stage_started("detect", **attempt), done)
        assert result.applied is not rejected


async def _found(photos: MongoPhotos, status: StageStatus, *, seconds: float = 1) -> list[str]:
    before = utc_now() + timedelta(seconds=seconds)
    return [p.id async for p in photos.waiting("first", status, before)]


@FAKE_AND_REAL
async def test_embedded_text_does_not_overwrite_an_edited_one(photos: MongoPhotos) -> None:
    photo = make_photo(["resize"])
    await photos.insert(photo)
    edited = changes.photo_edited(photo, {"caption": "Harbour", "alt_text": None}, at=utc_now())
    outdated = changes.photo_edited(photo, {"headline": "Late"}, at=utc_now())
    assert (await photos.apply(photo.id, 1, edited)).applied
    assert not (await photos.apply(photo.id, 1, outdated)).applied
    started = changes.stage_started("resize", attempt=1, worker="w", at=utc_now())
    done = changes.stage_done(
        "resize",
        recipe="r",
        renditions=(),
        facts={"caption": "c", "alt_text": "a", "headline": "h"},
        next_stage=None,
        attempt=1,
        worker="w",
        at=utc_now(),
    )
    result = await photos.apply(photo.id, 1, started, done)  # from a worker that predates edits
    now = result.photo
    assert result.applied
    assert (now.caption, now.alt_text, now.headline, now.revision) == ("Harbour", None, "h", 4)
    assert not (await photos.apply(photo.id, 1, started, done)).applied


async def test_a_background_photo_waits_until_it_is_started(photos: MongoPhotos) -> None:
    older, newer, deleted = (make_photo(background=True) for _ in range(3))
    for photo in (newer, deleted, older):
        await photos.insert(photo)
    assert await photos.oldest_waiting("first") is None
    await photos.insert(make_photo())
    await photos.apply(deleted.id, deleted.run, changes.photo_deleted(deleted, at=utc_now()))
    assert [photo.id for photo in await photos.background(5)] == [older.id, newer.id]
    assert [photo.id for photo in await photos.background(1)] == [older.id]
    assert await photos.background_backlog() == BackgroundBacklog(2, older.created_at)
    later = utc_now() + timedelta(minutes=1)
    assert older.id not in {photo.id async for photo in photos.pending_outbox(later)}

    at = utc_now()
    started = await photos.end_background(older, at)
    assert started is not None
    assert (started.background, started.owed_since, started.revision) == (False, at, 1)
    assert started.position == Position(stage="first", status=StageStatus.PENDING, since=at)
    assert started.stages["first"].queued_at == at
    assert started == await photos.get(older.id)
    assert await photos.end_background(older, at) is None
    assert await photos.end_background(deleted, at) is None
    assert [photo.id for photo in await photos.background(5)] == [newer.id]


async def test_a_waiting_photo_is_found_once_its_outbox_is_empty(
    photos: MongoPhotos, photo: Photo
) -> None:
    pending, running = StageStatus.PENDING, StageStatus.RUNNING
    assert await _found(photos, pending) == []
    assert not await photos.add_to_outbox(photo, at=utc_now()), "it is pending already"
    await photos.clear_outbox(photo.id, run=1)
    assert await _found(photos, pending) == [photo.id]
    assert await _found(photos, pending, seconds=-1) == []
    assert await _found(photos, running) == []
    await photos.apply(photo.id, 1, _start())
    assert await _found(photos, pending) == []
    assert await _found(photos, running) == [photo.id]


async def test_a_waiting_photo_enters_the_outbox_again_once_and_only_if_unchanged(
    photos: MongoPhotos, photo: Photo
) -> None:
    await photos.clear_outbox(photo.id, run=1)
    later = utc_now() + timedelta(minutes=1)
    added = await asyncio.gather(*(photos.add_to_outbox(photo, at=later) for _ in range(5)))
    assert sorted(added) == [False] * 4 + [True]
    assert [p.id async for p in photos.pending_outbox(before=later + timedelta(seconds=1))] == [
        photo.id
    ]
    after = await photos.get(photo.id)
    assert after.position is not None
    assert (after.position.since, after.revision) == (later, photo.revision)
    await photos.clear_outbox(photo.id, run=1)
    await photos.apply(photo.id, 1, _start())
    assert not await photos.add_to_outbox(photo, at=later), "it has moved on"


@FAKE_AND_REAL
async def test_a_pending_photo_is_queued_when_its_message_is(
    photos: MongoPhotos, photo: Photo
) -> None:
    later = utc_now() + timedelta(minutes=1)
    await photos.queued_again(photo.id, run=2, at=later)
    assert (await photos.get(photo.id)).position == photo.position
    await photos.queued_again(photo.id, run=1, at=later)
    position = (await photos.get(photo.id)).position
    assert position is not None
    assert (position.status, position.since) == (StageStatus.PENDING, later)
    begun = (await photos.apply(photo.id, 1, _start())).photo.position
    await photos.queued_again(photo.id, run=1, at=later)
    assert (await photos.get(photo.id)).position == begun


async def test_begun_returns_when_running_and_recent_photos_were_queued(
    photos: MongoPhotos, photo: Photo
) -> None:
    assert await photos.begun("first") == []
    await photos.apply(photo.id, 1, _start())
    assert await photos.begun("first") == [photo.created_at]
    assert await photos.begun("second") == []
    await photos.apply(photo.id, 1, _done())
    assert await photos.begun("first") == [photo.created_at]
    assert await photos.begun("second") == [], "it only waits"


async def test_photo_with_all_stages_done_but_no_outcome_is_found(photos: MongoPhotos) -> None:
    photo = make_photo(["first"])
    await photos.insert(photo)
    await photos.clear_outbox(photo.id, run=1)
    await photos.apply(photo.id, 1, _start())
    await photos.apply(photo.id, 1, _done(next_stage=None))
    assert await _found(photos, StageStatus.DONE) == [photo.id]
    await photos.apply(photo.id, 1, changes.photo_done(at=utc_now()))
    assert await _found(photos, StageStatus.DONE) == []


async def test_an_unreadable_document_is_skipped(database: Database) -> None:
    store = MongoPhotos(database)
    photos = [make_photo(["first"]) for _ in range(3)]
    for photo in photos:
        await store.insert(photo)
    await database["photos"].update_one({"_id": photos[0].id}, {"$set": {"width": "wide"}})
    later = utc_now() + timedelta(seconds=1)
    assert {p.id async for p in store.pending_outbox(before=later)} == {p.id for p in photos[1:]}


async def test_changed_photos_are_found_in_the_order_of_their_change(photos: MongoPhotos) -> None:
    now = utc_now()
    ids = []
    for age_s in (1, 3, 2):
        at = now - timedelta(seconds=age_s)
        photo = make_photo(["first", "second"], created_at=at, updated_at=at)
        await photos.insert(photo)
        ids.append(photo.id)
    since = now - timedelta(seconds=2)
    assert [photo.id async for photo in photos.changed_since(since)] == [ids[2], ids[0]]
    await photos.apply(ids[1], 1, _start())
    assert [photo.id async for photo in photos.changed_since(since)] == [ids[2], ids[0], ids[1]]
    found = {photo_id: revision async for photo_id, revision in photos.revisions_since(since)}
    assert found == {ids[0]: 1, ids[1]: 2, ids[2]: 1}
    later = now + timedelta(minutes=1)
    assert [found async for found in photos.revisions_since(later)] == []


async def test_removed_photo_is_not_found(photos: MongoPhotos, photo: Photo) -> None:
    assert await photos.remove(photo.id)
    assert not await photos.remove(photo.id)
    with pytest.raises(UnknownPhotoError):
        await photos.get(photo.id)


async def test_an_unreachable_server_raises_an_error(
    closed_port: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(mongo_client, "TIMEOUT_MS", 200)
    async with open_database(f"mongodb://127.0.0.1:{closed_port}/none") as database:
        with pytest.raises(StoreUnavailableError):
            await check(database)
        with pytest.raises(StoreUnavailableError) as raised:
            await MongoPhotos(database).insert(make_photo())
        assert not raised.value.in_doubt, "no server received the insert"


async def test_logos_are_stored_once_and_outside_of_status_documents(database: Database) -> None:
    logos = [str(n) * 1_400_000 for n in range(14)]
    stages = {"first": {"text": "short", "renditions": [{"image": logo} for logo in logos]}}
    preset = Preset(name="logos", stages=stages)
    store = MongoPhotos(database)
    photos = [make_photo(["first"], preset=preset) for _ in range(2)]
    for photo in photos:
        assert await store.insert(photo)
    assert await database["preset_values"].count_documents({}) == 14
    (size,) = (
        await database["photos"]
        .aggregate(
            [{"$match": {"_id": photos[0].id}}, {"$project": {"size": {"$bsonSize": "$$ROOT"}}}]
        )
        .to_list(None)
    )
    assert size["size"] < 10_000
    another_process = MongoPhotos(database)
    assert (await another_process.get(photos[0].id)).preset == preset
    everything = Selection(statuses=tuple(PhotoStatus))
    assert [p.preset for p in await another_process.page(everything, 2)] == [preset, preset]


async def test_hiding_in_the_trash_stores_no_logo_in_the_tombstone(database: Database) -> None:
    preset = Preset(name="logo", stages={"first": {"image": "x" * 100_000}})
    photo = make_photo(["first"], preset=preset)
    store = MongoPhotos(database)
    await store.insert(photo)
    await mark_deleted(store, photo.id, new_trash(3600))

    async def hide(restored: Photo) -> list[changes.Change]:
        at = utc_now()
        return privacy_changes(restored, only(Claim(at=at), at), at=at)

    await update_even_in_trash(store, photo.id, hide)

    assert len(bson.encode(await database["photos"].find_one())) < 10_000
    restored = undeleted(await MongoPhotos(database).get(photo.id))
    assert (restored.private, restored.preset.stages) == (True, preset.stages)


async def test_extension_never_shortens_a_preservation(database: Database) -> None:
    photo = make_photo()
    store = MongoPhotos(database)
    await store.insert(photo)
    now = utc_now()

    for days in (2, 30, 5):
        preservation = Preservation(until=now + timedelta(days=days), at=now)
        await store.retention.preserve(photo.id, preservation, only_extend=True)

    assert (await store.get(photo.id)).preserve_until == now + timedelta(days=30)


@FAKE_AND_REAL
async def test_a_run_with_another_preset_stores_its_logos(
    photos: MongoPhotos, photo: Photo
) -> None:
    await photos.apply(photo.id, 1, _start())
    await photos.apply(photo.id, 1, _done(next_stage=None), changes.photo_done(at=utc_now()))
    preset = Preset(name="logo", stages={name: {"image": "x" * 5000} for name in photo.pipeline})
    done = await photos.get(photo.id)
    change = changes.photo_requeued(
        done, preset=preset, pipeline=photo.pipeline, from_stage=photo.pipeline[0], at=utc_now()
    )
    assert (await photos.apply(photo.id, 1, change)).photo.preset == preset


async def test_documents_of_the_first_release_have_their_logos_inline(database: Database) -> None:
    preset = Preset(name="logo", stages={"first": {"image": "x" * 5000}})
    photo = make_photo(["first"], preset=preset)
    await database["photos"].insert_one(photo.model_dump(mode="python", by_alias=True))
    assert await MongoPhotos(database).get(photo.id) == photo
