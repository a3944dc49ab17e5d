"""Detect truncated JPEGs.

At the end marker, libjpeg fills missing pixels with flat blocks, and Pillow drops its warning.
Without an end marker, libjpeg waits for more data unless it has every pixel. So ``hold_back_end``
removes the marker before decoding. This costs nothing, and works for nearly all photos.

For the rest, ``is_whole`` appends different bytes, which change the result only if data is missing.

Neither method works with arithmetic coding: its decoder cannot wait, and encoders drop zeros at the
end. Such a file counts as whole if it has its end marker.

The decoder also gets a value for every pixel if whole scans are missing, or if a broken copy has
zeros in place of its end. ``is_broken_off`` finds these files.
"""

import io
from collections.abc import Iterator
from typing import Final

from PIL import Image, ImageChops
from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.imaging.containers.jpeg_segments import EOI, SOS, head, lenient_segments
from photo_pipeline.imaging.decode.header import reopened

ARITHMETIC: Final = frozenset({0xC9, 0xCA})  # Frame markers of arithmetic coding (table B.1).

FILLERS: Final = (b"", b"\x55" * 512, b"\xb2\x4d" * 256)
"""Bytes to append: they decode to various coefficients, and contain no marker. 512 bytes make only
a few blocks, so they cannot complete a truncated picture by chance."""
FASTEST_SCALE: Final = 8  # 1/8 of the full size
READ_AHEAD_PADDING: Final = b"\xfe" * 8
"""Replaces the end marker, because libjpeg reads a little ahead of the last pixel. These bits start
the longest Huffman codes, so they are hardly ever enough to pass for a missing block."""

FLAT_CORNER: Final = (64, 16)
"""Width and height of the bottom right corner, at full size. This corner is flat if libjpeg has
filled it in, but hardly ever in a photo."""

COEFFICIENTS: Final = 64  # of each block
SHORTEST_NOTICED_CUT_BYTES: Final = 2  # The last byte may be padding, except for one bit.


def is_arithmetic(data: bytes) -> bool:
    return any(marker in ARITHMETIC for marker, _, _ in head(data).found)


def hold_back_end(source: JpegImageFile) -> bool:
    """Remove the end marker of a file in memory before it is decoded; return whether it worked.

    Decoding then raises OSError if a pixel is missing. It does not work for progressive files,
    which are decoded only once their end is reached.
    """
    if "progressive" in source.info or not isinstance(source.fp, io.BytesIO):
        return False
    source.fp.seek(-len(EOI) - 1, io.SEEK_END)
    last = source.fp.read()
    if last[1:] != EOI or last[:1] == b"\xff":  # no end marker, or a fill byte before it
        return False
    source.fp.seek(-len(EOI), io.SEEK_END)
    source.fp.write(READ_AHEAD_PADDING)
    return True


def is_whole(data: bytes, scale: int = 1) -> bool:
    """Return whether a JPEG has all its pixels, even if its end marker is missing.

    Decoding at 1/*scale* (1, 2, 4 or 8) takes half the time, but may miss the last details.
    """
    first, *others = _completions(data, scale)
    return all(other.tobytes() == first.tobytes() for other in others)


def is_nearly_whole(data: bytes) -> bool:
    """Return whether a JPEG lacks at most its last few blocks, with or without its end marker."""
    if is_arithmetic(data):
        return False
    first, *others = _completions(data, 1)
    changes = [ImageChops.difference(first, other).getbbox() for other in others]
    first_changed_row = min((box[1] for box in changes if box), default=None)
    if first_changed_row is None:
        return True
    if "progressive" not in first.info and _end_marker_at(data) is not None:
        # Stored photos have passed this check, and must stay editable.
        return not may_be_filled(first, 1) or is_whole(data, FASTEST_SCALE)
    _, corner_height = FLAT_CORNER
    is_in_last_rows = first_changed_row >= first.height - corner_height - 1  # chroma bleeds
    return is_in_last_rows and _has_last_scan(first, data)


def is_broken_off(data: bytes) -> bool:
    """Return whether a JPEG without an end marker lacks a scan, or has zeros in place of pixels."""
    if _end_marker_at(data) is not None:
        return False
    header = reopened(data)  # checks the limits on pixels and scans before anything is decoded
    if not _has_last_scan(header, data):
        return True
    if not data.endswith(b"\0") or is_nearly_whole(data.rstrip(b"\0")):
        return False
    # An even area can be coded as zeros too, but these end where the picture ends.
    ends_with_picture = is_whole(data) and not is_whole(data[:-SHORTEST_NOTICED_CUT_BYTES])
    return not ends_with_picture


def _end_marker_at(data: bytes) -> int | None:
    first_scan_at = head(data).end or 0  # a thumbnail before the scan has its own end marker
    position = data.rfind(EOI, first_scan_at)
    return None if position < 0 else position


def _completions(data: bytes, scale: int) -> Iterator[Image.Image]:
    """Decode a JPEG at 1/*scale*, once with each of the FILLERS after its data."""
    body = data[: _end_marker_at(data)]
    body = body.rstrip(b"\xff")  # a fill byte would turn a filler's first byte into a marker
    for filler in FILLERS:
        image = JpegImageFile(io.BytesIO(body + filler + EOI))
        image.draft(None, (image.width // scale, image.height // scale))
        image.load()
        yield image


def _has_last_scan(image: Image.Image, data: bytes) -> bool:
    """Return whether the scans of a JPEG reach the lowest bit of every coefficient."""
    found = lenient_segments(data).found
    scan_headers = [data[start:end] for marker, start, end in found if marker == SOS]
    finished = 0
    for scan_channels, *_, first, last, bits in scan_headers:  # ITU-T T.81, B.2.3
        if "progressive" not in image.info:  # the range has no meaning, and some cameras write 0
            finished += scan_channels * COEFFICIENTS
        elif bits % 16 == 0:  # the low four bits say how many bits are still to come
            finished += scan_channels * (last - first + 1)
    return finished >= len(image.getbands()) * COEFFICIENTS


def may_be_filled(image: Image.Image, scale: int) -> bool:
    """Return whether the bottom right corner of *image*, decoded at 1/*scale*, is flat."""
    width, height = (max(1, side // scale) for side in FLAT_CORNER)
    left = max(0, image.width - width)
    top = max(0, image.height - height)
    corner = image.crop((left, top, *image.size))
    return all(low == high for low, high in (band.getextrema() for band in corner.split()))
