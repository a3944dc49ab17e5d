"""Run the transforms of stages in a sandbox of child processes.

Each child process works on one photo at a time. It has a memory limit, and none of the worker's
connections or secrets. If it crashes or exceeds the time limit, only its photo loses an attempt:
the worker replaces the child process and continues.

Child processes are confined (``barrier.py``), unless they run a custom stage that needs more
access. Such stages get separate child processes.
"""

import asyncio
from collections.abc import AsyncGenerator, AsyncIterator, Mapping, Sequence
from contextlib import aclosing, asynccontextmanager
from dataclasses import dataclass
from itertools import groupby
from typing import Any, BinaryIO, Final, NamedTuple

import structlog
from pydantic import TypeAdapter

from photo_pipeline.detectors.inference.model_settings import use_model_settings
from photo_pipeline.detectors.inference.problems import LoadFailure
from photo_pipeline.domain.photo import RESIZE
from photo_pipeline.domain.presets.stored import blurs_plates
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import ORIGINAL, Output
from photo_pipeline.imaging.content_credentials.reading import use_trust_list
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.pool import ChildPool
from photo_pipeline.pipeline.worker.sandbox.protocol import SandboxPacket
from photo_pipeline.pipeline.worker.sandbox.responses import decode_output, decode_receipts
from photo_pipeline.runtime.settings import WorkSettings

log = structlog.get_logger()

_TEXTS: Final = TypeAdapter(dict[str, str])

type Input = bytes | BinaryIO
"""What a stage reads: bytes, or an open file with a descriptor."""


class Step(NamedTuple):
    """A stage to run, its parameters, and the edit to apply to ``original``, as JSON values.

    ``decoder_version`` is that of the photo, if the stage may read its original.
    """

    stage: str
    parameters: Mapping[str, Any]
    edit: Mapping[str, Any] | None = None
    decoder_version: DecoderVersion = DecoderVersion.CURRENT

    @property
    def needs_plate_model(self) -> bool:
        return blurs_plates({self.stage: self.parameters})


@dataclass(frozen=True, slots=True, kw_only=True)
class Sandbox:
    """Run stages and check their renditions. ``pools`` has the child processes for each stage."""

    pools: Mapping[str, ChildPool]
    missing_barriers: frozenset[str]
    """Barriers that should confine child processes, but that this system does not have."""

    @property
    def load_failures(self) -> list[LoadFailure]:
        """The models that the latest child processes could not load."""
        return [failure for pool in set(self.pools.values()) for failure in pool.load_failures]

    async def run_all(
        self, inputs: Mapping[str, Input], steps: Sequence[Step], *, upload: bool = True
    ) -> AsyncGenerator[Output]:
        """Yield the output of each step; a step reads *inputs* and earlier outputs.

        Files among the inputs must stay open until the last output arrives. A step starts before
        the caller takes the previous output, so that storing it does not delay the next step.
        Set *upload* to False for an on-demand size: the pool measures the time of such work.

        Raises the stage's own error, DecoderCrashedError if the child process died, or
        StageTimeoutError if the step exceeded the time limit.
        """
        by_pool = groupby(steps, key=lambda step: self.pools[step.stage])
        groups = [(pool, list(consecutive)) for pool, consecutive in by_pool]
        for pool, group in groups:
            request, files = _build_request(inputs, group)
            plates = any(step.needs_plate_model for step in group)
            exchange = pool.responses(request, len(group), files, upload=upload, plates=plates)
            async with aclosing(exchange) as responses:
                async for response in responses:
                    output = decode_output(response)
                    if len(groups) > 1:  # other child processes may need these pictures
                        new_pictures = {picture.name: picture.data for picture in output.pictures}
                        inputs = {**inputs, **new_pictures}
                    yield output

    async def read_metadata(self, original: BinaryIO) -> dict[str, str]:
        """Return the texts embedded in *original* without decoding it; raise like ``run_all``."""
        request = SandboxPacket({"inputs": [ORIGINAL], "read_metadata": True})
        exchange = self.pools[RESIZE].responses(request, 1, [original], upload=False)
        async with aclosing(exchange) as responses:
            response = await anext(responses)
            return _TEXTS.validate_python(response.header["embedded"])

    async def check(
        self, step: Step, inputs: Mapping[str, bytes], outputs: Mapping[str, bytes]
    ) -> Mapping[str, Receipt]:
        """Return receipts for the stage's *outputs*, made of *inputs*; raise like ``run_all``."""
        header = {"inputs": list(inputs), "outputs": list(outputs), "steps": [step._asdict()]}
        request = SandboxPacket(header, [*inputs.values(), *outputs.values()])
        exchange = self.pools[step.stage].responses(request, 1, plates=step.needs_plate_model)
        async with aclosing(exchange) as responses:
            return decode_receipts(await anext(responses))


def _build_request(
    inputs: Mapping[str, Input], steps: Sequence[Step]
) -> tuple[SandboxPacket, list[BinaryIO]]:
    """Return the packet that asks for *steps*, and the open files to send with it."""
    blobs = {name: data for name, data in inputs.items() if isinstance(data, bytes)}
    files = {name: file for name, file in inputs.items() if not isinstance(file, bytes)}
    header = {"inputs": [*blobs, *files], "steps": [step._asdict() for step in steps]}
    return SandboxPacket(header, list(blobs.values())), list(files.values())


@asynccontextmanager
async def sandbox(stages: Sequence[str], settings: WorkSettings) -> AsyncIterator[Sandbox]:
    """Yield a sandbox for *stages*, ready for use.

    It has ``settings.concurrency`` child processes, each of which can run every stage. If only some
    stages can be confined, the confined and the unconfined stages each get that many.
    """
    # The worker runs no model, but needs these settings to decide whether to reuse a detection.
    use_model_settings(settings)
    use_trust_list(settings.c2pa_trust_file)  # report an invalid file before any child starts
    confined_by_stage = {name: load(name).confined for name in stages}
    pools: dict[bool, ChildPool] = {}  # by whether the pool is confined
    for is_confined in set(confined_by_stage.values()):
        names = [name for name in stages if confined_by_stage[name] is is_confined]
        pools[is_confined] = ChildPool(names, settings, confined=is_confined)
    try:
        missing_barriers: frozenset[str] = frozenset()
        for pool in pools.values():
            missing_barriers |= await pool.ready()
        if missing_barriers:
            log.warning("sandbox.incomplete", missing=sorted(missing_barriers))
        pool_by_stage = {name: pools[confined_by_stage[name]] for name in stages}
        yield Sandbox(pools=pool_by_stage, missing_barriers=missing_barriers)
    finally:
        await asyncio.gather(*(pool.close() for pool in pools.values()))
