"""Record the public URL at which a site requires keys.

An API that has lost its settings reads the record, and refuses to serve the site without keys.
"""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from typing import Final, Self

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.mongo.client import Database, find_one, upsert

RETRY_INTERVAL_S: Final = 1.0
_ID: Final = "access"


class ProtectedUrl:
    """The recorded ``url``. It is None if there is no record, and until MongoDB has been read."""

    def __init__(self) -> None:
        self.url: str | None = None
        self._known = asyncio.Event()

    @classmethod
    def absent(cls) -> Self:
        protected = cls()
        protected.set(None)
        return protected

    @property
    def is_known(self) -> bool:
        return self._known.is_set()

    def set(self, url: str | None) -> None:
        self.url = url
        self._known.set()

    async def wait(self, within_s: float | None = None) -> bool:
        """Wait until MongoDB has been read; return False if *within_s* seconds pass first."""
        with suppress(TimeoutError):
            async with asyncio.timeout(within_s):
                await self._known.wait()
        return self.is_known


async def read_protected_url(database: Database) -> str | None:
    record = await find_one(database["installation"], {"_id": _ID})
    return None if record is None else str(record["url"])


@asynccontextmanager
async def reading_protected_url(
    database: Database, url_to_protect: str | None
) -> AsyncIterator[ProtectedUrl]:
    """Record the *url_to_protect*, if any, and read the record as soon as MongoDB is available."""
    protected = ProtectedUrl()

    async def record_and_read() -> None:
        while not protected.is_known:
            try:
                if url_to_protect:
                    await upsert(database["installation"], _ID, {"$set": {"url": url_to_protect}})
                protected.set(await read_protected_url(database))
            except StoreUnavailableError:
                await asyncio.sleep(RETRY_INTERVAL_S)

    async with run_in_background(record_and_read()):
        yield protected
