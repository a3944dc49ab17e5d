"""The order by the time of publication: the latest first, and ties by upload time."""

from datetime import UTC, datetime, timedelta
from typing import Final, NamedTuple, Self

from photo_pipeline.domain.values.search.taken_order import PHOTO_ID

EPOCH: Final = datetime.fromtimestamp(0, UTC)
CURSOR: Final = f"[0-9]{{1,14}}_{PHOTO_ID}"
"""Matches ``<milliseconds since the epoch>_<sort key>``."""

_MILLISECOND: Final = timedelta(milliseconds=1)  # the precision of a time in MongoDB


class PublishedKey(NamedTuple):
    """A position in this order."""

    published_at: datetime
    sort_key: str

    @classmethod
    def parse(cls, cursor: str) -> Self:
        """Return the position of a *cursor* that matches CURSOR."""
        milliseconds, _, sort_key = cursor.partition("_")
        return cls(EPOCH + int(milliseconds) * _MILLISECOND, sort_key)

    @property
    def cursor(self) -> str:
        """The cursor of the page that follows this position."""
        return f"{(self.published_at - EPOCH) // _MILLISECOND}_{self.sort_key}"
