"""List the photos that show something similar to a photo."""

from dataclasses import replace
from typing import Annotated

from aiohttp import web
from pydantic import BaseModel, Field, WithJsonSchema
from pydantic.json_schema import SkipJsonSchema

from photo_pipeline import errors
from photo_pipeline.api.access.control import public_url_for
from photo_pipeline.api.access.rules import READ, for_owners, for_visitors
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import ID, ITEMS_MEAN, PHOTOS, documented_page, optional_flag
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import CURSOR, PageQuery, page_response
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.best_matches import INCOMPLETE, BestMatches
from photo_pipeline.api.services.search.photo_query import (
    ambiguous_words_field,
    selection_of,
)
from photo_pipeline.api.services.search.visitor_search import (
    ViewedTerms,
    read_search,
    require_public,
)
from photo_pipeline.domain.messages.search import SearchRequest
from photo_pipeline.domain.rules.vectors import is_searchable
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.domain.views.visitor import VisitorPhoto


class SimilarQuery(ViewedTerms, PageQuery):
    """The query parameters of the list of similar photos."""

    cursor: Annotated[str | None, WithJsonSchema({"type": "string"})] = Field(
        default=None, description=CURSOR
    )


class SimilarPhotos(BaseModel):
    """A page of similar photos; ``next_cursor`` leads to the next one."""

    items: list[PhotoSummary | SkipJsonSchema[VisitorPhoto]] = Field(description=ITEMS_MEAN)
    next_cursor: str | None = Field(
        description="Pass it as `cursor` to get the next page. Null on the last page."
    )
    incomplete: bool = optional_flag(INCOMPLETE)
    ambiguous_words: list[str] = ambiguous_words_field()


@Endpoint("GET /photos/{id}/similar", for_visitors(for_owners(READ)), PHOTOS)
async def list_similar_photos(request: web.Request) -> web.Response:
    """List similar photos."""
    query = read_search(request, SimilarQuery)
    services = request.app[SERVICES]
    selection = selection_of(query, services)
    stored = await services.stores.photos.get(request.match_info["id"])
    if query.for_visitors:
        require_public(stored)
    photo = stored.existing()
    if photo.held:
        raise errors.HeldError(f"photo {photo.id} is held: see moderation in its status document")
    if not is_searchable(photo):
        # Search among no photos instead of returning early, so that an outage is still reported.
        selection = replace(selection, ids=())
    search = BestMatches(services, selection, SearchRequest(similar_to=photo.id))
    match_page = await search.page(query.cursor, query.limit, public_url_for(request))
    page = SimilarPhotos(
        items=match_page.items,
        next_cursor=match_page.next_cursor,
        incomplete=match_page.incomplete,
        ambiguous_words=query.ambiguous_words(),
    )
    return page_response(request, f"/photos/{photo.id}/similar", page, page.next_cursor)


API_DOCS[list_similar_photos] = EndpointDoc(
    "Return other photos that show something similar, best first, each with a `score`. It takes "
    "the search terms of `GET /photos`. Photos that are held, rejected, deleted or have blurred "
    "copies are never listed.\n\n"
    "The list is empty if the photo has blurred copies, or if the detector `tags` has not "
    "analysed it. This needs the `search` role. If the photo has a rendition named `similar`, "
    "this URL returns that picture instead.",
    parameters=(ID,),
    query=SimilarQuery,
    responses={200: documented_page(SimilarPhotos, "/photos/{id}/similar", "listSimilarPhotos")},
    errors=(errors.PhotoDeletedError, errors.HeldError, errors.SearchUnavailableError),
)
