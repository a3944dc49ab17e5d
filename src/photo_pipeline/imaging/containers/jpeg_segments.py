"""Find the segments of a JPEG, and the restart markers between them (ITU-T T.81, annex B)."""

import re
from collections.abc import Callable, Container, Iterator, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, NamedTuple

from photo_pipeline.imaging.containers.blocks import DAMAGE, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import Data

SOI: Final = b"\xff\xd8"
EOI: Final = b"\xff\xd9"
SIGNATURE: Final = SOI + b"\xff"
PREFIX: Final = 0xFF
MARKER_BYTES: Final = 2  # PREFIX and a code
LENGTH_BYTES: Final = 2  # After its marker, a segment has a length, which counts these bytes too.
SEGMENT_HEAD: Final = MARKER_BYTES + LENGTH_BYTES
MAX_PAYLOAD: Final = 0xFFFF - LENGTH_BYTES

EOI_CODE: Final = 0xD9
SOS: Final = 0xDA
APP0: Final = 0xE0
APP1: Final = 0xE1
APP2: Final = 0xE2
APP11: Final = 0xEB
APP13: Final = 0xED
APP14: Final = 0xEE
COM: Final = 0xFE
RESTARTS: Final = frozenset(range(0xD0, 0xD8))
MARKERS: Final = frozenset(range(0x02, PREFIX)) - RESTARTS
"""The codes that begin a segment or end the picture."""

MAX_SEGMENTS: Final = 100_000
"""Limit on the segments that ``count_scans`` visits: a picture has only a few between two scans."""
WINDOW_BYTES: Final = 1 << 20  # How much of a file is searched at a time.
_MARKER: Final = re.compile(rb"\xff[\x02-\xcf\xd8-\xfe]")  # one of the MARKERS
_FILL: Final = re.compile(rb"\xff+(?=\xff)|\xff[\x01\xd0-\xd7]")
"""What may stand between two segments: fill bytes, or a marker without a payload."""

Segment = tuple[int, int, int]
"""A marker's code, and the start and end of its payload."""
type Skip = Callable[[int], int]
"""Takes the offset of bytes that are no segment, and returns the offset at which to continue."""


class Segments(NamedTuple):
    """The structure of a JPEG, up to its end or to the first damage.

    ``restarts`` has the offsets of all restart markers. ``end`` is where reading stopped, or None
    after damage.
    """

    found: list[Segment]
    restarts: list[int]
    end: int | None


class _Cached(NamedTuple):
    data: bytes
    segments: Segments


_latest = _Cached(b"", Segments([], [], None))


def read_segments(
    data: Data,
    skip_stray: Skip,
    skip_scan: Skip | None = None,
    markers: Container[int] = MARKERS,
    at: int = len(SOI),
) -> Iterator[Segment]:
    """Yield a JPEG's segments from *at* on, and its end marker as an empty one; check no length.

    *skip_stray* passes over bytes that begin none of the *markers*, and *skip_scan* over the
    entropy-coded bytes of a scan. Without *skip_scan*, the first scan's header is the last segment.
    """
    last_marker_at = len(data) - MARKER_BYTES
    while at <= last_marker_at:
        start = at + SEGMENT_HEAD
        segment_head = data[at:start]
        marker = segment_head[1]
        if segment_head[0] != PREFIX or marker not in markers:
            at = skip_stray(at)
            continue
        at += MARKER_BYTES
        if marker == EOI_CODE:
            yield marker, at, at
            return
        at += int.from_bytes(segment_head[MARKER_BYTES:], "big")
        yield marker, start, at
        if marker == SOS:
            if skip_scan is None:
                return
            at = skip_scan(at)


def make_segment(marker: int, payload: bytes) -> bytes:
    length = LENGTH_BYTES + len(payload)
    return bytes((PREFIX, marker)) + length.to_bytes(LENGTH_BYTES, "big") + payload


def segments(data: bytes) -> Segments:
    """Return the structure of the JPEG *data*. Reads every byte: about 0.5 ms per MB.

    The last result is cached, because the fidelity and privacy checks both need it.
    """
    global _latest  # noqa: PLW0603  # not lru_cache, which would have to hash all the bytes
    if _latest.data is not data:
        _latest = _Cached(data, _read(data, every_byte=True, strict=True))
    return _latest.segments


def segments_of_changed(
    data: bytes, original: bytes, rows: Sequence[int], changed: range
) -> Segments | None:
    """Return ``segments(data)``, but read only the rows that differ from *original*.

    Both files have a restart marker before each row but the first. *rows* are the row offsets in
    *original*, and *changed* are the changed rows' indices. Returns None if another row differs.
    """
    global _latest  # noqa: PLW0603
    header_segments, _, scan_start = _read(data, every_byte=False, strict=True)
    bytes_above = memoryview(original)[rows[0] : rows[changed.start]]
    # Include the restart or end marker, so that no marker is split between two parts.
    below_at = rows[changed.stop] - MARKER_BYTES if changed.stop < len(rows) else -MARKER_BYTES
    bytes_below = memoryview(original)[below_at:]
    if (
        scan_start is None
        or not data.startswith(bytes_above, scan_start)
        or not data.endswith(bytes_below)
    ):
        return None
    changed_start = scan_start + len(bytes_above)
    changed_end = len(data) - len(bytes_below)
    if changed_start > changed_end:
        return None
    # The changed rows must contain no marker but restarts, which go into ``new_restarts``. So
    # the scan must end exactly at the appended end marker.
    new_restarts: list[int] = []
    scan_length = _scan_end(data[changed_start:changed_end] + EOI, at=0, restarts=new_restarts)
    if scan_length != changed_end - changed_start:
        return None
    # The restart markers above, within and below the changed rows, as offsets in *data*.
    shift_above = scan_start - rows[0]
    shift_below = len(data) - len(original)
    restarts = [row - MARKER_BYTES + shift_above for row in rows[1 : changed.start + 1]]
    restarts += [changed_start + offset for offset in new_restarts]
    restarts += [row - MARKER_BYTES + shift_below for row in rows[changed.stop :]]
    _latest = _Cached(data, Segments(header_segments, restarts, len(data)))
    return _latest.segments


def head(data: bytes) -> Segments:
    """Return the structure up to the first scan; ``end`` is where its entropy-coded bytes start.

    Skips stray bytes between segments, as libjpeg does: some programs write wrong lengths.
    """
    return _read(data, every_byte=False, strict=False)


def lenient_segments(data: bytes) -> Segments:
    """Return the whole structure like ``segments``, but skip stray bytes like ``head``."""
    return _read(data, every_byte=True, strict=False)


def count_scans(data: Data, start: int, limit: int) -> int:
    """Return the number of scans; stop counting once it exceeds *limit*.

    Counting begins at *start*, the first scan's data, because libjpeg continues after an end marker
    that precedes it.
    """
    skip = _WindowSearch(data).next_marker
    scans = 1
    for number, (marker, _, _) in enumerate(read_segments(data, skip, skip, at=start)):
        if marker == SOS:
            scans += 1
        if scans > limit or number == MAX_SEGMENTS:  # too many segments count as too many scans
            return limit + 1
    return scans


class _WindowSearch:
    """Search a file for markers from front to back, with one window of it in memory."""

    def __init__(self, data: Data) -> None:
        self._data = data
        self._window = b""
        self._start = 0

    def next_marker(self, at: int) -> int:
        """Return the offset of the first marker at or after *at*, or else the file's size."""
        while (found := _MARKER.search(self._window, max(0, at - self._start))) is None:
            # The next window repeats the last byte of this window, which may begin a marker.
            self._start = max(at, self._start + len(self._window) - 1)
            self._window = self._data[self._start : self._start + WINDOW_BYTES]
            if len(self._window) < MARKER_BYTES:
                return len(self._data)
        return self._start + found.start()


def _read(data: bytes, *, every_byte: bool, strict: bool) -> Segments:
    """Collect the segments up to the end marker, or without *every_byte* up to the first scan."""
    found: list[Segment] = []
    restarts: list[int] = []
    skip_stray = partial(_skip_fill if strict else _next_marker, data)
    skip_scan = partial(_scan_end, data, restarts=restarts) if every_byte else None
    file_size = len(data)
    with suppress(*DAMAGE):
        for segment in read_segments(data, skip_stray, skip_scan):
            marker, start, end = segment
            if not start <= end <= file_size:
                break
            if marker == EOI_CODE:
                return Segments(found, restarts, end)
            found.append(segment)
            if marker == SOS and not every_byte:
                return Segments(found, restarts, end)
    return Segments(found, restarts, None)


def _skip_fill(data: bytes, at: int) -> int:
    """Skip fill bytes. Other bytes are damage: they could hide data from the privacy check."""
    if fill := _FILL.match(data, at):
        return fill.end()
    raise BrokenContainerError("a marker is missing")


def _next_marker(data: bytes, at: int) -> int:
    found = _MARKER.search(data, at)
    return found.start() if found else len(data)


def _scan_end(data: bytes, at: int, restarts: list[int]) -> int:
    """Return the offset of the marker after a scan; collect the restart markers in it.

    Among entropy-coded bytes, 0xFF 0x00 is not a marker (B.1.1.2). NumPy would search no faster.
    """
    find = data.find
    prefix_at = at - 2  # so that the first search starts at *at*
    while (prefix_at := find(PREFIX, prefix_at + 2)) >= 0:
        if code := data[prefix_at + 1]:
            if code in RESTARTS:
                restarts.append(prefix_at)
            elif code == PREFIX:
                prefix_at -= 1  # a fill byte: the next one may begin a marker
            else:
                return prefix_at
    raise BrokenContainerError("the picture has no end")
