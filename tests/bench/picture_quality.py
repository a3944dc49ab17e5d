"""Score the on-demand AVIFs of several presets, beside those of libvips.

    python tests/bench/picture_quality.py [--photos 12] [--cache FILE] [--json FILE] [PHOTO...]

Each photo is uploaded with each preset, and fetched in the largest public width that is at most
80 % of its rendition `2048`: `w1600`, or `w1080` for an upright photo. SSIMULACRA2 compares the
response with a Lanczos reduction of the upload, without the bottom eighth, where the watermarks
are. libvips scales the original, and its bytes at our score are interpolated between a few
qualities. A score takes several seconds, so ``--cache`` keeps them. Run by ``make bench``.
"""

import argparse
import io
import json
import math
import sys
from collections.abc import Mapping, Sequence
from contextlib import AsyncExitStack
from pathlib import Path
from statistics import geometric_mean, median
from typing import Any, Final, NamedTuple

import aiohttp
from PIL import Image, ImageOps

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import rivals
from bench.command import run_command
from bench.formats import score
from bench.ours import fetch, in_space, outcome, upload
from bench.photos import WALLPAPERS
from bench.preset_costs import add_photo_arguments
from bench.processes import running
from photo_pipeline.domain.rules.sizes.on_demand import WIDTHS
from photo_pipeline.embedded.servers import embedded_servers
from support.pictures import save

MAX_SCALE: Final = 0.8
SCORED_SHARE: Final = 7 / 8  # of the height
PRESETS: Final = """
["*"]
detect = false
[default]
watermark = { text = "© 2027 Mary Anning", scale = 0.18 }
[plain]
watermark = false
[fine]
resize.quality = 92
watermark = false
"""
ROWS: Final = ("default", "plain", "fine")
VIPS_QUALITIES: Final = (63, 76, 88)


class Point(NamedTuple):
    score: float
    bytes: int


class Scorer:
    """Score pictures of one photo, and keep the scores in the file *cache*."""

    def __init__(self, photo: Path, cache: Path) -> None:
        self._upload = ImageOps.exif_transpose(Image.open(photo)).convert("RGB")
        self._cache = cache

    def __call__(self, data: bytes) -> Point:
        picture = Image.open(io.BytesIO(data)).convert("RGB")
        reference = self._upload.resize(picture.size, Image.Resampling.LANCZOS)
        area = (0, 0, picture.width, int(SCORED_SHARE * picture.height))
        scores = json.loads(self._cache.read_text()) if self._cache.exists() else {}
        found = score(save(reference.crop(area), "BMP"), save(picture.crop(area), "BMP"), scores)
        self._cache.write_text(json.dumps(scores))
        return Point(found, len(data))


async def served_sizes(photos: Sequence[Path], folder: Path) -> dict[Path, dict[str, bytes]]:
    """Return the responses of a running service, by photo and preset."""
    async with AsyncExitStack() as stack:
        servers = await stack.enter_async_context(embedded_servers(folder / "servers"))
        http = await stack.enter_async_context(aiohttp.ClientSession())
        environment = in_space(servers, folder, "quality")
        Path(environment["PHOTO_PRESETS_FILE"]).write_text(PRESETS, encoding="utf-8")
        api = await stack.enter_async_context(running("api", environment, http))
        await stack.enter_async_context(running("resize,watermark", environment, http))
        served: dict[Path, dict[str, bytes]] = {}
        for photo in photos:
            documents = {
                preset: await outcome(api, await upload(api, photo, http, preset), http)
                for preset in ROWS
            }
            largest = documents["plain"]["renditions"][0]["width"]
            width = max(each for each in WIDTHS if each <= MAX_SCALE * largest)
            served[photo] = {}
            for preset in ROWS:
                _check_watermarks(documents[preset])
                url = f"{api.url}/photos/{documents[preset]['id']}/w{width}.avif"
                served[photo][preset] = await fetch(url, http)
    return served


def _check_watermarks(document: Mapping[str, Any]) -> None:
    marks = document["facts"].get("watermark", {}).get("marks", {})
    if any(mark["box"][1] < SCORED_SHARE for mark in marks.values()):
        raise RuntimeError("a watermark reaches into the scored part of the picture")


def bytes_at(score: float, points: Sequence[Point]) -> float:
    """Interpolate between the two nearest *points*: the logarithm of the bytes is nearly linear."""
    near, other, *_ = sorted(points, key=lambda point: abs(point.score - score))
    share = (score - near.score) / (other.score - near.score)
    return near.bytes * math.pow(other.bytes / near.bytes, share)


def compare(photo: Path, served: Mapping[str, bytes], cache: Path) -> dict[str, dict[str, float]]:
    """Return the figures of each row for one *photo*."""
    scorer = Scorer(photo, cache)
    dimensions = Image.open(io.BytesIO(served["plain"])).size
    vips = [scorer(rivals.vips_avif(photo, dimensions, quality)) for quality in VIPS_QUALITIES]
    rows = {}
    for row, data in served.items():
        point = scorer(data)
        rows[row] = point._asdict() | {"of_vips": point.bytes / bytes_at(point.score, vips)}
    print(photo.name, *(f"{row} {each['score']:.1f}" for row, each in rows.items()), flush=True)
    return rows


def summarize(figures: Sequence[Mapping[str, float]]) -> dict[str, float]:
    """Return the median and the worst score of one row, and the geometric means of its bytes."""
    scores = [each["score"] for each in figures]
    return {
        "score": round(median(scores), 1),
        "worst": round(min(scores), 1),
        "kb": round(geometric_mean(each["bytes"] for each in figures) / 1000),
        "of_vips": round(geometric_mean(each["of_vips"] for each in figures), 2),
    }


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    photos = (arguments.files or WALLPAPERS)[: arguments.photos]
    served = await served_sizes(photos, folder)
    cache = arguments.cache or folder / "scores.json"
    by_photo = [compare(photo, served[photo], cache) for photo in photos]
    rows = {row: summarize([each[row] for each in by_photo]) for row in by_photo[0]}
    for row, summary in rows.items():
        print(f"{row:16}", *(f"{name} {value:<6}" for name, value in summary.items()))
    return {"photos": len(photos), "rows": rows}


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    add_photo_arguments(parser)
    parser.add_argument("--cache", type=Path, help="keep the scores in this file")
    run_command(parser, measure)
