"""Requests to the ``search`` role, and its responses."""

from collections.abc import Awaitable, Callable
from typing import Annotated, Final, Literal
from uuid import uuid4

from pydantic import ConfigDict, Field

from photo_pipeline.domain.messages.bodies import Message

MAX_TEXT_LENGTH: Final = 1000  # the model reads only the first 63 tokens, about 50 words
MAX_PHRASES: Final = 8  # each takes up to 70 ms, during which other requests wait
MAX_AMONG: Final = 5000  # the photo ids that a request can be limited to
MAX_HITS: Final = 10_000
SCORE_DIGITS: Final = 6

Hit = tuple[float, str]
"""The cosine similarity and the id of a photo. Better hits compare as greater."""

_Text = Annotated[str, Field(max_length=MAX_TEXT_LENGTH)]


class SearchRequest(Message, frozen=True):
    """A request for the photos that match ``about``, or that resemble the photo ``similar_to``.

    The response has at most ``limit`` hits that rank below ``after``. If ``among`` is set, only
    those photos are searched. With ``any_score``, even the poorest matches are hits.
    A request with ``phrases`` gets their vectors instead.
    """

    v: Literal[1] = 1
    request_id: str = Field(default_factory=lambda: uuid4().hex)
    about: _Text | None = None
    similar_to: str | None = None
    among: tuple[str, ...] | None = Field(default=None, max_length=MAX_AMONG)
    after: Hit | None = None
    any_score: bool = False
    limit: int = Field(default=1, ge=1, le=MAX_HITS)
    phrases: tuple[_Text, ...] = Field(default=(), max_length=MAX_PHRASES)


class SearchResponse(Message, frozen=True):
    """The ``hits``, best first, or the ``vectors`` of the phrases, or why there are none.

    Hits may be outdated or include hidden photos, so the API checks each hit. If the text was
    ``demeaning``, the API also drops the photos in which detection has found a person.
    With ``incomplete``, other photos may match too: the index lacks vectors, or has stopped early.
    """

    model_config = ConfigDict(ser_json_bytes="base64", val_json_bytes="base64")

    request_id: str
    hits: tuple[Hit, ...] = ()
    vectors: tuple[bytes, ...] = ()
    demeaning: bool = False
    incomplete: bool = False
    unavailable: str | None = None


type AskSearch = Callable[[SearchRequest], Awaitable[SearchResponse]]
"""Send a request to the ``search`` role; raise SearchUnavailableError with cause and remedy."""
