"""Wherever a client starts, and whatever hints arrive, it gets each further change once."""

import asyncio
import json
import random
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest

from photo_pipeline.api.streaming.all_photos import (
    MAX_REPLAY,
    RESUME_OVERLAP,
    read_since,
    stream_all_photos,
)
from photo_pipeline.api.streaming.change_feed import ChangeFeed, ClientTooSlow, Inbox
from photo_pipeline.api.streaming.hints import HintRouter
from photo_pipeline.api.streaming.one_photo import check_since, read_revision, stream_photo
from photo_pipeline.domain.messages.bodies import StatusEvent, latest_event
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import photo_requeued
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.photo_lifecycle import REVISIONS, PhotoLifecycle
from support.pipeline import STAGES, World, make_photo
from support.polling import poll_quickly
from support.waiting import DEADLINE_S


@pytest.fixture
def photos(world: World) -> MongoPhotos:
    return world.photos


def _hint(router: HintRouter, event: StatusEvent) -> None:
    router.on_body(event.encode())


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(20))
@pytest.mark.parametrize("since", [None, 0, 3, REVISIONS - 1])
async def test_a_stream_is_complete_whatever_hints_arrive(
    photos: MongoPhotos, monkeypatch: pytest.MonkeyPatch, since: int | None, seed: int
) -> None:
    poll_quickly(monkeypatch)
    rng = random.Random(seed)  # noqa: S311  # seeded, not for secrets
    router = HintRouter(photos, ChangeFeed(photos))
    story = await PhotoLifecycle.begin(photos)
    before = await story.turns(rng.randint(since or 0, REVISIONS - 1)) if since else []

    async def work() -> None:
        hints = before.copy()
        for _ in range(REVISIONS - 1 - len(before)):
            hints.append(await story.turn())
            for hint in rng.choices(hints, k=rng.randint(0, 2)):
                _hint(router, hint)
            await asyncio.sleep(0)

    with router.subscribe(story.id) as inbox:
        working = asyncio.create_task(work())
        async with asyncio.timeout(DEADLINE_S):
            events = [message async for message in stream_photo(photos, inbox, story.id, since)]
        await working
    first = (since or 0) + 1
    if since is None:
        snapshot = json.loads(events[0].text)
        assert snapshot["type"] == "snapshot"
        assert snapshot["revision"] == snapshot["photo"]["revision"] == events[0].revision
        first = events.pop(0).revision + 1
    assert [message.revision for message in events] == list(range(first, REVISIONS + 1))
    timeline = (await photos.get(story.id)).timeline
    for message in events:
        body = json.loads(message.text)
        assert body["type"] == timeline[message.revision - 1].type
        assert body["revision"] == message.revision


async def test_a_flood_of_hints_overflows_an_inbox_and_loses_nothing(photos: MongoPhotos) -> None:
    router = HintRouter(photos, ChangeFeed(photos))
    story = await PhotoLifecycle.begin(photos)
    with router.subscribe(story.id) as inbox:
        stream = stream_photo(photos, inbox, story.id, 0)
        assert (await anext(stream)).revision == 1
        hints = await story.turns()
        for _ in range(100):
            for hint in hints:
                _hint(router, hint)
        assert len(inbox._hints) < 100
        assert [f.revision async for f in stream] == list(range(2, REVISIONS + 1))


async def test_a_client_of_the_first_run_gets_the_second_too(
    photos: MongoPhotos,
) -> None:
    story = await PhotoLifecycle.begin(photos)
    await story.turns()
    photo = await photos.get(story.id)
    requeued = photo_requeued(
        photo, preset=photo.preset, pipeline=tuple(STAGES), from_stage="first", at=utc_now()
    )
    await photos.apply(story.id, 1, requeued)
    router = HintRouter(photos, ChangeFeed(photos))
    with router.subscribe(story.id) as inbox:
        stream = stream_photo(photos, inbox, story.id, 3)
        events = [(await anext(stream)).revision for _ in range(REVISIONS - 2)]
    assert events == list(range(4, REVISIONS + 2))


async def test_a_stream_ends_when_its_client_has_disconnected(photos: MongoPhotos) -> None:
    story = await PhotoLifecycle.begin(photos)
    with HintRouter(photos, ChangeFeed(photos)).subscribe(story.id) as inbox:
        events = [f.revision async for f in stream_photo(photos, inbox, story.id, 0, lambda: True)]
    assert events == [1]


@pytest.mark.parametrize(
    ("text", "revision"), [(None, None), ("0", 0), ("7", 7), ("007", 7), ("999999999", 999999999)]
)
def test_a_revision_is_read(text: str | None, revision: int | None) -> None:
    assert read_revision(text, "since") == revision


@pytest.mark.parametrize("text", ["", "1 1", "-1", "+1", "1.0", "x", "٣", "1_0", "9" * 10])
def test_an_invalid_revision_is_refused(text: str) -> None:
    with pytest.raises(InvalidRequestError, match="Last-Event-ID must be a revision"):
        read_revision(text, "Last-Event-ID")


def test_a_revision_ahead_of_the_photo_is_refused() -> None:
    check_since(make_photo(), 1)
    with pytest.raises(InvalidRequestError, match="revision 1"):
        check_since(make_photo(), 2)


@pytest.mark.parametrize("form", ["{}Z", "{} 00:00", "{}+00:00", "{}.000Z", "{}.000000+0000"])
def test_a_time_is_read(form: str) -> None:
    at = utc_now().replace(microsecond=0) - timedelta(minutes=1)
    assert read_since(form.format(at.replace(tzinfo=None).isoformat())) == at


@pytest.mark.parametrize(
    "text", ["", "x", "5", "2026-01-31", "2026-01-31T12:00:00", "12:00:00Z", "2026-13-31T12:00:00Z"]
)
def test_an_invalid_time_or_one_without_a_zone_is_refused(text: str) -> None:
    with pytest.raises(InvalidRequestError, match="with its zone"):
        read_since(text)


@pytest.mark.parametrize("text", [None, "2026-01-01T00:00:00Z", "0001-01-01T00:00:00+14:00"])
def test_no_time_or_one_long_ago_means_a_snapshot(text: str | None) -> None:
    assert read_since(text) is None


def test_the_longest_replay_is_not_a_snapshot() -> None:
    at = utc_now() - MAX_REPLAY + timedelta(seconds=10)
    assert read_since(at.isoformat()) == at


@pytest.mark.parametrize("text", ["9999-12-31T23:59:59-14:00", "9000-01-01T00:00:00Z"])
def test_a_future_time_means_now(text: str) -> None:
    before = utc_now()
    since = read_since(text)
    assert since is not None
    assert before <= since <= utc_now()
    assert since.tzinfo is UTC


async def _take(photos: MongoPhotos, inbox: Inbox, since: datetime | None) -> list[dict[str, Any]]:
    """Read until the inbox ends."""
    inbox.shutdown()
    events: list[dict[str, Any]] = []
    try:
        async for message in stream_all_photos(photos, inbox, since):
            events.append(json.loads(message.text))  # noqa: PERF401  # it ends with an error
    except ClientTooSlow:
        return events
    raise AssertionError("the stream of all photos ended without an error")


@pytest.mark.mongodb
async def test_the_stream_of_all_photos_begins_with_a_snapshot(photos: MongoPhotos) -> None:
    story, other = await PhotoLifecycle.begin(photos), await PhotoLifecycle.begin(photos)
    inbox: Inbox = asyncio.Queue()
    for hint in await story.turns(2):
        inbox.put_nowait(hint)  # older than the snapshot, so they are in it
    before = utc_now()
    messages = await _take(photos, inbox, None)
    (snapshot,) = messages
    assert snapshot["type"] == "snapshot"
    assert datetime.fromisoformat(snapshot["at"]) >= before
    assert [(p["id"], p["revision"]) for p in snapshot["photos"]] == [(other.id, 1), (story.id, 3)]


@pytest.mark.mongodb
async def test_changes_after_the_snapshot_follow_it(photos: MongoPhotos) -> None:
    story = await PhotoLifecycle.begin(photos)
    inbox: Inbox = asyncio.Queue()
    stream = stream_all_photos(photos, inbox, None)
    await anext(stream)
    for hint in await story.turns(2):
        inbox.put_nowait(hint)
    assert [(await anext(stream)).revision for _ in range(2)] == [2, 3]


@pytest.mark.mongodb
async def test_a_replay_has_all_changes_of_photos_that_changed_since(
    photos: MongoPhotos,
) -> None:
    now = utc_now()
    old = await PhotoLifecycle.begin(photos, _aged(now - RESUME_OVERLAP - timedelta(seconds=1)))
    near = await PhotoLifecycle.begin(photos, _aged(now - RESUME_OVERLAP + timedelta(seconds=1)))
    changed = await PhotoLifecycle.begin(photos, _aged(now - timedelta(hours=2)))
    await changed.turns(3)
    events = await _take(photos, asyncio.Queue(), now)
    assert old.id not in {message["photo_id"] for message in events}
    assert [(f["photo_id"], f["revision"]) for f in events] == [
        (near.id, 1),
        *((changed.id, n) for n in range(1, 5)),
    ]


def _aged(at: datetime) -> Photo:
    photo = make_photo(created_at=at, updated_at=at)
    entries = tuple(entry.model_copy(update={"at": at}) for entry in photo.timeline)
    return photo.model_copy(update={"timeline": entries})


async def test_a_photo_that_changes_during_the_replay_is_not_repeated(photos: MongoPhotos) -> None:
    """It moves to the end of the index that the replay reads, and is found a second time."""
    story = await PhotoLifecycle.begin(photos)
    photo = await photos.get(story.id)
    hints = await story.turns(2)
    later = await photos.get(story.id)

    async def changed_since(_: datetime) -> Any:
        yield photo
        yield later

    photos.changed_since = changed_since
    inbox: Inbox = asyncio.Queue()
    for hint in hints:
        inbox.put_nowait(hint)
    inbox.put_nowait(latest_event(later).model_copy(update={"revision": 4}))
    events = await _take(photos, inbox, utc_now())
    assert [message["revision"] for message in events] == [1, 2, 3, 4]


async def test_a_long_replay_does_not_block_other_tasks(photos: MongoPhotos) -> None:
    """Neither a fast client nor MongoDB, which returns thousands at once, makes it wait."""

    async def changed_since(_: datetime) -> Any:
        for _number in range(100):
            yield make_photo()

    photos.changed_since = changed_since
    turns = 0

    async def other() -> None:
        nonlocal turns
        while True:
            turns += 1
            await asyncio.sleep(0)

    task = asyncio.create_task(other())
    assert len(await _take(photos, asyncio.Queue(), utc_now())) == 100
    task.cancel()
    assert turns >= 100
