"""Query the search index. A replica will do for that.

The graph is pgvector's HNSW index, which finds near vectors without comparing all of them.
"""

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import Enum, auto
from typing import Final

from photo_pipeline.domain.messages.search import SCORE_DIGITS, Hit
from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.storage.postgres.connection import PostgresSession
from photo_pipeline.storage.postgres.state import IndexState, read_state

TIMEOUT_S: Final = 5.0  # half of what the API waits for a search
MAX_GRAPH_HITS: Final = 10_000  # each page walks the graph from its best hit again
SPARE_CANDIDATES: Final = 1000
"""How many rows are read beyond the limit, before sorting. The graph returns rows in rounds of
``ef_search``, only roughly in order. The vector of a search text is far from those of all photos,
so some of its best hits appear only in the second round."""
MAX_SAMPLE: Final = 200_000  # comparing these takes a fraction of a second

SETTINGS: Final = {
    "hnsw.ef_search": "1000",  # the maximum
    "hnsw.iterative_scan": "relaxed_order",  # otherwise a scan ends after ef_search rows
    # These two must suffice for MAX_GRAPH_HITS, because a scan that reaches them skips rows.
    "hnsw.max_scan_tuples": "1000000",
    "hnsw.scan_mem_multiplier": "32",
    "enable_sort": "off",  # the planner underestimates what comparing every vector costs
    "jit": "off",
    "plan_cache_mode": "force_custom_plan",
    "statement_timeout": f"{TIMEOUT_S:g}s",
}

_SCALE: Final = 10**SCORE_DIGITS  # the queries scale scores to whole numbers

# The parameters of the queries come from RowQuery: $1 vector, $2 offset, $3 among, $4 weights,
# $5 threshold, $6 and $7 the score and the id of ``after``, $8 limit.

# The operator <#> is the negative dot product. Unlike least(), float8smaller() can run on a shard.
_DISTANCE: Final = "vector <#> $1::real[]::halfvec"
_SCORE: Final = f"round(float8smaller($2 - ({_DISTANCE}), 1) * {_SCALE})"
_FILTERS: Final = """
    ($3::text[] IS NULL OR id = ANY($3))
    AND ($4::real[] IS NULL OR vector <#> $4::real[]::halfvec >= -$5::float8)
"""
_AFTER: Final = "$6::float8 IS NULL OR score < $6 OR (score = $6 AND id < $7)"

_READ_PGVECTOR_VERSION: Final = """
    SELECT coalesce(installed_version, default_version)
    FROM pg_available_extensions WHERE name = 'vector'
"""


class Scan(Enum):
    """How a query finds its rows."""

    EXACT = auto()  #: compare every vector
    SAMPLE = auto()  #: compare MAX_SAMPLE vectors
    GRAPH = auto()  #: walk the graph, for at most MAX_GRAPH_HITS rows


def _exact_query(source: str) -> str:
    return f"""
        SELECT score, id FROM (SELECT id, {_SCORE} AS score FROM {source} WHERE {_FILTERS}) scored
        WHERE {_AFTER} ORDER BY score DESC, id DESC LIMIT $8
    """  # noqa: S608  # only constants


_QUERIES: Final = {
    Scan.EXACT: _exact_query("photo_vectors"),
    Scan.SAMPLE: _exact_query(f"(SELECT * FROM photo_vectors LIMIT {MAX_SAMPLE}) sample"),  # noqa: S608
    Scan.GRAPH: f"""
        WITH nearest AS (
            SELECT id, {_SCORE} AS score FROM photo_vectors WHERE {_FILTERS}
            ORDER BY {_DISTANCE} LIMIT {MAX_GRAPH_HITS}
        ), candidates AS (
            SELECT score, id FROM nearest WHERE {_AFTER} LIMIT $8::bigint + {SPARE_CANDIDATES}
        )
        SELECT score, id FROM candidates ORDER BY score DESC, id DESC LIMIT $8
    """,  # noqa: S608  # only constants
}


@dataclass(frozen=True, slots=True, kw_only=True)
class RowQuery:
    """Asks for the best rows. A row's score is its dot product with *vector*, plus *offset*."""

    vector: Sequence[float]
    offset: float
    limit: int
    among: Collection[str] | None = None
    after: Hit | None = None
    # A row is left out if its dot product with the weights exceeds the threshold.
    weights: Sequence[float] | None = None
    threshold: float = 0.0


@dataclass(frozen=True, slots=True, kw_only=True)
class PostgresServer:
    """What a server offers."""

    version: str
    pgvector: str | None  # the version of that extension, if the server has it


class VectorReader:
    """Reads the index at *url*. Every method may raise SearchUnavailableError."""

    def __init__(self, url: str) -> None:
        self._session = PostgresSession(url, SETTINGS, writes=False, timeout_s=TIMEOUT_S)

    def close(self) -> None:
        self._session.close()

    async def state(self) -> IndexState | None:
        # Retry once: the connection's host may have just failed, and a new connection tries the
        # other hosts too.
        with suppress(SearchUnavailableError):
            return await self._read_state()
        return await self._read_state()

    async def _read_state(self) -> IndexState | None:
        async with self._session.use() as connection:
            state = await read_state(connection)
            if state is None:
                # pgvector may be missing too, and only a new connection looks for its schema.
                self._session.close()
        return state

    async def nearest(self, query: RowQuery, scan: Scan) -> list[Hit]:
        """Return the hits of *query*, best first."""
        after_score = None
        after_id = None
        if query.after is not None:
            score, after_id = query.after
            after_score = round(score * _SCALE)
        async with self._session.use() as connection:
            rows = await connection.fetch(
                _QUERIES[scan],
                query.vector,
                query.offset,
                query.among,
                query.weights,
                query.threshold,
                after_score,
                after_id,
                query.limit,
            )
        return [(score / _SCALE, photo_id) for score, photo_id in rows]

    async def graph_progress(self) -> int | None:
        """Return how many vectors the graph has so far, or None if this host does not build it."""
        async with self._session.use() as connection:
            done: int | None = await connection.fetchval(
                "SELECT max(tuples_done) FROM pg_stat_progress_create_index "
                "WHERE datname = current_database() AND relid = 'photo_vectors'::regclass"
            )
        return done

    async def server(self) -> PostgresServer:
        async with self._session.use() as connection:
            pgvector = await connection.fetchval(_READ_PGVECTOR_VERSION)
            version, _, _ = connection.get_settings().server_version.partition(" ")
        return PostgresServer(version=version, pgvector=pgvector)
