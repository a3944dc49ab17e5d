"""Encode pictures: equal pixels give equal bytes, with no metadata but the fields to keep."""

import io
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from copy import replace
from functools import cache
from types import MappingProxyType
from typing import Any, Final

from PIL import Image, ImageFile
from PIL.JpegImagePlugin import JpegImageFile, get_sampling

from photo_pipeline.domain.presets.encoding import AUTO, MAX_EFFORT, MAX_QUALITY, QUALITY, Encoding
from photo_pipeline.domain.presets.quality import SourceQuality
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.imaging import modes
from photo_pipeline.imaging.containers.png import has_palette
from photo_pipeline.imaging.containers.webp import is_lossless_webp
from photo_pipeline.imaging.decode.animation import Frames
from photo_pipeline.imaging.decode.colour import Gamut
from photo_pipeline.imaging.decode.header import only_our_errors
from photo_pipeline.imaging.decode.out_of_memory import raise_if_out_of_memory
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.imaging.metadata.file_metadata import save_options

MIN_QUALITY: Final = 60
"""The minimum JPEG quality: below it, blocks become visible in a photograph that had none."""
JPEG_EXCESS: Final = {"jpeg": 1.0, "webp": 1.2, "avif": 1.7}
"""How many times larger a JPEG is than each format, for a photograph that is re-encoded."""

OPTIMIZED_JPEG: Final = 5
"""Effort from which Huffman tables are optimized: 4 % fewer bytes in twice the time."""
STANDARD_HUFFMAN: Final = bytes.fromhex("0002010303020403050504040000017d")
"""The code lengths of a table that every JPEG has unless it is optimized (ITU-T T.81, K.3.3.2)."""
PNG_LEVEL: Final = 2
"""Compared with zlib's default 6: a fifth of the time, a fifth more bytes (photo with alpha)."""
WEBP_METHOD: Final = 2  # Compared with libwebp's default 4: 40 % of the time, 3 % more bytes.
MAX_WEBP_METHOD: Final = 6
AVIF_SPEED: Final = 9
"""Compared with libavif's default 6: a sixth of the time, a tenth more bytes. Even speed 8 takes
three to four times as long."""
MAX_AVIF_SPEED: Final = 10
LOSSLESS_EFFORT: Final = 20  # Compared with the default 75: a third of the time, 2 % more bytes.
JPEG_BYTES: Final = 6
"""Bytes per pixel of the largest JPEG (noise at the highest quality), with a margin."""


class ExactEncoding(Encoding, frozen=True):
    """How to write graphics: WebP is lossless, PNG has a palette if its colours fit into one.

    Presets cannot ask for it.
    """


def written_format(encoding: Encoding, image: Image.Image) -> str:
    if encoding.format != AUTO:
        return encoding.format
    fits = max(image.size) <= FORMATS["jpeg"].max_side
    return "jpeg" if fits and not modes.is_transparent(image) else "png"


def like(source: bytes, encoding: Encoding, quality: SourceQuality | None = None) -> Encoding:
    """Complete *encoding* with the format and the *quality* of the file *source*.

    If *encoding* has no settings at all, it also inherits from *source*: quality, chroma, effort
    and progressive mode of a JPEG, losslessness of a WebP, or the palette of a PNG.
    """
    source_format = sniff(source[:HEAD_BYTES])
    if source_format not in WRITTEN:
        return encoding
    format_ = source_format if encoding.format == AUTO else encoding.format
    settings: dict[str, Any] = {}
    if encoding == Encoding() and format_ == "jpeg":
        settings = _jpeg_settings(source)
    elif encoding == Encoding() and (is_lossless_webp(source) or has_palette(source)):
        return ExactEncoding.model_validate({"format": format_})
    elif quality and encoding.quality is None:
        settings = {"quality": quality.in_format(format_, source_format)}
    return encoding.model_copy(update={"format": format_, **settings})


def with_background_in[E: Encoding](gamut: Gamut, encoding: E) -> E:
    """Convert the background of *encoding*, which presets give in sRGB, to *gamut*."""
    return encoding.model_copy(update={"background": gamut.from_srgb(encoding.background)})


def _jpeg_settings(source: bytes) -> dict[str, Any]:
    with only_our_errors():
        image = JpegImageFile(io.BytesIO(source))
    return {
        "quality": _qualities().get(_first_table(image)),
        "chroma": "4:4:4" if get_sampling(image) == 0 else "4:2:0",
        "progressive": "progressive" in image.info,
        "effort": None if STANDARD_HUFFMAN in source else OPTIMIZED_JPEG,
    }


def no_better_than[E: Encoding](source: bytes, encoding: E, image: Image.Image) -> E:
    """Cap the quality of *encoding* at that of the file *source*, unless a quality is set.

    *image* is a photograph with the pixels of *source*. A higher quality would only make the
    rendition larger than the upload.
    """
    if encoding.quality is not None or encoding.format == "png":
        return encoding
    format_ = written_format(encoding, image)
    if format_ == "png":
        format_ = "webp"  # ``encode_photo`` writes a transparent photograph as WebP
    if format_ == "jpeg" and sniff(source[:HEAD_BYTES]) == "jpeg":
        quality = _quality_of_jpeg(source)
    elif max(image.size) <= FORMATS["jpeg"].max_side:
        quality = _quality_by_size(len(source), image, format_)
    else:
        return encoding
    return encoding.model_copy(update={"quality": min(quality, QUALITY[format_])})


def _quality_of_jpeg(source: bytes) -> int:
    """Return the quality at which the encoder is about as coarse as the JPEG *source*."""
    with only_our_errors():
        coarseness = sum(_first_table(JpegImageFile(io.BytesIO(source))))
    closest_table = min(_qualities(), key=lambda table: abs(sum(table) - coarseness))
    return _qualities()[closest_table]


def _quality_by_size(size: int, image: Image.Image, format_: str) -> int:
    """Return the quality at which *image* has about *size* bytes, but no visible faults.

    A trial JPEG is quick to encode, and predicts the size in any format.
    """
    jpeg = encode("", image, Encoding(format="jpeg"))
    size_ratio = len(jpeg.data) / size / JPEG_EXCESS[format_]  # predicted size to wanted size
    # A JPEG's quantization steps are proportional to 100 - quality, and its size is roughly
    # proportional to 1 / sqrt(step).
    step = (100 - QUALITY["jpeg"]) * size_ratio**2
    jpeg_quality = max(MIN_QUALITY, 100 - step)
    return round(jpeg_quality * QUALITY[format_] / QUALITY["jpeg"])


def _first_table(image: JpegImageFile) -> tuple[int, ...]:
    """Return the first component's quantization table, which need not be table 0."""
    _, _, _, table_id = image.layer[0]
    return tuple(image.quantization[table_id])


@cache
def _qualities() -> Mapping[tuple[int, ...], int]:
    """Return quantization table → quality, for every quality of the encoder."""
    qualities = {}
    for quality in range(1, MAX_QUALITY + 1):
        out = io.BytesIO()
        Image.new("L", (1, 1)).save(out, "JPEG", quality=quality)
        out.seek(0)
        qualities[_first_table(JpegImageFile(out))] = quality
    return qualities


Fields = Mapping[str, str]
"""Metadata to write, by the names in ``FIELDS`` of ``domain/values/texts/fields.py``."""
NO_FIELDS: Final[Fields] = MappingProxyType({})


def encode(
    name: str,
    image: Image.Image,
    encoding: Encoding,
    fields: Fields = NO_FIELDS,
    gamut: Gamut = Gamut.SRGB,
    *,
    dpi: int | None = None,
) -> Picture:
    """Encode *image* (RGB or RGBA) as the picture *name*.

    The pixels and the background are in *gamut*. Writes *fields* as EXIF and XMP, but no other
    metadata, and no colour profile for sRGB. Clears the colours of fully transparent pixels.
    A JPEG or PNG gets the print resolution *dpi*.
    """
    format_ = written_format(encoding, image)
    if format_ == "jpeg":
        image = flat(image, encoding.background)
    options = _OPTIONS[format_](encoding) | save_options(format_, fields)
    if dpi:
        options["dpi"] = dpi, dpi
    image = modes.without_hidden_colours(image)
    if format_ == "png" and isinstance(encoding, ExactEncoding):
        image = modes.with_palette(image)
    return _saved(name, image, format_, options, gamut)


def no_larger_than(
    source: bytes,
    picture: Picture,
    image: Image.Image,
    encoding: Encoding,
    fields: Fields,
    gamut: Gamut = Gamut.SRGB,
) -> Picture:
    """Encode *image* again if its *picture* is larger than the JPEG *source* with the same pixels.

    Messengers and optimizers compress harder than our fast defaults. A preset's quality is kept.
    """
    may_change = encoding.quality is None and encoding.format in (AUTO, "jpeg")
    if len(picture.data) <= len(source) or not may_change or sniff(source[:HEAD_BYTES]) != "jpeg":
        return picture
    settings = encoding.model_dump(include={"progressive", "chroma"})
    if encoding.format == AUTO and _jpeg_settings(source)["chroma"] == "4:4:4":
        settings["chroma"] = "4:4:4"
    for trial in _stronger_compressions(_quality_of_jpeg(source)):
        trial_encoding = Encoding.model_validate({"format": "jpeg"} | settings | trial)
        trial_picture = encode(picture.name, image, trial_encoding, fields, gamut)
        if len(trial_picture.data) <= len(source):
            return trial_picture
    return picture


def _stronger_compressions(source_quality: int) -> list[dict[str, int]]:
    """Return the JPEG settings to try for a smaller file, from the mildest to the strongest."""
    quality = min(source_quality, QUALITY["jpeg"])
    if quality == source_quality:  # the same pixels in fewer bytes
        baseline = {"quality": quality, "effort": OPTIMIZED_JPEG}
    else:  # the pixels change anyway, so keep the fast encoding
        baseline = {"quality": quality - 2}
    progressive = [{"quality": max(1, quality - less), "progressive": True} for less in (0, 2, 6)]
    return [baseline, *progressive]


def encode_animation(
    name: str,
    frames: Frames,
    encoding: Encoding,
    fields: Fields = NO_FIELDS,
    gamut: Gamut = Gamut.SRGB,
) -> Picture:
    """Encode *frames* as an animated WebP; ignores the format and chroma of *encoding*."""
    first, *others = map(modes.without_hidden_colours, frames.images)
    options = _OPTIONS["webp"](encoding) | {
        "save_all": True,
        "append_images": others,
        "duration": list(frames.durations_ms),
        "loop": frames.loop,
        "minimize_size": False,
    }
    picture = _saved(name, first, "webp", options | save_options("webp", fields), gamut)
    return replace(picture, moving=True)


def flat(image: Image.Image, background: str) -> Image.Image:
    """Convert *image* to RGB, with *background* behind transparent pixels."""
    return modes.on_background(image, background)


def _saved(
    name: str, image: Image.Image, format_: str, options: dict[str, Any], gamut: Gamut
) -> Picture:
    out = io.BytesIO()
    with _larger_buffer(image, options):
        # Pass the profile even if it is None, or Pillow would copy it from ``image.info``.
        image.save(out, FORMATS[format_].pillow, icc_profile=gamut.profile, **options)
    if format_ == "webp":  # without memory, the lossless encoder may return a truncated file
        raise_if_out_of_memory()
    return Picture(
        name=name, data=out.getvalue(), width=image.width, height=image.height, format=format_
    )


@contextmanager
def _larger_buffer(image: Image.Image, options: Mapping[str, Any]) -> Iterator[None]:
    """Let Pillow reserve enough memory for a progressive or optimized JPEG of *image*.

    Pillow writes such a file in one piece, and reserves one byte per pixel, which is too little for
    noise and fine patterns. Memory that the file does not fill is never touched.
    """
    usual = ImageFile.MAXBLOCK
    if options.get("progressive") or options.get("optimize"):
        ImageFile.MAXBLOCK = max(usual, JPEG_BYTES * image.width * image.height)
    try:
        yield
    finally:
        ImageFile.MAXBLOCK = usual


# Some options below are None, so that Pillow does not copy their values from ``image.info``.


def _jpeg(encoding: Encoding) -> dict[str, Any]:
    return {
        "quality": encoding.quality or QUALITY["jpeg"],
        "subsampling": encoding.chroma,
        "optimize": (encoding.effort or 0) >= OPTIMIZED_JPEG,
        "progressive": encoding.progressive,
        "comment": None,
        # Restart markers cost 0.3 % more bytes, and let decode/jpeg/strips.py decode single rows
        # of blocks. That does not work in a progressive JPEG.
        "restart_marker_rows": 0 if encoding.progressive else 1,
    }


def _png(encoding: Encoding) -> dict[str, Any]:
    level = PNG_LEVEL if encoding.effort is None else encoding.effort
    return {"compress_level": level, "transparency": None}


def _webp(encoding: Encoding) -> dict[str, Any]:
    method = WEBP_METHOD
    if encoding.effort is not None:
        method = round(encoding.effort * MAX_WEBP_METHOD / MAX_EFFORT)
    lossless = isinstance(encoding, ExactEncoding)
    quality = encoding.quality or QUALITY["webp"]
    if lossless:  # libwebp then reads the quality as effort
        quality = LOSSLESS_EFFORT
        if encoding.effort is not None:
            quality = round(encoding.effort * 100 / MAX_EFFORT)
    return {"lossless": lossless, "quality": quality, "method": method}


def _avif(encoding: Encoding) -> dict[str, Any]:
    speed = AVIF_SPEED if encoding.effort is None else MAX_AVIF_SPEED - encoding.effort
    return {
        "quality": encoding.quality or QUALITY["avif"],
        "speed": speed,
        "subsampling": encoding.chroma,
        "max_threads": 1,  # one core for each photo: other photos use the others
        "autotiling": False,  # tiles only help several threads, and cost 1 % more bytes
    }


_OPTIONS: Final[dict[str, Callable[[Encoding], dict[str, Any]]]] = {
    "jpeg": _jpeg,
    "png": _png,
    "webp": _webp,
    "avif": _avif,
}
WRITTEN: Final = tuple(_OPTIONS)  # The formats that can be encoded.
