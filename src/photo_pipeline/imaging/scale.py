"""Compute sizes, and resample pictures.

cykooz.resizer has no wheel for ARM Linux, so Pillow resamples there. The faster libraries with such
wheels give other pictures: pic-scale brightens them on ARM, and OpenCV's LANCZOS aliases.
"""

from functools import cache
from typing import Final

from PIL import Image

from photo_pipeline.domain.presets.rendition import scaled

try:
    import cykooz_resizer as simd
except ModuleNotFoundError:
    simd = None

Region = tuple[float, float, float, float]
"""Left, top, right and bottom, in pixels or in fractions of the picture."""

LARGE_BYTES: Final = 32 << 20
"""From this size on, the resampler's buffer is split into bands, or else its allocation tested."""
BAND_ROWS: Final = 256  # Each band computes the filter's weights again, which takes a millisecond.

REDUCING_GAP: Final = 3.0
"""When shrinking by more than six, Pillow first averages whole pixels, and leaves a factor of three
to six to LANCZOS. That takes a third of the time, and Pillow calls the result indistinguishable."""

# Renditions use LANCZOS: a cubic filter lowers the SSIMULACRA2 score of small ones by 1 or more.
LANCZOS: Final = Image.Resampling.LANCZOS
BILINEAR: Final = Image.Resampling.BILINEAR
BICUBIC: Final = Image.Resampling.BICUBIC
FILTERS: Final = simd and {
    LANCZOS: simd.FilterType.lanczos3,
    BILINEAR: simd.FilterType.bilinear,
    BICUBIC: simd.FilterType.catmull_rom,
}

VECTORISED: Final = frozenset({"L", "RGB", "RGBA", "CMYK"})
"""Modes that the SIMD resampler supports. It takes a quarter of Pillow's time, and differs from it
by 0.15 levels on average. It computes with integers, so all instruction sets give one result."""


def fit(size: tuple[int, int], longest: int) -> tuple[int, int]:
    """Reduce *size* so that its longest side is *longest* at most, keeping the aspect ratio.

    The other side is rounded half up, and is at least 1 px.
    """
    side = max(size)
    return size if side <= longest else scaled(size, longest, side)


def shrink(
    image: Image.Image,
    size: tuple[int, int],
    region: Region | None = None,
    by: Image.Resampling = LANCZOS,
) -> Image.Image:
    """Resample *region* of *image* (default: all of it) to *size*.

    Returns *image* itself if there is nothing to do. *by* may also be BILINEAR or BICUBIC, which
    are softer: some models were trained with such pictures. Colours are premultiplied with alpha,
    so that transparent pixels do not bleed into their neighbours. Raises MemoryError.
    """
    left, top, right, bottom = region or (0, 0, *image.size)
    keeps_scale = (right - left, bottom - top) == size
    starts_at_pixel = left == int(left) and top == int(top)
    if keeps_scale and starts_at_pixel:
        if image.size == size:
            return image
        return image.crop((int(left), int(top), int(right), int(bottom)))
    if image.mode not in VECTORISED:
        return image.resize(size, by, (left, top, right, bottom), REDUCING_GAP)
    if simd is None:
        # Without REDUCING_GAP, so that hashes and models get nearly the same pixels everywhere.
        resized = image.resize(size, by, (left, top, right, bottom))
        resized.info = {}  # the SIMD resampler copies no metadata either
        return resized
    region = left, top, right, bottom
    if image.mode != "RGBA" and _buffer_bytes(image, size) >= LARGE_BYTES:
        return _resampled_in_bands(image, size, region, by)
    return _resampled(image, size, region, by)


def _resampled(
    image: Image.Image, size: tuple[int, int], region: Region, by: Image.Resampling
) -> Image.Image:
    left, top, right, bottom = region
    crop_box = simd.CropBox(left, top, right - left, bottom - top)
    algorithm = simd.ResizeAlg.convolution(FILTERS[by])
    _check_memory(image, size)
    resized = Image.new(image.mode, size, None)
    _resizer().resize_pil(image, resized, simd.ResizeOptions(algorithm, crop_box=crop_box))
    return resized


def _resampled_in_bands(
    image: Image.Image, size: tuple[int, int], region: Region, by: Image.Resampling
) -> Image.Image:
    """Resample with a small buffer. The filter reads beyond each band, so there are no seams.

    This does not suit RGBA, because the resampler premultiplies the whole picture in each call.
    """
    left, top, right, bottom = region
    width, height = size
    scale = (bottom - top) / height
    resized = Image.new(image.mode, size, None)
    for first in range(0, height, BAND_ROWS):
        end = min(first + BAND_ROWS, height)
        band = left, top + first * scale, right, min(top + end * scale, bottom)
        resized.paste(_resampled(image, (width, end - first), band, by), (0, first))
    return resized


def larger(image: Image.Image, longest: int) -> Image.Image:
    side = max(image.size)
    if side >= longest:
        return image
    return image.resize(scaled(image.size, longest, side), Image.Resampling.BICUBIC)


def release_buffers() -> None:
    """Free the resampler's buffers, which stay as large as its largest picture."""
    _resizer.cache_clear()


def _check_memory(image: Image.Image, size: tuple[int, int]) -> None:
    """Raise MemoryError if memory is short: the resampler would abort the process."""
    needed = _buffer_bytes(image, size)
    if needed >= LARGE_BYTES:
        bytes(needed)  # a trial allocation


def _buffer_bytes(image: Image.Image, size: tuple[int, int]) -> int:
    """Return the size of the resampler's intermediate pictures. It scales the columns first."""
    premultiplied = image.width * image.height if image.mode == "RGBA" else 0
    _, new_height = size
    return 4 * (image.width * new_height + premultiplied)


@cache
def _resizer() -> simd.Resizer:
    return simd.Resizer()
