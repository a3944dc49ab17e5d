"""The cost of each query depends on its results, not on the number of status documents.

MongoDB's profiler reports the actual queries. To run it by hand, with timings:
``TEST_DOCUMENTS=1000000 pytest THIS_FILE --timeout=0 --log-cli-level=info``.
"""

import logging
import os
import time
from collections.abc import AsyncIterator, Callable, Mapping
from dataclasses import dataclass
from datetime import timedelta
from inspect import isasyncgen
from operator import attrgetter
from typing import Any

import pymongo
import pytest

from photo_pipeline.domain.photo import Photo, first_id, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.index_keys import folder_key, preset_key
from photo_pipeline.domain.rules.reports import ReviewCause
from photo_pipeline.domain.rules.runs.replacing import refusal
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.owners import usage_changes
from photo_pipeline.domain.values.search.taken_order import LAST_ID, TakenKey
from photo_pipeline.domain.values.search.terms import BANDS
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus, StageStatus
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.errors import QuotaExceededError
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from photo_pipeline.storage.inventory import recorded_files
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_counts import MongoPhotoCounts
from photo_pipeline.storage.mongo.queries.photo_selection import KEYS_PER_READ
from photo_pipeline.storage.photos import DecisionSelection, Selection
from support.many_photos import FILLED_WITHIN_S, SCANNED, fill
from support.pipeline import make_photo
from support.servers.processes import new_space

MANY = int(os.environ.get("TEST_DOCUMENTS", "10000"))
RARE = 20
PAGE = 50
NOW = utc_now()
LATELY = NOW - timedelta(seconds=60)
EVER = NOW + timedelta(days=1)
PENDING, FAILED = StageStatus.PENDING, (PhotoStatus.FAILED,)
OWN_DAYS: dict[str, Any] = {
    "owners": ("owner-3",),
    "taken_from": "2012-03-01",
    "taken_to": "2016-08-31",
}
ONE_MONTH: dict[str, Any] = {"taken_from": "2012-03", "taken_to": "2012-03"}

log = logging.getLogger(__name__)


Arguments = Callable[[Photo], tuple[Any, ...]]


def listed(**wanted: Any) -> Arguments:
    return lambda _: (Selection(**{"statuses": NOT_DELETED, **wanted}), PAGE)


QUESTIONS: Mapping[str, tuple[str, Arguments]] = {
    "all": ("page", listed()),
    "all, as summaries": ("summaries", lambda photo: (*listed()(photo), UNKNOWN)),
    "of a large owner": ("page", listed(owners=("owner-3",))),
    "of a small owner": ("page", listed(owners=("user-77",))),
    "of an owner without photos": ("page", listed(owners=("nobody",))),
    "batches of an owner": ("counts.first_of_batches", lambda _: (("owner-3",),)),
    "behind": ("page", lambda photo: (Selection(statuses=NOT_DELETED, before=photo.id), PAGE)),
    "of a status": ("page", listed(statuses=FAILED)),
    "deleted": ("page", listed(statuses=(PhotoStatus.DELETED,))),
    "deleted by a job": ("page", listed(statuses=(PhotoStatus.DELETED,), deleted_by_job=7)),
    "hidden by a job": ("page", listed(hidden_by_job=7)),
    "at a stage": ("page", listed(stage="detect")),
    "failed at a stage": ("page", listed(stage="detect", statuses=FAILED)),
    "at a stage, behind": (
        "page",
        lambda photo: (Selection(statuses=NOT_DELETED, stage="detect", before=photo.id), PAGE),
    ),
    "with a tag": ("page", listed(any_tag="tag-1")),
    "with a rare tag": ("page", listed(any_tag="rare")),
    "tags": ("counts.by_tag", lambda _: ("tag-1",)),
    "with faces": ("page", listed(faces=9)),
    "with a colour": ("page", listed(any_colour="pink")),
    "with all of them": ("page", listed(any_tag="rare", faces=9, any_colour="pink")),
    "with an error": ("page", listed(error="damaged", statuses=FAILED)),
    "by id": ("page", lambda photo: (Selection(statuses=NOT_DELETED, ids=(photo.id, "none")), 9)),
    "of a cause": ("page", listed(fingerprint="f" * 16)),
    "ended": ("counts.ended", lambda _: (LATELY, NOW)),
    "with words": ("page", listed(words=("2041", "harb", "jpg"))),
    "with a label in another language": (
        "page",
        listed(words=("gato",), labels={"gato": ("rare", "none", "siamese cat")}),
    ),
    "with that and words": (
        "page",
        listed(words=("gato", "harb"), labels={"gato": ("rare", "siamese cat")}),
    ),
    "with a label or word": (
        "page",
        listed(words=("harb",), labels={"harb": ("rare", "siamese cat")}),
    ),
    "all with a label in another language": (
        "counts.selected",
        lambda _: (
            Selection(statuses=NOT_DELETED, words=("gato",), labels={"gato": ("rare", "none")}),
        ),
    ),
    "other tags": ("counts.by_tag", lambda _: ("rare", ("tag-1", "none"))),
    "in a folder": ("page", listed(keys=((folder_key("1890"),),))),
    "of a folder and preset, oldest first": (
        "page",
        listed(keys=((preset_key("small"),), (folder_key("1890"),)), oldest_first=True),
    ),
    "with an earlier preset": ("page", listed(outdated={"small": "another"})),
    "with the present preset": (
        "page",
        lambda photo: (
            Selection(statuses=NOT_DELETED, outdated={"small": photo.preset.version}),
            PAGE,
        ),
    ),
    "of some days": ("page", lambda photo: (Selection(statuses=NOT_DELETED, end=photo.id), PAGE)),
    "all with words": (
        "counts.selected",
        lambda _: (Selection(statuses=NOT_DELETED, words=("harb",)),),
    ),
    "by date taken": ("page", listed(by_taken=True)),
    "by date taken, of an owner and some days": ("page", listed(by_taken=True, **OWN_DAYS)),
    "by date taken, of an owner and some days, behind": (
        "page",
        listed(by_taken=True, after_taken=TakenKey("2014-01-01T00:00:00"), **OWN_DAYS),
    ),
    "by date taken, within one time": (
        "page",
        listed(by_taken=True, after_taken=TakenKey(SCANNED)),
    ),
    "by date taken, undated": ("page", listed(by_taken=True, after_taken=TakenKey(""))),
    "by date taken, earliest first": ("page", listed(by_taken=True, oldest_first=True)),
    "by date taken, counted": (
        "counts.selected",
        lambda _: (Selection(statuses=NOT_DELETED, **OWN_DAYS),),
    ),
    "by date taken, counted with a common word": (
        "counts.selected",
        lambda _: (Selection(statuses=NOT_DELETED, words=("jpg",), **ONE_MONTH),),
    ),
    "by publication": ("page", listed(by_published=True)),
    "by publication, of a small owner": ("page", listed(by_published=True, owners=("user-77",))),
    "by publication, with a rare tag": ("page", listed(by_published=True, any_tag="rare")),
    "frequent tags": ("counts.frequent_tags", listed(any_tag="rare")),
    "ids": ("ids", lambda _: (Selection(statuses=NOT_DELETED, words=("harb",)),)),
    "ids in the trash": ("trashed_ids", lambda _: (Selection(statuses=NOT_DELETED), EVER)),
    "folders": ("folders", lambda _: (Selection(statuses=NOT_DELETED, words=("harb",)),)),
    "runs": ("runs", lambda photo: ([photo.id],)),
    "encoded": ("encoded", lambda photo: ([photo.id],)),
    "unfinished": ("unfinished", lambda photo: ([photo.id],)),
    "keys of pictures": ("picture_keys", lambda photo: ([photo.id],)),
    "one": ("get", lambda photo: (photo.id,)),
    "some": ("get_all", lambda photo: ([photo.id, "nothing"],)),
    "same upload": ("exact_duplicates", lambda photo: (photo, PAGE)),
    "alike": ("near_duplicates", lambda photo: (photo, PAGE)),
    "ids of those alike": ("similar_ids", lambda photo: (photo,)),
    "changed": ("changed_since", lambda _: (LATELY,)),
    "revisions": ("revisions_since", lambda _: (LATELY,)),
    "standings": ("standings", lambda _: ()),
    "counts": ("counts.by_status", lambda _: ()),
    "newest": ("cursors", lambda _: (Selection(statuses=NOT_DELETED), 1)),
    "newest before": (
        "cursors",
        lambda photo: (Selection(statuses=NOT_DELETED, before=photo.id), 1),
    ),
    "count between": ("counts.between", lambda photo: (photo.id, LAST_ID)),
    "count of a batch": ("counts.of_batches", lambda _: (["nothing"],)),
    "count under review": ("counts.under_review", lambda _: ()),
    "first to wait": ("oldest_waiting", lambda _: ("resize",)),
    "owed": ("pending_outbox", lambda _: (EVER,)),
    "review": ("waiting_for_review", lambda _: (None, PAGE)),
    "review behind": ("waiting_for_review", lambda photo: (photo.id, PAGE)),
    "appeals": ("waiting_for_review", lambda _: (None, PAGE, [ReviewCause.APPEAL])),
    "decisions": ("decided", lambda _: (DecisionSelection(), PAGE)),
    "of a moderator": ("decided", lambda _: (DecisionSelection(by="ada"), PAGE)),
    "rejected": (
        "decided",
        lambda _: (DecisionSelection(verdicts=(Verdict.REJECTED,), before=(EVER, "f")), PAGE),
    ),
    "names of presets": ("counts.preset_names", lambda _: ()),
    "of an uploader": ("counts.of_uploader", lambda _: ("shop",)),
    "verdicts of an owner": ("counts.of_owner", lambda _: ("owner-3",)),
    "decisions about an owner": ("decided", lambda _: (DecisionSelection(owner="owner-3"), PAGE)),
    "begun": ("begun", lambda _: ("resize",)),
    "waiting": ("waiting", lambda _: ("resize", PENDING, EVER)),
    "in the background": ("background", lambda _: (PAGE,)),
    "stages in the background": ("background_pipelines", lambda _: ("", PAGE)),
    "at stalled stages": ("count_at", lambda photo: (frozenset({"detect"}), [photo.id])),
    "count in the background": ("background_backlog", lambda _: ()),
    "not in the background": ("end_background", lambda photo: (photo, NOW)),
    "insert": ("insert", lambda _: (make_photo(),)),
    "apply": ("apply", lambda photo: (photo.id, 1, changes.photo_deleted(photo, at=NOW))),
    "paid": ("clear_outbox", lambda photo: (photo.id, 1, 2)),
    "queued again": ("queued_again", lambda photo: (photo.id, 1, NOW)),
    "owe": ("add_to_outbox", lambda photo: (photo, NOW)),
    "refusal": ("note_refusal", lambda photo: (photo, refusal(QuotaExceededError()))),
    "remove": ("remove", lambda photo: (photo.id,)),
}

LOOKED_UP = {
    "with words": 3,
    "with that and words": 2,
    **dict.fromkeys(
        (
            *("all with words", "ids", "with an earlier preset", "with the present preset"),
            *("with a label in another language", "all with a label in another language"),
            "with a label or word",
            "by date taken, counted with a common word",
            "folders",
        ),
        1,
    ),
}
"""The number of word or key prefixes that are looked up first, each in at most three steps."""

ALLOWED = {
    # By chance, 12 of 1000 photos share a part of their hash with another, and are to be measured.
    **dict.fromkeys(("alike", "ids of those alike"), MANY // 50 + 2 * RARE * BANDS),
    "ended": 200,  # one photo a second
    **{name: 3 * KEYS_PER_READ * beginnings for name, beginnings in LOOKED_UP.items()},
}


@dataclass(frozen=True, slots=True)
class Crowd:
    """A store of MANY photos, and one of the rare photos among them."""

    photos: MongoPhotos
    database: Database
    rare: Photo


@pytest.fixture(scope="module")
async def crowd(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Crowd]:
    space = new_space(servers, tmp_path_factory.mktemp("crowd"))
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        rare = await fill(database, MANY, rare=RARE)
        with pymongo.timeout(FILLED_WITHIN_S):
            await database["photos"].update_many({}, [{"$set": {"published_at": "$created_at"}}])
        photos = MongoPhotos(database)
        await photos.ensure_indexes()
        yield Crowd(photos, database, rare)
        await database.client.drop_database(database.name)


def test_every_query_is_covered() -> None:
    public = (method for name, method in vars(MongoPhotos).items() if not name.startswith("_"))
    methods = {method.__name__ for method in public}  # a former name counts as the present one
    methods |= {f"counts.{name}" for name in vars(MongoPhotoCounts) if not name.startswith("_")}
    # test_large_library.py covers ``horizon``.
    others = {"ensure_indexes", "on_change", "on_takedown", "horizon", "decode"}
    assert methods == {method for method, _ in QUESTIONS.values()} | others


@pytest.mark.parametrize("question", QUESTIONS)
@pytest.mark.usefixtures("no_recent_changes")
async def test_no_query_costs_more_than_it_finds(question: str, crowd: Crowd) -> None:
    method, arguments = QUESTIONS[question]
    found = await _ask(crowd, method, arguments)  # the first run reads from disk
    await crowd.database.command("profile", 2)
    begin = time.perf_counter()
    found = await _ask(crowd, method, arguments)
    ms = (time.perf_counter() - begin) * 1000
    plans = await _plans(crowd.database)
    documents = sum(plan.get("docsExamined", 0) for plan in plans)
    keys = sum(plan.get("keysExamined", 0) for plan in plans)
    log.info("%7.1f ms  %5d found %5d documents %5d keys", ms, found, documents, keys)
    assert plans
    for plan in plans:
        details = (plan.get("planSummary"), plan["command"])
        assert "COLLSCAN" not in plan.get("planSummary", ""), details
        if question not in ("by id", "frequent tags"):  # these sort only their results
            assert not (plan.get("hasSortStage") and plan.get("keysExamined")), details
    attempts = 2 if question == "apply" else 1  # a refused change is tried again after a read
    assert documents <= attempts * (2 * found + 1)
    assert keys <= 2 * (found + len(NOT_DELETED)) + ALLOWED.get(question, 0)


async def test_counting_the_uploads_of_a_day_reads_no_document(crowd: Crowd) -> None:
    begin = first_id(NOW - timedelta(hours=1))
    await crowd.database.command("profile", 2)
    assert await crowd.photos.counts.between(begin, first_id(NOW))
    plans = await _plans(crowd.database)
    assert {plan["docsExamined"] for plan in plans} == {0}


async def test_picture_keys_are_the_recorded_files(crowd: Crowd) -> None:
    (done,) = await crowd.photos.page(Selection(statuses=(PhotoStatus.DONE,), any_tag="tag-1"), 1)
    (deleted,) = await crowd.photos.page(Selection(statuses=(PhotoStatus.DELETED,)), 1)
    found = await crowd.photos.picture_keys([done.id, deleted.id, "unknown"])
    assert found == {done.id: set(recorded_files(done)), deleted.id: set()}


async def test_bookmark_gives_one_round_to_all_processes(crowd: Crowd) -> None:
    first, second = (MongoBookmark(crowd.database, "task") for _ in range(2))
    assert await first.take(timedelta(hours=1)) == ""
    await first.move("ab/photo")
    assert await second.take(timedelta(hours=1)) is None
    assert await second.take(timedelta(0)) == "ab/photo"


async def test_quota_check_reads_no_photo(crowd: Crowd) -> None:
    database, owners = crowd.database, MongoOwners(crowd.database)
    await owners.put("owner-3", {"max_bytes": 2**50})
    await owners.put("owner-4", {"max_photos": 1})
    others = [{"_id": f"user-{n}"} for n in range(MANY // 10)]
    for start in range(0, len(others), 5000):
        await database["owners"].insert_many(others[start : start + 5000])
    await database.command("profile", 2)
    async with owners.reserve("a photo", usage_changes(5, None, "owner-3")) as reservation:
        reservation.applied = True
    with pytest.raises(QuotaExceededError):
        await owners.check_quota("owner-4", 5)
    await database.command("profile", 0)
    plans = await database["system.profile"].find({"keysExamined": {"$exists": True}}).to_list(None)
    await database["system.profile"].drop()
    log.info("quota: %d keys in %d queries", sum(p["keysExamined"] for p in plans), len(plans))
    assert {plan["ns"] for plan in plans} == {f"{database.name}.owners"}
    assert all(plan["keysExamined"] <= 1 and plan["docsExamined"] <= 1 for plan in plans)


async def test_indexes_by_date_taken_are_small(crowd: Crowd) -> None:
    await crowd.database.client.admin.command("fsync")
    sizes = (await crowd.database.command("collStats", "photos"))["indexSizes"]
    total, taken = sum(sizes.values()), sizes["taken_by_status"] + sizes["taken_by_owner"]
    log.info(
        "index bytes per photo: %d, without date taken %d", total / MANY, (total - taken) / MANY
    )
    assert taken / MANY < 200


async def _ask(crowd: Crowd, method: str, arguments: Arguments) -> int:
    """Return how many photos were found, or changed."""
    response = attrgetter(method)(crowd.photos)(*arguments(crowd.rare))
    if isasyncgen(response):
        return sum([len(each) if isinstance(each, list) else 1 async for each in response])
    match await response:
        case dict(counts):
            return sum(each if isinstance(each, int) else 1 for each in counts.values())
        case int(counted):
            return counted
        case list(found):
            return len(found)
        case _:
            return 1


async def _plans(database: Database) -> list[dict[str, Any]]:
    await database.command("profile", 0)
    wanted = {"ns": f"{database.name}.photos"}
    found: list[dict[str, Any]] = await database["system.profile"].find(wanted).to_list(None)
    await database["system.profile"].drop()
    return found
