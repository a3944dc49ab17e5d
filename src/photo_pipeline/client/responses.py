"""The results of the client's calls, other than photos.

The API's own models are not used, because their modules import the database and broker drivers.
Unknown fields are ignored and unknown values kept, so the service may be newer than the client.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import datetime

from pydantic import Field, ValidationError

from photo_pipeline.client.errors import UnexpectedAnswerError
from photo_pipeline.domain.values.tolerant_model import TolerantModel
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.domain.views.visitor import VisitorPhoto


@dataclass(frozen=True, slots=True)
class Uploaded:
    """An accepted upload: the ``id`` of its photo, and its idempotency ``key``.

    ``repeated`` is true if an earlier upload with the same key has created the photo. ``ignored``
    lists the form fields that the service could not use, each with the reason.
    """

    id: str
    key: str
    seconds: float = 0  # how long the upload took; only `photo-pipeline submit` sets it
    repeated: bool = False
    ignored: tuple[tuple[str, str], ...] = ()


class Page[T](TolerantModel, frozen=True):
    """A page of a list; pass ``next_cursor`` as ``cursor`` for the next one."""

    items: list[T]
    next_cursor: str | None = None
    total: int | None = None
    ambiguous_words: tuple[str, ...] = ()  # words of `q`, such as -4k, that were not excluded


# Caches pickle their values, and pickle finds a class by its name in a module. pydantic adds that
# name only if the class is first written at the level of a module.
SummaryPage = Page[PhotoSummary]
VisitorPage = Page[VisitorPhoto]


class LabelCount(TolerantModel, frozen=True):
    """A ``name`` for the search term ``label``, and how many ``photos`` have it."""

    name: str
    photos: int
    text: str | None = None  # the name in the requested language
    estimated: bool = False


class LabelCounts(TolerantModel, frozen=True):
    """The most frequent ``labels``. They are ``incomplete`` if counting took too long."""

    labels: list[LabelCount]
    incomplete: bool = False


class UploadUrl(TolerantModel, frozen=True):
    """A ``url`` that accepts one photo without a key; the photo will have this ``id``."""

    id: str
    url: str = Field(repr=False)
    expires_at: datetime
    max_bytes: int
    links: dict[str, str] = Field(repr=False)


class Token(TolerantModel, frozen=True):
    """A credential for one owner's photos, to hand to a browser or an app."""

    token: str = Field(repr=False)
    expires_at: datetime


class NewShare(TolerantModel, frozen=True):
    """A share of one folder. Hand out its ``token``, and keep its ``id`` to close it."""

    id: str
    token: str = Field(repr=False)
    expires_at: datetime


class DownloadLink(TolerantModel, frozen=True):
    """A ``url`` for a ZIP file with this many ``photos``. Whoever has it can download them."""

    url: str = Field(repr=False)
    photos: int
    expires_at: datetime


class Owner(TolerantModel, frozen=True):
    """A user of the platform, with quotas and the ``photos`` and ``bytes`` in use."""

    owner: str
    name: str | None = None
    logo: bool = False
    max_photos: int | None = None
    max_bytes: int | None = None
    max_per_day: int | None = None
    photos: int
    bytes: int
    reserved_photos: int = 0
    reserved_bytes: int = 0
    unfinished_uploads: tuple[str, ...] = ()


class Deletion(TolerantModel, frozen=True):
    """A deleted photo; ``restorable_until`` is None if the deletion is final."""

    id: str
    restorable_until: datetime | None = None


class Decided(StatusDocument, frozen=True):
    """The status document after a decision. ``job`` is the id of the job that rejects its copies.

    ``ignored`` lists the fields that had no effect, each with ``field`` and ``reason``.
    """

    job: str | None = None
    ignored: tuple[dict[str, str], ...] = ()


class ReportedPhoto(StatusDocument, frozen=True):
    """The status document after a report. ``ignored`` is as in ``Decided``."""

    ignored: tuple[dict[str, str], ...] = ()


class Job(TolerantModel, frozen=True):
    """A background job; ``done``, ``failed``, ``skipped`` and ``left`` add up to ``total``."""

    id: str
    action: str
    state: str
    total: int
    done: int
    failed: int
    skipped: int
    preserved: int = 0  # part of `skipped`: their files stay until their preservation ends
    kept: int = 0  # part of `skipped`: another request keeps them hidden, deleted or in the trash
    kept_by: Mapping[str, int] = {}  # their numbers by `owner`, `key`, or the id of a job
    left: int
    in_trash: int = 0  # further photos that the job reaches in the trash; not part of `total`
    created_at: datetime
    finished_at: datetime | None
    reason: str | None
    last_error: str | None
    ambiguous_words: tuple[str, ...] = ()  # as in a `Page`


def parse[M: TolerantModel](model: type[M], content: object) -> M:
    try:
        return model.model_validate(content)
    except ValidationError as error:
        if _is_for_visitors(content) and model not in (VisitorPhoto, VisitorPage):
            raise UnexpectedAnswerError(
                "this key or token gets the view for visitors; "
                "use the methods whose names end in _as_visitor"
            ) from None
        first = error.errors(include_url=False)[0]
        location = ".".join(map(str, first["loc"]))
        raise UnexpectedAnswerError(f"{model.__name__}, {location}: {first['msg']}") from error


def _is_for_visitors(content: object) -> bool:
    match content:
        case {"items": [first, *_]}:
            return _is_for_visitors(first)
        case {"id": _, "renditions": _, **others}:
            return "status" not in others
        case _:
            return False
