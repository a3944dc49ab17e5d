"""Limit the number and size of the reads with which a plug-in opens a file.

The plug-ins read one part of a header after the other: each tag, chunk, segment or box. A forged
file of 40 MB can have millions of them, which would take ten seconds or more.
"""

from typing import IO, Any, Final

from photo_pipeline.errors import UnreadableImageError

MAX_READS: Final = 100_000
"""A part takes one to four reads, so a file may always have 24,000 parts. A PNG's chunks of pixels
take one read each: a file of 300 MB has about 37,000, the most of any format."""


class LimitedReads:
    """A file that refuses to be read more than MAX_READS times until ``release`` is called.

    With *max_bytes* it also refuses to read more than that at once.
    """

    def __init__(self, file: IO[bytes], max_bytes: int | None = None) -> None:
        self._file = file
        self._left: float = MAX_READS
        self._max_bytes = max_bytes

    def read(self, size: int = -1) -> bytes:
        if self._max_bytes is not None and not 0 <= size <= self._max_bytes:
            raise UnreadableImageError(
                "The image cannot be read: its texts or its profile are too large."
            )
        self._left -= 1
        if self._left < 0:
            raise UnreadableImageError(
                f"The image cannot be read: it has too many parts (over {MAX_READS} reads)."
            )
        return self._file.read(size)

    def release(self) -> None:
        """Lift the limit on the number of reads, once the header has been read."""
        self._left = float("inf")

    def __getattr__(self, name: str) -> Any:
        return getattr(self._file, name)
