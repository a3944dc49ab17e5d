"""Kill the process before and after each effect of an upload, repeat it, and find one photo."""

import asyncio
from datetime import timedelta
from unittest.mock import AsyncMock, Mock

import pytest
from aiohttp import StreamReader, web
from aiohttp.test_utils import make_mocked_request

from photo_pipeline.api.access.caller import ANYBODY
from photo_pipeline.api.access.control import _CALLER, _RECEIVED_AT
from photo_pipeline.api.endpoints.uploads.photos import upload_photo
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.runs import Accepted
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.reconcile.outbox import MIN_AGE_S, flush_outbox
from support.api import PHOTO, api_over, multipart
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.faults import Death, FaultInjector, ProcessKilled
from support.fakes.stores import FakeIdempotencyKeys
from support.pipeline import World

AFTER = pytest.mark.parametrize("after", [False, True], ids=["before", "after"])
CONNECTION = {"protocol": Mock(), "transport": Mock(), "writer": AsyncMock()}
"""All requests share these mocks, because creating them takes longer than an upload."""


class Service:
    """The stores, which survive, and an API process, which may die."""

    def __init__(self, *, key: str | None) -> None:
        self.world = World()
        self.keys = FakeIdempotencyKeys()
        self._key = key

    async def upload(self, injector: FaultInjector) -> Accepted | None:
        """Upload to a new process; return its response, or None if it died first."""
        self.world.use(injector)
        self.keys._injector = injector
        app = api_over(self.world, self.keys)
        try:
            response = await upload_photo.handler(self._request(app))
        except ProcessKilled:
            return None
        await app[SERVICES].background.drain(10)
        assert isinstance(response.text, str)
        return Accepted.model_validate_json(response.text)

    def _request(self, app: web.Application) -> web.Request:
        body = StreamReader(Mock(), 2**16, loop=asyncio.get_running_loop())
        body.feed_data(multipart())
        body.feed_eof()
        headers = {"Content-Type": "multipart/form-data; boundary=b"}
        if self._key is not None:
            headers["Idempotency-Key"] = self._key
        request = make_mocked_request(
            "POST", "/upload/", headers, app=app, payload=body, **CONNECTION
        )
        request[_CALLER] = ANYBODY
        request[_RECEIVED_AT] = utc_now()
        return request

    async def recover(self) -> None:
        """Let reconcile flush the outbox, and the stages process the photo."""
        self.world.use(FaultInjector())
        self.keys._injector = self.world.injector
        for document in self.world.photos._documents.values():
            if "owed_since" in document:
                document["owed_since"] -= timedelta(seconds=MIN_AGE_S + 1)
        publisher = self.world.publisher
        stores = (self.world.photos, self.world.blobs, publisher)
        await flush_outbox(
            *stores, self.world.metrics, asyncio.Event(), dead_letters=FakeDeadLetters()
        )
        await self.world.run()

    async def check_one_photo(self, photo_id: str, where: object) -> None:
        """Check that this photo exists and nothing else, and was processed in one run."""
        assert list(self.world.photos._documents) == [photo_id], where
        photo = await self.world.photos.get(photo_id)
        assert (photo.status, photo.run) == (PhotoStatus.DONE, 1), where
        assert {slot.attempts for slot in photo.stages.values()} == {1}, where
        assert self.world.blobs.data[photo.original] == PHOTO, where
        kept = {photo.original, *(r.key for r in photo.renditions)}
        assert set(self.world.blobs.pictures) == kept, where
        assert len({event.event_id for event in self.world.publisher.outcomes}) == 1, where


async def test_the_effects_of_an_upload_in_order() -> None:
    service = Service(key="k")
    assert await service.upload(FaultInjector()) is not None
    assert service.world.injector.names == [
        *("claim", "write cat.jpg", "insert", "write upload.json"),
        *("publish status", "publish first", "paid"),
    ]


async def _effects(key: str | None) -> int:
    service = Service(key=key)
    await service.upload(FaultInjector())
    return service.world.injector.count


@pytest.mark.slow_variants
@AFTER
async def test_repeats_make_one_photo_wherever_the_process_died(after: bool) -> None:
    effects = await _effects("k")
    for n in range(1, effects + 1):
        for m in range(effects + 1):  # 0: the first repeat survives
            service = Service(key="k")
            results = [
                await service.upload(Death(n, after=after)),
                await service.upload(Death(m, after=after)),
                await service.upload(FaultInjector()),
            ]
            await service.recover()
            assert results[-1] is not None
            assert {accepted.id for accepted in results if accepted} == {results[-1].id}, (n, m)
            assert len({a.model_dump_json() for a in results if a}) == 1, (n, m)
            await service.check_one_photo(results[-1].id, (n, m))


@AFTER
async def test_crash_without_a_key_loses_no_accepted_photo_or_file(
    after: bool,
) -> None:
    for n in range(1, await _effects(None) + 1):
        service = Service(key=None)
        accepted = await service.upload(Death(n, after=after))
        await service.recover()
        documents = list(service.world.photos._documents)
        if documents:
            await service.check_one_photo(documents[0], n)
            assert accepted is None or accepted.id == documents[0], n
        else:
            assert accepted is None, n
            # At most an original is left, in a folder named after its photo. The reconcile role
            # deletes it, because that photo has no status document.
            found = [path.split("/") for path in service.world.blobs.data]
            assert [parts[0] for parts in found] in ([], ["originals"]), n
            assert all(parts[1] == parts[2][-2:] for parts in found), n


@pytest.mark.parametrize("key", [None, "k"])
async def test_database_outage_leaves_one_photo_or_none(
    key: str | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    service = Service(key=key)
    insert = service.world.photos.insert

    async def unknown(photo: object) -> bool:
        await insert(photo)
        raise StoreUnavailableError("timed out")

    monkeypatch.setattr(service.world.photos, "insert", unknown)
    with pytest.raises(StoreUnavailableError):
        await service.upload(FaultInjector())
    monkeypatch.undo()
    if key is None:  # the client cannot ask for it, so nothing may remain
        assert service.world.photos._documents == {}
        assert service.world.blobs.data == {}
    accepted = await service.upload(FaultInjector())
    assert accepted is not None
    await service.recover()
    await service.check_one_photo(accepted.id, key)
