"""List upload batches with their progress and their uploaders."""

from collections.abc import Mapping
from datetime import datetime
from functools import partial
from typing import Annotated

from aiohttp import web
from pydantic import BaseModel, BeforeValidator, Field, WithJsonSchema

from photo_pipeline.api.access.rules import READ, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import PHOTOS, documented_page, optional_flag
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import PhotoPageQuery, page_response, read_page
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.search.photo_query import parse_batch_term
from photo_pipeline.domain.photo import created_at
from photo_pipeline.domain.values.owners import OwnerId
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.http.validation import read_query
from photo_pipeline.storage.estimates import any_estimated
from photo_pipeline.storage.owner_views.photos import OwnerPhotos


class BatchQuery(PhotoPageQuery):
    """The query parameters of the list of batches."""

    id: tuple[Annotated[str, BeforeValidator(parse_batch_term)], ...] = Field(
        default=(), max_length=200, description="Only the batch with this id.", examples=["order-7"]
    )
    owner: tuple[OwnerId, ...] = Field(
        default=(),
        max_length=200,
        description="Only count the photos of this owner.",
        examples=["ada"],
    )


class BatchDocument(BaseModel):
    """Photos that were uploaded with the same `batch`."""

    id: str = Field(description="The value of `batch` in the uploads.")
    created_at: datetime = Field(description="When its first photo was uploaded.")
    by: tuple[str, ...] = Field(
        description="The keys and users that sent its photos; empty without access control."
    )
    photos: Annotated[
        Mapping[PhotoStatus, int],
        WithJsonSchema({"type": "object", "additionalProperties": {"type": "integer"}}),
    ] = Field(description="The number of its photos by status, without deleted ones.")
    estimated: bool = optional_flag(
        "Large counts are then estimates. Request fewer batches for more exact counts."
    )


class BatchPage(BaseModel):
    """A page of batches, newest first; ``next_cursor`` leads to the next page."""

    items: list[BatchDocument]
    next_cursor: str | None


@Endpoint("GET /batches", for_owners(READ), PHOTOS)
async def list_batches(request: web.Request) -> web.Response:
    """List batches."""
    query = read_query(request, BatchQuery)
    services = request.app[SERVICES]
    key = ("batches", query.id, query.owner, query.cursor, query.limit)
    page = await services.recent.get(key, lambda: _page(services, query))
    return page_response(request, "/batches", page, page.next_cursor)


async def _page(services: Services, query: BatchQuery) -> BatchPage:
    stores = services.stores
    photos = stores.photos
    if query.owner:
        photos = OwnerPhotos(photos, query.owner)
        read = partial(photos.batches, query.cursor, only=query.id)
    else:
        read = partial(stores.batches.page, query.cursor, only=query.id)
    batches, cursor = await read_page(read, query.limit, lambda batch: batch.sort_key)
    ids = [batch.id for batch in batches]
    counts = await photos.counts.of_batches(ids)
    senders = {batch.id: batch.by for batch in batches}
    if query.owner and ids:
        # ``OwnerPhotos.batches`` omits the senders (``by``), so read them from the stored batches.
        stored_batches = await stores.batches.page(None, len(ids), only=ids)
        senders = {batch.id: batch.by for batch in stored_batches}
    items = [
        BatchDocument(
            id=batch.id,
            created_at=created_at(batch.sort_key),
            by=senders.get(batch.id, ()),
            photos=counts[batch.id],
            estimated=any_estimated(counts[batch.id].values()),
        )
        for batch in batches
    ]
    return BatchPage(items=items, next_cursor=cursor)


API_DOCS[list_batches] = EndpointDoc(
    "Return the batches (photos uploaded with the same `batch`), newest first: who sent each, "
    "when, and how many of its photos are ready. `GET /photos?batch=…` lists the photos.",
    query=BatchQuery,
    responses={200: documented_page(BatchPage, "/batches")},
)
