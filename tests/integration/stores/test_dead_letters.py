"""One suite over the fake and the real store of dead letters."""

import asyncio
from datetime import UTC, datetime, timedelta

import pymongo
import pytest

from photo_pipeline.domain.messages.dead_letters.records import (
    ERASED,
    CaseEntry,
    CaseState,
    DeadLetterRecord,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import StoreUnavailableError, UnknownDeadLetterError
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo import client as mongo_client
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.events.dead_letters import (
    KEPT,
    DeadLetterSelection,
    MongoDeadLetters,
)
from support.fakes.dead_letters import FakeDeadLetters, died, make_dead_letter
from support.pipeline import make_photo

BEGIN = datetime(2026, 1, 1, tzinfo=UTC)
ALL = DeadLetterSelection()
OPEN = DeadLetterSelection(state=CaseState.OPEN)


@pytest.fixture(params=["fake", "mongo"])
async def store(request: pytest.FixtureRequest, database: Database) -> MongoDeadLetters:
    if request.param == "fake":
        return FakeDeadLetters()
    real = MongoDeadLetters(database)
    await real.ensure_indexes()
    await real.ensure_indexes()
    return real


def _record(
    number: int,
    *,
    stage: str = "first",
    code: str = "unexpected_error",
    uploaded_by: str | None = None,
) -> DeadLetterRecord:
    # Two at a time are filed in the same millisecond.
    at = BEGIN + timedelta(milliseconds=number // 2)
    photo = make_photo(uploaded_by=uploaded_by)
    return make_dead_letter(photo, stage=stage, headers=died(code), at=at)


async def test_erased_record_loses_only_its_texts(store: MongoDeadLetters) -> None:
    record, other = _record(0, uploaded_by="ada"), _record(2, uploaded_by="bob")
    without_photo = make_dead_letter(body=b'{"photo_id": "gone"}')
    await _filed(store, record, other, without_photo, make_dead_letter(body=b"junk"))
    for changed in (2, 0):
        assert await store.erase([str(record.photo_id), "gone"], BEGIN) == changed
    expected = record.model_dump() | {"erased_at": BEGIN}
    expected["message"] |= {"body": b"", "headers": {}}
    expected["error"] |= {"message": ERASED, "traceback": None}
    expected["photo"] |= {"uploaded_by": None}
    assert (await store.get(record.id)).model_dump() == expected
    assert (await store.get(without_photo.id)).photo is None
    assert await store.get(other.id) == other
    intact = DeadLetterSelection(with_erased=False)
    assert [id_ async for ids in store.photo_ids(intact) for id_ in ids] == [other.photo_id]
    for since, count in ((BEGIN, 2), (utc_now(), 0)):
        assert len(await store.page(DeadLetterSelection(erased_since=since), 9)) == count


async def _filed(store: MongoDeadLetters, *records: DeadLetterRecord) -> list[DeadLetterRecord]:
    for record in records:
        assert await store.file(record)
    return sorted(records, key=lambda record: (record.filed_at, record.id), reverse=True)


async def test_filed_record_is_returned_unchanged(store: MongoDeadLetters) -> None:
    odd = {"x.y": 1, "$set": {"a": [None, 2**70]}, "x-death": [{"time": BEGIN, "count": 1}]}
    record = make_dead_letter(stage="first", body=b"\xff\x00", headers=odd, message_id=None)
    await _filed(store, record)
    assert await store.get(record.id) == record
    assert record.message.headers["$set"] == {"a": [None, 2**70]}
    with pytest.raises(UnknownDeadLetterError):
        await store.get("nothing")


async def test_filing_is_idempotent(store: MongoDeadLetters) -> None:
    record = _record(1)
    filed = await asyncio.gather(*(store.file(record) for _ in range(10)))
    assert sorted(filed) == [*[False] * 9, True]
    closed = await store.close(record.id, CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=2))
    assert not await store.file(record.model_copy(update={"attempts": 9}))
    assert await store.get(record.id) == closed


async def test_pages_have_no_gap_or_repeat(store: MongoDeadLetters) -> None:
    records = await _filed(store, *(_record(number) for number in range(9)))
    found: list[DeadLetterRecord] = []
    before: tuple[datetime, str] | None = None
    while page := await store.page(DeadLetterSelection(before=before), 2):
        found += page
        before = page[-1].filed_at, page[-1].id
    assert found == records
    assert [record async for record in store.oldest(ALL)] == records[::-1]


async def test_records_are_selected_by_state_stage_and_fingerprint(store: MongoDeadLetters) -> None:
    one, two = _record(1), _record(2, stage="second")
    other = _record(3, code="bad")
    await _filed(store, one, two, other)
    await store.close(two.id, CaseEntry(at=utc_now(), action=CaseState.DISCARDED))
    assert await store.count_open() == 2
    for selection, expected in (
        (OPEN, [other, one]),
        (DeadLetterSelection(stage="first"), [other, one]),
        (DeadLetterSelection(stage=("first", "third"), state=(CaseState.OPEN,)), [other, one]),
        (DeadLetterSelection(stage="first", fingerprint=one.fingerprint), [one]),
        (DeadLetterSelection(state=CaseState.DISCARDED, stage="first"), []),
        (DeadLetterSelection(state=CaseState.REPLAYED), []),
        (DeadLetterSelection(photo_id=one.photo_id), [one]),
        (
            DeadLetterSelection(
                photo_id=(str(one.photo_id), str(two.photo_id)), state=CaseState.OPEN
            ),
            [one],
        ),
    ):
        assert [record.id for record in await store.page(selection, 9)] == [c.id for c in expected]
        assert {record.id async for record in store.oldest(selection)} == {c.id for c in expected}


async def test_only_the_newest_of_very_many_records_are_counted(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = MongoDeadLetters(database)
    await _filed(store, _record(0, code="older"), *map(_record, (2, 4, 6)))
    for bound, counts, kind in ((4, [3, 1], int), (2, [2], estimates.Estimate)):
        monkeypatch.setattr(estimates, "EXACT_UP_TO", bound)
        groups = await store.groups(OPEN)
        assert [(group.count, type(group.count)) for group in groups] == [(n, kind) for n in counts]
        assert type(await store.count_open()) is kind


async def test_records_of_a_photo_are_found_by_an_index(database: Database) -> None:
    store, letters = MongoDeadLetters(database), database["dead_letters"]
    await store.ensure_indexes()
    (record,) = await _filed(store, _record(1))
    document = await letters.find_one() or {}
    many = ({**document, "_id": f"{n:032}", "photo_id": f"other-{n}"} for n in range(2000))
    with pymongo.timeout(120):  # bulk set-up may exceed the limit of the service
        await letters.insert_many(many)
    await database.command("profile", 2)
    selection = DeadLetterSelection(
        state=(CaseState.OPEN,), photo_id=(str(record.photo_id), "none")
    )
    assert await store.page(selection, 9) == [record]
    assert [group.count for group in await store.groups(selection)] == [1]
    assert [found async for found in store.oldest(selection)] == [record]
    await database.command("profile", 0)
    plans = (
        await database["system.profile"].find({"ns": f"{database.name}.dead_letters"}).to_list(9)
    )
    assert [plan["docsExamined"] for plan in plans] == [1] * 4, plans


async def test_similar_records_are_grouped_with_the_latest_as_example(
    store: MongoDeadLetters,
) -> None:
    alike = [_record(number, uploaded_by=by) for number, by in ((0, "ada"), (2, None), (4, "ada"))]
    other = _record(6, code="bad")
    newest = (await _filed(store, *alike, other))[1]
    first, second = await store.groups(ALL)
    assert (first.count, second.count) == (3, 1)
    assert (first.fingerprint, first.latest) == (newest.fingerprint, newest)
    assert (first.first_died_at, first.last_died_at) == (alike[0].died_at, alike[2].died_at)
    assert (first.uploaders, second.uploaders) == ({"ada": 2, None: 1}, {None: 1})
    assert second.latest == other
    for record in alike:
        await store.close(record.id, CaseEntry(at=utc_now(), action=CaseState.DISCARDED))
    assert [group.fingerprint for group in await store.groups(OPEN)] == [other.fingerprint]


async def test_a_record_is_closed_once(store: MongoDeadLetters) -> None:
    (record,) = await _filed(store, _record(1))
    entries = [CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=run) for run in (2, 3)]
    first, second = [await store.close(record.id, entry) for entry in entries]
    assert first == second == await store.get(record.id)
    assert (first.state, first.history) == (CaseState.REPLAYED, (entries[0],))
    with pytest.raises(UnknownDeadLetterError):
        await store.close("nothing", entries[0])


async def test_several_records_are_closed_at_once(store: MongoDeadLetters) -> None:
    first, second, other, replayed = [_record(number) for number in range(4)]
    await _filed(store, first, second, other, replayed)
    await store.close(replayed.id, CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=2))
    entry = CaseEntry(at=utc_now(), action=CaseState.DISCARDED)
    closed = await store.close_all([first.id, second.id, replayed.id, "nothing"], entry)
    assert {record.id: (record.state, record.history) for record in closed} == {
        record.id: (CaseState.DISCARDED, (entry,)) for record in (first, second)
    }
    assert [record.id for record in await store.page(OPEN, 9)] == [other.id]
    assert (await store.get(replayed.id)).state is CaseState.REPLAYED


async def test_closed_records_expire_and_open_ones_are_kept(
    database: Database,
) -> None:
    store = MongoDeadLetters(database)
    await store.ensure_indexes()
    indexes = await database["dead_letters"].index_information()
    open_one, closed = await _filed(store, _record(1), _record(2))
    await store.close(closed.id, CaseEntry(at=utc_now(), action=CaseState.DISCARDED))
    found = {d["_id"]: d async for d in database["dead_letters"].find()}
    assert indexes["closed_at_1"]["expireAfterSeconds"] == KEPT.total_seconds()
    assert "closed_at" not in found[open_one.id]
    assert found[closed.id]["closed_at"].tzinfo is not None


async def test_outage_raises_store_unavailable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(mongo_client, "TIMEOUT_MS", 200)
    async with open_database("mongodb://127.0.0.1:1/none") as database:
        store = MongoDeadLetters(database)
        record = _record(1)
        with pytest.raises(StoreUnavailableError):
            await store.file(record)
        with pytest.raises(StoreUnavailableError):
            await store.get(record.id)
        with pytest.raises(StoreUnavailableError):
            await store.groups(ALL)


async def test_old_damaged_uploads_are_not_examined(database: Database) -> None:
    store, letters = MongoDeadLetters(database), database["dead_letters"]
    await store.ensure_indexes()
    await _filed(store, _record(1, code="unreadable_image"))
    document = await letters.find_one() or {}
    many = ({**document, "_id": f"{n:032}", "photo_id": f"other-{n}"} for n in range(2000))
    with pymongo.timeout(120):  # bulk set-up may exceed the limit of the service
        await letters.insert_many(many)
    (lost,) = await _filed(store, _record(2, code="missing_blob"))
    await database.command("profile", 2)
    assert (await store.count_needing_operator()).total() == 1
    for selection, expected in (
        (DeadLetterSelection(state=CaseState.OPEN, filed_since=lost.filed_at), [[lost.photo_id]]),
        (DeadLetterSelection(with_damaged_uploads=False, with_erased=False), [[lost.photo_id]]),
    ):
        assert [ids async for ids in store.photo_ids(selection)] == expected
    await database.command("profile", 0)
    plans = await database["system.profile"].find({"ns": letters.full_name}).to_list(9)
    assert [plan["docsExamined"] for plan in plans] == [0, 1, 1], plans
    assert max(plan["keysExamined"] for plan in plans) < 10
