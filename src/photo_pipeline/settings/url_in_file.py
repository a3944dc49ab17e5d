"""URLs that are re-read from their files, because their passwords are rotated."""

from collections.abc import Callable
from contextlib import suppress
from typing import Self


class UrlInFile(str):
    """A URL as it was when its setting was read; ``latest`` returns it as it is now."""

    __slots__ = ("_latest", "_read")

    _latest: str
    _read: Callable[[], str]

    def __new__(cls, url: str, read: Callable[[], str]) -> Self:
        """Return *url* with *read*, which raises OSError or ValueError if there is no valid URL."""
        followed = super().__new__(cls, url)
        followed._latest, followed._read = url, read
        return followed

    def __reduce__(self) -> tuple[type[Self], tuple[str, Callable[[], str]]]:
        return type(self), (str(self), self._read)  # for the children of an API process

    def latest(self) -> str:
        """Read the URL again; return the last valid one while the file is being replaced."""
        with suppress(OSError, ValueError):
            self._latest = self._read()
        return self._latest


def latest(url: str) -> str:
    """Return what the file of *url* contains now, or *url* itself if it comes from none."""
    return url.latest() if isinstance(url, UrlInFile) else url
