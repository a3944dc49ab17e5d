"""The interface of a search index, which ranks photos by their vectors."""

from collections.abc import Collection
from dataclasses import dataclass
from datetime import datetime
from typing import Protocol

from photo_pipeline.domain.messages.search import Hit
from photo_pipeline.search.vector_math import Classifier, Vector


@dataclass(frozen=True, slots=True, kw_only=True)
class Query:
    """Asks for the *limit* photos that are nearest to *vector*."""

    vector: Vector
    min_score: float
    limit: int
    among: Collection[str] | None = None  # the ids of the only photos to rank
    after: Hit | None = None  # the last hit of the previous page
    without: Classifier | None = None  # photos of this class are left out


@dataclass(frozen=True, slots=True)
class Ranking:
    """The hits, best first. If the ranking is ``incomplete``, other photos may match too."""

    hits: list[Hit]
    incomplete: bool = False


class SearchIndex(Protocol):
    """An index that follows the vectors in MongoDB."""

    mean: Vector
    """The vector of an average photo. An index stores each photo's difference from it."""
    indexed_until: datetime
    """The index has all changes of vectors before this time."""

    async def wait_until_loaded(self) -> None:
        """Wait while another replica of the role would serve a request better."""

    async def rank(self, query: Query) -> Ranking:
        """Return the hits of *query*, or raise SearchUnavailableError."""
