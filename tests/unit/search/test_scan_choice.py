"""How a query searches the index in PostgreSQL."""

import numpy as np
import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.search.pgvector_index import MAX_EXACT, _choose_scan
from photo_pipeline.search.ranking import Query
from photo_pipeline.storage.postgres.reader import MAX_SAMPLE, Scan
from photo_pipeline.storage.postgres.state import IndexState


@pytest.mark.parametrize(
    ("among", "size", "is_filled", "has_graph", "expected"),
    [
        # The graph and the sample would miss most photos of a selection.
        (["a"], MAX_SAMPLE + 1, True, True, Scan.EXACT),
        (["a"], MAX_SAMPLE + 1, True, False, Scan.EXACT),
        (["a"], 1, False, True, Scan.EXACT),
        ([], MAX_SAMPLE + 1, True, True, Scan.EXACT),
        (None, MAX_EXACT, True, True, Scan.EXACT),
        (None, MAX_EXACT + 1, True, True, Scan.GRAPH),
        (None, MAX_SAMPLE, True, False, Scan.EXACT),
        (None, MAX_SAMPLE + 1, True, False, Scan.SAMPLE),
        # While the index is filled, its table may be larger than its size says.
        (None, 1, False, True, Scan.GRAPH),
        (None, 1, False, False, Scan.SAMPLE),
    ],
)
def test_only_a_large_search_without_a_selection_is_approximate(
    among: list[str] | None, size: int, is_filled: bool, has_graph: bool, expected: Scan
) -> None:
    query = Query(vector=np.ones(1, np.float32), min_score=0, limit=1, among=among)
    state = IndexState(
        installation="storage",
        generation="first",
        indexed_until=None,
        polled_at=utc_now(),
        is_filled=is_filled,
        size=size,
        has_graph=has_graph,
    )
    assert _choose_scan(query, state) is expected
