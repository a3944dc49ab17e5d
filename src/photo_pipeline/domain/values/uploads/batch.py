"""Batches: photos uploaded together under a name that the client chooses."""

import unicodedata
from typing import Annotated, Final

from pydantic import BaseModel, Field

from photo_pipeline.runtime.text.user_input import printable

MAX_BATCH_LENGTH: Final = 64  # characters: enough for any identifier


class Batch(BaseModel, frozen=True, extra="ignore", populate_by_name=True):
    """A batch of photos."""

    id: Annotated[str, Field(alias="_id")]
    sort_key: Annotated[str, Field(alias="place")]  # a UUIDv7 from the time of the first upload
    by: tuple[str, ...] = ()  # the API keys and users that uploaded its photos


def parse_batch(text: str) -> str | None:
    """Return the batch id in Unicode NFC, because macOS writes ``é`` as two characters.

    Return None for an empty text. Raises ValueError.
    """
    batch = unicodedata.normalize("NFC", text.strip())
    if len(batch) > MAX_BATCH_LENGTH:
        raise ValueError(f"has {len(batch)} characters; at most {MAX_BATCH_LENGTH} are allowed")
    if printable(batch) != batch:
        raise ValueError("has control characters")
    return batch or None
