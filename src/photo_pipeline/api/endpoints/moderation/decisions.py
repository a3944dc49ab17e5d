"""List the decisions of moderators."""

from functools import partial
from typing import Annotated, Final

from aiohttp import web
from pydantic import BaseModel, Field, StringConstraints

from photo_pipeline.api.access.rules import REVIEW
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import PHOTOS, documented_page
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http import paging
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.review_items import review_items
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.moderation import BY_A_PERSON, Verdict
from photo_pipeline.domain.values.owners import OwnerId
from photo_pipeline.domain.views.review_item import DecisionDocument, ReviewItem
from photo_pipeline.runtime.http.validation import OneOf, Several, read_query
from photo_pipeline.storage.photos import DecisionSelection

MAX_BY: Final = 200  # characters of ``by``, which may combine a person's name and a key's name


class DecisionQuery(paging.PageQuery):
    """The query parameters of the list of decisions."""

    verdict: Several[Annotated[str, OneOf(BY_A_PERSON)]] = Field(
        default=(), description="Only decisions with this verdict."
    )
    by: Annotated[str, StringConstraints(strip_whitespace=True, max_length=MAX_BY)] | None = Field(
        default=None,
        description="Only decisions of this moderator, with the name that the list shows in `by`.",
    )
    owner: OwnerId | None = Field(
        default=None, description="Only decisions about this owner's photos."
    )
    id: Annotated[str, StringConstraints(strip_whitespace=True, to_lower=True)] | None = Field(
        default=None, description="Only the decision about the photo with this id."
    )
    cursor: paging.TimeCursor = Field(default=None, description=paging.CURSOR)


class Decision(DecisionDocument):
    """A current decision and its photo."""

    photo: ReviewItem


class DecisionPage(BaseModel):
    """A page of decisions, the latest first; ``next_cursor`` leads to the next page."""

    items: list[Decision]
    next_cursor: str | None


@Endpoint("GET /review/decisions", REVIEW, PHOTOS)
async def list_decisions(request: web.Request) -> web.Response:
    """List decisions of moderators."""
    query = read_query(request, DecisionQuery)
    services = request.app[SERVICES]
    selection = DecisionSelection(
        verdicts=tuple(map(Verdict, query.verdict)) or BY_A_PERSON,
        by=query.by,
        before=query.cursor,
        owner=query.owner,
        photo_id=query.id,
    )
    read = partial(services.all_stores.photos.decided, selection)
    photos, cursor = await paging.read_page(read, query.limit, _cursor)
    items = await review_items(request, photos)
    decisions = [Decision(**dict(item.moderation), photo=item) for item in items]
    page = DecisionPage(items=decisions, next_cursor=cursor)
    return paging.page_response(request, "/review/decisions", page, cursor)


def _cursor(photo: Photo) -> str | None:
    if photo.moderation is None or photo.moderation.at is None:
        return None
    return paging.time_cursor(photo.moderation.at, photo.id)


API_DOCS[list_decisions] = EndpointDoc(
    "Return a page of the current decisions of moderators, the latest first. Each photo appears "
    "once, and its field `decisions` includes earlier decisions. A decision that was withdrawn "
    "is not listed any more. Neither is one whose photo was deleted, unless that is preserved.",
    query=DecisionQuery,
    responses={200: documented_page(DecisionPage, "/review/decisions", "listDecisions")},
)
