"""Measure what each line of the preset for photographers costs.

    python tests/bench/preset_costs.py [--photos 12] [--rounds 3] [--json FILE] [PHOTO...]

The costs are the CPU time and the bytes of ``resize``, the least of several rounds.
The figures are medians of the ratios for single photos. Run by ``make bench``.
"""

import argparse
import sys
import time
import tomllib
from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path
from statistics import median
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.command import run_command
from bench.photos import WALLPAPERS
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.pipeline.transforms.resize import resize
from support.manual import blocks, page

(GUIDE_PRESET,) = blocks("toml", page("guides/photographers"))
GUIDE: Final = tomllib.loads(GUIDE_PRESET)["portfolio"]["resize"]
VARIANTS: Final = {
    **{key: {key: GUIDE[key]} for key in ("sizes", "quality", "sharpen")},
    "all": GUIDE,
}
"""The parameters of ``resize`` that are compared with its defaults."""

Parameters = Mapping[str, Any]


def add_photo_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("files", nargs="*", type=Path, help="JPEGs in sRGB; default: wallpapers")
    parser.add_argument("--photos", type=int, help="use only this many")


def costs(
    original: bytes, base: Parameters, variants: Mapping[str, Parameters], rounds: int
) -> dict[str, float]:
    """Return the CPU time and the bytes of each variant, relative to those of *base*."""
    seconds, sizes = defaultdict(list), {}
    for _ in range(rounds):
        for name, parameters in {"base": base, **variants}.items():
            start = time.process_time()
            output = resize(original, ResizeParameters(**parameters))
            seconds[name].append(time.process_time() - start)
            sizes[name] = sum(len(picture.data) for picture in output.pictures)
    found = {}
    for name in variants:
        found[f"{name} cpu"] = min(seconds[name]) / min(seconds["base"])
        found[f"{name} bytes"] = sizes[name] / sizes["base"]
    return found


async def measure(arguments: argparse.Namespace, _: Path) -> dict[str, Any]:
    photos = (arguments.files or WALLPAPERS)[: arguments.photos]
    by_photo: list[Mapping[str, float]] = []
    for photo in photos:
        original = photo.read_bytes()
        by_photo.append(costs(original, {}, VARIANTS, arguments.rounds))
    ratios = {}
    for name in by_photo[0]:
        values = [each[name] for each in by_photo]
        ratios[name] = round(median(values), 2)
        print(f"{name:28}{ratios[name]:5.2f}  ({min(values):.2f} to {max(values):.2f})")
    return {"photos": len(photos), "ratios": ratios}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    add_photo_arguments(parser)
    parser.add_argument("--rounds", type=int, default=3)
    run_command(parser, measure)
