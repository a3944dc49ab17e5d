"""Measure ``resize`` of a DNG without a full-size preview, beside LibRaw at half size.

Both take turns, and the fastest round counts. ``resize`` should take at most 4 times as long.
"""

import io
import sys
from functools import partial
from pathlib import Path
from typing import Final

import rawpy
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.kinds import ROUNDS, run_stage, timed
from bench.photos import SAMPLES
from photo_pipeline.domain.stage import ORIGINAL
from support.dng import LONG, RATIONAL, dng

SIZES: Final = ((6000, 4000), (8192, 5464))
MARGIN: Final = 8  # cameras crop a few pixels off the sensor


def make_dng(width: int, height: int) -> bytes:
    with Image.open(SAMPLES / "dandelion-16mp.jpg") as photo:
        sensor = photo.resize((width + 2 * MARGIN, height + 2 * MARGIN))
    crop = {50719: (RATIONAL, [MARGIN, MARGIN]), 50720: (LONG, [width, height])}
    return dng(sensor, previews=[sensor.reduce(16)], sensor_tags=crop)


def develop_at_half_size(data: bytes) -> None:
    with rawpy.imread(io.BytesIO(data)) as raw:
        raw.postprocess(half_size=True, use_camera_wb=True)


def main() -> None:
    for width, height in SIZES:
        data = make_dng(width, height)
        ours = []
        libraw = []
        for _ in range(ROUNDS):
            ours.append(timed(partial(run_stage, "resize", {ORIGINAL: data}))[0])
            libraw.append(timed(partial(develop_at_half_size, data))[0])
        ratio = min(ours) / min(libraw)
        print(f"{width} x {height}: resize {min(ours)} ms, LibRaw {min(libraw)} ms, {ratio:.1f} x")


if __name__ == "__main__":
    main()
