"""List the photos that wait for a moderator."""

from functools import partial
from typing import Annotated

from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.rules import REVIEW
from photo_pipeline.api.contract import parts
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import PhotoPageQuery, page_response, read_page
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.review_items import review_items
from photo_pipeline.domain.rules.reports import ReviewCause
from photo_pipeline.domain.views.review_item import ReviewItem
from photo_pipeline.runtime.http.validation import OneOf, Several, read_query


class ReviewQuery(PhotoPageQuery):
    """The query parameters of the review list."""

    cause: Several[Annotated[str, OneOf(ReviewCause)]] = Field(
        default=(),
        description="Only photos that wait for this cause. `detection` includes the blocklist, and "
        "presets that hold every photo.",
    )


class ReviewPage(BaseModel):
    """A page of the review list, oldest first; ``next_cursor`` leads to the next page."""

    items: list[ReviewItem] = Field(description="The photos of this page.")
    next_cursor: str | None = Field(description="Null on the last page.")
    reject_reasons: list[str] = Field(
        description="The suggested reasons for a rejection; if empty, the web UI uses its own."
    )


@Endpoint("GET /review", REVIEW, parts.PHOTOS)
async def list_review(request: web.Request) -> web.Response:
    """List photos under review."""
    query = read_query(request, ReviewQuery)
    services = request.app[SERVICES]
    causes = [cause for cause in ReviewCause if not query.cause or cause in query.cause]
    read = partial(services.all_stores.photos.waiting_for_review, query.cursor, causes=causes)
    photos, cursor = await read_page(read, query.limit, lambda photo: photo.id)
    page = ReviewPage(
        items=await review_items(request, photos),
        next_cursor=cursor,
        reject_reasons=list(services.settings.http.reject_reasons),
    )
    return page_response(request, "/review", page, cursor)


API_DOCS[list_review] = EndpointDoc(
    "Return a page of the photos that wait for a moderator, oldest first. Either they have an open "
    "report or appeal, or detection flagged them (`review`), blocked them (`blocked`), or could "
    "not check them. `causes` says which. To get the next page, pass `next_cursor` as `cursor`.",
    query=ReviewQuery,
    responses={200: parts.documented_page(ReviewPage, "/review", "listReview")},
)
