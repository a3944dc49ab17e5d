"""Choose between the strict defaults and the legacy defaults of earlier releases.

An installation keeps the defaults with which it began, so that an upgrade locks nobody out.
"""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, suppress
from typing import Final

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.running.lifecycle import run_in_background
from photo_pipeline.storage.mongo.client import Database, mongo_errors
from photo_pipeline.storage.mongo.installation.first_defaults import began_strict
from photo_pipeline.storage.mongo.installation.protected_url import (
    read_protected_url,
    record_protected_url,
)

RETRY_S: Final = 1.0


class Defaults:
    """Whether the strict defaults apply: ``strict`` is None until MongoDB has been read.

    ``protected_url`` is set if the database belongs to a site that requires keys.
    """

    def __init__(self, *, strict: bool | None = None) -> None:
        self.strict = strict
        self.protected_url: str | None = None
        self._known = asyncio.Event()
        if strict is not None:
            self._known.set()

    def decide(self, *, strict: bool, protected_url: str | None = None) -> None:
        self.strict = strict
        self.protected_url = protected_url
        self._known.set()

    async def known(self, within_s: float | None = None) -> bool | None:
        """Wait for ``strict`` and return it, or None if *within_s* seconds pass first."""
        with suppress(TimeoutError):
            async with asyncio.timeout(within_s):
                await self._known.wait()
        return self.strict


@asynccontextmanager
async def reading_defaults(
    database: Database, *, chosen: bool | None, url_to_protect: str | None = None
) -> AsyncIterator[Defaults]:
    """Yield the defaults that an operator has *chosen*, or else the defaults in *database*.

    Also record the *url_to_protect*. Only a choice of the legacy defaults overrides that record.
    """
    defaults = Defaults(strict=False) if chosen is False else Defaults()

    async def record_and_read() -> None:
        if url_to_protect:
            await record_protected_url(database, url_to_protect)
        if defaults.strict is None:
            strict = chosen or await began_strict(database)
            protected_url = await read_protected_url(database)
            defaults.decide(strict=strict, protected_url=protected_url)

    async with run_in_background(_retry_until_available(record_and_read)):
        yield defaults


async def _retry_until_available(work: Callable[[], Awaitable[None]]) -> None:
    while True:
        with suppress(StoreUnavailableError), mongo_errors():
            return await work()
        await asyncio.sleep(RETRY_S)
