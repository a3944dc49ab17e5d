"""Measure ``resize`` of a DNG without a full-size preview, beside LibRaw at half size.

Both take turns, and the fastest round counts. ``resize`` should take at most 4 times as long.
Each file has its own process with the environment of a sandbox, whose peak memory is read after the
first ``resize``.
"""

import argparse
import io
import json
import os
import subprocess
import sys
from functools import partial
from pathlib import Path
from typing import Final

import rawpy
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.kinds import ROUNDS, peak_mb, run_stage, timed
from bench.photos import SAMPLES
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT
from support.dng import LONG, RATIONAL, dng

SIZES: Final = {24: (6000, 4000), 45: (8192, 5464)}  # by megapixels
MARGIN: Final = 8  # cameras crop a few pixels off the sensor


def make_dng(width: int, height: int) -> bytes:
    with Image.open(SAMPLES / "dandelion-16mp.jpg") as photo:
        sensor = photo.resize((width + 2 * MARGIN, height + 2 * MARGIN))
    crop = {50719: (RATIONAL, [MARGIN, MARGIN]), 50720: (LONG, [width, height])}
    return dng(sensor, previews=[sensor.reduce(16)], sensor_tags=crop)


def develop_at_half_size(data: bytes) -> None:
    with rawpy.imread(io.BytesIO(data)) as raw:
        raw.postprocess(half_size=True, use_camera_wb=True)


def measure(data: bytes, rounds: int) -> dict[str, float]:
    resize = partial(run_stage, "resize", {ORIGINAL: data})
    resize()
    memory = peak_mb()
    ours = []
    libraw = []
    for _ in range(rounds):
        ours.append(timed(resize)[0])
        libraw.append(timed(partial(develop_at_half_size, data))[0])
    return {"resize_ms": min(ours), "libraw_ms": min(libraw), "peak_mb": memory}


def measure_in_process(data: bytes, rounds: int) -> dict[str, float]:
    command = [sys.executable, __file__, "--rounds", str(rounds), "--stdin"]
    output = subprocess.check_output(command, input=data, env={**os.environ, **CHILD_ENVIRONMENT})
    return dict(json.loads(output))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--stdin", action="store_true", help="measure only the DNG on stdin")
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    if arguments.stdin:
        print(json.dumps(measure(sys.stdin.buffer.read(), arguments.rounds)))
        return
    found = {}
    for megapixels, size in SIZES.items():
        figures = found[megapixels] = measure_in_process(make_dng(*size), arguments.rounds)
        print(f"{megapixels} megapixels", *figures.items(), flush=True)
    if arguments.json:
        arguments.json.write_text(json.dumps({"ours": found}, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
