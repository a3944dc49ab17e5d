"""Read the state of the search index.

The index is first filled with all vectors from MongoDB, and then polls MongoDB for changes. Its
graph is pgvector's HNSW index.
"""

from dataclasses import dataclass
from datetime import datetime
from typing import Final

import asyncpg

from photo_pipeline.storage.postgres.connection import Connection

# relkind 'p' means a partitioned table.
_READ_STATE: Final = """
    SELECT installation, generation, indexed_until, polled_at, is_filled, size,
        (SELECT relkind = 'p' FROM pg_class WHERE oid = 'photo_vectors'::regclass)
        OR EXISTS (
            SELECT FROM pg_index
            WHERE indexrelid = to_regclass('photo_vectors_graph') AND indisvalid
        ) AS has_graph
    FROM photo_vectors_state
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class IndexState:
    """The only row of the table ``photo_vectors_state``. Its times are MongoDB's."""

    installation: str  # the id of the photo storage
    generation: str  # see ``MongoSearchProgress.generation``
    indexed_until: datetime | None  # the index has all earlier changes of vectors
    polled_at: datetime  # when the last complete poll began; before that, when filling began
    is_filled: bool
    size: int  # the number of vectors
    has_graph: bool  # assumed for a partitioned table, whose shards have their own graphs


async def read_state(connection: Connection) -> IndexState | None:
    """Return the state of the index, or None if it has no tables yet."""
    try:
        row = await connection.fetchrow(_READ_STATE)
    except asyncpg.UndefinedTableError:
        return None
    return IndexState(**dict(row)) if row else None
