"""The keyword arguments of the client's calls, and their form in a request."""

import json
from collections.abc import Iterator, Mapping, Sequence
from datetime import date, datetime
from typing import Any, Literal, TypedDict
from uuid import UUID

Id = str | int | UUID
Values = str | Sequence[str]
"""One value, or several values of which a photo must match at least one."""


class DecisionFields(TypedDict, total=False):
    """The fields of ``POST /review/{id}`` besides the verdict."""

    by: str
    reason: str
    statement: str
    known: str
    copies: bool
    preserve_until: date | str | None


class TrashTerms(TypedDict, total=False):
    """The search terms that also match deleted photos. ``from_`` is sent as ``from``."""

    owner: Id | Sequence[Id]
    batch: Values
    preset: Values
    sha256: Values
    former_sha256: Values
    id: Id | Sequence[Id]
    from_: date | str
    to: date | str
    deleted_from: date | str
    deleted_to: date | str
    deleted_by_job: str


class Terms(TrashTerms, total=False):
    """The search terms of ``GET /photos``: see docs/reference/search.md."""

    q: str
    about: str
    metadata: Mapping[str, Any]
    label: Values
    color: Values
    match: Literal["any", "all"]
    faces: int | Sequence[int]
    creator: Values
    keyword: Values
    filename: Values
    rating: int | Sequence[int]
    licence: Values
    orientation: Values
    folder: Values
    outdated: bool
    status: Values
    stage: Values
    error: Values
    fingerprint: Values
    source: Literal["ai"]
    alt_text: Literal["missing"]
    restorable: bool
    public: bool
    hidden_by_job: str
    taken_from: date | str
    taken_to: date | str
    order: Literal["newest", "oldest", "published", "taken", "taken_asc", "filename"]


class FixedFields(TypedDict, total=False):
    """The fields of ``POST /tokens`` that the token's user cannot change."""

    metadata: Mapping[str, Any]
    batch: str
    creator: str
    credit: str
    copyright: str
    licence: str
    usage_terms: str
    private: bool


class _Attribution(FixedFields, total=False):
    owner: Id
    preset: str


class UploadFields(_Attribution, total=False):
    """The form fields of ``POST /upload/``."""

    focal_point: tuple[float, float]
    alt_text: str
    title: str
    headline: str
    caption: str
    keywords: Sequence[str]
    taken_at: datetime | str
    folder: str
    background: bool


class UploadUrlFields(_Attribution, total=False):
    """The fields of ``POST /uploads``."""

    max_bytes: int
    lifetime_s: float


class Edit(TypedDict, total=False):
    """The value of ``edit``. It flips, then rotates clockwise, and then crops the picture.

    ``crop`` is (left, top, width, height), in fractions of the rotated picture. Without it, the
    photo keeps the region of its crop. None ends the crop.
    """

    flip: bool
    rotate: int
    crop: tuple[float, float, float, float] | None


class Changes(TypedDict, total=False):
    """The fields of ``PATCH /photos/{id}``; None removes a value."""

    edit: Edit | None
    focal_point: tuple[float, float] | None
    owner: Id | None
    metadata: Mapping[str, Any] | None
    alt_text: str | None
    title: str | None
    headline: str | None
    caption: str | None
    keywords: Sequence[str] | None
    creator: str | None
    credit: str | None
    copyright: str | None
    licence: str | None
    usage_terms: str | None
    taken_at: datetime | str | None
    folder: str | None
    private: bool
    hidden_from_guests: Literal[False]


class OwnerSettings(TypedDict, total=False):
    """The fields of ``PUT /owners/{owner}``; ``logo`` is a PNG file, and None removes a value."""

    name: str | None
    logo: bytes | None
    max_photos: int | None
    max_bytes: int | None
    max_per_day: int | None


def id_text(value: object) -> str:
    """Return an id as text. Other types are refused, or None would name the owner "None"."""
    if not isinstance(value, Id):
        raise TypeError(f"an id must be a string, an integer or a UUID, not {value!r}")
    return _text(value)


def query_of(terms: Mapping[str, object], prefix: str = "") -> Iterator[tuple[str, str]]:
    """Yield the query parameters for *terms*.

    Raises ValueError for a term without a value. Omitting such a term would widen the search: with
    ``owner=None``, it would find the photos of all owners.
    """
    for key, value in terms.items():
        name = prefix + key if prefix else key.removesuffix("_")  # `from_` is sent as `from`
        match value:
            case Mapping() if value:
                yield from query_of(value, f"{name}.")
            case str() | int() | float() | date() | UUID():
                yield name, _text(value)
            case Sequence() if value:
                yield from ((name, _text(each)) for each in value)
            case _:
                raise ValueError(f"the search term {name} needs a value, not {value!r}")


def form_of(fields: Mapping[str, object]) -> Iterator[tuple[str, str]]:
    for name, value in fields.items():
        if name == "keywords" and isinstance(value, list | tuple):
            yield name, "".join(f"{each};" for each in value)  # ";" allows commas in a keyword
        elif isinstance(value, list | tuple):
            yield name, ",".join(map(_text, value))
        elif value is not None:
            yield name, _text(value)


def to_json(value: object) -> str:
    """Serialize *value*, which may contain dates, times and UUIDs."""
    return json.dumps(value, ensure_ascii=False, default=_json_default)


def _json_default(value: object) -> object:
    match value:
        case date():
            return value.isoformat()
        case UUID():
            return str(value)
        case Mapping():
            return dict(value)
        case _:
            raise TypeError(f"{type(value).__name__} cannot be sent as JSON")


def _text(value: object) -> str:
    """Return *value* as JSON, but without quotes and escapes if the result is a string."""
    text = to_json(value)
    return str(json.loads(text)) if text.startswith('"') else text
