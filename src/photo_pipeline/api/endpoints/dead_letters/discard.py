"""Discard dead letters: close their records, then remove the messages from RabbitMQ."""

from typing import Annotated, Final, Self

import structlog
from aiohttp import web
from pydantic import BaseModel, Field, model_validator

from photo_pipeline import errors
from photo_pipeline.api.access.rules import OPERATE
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import OPERATION, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.dead_letters import documents
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.messages.dead_letters.records import MAX_DISCARDED, CaseEntry, CaseState
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.pipeline.outbox import remove_messages
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import read_body
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection

log = structlog.get_logger()

MAX_BODY_BYTES: Final = 32 * 1024  # enough for that many ids

_Name = Annotated[str, Field(min_length=1, max_length=100)]


class DiscardBody(BaseModel, frozen=True, extra="forbid"):
    """Selects the open dead letters with the error fingerprint *fingerprint*, or those in *ids*."""

    fingerprint: _Name | None = None
    ids: tuple[_Name, ...] = Field(default=(), max_length=MAX_DISCARDED)

    @model_validator(mode="after")
    def _has_one_selection(self) -> Self:
        if bool(self.fingerprint) == bool(self.ids):
            raise ValueError("needs either fingerprint or ids")
        return self


class Discarded(BaseModel):
    """The discarded dead letters; repeat the request while ``more`` is true."""

    discarded: list[str]
    more: bool


@Endpoint("DELETE /dead/{id}", OPERATE, OPERATION)
async def discard_dead_letter(request: web.Request) -> web.Response:
    """Discard one dead letter."""
    services = request.app[SERVICES]
    entry = CaseEntry(at=utc_now(), action=CaseState.DISCARDED)
    record = await services.stores.dead_letters.close(request.match_info["id"], entry)
    log.info("dead_letter.discarded", id=record.id, photo_id=record.photo_id, stage=record.stage)
    await remove_messages([record], services.remove_dead_messages)
    return json_response(documents.file_document(record))


@Endpoint("POST /dead/discard", OPERATE, OPERATION)
async def discard_dead_letters(request: web.Request) -> web.Response:
    """Discard a group of dead letters."""
    body = await read_body(request, DiscardBody, limit=MAX_BODY_BYTES)
    services = request.app[SERVICES]
    store = services.stores.dead_letters
    dead_letter_ids = list(body.ids)
    if body.fingerprint:
        selection = DeadLetterSelection(state=CaseState.OPEN, fingerprint=body.fingerprint)
        # The oldest messages are at the head of their queue, where a scan begins.
        async for record in store.oldest(selection):
            dead_letter_ids.append(record.id)
            if len(dead_letter_ids) > MAX_DISCARDED:  # one extra record shows that there are more
                break
    entry = CaseEntry(at=utc_now(), action=CaseState.DISCARDED)
    closed_records = await store.close_all(dead_letter_ids[:MAX_DISCARDED], entry)
    log.info("dead_letters.discarded", fingerprint=body.fingerprint, count=len(closed_records))
    await remove_messages(closed_records, services.remove_dead_messages)
    closed_ids = [record.id for record in closed_records]
    return json_response(Discarded(discarded=closed_ids, more=len(dead_letter_ids) > MAX_DISCARDED))


API_DOCS[discard_dead_letter] = EndpointDoc(
    "Close the dead letter and remove its message from RabbitMQ. The photo does not change. If "
    "the dead letter is already closed, the request only removes any remaining message.",
    parameters=(documents.ID,),
    responses={200: Response("Discarded.", documents.DeadLetterFile)},
    errors=(errors.UnknownDeadLetterError,),
)
API_DOCS[discard_dead_letters] = EndpointDoc(
    "Close the open dead letters with this `fingerprint` and remove their messages from "
    f"RabbitMQ: at most {MAX_DISCARDED}, oldest first. Repeat the request while `more` is true. "
    "Instead of a fingerprint, send that many `ids`; `discarded` omits the unknown and replayed "
    "ones. The photos do not change.",
    body=json_body(DiscardBody, MAX_BODY_BYTES, a_group=documents.GROUP),
    responses={200: Response("Discarded.", Discarded)},
)
