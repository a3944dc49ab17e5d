"""Measure ``resize`` and ``watermark`` for each kind of file that people upload.

    python tests/bench/kinds.py [--rounds 5] [--only TEXT] [--before SRC] [--json FILE] [PHOTO...]

libvips makes the same sizes with the same format, quality, chroma, colour profile and sharpening,
but draws no watermark and does not check its result. The implementations take turns, the fastest
round counts, and a row is the mean of its files. Each row has its own process with the environment
of a sandbox, whose peak memory is read before libvips is loaded.

The files are mosaics of the PHOTOs, by default of Debian's wallpapers. Run by ``make bench``.
"""

import argparse
import hashlib
import io
import json
import os
import re
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import partial
from itertools import cycle, product
from pathlib import Path
from statistics import mean
from types import MappingProxyType
from typing import Any, Final, NamedTuple

import numpy as np
from PIL import ExifTags, Image, ImageDraw, ImageOps
from PIL.JpegImagePlugin import JpegImageFile, get_sampling

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.photos import SAMPLES, WALLPAPERS, make_chart
from bench.processes import SOURCE
from photo_pipeline.domain.values.stage import DELIVERY, ORIGINAL, Output, Picture
from photo_pipeline.imaging.containers.webp import is_lossless_webp
from photo_pipeline.imaging.decode.colour import Gamut, changes_colours, fitting_gamut
from photo_pipeline.imaging.decode.header import reopened
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT
from support.pictures import save

ROUNDS: Final = 5
PHOTOS: Final = WALLPAPERS[3:]  # the first three are small, and have little detail
TEXT: Final = "We walked up to the lake on Sunday, 14 km in all, and were back before the rain. "
SCREENSHOT_PHOTO_HEIGHTS: Final = (880, 660, 1170)  # 4:3, 16:9 and square, at the full width
LARGE_SIZES: Final = {24: (6000, 4000), 45: (8256, 5504)}
"""The sizes of cameras by megapixels. The second is decoded at half size for 3840 pixels."""
BLUR: Final = np.outer((1, 2, 1), (1, 2, 1)) / 16
KERNEL_SCALE: Final = 64  # libvips convolves fastest with integers

Parameters = Mapping[str, Any]


class Case(NamedTuple):
    """A row of the table: its files, and the parameters of ``resize`` that are not the default."""

    title: str
    files: Sequence[bytes]
    parameters: Parameters = MappingProxyType({})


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


def make_large_photo(size: tuple[int, int], photos: Sequence[Image.Image]) -> Image.Image:
    """Return a mosaic of *photos*. They are not scaled, so that it has a camera's detail."""
    width, height = size
    lefts = range(0, width, min(photo.width for photo in photos))
    tops = range(0, height, min(photo.height for photo in photos))
    mosaic = Image.new("RGB", size)
    for (top, left), photo in zip(product(tops, lefts), cycle(photos)):
        mosaic.paste(photo, (left, top))
    return mosaic


def default_cases(photos: Sequence[Image.Image]) -> Iterator[Case]:
    phone_photo = make_large_photo((4032, 3024), photos)
    chart = Image.open(io.BytesIO(make_chart((1600, 800))))
    dogs = ImageOps.fit(Image.open(SAMPLES / "dogs-orientation-6.jpg"), (1170, 880))
    screenshots = [
        make_screenshot((1170, 2532), ImageOps.fit(photo, (1170, height)), 44)
        for height, photo in zip(SCREENSHOT_PHOTO_HEIGHTS, cycle(photos))
    ]
    yield Case("JPEG, 12 megapixels", [save(phone_photo, "JPEG", quality=92)])
    yield Case("The same, progressive", [save(phone_photo, "JPEG", quality=92, progressive=True)])
    yield Case("The same as PNG", [save(phone_photo, "PNG", compress_level=1)])
    yield Case("WebP, 3 megapixels", [save(phone_photo.reduce(2), "WEBP")])
    yield Case("Screenshot of a web page", [make_screenshot((2560, 1440), chart, 28)])
    yield Case("Screenshot of a phone, with a photo", screenshots)
    yield Case("Screenshot that is too large as WebP", [make_screenshot((1170, 2532), dogs, 44)])
    yield Case("Cut-out with transparency", [(SAMPLES / "fig-cutout-alpha.png").read_bytes()])


def portfolio_cases(photos: Sequence[Image.Image]) -> Iterator[Case]:
    from bench.preset_costs import GUIDE  # noqa: PLC0415  # its imports would count as memory

    exif = Image.Exif()
    exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.ExposureTime] = 0.01
    export = partial(save, format_="JPEG", quality=92, exif=exif)
    files = {name: export(make_large_photo(size, photos)) for name, size in LARGE_SIZES.items()}
    for megapixels, data in files.items():
        yield Case(f"`portfolio`, {megapixels} megapixels", [data], GUIDE)
    yield Case("`portfolio`, 45 megapixels, `delivery`", [files[45]], GUIDE | {"delivery": True})


def run_stage(name: str, known: Mapping[str, bytes], **preset: Any) -> Output:
    stage = load(name)
    parameters = stage.parameters(**preset)
    return stage.transform({each: known[each] for each in stage.reads(parameters)}, parameters)


def vips_suffix(picture: Picture, quality: int, gamut: Gamut) -> str:
    """Return the format and the options of *picture* in the notation of libvips."""
    keep = "keep=icc" if gamut.profile else "keep=none"
    if picture.format == "png":
        return f".png[compression=2,{keep}]"
    if is_lossless_webp(picture.data):
        return f".webp[lossless,Q=20,effort=2,{keep}]"
    if picture.format == "webp":
        return f".webp[Q={quality},effort=2,{keep}]"
    is_subsampled = get_sampling(JpegImageFile(io.BytesIO(picture.data))) != 0
    return f".jpg[Q={quality},subsample-mode={'on' if is_subsampled else 'off'},{keep}]"


def vips_sharpened(image: Any, strength: float) -> Any:
    """Apply our unsharp mask as one convolution, which is much faster than libvips's own."""
    import pyvips  # noqa: PLC0415

    kernel = -strength * BLUR
    kernel[1, 1] += 1 + strength
    weights = np.rint(kernel * KERNEL_SCALE)
    mask = pyvips.Image.new_from_array(weights.tolist(), scale=weights.sum())
    return image.conv(mask, precision="integer")


def vips_resizer(data: bytes, pictures: Sequence[Picture], preset: Parameters) -> Callable[[], int]:
    """Return a function that makes renditions like *pictures* in a cascade, and counts bytes."""
    import pyvips  # noqa: PLC0415  # an optional dependency that starts threads

    pyvips.cache_set_max(0)
    header = reopened(data)
    profile = header.info.get("icc_profile")
    gamut = fitting_gamut(profile, "RGB") if preset.get("wide_gamut") else Gamut.SRGB
    conversion = {}
    if profile and changes_colours(profile, "RGB", gamut):
        conversion = {"output_profile": gamut.name.lower()}
    distinct = {picture.data: picture for picture in pictures}
    suffixes = {
        max(picture.width, picture.height): vips_suffix(picture, preset.get("quality", 82), gamut)
        for picture in distinct.values()
    }

    def resize() -> int:
        image = None
        total = 0
        for side in sorted(suffixes, reverse=True):
            if image is None:
                image = pyvips.Image.thumbnail_buffer(data, side, height=side, **conversion)
            else:
                image = image.thumbnail_image(side, height=side)
            image = image.copy_memory()
            strength = preset.get("sharpen", 0) * (1 - (side / max(header.size)) ** 2)
            encoded = vips_sharpened(image, strength) if strength else image
            total += len(encoded.write_to_buffer(suffixes[side]))
        return total

    return resize


def timed[T](work: Callable[[], T]) -> tuple[float, T]:
    """Return the CPU milliseconds of *work*, and its result."""
    start = time.process_time()
    result = work()
    return round((time.process_time() - start) * 1000, 1), result


def peak_mb() -> float:
    """Return this process's peak memory. ``getrusage`` would include that of its parent."""
    (kib,) = re.findall(r"VmHWM:\s*(\d+)", Path("/proc/self/status").read_text(encoding="ascii"))
    return round(int(kib) * 1024 / 1e6)


def measure_file(data: bytes, preset: Parameters, rounds: int) -> dict[str, float]:
    resize = partial(run_stage, "resize", {ORIGINAL: data}, **preset)
    pictures = [picture for picture in resize().pictures if picture.name != DELIVERY]
    renditions = {picture.name: picture.data for picture in pictures}
    libvips = vips_resizer(data, pictures, preset)
    ways: dict[str, Callable[[], object]] = {
        "resize_ms": resize,
        "watermark_ms": partial(run_stage, "watermark", renditions),
        "libvips_ms": libvips,
    }
    figures: dict[str, float] = {"bytes": sum(map(len, set(renditions.values())))}
    for name, work in [*ways.items()] * rounds:
        milliseconds, result = timed(work)
        figures[name] = min(milliseconds, figures.get(name, milliseconds))
        if isinstance(result, int):
            figures["libvips_bytes"] = result
    return figures


def measure(paths: Sequence[Path], preset: Parameters, rounds: int) -> dict[str, Any]:
    """Return the figures of one row. ``digest`` shows whether two checkouts have equal results."""
    digest = hashlib.sha256()
    for path in paths:
        for picture in run_stage("resize", {ORIGINAL: path.read_bytes()}, **preset).pictures:
            digest.update(picture.data)
    memory = peak_mb()
    files = [measure_file(path.read_bytes(), preset, rounds) for path in paths]
    means = {name: round(mean(figures[name] for figures in files), 1) for name in files[0]}
    return means | {"peak_mb": memory, "digest": digest.hexdigest()[:8]}


def measure_in_process(source: Path, case: Case, rounds: int) -> dict[str, Any]:
    """Measure the checkout *source* in a process with the environment of a sandbox."""
    environment = {**CHILD_ENVIRONMENT, "PYTHONPATH": str(source), "VIPS_CONCURRENCY": "1"}
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        paths = [Path(folder, str(number)) for number in range(len(case.files))]
        for path, data in zip(paths, case.files, strict=True):
            path.write_bytes(data)
        options = ["--rounds", str(rounds), "--preset", json.dumps(dict(case.parameters))]
        command = [sys.executable, __file__, *options, *map(str, paths)]
        return dict(json.loads(subprocess.check_output(command, env=os.environ | environment)))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("files", nargs="*", type=Path, default=PHOTOS, help="real photos")
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--only", default="", help="measure the rows whose title has this text")
    parser.add_argument("--preset", help="measure only the files, with these parameters as JSON")
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    if arguments.preset:
        print(json.dumps(measure(arguments.files, json.loads(arguments.preset), arguments.rounds)))
        return
    sources = {"ours": SOURCE}
    if arguments.before:
        sources["before"] = arguments.before.resolve()
    photos = [Image.open(path).convert("RGB") for path in arguments.files]
    found: dict[str, Any] = {name: {} for name in sources}
    for case in (*default_cases(photos), *portfolio_cases(photos)):
        if arguments.only not in case.title:
            continue
        for name, source in sources.items():
            figures = found[name][case.title] = measure_in_process(source, case, arguments.rounds)
            ratio = figures["resize_ms"] / figures["libvips_ms"]
            print(f"{case.title:42}{name:8}{ratio:5.2f}", *figures.items(), flush=True)
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
