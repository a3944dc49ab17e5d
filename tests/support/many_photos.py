"""Fill the database with very many status documents."""

import random
from collections.abc import Callable, Iterable, Iterator, Mapping
from datetime import UTC, datetime, timedelta
from itertools import chain, count, islice
from typing import Any, cast

import pymongo
from aiohttp import web
from pymongo import WriteConcern

from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo, PhotoError, Position, StageSlot, TimelineEntry
from photo_pipeline.domain.values.moderation import BY_A_PERSON, WAITING, Gate, Moderation
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.search.terms import IndexedFacts, bands
from photo_pipeline.domain.values.status import EventType, PhotoStatus, ReportKind, StageStatus
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.migration_guard import (
    END,
    WITH_UNCHECKED_TEXTS,
    WITHOUT_PUBLICATION,
)
from photo_pipeline.storage.mongo.photo_changes import search_fields, short_sort_key
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_indexes import SHORT_SORT_KEY
from support.api import api_over
from support.fakes.blobs import FakeBlobs
from support.fakes.photos import FakePhotos
from support.pipeline import World
from support.stored_photos import finished_photo, small_photo

BATCH_SIZE = 5000
FILLED_WITHIN_S = 3600  # a million takes minutes; the service's own limit is 5 s for everything
INTERVAL = timedelta(seconds=1)  # from one photo to the next
TAGS = [f"tag-{n}" for n in range(100)]
COLOURS = ("black", "white", "grey", "blue", "green", "red")
OWNERS = 7
"""These have half of the photos. The rest belong to one user for every ten photos."""
SCANNED = "1974-01-01T00:00:00"
LOOK = "0f1e2d3c4b5a6978"
SAME = "a" * 64
RARE = IndexedFacts(tags=("rare",), faces=9, colours=("pink",), hash=LOOK, bands=bands(LOOK))


def _kinds(at: datetime) -> Iterator[Mapping[str, Any]]:
    """Yield the changes that make a rare kind of photo of one that is done."""
    error = PhotoError(code="damaged", message="half of it", fingerprint="f" * 16)
    yield {"found": RARE.model_dump(), "filename": "Harbour-2041.jpg", "folder": "1890/scans"}
    yield {"found": RARE.model_dump(), "sha256": SAME}
    yield {"status": PhotoStatus.FAILED, "error": error.model_dump()}
    yield {"status": PhotoStatus.DELETED, "found": None}
    yield {"status": PhotoStatus.DELETED, "found": None, "owed_since": at}
    for verdict in WAITING:
        yield {"moderation": Moderation(gate=Gate.HOLD, verdict=verdict).model_dump()}
    for kind in ReportKind:
        yield {"report_count": 1, "report_kinds": [kind]}
    for verdict in BY_A_PERSON:
        judged = Moderation(gate=Gate.HOLD, verdict=verdict, by="ada", at=at)
        yield {"moderation": judged.model_dump(), "uploaded_by": "shop", "owner": "owner-3"}
    for stage in PIPELINE:
        for status in StageStatus:
            ended = status is StageStatus.FAILED
            yield {
                "status": PhotoStatus.FAILED if ended else PhotoStatus.PROCESSING,
                "position": Position(stage=stage, status=status, since=at).model_dump(),
                "stages": {name: StageSlot(queued_at=at).model_dump() for name in PIPELINE},
            }


async def fill(
    database: Database,
    many: int,
    *,
    rare: int,
    history: bool = True,
    fields_of: Callable[[int], Mapping[str, Any]] = lambda _: {},
    interval: timedelta = INTERVAL,
) -> Photo:
    """Store *many* photos that are done, and older ones: *rare* of every other kind.

    A query that scans the newest photos first must read all to find a rare one. Return one of those
    with the SAME checksum. Without *history*, the documents are smaller and are stored sooner.
    *fields_of* returns further fields for each of the *many*, by its number.
    """
    # Test data may be lost: wait neither for a majority nor for the journal.
    collection = database["photos"].with_options(write_concern=WriteConcern(w=1))
    chance = random.Random(7)  # noqa: S311  # not for secrets
    photo = await finished_photo(FakePhotos(), FakeBlobs(), small_photo(chance))
    photo = _with_history(photo) if history else photo.model_copy(update={"position": None})
    example = photo.model_dump(mode="python", by_alias=True, exclude={"owed_since"})
    example["preset"] = photo.preset.document()
    now = datetime.now(UTC)
    kinds = [kind for kind in _kinds(now) for _ in range(rare)]
    first = now - interval * (len(kinds) + many)
    own_fields = chain(kinds, map(fields_of, range(many)))
    times = (first + interval * n for n in count())
    documents = _documents(example, zip(times, own_fields, strict=False), many, chance)
    with pymongo.timeout(FILLED_WITHIN_S):
        while some := list(islice(documents, BATCH_SIZE)):
            await collection.insert_many(some, ordered=False)
    for old in (WITHOUT_PUBLICATION, WITH_UNCHECKED_TEXTS):  # as ``reconcile`` does on a new site
        await MongoBookmark(database, old.name).advance(None, END)
    return Photo.model_validate(await collection.find_one({"sha256": SAME}))


def api_of(photos: MongoPhotos) -> web.Application:
    """Return an API for *photos* that repeats no response."""
    world = World()
    world.photos = cast("FakePhotos", photos)
    app = api_over(world)

    async def forget(_: web.Request, __: web.StreamResponse) -> None:
        app[SERVICES].recent._entries.clear()

    app.on_response_prepare.append(forget)
    return app


def _with_history(photo: Photo) -> Photo:
    """Return *photo* with the timeline of a complete run."""
    at, types = photo.created_at, (EventType.STAGE_STARTED, EventType.STAGE_DONE)
    steps = [
        TimelineEntry(at=at, type=type_, stage=stage, attempt=1, worker="resize-7d4b9c6f5-x2x7k-7")
        for stage in PIPELINE
        for type_ in types
    ]
    done = TimelineEntry(at=at, type=EventType.PHOTO_DONE)
    timeline = (*photo.timeline, *steps, done)
    return photo.model_copy(
        update={"timeline": timeline, "revision": len(timeline), "position": None}
    )


def _documents(
    example: Document,
    uploads: Iterable[tuple[datetime, Mapping[str, Any]]],
    many: int,
    chance: random.Random,
) -> Iterator[Document]:
    usual = search_fields(example)["found_by"]
    for n, (at, own) in enumerate(uploads):
        phash = f"{chance.getrandbits(64):016x}"
        found = {
            "tags": chance.sample(TAGS, 3),
            "faces": chance.randrange(4),
            "colours": chance.sample(COLOURS, 2),
            "hash": phash,
            "bands": bands(phash),
        }
        document = {
            **example,
            "_id": _id(at, chance),
            "sha256": f"{chance.getrandbits(256):064x}",
            "created_at": at,
            "updated_at": at,
            "finished_at": at,
            "found": found,
            "owner": f"user-{n // 2 % (many // 10)}" if n % 2 else f"owner-{n % OWNERS}",
            "taken_at": _taken_at(n, chance),
            **own,
        }
        sort_key = short_sort_key(document["_id"])
        fields = search_fields(document) if own else {"found_by": usual, SHORT_SORT_KEY: sort_key}
        yield {**document, **fields}


def _taken_at(n: int, chance: random.Random) -> str | None:
    """Return a time within twenty years; one photo in ten has none, and one that of all scans."""
    time = datetime(2005, 1, 1, tzinfo=UTC) + timedelta(seconds=chance.randrange(20 * 365 * 86400))
    return {0: None, 1: SCANNED}.get(n % 10, time.isoformat())


def _id(at: datetime, chance: random.Random) -> str:
    """Return a UUIDv7 with that time."""
    text = f"{int(at.timestamp() * 1000):012x}7{chance.getrandbits(12):03x}"
    text += f"{0x8000 | chance.getrandbits(14):04x}{chance.getrandbits(48):012x}"
    return "-".join((text[:8], text[8:12], text[12:16], text[16:20], text[20:]))
