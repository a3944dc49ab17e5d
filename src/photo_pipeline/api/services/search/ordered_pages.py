"""Paginate lists that are sorted by upload time, publication, date taken or file name."""

import re
import time
from typing import Annotated, Final

from pydantic import BeforeValidator, Field

from photo_pipeline.api.http.paging import CURSOR, EXPECTED_CURSOR, PageQuery
from photo_pipeline.domain.values.search import name_order, published_order, taken_order
from photo_pipeline.domain.values.search.name_order import NamePosition
from photo_pipeline.domain.values.search.published_order import PublishedKey
from photo_pipeline.domain.values.search.taken_order import TakenKey
from photo_pipeline.errors import InvalidQueryError
from photo_pipeline.runtime.text.user_input import clean
from photo_pipeline.storage.estimates import EXACT_UP_TO

TAKEN: Final = "taken"

MAX_SEARCH_S: Final = 5.0
"""A search fills its page in steps of bounded cost, and starts no further step after this time."""

INCOMPLETE: Final = (
    "The search stopped before the page was full, and continues at `next_cursor`. That happens "
    f"only in a library of more than {EXACT_UP_TO:,} photos: after {MAX_SEARCH_S:g} seconds, or "
    "earlier with `partial=true`."
)

_WRONG_CURSOR: Final = f"cursor: must be {EXPECTED_CURSOR} in this order"


class OrderedPageQuery(PageQuery):
    """The query parameters of a list of photos or days in any order."""

    cursor: Annotated[str | None, BeforeValidator(clean)] = Field(default=None, description=CURSOR)
    partial: bool = Field(
        default=False,
        description="`true`: respond quickly in a large library, even if the page is then short "
        "or empty. Such a page has `incomplete`.",
    )

    def deadline(self) -> float:
        """Return the monotonic time after which a search may return an incomplete page."""
        return time.monotonic() + (0 if self.partial else MAX_SEARCH_S)

    def position(self, *, by_taken: bool) -> tuple[str | None, TakenKey | None]:
        """Parse the cursor into a pair of positions, of which at most one is set.

        The first is for the order by upload time. The second is for the order by date taken, which
        *by_taken* selects. Raises InvalidQueryError if the cursor does not fit that order.
        """
        if self.cursor is None:
            return None, None
        is_taken_cursor = "_" in self.cursor  # <taken_at>_<id>
        if by_taken != is_taken_cursor or not re.fullmatch(taken_order.CURSOR, self.cursor):
            raise InvalidQueryError(_WRONG_CURSOR)
        if by_taken:
            return None, TakenKey.parse(self.cursor)
        return self.cursor, None

    def name_position(self) -> NamePosition | None:
        """Parse the cursor of the order by file name, or raise InvalidQueryError."""
        cursor = self._checked_cursor(name_order.CURSOR)
        return NamePosition.parse(cursor) if cursor else None

    def published_position(self) -> PublishedKey | None:
        """Parse the cursor of the order by publication, or raise InvalidQueryError."""
        cursor = self._checked_cursor(published_order.CURSOR)
        return PublishedKey.parse(cursor) if cursor else None

    def _checked_cursor(self, pattern: str) -> str | None:
        if self.cursor is not None and not re.fullmatch(pattern, self.cursor):
            raise InvalidQueryError(_WRONG_CURSOR)
        return self.cursor
