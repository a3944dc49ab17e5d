"""Measure what covered regions add to the CPU time of the stage ``resize`` at 16 megapixels.

The same photo is processed with each number of regions in turns; the median of the rounds counts.
"""

import io
import statistics
import sys
import time
from pathlib import Path
from typing import Final

from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.stages import run_stage
from photo_pipeline.domain.values.pictures.edit import MAX_COVERED_REGIONS, PhotoEdit
from photo_pipeline.domain.values.stage import ORIGINAL
from support.paths import SAMPLES

ROUNDS: Final = 15


def cpu_seconds(photo: bytes, region_count: int) -> float:
    """Process *photo* with regions that each cover 1 % of it."""
    regions = tuple((n % 10 / 10, n // 10 / 5, 0.1, 0.1) for n in range(region_count))
    edit = PhotoEdit(cover=regions).or_none()
    start = time.process_time()
    run_stage("resize", {ORIGINAL: photo}, edit=edit)
    return time.process_time() - start


def main() -> None:
    jpeg = (SAMPLES / "dandelion-16mp.jpg").read_bytes()
    png = io.BytesIO()
    Image.open(io.BytesIO(jpeg)).save(png, "PNG", compress_level=1)
    for name, photo in (("JPEG", jpeg), ("PNG", png.getvalue())):
        cpu_seconds(photo, 1)  # loads the libraries
        ratios: dict[int, list[float]] = {1: [], MAX_COVERED_REGIONS: []}
        for _ in range(ROUNDS):
            uncovered = cpu_seconds(photo, 0)
            for count, measured in ratios.items():
                measured.append(cpu_seconds(photo, count) / uncovered)
        for count, measured in ratios.items():
            print(f"{name}, regions: {count}: {statistics.median(measured):.2f} times the CPU time")


if __name__ == "__main__":
    main()
