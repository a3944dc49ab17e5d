"""Read a JPEG.

The file may be baseline or progressive, and grey, RGB, CMYK or YCCK. CMYK values are assumed to be
inverted, with or without Adobe's marker.
"""

import struct
from typing import IO, Final

from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.containers.file_bytes import Data, FileBytes
from photo_pipeline.imaging.containers.jpeg_segments import MARKER_BYTES, count_scans

MAX_SCANS: Final = 500  # Encoders write ten or twenty scans; a forged file can repeat an empty one.
MAX_SCANNED_PIXELS: Final = 8_000_000_000  # Pixels times scans: a few seconds of decoding.


def open_jpeg(source: IO[bytes]) -> JpegImageFile:
    image = JpegImageFile(source)
    start = source.tell()
    check_scans(image, FileBytes(source), start)
    source.seek(start)
    return image


def check_scans(image: JpegImageFile, data: Data, start: int) -> None:
    """Raise UnreadableImageError for too many scans; the first scan's data begins at *start*."""
    limit = min(MAX_SCANS, MAX_SCANNED_PIXELS // max(1, image.width * image.height))
    # If the file is not progressive and its first scan has all colours, the decoder reads no
    # further scans (libjpeg, jdinput.c), so they need not be counted.
    # The header of such a scan has 6 fixed bytes, and 2 bytes for each colour channel.
    header_length = 6 + 2 * len(image.layer)
    full_scan_start = b"\xff\xda" + struct.pack(">HB", header_length, len(image.layer))
    at = max(0, start - MARKER_BYTES - header_length)  # where the marker of such a scan would be
    if "progressive" not in image.info and data[at : at + len(full_scan_start)] == full_scan_start:
        return
    if count_scans(data, start, limit) > limit:
        raise UnreadableImageError(f"The image cannot be read: it has more than {limit} scans.")
