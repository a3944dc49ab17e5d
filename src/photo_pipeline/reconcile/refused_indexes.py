"""Notice that MongoDB refuses to create an index."""

from photo_pipeline.errors import IndexRefusedError
from photo_pipeline.runtime.periodic import CreateIndexes


class IndexCreation:
    """Creates indexes, with a health check that fails from a refusal until all of them exist."""

    def __init__(self, create_indexes: CreateIndexes) -> None:
        self._create_indexes = create_indexes
        self._refusal: str | None = None

    async def check(self) -> None:
        if self._refusal:
            raise IndexRefusedError(self._refusal)

    async def create(self) -> None:
        """Create the missing indexes. May raise StoreUnavailableError."""
        try:
            await self._create_indexes()
        except IndexRefusedError as error:
            self._refusal = error.message
            raise
        self._refusal = None
