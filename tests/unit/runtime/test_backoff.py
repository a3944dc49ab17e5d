"""Exponential backoff, and waiting for a stop."""

import asyncio

from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.runtime.lifecycle import wait_for_stop


def test_backoff_grows_to_a_limit_with_jitter() -> None:
    for tries in range(1, 2000):
        longest = min(2.0, 0.5 * 2 ** min(tries - 1, 50))
        assert longest / 2 <= backoff_s(tries, first_s=0.5, longest_s=2.0) <= longest
    assert len({backoff_s(5, first_s=0.5, longest_s=2.0) for _ in range(20)}) == 20


async def test_the_wait_ends_with_a_stop_or_a_timeout() -> None:
    stop = asyncio.Event()
    assert not await wait_for_stop(stop, 0.01)
    asyncio.get_running_loop().call_later(0.01, stop.set)
    assert await wait_for_stop(stop, 60)
    assert await wait_for_stop(stop, 60)
