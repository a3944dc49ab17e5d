"""The limits of a process, and its background tasks: when one fails, its block ends."""

import asyncio
import resource
from collections.abc import Callable, Coroutine
from typing import Any, Never

import pytest

from photo_pipeline.runtime.lifecycle import (
    MAX_OPEN_FILES,
    only_first_error,
    raise_open_files_limit,
    run_in_background,
)
from support.waiting import DEADLINE_S


async def _fail() -> Never:
    raise ZeroDivisionError


async def _run_forever() -> Never:
    while True:
        await asyncio.sleep(3600)


async def test_a_block_ends_with_the_error_of_its_background_task() -> None:
    with pytest.raises(ZeroDivisionError):
        async with asyncio.timeout(DEADLINE_S), run_in_background(_fail()):
            await asyncio.Event().wait()
    current = asyncio.current_task()
    assert current is not None
    assert current.cancelling() == 0


def test_only_the_first_error_of_a_group_is_raised() -> None:
    group = ExceptionGroup("of tasks", [ExceptionGroup("inner", [OSError("port")]), KeyError()])
    with pytest.raises(OSError, match="port"), only_first_error():
        raise group
    with pytest.raises(ValueError, match="alone"), only_first_error():
        raise ValueError("alone")


async def test_an_error_of_the_block_is_raised_unchanged() -> None:
    with pytest.raises(OSError, match="port"):
        async with run_in_background(_run_forever()):
            raise OSError("port in use")


async def _fail_at_the_end() -> None:
    try:
        await _run_forever()
    finally:
        raise KeyError("connection lost already")


async def test_an_error_after_the_end_of_the_block_is_ignored() -> None:
    async def end(error: Exception | None) -> None:
        async with run_in_background(_fail_at_the_end()):
            await asyncio.sleep(0)
            if error is not None:
                raise error

    await end(None)
    with pytest.raises(OSError, match="port"):
        await end(OSError("port in use"))


async def _finish() -> None:
    pass


@pytest.mark.parametrize("work", [_run_forever, _finish, _fail_at_the_end])
async def test_cancellation_of_the_block_propagates(
    work: Callable[[], Coroutine[Any, Any, None]],
) -> None:
    inside = asyncio.Event()

    async def block() -> None:
        async with run_in_background(work()):
            for _ in range(3):  # the block continues even if the work has ended
                await asyncio.sleep(0)
            inside.set()
            await asyncio.Event().wait()

    task = asyncio.create_task(block())
    await inside.wait()
    task.cancel()
    with pytest.raises(asyncio.CancelledError):
        await task


async def test_a_background_task_ends_with_its_block() -> None:
    ended = asyncio.Event()

    async def work() -> Never:
        try:
            await _run_forever()
        finally:
            ended.set()

    async with run_in_background(work()):
        await asyncio.sleep(0)
    assert ended.is_set()


def test_a_process_may_open_as_many_files_as_its_hard_limit_allows() -> None:
    limits = soft, hard = resource.getrlimit(resource.RLIMIT_NOFILE)
    try:
        resource.setrlimit(resource.RLIMIT_NOFILE, (min(soft, 256), hard))
        raise_open_files_limit()
        raised, same = resource.getrlimit(resource.RLIMIT_NOFILE)
    finally:
        resource.setrlimit(resource.RLIMIT_NOFILE, limits)
    assert (raised, same) == (min(hard % 2**64, MAX_OPEN_FILES), hard)


async def test_an_error_keeps_its_cause() -> None:
    with pytest.raises(OSError, match="port") as raised:
        async with run_in_background(_run_forever()):
            raise OSError("port in use") from ZeroDivisionError()
    assert isinstance(raised.value.__cause__, ZeroDivisionError)
