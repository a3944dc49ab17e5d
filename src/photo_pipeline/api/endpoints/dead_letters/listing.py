"""List dead letters and their groups from their records in MongoDB."""

from functools import partial
from typing import Annotated, Final

from aiohttp import hdrs, web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.rules import OPERATE
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_CACHE, OPERATION, documented_page
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.dead_letters import documents
from photo_pipeline.api.http import paging
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.messages.dead_letters.records import CaseState
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import OneOf, Several, matching, read_query
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection

_ANY_STATE: Final = "any"
_NAME: Final = matching(r"[\w.-]{1,100}", "a name of at most 100 characters")


class DeadLetterQuery(paging.PageQuery):
    """The query parameters of the list of dead letters."""

    fingerprint: Several[Annotated[str, _NAME]] = Field(
        default=(),
        description="Only dead letters with this error fingerprint, which stands for one fault.",
    )
    stage: Several[Annotated[str, _NAME]] = Field(
        default=(),
        description="Only dead letters of this stage, or of a subscriber's queue "
        "(`processed_images.NAME`).",
    )
    photo_id: Several[Annotated[str, _NAME]] = Field(
        default=(), description="Only dead letters about this photo."
    )
    state: Several[Annotated[str, OneOf([*CaseState, _ANY_STATE])]] = Field(
        default=(CaseState.OPEN.value,), description="Only dead letters in this state."
    )
    cursor: paging.TimeCursor = Field(default=None, description=paging.CURSOR)


class DeadLetterPage(BaseModel):
    """A page of dead letters, newest first; only the first page has the groups."""

    groups: list[documents.DeadLetterGroup]
    items: list[documents.DeadLetter]
    next_cursor: str | None


@Endpoint("GET /dead", OPERATE, OPERATION)
async def list_dead_letters(request: web.Request) -> web.Response:
    """List dead letters."""
    query = read_query(request, DeadLetterQuery)
    selection = DeadLetterSelection(
        state=None if _ANY_STATE in query.state else tuple(map(CaseState, query.state)),
        stage=query.stage or None,
        fingerprint=query.fingerprint or None,
        photo_id=query.photo_id or None,
        before=query.cursor,
    )
    services = request.app[SERVICES]
    store = services.stores.dead_letters
    read = partial(store.page, selection)
    records, cursor = await paging.read_page(
        read, query.limit, lambda record: paging.time_cursor(record.filed_at, record.id)
    )
    # Read the groups after the page, so that their counts include every item of the page.
    groups = await store.groups(selection) if selection.before is None else []
    photo_ids = {record.photo_id for record in records if record.photo_id}
    photos = {photo.id: photo for photo in await services.stores.photos.get_all(list(photo_ids))}
    page = DeadLetterPage(
        groups=[documents.group_document(group) for group in groups],
        items=[
            documents.letter_document(record, photos.get(record.photo_id or ""))
            for record in records
        ],
        next_cursor=cursor,
    )
    return paging.page_response(request, "/dead", page, cursor)


@Endpoint("GET /dead/{id}", OPERATE, OPERATION)
async def get_dead_letter(request: web.Request) -> web.Response:
    """Read one dead letter."""
    record = await request.app[SERVICES].stores.dead_letters.get(request.match_info["id"])
    return json_response(documents.file_document(record), headers={hdrs.CACHE_CONTROL: "no-cache"})


API_DOCS[list_dead_letters] = EndpointDoc(
    "Return the messages whose processing failed permanently, newest first. The first page also "
    "groups them by `fingerprint`. Dead letters share a fingerprint if the same error was raised "
    "at the same code location in the same stage. The list comes from the records that the role "
    "`reconcile` writes; the messages stay in RabbitMQ.",
    query=DeadLetterQuery,
    responses={200: documented_page(DeadLetterPage, "/dead", "listDeadLetters")},
)
API_DOCS[get_dead_letter] = EndpointDoc(
    "Return the record of a dead letter: the message with its headers, the error with its "
    "traceback, the worker, the number of attempts, the photo's state at that time, and what was "
    "done about it.",
    parameters=(documents.ID,),
    responses={200: Response("The record.", documents.DeadLetterFile, NO_CACHE)},
    errors=(errors.UnknownDeadLetterError,),
)
