"""Measure the CPU time of each stage, without messages. ``kinds.py`` compares it with libvips.

All stages process the same photos in turns, and the median of the rounds counts.
Run by ``make bench``.
"""

import argparse
import json
import os
import statistics
import sys
import tempfile
import time
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.nsfw_model import write_nsfw_model
from bench.photos import make_photos
from photo_pipeline.domain.values.stage import ORIGINAL, Attribution, Subject
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT
from support.models import change_model_settings

PHOTOS: Final = 4
ROUNDS: Final = 7
SUBJECT: Final = Subject(attribution=Attribution(year="2027", creator="Mary Anning"))

Renditions = Mapping[str, bytes]


def run_stage(name: str, known: Renditions, **preset: Any) -> dict[str, bytes]:
    """Run the stage *name* and return its pictures; *preset* overrides the default parameters."""
    stage = load(name)
    parameters = stage.for_photo(stage.parameters(**preset), SUBJECT)
    inputs = {wanted: known[wanted] for wanted in stage.reads(parameters)}
    return {p.name: p.data for p in stage.transform(inputs, parameters).pictures}


def measure(photos: list[bytes], hdr_photos: list[bytes], rounds: int) -> dict[str, float]:
    """Return the CPU milliseconds per photo of each kind of work, medians over *rounds*."""
    made = [run_stage("resize", {ORIGINAL: photo}) for photo in photos]
    made_hdr = [run_stage("resize", {ORIGINAL: photo}) for photo in hdr_photos]
    ways: dict[str, Callable[[int], Any]] = {
        "resize": lambda i: run_stage("resize", {ORIGINAL: photos[i]}),
        "watermark": lambda i: run_stage("watermark", made[i]),
        "detect": lambda i: run_stage("detect", made[i], detectors=()),
        "detect: and its models": lambda i: run_stage("detect", made[i]),
        "detect: and blurring": lambda i: run_stage("detect", made[i], blur_faces=("1280",)),
        "resize, HDR": lambda i: run_stage("resize", {ORIGINAL: hdr_photos[i]}),
        "watermark, HDR": lambda i: run_stage("watermark", made_hdr[i]),
        "detect: and its models, HDR": lambda i: run_stage("detect", made_hdr[i]),
    }
    for work in ways.values():
        work(0)  # loads libraries and models
    times: dict[str, list[float]] = {way: [] for way in ways}
    for _ in range(rounds):
        for way, work in ways.items():
            start = time.process_time()
            for i in range(len(photos)):
                work(i)
            times[way].append((time.process_time() - start) * 1000 / len(photos))
    return {way: round(statistics.median(taken), 2) for way, taken in times.items()}


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--photos", type=int, default=PHOTOS, help="photos per round")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    photos = make_photos("M", arguments.photos)
    hdr_photos = make_photos("M", arguments.photos, hdr_share=1)
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        change_model_settings(understanding="tags", unsafe_model=write_nsfw_model(Path(folder)))
        times = measure(photos, hdr_photos, arguments.rounds)
    for way, taken in times.items():
        print(f"{taken:8.1f} ms CPU  {way}")
    if arguments.json:
        arguments.json.write_text(json.dumps({"cpu_ms": times}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    # glibc and OpenBLAS have read their variables by now. Without those of the sandbox, the idle
    # threads of OpenBLAS would count as the CPU time of a stage.
    environment = os.environ | CHILD_ENVIRONMENT
    if environment != os.environ:
        os.execve(sys.executable, sys.orig_argv, environment)  # noqa: S606
    main()
