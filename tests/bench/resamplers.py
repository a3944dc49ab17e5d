"""Measure what the stage ``resize`` costs where Pillow replaces the SIMD resampler, as on ARM.

Both resamplers process the same photos in turns; the median of the rounds counts.
"""

import statistics
import sys
import time
from pathlib import Path
from typing import Final
from unittest.mock import patch

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.photos import SETS, make_photos
from bench.stages import ROUNDS, run_stage
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.imaging import scale

PHOTOS: Final = 6


def cpu_seconds(photos: list[bytes]) -> float:
    start = time.process_time()
    for photo in photos:
        run_stage("resize", {ORIGINAL: photo})
    return time.process_time() - start


def main() -> None:
    if scale.simd is None:
        sys.exit("cykooz-resizer is not installed, so there is nothing to compare")
    for name in ("S", "M"):
        photos, ratios = make_photos(name, PHOTOS), []
        cpu_seconds(photos[:1])  # loads the libraries
        for _ in range(ROUNDS):
            fast = cpu_seconds(photos)
            with patch.object(scale, "simd", None):
                ratios.append(cpu_seconds(photos) / fast)
        size = f"{SETS[name].width} x {SETS[name].height}"
        print(f"{size}: {statistics.median(ratios):.1f} times the CPU time")


if __name__ == "__main__":
    main()
