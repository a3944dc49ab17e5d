"""Measure the floor: stages on files, without queue and database.

There is one for each mode of the pipeline: ``separate`` passes pictures from stage to stage in
files, ``fused`` in memory.
"""

import multiprocessing
import os
import time
from collections.abc import Callable, Mapping, Sequence
from multiprocessing.synchronize import Barrier
from pathlib import Path
from typing import Final

from bench.stages import run_stage
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT

WATERMARKED: Final = ("2048", "1280")
LOOKED_AT: Final = "1280"
Span = tuple[float, float, float]


def resize(original: Path, folder: Path) -> None:
    """Write the renditions of *original* to *folder*."""
    write(run_stage("resize", {ORIGINAL: original.read_bytes()}), folder)


def watermark(_: Path, folder: Path) -> None:
    """Watermark the large renditions."""
    write(
        run_stage("watermark", {name: (folder / name).read_bytes() for name in WATERMARKED}), folder
    )


def detect(_: Path, folder: Path) -> None:
    """Analyse one rendition, without models."""
    run_stage("detect", {LOOKED_AT: (folder / LOOKED_AT).read_bytes()}, detectors=())


def write(pictures: Mapping[str, bytes], folder: Path) -> None:
    """Write each picture to the file of its name."""
    for name, data in pictures.items():
        (folder / name).write_bytes(data)


STEPS: Final = {"resize": resize, "watermark": watermark, "detect": detect}


def separate(original: Path, folder: Path) -> None:
    """Process a photo stage by stage, through files."""
    for step in STEPS.values():
        step(original, folder)


def fused(original: Path, folder: Path) -> None:
    """Process a photo in all stages, through memory."""
    made = run_stage("resize", {ORIGINAL: original.read_bytes()})
    write(made, folder)
    write(run_stage("watermark", {name: made[name] for name in WATERMARKED}), folder)
    run_stage("detect", {LOOKED_AT: made[LOOKED_AT]}, detectors=())


WAYS: Final[Mapping[str, Callable[[Path, Path], None]]] = {"separate": separate, "fused": fused}


def floor(way: str, originals: Sequence[Path], folder: Path, processes: int) -> tuple[float, float]:
    """Return photos/s of all *processes* together, and CPU milliseconds per photo."""
    os.environ.update(CHILD_ENVIRONMENT)
    spawning = multiprocessing.get_context("spawn")
    together = spawning.Barrier(processes)
    spans: multiprocessing.Queue[Span] = spawning.Queue()
    shares = [originals[i::processes] for i in range(processes)]
    workers = [
        spawning.Process(target=_work, args=(way, share, folder / str(i), together, spans))
        for i, share in enumerate(shares)
    ]
    for worker in workers:
        worker.start()
    starts, ends, cpu_s = zip(*(spans.get() for _ in workers), strict=True)
    for worker in workers:
        worker.join()
    return len(originals) / (max(ends) - min(starts)), sum(cpu_s) * 1000 / len(originals)


def _work(
    way: str,
    originals: Sequence[Path],
    folder: Path,
    together: Barrier,
    spans: multiprocessing.Queue[Span],
) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    process = WAYS[way]
    process(originals[0], folder)  # fill the caches: modules, and data kept between photos
    together.wait()
    start, cpu = time.monotonic(), time.process_time()
    for original in originals:
        process(original, folder)
    spans.put((start, time.monotonic(), time.process_time() - cpu))
