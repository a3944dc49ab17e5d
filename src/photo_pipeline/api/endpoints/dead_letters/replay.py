"""Replay dead letters. Each has a record in MongoDB and a message in RabbitMQ.

The order matters: first persist the effects of the replay, then close the record, then remove the
message from RabbitMQ. A crash in between leaves an open record or a leftover message, and loses
nothing.
"""

from copy import replace
from typing import Final

import structlog
from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.rules import OPERATE
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import OPERATION, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.dead_letters import documents
from photo_pipeline.api.endpoints.dead_letters.dry_run import DeadLetterTrial, dry_run
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.domain.messages.amqp_headers import RECEIVER, RepeatHeaders
from photo_pipeline.domain.messages.bodies import deletion_event
from photo_pipeline.domain.messages.dead_letters import replay
from photo_pipeline.domain.messages.dead_letters.records import (
    CaseEntry,
    CaseState,
    DeadLetterRecord,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.trace_context import trace_of
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.pipeline.outbox import remove_messages
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import BODY_BYTES, read_body
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from photo_pipeline.storage.photos import find_photo

log = structlog.get_logger()

MAX_REPLAYS: Final = 500  # per request, to respond within seconds and not to delay new photos
MAX_REFUSALS: Final = 100  # listed in a response


class ReplayBody(BaseModel, frozen=True, extra="forbid"):
    """Selects open dead letters by ``fingerprint``, or all of them. ``dry_run`` tests only one."""

    fingerprint: str | None = Field(default=None, max_length=100)
    dry_run: bool = False


class RefusedReplay(BaseModel):
    """A dead letter that cannot be replayed and stays open."""

    id: str
    code: str
    detail: str


class Replayed(BaseModel):
    """The replayed dead letters; repeat the request while ``more`` is true.

    ``trial`` is the result of a dry run, which replays nothing.
    """

    replayed: list[str] = Field(description="The ids of the replayed dead letters.")
    refused: list[RefusedReplay] = Field(description=f"At most the first {MAX_REFUSALS}.")
    more: bool = Field(description="Whether more dead letters match.")
    trial: DeadLetterTrial | None = Field(default=None, description="The result of a dry run.")


@Endpoint("POST /dead/{id}/replay", OPERATE, OPERATION)
async def replay_dead_letter(request: web.Request) -> web.Response:
    """Replay one dead letter."""
    services = request.app[SERVICES]
    record = await services.stores.dead_letters.get(request.match_info["id"])
    replayed = await _replay_and_close(services, record)
    await remove_messages([replayed], services.remove_dead_messages)
    return json_response(documents.file_document(replayed), status=202)


@Endpoint("POST /dead/replay", OPERATE, OPERATION)
async def replay_dead_letters(request: web.Request) -> web.Response:
    """Replay a group of dead letters."""
    body = await read_body(request, ReplayBody)
    services = request.app[SERVICES]
    selection = DeadLetterSelection(state=CaseState.OPEN, fingerprint=body.fingerprint)
    if body.dry_run:
        trial = await dry_run(services, selection)
        return json_response(Replayed(replayed=[], refused=[], more=False, trial=trial))
    return json_response(await _replay_all(services, selection), status=202)


async def _replay_all(services: Services, selection: DeadLetterSelection) -> Replayed:
    replayed: list[DeadLetterRecord] = []
    refused: list[RefusedReplay] = []
    more = False
    try:
        async for record in services.stores.dead_letters.oldest(selection):
            if len(replayed) == MAX_REPLAYS:
                more = True
                break
            try:
                replayed.append(await _replay_and_close(services, record))
            except errors.PermanentError as error:
                refused.append(RefusedReplay(id=record.id, code=error.code, detail=error.message))
    finally:
        await remove_messages(replayed, services.remove_dead_messages)
    return Replayed(
        replayed=[record.id for record in replayed], refused=refused[:MAX_REFUSALS], more=more
    )


async def _replay_and_close(services: Services, record: DeadLetterRecord) -> DeadLetterRecord:
    run = await _restart(services, record)
    entry = CaseEntry(at=utc_now(), action=CaseState.REPLAYED, run=run)
    log.info(
        "dead_letter.replayed",
        id=record.id,
        photo_id=record.photo_id,
        stage=record.stage,
        trace_id=trace_of(record.message.headers).trace_id,
    )
    return await services.stores.dead_letters.close(record.id, entry)


async def _restart(services: Services, record: DeadLetterRecord) -> int | None:
    """Start a run or publish the message again. Return the run's number, or None for an event."""
    while True:  # retry if another request changes the photo between the read and the update
        stored_photo = await find_photo(services.stores.photos, record.photo_id)
        blocklist_label = (
            await label_to_hold(stored_photo, services.stores.blocklist) if stored_photo else None
        )
        match replay.decide(record, stored_photo, blocklist_label=blocklist_label, at=utc_now()):
            case replay.RunAgain(photo, change):
                result = await services.stores.photos.apply(photo.id, photo.run, change)
                if not result.applied:
                    continue
                services.publish(result.photo)
                return result.photo.run
            case replay.SendAgain(photo, message):
                await services.publisher.work(message, trace=photo.trace)
                return photo.run
            case replay.NotifyAgain(event):
                body = record.message.body
                if stored_photo and (stored_photo.held or stored_photo.private):
                    # The old event may show pictures that are now hidden.
                    document = status_document(stored_photo, services.publisher.public_url)
                    body = replace(event, photo=document).encode()
                await _publish_again(services, record, event.event_id, body)
                return None
            case replay.NotifyDeletion(photo):
                event = deletion_event(photo, services.publisher.public_url)
                await _publish_again(services, record, event.event_id, event.encode())
                return None


async def _publish_again(
    services: Services, record: DeadLetterRecord, event_id: str, body: bytes
) -> None:
    receiver = record.message.headers.get(RECEIVER)  # set if only one webhook has failed
    await services.publisher.resend(
        body,
        key=record.stage,
        # A record's id derives from the message id. With a new id, another failure gets a new
        # record.
        message_id=f"{event_id}:{record.id}",
        photo_id=record.photo_id,
        headers=RepeatHeaders(
            attempt=1,
            receiver=receiver if isinstance(receiver, str) else None,
            **trace_of(record.message.headers).headers(),
        ).encode(),
    )


_ERRORS: Final = (
    errors.UnknownDeadLetterError,
    errors.DeadLetterObsoleteError,
    errors.NotReplayableError,
)

API_DOCS[replay_dead_letter] = EndpointDoc(
    "Process the message again, close the dead letter and remove it from RabbitMQ.\n\n"
    "- A photo that has failed gets another run, starting at the failed stage, with the preset "
    "that it was uploaded with.\n"
    "- For a photo that still waits for the message, the message is published again as a first "
    "attempt.\n"
    "- An event is published again, to the one subscriber that failed. If the photo is held now, "
    "the event has the current status document. Of a deleted photo, only `photo.deleted` can be "
    "replayed.",
    parameters=(documents.ID,),
    responses={202: Response("Replayed.", documents.DeadLetterFile)},
    errors=(*_ERRORS, errors.DeadLetterClosedError, errors.BrokerUnavailableError),
)
API_DOCS[replay_dead_letters] = EndpointDoc(
    "Replay the open dead letters with this `fingerprint`, or all open ones if you omit it. A "
    f"request replays at most {MAX_REPLAYS}, oldest first. Repeat the request while `more` is "
    "true. Dead letters that cannot be replayed stay open and are listed in `refused`.\n\n"
    "With `dry_run` nothing is replayed. Instead a worker runs the stage on the photo of one dead "
    "letter and discards the output; `trial` has the result. The dry run waits in the stage's "
    "queue like other work.",
    # The dry run comes first, because Swagger UI sends the first example.
    body=json_body(
        ReplayBody,
        BODY_BYTES,
        required=False,
        dry_run={**documents.GROUP, "dry_run": True},
        a_group=documents.GROUP,
        all={},
    ),
    responses={
        200: Response("The result of the dry run.", Replayed),
        202: Response("Replayed.", Replayed),
    },
    errors=(*_ERRORS, errors.TrialUnansweredError, errors.BrokerUnavailableError),
)
