"""One task reads the keys of all watchers."""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import ExitStack

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime.poller import MAX_BATCH, SharedPoller
from support.simulated_time import in_simulated_time

INTERVAL_S = 0.5  # below a tick, so that it is exact


@in_simulated_time
async def test_keys_are_read_in_batches_and_only_while_watched() -> None:
    sizes = []

    async def read(keys: Sequence[str]) -> Mapping[str, str]:
        sizes.append(len(keys))
        return {key: key for key in keys if key != "0"}

    poller = SharedPoller(read, INTERVAL_S)
    keys = [str(number) for number in range(MAX_BATCH + 1)]
    values: list[str | None] = []
    with ExitStack() as stack:
        for key in keys:
            stack.enter_context(poller.watching(key, values.append))
        await asyncio.sleep(1.5 * INTERVAL_S)
    await asyncio.sleep(10 * INTERVAL_S)
    assert sizes == [MAX_BATCH, 1]
    assert values == [None, *keys[1:]]
    assert asyncio.all_tasks() == {asyncio.current_task()}


@in_simulated_time
async def test_polls_continue_after_failures() -> None:
    failures = [StoreUnavailableError(), KeyError()]
    remaining = failures.copy()

    async def read(_: Sequence[str]) -> Mapping[str, int]:
        if remaining:
            raise remaining.pop(0)
        return {"key": 1}

    results: list[object] = []
    with SharedPoller(read, INTERVAL_S).watching("key", results.append, results.append):
        await asyncio.sleep(3.5 * INTERVAL_S)
    assert results == [*failures, 1]
