"""Which uploads get a slot, and which lose theirs."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from typing import Any

import pytest

from photo_pipeline.api.uploading import incoming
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
from support.simulated_time import in_simulated_time
from support.waiting import DEADLINE_S


class Client:
    """A fake request body that yields only what the test sends."""

    def __init__(self) -> None:
        self._sent: asyncio.Queue[bytes] = asyncio.Queue()

    def send(self, data: bytes) -> None:
        self._sent.put_nowait(data)

    def read_nowait(self) -> bytes:
        return b""

    async def readany(self) -> bytes:
        return await self._sent.get()


class Uploads:
    """Uploads in progress at a process with a few slots."""

    def __init__(self, stack: AsyncExitStack, slots: int) -> None:
        self._stack = stack
        self._limiter = UploadLimiter(
            LIMITS.model_copy(update={"max_uploads": slots}), World().blobs
        )

    async def begin(self, **upload: Any) -> asyncio.Task[None]:
        """Admit an upload, and return the task that reads it."""
        return (await self.begin_with_client(**upload))[0]

    async def begin_with_client(
        self, sender: str = "", upload_url: str | None = None, received: int = 0
    ) -> tuple[asyncio.Task[None], Client]:
        """Admit an upload; return the task that reads it, and its client."""
        client = Client()
        admitted = self._limiter.admit(client, None, sender=sender, upload_url=upload_url)
        body = await self._stack.enter_async_context(admitted)
        if received:
            client.send(bytes(received))
            await body.readany()
        task = asyncio.create_task(_read_all(body))
        self._stack.callback(task.cancel)
        await asyncio.sleep(0)
        return task, client


@asynccontextmanager
async def _uploads(slots: int) -> AsyncIterator[Uploads]:
    async with AsyncExitStack() as stack:
        yield Uploads(stack, slots)


async def _error(task: asyncio.Task[None]) -> PhotoPipelineError:
    with pytest.raises(PhotoPipelineError) as caught:
        await asyncio.wait_for(task, DEADLINE_S)
    return caught.value


async def test_one_sender_may_use_all_slots() -> None:
    async with _uploads(4) as uploads:
        for _ in range(4):
            await uploads.begin()
        with pytest.raises(OverloadedError, match="limit 4"):
            await uploads.begin()


async def test_sender_keeps_half_of_the_slots_under_contention() -> None:
    async with _uploads(4) as uploads:
        theirs = [await uploads.begin(sender="import", received=size) for size in (30, 10, 20, 40)]
        await uploads.begin(sender="website")
        assert isinstance(await _error(theirs[1]), OverloadedError)  # it had sent the least
        await uploads.begin(sender="website")
        assert isinstance(await _error(theirs[2]), OverloadedError)
        for sender in ("website", "import", "another"):
            with pytest.raises(OverloadedError):
                await uploads.begin(sender=sender)
        assert not theirs[0].done()
        assert not theirs[3].done()


async def test_single_slot_is_not_preempted() -> None:
    async with _uploads(1) as uploads:
        await uploads.begin(sender="import")
        with pytest.raises(OverloadedError):
            await uploads.begin(sender="website")


@in_simulated_time
async def test_upload_url_accepts_one_upload_at_a_time() -> None:
    async with _uploads(4) as uploads:
        first, client = await uploads.begin_with_client(upload_url="a")
        await uploads.begin(upload_url="b")
        sending = asyncio.create_task(_send_slowly(client))
        with pytest.raises(UploadInProgressError):
            await uploads.begin(upload_url="a")
        sending.cancel()  # the connection is lost, and the client tries again
        await uploads.begin(upload_url="a")
        assert isinstance(await _error(first), UploadInProgressError)


async def _send_slowly(client: Client) -> None:
    while True:
        client.send(b"1")
        await asyncio.sleep(0.3)


async def test_slow_bytes_end_an_upload(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(incoming, "INITIAL_BUDGET_S", 0.05)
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
    monkeypatch.setattr(incoming, "INITIAL_BUDGET_S", 0.01)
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
    monkeypatch.setattr(incoming, "INITIAL_BUDGET_S", 0)
    client = Client()
    asyncio.get_running_loop().call_later(0.05, client.send, b"late")
    assert await IncomingBody(client, 0).readany() == b"late"
