import asyncio

import pytest

from photo_pipeline.api.services.recent import MIN_TTL_S, TTL_FACTOR, RecentResponses
from photo_pipeline.errors import StoreUnavailableError


class Counter:
    """A slow query with a fake clock that only the query advances."""

    def __init__(self, seconds: float = 0) -> None:
        self.now = 1000.0
        self.seconds = seconds
        self.calls = 0

    def clock(self) -> float:
        return self.now

    async def find(self) -> int:
        self.calls += 1
        await asyncio.sleep(0)
        self.now += self.seconds
        return self.calls


async def test_requests_within_a_second_share_a_result() -> None:
    counter = Counter()
    recent = RecentResponses(counter.clock)
    results = await asyncio.gather(*(recent.get("a", counter.find) for _ in range(9)))
    assert results == [1] * 9
    assert await recent.get("b", counter.find) == 2
    counter.now += MIN_TTL_S
    assert await recent.get("a", counter.find) == 3


async def test_slow_query_is_cached_longer() -> None:
    counter = Counter(seconds=0.5)
    recent = RecentResponses(counter.clock)
    assert await recent.get("a", counter.find) == 1
    counter.now += TTL_FACTOR * 0.5 - 0.1
    assert await recent.get("a", counter.find) == 1
    counter.now += 0.2
    assert await recent.get("a", counter.find) == 2


async def test_waiting_requests_share_an_outage_and_later_ones_pause() -> None:
    counter = Counter(seconds=5)
    recent = RecentResponses(counter.clock)

    async def time_out() -> int:
        await counter.find()
        raise StoreUnavailableError("too slow")

    requests = (recent.get("a", time_out) for _ in range(10))
    results = await asyncio.gather(*requests, return_exceptions=True)
    assert [type(each) for each in results] == [StoreUnavailableError] * 10
    counter.now += 4.9
    with pytest.raises(StoreUnavailableError):
        await recent.get("a", counter.find)
    counter.now += 0.2
    assert await recent.get("a", counter.find) == 2


async def test_other_failure_is_not_cached() -> None:
    async def fail() -> int:
        raise ConnectionError

    counter = Counter()
    recent = RecentResponses(counter.clock)
    with pytest.raises(ConnectionError):
        await recent.get("a", fail)
    assert await recent.get("a", counter.find) == 1


async def test_requests_during_a_search_share_the_next_one() -> None:
    counter = Counter(seconds=0.5)
    recent = RecentResponses(counter.clock)

    async def later(seconds: float) -> int:
        counter.now += seconds
        return await recent.share("a", counter.find)

    # Each asks later than the one before, and before the first search ends.
    results = await asyncio.gather(*(later(0.01) for _ in range(9)))
    assert results == [1] + [2] * 8
    counter.now += 0.01
    assert await recent.share("a", counter.find) == 3


async def test_requests_during_a_search_share_the_outage_of_the_next_one() -> None:
    counter = Counter(seconds=5)
    recent = RecentResponses(counter.clock)

    async def time_out() -> None:
        await counter.find()
        raise StoreUnavailableError

    async def later() -> None:
        counter.now += 0.01
        with pytest.raises(StoreUnavailableError):
            await recent.share("a", time_out)

    await asyncio.gather(*(later() for _ in range(9)))
    assert counter.calls == 2
    counter.now += 0.01
    assert await recent.share("a", counter.find) == 3
