"""Let a worker try the stage of a dead letter again, without storing the result."""

from datetime import timedelta
from typing import Final

from pydantic import BaseModel

from photo_pipeline import errors
from photo_pipeline.api.services import Services
from photo_pipeline.domain.messages.bodies import TrialError, TrialMessage
from photo_pipeline.domain.messages.dead_letters import replay
from photo_pipeline.domain.messages.dead_letters.records import DeadLetterRecord
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.storage.mongo.events.dead_letters import DeadLetterSelection
from photo_pipeline.storage.photos import find_photo

MARGIN_S: Final = 5.0  # added to the stage's timeout, to deliver the message and load the photo
MAX_EXAMINED: Final = 100  # at most this many dead letters are examined to find a suitable one


class DeadLetterTrial(BaseModel):
    """The result of a dry run of dead letter ``id``; ``error`` is null if the stage succeeded."""

    id: str
    photo_id: str
    stage: str
    worker: str
    version: str
    work_ms: int
    error: TrialError | None


async def dry_run(services: Services, selection: DeadLetterSelection) -> DeadLetterTrial:
    """Let a worker run the stage on the photo of the first suitable dead letter.

    Raises UnknownDeadLetterError if there is none, and TrialUnansweredError if no worker
    replies. If none is suitable, this raises the error of the last one.
    """
    record, photo = await _first_replayable(services, selection)
    queue = services.names.stage_queue(record.stage)
    queue_counts = await services.count_queues([queue])
    if not queue_counts[queue].consumers:
        raise errors.TrialUnansweredError(f"no worker is running for stage {record.stage}")
    timeout_s = services.settings.work.stage_timeout_s + MARGIN_S
    request = TrialMessage(
        photo_id=photo.id,
        stage=record.stage,
        answer_before=utc_now() + timedelta(seconds=timeout_s),
    )
    reply = await services.ask_worker(request, photo.trace)
    return DeadLetterTrial(id=record.id, **reply.model_dump())


async def _first_replayable(
    services: Services, selection: DeadLetterSelection
) -> tuple[DeadLetterRecord, Photo]:
    """Return the first record that a replay would send to a stage, with its photo."""
    last_error: errors.PermanentError = errors.UnknownDeadLetterError("no open dead letter matches")
    checked = 0
    async for record in services.stores.dead_letters.oldest(selection):
        try:
            stored = await find_photo(services.stores.photos, record.photo_id)
            match replay.decide(record, stored, at=utc_now()):
                case replay.RunAgain(photo) | replay.SendAgain(photo):
                    return record, photo
                case replay.NotifyAgain() | replay.NotifyDeletion():
                    last_error = errors.NotReplayableError(
                        "no dry run for events: the subscriber would act on the event"
                    )
        except errors.PermanentError as error:
            last_error = error
        checked += 1
        if checked == MAX_EXAMINED:
            break
    raise last_error
