"""Decode a JPEG at 1/2, 1/4 or 1/8 of its size, which costs half as much as shrinking it later.

libjpeg then averages blocks of 2 x 2 or more pixels, which turns fine detail into false patterns
(aliasing). So the highest frequencies are removed first, which brings the result close to LANCZOS.
"""

import io
from collections.abc import Container
from typing import Final

from PIL.JpegImagePlugin import JpegImageFile

from photo_pipeline.imaging.containers.jpeg_segments import head
from photo_pipeline.imaging.scale import Region

BLOCK: Final = 8
SCALES: Final = (8, 4, 2)  # The scales, 1/8 to 1/2, that Pillow can ask of libjpeg.
MIN_SIDE: Final = 100
"""Minimum side after reduction. The last pixel, which may be incomplete, is then at most 1 %."""

DQT: Final = 0xDB  # the marker of quantization tables


def load_reduced(
    source: JpegImageFile, size: tuple[int, int], tolerance: float
) -> tuple[tuple[int, int], Region | None]:
    """Decode *source* in place, at the smallest scale that is enough for *size*.

    With *tolerance*, the longest side may be smaller by that share. Returns the size to resample
    to, and the region to take it from, because the last column and row may be incomplete.
    """
    shortest, longest = sorted(source.size)
    min_longest = max(size) * (1 - tolerance)
    usable_scales = (n for n in SCALES if longest // n >= min_longest and shortest // n >= MIN_SIDE)
    scale = next(usable_scales, 1)
    if scale == 1:
        source.load()
        return size, None
    _low_pass(source, scale)
    reduced_size = source.width // scale, source.height // scale
    mode_and_region = source.draft(None, reduced_size)
    source.load()
    if not mode_and_region:  # a lossless JPEG is always decoded at its full size
        return size, None
    if tolerance and max(reduced_size) <= max(size):
        # Cut off an incomplete last row or column: it is not worth resampling.
        return reduced_size, (0, 0, *reduced_size)
    _mode, region = mode_and_region
    return size, region


def spread(area: Region, full_size: tuple[int, int], reduced_size: tuple[int, int]) -> Region:
    """Return the part of a reduced picture that depends on *area* of the full one, in fractions.

    Without its highest frequencies, each pixel of a block affects all others.
    """
    width, height = full_size
    reduced_width, reduced_height = reduced_size
    scale = round(width / reduced_width)
    padded_width = scale * reduced_width  # the last column and row may be incomplete
    padded_height = scale * reduced_height
    left, top, right, bottom = area
    return (
        (left * width - BLOCK) / padded_width,
        (top * height - BLOCK) / padded_height,
        (right * width + BLOCK) / padded_width,
        (bottom * height + BLOCK) / padded_height,
    )


def _low_pass(source: JpegImageFile, scale: int) -> None:
    """Remove the frequencies that 1/*scale* cannot show, in the file's quantization tables.

    The decoder multiplies each coefficient by its entry in a table (ITU-T T.81, B.2.4.1), so an
    entry of 0 removes it. Tables of subsampled chroma are kept, because chroma is shrunk less.
    """
    if not isinstance(source.fp, io.BytesIO):  # never change a file on disk
        return
    # ``layer`` has each channel's id, horizontal and vertical sampling factor, and table id.
    max_sampling = max((horizontal, vertical) for _, horizontal, vertical, _ in source.layer)
    chroma_tables = {
        table for _, *sampling, table in source.layer if tuple(sampling) != max_sampling
    }
    segments = head(source.fp.getvalue()).found
    with source.fp.getbuffer() as data:
        for marker, start, end in segments:
            if marker == DQT:
                _clear(data[start:end], BLOCK // scale, chroma_tables)


def _clear(tables: memoryview, side: int, excluded: Container[int]) -> None:
    """Zero all but the *side* x *side* lowest frequencies in each table that is not *excluded*."""
    at = 0
    while at < len(tables):
        # A table's first byte has its precision (0: 8 bits, 1: 16 bits) and its id, 4 bits each.
        precision, table_id = divmod(tables[at], 16)
        entry_size = 1 + precision
        for index, frequency in enumerate(ZIGZAG_FREQUENCIES):
            if frequency >= side and table_id not in excluded:
                start = at + 1 + entry_size * index
                tables[start : start + entry_size] = bytes(entry_size)
        at += 1 + entry_size * len(ZIGZAG_FREQUENCIES)


def _zigzag() -> tuple[int, ...]:
    """Return max(row, column) for each coefficient, in zigzag order (ITU-T T.81, figure 5)."""

    def order(position: tuple[int, int]) -> tuple[int, int]:
        row, column = position
        diagonal = row + column
        return diagonal, (row if diagonal % 2 else column)  # the direction alternates

    positions = [(row, column) for row in range(BLOCK) for column in range(BLOCK)]
    return tuple(map(max, sorted(positions, key=order)))


ZIGZAG_FREQUENCIES: Final = _zigzag()
