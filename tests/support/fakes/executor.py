"""Run stages in this process, without a sandbox."""

import asyncio
from collections import Counter, defaultdict, deque
from collections.abc import AsyncGenerator, Mapping, Sequence
from contextlib import aclosing
from dataclasses import dataclass, field
from typing import Any, BinaryIO

from photo_pipeline.domain.values.stage import ORIGINAL, Output, Stage
from photo_pipeline.imaging.content_credentials.embedding import removed
from photo_pipeline.imaging.metadata.upload import read_upload
from photo_pipeline.pipeline.worker.sandbox.executor import Input, Sandbox, Step
from photo_pipeline.pipeline.worker.sandbox.inputs import step_inputs
from support.fakes.faults import FaultInjector


@dataclass
class InlineExecutor:
    """Run transforms in this process; each run of a stage first raises one of *failures*.

    If *slow*, the worker can do something else before each output.
    """

    stages: Mapping[str, Stage[Any]]
    failures: defaultdict[str, deque[Exception]] = field(default_factory=lambda: defaultdict(deque))
    injector: FaultInjector = field(default_factory=FaultInjector)
    runs: Counter[str] = field(default_factory=Counter)
    slow: bool = False

    async def run_all(
        self, inputs: Mapping[str, Input], steps: Sequence[Step]
    ) -> AsyncGenerator[Output]:
        available = {n: one if isinstance(one, bytes) else one.read() for n, one in inputs.items()}
        available = {n: data if n == ORIGINAL else removed(data) for n, data in available.items()}
        outcomes: list[Output | Exception] = []
        await self._pause()
        for step in steps:  # a child process may also run ahead
            try:
                output = await self.run(step, available)
            except Exception as error:  # noqa: BLE001  # raised when the caller asks for this output
                outcomes.append(error)
                break
            available |= {picture.name: picture.data for picture in output.pictures}
            outcomes.append(output)
        for outcome in outcomes:
            if isinstance(outcome, Exception):
                raise outcome
            yield outcome
            await self._pause()

    async def read_metadata(self, original: BinaryIO) -> dict[str, str]:
        return read_upload(original.read()).embedded

    async def _pause(self) -> None:
        for _ in range(10 if self.slow else 0):  # turns of the event loop
            await asyncio.sleep(0)

    async def run(self, step: Step, known: Mapping[str, bytes]) -> Output:
        """Run one stage; tests may replace this method."""
        with self.injector.effect("transform"):
            self.runs[step.stage] += 1
            if self.failures[step.stage]:
                raise self.failures[step.stage].popleft()
            stage = self.stages[step.stage]
            parameters = stage.typed(step.parameters)
            with step_inputs(step._asdict(), stage.reads(parameters), known) as inputs:
                return stage.transform(inputs, parameters)


async def run_one(executor: Sandbox, inputs: Mapping[str, Input], step: Step) -> Output:
    """Return the output of a single step; raise what ``run_all`` raises."""
    async with aclosing(executor.run_all(inputs, [step])) as outputs:
        return await anext(outputs)
