"""Who gets a place for an upload, and who loses one."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any

import pytest

from photo_pipeline.api.uploading import admission, incoming
from photo_pipeline.api.uploading.admission import UploadLimiter
from photo_pipeline.api.uploading.incoming import IncomingBody
from photo_pipeline.errors import (
    OverloadedError,
    PhotoPipelineError,
    StalledUploadError,
    UploadInProgressError,
)
from support.api import LIMITS
from support.pipeline import World


class Client:
    """A client that sends what it is told to, and nothing by itself."""

    def __init__(self) -> None:
        self._sent: asyncio.Queue[bytes] = asyncio.Queue()

    def send(self, data: bytes) -> None:
        self._sent.put_nowait(data)

    def read_nowait(self) -> bytes:
        return b""

    async def readany(self) -> bytes:
        return await self._sent.get()


class Uploads:
    """Uploads in progress at a process with a few places."""

    def __init__(self, stack: AsyncExitStack, places: int) -> None:
        self._stack = stack
        self._limiter = UploadLimiter(
            LIMITS.model_copy(update={"max_uploads": places}), World().blobs
        )

    async def begin(self, **upload: Any) -> asyncio.Task[None]:
        """Admit an upload, and return the task that reads it."""
        return (await self.begin_with_client(**upload))[0]

    async def begin_with_client(
        self, sender: str = "", address: str | None = None, received: int = 0
    ) -> tuple[asyncio.Task[None], Client]:
        """Admit an upload; return the task that reads it, and its client."""
        client = Client()
        admitted = self._limiter.admit(client, None, sender=sender, address=address)
        body = await self._stack.enter_async_context(admitted)
        if received:
            client.send(bytes(received))
            await body.readany()
        task = asyncio.create_task(_read_all(body))
        self._stack.callback(task.cancel)
        await asyncio.sleep(0)
        return task, client


@asynccontextmanager
async def _uploads(places: int) -> AsyncIterator[Uploads]:
    async with AsyncExitStack() as stack:
        yield Uploads(stack, places)


async def _error(task: asyncio.Task[None]) -> PhotoPipelineError:
    with pytest.raises(PhotoPipelineError) as caught:
        await asyncio.wait_for(task, 10)
    return caught.value


async def test_one_sender_may_use_all_places() -> None:
    async with _uploads(4) as uploads:
        for _ in range(4):
            await uploads.begin()
        with pytest.raises(OverloadedError, match="limit 4"):
            await uploads.begin()


async def test_half_of_the_places_are_for_others_when_they_need_them() -> None:
    async with _uploads(4) as uploads:
        theirs = [await uploads.begin(sender="import", received=size) for size in (30, 10, 20, 40)]
        await uploads.begin(sender="website")
        assert isinstance(await _error(theirs[1]), OverloadedError)  # the least was lost
        await uploads.begin(sender="website")
        assert isinstance(await _error(theirs[2]), OverloadedError)
        for sender in ("website", "import", "another"):
            with pytest.raises(OverloadedError):
                await uploads.begin(sender=sender)
        assert not theirs[0].done()
        assert not theirs[3].done()


async def test_a_single_place_is_not_taken_away() -> None:
    async with _uploads(1) as uploads:
        await uploads.begin(sender="import")
        with pytest.raises(OverloadedError):
            await uploads.begin(sender="website")


async def test_an_address_has_one_upload_at_a_time(monkeypatch: pytest.MonkeyPatch) -> None:
    async with _uploads(4) as uploads:
        monkeypatch.setattr(admission, "LOST_AFTER_S", 0.1)
        first, client = await uploads.begin_with_client(address="a")
        await uploads.begin(address="b")
        sending = asyncio.create_task(_send_slowly(client))
        with pytest.raises(UploadInProgressError):
            await uploads.begin(address="a")
        sending.cancel()  # the connection is lost, and the client tries again
        await uploads.begin(address="a")
        assert isinstance(await _error(first), UploadInProgressError)


async def _send_slowly(client: Client) -> None:
    while True:
        client.send(b"1")
        await asyncio.sleep(0.01)


async def test_slow_bytes_end_an_upload(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(incoming, "PATIENCE_S", 0.05)
    client = Client()

    async def drip() -> None:
        while True:
            client.send(b"1")
            await asyncio.sleep(0.01)

    dripping = asyncio.create_task(drip())
    async with UploadLimiter(LIMITS, World().blobs).admit(client, None) as body:
        with pytest.raises(StalledUploadError, match="slower than 1000 bytes per second"):
            await _read_all(body)
    dripping.cancel()


async def _read_all(body: IncomingBody) -> None:
    while await body.readany():
        pass


async def test_a_fast_beginning_allows_a_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(incoming, "PATIENCE_S", 0.01)
    client = Client()
    body = IncomingBody(client, 1000)
    client.send(bytes(60_000))
    await body.readany()
    asyncio.get_running_loop().call_later(0.1, client.send, b"after the tunnel")
    assert await body.readany() == b"after the tunnel"


async def test_bytes_after_a_long_pause_allow_another_one(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(IncomingBody, "silent_s", incoming.MAX_STALL_S)
    client = Client()
    body = IncomingBody(client, 1000)
    client.send(bytes(1_000_000))
    await body.readany()
    asyncio.get_running_loop().call_later(0.05, client.send, b"after the next tunnel")
    assert await body.readany() == b"after the next tunnel"


async def test_the_speed_limit_can_be_off(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(incoming, "PATIENCE_S", 0)
    client = Client()
    asyncio.get_running_loop().call_later(0.05, client.send, b"late")
    assert await IncomingBody(client, 0).readany() == b"late"
