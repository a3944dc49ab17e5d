"""One suite over the fake and the real store of case files."""

import asyncio
from datetime import UTC, datetime, timedelta

import pymongo
import pytest

from photo_pipeline.domain.messages.dead_letters.case_file import (
    ERASED,
    CaseEntry,
    CaseFile,
    CaseState,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import StoreUnavailableError, UnknownDeadLetterError
from photo_pipeline.storage import estimates
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.events.dead_letters import KEPT, CaseSelection, MongoDeadLetters
from support.fakes.dead_letters import FakeDeadLetters, died, make_case
from support.pipeline import make_photo

BEGIN = datetime(2026, 1, 1, tzinfo=UTC)
ALL = CaseSelection()
OPEN = CaseSelection(state=CaseState.OPEN)


@pytest.fixture(params=["fake", "mongo"])
async def store(request: pytest.FixtureRequest, database: Database) -> MongoDeadLetters:
    if request.param == "fake":
        return FakeDeadLetters()
    real = MongoDeadLetters(database)
    await real.ensure_indexes()
    await real.ensure_indexes()
    return real


def _case(
    number: int,
    *,
    stage: str = "first",
    code: str = "unexpected_error",
    uploaded_by: str | None = None,
) -> CaseFile:
    # Two at a time are filed in the same millisecond.
    at = BEGIN + timedelta(milliseconds=number // 2)
    photo = make_photo(uploaded_by=uploaded_by)
    return make_case(photo, stage=stage, headers=died(code), at=at)


async def test_erased_case_loses_only_its_texts(store: MongoDeadLetters) -> None:
    case, other = _case(0, uploaded_by="ada"), _case(2, uploaded_by="bob")
    without_photo = make_case(body=b'{"photo_id": "gone"}')
    await _filed(store, case, other, without_photo, make_case(body=b"junk"))
    for changed in (2, 0):
        assert await store.erase([str(case.photo_id), "gone"], BEGIN) == changed
    expected = case.model_dump() | {"erased_at": BEGIN}
    expected["message"] |= {"body": b"", "headers": {}}
    expected["error"] |= {"message": ERASED, "traceback": None}
    expected["photo"] |= {"uploaded_by": None}
    assert (await store.get(case.id)).model_dump() == expected
    assert (await store.get(without_photo.id)).photo is None
    assert await store.get(other.id) == other
    intact = CaseSelection(with_erased=False)
    assert [id_ async for ids in store.photo_ids(intact) for id_ in ids] == [other.photo_id]
    for since, count in ((BEGIN, 2), (utc_now(), 0)):
        assert len(await store.page(CaseSelection(erased_since=since), 9)) == count


async def _filed(store: MongoDeadLetters, *cases: CaseFile) -> list[CaseFile]:
    for case in cases:
        assert await store.file(case)
    return sorted(cases, key=lambda case: (case.filed_at, case.id), reverse=True)


async def test_filed_case_is_returned_unchanged(store: MongoDeadLetters) -> None:
    odd = {"x.y": 1, "$set": {"a": [None, 2**70]}, "x-death": [{"time": BEGIN, "count": 1}]}
    case = make_case(stage="first", body=b"\xff\x00", headers=odd, message_id=None)
    await _filed(store, case)
    assert await store.get(case.id) == case
    assert case.message.headers["$set"] == {"a": [None, 2**70]}
    with pytest.raises(UnknownDeadLetterError):
        await store.get("nothing")


async def test_filing_is_idempotent(store: MongoDeadLetters) -> None:
    case = _case(1)
    filed = await asyncio.gather(*(store.file(case) for _ in range(10)))
    assert sorted(filed) == [*[False] * 9, True]
    closed = await store.close(case.id, CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=2))
    assert not await store.file(case.model_copy(update={"attempts": 9}))
    assert await store.get(case.id) == closed


async def test_pages_have_no_gap_or_repeat(store: MongoDeadLetters) -> None:
    cases = await _filed(store, *(_case(number) for number in range(9)))
    found: list[CaseFile] = []
    before: tuple[datetime, str] | None = None
    while page := await store.page(CaseSelection(before=before), 2):
        found += page
        before = page[-1].filed_at, page[-1].id
    assert found == cases
    assert [case async for case in store.oldest(ALL)] == cases[::-1]


async def test_cases_are_selected_by_state_stage_and_fingerprint(store: MongoDeadLetters) -> None:
    one, two = _case(1), _case(2, stage="second")
    other = _case(3, code="bad")
    await _filed(store, one, two, other)
    await store.close(two.id, CaseEntry(at=utc_now(), action=CaseState.DISCARDED))
    assert await store.count_open() == 2
    for selection, expected in (
        (OPEN, [other, one]),
        (CaseSelection(stage="first"), [other, one]),
        (CaseSelection(stage=("first", "third"), state=(CaseState.OPEN,)), [other, one]),
        (CaseSelection(stage="first", fingerprint=one.fingerprint), [one]),
        (CaseSelection(state=CaseState.DISCARDED, stage="first"), []),
        (CaseSelection(state=CaseState.REPLAYED), []),
        (CaseSelection(photo_id=one.photo_id), [one]),
        (
            CaseSelection(photo_id=(str(one.photo_id), str(two.photo_id)), state=CaseState.OPEN),
            [one],
        ),
    ):
        assert [case.id for case in await store.page(selection, 9)] == [c.id for c in expected]
        assert {case.id async for case in store.oldest(selection)} == {c.id for c in expected}


async def test_only_the_newest_of_very_many_cases_are_counted(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    store = MongoDeadLetters(database)
    await _filed(store, _case(0, code="older"), *map(_case, (2, 4, 6)))
    for bound, counts, kind in ((4, [3, 1], int), (2, [2], estimates.Estimate)):
        monkeypatch.setattr(estimates, "EXACT_UP_TO", bound)
        groups = await store.groups(OPEN)
        assert [(group.count, type(group.count)) for group in groups] == [(n, kind) for n in counts]
        assert type(await store.count_open()) is kind


async def test_cases_of_a_photo_are_found_by_an_index(database: Database) -> None:
    store, letters = MongoDeadLetters(database), database["dead_letters"]
    await store.ensure_indexes()
    (case,) = await _filed(store, _case(1))
    document = await letters.find_one() or {}
    many = ({**document, "_id": f"{n:032}", "photo_id": f"other-{n}"} for n in range(2000))
    with pymongo.timeout(120):  # bulk set-up may exceed the limit of the service
        await letters.insert_many(many)
    await database.command("profile", 2)
    selection = CaseSelection(state=(CaseState.OPEN,), photo_id=(str(case.photo_id), "none"))
    assert await store.page(selection, 9) == [case]
    assert [group.count for group in await store.groups(selection)] == [1]
    assert [found async for found in store.oldest(selection)] == [case]
    await database.command("profile", 0)
    plans = (
        await database["system.profile"].find({"ns": f"{database.name}.dead_letters"}).to_list(9)
    )
    assert [plan["docsExamined"] for plan in plans] == [1] * 4, plans


async def test_similar_cases_are_grouped_with_the_latest_as_example(
    store: MongoDeadLetters,
) -> None:
    alike = [_case(number, uploaded_by=by) for number, by in ((0, "ada"), (2, None), (4, "ada"))]
    other = _case(6, code="bad")
    newest = (await _filed(store, *alike, other))[1]
    first, second = await store.groups(ALL)
    assert (first.count, second.count) == (3, 1)
    assert (first.fingerprint, first.latest) == (newest.fingerprint, newest)
    assert (first.first_died_at, first.last_died_at) == (alike[0].died_at, alike[2].died_at)
    assert (first.uploaders, second.uploaders) == ({"ada": 2, None: 1}, {None: 1})
    assert second.latest == other
    for case in alike:
        await store.close(case.id, CaseEntry(at=utc_now(), action=CaseState.DISCARDED))
    assert [group.fingerprint for group in await store.groups(OPEN)] == [other.fingerprint]


async def test_a_case_is_closed_once(store: MongoDeadLetters) -> None:
    (case,) = await _filed(store, _case(1))
    entries = [CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=run) for run in (2, 3)]
    first, second = [await store.close(case.id, entry) for entry in entries]
    assert first == second == await store.get(case.id)
    assert (first.state, first.history) == (CaseState.REPLAYED, (entries[0],))
    with pytest.raises(UnknownDeadLetterError):
        await store.close("nothing", entries[0])


async def test_several_cases_are_closed_at_once(store: MongoDeadLetters) -> None:
    first, second, other, replayed = [_case(number) for number in range(4)]
    await _filed(store, first, second, other, replayed)
    await store.close(replayed.id, CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=2))
    entry = CaseEntry(at=utc_now(), action=CaseState.DISCARDED)
    closed = await store.close_all([first.id, second.id, replayed.id, "nothing"], entry)
    assert {case.id: (case.state, case.history) for case in closed} == {
        case.id: (CaseState.DISCARDED, (entry,)) for case in (first, second)
    }
    assert [case.id for case in await store.page(OPEN, 9)] == [other.id]
    assert (await store.get(replayed.id)).state is CaseState.REPLAYED


async def test_closed_cases_expire_and_open_ones_are_kept(
    database: Database,
) -> None:
    store = MongoDeadLetters(database)
    await store.ensure_indexes()
    indexes = await database["dead_letters"].index_information()
    open_one, closed = await _filed(store, _case(1), _case(2))
    await store.close(closed.id, CaseEntry(at=utc_now(), action=CaseState.DISCARDED))
    found = {d["_id"]: d async for d in database["dead_letters"].find()}
    assert indexes["closed_at_1"]["expireAfterSeconds"] == KEPT.total_seconds()
    assert "closed_at" not in found[open_one.id]
    assert found[closed.id]["closed_at"].tzinfo is not None


async def test_outage_raises_store_unavailable(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("photo_pipeline.storage.mongo.client.TIMEOUT_MS", 200)
    async with open_database("mongodb://127.0.0.1:1/none") as database:
        store = MongoDeadLetters(database)
        case = _case(1)
        with pytest.raises(StoreUnavailableError):
            await store.file(case)
        with pytest.raises(StoreUnavailableError):
            await store.get(case.id)
        with pytest.raises(StoreUnavailableError):
            await store.groups(ALL)


async def test_old_damaged_uploads_are_not_examined(database: Database) -> None:
    store, letters = MongoDeadLetters(database), database["dead_letters"]
    await store.ensure_indexes()
    await _filed(store, _case(1, code="unreadable_image"))
    document = await letters.find_one() or {}
    many = ({**document, "_id": f"{n:032}", "photo_id": f"other-{n}"} for n in range(2000))
    with pymongo.timeout(120):  # bulk set-up may exceed the limit of the service
        await letters.insert_many(many)
    (lost,) = await _filed(store, _case(2, code="missing_blob"))
    await database.command("profile", 2)
    assert (await store.count_needing_operator()).total() == 1
    for selection, expected in (
        (CaseSelection(state=CaseState.OPEN, filed_since=lost.filed_at), [[lost.photo_id]]),
        (CaseSelection(with_damaged_uploads=False, with_erased=False), [[lost.photo_id]]),
    ):
        assert [ids async for ids in store.photo_ids(selection)] == expected
    await database.command("profile", 0)
    plans = await database["system.profile"].find({"ns": letters.full_name}).to_list(9)
    assert [plan["docsExamined"] for plan in plans] == [0, 1, 1], plans
    assert max(plan["keysExamined"] for plan in plans) < 10
