"""An exact nearest-neighbour index in memory: a query is compared with every vector.

At a million vectors that takes a fraction of a second. A graph index would take minutes to build at
each start, miss a tenth of the best hits, and be slow to filter.
"""

from collections.abc import Collection, Iterable, Mapping
from importlib.resources import files
from itertools import islice
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.domain.search.messages import SCORE_DIGITS, Hit
from photo_pipeline.domain.search.vectors import DIMENSIONS

Vector = NDArray[np.float32]

BLOCK_ROWS: Final = 16_384  # 12 MB: the index grows and shrinks by blocks, and is never copied
_ROW: Final = np.dtype([("step", np.float32), ("values", np.int8, DIMENSIONS)])
"""A quantized vector: the original is approximately ``mean + step * values``."""
_MAX_INT8: Final = 127


class Classifier(NamedTuple):
    """A vector belongs to the class if its dot product with the weights exceeds the threshold."""

    weights: Vector
    threshold: float


def as_array(vector: bytes) -> Vector:
    """Return the values of one stored vector, or of several."""
    return np.frombuffer(vector, "<f2").astype(np.float32)


def read_vector(file: str) -> Vector:
    return as_array((files(__package__) / file).read_bytes())


def mean_vector() -> Vector:
    """Return the mean of the vectors of a few hundred everyday photos."""
    return read_vector("mean_vector.f16")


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
        self._ids: list[str] = []
        self._rows: dict[str, int] = {}  # in the order of insertion

    def __len__(self) -> int:
        return len(self._ids)

    def update(self, photo_ids: Iterable[str], vectors: Mapping[str, bytes]) -> None:
        """Remove the vectors of *photo_ids*, then add *vectors*, whose ids must be among those."""
        for photo_id in photo_ids:
            self._remove(photo_id)
        for photo_id, row in zip(vectors, self._quantize(vectors.values()), strict=True):
            block, offset = divmod(len(self._ids), BLOCK_ROWS)
            if block == len(self._blocks):
                self._blocks.append(np.zeros(BLOCK_ROWS, _ROW))
            self._blocks[block][offset] = row
            self._rows[photo_id] = len(self._ids)
            self._ids.append(photo_id)
        excess = max(0, len(self) - self.capacity)
        for photo_id in list(islice(self._rows, excess)):  # the oldest
            self._remove(photo_id)
            self.evicted += 1
        blocks_needed = len(self) // BLOCK_ROWS + 1
        del self._blocks[blocks_needed:]

    def nearest(
        self,
        query: Vector,
        *,
        min_score: float,
        limit: int,
        among: Collection[str] | None = None,
        after: Hit | None = None,
        without: Classifier | None = None,
    ) -> list[Hit]:
        """Return the best hits that rank below *after*, only from the ids *among* if given.

        Photos of the class *without* are left out.
        """
        if among is None:
            ids, blocks = self._ids, self._blocks
        else:
            ids = [photo_id for photo_id in dict.fromkeys(among) if photo_id in self._rows]
            blocks = [np.array([self._row(self._rows[photo_id]) for photo_id in ids], _ROW)]
        if not ids:
            return []
        cosines = self._dot(blocks, query)[: len(ids)]
        scores = np.minimum(cosines, 1, dtype=np.float64).round(SCORE_DIGITS)
        rows = np.flatnonzero(scores >= min_score)
        if without is not None:
            rows = rows[self._dot(blocks, without.weights)[rows] <= without.threshold]
        if after is not None:
            after_score, after_id = after
            tied = [row for row in rows[scores[rows] == after_score] if ids[row] < after_id]
            lower = rows[scores[rows] < after_score]
            rows = np.concatenate([lower, np.array(tied, np.intp)])
        if len(rows) > limit:  # keep all rows that tie for the last rank, because ids break ties
            last_score = np.partition(scores[rows], -limit)[-limit]
            rows = rows[scores[rows] >= last_score]
        hits = zip(scores[rows].tolist(), (ids[row] for row in rows), strict=True)
        return sorted(hits, reverse=True)[:limit]

    def _dot(self, blocks: Iterable[NDArray[np.void]], vector: Vector) -> Vector:
        # einsum computes each row's dot product with the vector. Unlike ``@``, it needs no float
        # copy and no threads, and a score does not depend on its row, which pagination relies on.
        parts = [np.einsum("ij,j->i", block["values"], vector) * block["step"] for block in blocks]
        mean_score = float(self.mean @ vector)  # a row stores only its difference from the mean
        return np.asarray(np.concatenate(parts) + mean_score)

    def _quantize(self, vectors: Iterable[bytes]) -> NDArray[np.void]:
        # The vectors come from the sandbox, which is not trusted: they may contain NaN or infinity.
        values = np.nan_to_num(as_array(b"".join(vectors)), posinf=0, neginf=0)
        differences = values.reshape(-1, DIMENSIONS) - self.mean
        rows = np.empty(len(differences), _ROW)
        rows["step"] = np.abs(differences).max(axis=1, initial=1e-6) / _MAX_INT8
        rows["values"] = np.rint(differences / rows["step"][:, None])
        return rows

    def _row(self, row: int) -> np.void:
        found: np.void = self._blocks[row // BLOCK_ROWS][row % BLOCK_ROWS]
        return found

    def _remove(self, photo_id: str) -> None:
        """Remove the photo's row, and fill the gap with the last row."""
        if (row := self._rows.pop(photo_id, None)) is None:
            return
        last_id = self._ids.pop()
        last = len(self._ids)
        if row != last:
            self._blocks[row // BLOCK_ROWS][row % BLOCK_ROWS] = self._row(last)
            self._ids[row], self._rows[last_id] = last_id, row
