"""Each stream gets exactly the changes after its snapshot, whoever else has listened."""

import asyncio
import random
from collections import defaultdict
from collections.abc import AsyncIterator
from dataclasses import dataclass, field
from datetime import timedelta

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline import clock
from photo_pipeline.api.access.api_keys.keys import Keyring, parse_keys
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.streaming import all_photos, change_feed
from photo_pipeline.domain.messages.bodies import latest_event
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import photo_deleted, photo_edited
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.lifecycle import run_in_background
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World, make_photo
from support.polling import poll_quickly
from support.waiting import DEADLINE_S, until

pytestmark = pytest.mark.mongodb

OWNERS = ("ada", "ben")


@dataclass(eq=False)
class Stream:
    """A WebSocket, and the revisions that it must get of each photo."""

    socket: aiohttp.ClientWebSocketResponse
    owner: str | None
    photo_id: str | None
    expected: dict[str, list[int]] = field(default_factory=lambda: defaultdict(list))

    def follows(self, photo: Photo) -> bool:
        return self.owner in (None, photo.owner) and self.photo_id in (None, photo.id)


@dataclass
class Site:
    services: Services
    callers: dict[str | None, Caller]
    photos: dict[str, Photo] = field(default_factory=dict)  # those that are not deleted
    streams: list[Stream] = field(default_factory=list)

    async def connect(self, owner: str | None, photo_id: str | None = None) -> Stream:
        socket = await self.callers[owner].stream(f"/ws/{photo_id or ''}")
        assert (await socket.receive_json(timeout=DEADLINE_S))["type"] == "snapshot"
        self.streams.append(Stream(socket, owner, photo_id))
        return self.streams[-1]

    async def disconnect(self, stream: Stream) -> None:
        """Make a last change, so that no surplus frame can follow; then check all frames."""
        await self.until_swept()
        if stream.photo_id is None:
            await self.upload(stream.owner)
        elif stream.photo_id in self.photos:
            await self.edit(stream.photo_id)
        received = defaultdict(list)
        while any(each[-1] not in received[id_] for id_, each in stream.expected.items()):
            frame = await stream.socket.receive_json(timeout=DEADLINE_S)
            received[frame["photo_id"]].append(frame["revision"])
        assert received == stream.expected
        self.streams.remove(stream)
        await stream.socket.close()

    async def upload(self, owner: str | None, *, hinted: bool = True) -> str:
        photo = make_photo(owner=owner)
        await self.services.all_stores.photos.insert(photo)
        self._announce(photo, hinted)
        return photo.id

    async def edit(self, photo_id: str, *, hinted: bool = True, took_s: float = 0) -> None:
        photo = self.photos[photo_id]
        at = utc_now() - timedelta(seconds=took_s)
        await self._apply(photo, photo_edited(photo, {"folder": "a"}, at=at), hinted)

    async def delete(self, photo_id: str, *, hinted: bool = True) -> None:
        photo = self.photos[photo_id]
        await self._apply(photo, photo_deleted(photo, at=utc_now()), hinted)

    async def _apply(self, photo: Photo, change, hinted: bool) -> None:
        result = await self.services.all_stores.photos.apply(photo.id, photo.run, change)
        assert result.applied
        self._announce(result.photo, hinted)

    def _announce(self, photo: Photo, hinted: bool) -> None:
        self.photos[photo.id] = photo
        if photo.status is PhotoStatus.DELETED:
            del self.photos[photo.id]
        for stream in self.streams:
            if stream.follows(photo):
                stream.expected[photo.id].append(photo.revision)
        if hinted:
            self.services.hint_router.on_body(latest_event(photo).encode())

    async def until_swept(self) -> None:
        feed = self.services.change_feed
        now = utc_now()

        def is_swept() -> bool:
            return not feed._inboxes or (feed._complete_until > now and feed._hints.empty())

        for _ in range(2):  # the second sweep begins after the last hint is merged
            await until(is_swept, interval_s=0.002)
            now = utc_now()

    async def pass_time(self, seconds: float) -> None:
        await self.until_swept()
        clock._skew_s -= seconds
        await self.until_swept()


@pytest.fixture
async def site(world: World, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Site]:
    poll_quickly(monkeypatch)
    monkeypatch.setattr(change_feed, "SWEEP_INTERVAL_S", 0.005)
    monkeypatch.setattr(all_photos, "SNAPSHOT_PHOTOS", 2)  # most photos are not in a snapshot
    monkeypatch.setattr(clock, "_skew_s", 0.0)
    access = AccessControl(sessions=FakeSessions(), keyring=Keyring(parse_keys(KEYS)))
    app = api_over(world, access=access)
    async with (
        TestServer(app) as server,
        aiohttp.ClientSession() as http,
        run_in_background(app[SERVICES].change_feed.run()),
    ):
        operator = Caller(http, str(server.make_url("")), OPERATOR)
        owners = {owner: await operator.token(owner) for owner in OWNERS}
        yield Site(app[SERVICES], {None: operator, **owners})


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
async def test_random_connections_disconnections_and_changes(site: Site, seed: int) -> None:
    chance = random.Random(seed)  # noqa: S311  # seeded, not for secrets
    actions = {"edit": 6, "upload": 1, "delete": 1, "connect": 3, "disconnect": 3, "wait": 2}
    for action in chance.choices(list(actions), list(actions.values()), k=70):
        hinted = chance.random() < 0.7
        photo = chance.choice([*site.photos.values()]) if site.photos else None
        if action == "upload" or photo is None:
            await site.upload(chance.choice(OWNERS), hinted=hinted)
        elif action == "edit":
            await site.edit(photo.id, hinted=hinted)
        elif action == "delete":
            await site.delete(photo.id, hinted=hinted)
        elif action == "connect":
            owner = chance.choice((None, photo.owner, photo.owner))
            await site.connect(owner, chance.choice((None, None, None, photo.id)))
        elif action == "wait":
            await site.pass_time(chance.choice((2, 12, 40)))
        elif site.streams:
            await site.disconnect(chance.choice(site.streams))
    for stream in site.streams.copy():
        await site.disconnect(stream)


@pytest.mark.parametrize("hinted", [True, False], ids=["hints", "lost hints"])
@pytest.mark.parametrize("next_caller", ["ada", None], ids=["owner", "key"])
async def test_changes_while_only_another_owner_listened_are_not_sent(
    site: Site, next_caller: str | None, hinted: bool
) -> None:
    await site.connect("ben")
    first_stream = await site.connect("ada")
    photo_id = await site.upload("ada")
    await site.disconnect(first_stream)
    await until(lambda: "ada" not in site.services.change_feed._inboxes)
    await site.edit(photo_id, hinted=hinted)
    for _ in range(all_photos.SNAPSHOT_PHOTOS):
        await site.upload("ada")
    await site.pass_time(30)
    stream = await site.connect(next_caller)
    await site.edit(photo_id)
    await site.disconnect(stream)


async def test_deletion_just_before_the_snapshot_is_not_sent(site: Site) -> None:
    await site.delete(await site.upload("ada"))
    await site.disconnect(await site.connect("ada"))


async def test_change_that_took_long_to_store_is_sent(site: Site) -> None:
    photo_id = await site.upload("ada")
    for _ in range(all_photos.SNAPSHOT_PHOTOS):
        await site.upload("ada")
    await site.pass_time(120)
    stream = await site.connect("ada")
    await site.edit(photo_id, took_s=60)
    await site.disconnect(stream)


async def test_upload_during_the_snapshot_is_sent(
    site: Site, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    page = world.photos.page
    uploaded = asyncio.Queue()

    async def upload_after_the_page(*arguments) -> list[Photo]:
        newest = await page(*arguments)
        uploaded.put_nowait(await site.upload("ada"))
        return newest

    monkeypatch.setattr(world.photos, "page", upload_after_the_page)
    stream = await site.connect("ada")
    stream.expected[uploaded.get_nowait()].append(1)
    await site.disconnect(stream)
