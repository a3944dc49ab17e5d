"""Run a test on a simulated clock, which neither a busy machine nor a long timeout affects."""

import asyncio
import functools
import selectors
from collections.abc import Callable, Coroutine
from typing import Any


class _SkippingSelector(selectors.DefaultSelector):
    """Advances the clock to the next timer, instead of waiting for that timer."""

    now = 0.0

    def select(self, timeout: float | None = None) -> list[tuple[selectors.SelectorKey, int]]:
        if timeout is None:  # there is no timer
            return super().select()
        self.now += timeout
        return super().select(0)


class _SimulatedLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        self._clock = _SkippingSelector()
        super().__init__(self._clock)

    def time(self) -> float:
        return self._clock.now


def in_simulated_time[**P](test: Callable[P, Coroutine[Any, Any, None]]) -> Callable[P, None]:
    """Give *test* an event loop of its own, whose time passes only while all tasks wait.

    The test must not wait for a socket, a thread or a process, because its timeouts would expire
    at once. It cannot use async fixtures, which belong to another loop.
    """

    @functools.wraps(test)
    def run(*arguments: P.args, **fixtures: P.kwargs) -> None:
        with asyncio.Runner(loop_factory=_SimulatedLoop) as runner:
            runner.run(test(*arguments, **fixtures))

    return run
