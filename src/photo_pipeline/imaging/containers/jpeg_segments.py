"""Find the segments of a JPEG, and the restart markers between them (ITU-T T.81, annex B)."""

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from photo_pipeline.imaging.containers.blocks import DAMAGE, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import Data

SOI: Final = b"\xff\xd8"
EOI: Final = b"\xff\xd9"
EOI_CODE: Final = 0xD9
MARKER_BYTES: Final = 2  # PREFIX and a code
LENGTH_BYTES: Final = 2  # After its marker, a segment has a length, which counts these bytes too.
SOS: Final = 0xDA
PREFIX: Final = 0xFF
RESTARTS: Final = frozenset(range(0xD0, 0xD8))
STANDALONE: Final = RESTARTS | {0x01}
MAX_SEGMENTS: Final = 100_000
"""Limit on the segments that ``count_scans`` visits: a picture has only a few between two scans."""
WINDOW_BYTES: Final = 1 << 20  # How much of a file is searched at a time.
_MARKER: Final = re.compile(rb"\xff[\x02-\xcf\xd8-\xfe]")  # neither a restart nor a stuffed 0xFF


class Segments(NamedTuple):
    """The structure of a JPEG, up to its end or to the first damage.

    ``found`` has the marker of each segment, and the start and end of its payload. ``restarts`` has
    the offsets of all restart markers. ``end`` is where reading stopped, or None after damage.
    """

    found: list[tuple[int, int, int]]
    restarts: list[int]
    end: int | None


class _Cached(NamedTuple):
    data: bytes
    segments: Segments


_latest = _Cached(b"", Segments([], [], None))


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


def count_scans(data: Data, limit: int) -> int:
    """Return the number of scans; stop counting once it exceeds *limit*."""
    scans = 0
    at = len(SOI)
    window_start = 0
    window = b""
    for _ in range(MAX_SEGMENTS):
        # Read the file one window at a time, until a window has a marker at or after `at`.
        while (marker := _MARKER.search(window, max(0, at - window_start))) is None:
            # The next window repeats the last byte of this window, which may begin a marker.
            window_start = max(at, window_start + len(window) - 1)
            window = data[window_start : window_start + WINDOW_BYTES]
            if len(window) < MARKER_BYTES:
                return scans
        code = window[marker.end() - 1]
        at = window_start + marker.end()
        if code == EOI_CODE or scans > limit:
            return scans
        if code == SOS:
            scans += 1
        at += int.from_bytes(data[at : at + LENGTH_BYTES], "big")  # skip the segment
    return limit + 1  # too many segments count as too many scans


def _read(data: bytes, *, every_byte: bool, strict: bool) -> Segments:
    found: list[tuple[int, int, int]] = []
    restarts: list[int] = []
    try:
        end = _walk(data, found, restarts if every_byte else None, strict=strict)
    except DAMAGE:
        end = None
    return Segments(found, restarts, end)


def _walk(
    data: bytes, found: list[tuple[int, int, int]], restarts: list[int] | None, *, strict: bool
) -> int:
    """Collect the segments in *found*, and return the offset after the last one.

    Stops at the first scan if *restarts* is None. With *strict*, bytes between segments are damage,
    because they could hide data from the privacy check.
    """
    at = len(SOI)
    while True:
        if not strict and (next_marker := _MARKER.search(data, at)):
            at = next_marker.start()
        if data[at] != PREFIX:
            raise BrokenContainerError("a marker is missing")
        while data[at] == PREFIX:  # any number of fill bytes may precede a marker
            at += 1
        marker = data[at]
        at += 1
        if marker == EOI_CODE:
            return at
        if marker in STANDALONE:
            continue
        payload_start = at + LENGTH_BYTES
        end = at + int.from_bytes(data[at:payload_start], "big")
        if not payload_start <= end <= len(data):
            raise BrokenContainerError("a segment is truncated")
        found.append((marker, payload_start, end))
        at = end
        if marker == SOS:
            if restarts is None:
                return at
            at = _scan_end(data, at, restarts)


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
