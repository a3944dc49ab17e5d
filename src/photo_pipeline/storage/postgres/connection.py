"""Keep one connection to PostgreSQL.

asyncpg's pool does not cope with a server that stops responding: it waits for that server before it
takes a connection back, and its time limit ends before it tries the other hosts of a URL.
"""

import asyncio
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from typing import Final

import asyncpg
from asyncpg.connect_utils import SessionAttribute

from photo_pipeline.runtime.settings import each_host
from photo_pipeline.runtime.settings.postgres_url import socket_folder, url_parameter
from photo_pipeline.storage.postgres.errors import DRIVER_ERRORS, SqlNames, most_telling, translate

CONNECT_TIMEOUT_S: Final = 3.0  # for each host

type Connection = asyncpg.Connection[asyncpg.Record]

# Poolers refuse or drop settings that are sent as startup parameters.
_APPLY_SETTINGS: Final = """
    SELECT set_config(name, value, false) FROM unnest($1::text[], $2::text[]) AS given (name, value)
"""
_READ_NAMES: Final = """
    SELECT quote_ident(current_user) AS user, quote_ident(current_schema()) AS schema,
        (SELECT extnamespace::regnamespace::text FROM pg_extension WHERE extname = 'vector')
        AS pgvector_schema
"""
# Providers install pgvector in a schema of its own, which the user's search path may lack.
_FIND_PGVECTOR: Final = """
    SELECT set_config(
        'search_path',
        concat_ws(', ', nullif(current_setting('search_path'), ''), extnamespace::regnamespace),
        false
    )
    FROM pg_extension WHERE extname = 'vector' AND to_regtype('halfvec') IS NULL
"""


class PostgresSession:
    """A connection with these server *settings*, which is opened again after any error.

    It uses the first host of *url* that responds, and that is no replica if *writes* is set.
    *timeout_s* limits each statement.
    """

    def __init__(
        self, url: str, settings: Mapping[str, str], *, writes: bool, timeout_s: float
    ) -> None:
        self._url = url
        self._settings = settings
        self._names = SqlNames()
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
                if isinstance(error, DRIVER_ERRORS):
                    raise translate(error, self._names) from error
                raise

    @asynccontextmanager
    async def use_with_lock(self, key: int) -> AsyncIterator[Connection | None]:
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
        errors: list[Exception] = []
        for url in each_host(self._url):
            try:
                return await self._connect_to(url)
            except DRIVER_ERRORS as error:
                errors.append(error)
        raise most_telling(errors)

    async def _connect_to(self, url: str) -> Connection:
        connection = await self._open(url)
        try:
            # A pooler accepts a client even if it has no server for it.
            async with asyncio.timeout(CONNECT_TIMEOUT_S):
                await self._set_up(connection)
        except BaseException:
            connection.terminate()
            raise
        return connection

    async def _open(self, url: str) -> Connection:
        host_kind = SessionAttribute.read_write if self._writes else SessionAttribute.any
        # libpq verifies the server with the system's CAs then. asyncpg would look for a file.
        trusts_system = url_parameter(url, "sslrootcert") == "system"
        try:
            return await asyncpg.connect(
                url,
                timeout=CONNECT_TIMEOUT_S,
                command_timeout=self._timeout_s,
                server_settings={"application_name": "photo-pipeline"},
                target_session_attrs=host_kind,
                ssl=True if trusts_system else None,
            )
        except (FileNotFoundError, PermissionError) as error:
            if folder := socket_folder(url):  # otherwise the file is a certificate
                raise ConnectionError(f"the socket in {folder}: {error.strerror}") from error
            raise
        except DRIVER_ERRORS:  # some are also ValueErrors, which the next clause would hide
            raise
        except ValueError:  # its text may have a part of the password
            raise asyncpg.ClientConfigurationError("the driver cannot parse it") from None

    async def _set_up(self, connection: Connection) -> None:
        names = list(self._settings)
        values = list(self._settings.values())
        await connection.execute(_APPLY_SETTINGS, names, values)
        [row] = await connection.fetch(_READ_NAMES)
        self._names = SqlNames(**{kind: name for kind, name in row.items() if name is not None})
        await connection.execute(_FIND_PGVECTOR)
