"""Give a process the signer of picture URLs, with the configured secrets or the stored secret."""

import asyncio
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import Final, Never

from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.periodic import repeat
from photo_pipeline.runtime.settings import AccessSettings
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.mongo.client import READINESS_S, Database
from photo_pipeline.storage.mongo.installation.signing_secret import (
    delete_secrets,
    read_or_create_secrets,
)

READ_INTERVAL_S: Final = 30.0  # all processes agree this soon after the stored secret has changed
RETRY_S: Final = 0.5


class StoredSecrets:
    """The secrets in MongoDB. Iterating raises StoreUnavailableError until they have been read."""

    def __init__(self) -> None:
        self._secrets: tuple[bytes, ...] = ()
        self.were_read = asyncio.Event()

    def __iter__(self) -> Iterator[bytes]:
        if not self.were_read.is_set():
            raise StoreUnavailableError("MongoDB has not returned the signing secret yet")
        return iter(self._secrets)

    async def follow(self, database: Database) -> Never:
        """Read the secrets periodically. During an outage, those that were last read stay."""
        await repeat("secret", partial(self._read, database), READ_INTERVAL_S, retry_s=RETRY_S)

    async def _read(self, database: Database) -> None:
        secrets = await read_or_create_secrets(database)
        self._secrets = tuple(each.encode() for each in secrets)
        self.were_read.set()


@asynccontextmanager
async def open_url_signer(
    access: AccessSettings, database: Database, *, is_api: bool
) -> AsyncIterator[Signer]:
    """Yield the signer, also while MongoDB is unavailable.

    An API with configured secrets deletes the stored secret. It may have been replaced because it
    has leaked, and must not become valid again if the setting gets lost.
    """
    if access.signing_secrets:
        async with run_in_background(_delete_stored(database)) if is_api else nullcontext():
            yield access.signer
        return
    stored = StoredSecrets()
    async with run_in_background(stored.follow(database)):
        with suppress(TimeoutError):
            await asyncio.wait_for(stored.were_read.wait(), READINESS_S)
        yield replace(access.signer, secrets=stored)


async def _delete_stored(database: Database) -> None:
    while True:
        with suppress(StoreUnavailableError):
            return await delete_secrets(database)
        await asyncio.sleep(RETRY_S)
