"""Cursors of lists that follow either the time of the upload or the date taken."""

import re
from typing import Annotated, Final

from pydantic import BeforeValidator, Field

from photo_pipeline.domain.search import taken_order
from photo_pipeline.domain.search.taken_order import TakenKey
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.http.paging import CURSOR, EXPECTED_CURSOR, PageQuery
from photo_pipeline.text.typed_text import clean

TAKEN: Final = "taken"


class OrderedPageQuery(PageQuery):
    """The query parameters of a list of photos or days in either order."""

    cursor: Annotated[str | None, BeforeValidator(clean)] = Field(None, description=CURSOR)

    def position(self, *, by_taken: bool) -> tuple[str | None, TakenKey | None]:
        """Return the cursor as a sort key or as a TakenKey; raise InvalidRequestError."""
        if self.cursor is None:
            return None, None
        if by_taken != ("_" in self.cursor) or not re.fullmatch(taken_order.CURSOR, self.cursor):
            raise InvalidRequestError(
                f"invalid query: cursor: must be {EXPECTED_CURSOR} in this order"
            )
        return (None, TakenKey.parse(self.cursor)) if by_taken else (self.cursor, None)
