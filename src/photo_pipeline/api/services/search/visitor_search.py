"""Limit a search to what visitors may know: public photos, and the fields that they see."""

from typing import Annotated, Final, override

from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.control import caller_of, sent_token
from photo_pipeline.api.access.end_users.upload_urls import TOKEN
from photo_pipeline.api.services.search.photo_query import PhotoTerms
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.names import GUEST, VISITOR
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import InvalidQueryError, UnknownPhotoError
from photo_pipeline.runtime.http.validation import OneOf, parse_query

VISITOR_TERMS: Final = frozenset(
    {
        *("q", "label", "match", "creator", "keyword", "alt_text", "taken_from", "taken_to"),
        *("id", "from_", "to"),  # the id has the time of the upload
        *("owner", "status", "public"),
    }
)
"""The terms that a visitor may use. Any other would reveal a field, by what it finds."""
GUEST_TERMS: Final = VISITOR_TERMS | {"filename"}


class ViewQuery(BaseModel):
    """The query parameter of the endpoints that have a view for visitors."""

    view: Annotated[str, OneOf((VISITOR,))] | None = Field(
        default=None,
        description="`visitor`: a response that your application may pass on whole. It has only "
        "public photos, and only the fields that a public page needs. Searches match only those "
        "fields, and `owner`. A key with `view=visitor` always gets this view.",
    )


class ViewedTerms(ViewQuery, PhotoTerms):
    """The terms of a search that may be for visitors. Jobs and downloads have no view."""

    @property
    @override
    def for_visitors(self) -> bool:
        return self.view is not None

    @property
    def for_guests(self) -> bool:
        return self.view == GUEST

    @property
    def may_use_recent_counts(self) -> bool:
        """Whether a count may come from the cache.

        With the term ``public``, a photo that was just hidden must not count. But such a count
        reads every photo, which is too slow for each request of a visitor.
        """
        return self.public is None or self.for_visitors


def read_search[Search: ViewedTerms](request: web.Request, model: type[Search]) -> Search:
    """Parse the query; in the view for visitors, raise InvalidQueryError for any other term."""
    token = sent_token(request)  # it is no term, although it may be in the query
    parameters = [each for each in request.query.items() if each != (TOKEN, token)]
    query = parse_query(parameters, model)
    caller = caller_of(request)
    if not (query.for_visitors or caller.is_visitor):
        return query
    terms = query.model_fields_set & PhotoTerms.model_fields.keys()
    is_guest = caller.share is not None and caller.share.for_guests
    if refused := sorted(terms - (GUEST_TERMS if is_guest else VISITOR_TERMS)):
        audience = "a share's token" if caller.share else f"view={VISITOR}"
        raise InvalidQueryError(f"{refused[0]}: not with {audience}")
    if is_guest:
        return query.model_copy(update={"view": GUEST})
    return query.model_copy(update={"view": VISITOR, "public": True})


def require_public(photo: Photo) -> None:
    """Raise the error for an unknown id, unless visitors may know of *photo*."""
    if photo.status is PhotoStatus.DELETED or not photo.public:
        raise UnknownPhotoError(f"no photo {photo.id}")
