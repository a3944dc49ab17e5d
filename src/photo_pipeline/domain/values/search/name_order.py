"""The order by file name: case does not matter, and ``Smith-2`` comes before ``Smith-10``.

MongoDB's numeric collation sorts like that. But it would apply to the whole query, so that the
owners ``007`` and ``7`` would be equal. So each photo stores a sort key.
"""

import re
from typing import Final, NamedTuple, Self

from photo_pipeline.domain.values.search.folding import fold
from photo_pipeline.domain.values.search.taken_order import PHOTO_ID
from photo_pipeline.domain.values.uploads.file_names import without_extension

MAX_KEY_LENGTH: Final = 400
"""Keeps a cursor short enough for a URL. Names with the same key are sorted by id."""

CURSOR: Final = f"(?:[0-9a-f]{{2}})*-{PHOTO_ID}"
"""Matches ``<key in hex>-<id>``."""

_NUMBER: Final = re.compile(r"0*([0-9]+)")


def name_key(filename: str) -> str:
    """Return the sort key of *filename*, in which each number follows the count of its digits."""
    stem = without_extension(filename)
    extension = filename.removeprefix(stem)
    # The tab sorts before all characters of a name, so `Smith-2.jpg` precedes `Smith-2-Edit.jpg`.
    text = fold(f"{stem}\t{extension}")
    key = _NUMBER.sub(lambda number: f"{len(number[1]):03}{number[1]}", text)
    return key[:MAX_KEY_LENGTH]


class NamePosition(NamedTuple):
    """A position in this order; ``key`` is "" among the photos without a name, which come last."""

    key: str
    id: str

    @classmethod
    def parse(cls, cursor: str) -> Self:
        hex_key, _, photo_id = cursor.partition("-")
        return cls(bytes.fromhex(hex_key).decode(errors="replace"), photo_id)

    @property
    def cursor(self) -> str:
        """The cursor of the page that follows this position."""
        return f"{self.key.encode().hex()}-{self.id}"
