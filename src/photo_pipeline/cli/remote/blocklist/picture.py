"""Compute the hashes of a picture on this machine, as the ``detect`` stage does."""

from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import aclosing, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

from photo_pipeline.client.files import checksum
from photo_pipeline.domain.photo import DETECT, RESIZE
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes
from photo_pipeline.domain.values.facts.detect import MAIN_VIEW, DetectFacts
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, Step, sandbox
from photo_pipeline.runtime.settings import WorkSettings

_STAGES: Final = (RESIZE, DETECT)

HashPicture = Callable[[Path], Awaitable[Mapping[str, str]]]


@asynccontextmanager
async def hashing() -> AsyncIterator[HashPicture]:
    """Yield a function that returns ``sha256``, ``hash`` and ``fingerprint`` of a picture file.

    The picture may be dangerous, so it is decoded as in a worker: in a child process without access
    to the network or files. It passes through the same stages, with the default preset.
    """
    stages = {name: load(name) for name in _STAGES}
    preset = make_presets({}, stages).named("default")
    detect = {**preset.stages[DETECT], "detectors": ()}  # the hash needs no model
    steps = [
        Step(name, stages[name].typed(parameters).model_dump(mode="json"))
        for name, parameters in ((RESIZE, preset.stages[RESIZE]), (DETECT, detect))
    ]
    async with sandbox(_STAGES, WorkSettings(understanding="off")) as children:
        yield partial(_hashes_of, children, steps)


async def _hashes_of(children: Sandbox, steps: list[Step], path: Path) -> Mapping[str, str]:
    facts: Mapping[str, Any] = {}
    with path.open("rb") as file:
        async with aclosing(children.run_all({ORIGINAL: file}, steps)) as outputs:
            async for output in outputs:
                facts = output.facts  # keep those of the last stage, detect
    basic_hashes = BasicHashes(checksum(path), DetectFacts(facts).dct_hash)
    fingerprint = DetectFacts(facts).fingerprints[MAIN_VIEW]
    hashes = {"sha256": basic_hashes.sha256 or "", "fingerprint": fingerprint}
    if basic_hashes.hash and basic_hashes.is_distinct:
        hashes["hash"] = basic_hashes.hash
    return hashes
