"""The interface of the store of embedding vectors (``domain/rules/vectors.py``)."""

from collections.abc import AsyncIterator, Mapping, Sequence
from datetime import datetime, timedelta
from typing import Final, Protocol

from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.rules.vectors import expects_vector

KEEP_REMOVALS: Final = timedelta(days=7)
"""How long a removal is kept, so that lagging search indexes and late workers notice it."""


class Vectors(Protocol):
    """The vector of each photo. Every method may raise StoreUnavailableError.

    *run* is the number of the photo's processing run; a write with an outdated number is ignored.
    Deleting a photo increments the number, so a late worker cannot bring its vector back.
    """

    async def put(self, photo_id: str, run: int, vector: bytes, *, recipe: str | None) -> None:
        """Store a photo's *vector*; *recipe* is the recipe hash of the detection that made it."""

    async def remove(self, photo_id: str, run: int) -> None:
        """Remove the vector of a photo, if it has one."""

    async def get_all(self, photo_ids: Sequence[str]) -> Mapping[str, bytes]:
        """Return the vectors by photo id. Photos without a vector are omitted."""

    async def recipes(self, photo_ids: Sequence[str]) -> Mapping[str, str | None]:
        """Return the recipe hash of each photo's vector. Photos without a vector are omitted."""

    async def estimate_count(self) -> int:
        """Return roughly how many vectors there are. Recent removals count too."""

    def changes(self, since: datetime | None) -> AsyncIterator[Mapping[str, datetime]]:
        """Yield when each vector was last stored or removed, oldest first, in batches."""


async def lacking_vectors(photos: Sequence[Photo], vectors: Vectors) -> list[Photo]:
    """Return the *photos* that should have a vector, but whose vector is missing or outdated."""
    expected = [photo for photo in photos if expects_vector(photo)]
    recipes = await vectors.recipes([photo.id for photo in expected]) if expected else {}
    return [photo for photo in expected if recipes.get(photo.id) != photo.stages[DETECT].recipe]
