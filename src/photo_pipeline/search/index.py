"""An exact nearest-neighbour index in memory: a query is compared with every vector.

At a million vectors that takes a fraction of a second. A graph index would take minutes to build at
each start, so larger libraries keep theirs in PostgreSQL (``pgvector_index.py``).
"""

from collections.abc import Iterable, Mapping
from itertools import islice
from typing import Final

import numpy as np
import simsimd
from numpy.typing import NDArray

from photo_pipeline.domain.messages.search import SCORE_DIGITS, Hit
from photo_pipeline.domain.rules.vectors import DIMENSIONS
from photo_pipeline.search.ranking import Query
from photo_pipeline.search.vector_math import Vector, subtract_mean

BLOCK_ROWS: Final = 16_384  # 12 MB: the index grows and shrinks by blocks, and is never copied
_ROW: Final = np.dtype([("step", np.float32), ("values", np.int8, DIMENSIONS)])
"""A quantized vector: the original is approximately ``mean + step * values``."""
_MAX_INT8: Final = 127

MAX_ERROR_STEPS: Final = 2.0
"""How far an estimate can be from the score, in steps of the quantized query. Rounding gives an
error of 0.3 steps (one standard deviation) for a photo that is very far from the mean."""
CANDIDATES_PER_HIT: Final = 4

type RowNumbers = NDArray[np.intp]


class VectorIndex:
    """The vectors of at most *capacity* photos, with one byte per value. Not thread-safe.

    A row stores the difference from *mean*, the vector of an average photo. The differences are
    small, so they lose less precision in int8. ``evicted`` counts the old vectors that were dropped
    to make room.
    """

    def __init__(self, mean: Vector, capacity: int) -> None:
        self.mean = mean
        self.capacity = capacity
        self.evicted = 0
        self._blocks: list[NDArray[np.void]] = []
        self._id_by_row: list[str] = []
        self._row_by_id: dict[str, int] = {}  # in the order of insertion

    def __len__(self) -> int:
        return len(self._id_by_row)

    def update(self, photo_ids: Iterable[str], vectors: Mapping[str, bytes]) -> None:
        """Remove the vectors of *photo_ids*, then add *vectors*, whose ids must be among those."""
        for photo_id in photo_ids:
            self._remove(photo_id)
        rows = _quantize(subtract_mean(vectors.values(), self.mean))
        for photo_id, row in zip(vectors, rows, strict=True):
            block, offset = divmod(len(self._id_by_row), BLOCK_ROWS)
            if block == len(self._blocks):
                self._blocks.append(np.zeros(BLOCK_ROWS, _ROW))
            self._blocks[block][offset] = row
            self._row_by_id[photo_id] = len(self._id_by_row)
            self._id_by_row.append(photo_id)
        excess = max(0, len(self) - self.capacity)
        for photo_id in list(islice(self._row_by_id, excess)):  # the oldest
            self._remove(photo_id)
            self.evicted += 1
        blocks_needed = len(self) // BLOCK_ROWS + 1
        del self._blocks[blocks_needed:]

    def nearest(self, query: Query) -> list[Hit]:
        """Return the best hits of *query*."""
        if query.among is None:
            return self._search_all(query) if self._id_by_row else []
        row_numbers = {
            self._row_by_id[photo_id] for photo_id in query.among if photo_id in self._row_by_id
        }
        return self._rank(np.fromiter(row_numbers, np.intp), query)

    def _search_all(self, query: Query) -> list[Hit]:
        """Estimate all scores in int8, which is cheap, and rescore only the best candidates."""
        quantized_query = _quantize(query.vector[None])[0]
        estimates = self._estimate(quantized_query) + float(self.mean @ query.vector)
        max_error = MAX_ERROR_STEPS * float(quantized_query["step"])
        may_match = estimates >= query.min_score - max_error
        if query.after is not None:
            after_score, _ = query.after
            may_match &= np.minimum(estimates, 1) <= after_score + max_error
        candidates = np.flatnonzero(may_match)
        # Score the best candidates exactly. Take more until no other candidate can beat the hits.
        count = CANDIDATES_PER_HIT * query.limit
        while count < len(candidates):
            best_positions = np.argpartition(estimates[candidates], -count)[-count:]
            best_rows = candidates[best_positions]
            hits = self._rank(best_rows, query)
            if len(hits) == query.limit:
                last_score, _ = hits[-1]
                highest_score_of_rest = estimates[best_rows].min() + max_error
                if last_score > highest_score_of_rest:
                    return hits
            count *= CANDIDATES_PER_HIT
        return self._rank(candidates, query)

    def _estimate(self, quantized_query: np.void) -> NDArray[np.float32]:
        """Return each row's approximate dot product with the query."""
        query_values = np.ascontiguousarray(quantized_query["values"])
        parts = []
        for number, block in enumerate(self._blocks):
            used_rows = block[: len(self._id_by_row) - number * BLOCK_ROWS]
            if len(used_rows):
                products = simsimd.cdist(used_rows["values"], query_values[None], "dot")
                parts.append(np.asarray(products).reshape(-1) * used_rows["step"])
        return np.asarray(np.concatenate(parts) * quantized_query["step"], np.float32)

    def _rank(self, rows: RowNumbers, query: Query) -> list[Hit]:
        """Return the best hits of *query* in *rows*."""
        if query.without is not None:
            is_in_class = self._dot(rows, query.without.weights) > query.without.threshold
            rows = rows[~is_in_class]
        cosines = self._dot(rows, query.vector)
        scores = np.minimum(cosines, 1, dtype=np.float64).round(SCORE_DIGITS)
        matches = scores >= query.min_score
        if query.after is not None:
            after_score, after_id = query.after
            matches &= scores <= after_score
            for tied in np.flatnonzero(matches & (scores == after_score)):
                matches[tied] = self._id_by_row[rows[tied]] < after_id
        if np.count_nonzero(matches) > query.limit:
            # Keep all rows that tie for the last rank, because ids break ties.
            last_score = np.partition(scores[matches], -query.limit)[-query.limit]
            matches &= scores >= last_score
        photo_ids = [self._id_by_row[row] for row in rows[matches].tolist()]
        hits = zip(scores[matches].tolist(), photo_ids, strict=True)
        return sorted(hits, reverse=True)[: query.limit]

    def _dot(self, rows: RowNumbers, vector: Vector) -> Vector:
        """Return the dot product of *vector* with the photo in each of *rows*."""
        products = np.empty(len(rows), np.float32)
        block_numbers, offsets = np.divmod(rows, BLOCK_ROWS)
        for number in np.unique(block_numbers):
            in_block = block_numbers == number
            chosen = self._blocks[number].take(offsets[in_block])
            # Unlike ``@``, einsum needs no float copy and no threads, and a score does not depend
            # on its row, which pagination relies on.
            products[in_block] = np.einsum("ij,j->i", chosen["values"], vector) * chosen["step"]
        # A row stores only its difference from the mean, so add the mean's product.
        return products + float(self.mean @ vector)

    def _remove(self, photo_id: str) -> None:
        """Remove the photo's row, and fill the gap with the last row."""
        row = self._row_by_id.pop(photo_id, None)
        if row is None:
            return
        last_id = self._id_by_row.pop()
        last_row = len(self._id_by_row)
        if row != last_row:
            moved = self._blocks[last_row // BLOCK_ROWS][last_row % BLOCK_ROWS]
            self._blocks[row // BLOCK_ROWS][row % BLOCK_ROWS] = moved
            self._id_by_row[row] = last_id
            self._row_by_id[last_id] = row


def _quantize(vectors: Vector) -> NDArray[np.void]:
    rows = np.empty(len(vectors), _ROW)
    rows["step"] = np.abs(vectors).max(axis=1, initial=1e-6) / _MAX_INT8
    rows["values"] = np.rint(vectors / rows["step"][:, None])
    return rows
