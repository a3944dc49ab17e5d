"""Whatever hints arrive, the feed delivers every change of every photo once and in order."""

import asyncio
import random
from collections import defaultdict
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, contextmanager
from datetime import datetime, timedelta
from functools import partial
from typing import Any
from unittest.mock import patch

import pytest
from cachetools import FIFOCache

from photo_pipeline.api.streaming import change_feed
from photo_pipeline.api.streaming.all_photos import stream_all_photos
from photo_pipeline.api.streaming.change_feed import OVERLAP, ChangeFeed, Inbox, running_change_feed
from photo_pipeline.domain.messages.bodies import StatusEvent, latest_event
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import StoreUnavailableError
from support.fakes.photos import FakePhotos
from support.photo_lifecycle import REVISIONS, PhotoLifecycle
from support.pipeline import World, make_photo
from support.waiting import DEADLINE_S, until


class WatchedPhotos(FakePhotos):
    """Counts reads, and can be unavailable."""

    def __init__(self) -> None:
        super().__init__()
        self.reads = 0
        self.unavailable = False

    async def get(self, photo_id: str) -> Photo:
        self._read()
        return await super().get(photo_id)

    async def revisions_since(
        self, since: datetime, **owners: Any
    ) -> AsyncIterator[tuple[str, int]]:
        self._read()
        async for found in super().revisions_since(since, **owners):
            yield found

    def _read(self) -> None:
        self.reads += 1
        if self.unavailable:
            raise StoreUnavailableError("unavailable")


@pytest.fixture
def photos() -> WatchedPhotos:
    return WatchedPhotos()


@pytest.fixture
async def feed(photos: WatchedPhotos) -> AsyncIterator[ChangeFeed]:
    async with running_change_feed(photos) as feed:
        yield feed


@pytest.fixture
def quick(monkeypatch: pytest.MonkeyPatch) -> None:
    """Sweep and try again at once."""
    monkeypatch.setattr(change_feed, "SWEEP_INTERVAL_S", 0.01)
    monkeypatch.setattr(change_feed, "RETRY_DELAY_S", 0.01)


async def _take(inbox: Inbox, count: int) -> list[StatusEvent]:
    async with asyncio.timeout(DEADLINE_S):
        return [await inbox.get() for _ in range(count)]


def _revisions(events: list[StatusEvent]) -> dict[str, list[int]]:
    found: defaultdict[str, list[int]] = defaultdict(list)
    for event in events:
        found[event.photo_id].append(event.revision)
    return found


def _all(count: int = REVISIONS, first: int = 1) -> list[int]:
    return list(range(first, count + 1))


@pytest.mark.parametrize("seed", range(20))
async def test_lost_repeated_and_shuffled_hints_make_a_complete_sequence(
    quick: None, photos: WatchedPhotos, feed: ChangeFeed, seed: int
) -> None:
    rng = random.Random(seed)  # noqa: S311  # seeded, not for secrets
    stories = [await PhotoLifecycle.begin(photos) for _ in range(5)]
    with feed.subscribe() as inbox:
        hints = [hint for story in stories for hint in await story.turns()]
        kept = [hint for hint in hints for _ in range(rng.choice((0, 1, 1, 2)))]
        rng.shuffle(kept)
        for hint in kept:
            feed.offer(hint)
            if rng.random() < 0.2:
                await asyncio.sleep(0)
        events = await _take(inbox, 5 * REVISIONS)
    assert _revisions(events) == {story.id: _all() for story in stories}
    assert inbox.empty()


async def test_hints_in_order_are_delivered_without_reading(
    photos: WatchedPhotos, feed: ChangeFeed
) -> None:
    await until(lambda: _slept(feed))
    with feed.subscribe() as inbox:
        story = PhotoLifecycle(photos, photo := make_photo())
        await photos.insert(photo)
        reads = photos.reads
        feed.offer(StatusEvent(photo_id=photo.id, revision=1, **dict(photo.timeline[0])))
        for _ in range(REVISIONS - 1):
            feed.offer(await story.turn())
        # Each turn reads the photo once more to return it, the feed does not.
        events = await _take(inbox, REVISIONS)
    assert _revisions(events) == {photo.id: _all()}
    assert photos.reads == reads + REVISIONS - 1


def _slept(feed: ChangeFeed) -> bool:
    """Return whether the feed is waiting for hints."""
    return bool(feed._hints._getters)


async def test_a_sweep_finds_changes_without_a_hint(
    quick: None, photos: WatchedPhotos, feed: ChangeFeed
) -> None:
    story = await PhotoLifecycle.begin(photos)
    with feed.subscribe() as inbox:
        await story.turns()
        assert _revisions(await _take(inbox, REVISIONS)) == {story.id: _all()}


async def test_an_older_photo_is_delivered_from_its_next_change(
    quick: None, photos: WatchedPhotos, feed: ChangeFeed
) -> None:
    old = utc_now() - OVERLAP - timedelta(seconds=5)
    photo = make_photo(created_at=old, updated_at=old)
    entries = tuple(entry.model_copy(update={"at": old}) for entry in photo.timeline)
    story = await PhotoLifecycle.begin(photos, photo.model_copy(update={"timeline": entries}))
    with feed.subscribe() as inbox:
        first, second, *rest = await story.turns()
        feed.offer(first)
        feed.offer(second)
        events = await _take(inbox, REVISIONS - 1)
    assert _revisions(events) == {story.id: _all(first=2)}
    assert [e.revision for e in rest] == _all(first=4)


async def test_a_forgotten_photo_is_not_delivered_again(
    quick: None, photos: WatchedPhotos, feed: ChangeFeed, monkeypatch: pytest.MonkeyPatch
) -> None:
    """The feed remembers one photo here, and sweeps do not overlap, which would hide a fault."""
    feed._delivered = FIFOCache(1)
    monkeypatch.setattr(change_feed, "OVERLAP", timedelta(0))
    with feed.subscribe() as inbox:
        stories = []
        for _ in range(2):
            stories.append(await PhotoLifecycle.begin(photos))
            feed.offer(await stories[-1].turn())
            assert _revisions(await _take(inbox, 2)) == {stories[-1].id: [1, 2]}
            after = utc_now() + timedelta(milliseconds=1)
            await until(partial(_swept, feed, after))
        story = stories[0]
        assert story.id not in feed._delivered
        feed.offer(await story.turn())
        assert _revisions(await _take(inbox, 1)) == {story.id: [3]}
        assert inbox.empty()


def _swept(feed: ChangeFeed, since: datetime) -> bool:
    return feed._complete_until > since


async def test_sweep_precedes_hints_after_a_failure(
    quick: None, photos: WatchedPhotos, feed: ChangeFeed
) -> None:
    """Otherwise a client could resume after a change that it never received."""
    with feed.subscribe() as inbox:
        lost, hinted = await PhotoLifecycle.begin(photos), await PhotoLifecycle.begin(photos)
        await _take(inbox, 2)
        await lost.turns(2)  # its hints are lost
        hints = await hinted.turns(2)
        photos.unavailable = True
        reads = photos.reads
        for hint in hints:
            feed.offer(hint)

        def tried() -> bool:
            return photos.reads > reads + 2

        await until(tried)
        seen_before_it_was_back = inbox.qsize()
        photos.unavailable = False
        events = await _take(inbox, 4)
    assert _revisions(events) == {lost.id: [2, 3], hinted.id: [2, 3]}
    assert seen_before_it_was_back <= 2  # from before the first failed sweep


async def test_a_slow_client_is_cut_off_and_others_get_everything(
    photos: WatchedPhotos, feed: ChangeFeed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(change_feed, "_SHORT_BACKLOG", 1)
    monkeypatch.setattr(change_feed, "_INBOX_SIZE", 3)
    with feed.subscribe() as earlier, feed.subscribe() as slow, feed.subscribe() as later:
        story = await PhotoLifecycle.begin(photos)
        (hint,) = await _events(photos, story)
        for revision in range(1, REVISIONS + 1):
            if revision > 1:
                hint = await story.turn()
            feed.offer(hint)
            for inbox in (earlier, later):
                assert _revisions(await _take(inbox, 1)) == {story.id: [revision]}
        with pytest.raises(asyncio.QueueShutDown):
            slow.get_nowait()


def _changes(count: int, owner: str | None = None) -> list[StatusEvent]:
    change = latest_event(make_photo(owner=owner))
    return [change.model_copy(update={"revision": number + 1}) for number in range(count)]


async def test_a_resumed_stream_outlasts_1000_photos_that_finish_during_its_replay() -> None:
    async def changed_since(_: datetime) -> AsyncIterator[Photo]:
        yield make_photo()

    photos = FakePhotos()
    photos.changed_since = changed_since
    feed = ChangeFeed(photos)
    with feed.subscribe() as inbox:
        stream = stream_all_photos(photos, inbox, utc_now())
        await anext(stream)
        feed._deliver(_changes(8000))
        assert [(await anext(stream)).revision for _ in range(8000)] == _all(8000)


def test_many_slow_clients_share_a_limit_and_the_slowest_are_cut_off(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    monkeypatch.setattr(change_feed, "_SHORT_BACKLOG", 5)
    monkeypatch.setattr(change_feed, "_MAX_LONG_BACKLOGS", 30)
    feed = ChangeFeed(FakePhotos())
    inboxes = []
    with ExitStack() as stack:
        for number, backlog in enumerate((20, 10, 25, 15, 5, 5)):
            inboxes.append(stack.enter_context(_subscribed(feed, f"owner-{number}")))
            feed._deliver(_changes(backlog, f"owner-{number}"))
        assert [inbox.qsize() for inbox in inboxes] == [0, 10, 0, 15, 5, 5]
        for cut_off in (inboxes[0], inboxes[2]):
            with pytest.raises(asyncio.QueueShutDown):
                cut_off.get_nowait()
    assert not feed._lagging


async def _events(photos: FakePhotos, story: PhotoLifecycle) -> list[StatusEvent]:
    photo = await photos.get(story.id)
    return [
        StatusEvent(photo_id=photo.id, revision=n, **dict(entry))
        for n, entry in enumerate(photo.timeline, 1)
    ]


async def test_a_burst_of_hints_does_not_cut_off_a_client_that_reads(
    photos: WatchedPhotos, feed: ChangeFeed, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(change_feed, "_SHORT_BACKLOG", 1)
    monkeypatch.setattr(change_feed, "_INBOX_SIZE", 10)
    stories = [await PhotoLifecycle.begin(photos) for _ in range(20)]
    read: list[StatusEvent] = []
    with feed.subscribe() as inbox:

        async def reader() -> None:
            while len(read) < 20 * REVISIONS:
                read.append(await inbox.get())

        reading = asyncio.create_task(reader())
        for story in stories:
            (first, *rest) = await _events(photos, story) + await story.turns()
            for hint in (first, *rest):
                feed.offer(hint)
        await asyncio.wait_for(reading, DEADLINE_S)
    assert len(read) == 20 * REVISIONS


async def test_without_clients_hints_are_dropped_and_nothing_is_read(
    quick: None, photos: WatchedPhotos, feed: ChangeFeed
) -> None:
    story = await PhotoLifecycle.begin(photos)
    hints = await story.turns()
    reads = photos.reads
    for hint in hints:
        feed.offer(hint)
    assert feed._hints.empty()
    settled = asyncio.get_running_loop().time() + 0.1

    def some_sweeps_long() -> bool:
        return asyncio.get_running_loop().time() > settled

    await until(some_sweeps_long)
    assert photos.reads == reads


async def test_too_many_hints_are_found_by_a_sweep(
    quick: None, photos: WatchedPhotos, feed: ChangeFeed
) -> None:
    feed._hints = asyncio.Queue(2)
    with feed.subscribe() as inbox:
        stories = [await PhotoLifecycle.begin(photos) for _ in range(5)]
        for story in stories:
            for hint in await story.turns():
                feed.offer(hint)
        events = await _take(inbox, 5 * REVISIONS)
    assert _revisions(events) == {story.id: _all() for story in stories}


@pytest.mark.mongodb
async def test_an_unreadable_photo_is_skipped(quick: None, world: World) -> None:
    await PhotoLifecycle.begin(world.photos)
    await world.photos.database["photos"].update_one({}, {"$set": {"bytes": "many"}})
    async with running_change_feed(world.photos) as feed:
        with feed.subscribe() as inbox:
            story = await PhotoLifecycle.begin(world.photos)
            await story.turns()
            assert _revisions(await _take(inbox, REVISIONS)) == {story.id: _all()}


@contextmanager
def _subscribed(feed: ChangeFeed, owner: str) -> Iterator[Inbox]:
    with ExitStack() as stack:
        with patch.object(change_feed, "current_owner", lambda: owner):
            inbox = stack.enter_context(feed.subscribe())
        yield inbox


@pytest.mark.mongodb
@pytest.mark.parametrize("with_hints", [True, False], ids=["hints", "sweeps"])
async def test_owners_get_only_their_changes_and_a_key_gets_all(
    quick: None, world: World, with_hints: bool
) -> None:
    async def finish_photos(feed: ChangeFeed) -> dict[str | None, str]:
        ids = {}
        for owner in (None, "cy", "ben", "ada"):
            story = await PhotoLifecycle.begin(world.photos, make_photo(owner=owner))
            ids[owner] = story.id
            for hint in await story.turns():
                if with_hints:
                    feed.offer(hint)
        return ids

    async with running_change_feed(world.photos) as feed:
        with _subscribed(feed, "ada") as of_ada, _subscribed(feed, "ben") as of_ben:
            ids = await finish_photos(feed)
            assert _revisions(await _take(of_ada, REVISIONS)) == {ids["ada"]: _all()}
            assert _revisions(await _take(of_ben, REVISIONS)) == {ids["ben"]: _all()}
            assert set(feed._delivered) == {ids["ada"], ids["ben"]}  # no other photo was read
            with feed.subscribe() as of_key:
                others = _revisions(await _take(of_key, 2 * REVISIONS))
            assert others == {ids[None]: _all(), ids["cy"]: _all()}
            assert of_ada.empty()
            assert of_ben.empty()


@pytest.mark.mongodb
async def test_owner_who_joins_later_misses_no_change(quick: None, world: World) -> None:
    story = await PhotoLifecycle.begin(world.photos, make_photo(owner="ada"))
    async with running_change_feed(world.photos) as feed:
        with _subscribed(feed, "ben"):
            with _subscribed(feed, "ada") as inbox:
                await _take(inbox, 1)
            feed.offer(await story.turn())
            await until(partial(_swept, feed, utc_now()))
            with _subscribed(feed, "ada") as inbox:
                feed.offer(await story.turn())
                assert _revisions(await _take(inbox, 2)) == {story.id: [2, 3]}
