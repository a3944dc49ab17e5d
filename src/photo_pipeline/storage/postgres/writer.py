"""Create and change the tables of the search index, in one process at a time."""

import struct
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from datetime import datetime
from itertools import batched
from typing import Final, NamedTuple

from photo_pipeline.domain.rules.vectors import DIMENSIONS
from photo_pipeline.storage.postgres.connection import Connection, PostgresSession
from photo_pipeline.storage.postgres.state import IndexState, read_state

TIMEOUT_S: Final = 60.0
ROWS_PER_STATEMENT: Final = 100  # adding a row to the graph takes 6 ms, or more from a cold disk
_LOCK: Final = 0x70686F746F01  # the key of an advisory lock: "photo" in ASCII, and a number

# The server releases the lock of a process that is frozen or cut off, by ending its connection.
_SETTINGS: Final = {
    "idle_session_timeout": "30s",
    "idle_in_transaction_session_timeout": "30s",
}

# An operator who wants shards creates photo_vectors beforehand, as a partitioned table.
_CREATE_TABLES: Final = f"""
    CREATE EXTENSION IF NOT EXISTS vector;
    CREATE TABLE IF NOT EXISTS photo_vectors (
        id text COLLATE "C" PRIMARY KEY,
        changed_at timestamptz NOT NULL,
        vector halfvec({DIMENSIONS}) NOT NULL
    );
    DROP TABLE IF EXISTS photo_vectors_state;
    CREATE TABLE photo_vectors_state (
        installation text NOT NULL,
        generation text NOT NULL DEFAULT '',
        indexed_until timestamptz,
        polled_at timestamptz NOT NULL DEFAULT now(),
        is_filled boolean NOT NULL DEFAULT false,
        size bigint NOT NULL DEFAULT 0,
        vacuumed_at timestamptz NOT NULL DEFAULT now()
    )
"""
# These need the same privileges as the role's work. The table has another name than the real one,
# so that a role which is starting does not wait for it.
_TRY_TO_CREATE: Final = f"""
    BEGIN;
    CREATE EXTENSION IF NOT EXISTS vector;
    CREATE TABLE photo_vectors_dry_run (vector halfvec({DIMENSIONS}));
    CREATE INDEX ON photo_vectors_dry_run USING hnsw (vector halfvec_ip_ops);
    ROLLBACK
"""
_TRY_TO_WRITE: Final = """
    DELETE FROM photo_vectors WHERE false;
    INSERT INTO photo_vectors SELECT id, changed_at, vector::halfvec FROM photo_vectors WHERE false;
    UPDATE photo_vectors_state SET size = size WHERE false
"""
# pgvector's binary format begins with two 16-bit numbers: the dimensions, and an unused zero.
_HALFVEC_HEADER: Final = struct.pack(">HH", DIMENSIONS, 0)


class VectorRow(NamedTuple):
    """A row of ``photo_vectors``. It has no owner or other fact about the photo."""

    id: str
    changed_at: datetime  # the vector's time in MongoDB
    vector: bytes  # big-endian float16 values: the difference from the mean vector


class LockedTables:
    """The tables, while this process has their lock.

    Transactions are explicit, because after an error asyncpg would wait for a rollback from a
    server that may not respond. The session closes the connection instead.
    """

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self._can_send_vectors = False

    async def state(self, installation: str) -> IndexState:
        """Return the state of the index; create its tables for *installation* if necessary."""
        while (state := await read_state(self.connection)) is None:
            self._can_send_vectors = False  # a recreated extension needs its codec registered again
            await self.connection.execute(f"BEGIN; {_CREATE_TABLES}")
            await self.connection.execute(
                "INSERT INTO photo_vectors_state (installation) VALUES ($1)", installation
            )
            await self.connection.execute("COMMIT")
        return state

    async def begin_filling(self, generation: str, at: datetime) -> None:
        """Forget how far the index has got, but keep its rows."""
        await self.connection.execute(
            "UPDATE photo_vectors_state "
            "SET generation = $1, polled_at = $2, indexed_until = NULL, is_filled = false",
            generation,
            at,
        )

    async def end_poll(self, began: datetime) -> None:
        """Record that the index has all changes before *began*."""
        await self.connection.execute(
            "UPDATE photo_vectors_state SET indexed_until = $1, polled_at = $1, is_filled = true",
            began,
        )

    async def move_bookmark(self, indexed_until: datetime) -> None:
        await self.connection.execute(
            "UPDATE photo_vectors_state SET indexed_until = greatest(indexed_until, $1)",
            indexed_until,
        )

    async def record_size(self, size: int) -> None:
        await self.connection.execute("UPDATE photo_vectors_state SET size = $1", size)

    async def ids(self, after: str, limit: int) -> list[str]:
        rows = await self.connection.fetch(
            "SELECT id FROM photo_vectors WHERE id > $1 ORDER BY id LIMIT $2", after, limit
        )
        return [row["id"] for row in rows]

    async def times(self, photo_ids: Sequence[str]) -> Mapping[str, datetime]:
        """Return ``changed_at`` for each of *photo_ids* that has a row."""
        rows = await self.connection.fetch(
            "SELECT id, changed_at FROM photo_vectors WHERE id = ANY($1)", photo_ids
        )
        return {row["id"]: row["changed_at"] for row in rows}

    async def replace(self, old_ids: Sequence[str], new_rows: Sequence[VectorRow]) -> None:
        """Delete the rows of *old_ids* and add *new_rows*, because shards refuse an upsert."""
        if not (old_ids or new_rows):
            return
        await self._register_halfvec()
        await self.connection.execute("BEGIN")
        await self.connection.execute("DELETE FROM photo_vectors WHERE id = ANY($1)", old_ids)
        for rows in batched(new_rows, ROWS_PER_STATEMENT):
            await self.connection.copy_records_to_table("photo_vectors", records=rows)
        growth = len(new_rows) - len(old_ids)
        await self.connection.execute("UPDATE photo_vectors_state SET size = size + $1", growth)
        await self.connection.execute("COMMIT")

    async def _register_halfvec(self) -> None:
        """Register the codec with which asyncpg sends pgvector's type ``halfvec``, if necessary."""
        if self._can_send_vectors:
            return
        schema = await self.connection.fetchval(
            "SELECT nspname FROM pg_extension JOIN pg_namespace ON pg_namespace.oid = extnamespace "
            "WHERE extname = 'vector'"
        )
        await self.connection.set_type_codec(
            "halfvec",
            schema=schema,
            encoder=lambda values: _HALFVEC_HEADER + values,
            decoder=bytes,
            format="binary",
        )
        self._can_send_vectors = True


class VectorWriter:
    """Writes the index at *url*."""

    def __init__(self, url: str) -> None:
        self._session = PostgresSession(url, _SETTINGS, writes=True, timeout_s=TIMEOUT_S)
        self._tables: LockedTables | None = None

    def close(self) -> None:
        self._session.close()

    async def dry_run(self) -> None:
        """Try what the role has to do, but change nothing; raise SearchUnavailableError."""
        async with self._session.use() as connection:
            state = await read_state(connection)
            if state is None or not state.has_graph:
                await connection.execute(_TRY_TO_CREATE)
            if state is not None:
                await connection.execute(_TRY_TO_WRITE)

    @asynccontextmanager
    async def lock(self) -> AsyncIterator[LockedTables | None]:
        """Yield the tables, or None if another process has them; raise SearchUnavailableError.

        The lock belongs to the connection that writes, so a process that has lost it cannot write.
        """
        async with self._session.use_with_lock(_LOCK) as connection:
            if connection is None:
                yield None
                return
            if self._tables is None or self._tables.connection is not connection:
                self._tables = LockedTables(connection)
            yield self._tables
