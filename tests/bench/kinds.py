"""Measure ``resize`` and ``watermark`` for each kind of file that people upload.

libvips makes the same sizes in the same formats, but draws no watermark and does not check its
result. All files but the cut-out are generated. The implementations take turns, and the fastest
round counts. Run by ``make bench``.
"""

import argparse
import hashlib
import io
import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeVar

from PIL import Image, ImageDraw, ImageOps

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.photos import SAMPLES, make_chart, make_photos
from bench.processes import SOURCE
from photo_pipeline.domain.stage import ORIGINAL, Output, Picture
from photo_pipeline.imaging.containers.chunks import is_lossless_webp
from photo_pipeline.stages import load
from photo_pipeline.worker.sandbox.process import CHILD_ENVIRONMENT
from support.pictures import save

ROUNDS: Final = 3
TEXT: Final = "We walked up to the lake on Sunday, 14 km in all, and were back before the rain. "
VIPS_OPTIONS: Final = {
    "jpeg": ".jpg[Q=82,strip]",
    "png": ".png[compression=2,strip]",
    "webp": ".webp[Q=82,effort=2,strip]",
}
VIPS_LOSSLESS: Final = ".webp[lossless,Q=20,effort=2,strip]"

T = TypeVar("T")


def make_screenshot(size: tuple[int, int], inset: Image.Image, font_size: int) -> bytes:
    """Return a PNG with a title bar, lines of text, and *inset* in its middle."""
    width, height = size
    image = Image.new("RGB", size, "white")
    draw = ImageDraw.Draw(image)
    draw.rectangle((0, 0, width, 3 * font_size), "steelblue")
    for line, top in enumerate(range(4 * font_size, height, 2 * font_size)):
        text = (TEXT * 5)[7 * line % len(TEXT) :]
        draw.text((font_size, top), text, "black" if line % 4 else "blue", font_size=font_size)
    image.paste(inset, ((width - inset.width) // 2, (height - inset.height) // 2))
    return save(image, "PNG")


def make_files() -> dict[str, bytes]:
    (jpeg,) = make_photos("M", 1)
    photo = Image.open(io.BytesIO(jpeg))
    chart = Image.open(io.BytesIO(make_chart((1600, 800))))
    posted = ImageOps.fit(Image.open(SAMPLES / "dogs-orientation-6.jpg"), (1170, 880))
    return {
        "JPEG, 12 megapixels": jpeg,
        "Progressive JPEG, 12 megapixels": save(photo, "JPEG", quality=92, progressive=True),
        "WebP, 3 megapixels": save(photo.reduce(2), "WEBP"),
        "PNG, 12 megapixels": save(photo, "PNG", compress_level=1),
        "Screenshot of a web page": make_screenshot((2560, 1440), chart, 28),
        "Screenshot of a phone, with a photo": make_screenshot((1170, 2532), posted, 44),
        "Cut-out with transparency": (SAMPLES / "fig-cutout-alpha.png").read_bytes(),
    }


def run_stage(name: str, known: Mapping[str, bytes]) -> Output:
    stage = load(name)
    parameters = stage.parameters()
    return stage.transform({each: known[each] for each in stage.reads(parameters)}, parameters)


def vips_resize(data: bytes, pictures: Sequence[Picture]) -> int:
    """Make renditions like *pictures* in a cascade, and return their bytes."""
    import pyvips  # noqa: PLC0415  # an optional dependency that starts threads

    pyvips.cache_set_max(0)
    distinct = {picture.data: picture for picture in pictures}
    image = None
    total = 0
    for picture in sorted(distinct.values(), key=lambda each: -each.width):
        side = max(picture.width, picture.height)
        if image is None:
            image = pyvips.Image.thumbnail_buffer(data, side, height=side)
        else:
            image = image.thumbnail_image(side, height=side)
        image = image.copy_memory()
        options = VIPS_LOSSLESS if is_lossless_webp(picture.data) else VIPS_OPTIONS[picture.format]
        total += len(image.write_to_buffer(options))
    return total


def timed(work: Callable[[], T]) -> tuple[float, T]:
    """Return the CPU milliseconds of *work*, and its result."""
    start = time.process_time()
    result = work()
    return round((time.process_time() - start) * 1000, 1), result


def measure(data: bytes) -> dict[str, Any]:
    """Return the figures of one file. ``digest`` shows whether two checkouts have equal results."""
    resize_ms, resized = timed(partial(run_stage, "resize", {ORIGINAL: data}))
    renditions = {picture.name: picture.data for picture in resized.pictures}
    watermark_ms, watermarked = timed(partial(run_stage, "watermark", renditions))
    libvips_ms, libvips_bytes = timed(partial(vips_resize, data, resized.pictures))
    pictures = (*resized.pictures, *watermarked.pictures)
    results = [(each.name, each.data, each.receipt) for each in pictures], watermarked.facts
    return {
        "resize_ms": resize_ms,
        "watermark_ms": watermark_ms,
        "libvips_ms": libvips_ms,
        "bytes": sum(map(len, set(renditions.values()))),
        "libvips_bytes": libvips_bytes,
        "digest": hashlib.sha256(repr(results).encode()).hexdigest()[:8],
    }


def measure_in_process(source: Path, paths: Sequence[Path]) -> list[dict[str, Any]]:
    """Measure the checkout *source* in a process with the environment of a sandbox."""
    environment = {**CHILD_ENVIRONMENT, "PYTHONPATH": str(source), "VIPS_CONCURRENCY": "1"}
    command = [sys.executable, __file__, "--files", *paths]
    return list(json.loads(subprocess.check_output(command, env=os.environ | environment)))


def compare(sources: Mapping[str, Path], rounds: int, folder: Path) -> dict[str, Any]:
    """Return the least of each figure, by source and kind."""
    files = make_files()
    paths = [folder / str(number) for number in range(len(files))]
    for path, data in zip(paths, files.values(), strict=True):
        path.write_bytes(data)
    found: dict[str, Any] = {name: {} for name in sources}
    for name, source in [*sources.items()] * rounds:
        for kind, figures in zip(files, measure_in_process(source, paths), strict=True):
            least = found[name].get(kind, figures)
            found[name][kind] = {key: min(value, least[key]) for key, value in figures.items()}
    for kind in files:
        for name in sources:
            print(f"{kind:38}{name:8}", *found[name][kind].items())
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--files", type=Path, nargs="+", help="measure these once, and print JSON")
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    if arguments.files:
        for name in ("cat-small.jpg", "fig-cutout-alpha.png"):
            measure((SAMPLES / name).read_bytes())  # loads the libraries
        print(json.dumps([measure(path.read_bytes()) for path in arguments.files]))
        return
    sources = {"ours": SOURCE}
    if arguments.before:
        sources["before"] = arguments.before.resolve()
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        found = compare(sources, arguments.rounds, Path(folder))
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
