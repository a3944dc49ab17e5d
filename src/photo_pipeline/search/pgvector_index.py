"""Rank photos with the index in PostgreSQL. A process keeps no vectors in memory for that."""

from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, closing
from dataclasses import replace
from datetime import timedelta
from typing import Final, Never

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import SearchUnavailableError
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.periodic import repeat
from photo_pipeline.search.pgvector_follower import PgvectorFollower, raise_if_foreign
from photo_pipeline.search.polling import POLL_INTERVAL_S
from photo_pipeline.search.ranking import Query, Ranking
from photo_pipeline.search.vector_math import Vector
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.postgres.errors import explain
from photo_pipeline.storage.postgres.reader import MAX_SAMPLE, RowQuery, Scan, VectorReader
from photo_pipeline.storage.postgres.state import IndexState
from photo_pipeline.storage.vectors import Vectors

MAX_EXACT: Final = 20_000  # comparing this many vectors costs as much as a walk through the graph
MAX_LAG: Final = timedelta(seconds=30)  # an index that is further behind is incomplete
_BEING_CREATED: Final = "the search index is being created; try again in a moment"


class PgvectorIndex:
    """Search the index with *reader*. Each replica has a *follower*, and these write it in turn."""

    def __init__(
        self,
        reader: VectorReader,
        follower: PgvectorFollower,
        *,
        mean: Vector,
        vectors: Vectors,
        installation: Callable[[], Awaitable[str | None]],
    ) -> None:
        self.mean = mean
        self.size = 0
        self.indexed_until = utc_now()
        self._reader = reader
        self._follower = follower
        self._vectors = vectors
        self._installation = installation
        self._outage: SearchUnavailableError | None = None

    async def wait_until_loaded(self) -> None:
        """Return at once, because all replicas share this index."""

    async def rank(self, query: Query) -> Ranking:
        # Fail at once, so that requests for the vectors of phrases do not wait behind this one.
        if self._outage is not None:
            raise SearchUnavailableError(self._outage.message)
        # Wait for the latest photos only if the follower can catch up quickly.
        if self._follower.problem is None and utc_now() - self.indexed_until <= MAX_LAG:
            await self._follower.poller.catch_up()
        state = await self._refresh_state()
        if state is None:
            problem = self._follower.problem
            raise SearchUnavailableError(problem.message if problem else _BEING_CREATED)
        scan = _choose_scan(query, state)
        rows = await self._reader.nearest(_as_row_query(query, self.mean), scan)
        hits = [(score, photo_id) for score, photo_id in rows if score >= query.min_score]
        is_page_full = len(hits) == query.limit
        fell_below_min_score = len(hits) < len(rows)
        has_run_out_of_rows = not is_page_full and not fell_below_min_score
        is_cut_short = scan is Scan.SAMPLE or (scan is Scan.GRAPH and has_run_out_of_rows)
        return Ranking(hits, incomplete=is_cut_short or not _is_current(state))

    async def check_server(self) -> None:
        """Raise SearchUnavailableError if the latest attempt to use PostgreSQL has failed."""
        if self._outage is not None:
            raise SearchUnavailableError(explain(self._outage))

    async def check(self) -> None:
        """Raise SearchUnavailableError with cause and remedy, unless the index is complete."""
        await self.check_server()
        try:
            problem = await self._find_problem()
        except SearchUnavailableError as error:
            problem = explain(error)
        if problem is not None:
            raise SearchUnavailableError(problem)

    async def _find_problem(self) -> str | None:
        state = await self._refresh_state()
        poll_error = self._follower.problem
        if state is None:
            return explain(poll_error) if poll_error else _BEING_CREATED
        if poll_error is not None:
            return f"not updated: {explain(poll_error)}"
        unfinished = await describe_unfinished(state, self._reader, self._vectors)
        failure = self._follower.maintenance_problem
        if failure is None:
            return unfinished
        task = "vacuum the index" if state.has_graph else "build the graph"
        problem = f"the last attempt to {task} failed: {failure}"
        return f"{unfinished}; {problem}" if unfinished else problem

    async def watch(self) -> Never:
        """Notice when PostgreSQL fails and returns, and keep the metrics up to date."""
        await repeat("search index", self._refresh_state, POLL_INTERVAL_S)

    async def _refresh_state(self) -> IndexState | None:
        """Read the index's state, and update ``size``, ``indexed_until`` and the known outage."""
        installation = await self._installation()
        try:
            state = await self._reader.state()
            if state is not None:
                raise_if_foreign(state, installation)
        except SearchUnavailableError as error:
            self._outage = error
            raise
        self._outage = None
        if state is not None:
            self.size = state.size
            self.indexed_until = state.indexed_until or state.polled_at
        return state


async def describe_unfinished(
    state: IndexState, reader: VectorReader, vectors: Vectors
) -> str | None:
    """Return what the index still lacks, or None if it is complete."""
    if not state.is_filled:
        return f"filling: {state.size:,} of about {await vectors.estimate_count():,} vectors"
    if not _is_current(state):
        return f"behind: it lacks the changes since {state.indexed_until:%Y-%m-%d %H:%M:%S} UTC"
    if state.has_graph or state.size <= MAX_EXACT:
        return None
    progress = await reader.graph_progress()
    if progress is None:
        return "the graph is missing"
    return f"building the graph: {progress:,} of {state.size:,} vectors"


def _is_current(state: IndexState) -> bool:
    if not state.is_filled or state.indexed_until is None:
        return False
    return utc_now() - state.indexed_until <= MAX_LAG


def _choose_scan(query: Query, state: IndexState) -> Scan:
    # The graph misses most hits of a selection, because it knows nothing of the filter.
    if query.among is not None:
        return Scan.EXACT
    max_exact = MAX_EXACT if state.has_graph else MAX_SAMPLE
    if state.is_filled and state.size <= max_exact:  # until then, the table may be larger
        return Scan.EXACT
    return Scan.GRAPH if state.has_graph else Scan.SAMPLE


def _as_row_query(query: Query, mean: Vector) -> RowQuery:
    """Translate *query* for rows that store the difference from *mean*, which suits the graph."""
    row_query = RowQuery(
        vector=query.vector.tolist(),
        offset=float(mean @ query.vector),
        limit=query.limit,
        among=query.among,
        after=query.after,
    )
    if query.without is None:
        return row_query
    threshold = query.without.threshold - float(mean @ query.without.weights)
    return replace(row_query, weights=query.without.weights.tolist(), threshold=threshold)


@asynccontextmanager
async def open_pgvector_index(
    url: str,
    *,
    mean: Vector,
    vectors: Vectors,
    progress: MongoSearchProgress,
    installation: Callable[[], Awaitable[str | None]],
) -> AsyncIterator[PgvectorIndex]:
    """Yield the index at *url* and keep it up to date, without waiting for PostgreSQL."""
    follower = PgvectorFollower(
        url, mean=mean, vectors=vectors, progress=progress, installation=installation
    )
    with closing(VectorReader(url)) as reader:
        index = PgvectorIndex(
            reader, follower, mean=mean, vectors=vectors, installation=installation
        )
        async with (
            run_in_background(follower.follow()),
            run_in_background(follower.keep_maintained()),
            run_in_background(index.watch()),
        ):
            yield index
