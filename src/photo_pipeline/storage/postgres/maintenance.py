"""Build the graph of the search index, and clear deleted vectors from it.

The graph is pgvector's HNSW index, which finds near vectors without comparing all of them.
"""

from typing import Final

import asyncpg
import structlog

from photo_pipeline.storage.postgres.connection import Connection, PostgresSession
from photo_pipeline.storage.postgres.state import read_state

log = structlog.get_logger()

TIMEOUT_S: Final = 24 * 3600.0  # the server finishes a statement even if this process has ended
_LOCK: Final = 0x70686F746F02  # the key of an advisory lock: "photo" in ASCII, and a number
_SETTINGS: Final = {"statement_timeout": "0", "idle_session_timeout": "30s"}


async def maintain(url: str) -> bool:
    """Do the maintenance that is due; raise SearchUnavailableError.

    Return False if it has to wait, because the index is not filled or another process is at it.
    """
    session = PostgresSession(url, _SETTINGS, writes=True, timeout_s=TIMEOUT_S)
    try:
        async with session.use_with_lock(_LOCK) as connection:
            if connection is None:
                return False
            state = await read_state(connection)
            if state is None or not state.is_filled:
                return False
            if not state.has_graph:
                await _build_graph(connection, state.size)
            await _vacuum_daily(connection)
            return True
    finally:
        session.close()


async def _build_graph(connection: Connection, size: int) -> None:
    """Build the graph for all rows at once, which takes a sixth of the time of adding each."""
    log.info("search.graph_building", photos=size)
    try:
        await _create_index(connection)
    except (asyncpg.DiskFullError, asyncpg.OutOfMemoryError) as error:
        # Parallel workers share all of maintenance_work_mem through /dev/shm, which has 64 MB in
        # Docker by default. Such a build fails at its start.
        log.warning("search.graph_building_serially", error=str(error))
        await connection.execute("SET max_parallel_maintenance_workers = 0")
        await _create_index(connection)
    await connection.execute("ANALYZE photo_vectors")
    log.info("search.graph_built", photos=size)


async def _create_index(connection: Connection) -> None:
    # An interrupted build leaves an invalid index behind.
    await connection.execute("DROP INDEX CONCURRENTLY IF EXISTS photo_vectors_graph")
    await connection.execute(
        "CREATE INDEX CONCURRENTLY photo_vectors_graph ON photo_vectors "
        "USING hnsw (vector halfvec_ip_ops)"
    )


async def _vacuum_daily(connection: Connection) -> None:
    """Vacuum the table, because autovacuum leaves a few deleted rows in the graph for ever."""
    is_due = await connection.fetchval(
        "SELECT vacuumed_at < now() - interval '1 day' FROM photo_vectors_state"
    )
    if is_due:
        # Parallel workers would need /dev/shm, and gain nothing: one of them gets the whole graph.
        await connection.execute("VACUUM (INDEX_CLEANUP ON, PARALLEL 0) photo_vectors")
        await connection.execute("UPDATE photo_vectors_state SET vacuumed_at = now()")
        log.info("search.index_vacuumed")
