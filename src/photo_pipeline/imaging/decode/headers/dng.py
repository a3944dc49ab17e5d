"""Read the header of a DNG (Digital Negative 1.7): a TIFF with sensor data and previews."""

from contextlib import suppress
from dataclasses import dataclass
from typing import IO, Final

from PIL import ExifTags
from PIL import TiffImagePlugin as tiff  # noqa: N813

from photo_pipeline.errors import UnsupportedFormatError
from photo_pipeline.imaging.containers.blocks import DAMAGE, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.tiff import REDUCED, SUBFILE_TYPE
from photo_pipeline.imaging.decode.headers.tiff import Directories, Tags
from photo_pipeline.imaging.decode.headers.without_pixels import WithoutPixels
from photo_pipeline.imaging.decode.orientation import UPRIGHT
from photo_pipeline.imaging.decode.pixel_shape import MAX_RATIO, MIN_RATIO
from photo_pipeline.imaging.decode.readers.tiff import DNG_VERSION, SENSOR_DATA

ORIENTATION: Final = ExifTags.Base.Orientation
SCALE: Final = 0xC61E
CROP_ORIGIN: Final = 0xC61F
CROP_SIZE: Final = 0xC620
ACTIVE_AREA: Final = 0xC68D
OPCODES: Final = 0xC741  # OpcodeList2: corrections of the linear values, before demosaicing
PIXEL_DATA: Final = (
    (tiff.STRIPOFFSETS, tiff.STRIPBYTECOUNTS),
    (tiff.TILEOFFSETS, tiff.TILEBYTECOUNTS),
    (ExifTags.Base.JpegIFOffset, ExifTags.Base.JpegIFByteCount),
)
KEPT: Final = frozenset(
    {
        *(SUBFILE_TYPE, DNG_VERSION, ORIENTATION, tiff.SUBIFD, tiff.ICCPROFILE),
        *(tiff.IMAGEWIDTH, tiff.IMAGELENGTH, tiff.COMPRESSION, tiff.PHOTOMETRIC_INTERPRETATION),
        *(SCALE, CROP_ORIGIN, CROP_SIZE, ACTIVE_AREA, OPCODES),
        *(tag for pair in PIXEL_DATA for tag in pair),
    }
)
MAX_PAGES: Final = 20  # An iPhone writes up to six pages: preview, sensor data and masks.
MASKS: Final = frozenset({4, 51177, 52527})
"""Photometric interpretations of transparency, depth and semantic masks."""
JPEG: Final = frozenset({6, 7})  # the compressions of old-style and new-style JPEG
DECODABLE: Final = frozenset({1, 7, 8, 34892})
"""Compressions that LibRaw reads: none, lossless JPEG, deflate and lossy JPEG."""
JPEG_XL: Final = 52546
_MAIN_PICTURE: Final = 0  # a value of SUBFILE_TYPE


class DngPage:
    """One picture of the file, whose directory is at the offset ``at``."""

    def __init__(self, directories: Directories, at: int, tags: Tags) -> None:
        self._directories = directories
        self.at = at
        self.tags = tags
        self.size = self.number(tiff.IMAGEWIDTH), self.number(tiff.IMAGELENGTH)
        self.compression = self.number(tiff.COMPRESSION, 1)
        self.is_mask = self.number(tiff.PHOTOMETRIC_INTERPRETATION) in MASKS
        self.is_raw = self.number(tiff.PHOTOMETRIC_INTERPRETATION) in SENSOR_DATA

    def numbers(self, tag: int) -> list[float]:
        return self._directories.numbers(self.tags, tag)

    def number(self, tag: int, default: int = 0) -> int:
        """Return the first value of *tag*."""
        return int(next(iter(self.numbers(tag)), default))

    def value(self, tag: int) -> bytes:
        """Return the raw bytes of *tag*."""
        return self.tags[tag].value if tag in self.tags else b""

    def spans(self) -> list[slice]:
        """Return where the strips or tiles are in the file."""
        return [
            slice(int(start), int(start + length))
            for starts, lengths in PIXEL_DATA
            for start, length in zip(self.numbers(starts), self.numbers(lengths), strict=False)
        ]

    def jpeg_span(self) -> slice | None:
        """Return where the preview is, if it is a JPEG file of its own."""
        spans = self.spans()
        return spans[0] if self.compression in JPEG and len(spans) == 1 else None


@dataclass(frozen=True, slots=True, kw_only=True)
class Negative:
    """What a DNG contains.

    ``crop`` is the photo's part of ``sensor`` (left, top, right, bottom). ``size`` is the photo's
    size with square pixels, before ``orientation``. ``rendered`` is the JPEG preview of this size,
    if any. ``has_more`` is true if there are further pictures of sensor data.
    """

    sensor: DngPage
    crop: tuple[int, int, int, int]
    size: tuple[int, int]
    orientation: int
    previews: list[DngPage]
    rendered: DngPage | None
    has_more: bool


def is_dng(source: IO[bytes]) -> bool:
    """Return whether a TIFF is a DNG. The version tag is not enough, because exports copy it."""
    with suppress(*DAMAGE):
        directories = Directories(FileBytes(source), KEPT)
        tags, _ = directories.read(directories.first)
        first = DngPage(directories, directories.first, tags)
        is_preview = first.number(SUBFILE_TYPE) & REDUCED and tiff.SUBIFD in first.tags
        return DNG_VERSION in first.tags and bool(first.is_raw or is_preview)
    return False


def read_dng(source: IO[bytes]) -> WithoutPixels:
    """Open a DNG without its pixels; raise the errors of ``read_negative``."""
    negative = read_negative(source)
    image = WithoutPixels(negative.size)
    image.set_orientation(negative.orientation)
    return image


def read_negative(source: IO[bytes]) -> Negative:
    """Read the directories of a DNG.

    Raises one of the errors in DAMAGE for a damaged or truncated file. Raises
    UnsupportedFormatError if neither the sensor data nor a full-size preview can be decoded.
    """
    data = FileBytes(source)
    pages = _pages(data)
    raws = [page for page in pages if page.is_raw]
    sensor = next((page for page in raws if page.number(SUBFILE_TYPE) == _MAIN_PICTURE), None)
    if sensor is None or any(span.stop > len(data) for page in pages for span in page.spans()):
        raise BrokenContainerError("pixels are missing")
    crop = _crop(sensor)
    left, top, right, bottom = crop
    size = _square_size(sensor, right - left, bottom - top)
    previews = [page for page in pages if not page.is_raw and not page.is_mask]
    rendered = next((page for page in previews if page.size == size and page.jpeg_span()), None)
    if rendered is None and sensor.compression not in DECODABLE:
        name = "JPEG XL" if sensor.compression == JPEG_XL else sensor.compression
        raise UnsupportedFormatError(
            f"DNG with compression {name} and without a full-size JPEG preview is not supported."
        )
    return Negative(
        sensor=sensor,
        crop=crop,
        size=size,
        orientation=pages[0].number(ORIENTATION, UPRIGHT),
        previews=previews,
        rendered=rendered,
        has_more=len(raws) > 1,
    )


def _pages(data: FileBytes) -> list[DngPage]:
    directories = Directories(data, KEPT)
    offsets = [directories.first]
    pages = []
    for at in offsets:  # the loop appends the offsets that it finds
        tags, following = directories.read(at)
        page = DngPage(directories, at, tags)
        pages.append(page)
        linked = {*map(int, page.numbers(tiff.SUBIFD)), following}
        offsets += sorted(linked - {0, *offsets})  # 0 means "no further directory"
        if len(offsets) > MAX_PAGES:
            raise BrokenContainerError("too many pictures")
    return pages


def _crop(sensor: DngPage) -> tuple[int, int, int, int]:
    """Return the default crop, whose origin is relative to the active area."""
    width, height = sensor.size
    active_area = sensor.numbers(ACTIVE_AREA) or (0, 0, height, width)
    active_top, active_left, active_bottom, active_right = active_area
    x, y = sensor.numbers(CROP_ORIGIN) or (0, 0)
    crop_width, crop_height = sensor.numbers(CROP_SIZE) or sensor.size
    left = round(active_left + x)
    top = round(active_top + y)
    right = min(left + crop_width, active_right, width)
    bottom = min(top + crop_height, active_bottom, height)
    if round(right) <= left or round(bottom) <= top:
        raise BrokenContainerError("the picture has no size")
    return left, top, round(right), round(bottom)


def _square_size(sensor: DngPage, width: int, height: int) -> tuple[int, int]:
    """Return the size after stretching one side so that the sensor's pixels become square."""
    x_scale, y_scale = sensor.numbers(SCALE) or (1, 1)
    ratio = x_scale / y_scale if x_scale and y_scale else 1
    if not MIN_RATIO <= max(ratio, 1 / ratio) <= MAX_RATIO:  # square already, or implausible
        return width, height
    return round(width * max(1, ratio)), round(height * max(1, 1 / ratio))
