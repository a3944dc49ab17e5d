"""Measure what `sharpen` does, and what each line of the preset for photographers costs.

    python tests/bench/preset_costs.py [--photos 12] [--rounds 3] [--json FILE] [PHOTO...]

The costs are the CPU time and the bytes of ``resize``, the least of several rounds. Fine detail is
the standard deviation of the Laplacian of a lossless size, relative to that without `sharpen`.
The figures are medians of the ratios for single photos.
"""

import argparse
import io
import sys
import time
import tomllib
from collections import defaultdict
from collections.abc import Mapping
from pathlib import Path
from statistics import median
from typing import Any, Final

import numpy as np
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.command import run_command
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.pipeline.transforms.resize import resize
from support.manual import blocks, page

WALLPAPERS: Final = Path("/usr/share/backgrounds")
PHOTOS: Final = tuple(
    WALLPAPERS / f"{name}.jpg"
    for name in (
        *("mate/nature/Garden", "mate/nature/LadyBird", "mate/nature/Wood"),
        *("Bridge_by_Sander_Klootwijk", "Dragonfly_by_Bolly", "Picture_0B_by_freespace"),
        *("aitzgorri_by_Aitzol_Berasategi", "life_by_Aitzol_Berasategi"),
        *("picosdeeuropa_by_Aitzol_Berasategi", "sunset_by_Aitzol_Berasategi"),
        *("friends_by_Aitzol_Berasategi", "Wine_by_Jakkub_Mede"),  # these two are upright
    )
)
"""``make bench`` installs them."""
(GUIDE_PRESET,) = blocks("toml", page("guides/photographers"))
GUIDE: Final = tomllib.loads(GUIDE_PRESET)["portfolio"]["resize"]
VARIANTS: Final = {
    **{key: {key: GUIDE[key]} for key in ("sizes", "quality", "sharpen")},
    "all": GUIDE,
}
"""The parameters of ``resize`` that are compared with its defaults."""
SIDES: Final = (640, 1600)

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


def detail_gains(original: bytes) -> dict[str, float]:
    """Return how much `sharpen` raises the fine detail of each size, from each source."""
    amount = GUIDE["sharpen"]
    plain, sharp = (_made(original, sizes=(2048,), sharpen=each) for each in (0, amount))
    found = {}
    for side in SIDES:
        from_original = _detail(original, side, amount) / _detail(original, side, 0)
        from_rendition = _detail(sharp, side, amount) / _detail(plain, side, 0)
        found[f"{side} from original"] = from_original
        found[f"{side} from rendition"] = from_rendition
        found[f"{side} rendition to original"] = from_rendition / from_original
    return found


def _made(source: bytes, **parameters: Any) -> bytes:
    return resize(source, ResizeParameters(**parameters)).pictures[0].data


def _detail(source: bytes, side: int, amount: float) -> float:
    size = {"name": "size", "longest_side": side, "format": "png", "effort": 0}
    data = _made(source, sizes=(), renditions=[size], size_of="any", sharpen=amount)
    grey = np.asarray(Image.open(io.BytesIO(data)).convert("L"), np.float32)
    neighbours = grey[:-2, 1:-1] + grey[2:, 1:-1] + grey[1:-1, :-2] + grey[1:-1, 2:]
    return float((neighbours - 4 * grey[1:-1, 1:-1]).std())


async def measure(arguments: argparse.Namespace, _: Path) -> dict[str, Any]:
    photos = (arguments.files or PHOTOS)[: arguments.photos]
    by_photo: list[Mapping[str, float]] = []
    for photo in photos:
        original = photo.read_bytes()
        by_photo.append(costs(original, {}, VARIANTS, arguments.rounds) | detail_gains(original))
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
