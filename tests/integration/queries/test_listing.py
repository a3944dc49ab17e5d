"""Listing and counting photos."""

from datetime import UTC, datetime, timedelta
from itertools import pairwise
from typing import Any

from photo_pipeline.domain.photo import Photo, StageError, first_id, new_photo_id, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.search.taken_order import FIRST_ID, LAST_ID
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus, StageStatus
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Ended, Selection
from support.pipeline import make_photo

PIPELINE = ("first", "second")
ERROR = StageError(code="c", message="m", retryable=False)
START = utc_now()
EVER = START + timedelta(days=1)


def _at(second: float) -> datetime:
    return START + timedelta(seconds=second)


async def _insert(photos: MongoPhotos) -> Photo:
    photo = make_photo(PIPELINE, created_at=START, updated_at=START)
    await photos.insert(photo)
    return photo


def started(stage: str, second: float) -> changes.Change:
    return changes.stage_started(stage, attempt=1, worker="w", at=_at(second))


def done(stage: str, second: float) -> changes.Change:
    return changes.stage_done(
        stage,
        recipe="r",
        renditions=(),
        facts={"placeholder": "data:,"},
        next_stage="second" if stage == "first" else None,
        attempt=1,
        worker="w",
        at=_at(second),
    )


async def _bring(photos: MongoPhotos, *steps: changes.Change) -> Photo:
    photo = await _insert(photos)
    for step in steps:
        result = await photos.apply(photo.id, photo.run, step)
        assert result.applied
        photo = result.photo
    return photo


def _whole(end: float) -> tuple[changes.Change, ...]:
    """Return the steps of a run without its start, which ends after so many seconds."""
    steps = (started("first", 1), done("first", 1), started("second", 1), done("second", 1))
    return (*steps, changes.photo_done(at=_at(end)))


def _rerun(photo: Photo) -> changes.Change:
    return rerun(photo, preset=photo.preset, pipeline=PIPELINE, from_stage=None, at=_at(60))


async def _one_of_each(photos: MongoPhotos) -> dict[str, Photo]:
    """Return a photo in each state, oldest first."""
    details = {"error": ERROR, "attempt": 1, "worker": "w"}
    retrying = changes.stage_retrying("first", at=_at(2), **details)
    failed = changes.stage_failed("second", at=_at(4), **details)
    half = (started("first", 1), done("first", 2))
    whole = (*half, started("second", 3), done("second", 4), changes.photo_done(at=_at(5)))
    stone = await _insert(photos)
    return {
        "waiting": await _bring(photos),
        "running": await _bring(photos, started("first", 1)),
        "retrying": await _bring(photos, started("first", 1), retrying),
        "half": await _bring(photos, *half),
        "done": await _bring(photos, *whole),
        "failed": await _bring(
            photos,
            *(*half, started("second", 3), failed),
            changes.photo_failed(ERROR, "second", at=_at(5)),
        ),
        "deleted": (await photos.apply(stone.id, 1, changes.photo_deleted(stone, at=_at(6)))).photo,
    }


async def _page(photos: MongoPhotos, limit: int = 100, **selected: Any) -> list[str]:
    selection = Selection(**{"statuses": NOT_DELETED, **selected})
    return [photo.id for photo in await photos.page(selection, limit)]


async def test_pages_are_newest_first_and_join_without_gap_or_repeat(photos: MongoPhotos) -> None:
    ids = [(await _insert(photos)).id for _ in range(7)]
    assert await _page(photos) == ids[::-1]
    joined: list[str] = []
    while page := await _page(photos, 3, before=joined[-1] if joined else None):
        joined += page
        await _insert(photos)  # arrives meanwhile, and moves nothing
    assert joined == ids[::-1]
    assert await _page(photos, before=ids[0]) == []


async def test_page_contains_the_selected_photos(photos: MongoPhotos) -> None:
    by_name = await _one_of_each(photos)

    async def names(**selected: Any) -> set[str]:
        ids = await _page(photos, **selected)
        return {name for name, photo in by_name.items() if photo.id in ids}

    assert await names() == set(by_name) - {"deleted"}
    assert await names(statuses=(PhotoStatus.DELETED,)) == {"deleted"}
    assert await names(statuses=(PhotoStatus.FAILED,)) == {"failed"}
    assert await names(statuses=(PhotoStatus.QUEUED,)) == {"waiting"}
    assert await names(stage="first") == {"waiting", "running", "retrying"}
    assert await names(stage="second") == {"half", "failed"}
    assert await names(stage="second", statuses=(PhotoStatus.FAILED,)) == {"failed"}
    assert await names(stage="second", before=by_name["half"].id) == set()
    assert await names(stage="third") == set()


async def test_failed_photos_are_found_by_error_and_cause(photos: MongoPhotos) -> None:
    ids = {}
    for code, fingerprint in (("damaged", "a" * 16), ("damaged", "b" * 16), ("large", None)):
        error = StageError(code=code, message="m", retryable=False)
        failed = changes.photo_failed(error, "first", fingerprint=fingerprint, at=_at(2))
        photo = await _bring(photos, started("first", 1), failed)
        ids[photo.id] = (code, fingerprint)
    again = await _bring(photos, started("first", 1), changes.photo_failed(ERROR, "first", at=EVER))
    await photos.apply(again.id, 1, _rerun(again))

    async def found(**selected: Any) -> list[tuple[str, str | None]]:
        return [ids[photo_id] for photo_id in await _page(photos, **selected)]

    assert await found(error="damaged") == [("damaged", "b" * 16), ("damaged", "a" * 16)]
    assert await found(error=("large", "other")) == [("large", None)]
    assert await found(fingerprint="a" * 16) == [("damaged", "a" * 16)]
    some = (next(iter(ids)), again.id)
    assert await _page(photos, ids=some) == [again.id, some[0]]
    assert await _page(photos, 1, ids=some, before=again.id) == [some[0]]
    assert await found(error="c") == []  # it has begun another run


async def test_finished_photos_are_counted_by_hour(photos: MongoPhotos) -> None:
    hour, begin = timedelta(hours=1), START - timedelta(seconds=1)
    failed = changes.photo_failed(ERROR, "first", at=_at(3600))
    for seconds in (2, 4, 6):
        await _bring(photos, *_whole(seconds))
    again = await _bring(photos, *_whole(9))
    again = (await photos.apply(again.id, 1, _rerun(again))).photo
    for change in _whole(7300):
        assert (await photos.apply(again.id, 2, change)).applied
    await _bring(photos, started("first", 1), failed)
    deleted = await _bring(photos, *_whole(3))
    await photos.apply(deleted.id, 1, changes.photo_deleted(deleted, at=_at(5)))
    await _insert(photos)
    hours = [await photos.counts.ended(begin + n * hour, begin + (n + 1) * hour) for n in range(4)]
    assert hours == [Ended(3, 0, typical_s=4), Ended(0, 1), Ended(1, 0), Ended(0, 0)]


async def test_standings_have_counts_and_oldest_wait_per_stage(photos: MongoPhotos) -> None:
    assert (dict(await photos.standings()), await photos.oldest_waiting("first")) == ({}, None)
    by_name = await _one_of_each(photos)
    await _bring(photos, started("first", 9))
    assert dict(await photos.standings()) == {
        ("first", StageStatus.RUNNING): 2,
        ("first", StageStatus.RETRYING): 1,
    }
    assert by_name["waiting"].position is not None
    assert await photos.oldest_waiting("first") == by_name["waiting"].position.since
    assert await photos.oldest_waiting("second") == _at(2)
    assert await photos.oldest_waiting("third") is None


async def test_photos_are_counted_by_status(photos: MongoPhotos) -> None:
    await _one_of_each(photos)
    assert dict(await photos.counts.by_status()) == {
        PhotoStatus.QUEUED: 1,
        PhotoStatus.PROCESSING: 3,
        PhotoStatus.DONE: 1,
        PhotoStatus.FAILED: 1,
    }
    for verdict in Verdict:
        await photos.insert(make_photo(moderation=Moderation(gate=Gate.HOLD, verdict=verdict)))
    assert await photos.counts.under_review() == 2


async def test_changed_photos_are_listed_in_order_of_change(photos: MongoPhotos) -> None:
    late = await _bring(photos, started("first", 20))
    early = await _bring(photos, started("first", 10))
    await _bring(photos, started("first", 5))
    assert [p.id async for p in photos.changed_since(_at(10))] == [early.id, late.id]
    found = {id_: revision async for id_, revision in photos.revisions_since(_at(10))}
    assert found == {early.id: 2, late.id: 2}
    assert [p async for p in photos.changed_since(_at(21))] == []


async def test_runs_and_erasures_stay_pending_until_cleared(photos: MongoPhotos) -> None:
    photo = (await _one_of_each(photos))["done"]

    async def pending() -> bool:
        return photo.id in [p.id async for p in photos.pending_outbox(before=EVER)]

    await photos.clear_outbox(photo.id, 1)
    assert not await pending()
    again = rerun(photo, preset=photo.preset, pipeline=PIPELINE, from_stage=None, at=_at(7))
    photo = (await photos.apply(photo.id, 1, again)).photo
    assert (photo.run, photo.stages["first"].facts) == (2, {"placeholder": "data:,"})
    assert photo == await photos.get(photo.id)
    assert await pending()
    assert photo.id not in [p.id async for p in photos.pending_outbox(before=_at(7))]
    await photos.clear_outbox(photo.id, 1)  # late, by the process that cleared the previous run
    assert await pending()
    await photos.clear_outbox(photo.id, 2)
    assert not await pending()
    stone = (await photos.apply(photo.id, 2, changes.photo_deleted(photo, at=_at(8)))).photo
    assert stone == await photos.get(photo.id)
    assert await pending()
    await photos.clear_outbox(photo.id, 2)
    assert await pending()
    await photos.clear_outbox(photo.id, stone.run)
    assert not await pending()


async def _insert_late(photos: MongoPhotos, photo_id: str) -> Photo:
    photo = make_photo(PIPELINE, id=photo_id, listed_as=new_photo_id())
    await photos.insert(photo)
    return photo


async def test_direct_upload_sorts_by_upload_time(photos: MongoPhotos) -> None:
    direct_ids = [new_photo_id() for _ in range(3)]
    first = await _insert(photos)
    late = [await _insert_late(photos, direct_ids[n]) for n in (2, 0)]
    second = await _insert(photos)
    late.append(await _insert_late(photos, direct_ids[1]))
    expected = [late[2].id, second.id, late[1].id, late[0].id, first.id]
    assert await _page(photos) == expected
    for limit in (1, 2, 3, 4):
        for cursor in ("sort_key", "id"):  # a client may have stored an id as its cursor
            joined: list[Photo] = []
            before = None
            while page := await photos.page(Selection(statuses=NOT_DELETED, before=before), limit):
                joined += page
                before = getattr(page[-1], cursor)
            assert [photo.id for photo in joined] == expected, (limit, cursor)
    assert await photos.cursors(Selection(statuses=NOT_DELETED), 1) == [late[2].sort_key]
    assert await photos.cursors(Selection(statuses=NOT_DELETED, before=late[2].sort_key), 1) == [
        second.id
    ]
    assert await photos.cursors(Selection(statuses=NOT_DELETED, before=late[0].sort_key), 1) == [
        first.id
    ]


async def test_direct_upload_counts_on_the_day_of_its_upload(photos: MongoPhotos) -> None:
    days = [first_id(datetime(2026, 3, day, tzinfo=UTC)) for day in (1, 2, 3, 4)]
    ids = [first_id(datetime(2026, 3, day, 12, tzinfo=UTC)) for day in (1, 2, 3)]
    await photos.insert(make_photo(PIPELINE, id=ids[0], listed_as=ids[1]))
    await photos.insert(make_photo(PIPELINE, id=ids[1], listed_as=f"{ids[1][:-1]}1"))
    counts = [await photos.counts.between(*day) for day in pairwise(days)]
    assert counts == [0, 2, 0]


async def test_lists_have_their_order_before_there_is_an_index(database: Database) -> None:
    store = MongoPhotos(database)
    direct_id = new_photo_id()
    newer = await _insert(store)
    await _insert_late(store, direct_id)
    assert await _page(store) == [direct_id, newer.id]


async def test_all_ids_of_a_selection_are_read_and_their_runs(photos: MongoPhotos) -> None:
    by_name = await _one_of_each(photos)
    wanted = Selection(statuses=(PhotoStatus.DONE, PhotoStatus.FAILED))
    ids = [photo_id async for some in photos.ids(wanted) for photo_id in some]
    assert ids == [by_name["failed"].id, by_name["done"].id]
    deleted = by_name["deleted"].id
    assert await photos.runs([*ids, deleted, new_photo_id()]) == {
        ids[0]: (1, PhotoStatus.FAILED),
        ids[1]: (1, PhotoStatus.DONE),
        deleted: (2, PhotoStatus.DELETED),
    }


async def test_unreadable_document_does_not_shorten_a_page(database: Database) -> None:
    store = MongoPhotos(database)
    ids = [(await _insert(store)).id for _ in range(6)]
    broken = {"_id": {"$in": [ids[1], ids[4], ids[5]]}}
    await database["photos"].update_many(broken, {"$set": {"width": "wide"}})
    assert await _page(store, 2) == [ids[3], ids[2]]
    assert await _page(store, 3) == [ids[3], ids[2], ids[0]]
    assert await _page(store, 4) == [ids[3], ids[2], ids[0]]
    assert await _page(store, 2, before=ids[3]) == [ids[2], ids[0]]


async def test_photos_are_counted_between_ids(photos: MongoPhotos) -> None:
    by_name = await _one_of_each(photos)
    ids = sorted(photo.id for name, photo in by_name.items() if name != "deleted")
    assert await photos.cursors(Selection(statuses=NOT_DELETED), 1) == [ids[-1]]
    assert await photos.cursors(Selection(statuses=NOT_DELETED, before=ids[-1]), 1) == [ids[-2]]
    assert await photos.cursors(Selection(statuses=NOT_DELETED, before=ids[0]), 1) == []
    assert await photos.counts.between(FIRST_ID, LAST_ID) == len(ids)
    assert await photos.counts.between(ids[1], ids[4]) == 3


async def test_nothing_is_counted_by_hour_before_there_is_an_index(database: Database) -> None:
    """Reading all photos instead would take minutes after an upgrade."""
    photos = MongoPhotos(database)
    await _insert(photos)
    assert await photos.counts.ended(START, EVER) is None
    await photos.ensure_indexes()
    assert await photos.counts.ended(START, EVER) == Ended(0, 0)
