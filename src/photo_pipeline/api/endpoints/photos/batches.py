"""List upload batches with their progress and their uploaders."""

from collections.abc import Mapping
from datetime import datetime
from functools import partial
from typing import Annotated

from aiohttp import web
from pydantic import BaseModel, BeforeValidator, Field, WithJsonSchema

from photo_pipeline.api.access.rules import READ
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import PHOTOS, documented_page
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.photo_query import parse_batch_term
from photo_pipeline.domain.photo import created_at
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.http.paging import PhotoPageQuery, page_response, read_page
from photo_pipeline.http.validation import read_query


class BatchQuery(PhotoPageQuery):
    """The query parameters of the list of batches."""

    id: tuple[Annotated[str, BeforeValidator(parse_batch_term)], ...] = Field(
        (), max_length=200, description="Only the batch with this id.", examples=["order-7"]
    )


class BatchDocument(BaseModel):
    """Photos that were uploaded with the same `batch`."""

    id: str
    created_at: datetime = Field(description="When its first photo was uploaded.")
    by: tuple[str, ...] = Field(
        description="The keys and people that sent its photos; empty without access control."
    )
    photos: Annotated[
        Mapping[PhotoStatus, int],
        WithJsonSchema({"type": "object", "additionalProperties": {"type": "integer"}}),
    ] = Field(description="The number of its photos by status, without deleted ones.")


class BatchPage(BaseModel):
    """A page of batches, newest first; ``next_cursor`` leads to the next page."""

    items: list[BatchDocument]
    next_cursor: str | None


@Endpoint(
    "GET /batches",
    READ,
    PHOTOS,
    "Return the batches (photos uploaded with the same `batch`), newest first: who sent each, "
    "when, and how many of its photos are ready. `GET /photos?batch=…` lists the photos.",
    query=BatchQuery,
    responses={200: documented_page(BatchPage, "/batches")},
)
async def list_batches(request: web.Request) -> web.Response:
    """List batches."""
    query, services = read_query(request, BatchQuery), request.app[SERVICES]
    key = ("batches", query.id, query.cursor, query.limit)
    page = await services.recent.get(key, lambda: _page(services, query))
    return page_response(request, "/batches", page, page.next_cursor)


async def _page(services: Services, query: BatchQuery) -> BatchPage:
    read = partial(services.stores.batches.page, query.cursor, only=query.id)
    shown, cursor = await read_page(read, query.limit, lambda batch: batch.sort_key)
    counts = await services.stores.photos.counts.of_batches([batch.id for batch in shown])
    items = [
        BatchDocument(
            id=batch.id, created_at=created_at(batch.sort_key), by=batch.by, photos=counts[batch.id]
        )
        for batch in shown
    ]
    return BatchPage(items=items, next_cursor=cursor)
