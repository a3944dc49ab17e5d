"""Hold one connection to PostgreSQL, and translate the driver's errors.

asyncpg's pool does not cope with a server that stops responding: it waits for that server before it
takes a connection back, and its time limit ends before it tries the other hosts of a URL.
"""

import asyncio
import ssl
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, suppress
from typing import Final, TypeAlias

import asyncpg
from asyncpg.connect_utils import SessionAttribute

from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.settings import each_host

CONNECT_TIMEOUT_S: Final = 3.0  # for each host

Connection: TypeAlias = "asyncpg.Connection[asyncpg.Record]"

_DRIVER_ERRORS: Final = (
    OSError,  # includes TimeoutError
    asyncpg.PostgresError,
    asyncpg.InterfaceError,
    asyncpg.InternalClientError,
)

# The first match counts. Clients read these texts, so they name no host or user.
_MEANINGS: Final = (
    ((TimeoutError, asyncpg.QueryCanceledError), "does not respond in time"),
    (asyncpg.TargetServerAttributeNotMatched, "has no primary"),
    (
        asyncpg.InvalidAuthorizationSpecificationError,
        "refuses the user or the password in PHOTO_SEARCH_URL",
    ),
    (asyncpg.InvalidCatalogNameError, "lacks the database that PHOTO_SEARCH_URL names"),
    (
        (ssl.SSLError, FileNotFoundError),
        "cannot be verified; correct the host or sslrootcert in PHOTO_SEARCH_URL",
    ),
    (
        (OSError, asyncpg.PostgresConnectionError, asyncpg.CannotConnectNowError),
        "is unavailable; start it, or correct PHOTO_SEARCH_URL",
    ),
)


class PostgresSession:
    """A connection with these server *settings*, which is opened again after any error.

    It uses the first host of *url* that responds, and that is no replica if *writes* is set.
    *timeout_s* limits each statement.
    """

    def __init__(
        self, url: str, settings: Mapping[str, str], *, writes: bool, timeout_s: float
    ) -> None:
        self._url = url
        self._settings = {"application_name": "photo-pipeline", **settings}
        self._writes = writes
        self._timeout_s = timeout_s
        self._connection: Connection | None = None
        self._lock = asyncio.Lock()

    @asynccontextmanager
    async def use(self) -> AsyncIterator[Connection]:
        """Yield the connection for exclusive use; raise SearchUnavailableError."""
        async with self._lock:
            try:
                if self._connection is None or self._connection.is_closed():
                    self._connection = await self._connect()
                yield self._connection
            except BaseException as error:
                self.close()  # the server then ends the transaction, and releases the locks
                if isinstance(error, _DRIVER_ERRORS):
                    message = f"PostgreSQL, which has the search index, {_describe(error)}"
                    raise SearchUnavailableError(message) from error
                raise

    @asynccontextmanager
    async def use_with_lock(self, key: int) -> AsyncIterator["Connection | None"]:
        """Yield the connection with the advisory lock *key*, or None if another process has it."""
        async with self.use() as connection:
            if await connection.fetchval("SELECT pg_try_advisory_lock($1)", key):
                yield connection
                await connection.execute("SELECT pg_advisory_unlock($1)", key)
            else:
                yield None

    def close(self) -> None:
        if self._connection is not None:
            self._connection.terminate()
            self._connection = None

    async def _connect(self) -> Connection:
        *other_urls, last_url = each_host(self._url)
        for url in other_urls:
            with suppress(*_DRIVER_ERRORS):
                return await self._connect_to(url)
        return await self._connect_to(last_url)

    async def _connect_to(self, url: str) -> Connection:
        try:
            return await self._open(url)
        except _DRIVER_ERRORS:  # some are also ValueErrors, which the next clause would hide
            raise
        except ValueError:  # its text may have a part of the password
            raise asyncpg.ClientConfigurationError("PHOTO_SEARCH_URL is invalid") from None

    async def _open(self, url: str) -> Connection:
        host_kind = SessionAttribute.read_write if self._writes else SessionAttribute.any
        return await asyncpg.connect(
            url,
            timeout=CONNECT_TIMEOUT_S,
            command_timeout=self._timeout_s,
            server_settings=self._settings,
            target_session_attrs=host_kind,
        )


def _describe(error: BaseException) -> str:
    for error_classes, meaning in _MEANINGS:
        if isinstance(error, error_classes):
            return meaning
    first_line, _, _ = str(error).partition("\n")
    return f"reports: {first_line}"
