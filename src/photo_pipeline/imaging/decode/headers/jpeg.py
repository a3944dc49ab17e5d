"""Read the header of a JPEG (ITU-T T.81, annex B)."""

import io
import struct
from typing import IO, Final

from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.imaging.containers.blocks import MAX_DISPLAY_BYTES, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.jpeg_segments import (
    LENGTH_BYTES,
    MARKER_BYTES,
    PREFIX,
    SOI,
    SOS,
)
from photo_pipeline.imaging.decode.readers.jpeg import check_scans

# The start-of-frame markers. DHT, JPG and DAC lie in the same range, but start no frame.
FRAME_MARKERS: Final = frozenset(range(0xC0, 0xD0)) - {0xC4, 0xC8, 0xCC}
WITHOUT_LENGTH: Final = frozenset({0xC8, *range(0xD0, 0xDA), *range(0xF0, 0xFE)})
"""Markers that Pillow reads without a length: restarts, start and end of image, and extensions."""
APP0, APP1 = 0xE0, 0xE1
DISPLAY_SEGMENTS: Final = (b"Exif\0\0", b"http://ns.adobe.com/xap/1.0/\0")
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
    at = len(SOI)
    file_size = len(data)
    while at + MARKER_BYTES <= file_size:
        marker_and_length = data[at : at + MARKER_BYTES + LENGTH_BYTES]
        prefix, marker = marker_and_length[:MARKER_BYTES]
        if prefix != PREFIX or marker in {0, PREFIX}:  # junk, which readers skip
            at += 1
            continue
        if marker in WITHOUT_LENGTH:
            at += MARKER_BYTES
            continue
        length = int.from_bytes(marker_and_length[MARKER_BYTES:], "big")
        end = at + MARKER_BYTES + length
        if end > file_size:
            break
        is_invalid = marker < min(FRAME_MARKERS)  # keep it, so that Pillow refuses the file
        if marker == SOS or is_invalid:
            return [*segments, data[at:end]], end
        if marker == APP1:
            signature = data[at + 4 : at + 40]  # the first bytes after marker and length
            affects_display = signature.startswith(DISPLAY_SEGMENTS)
        else:
            affects_display = marker == APP0 or marker in FRAME_MARKERS
        # The frame header has a higher limit, so that large metadata does not crowd it out.
        limit = MAX_DISPLAY_BYTES * (2 if marker in FRAME_MARKERS else 1)
        if affects_display and kept_bytes < limit:
            segments.append(data[at:end])
            kept_bytes += end - at
        at = end
    raise BrokenContainerError("no picture")
