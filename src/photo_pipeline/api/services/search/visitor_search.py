"""Limit a search to what visitors may know: public photos, and the fields that they see."""

from typing import Annotated, Final, override

from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.control import caller_of, sent_token
from photo_pipeline.api.access.end_users.upload_urls import TOKEN
from photo_pipeline.api.services.search.photo_query import PhotoTerms, term_name
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.index_keys import TERMS, Audience
from photo_pipeline.domain.values.names import GUEST, VISITOR, VISITOR_WITH_OWNERS
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import InvalidQueryError, UnknownPhotoError
from photo_pipeline.runtime.http.validation import OneOf, parse_query

REFUSED_TERMS: Final = frozenset(
    name
    for name in PhotoTerms.model_fields
    if Audience.VISITORS not in TERMS[term_name(name)].audience
)
"""The fields of ``PhotoTerms`` that a key for visitors may not send."""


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
    @override
    def shows_owners(self) -> bool:
        return self.view == VISITOR_WITH_OWNERS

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
    audience = Audience.VISITORS
    if caller.share:
        audience = Audience.GUESTS if caller.share.for_guests else Audience.SHARES
    if refused := [name for name in query.sent_terms if audience not in TERMS[name].audience]:
        credential = "a share's token" if caller.share else f"view={VISITOR}"
        raise InvalidQueryError(f"{min(refused)}: not with {credential}")
    if audience is Audience.GUESTS:
        return query.model_copy(update={"view": GUEST})
    view = VISITOR_WITH_OWNERS if caller.shows_owners else VISITOR
    return query.model_copy(update={"view": view, "public": True})


def require_public(photo: Photo) -> None:
    """Raise the error for an unknown id, unless visitors may know of *photo*."""
    if photo.status is PhotoStatus.DELETED or not photo.public:
        raise UnknownPhotoError(f"no photo {photo.id}")
