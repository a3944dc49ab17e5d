"""``order=published``, and the reads that visitors share."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from typing import Any

import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services.recent import RecentResponses
from photo_pipeline.domain.values.names import VISITOR
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.feed_site import FeedSite, feed_site
from support.owners import KEYS, Caller
from support.pipeline import World
from support.waiting import until

pytestmark = pytest.mark.mongodb

FEED = "/photos?order=published"
SITE = "photo_site"
LINES = (
    KEYS,
    key_line("site", [Scope.READ], SITE, KeyLimits(view=VISITOR)),
    key_line("other", [Scope.READ], "photo_other", KeyLimits(view=VISITOR)),
    key_line("credits", [Scope.READ], "photo_credits", KeyLimits(view=VISITOR, owners="shown")),
)


def access() -> AccessControl:
    return AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys("\n".join(LINES))))


@pytest.fixture
async def site(monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[FeedSite]:
    async with feed_site(monkeypatch, access=access()) as site:
        yield site


@pytest.fixture
def visitor(site: FeedSite) -> Caller:
    return replace(site.key, secret=SITE)


async def ids(caller: Caller, path: str = FEED) -> list[str]:
    return [item["id"] for item in (await caller.json(path))["items"]]


async def publish(site: FeedSite, photo_id: str) -> None:
    await site.send("PATCH", "/photos/{}", photo_id, private=False)


async def test_draft_that_is_published_after_ten_other_photos_leads_the_feed(
    site: FeedSite, visitor: Caller
) -> None:
    draft = await site.upload(private="true")
    others = [await site.upload() for _ in range(10)][::-1]
    assert await ids(visitor) == others

    await publish(site, draft)

    assert await ids(visitor) == [draft, *others]
    assert await ids(visitor, "/photos") == [*others, draft]


async def test_each_caller_gets_its_own_photos_that_were_published(
    site: FeedSite, visitor: Caller
) -> None:
    shoot = {"owner": "ada", "folder": "shoot"}
    late = await site.upload(private="true", **shoot)
    await site.upload(private="true", **shoot)
    await site.upload("doubtful", preset="gated", **shoot)
    hidden = await site.upload(**shoot)
    foreign = await site.upload(owner="bob")
    await publish(site, late)
    await site.send("PATCH", "/photos/{}", hidden, private=True)
    _, guest = await site.key.share("ada", "shoot", view="guest")

    for caller, expected in (
        (site.key, [late, foreign, hidden]),
        (await site.key.token("ada"), [late, hidden]),
        (visitor, [late, foreign]),
        (guest, [late, hidden]),
    ):
        assert await ids(caller) == expected
        await caller.json("/photos?count=true&limit=1")  # a count of all photos may be cached
        assert (await caller.json(f"{FEED}&count=true&limit=1"))["total"] == len(expected)
    assert await ids(visitor, f"{FEED}&owner=bob") == [foreign]


async def test_publication_during_paging_shifts_no_page(site: FeedSite, visitor: Caller) -> None:
    draft = await site.upload(private="true")
    photos = [await site.upload() for _ in range(4)][::-1]
    published_at = (await site.world.photos.get(photos[0])).published_at
    await site.world.photos.database["photos"].update_many(
        {"_id": {"$in": photos[:3]}}, {"$set": {"published_at": published_at}}
    )
    first = await visitor.json(f"{FEED}&limit=2")

    await publish(site, draft)

    second = await visitor.json(f"{FEED}&limit=2&cursor={first['next_cursor']}")
    assert [item["id"] for item in first["items"] + second["items"]] == photos
    assert second["next_cursor"] is None


async def test_cursor_of_another_order_and_about_are_refused(site: FeedSite) -> None:
    await site.upload()
    await site.upload()
    cursors = {
        order: (await site.key.json(f"/photos?order={order}&limit=1"))["next_cursor"]
        for order in ("published", "newest", "taken")
    }
    for order in ("newest", "taken"):
        assert await site.key.status(f"{FEED}&cursor={cursors[order]}") == 400
        assert await site.key.status(f"/photos?order={order}&cursor={cursors['published']}") == 400
    refusal = await site.key.json(f"{FEED}&about=cat", status=400)
    assert "order: with about" in refusal["detail"]


class HeldReads:
    """Holds the result of each read of a list until ``release``."""

    def __init__(self, photos: MongoPhotos, monkeypatch: pytest.MonkeyPatch) -> None:
        self.reads = 0
        self.requests = 0
        self._released = asyncio.Event()
        summaries = photos.summaries
        share = RecentResponses.share

        async def held(*arguments: Any) -> Any:
            result = await summaries(*arguments)
            self.reads += 1
            await self._released.wait()
            return result

        async def counted(*arguments: Any) -> Any:
            self.requests += 1
            return await share(*arguments)

        monkeypatch.setattr(photos, "summaries", held)
        monkeypatch.setattr(RecentResponses, "share", counted)

    async def release(self, *, requests: int) -> None:
        await until(lambda: self.requests == requests, interval_s=0.001)
        self._released.set()


async def test_visitors_share_a_read_but_see_what_another_process_has_hidden(
    site: FeedSite, visitor: Caller, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo_id = await site.upload()
    other_world: Any = World()
    other_world.photos = MongoPhotos(site.world.photos.database)
    reads = HeldReads(other_world.photos, monkeypatch)
    async with TestServer(api_over(other_world, access=access())) as server:
        at_other = replace(visitor, url=str(server.make_url("")))
        early = asyncio.create_task(ids(at_other))
        await until(lambda: reads.reads, interval_s=0.001)

        await site.send("PATCH", "/photos/{}", photo_id, private=True)
        later = asyncio.gather(*(ids(at_other) for _ in range(8)))
        await reads.release(requests=9)

        assert await early == [photo_id]
        assert await later == [[]] * 8
    assert reads.reads == 2


async def test_no_read_and_no_kept_item_crosses_callers(
    site: FeedSite, visitor: Caller, monkeypatch: pytest.MonkeyPatch
) -> None:
    await site.upload(owner="ada", folder="shoot")
    await site.upload(owner="ada", folder="shoot", private="true")
    await site.upload(owner="ada", folder="race")
    await site.upload(owner="bob")
    callers = [
        *(replace(visitor, secret=f"photo_{name}") for name in ("credits", "site", "other")),
        site.key,
        await site.key.token("ada"),
        await site.key.token("bob"),
        (await site.key.share("ada", "shoot"))[1],
        (await site.key.share("ada", "race"))[1],
    ]
    path = "/photos?view=visitor"
    alone = []
    for caller in callers:
        site.world.photos._summaries._visitors_cache.clear()
        alone.append(await caller.json(path))
    reads = HeldReads(site.world.photos, monkeypatch)

    together = asyncio.gather(*(caller.json(path) for caller in callers * 3))
    await reads.release(requests=3 * len(callers))

    assert await together == alone * 3
    assert reads.reads == 2 * len(callers)
    with_owners = ["owner" in page["items"][0] for page in alone]
    assert with_owners == [True] + [False] * 7
