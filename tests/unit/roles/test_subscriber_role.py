"""Several consumers that start, stop and fail as one."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager

import pytest

from photo_pipeline.errors import ConsumerStuckError
from photo_pipeline.roles.subscribers import _open_together
from photo_pipeline.runtime.lifecycle import run_in_background
from support.waiting import DEADLINE_S


async def test_consumers_drain_at_the_same_time() -> None:
    steps: list[str] = []
    all_drain = asyncio.Barrier(3)

    @asynccontextmanager
    async def consuming(name: str) -> AsyncIterator[None]:
        steps.append(f"open {name}")
        yield
        async with asyncio.timeout(DEADLINE_S):
            await all_drain.wait()
        steps.append("drained")

    async with _open_together(*map(consuming, "abc")):
        assert steps == ["open a", "open b", "open c"]
    assert steps[3:] == ["drained"] * 3


async def test_the_role_ends_with_the_error_of_one_consumer() -> None:
    @asynccontextmanager
    async def stuck() -> AsyncIterator[None]:
        async def fail() -> None:
            raise ConsumerStuckError("no delivery")

        async with run_in_background(fail()):
            yield

    @asynccontextmanager
    async def healthy() -> AsyncIterator[None]:
        yield

    with pytest.raises(ConsumerStuckError):
        async with _open_together(healthy(), stuck()):
            await asyncio.Event().wait()
    with pytest.raises(KeyError):
        async with _open_together(healthy(), healthy()):
            raise KeyError
