"""Read the header of a JPEG (ITU-T T.81, annex B)."""

import io
import struct
from typing import IO, Final

from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.imaging.containers.blocks import MAX_DISPLAY_BYTES, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.jpeg import EXIF, XMP
from photo_pipeline.imaging.containers.jpeg_segments import (
    APP0,
    APP1,
    PREFIX,
    SEGMENT_HEAD,
    SOI,
    SOS,
    read_segments,
)
from photo_pipeline.imaging.decode.readers.jpeg import check_scans

# The start-of-frame markers. DHT, JPG and DAC lie in the same range, but start no frame.
FRAME_MARKERS: Final = frozenset(range(0xC0, 0xD0)) - {0xC4, 0xC8, 0xCC}
FIRST_VALID_MARKER: Final = 0xC0
WITHOUT_LENGTH: Final = frozenset({0xC8, *range(0xD0, 0xDA), *range(0xF0, 0xFE)})
"""Markers that Pillow reads without a length: restarts, start and end of image, and extensions."""
PILLOW_MARKERS: Final = frozenset(range(1, PREFIX)) - WITHOUT_LENGTH
SIZE: Final = struct.Struct(">HH")  # height and width
SIZE_AT: Final = 5  # in a frame header, after marker, length and precision


class JpegHeader(JpegImageFile):
    """A JPEG that Pillow opens as one pixel, so that only the caller's pixel limit applies."""

    def __init__(self, segments: list[bytes]) -> None:
        header = bytearray(SOI)
        height = width = 0
        for segment in segments:
            start = len(header)
            header += segment
            if segment[1] in FRAME_MARKERS:
                height, width = SIZE.unpack_from(segment, SIZE_AT)
                SIZE.pack_into(header, start + SIZE_AT, min(height, 1), min(width, 1))
        super().__init__(io.BytesIO(header))
        self._size = width, height


def read_jpeg(source: IO[bytes]) -> JpegImageFile:
    """Open a JPEG without pixels, tables, profiles and previews; refuse too many scans."""
    data = FileBytes(source)
    segments, scan_start = _header(data)
    image = JpegHeader(segments)
    check_scans(image, data, scan_start)
    return image


def _header(data: FileBytes) -> tuple[list[bytes], int]:
    """Return the segments that describe the displayed picture, and where the first scan starts."""
    segments: list[bytes] = []
    kept_bytes = len(SOI)
    file_size = len(data)
    for marker, start, end in read_segments(data, _skip_byte, markers=PILLOW_MARKERS):
        if end > file_size:
            break
        at = start - SEGMENT_HEAD
        is_invalid = marker < FIRST_VALID_MARKER  # keep it, so that Pillow refuses the file
        if marker == SOS or is_invalid:
            return [*segments, data[at:end]], end
        if marker == APP1:
            signature = data[start : start + len(XMP)]
            affects_display = signature.startswith((EXIF, XMP))
        else:
            affects_display = marker == APP0 or marker in FRAME_MARKERS
        # The frame header has a higher limit, so that large metadata does not crowd it out.
        limit = MAX_DISPLAY_BYTES * (2 if marker in FRAME_MARKERS else 1)
        if affects_display and kept_bytes < limit:
            segments.append(data[at:end])
            kept_bytes += end - at
    raise BrokenContainerError("no picture")


def _skip_byte(at: int) -> int:
    """Skip stray bytes one read at a time, as Pillow does, so that the same limit refuses them."""
    return at + 1
