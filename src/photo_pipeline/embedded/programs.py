"""Choose the program of an embedded server, so that a data folder keeps its release series.

Neither server opens the data of every other series, and the system's packages change with its
upgrades. So each server's folder records the series that has last run in it.
"""

import re
from collections.abc import AsyncIterator, Awaitable, Callable, Collection
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import NamedTuple, override

from photo_pipeline.errors import EmbeddedServerError

SERIES_FILE = "series"


class Series(NamedTuple):
    """The first two numbers of a version."""

    major: int
    minor: int

    @override
    def __str__(self) -> str:
        return f"{self.major}.{self.minor}"


@dataclass(frozen=True, slots=True, kw_only=True)
class ServerKind:
    """Where a server's program comes from, and how to recognize its series."""

    name: str
    folder_name: str
    find_on_system: Callable[[], Path | None]
    download: Callable[[], Awaitable[Path | None]]
    download_opens: Collection[Series]
    read_series: Callable[[Path], Awaitable[Series | None]]
    log_name: str
    logged_before_version: str
    logged_when_ready: str
    remedy: str
    """What to do if no program opens the data. It may contain ``{folder}`` and ``{series}``."""
    remedy_without_server: str = ""
    """What to try before ``remedy`` if the system has no such server at all."""


def parse_series(text: str) -> Series | None:
    """Return the series of the first version number in *text*."""
    found = re.search(r"(\d+)\.(\d+)", text)
    return Series(int(found[1]), int(found[2])) if found else None


async def choose_program(kind: ServerKind, data: Path | None = None) -> Path | None:
    """Return the program for the data folder *data*, or for a new one.

    Return None if a new folder has no program to choose from. Raises EmbeddedServerError if the
    download fails, or if the folder's server is no longer installed.
    """
    on_system = kind.find_on_system()
    needed = _stored_series(kind, data) if data else None
    if data is None or needed is None:
        return on_system or await kind.download()

    system_series = await kind.read_series(on_system) if on_system else None
    if system_series == needed:
        return on_system
    if system_series and system_series < needed:
        on_system = None  # an older server could damage the data
    if needed in kind.download_opens:
        try:
            if downloaded := await kind.download():
                return downloaded
        except EmbeddedServerError:
            if on_system is None:
                raise
    if on_system is None:
        raise EmbeddedServerError(_explain_missing(kind, data, needed))
    return on_system  # a newer server either upgrades the data or refuses it


@asynccontextmanager
async def recording_series(kind: ServerKind, program: Path, data: Path) -> AsyncIterator[Path]:
    """Yield the folder in which to start *program*, and record its series once it has started.

    If another series has written the data, a failed start names that cause and its remedy.
    """
    folder = data / kind.folder_name
    stored = _stored_series(kind, data)
    series = await kind.read_series(program)
    try:
        yield folder
    except EmbeddedServerError as error:
        if stored is None or stored == series:
            raise
        summary = str(error).splitlines()[0]  # the other lines quote the server's log
        explanation = _explain_missing(kind, data, stored)
        raise EmbeddedServerError(f"{summary}\n  {explanation}") from error
    with suppress(OSError):  # the server runs, and its log has the series too
        (folder / SERIES_FILE).write_text(f"{series or ''}\n", encoding="ascii")


def _explain_missing(kind: ServerKind, data: Path, series: Series) -> str:
    folder = data / kind.folder_name
    remedy = kind.remedy.format(folder=folder, series=series)
    if kind.remedy_without_server and kind.find_on_system() is None:
        remedy = f"{kind.remedy_without_server} {remedy}"
    return f"{folder} was written by {kind.name} {series}, which is not installed. {remedy}"


def _stored_series(kind: ServerKind, data: Path) -> Series | None:
    folder = data / kind.folder_name
    with suppress(OSError):
        if series := parse_series((folder / SERIES_FILE).read_text(errors="replace")):
            return series
    return _logged_series(kind, folder / kind.log_name)


def _logged_series(kind: ServerKind, log: Path) -> Series | None:
    """Return the series of the last successful start. A folder may have no other record."""
    starting = None
    started = None
    with suppress(OSError), log.open(errors="replace") as lines:
        for line in lines:
            if kind.logged_before_version in line:
                _, _, version = line.partition(kind.logged_before_version)
                starting = parse_series(version)
            elif kind.logged_when_ready in line:
                started = starting
    return started
