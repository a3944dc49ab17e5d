"""Decode single rows of a JPEG that has a restart marker after each row of blocks (MCUs).

Most of the time to open a JPEG is Huffman decoding, at any scale. The bytes between two restart
markers can be decoded alone (ITU-T T.81, E.1.4), so selected rows form a small JPEG of their own.
"""

import struct
from collections.abc import Iterable, Sequence
from math import ceil
from typing import Final, NamedTuple

from PIL import Image

from photo_pipeline.imaging.containers import jpeg_segments
from photo_pipeline.imaging.containers.jpeg_segments import LENGTH_BYTES, MARKER_BYTES

SOF0: Final = 0xC0  # start of a baseline frame
DRI: Final = 0xDD  # restart interval
BLOCK: Final = 8
CHANNELS: Final = 3
SEPARATORS: Final = tuple(bytes((0xFF, 0xD0 + number)) for number in range(8))  # RST0 to RST7
UNSUPPORTED: Final = frozenset({*range(0xC1, 0xD0), 0xEE} - {0xC4, 0xC8, 0xCC})
"""Markers of non-baseline processes, and Adobe's marker, which may change the colours."""
NOT_NEEDED: Final = frozenset({*range(0xE0, 0xF0), 0xFE})  # Markers of metadata and comments.
OVERSAMPLING: Final = 2
"""Decode this many pixels per side for each pixel of the shrunk picture. More would not help."""


class Strips(NamedTuple):
    """A baseline JPEG of *size* pixels, cut into its rows of MCUs, each *height* pixels high.

    ``rows`` has the offset of each row in ``data``. ``tables`` is the offset of the segments that
    the decoder needs, and ``height_at`` is the offset of the picture's height within ``data``.
    """

    data: bytes
    size: tuple[int, int]
    height: int
    rows: Sequence[int]
    tables: int
    height_at: int

    @property
    def coding(self) -> tuple[bytes, bytes]:
        """The headers that decoding depends on (tables, sampling), without the picture's height."""
        before_height = self.data[self.tables : self.height_at]
        after_height = self.data[self.height_at + 2 : self.rows[0]]
        return before_height, after_height

    @property
    def drawn(self) -> range:
        """The rows that a watermark was drawn on: none, unless a subclass overrides this."""
        return range(0)

    def changed(self, data: bytes) -> Strips | None:
        """Cut the JPEG *data* into strips; return None if it differs outside the ``drawn`` rows."""
        if not self.drawn or not data.startswith(jpeg_segments.SOI):
            return None
        segments = jpeg_segments.segments_of_changed(data, self.data, self.rows, self.drawn)
        new_strips = _cut(data, segments) if segments else None
        if new_strips is None or new_strips.size != self.size or new_strips.coding != self.coding:
            return None
        return new_strips

    def around(
        self, spans: Iterable[tuple[float, float]], scale: int
    ) -> tuple[Image.Image, list[tuple[float, float]]]:
        """Decode only the rows around *spans*, and return where the spans are in the result.

        *spans* are tops and bottoms in pixels, in order from above. Rows up to half a span's height
        away are decoded too, because averaging a span uses them.
        """
        row_numbers: list[int] = []
        shifted_spans = []
        for top, bottom in spans:
            margin = max(0.0, (bottom - top) / 2 - 0.5)  # the last half pixel has hardly any weight
            first_row = max(0, int((top - margin) // self.height))
            last_row = min(len(self.rows) - 1, int((bottom + margin) // self.height))
            # Spans may share rows, which are decoded only once.
            first_new = max(first_row, row_numbers[-1] + 1) if row_numbers else first_row
            row_numbers += range(first_new, last_row + 1)
            # The span moves up by the height of the rows above it that are not decoded.
            shift = (first_row - row_numbers.index(first_row)) * self.height
            shifted_spans.append((top - shift, bottom - shift))
        return self.decoded(row_numbers, scale), shifted_spans

    def decoded(self, numbers: Sequence[int], scale: int) -> Image.Image:
        """Decode the rows *numbers*, one below the other, at 1/*scale* (1, 2, 4 or 8)."""
        size = self.decoded_size(numbers, scale)
        # Call the decoder directly: ``Image.open`` reads the file twice and takes twice the time.
        return Image.frombytes("RGB", size, self.joined(numbers), "jpeg", "RGB", "", scale, 0)

    def averaged_row(self, number: int, width: int, max_reduction: int) -> bytes:
        """Return the row *number*, averaged to *width* RGB pixels.

        It is decoded at 1/*max_reduction* of its size or more.
        """
        scale = decoding_scale(self.size[0], width, max_reduction)
        image = self.decoded((number,), scale)
        return image.resize((width, 1), Image.Resampling.BILINEAR).tobytes()

    def decoded_size(self, numbers: Sequence[int], scale: int) -> tuple[int, int]:
        """Return the size of the picture that ``decoded`` returns."""
        return ceil(self.size[0] / scale), ceil(self._total_height(numbers) / scale)

    def joined(self, numbers: Sequence[int]) -> bytes:
        """Return the rows *numbers* as a JPEG file."""
        data = self.data
        rows = self.rows
        height_bytes = self._total_height(numbers).to_bytes(2, "big")
        before_height, after_height = self.coding
        parts = [jpeg_segments.SOI, before_height, height_bytes, after_height]
        for position, number in enumerate(numbers):
            end = rows[number + 1] if number + 1 < len(rows) else len(data)
            parts.append(data[rows[number] : end - MARKER_BYTES])
            parts.append(SEPARATORS[position % 8])  # renumber the restart marker
        parts[-1] = jpeg_segments.EOI
        return b"".join(parts)

    def _total_height(self, numbers: Sequence[int]) -> int:
        """Return the total height of these rows in pixels; the last row may be incomplete."""
        includes_last_row = numbers[-1] == len(self.rows) - 1
        _, picture_height = self.size
        missing = -picture_height % self.height if includes_last_row else 0
        return len(numbers) * self.height - missing


def decoding_scale(width: int, small: int, max_reduction: int) -> int:
    """Return the factor by which to reduce *width* while decoding, for a result *small* px wide."""
    reduction = min(max_reduction, max(1, width // (OVERSAMPLING * small)))
    return 1 << (reduction.bit_length() - 1)  # round down to a power of two


def strips(data: bytes) -> Strips | None:
    """Cut the picture *data* into its rows of MCUs, or return None if that cannot be done.

    It must be a baseline JPEG with one scan and a restart marker after each row.
    """
    return _cut(data, jpeg_segments.segments(data)) if data.startswith(jpeg_segments.SOI) else None


def _cut(data: bytes, parts: jpeg_segments.Segments) -> Strips | None:
    """Cut *data* at the restart markers in *parts*; return None if its layout is unsupported."""
    segments, restarts, end = parts
    start_by_marker = {marker: start for marker, start, _ in segments}
    frame_at = start_by_marker.get(SOF0)
    interval_at = start_by_marker.get(DRI)
    if (
        end != len(data)
        or not frame_at
        or not interval_at
        or not UNSUPPORTED.isdisjoint(start_by_marker)
    ):
        return None
    scan_starts = [stop for marker, _, stop in segments if marker == jpeg_segments.SOS]
    height_at = frame_at + 1  # after the sample precision
    height, width, channels = struct.unpack_from(">HHB", data, height_at)
    if len(scan_starts) != 1 or channels != CHANNELS:
        return None
    # From byte 6 of the frame header, each channel has 3 bytes. The second byte has the
    # horizontal and the vertical sampling factor, 4 bits each.
    factors = data[frame_at + 7 : frame_at + 15 : 3]
    mcu_width = BLOCK * (max(factors) >> 4)
    mcu_height = BLOCK * max([factor & 0xF for factor in factors])
    row_starts = [scan_starts[0], *[position + MARKER_BYTES for position in restarts]]
    (mcus_per_restart,) = struct.unpack_from(">H", data, interval_at)
    if mcus_per_restart != ceil(width / mcu_width) or len(row_starts) != ceil(height / mcu_height):
        return None
    first_needed = next(start for marker, start, _ in segments if marker not in NOT_NEEDED)
    tables_at = first_needed - MARKER_BYTES - LENGTH_BYTES  # where that segment begins
    return Strips(data, (width, height), mcu_height, row_starts, tables_at, height_at)
