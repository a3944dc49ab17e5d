"""Compare the bytes that browsers get for on-demand sizes with those of our JPEG.

    python tests/bench/formats.py [--widths 640,800] [--photos 5] [--json FILE]

Each sample that is wider than the width is uploaded, and fetched with the Accept header of each
browser. SSIMULACRA2 compares the response with a PNG that was made directly of the upload. The
JPEG's bytes at the same score follow from the slope between two JPEGs of that PNG. A score takes
a second per megapixel or more, so ``--cache`` keeps them. Run by ``make bench``.
"""

import argparse
import asyncio
import hashlib
import io
import json
import sys
from collections.abc import MutableMapping
from contextlib import AsyncExitStack
from pathlib import Path
from statistics import geometric_mean, mean
from tempfile import TemporaryDirectory
from typing import Any, Final

import aiohttp
from PIL import Image
from ssimulacra2 import compute_ssimulacra2

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.ours import BROWSER, fetch, in_space, outcome, upload
from bench.processes import Role, running
from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.imaging.encode import encode
from support.paths import SAMPLES

PHOTOS: Final = (
    *("dogs-orientation-6", "mountains-orientation-3", "brushes-display-p3"),
    *("dandelion-16mp", "drum-orientation-5"),
)
BROWSERS: Final = {
    "avif": BROWSER["Accept"],
    "webp": "image/webp,image/png,image/svg+xml,image/*;q=0.8,*/*;q=0.5",
}
QUALITIES: Final = (74, 84)  # around that of our JPEG
PRESETS: Final = """
[default]
watermark = false
detect = false
[reference]
watermark = false
detect = false
resize = {{ sizes = [], tolerance = 0, renditions = [{renditions}] }}
"""

Scores = MutableMapping[str, float]


def score(reference: bytes, picture: bytes, cache: Scores) -> float:
    """Return the SSIMULACRA2 of *picture*."""
    key = hashlib.sha256(reference + picture).hexdigest()
    if key not in cache:
        pixels = io.BytesIO()
        with Image.open(io.BytesIO(picture)) as image, Image.open(io.BytesIO(reference)) as wanted:
            if image.size != wanted.size:  # the heights may be rounded differently
                wanted = wanted.resize(image.size, Image.Resampling.LANCZOS)  # noqa: PLW2901
            wanted.save(pixels, "BMP")
        cache[key] = float(compute_ssimulacra2(pixels, io.BytesIO(picture)))
    return cache[key]


def bytes_per_point(reference: bytes, cache: Scores) -> float:
    """Return the factor by which a JPEG of *reference* grows for one more point of score."""
    image = Image.open(io.BytesIO(reference)).convert("RGB")
    low, high = (encode("", image, Encoding(format="jpeg", quality=q)).data for q in QUALITIES)
    points = score(reference, high, cache) - score(reference, low, cache)
    return float((len(high) / len(low)) ** (1 / points))


async def compare(
    url: str, reference: bytes, http: aiohttp.ClientSession, cache: Scores
) -> dict[str, dict[str, float]]:
    """Return bytes and score of each format at *url*, relative to the JPEG there."""
    jpeg = await fetch(url, http)
    own, growth = score(reference, jpeg, cache), bytes_per_point(reference, cache)
    found = {}
    for format_, accept in BROWSERS.items():
        picture = await fetch(url, http, accept)
        assert Image.open(io.BytesIO(picture)).format == format_.upper()
        loss = own - score(reference, picture, cache)
        equal_jpeg = len(jpeg) / growth**loss
        found[format_] = {
            "bytes": len(picture) / len(jpeg),
            "score": -loss,
            "bytes_at_equal_score": len(picture) / equal_jpeg,
        }
    return found


def summarize(name: str, cases: list[dict[str, dict[str, float]]]) -> dict[str, dict[str, float]]:
    """Print and return the means of *cases*; those of ratios are geometric."""
    found = {}
    for format_ in BROWSERS:
        found[format_] = figures = {
            figure: round(average([case[format_][figure] for case in cases]), 2)
            for figure, average in (
                ("bytes", geometric_mean),
                ("score", mean),
                ("bytes_at_equal_score", geometric_mean),
            )
        }
        print(f"{name:32}{format_}", *(f"{k} {v:5}" for k, v in figures.items()), flush=True)
    return found


async def measure(
    api: Role, http: aiohttp.ClientSession, names: tuple[str, ...], widths: list[int], cache: Scores
) -> dict[str, Any]:
    """Compare the formats for the samples *names* at all *widths*."""
    cases = []
    for name in names:
        photo, references = [
            await outcome(api, await upload(api, SAMPLES / f"{name}.jpg", http, preset), http)
            for preset in ("default", "reference")
        ]
        for width in (each for each in widths if each < photo["width"]):
            reference = await fetch(f"{api.url}/photos/{references['id']}/png{width}", http)
            url = f"{api.url}/photos/{photo['id']}/w{width}"
            cases.append(await compare(url, reference, http, cache))
            summarize(f"{name} w{width}", cases[-1:])
    return {"formats": summarize("all", cases), "widths": widths, "pictures": len(cases)}


async def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--widths", default="640,800", help="default: %(default)s")
    parser.add_argument("--photos", type=int, default=len(PHOTOS))
    parser.add_argument("--cache", type=Path, help="keep the scores in this file")
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    widths = [int(each) for each in arguments.widths.split(",")]
    renditions = ", ".join(f'{{ name = "png{w}", width = {w}, format = "png" }}' for w in widths)
    async with AsyncExitStack() as stack:
        folder = Path(stack.enter_context(TemporaryDirectory(prefix="photo-bench-")))
        servers = await stack.enter_async_context(embedded_servers(folder / "servers"))
        http = await stack.enter_async_context(aiohttp.ClientSession())
        environment = in_space(servers, folder, "formats")
        Path(environment["PHOTO_PRESETS_FILE"]).write_text(PRESETS.format(renditions=renditions))
        api = await stack.enter_async_context(running("api", environment, http))
        await stack.enter_async_context(running("resize", environment, http))
        file = arguments.cache or folder / "scores.json"
        cache = json.loads(file.read_text()) if file.exists() else {}
        found = await measure(api, http, PHOTOS[: arguments.photos], widths, cache)
        file.write_text(json.dumps(cache))
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    asyncio.run(main())
