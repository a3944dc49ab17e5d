"""Concurrent requests share reads, and fail at once while the server is unavailable."""

import asyncio
from collections.abc import AsyncIterator, Collection, Mapping

import pytest

from photo_pipeline.api.services.pictures import shared_reads
from photo_pipeline.api.services.pictures.shared_reads import MAX_BATCH, SharedReads
from photo_pipeline.errors import StoreUnavailableError

Result = asyncio.Future[Mapping[str, bytes]]
Reads = asyncio.Queue[tuple[list[str], Result]]


@pytest.fixture
def reads() -> Reads:
    """The reads that have begun, each with the future by which the test ends it."""
    return asyncio.Queue()


@pytest.fixture
async def shared(reads: Reads) -> AsyncIterator[SharedReads]:
    async def read(keys: Collection[str]) -> Mapping[str, bytes]:
        result: Result = asyncio.Future()
        reads.put_nowait((list(keys), result))
        return await result

    shared = SharedReads("primary", read)
    yield shared
    await shared.close()


async def test_requests_during_a_read_share_the_next_one(shared: SharedReads, reads: Reads) -> None:
    first = asyncio.create_task(shared.get("a"))
    _, result = await reads.get()
    later = asyncio.gather(*map(shared.get, "aab"))
    result.set_result({"a": b"public"})
    assert await first == b"public"
    keys, result = await reads.get()
    result.set_result({"a": b"rejected"})
    assert (keys, await later) == (["a", "b"], [b"rejected", b"rejected", None])
    assert reads.empty()


async def test_a_steady_stream_of_requests_joins_a_read_but_cannot_delay_it(
    shared: SharedReads, reads: Reads
) -> None:
    requests: list[asyncio.Task[bytes | None]] = []
    while reads.empty():
        assert len(requests) < MAX_BATCH
        requests.append(asyncio.create_task(shared.get(str(len(requests)))))
        await asyncio.sleep(0)
    keys, _ = await reads.get()
    assert len(keys) > len(requests) / 2 > 2
    for request in requests:
        request.cancel()


async def test_a_read_has_a_limited_size(shared: SharedReads, reads: Reads) -> None:
    requests = asyncio.gather(*(shared.get(str(n)) for n in range(MAX_BATCH + 1)))
    for expected in (MAX_BATCH, 1):
        keys, result = await reads.get()
        assert len(keys) == expected
        result.set_result(dict.fromkeys(keys, b"x"))
    assert set(await requests) == {b"x"}


async def test_a_cancelled_request_harms_no_other(shared: SharedReads, reads: Reads) -> None:
    cancelled, other = (asyncio.create_task(shared.get("a")) for _ in range(2))
    _, result = await reads.get()
    cancelled.cancel()
    result.set_result({"a": b"x"})
    assert await other == b"x"


async def test_after_a_failure_nobody_waits_until_a_probe_succeeds(
    shared: SharedReads, reads: Reads, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shared_reads, "PROBE_INTERVAL_S", 0)
    first = asyncio.create_task(shared.get("a"))
    _, result = await reads.get()
    waiting = asyncio.create_task(shared.get("b"))
    for _ in range(2):  # the read, and a probe
        result.set_exception(StoreUnavailableError("frozen"))
        _, result = await reads.get()
        for request in (first, waiting, shared.get("c")):
            with pytest.raises(StoreUnavailableError, match="frozen"):
                await request
    result.set_result({})
    after = asyncio.create_task(shared.get("c"))
    keys, result = await reads.get()
    result.set_result({"c": b"x"})
    assert (keys, await after) == (["c"], b"x")


async def test_an_unexpected_error_fails_only_its_read(shared: SharedReads, reads: Reads) -> None:
    first = asyncio.create_task(shared.get("a"))
    (await reads.get())[1].set_exception(KeyError())
    with pytest.raises(KeyError):
        await first
    second = asyncio.create_task(shared.get("a"))
    (await reads.get())[1].set_result({})
    assert await second is None
