"""URLs that are re-read from their files, because their passwords are rotated."""

from collections.abc import Callable
from contextlib import suppress
from typing import Self, override


class UrlInFile(str):
    """A URL as it was when its setting was read; ``latest`` returns it as it is now."""

    __slots__ = ("_latest", "_read")

    _latest: str
    _read: Callable[[], str]

    def __new__(cls, url: str, read: Callable[[], str]) -> Self:
        """*read* returns the current URL, or raises OSError or ValueError if it is invalid."""
        instance = super().__new__(cls, url)
        instance._latest = url
        instance._read = read
        return instance

    @override
    def __reduce__(self) -> tuple[type[Self], tuple[str, Callable[[], str]]]:
        return type(self), (str(self), self._read)  # additional API processes get it by pickle

    def latest(self) -> str:
        """Read the URL again; return the last valid one while the file is being replaced."""
        with suppress(OSError, ValueError):
            self._latest = self._read()
        return self._latest


def latest(url: str) -> str:
    """Return the current content of the file that *url* came from, or *url* if there is no file."""
    return url.latest() if isinstance(url, UrlInFile) else url
