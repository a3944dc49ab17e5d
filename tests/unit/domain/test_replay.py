"""How a dead letter is replayed."""

from typing import Any
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.messages.bodies import WorkMessage, first_message
from photo_pipeline.domain.messages.dead_letters.records import CaseState, DeadLetterRecord
from photo_pipeline.domain.messages.dead_letters.replay import (
    NotifyAgain,
    RunAgain,
    SendAgain,
    decide,
)
from photo_pipeline.domain.photo import Photo, StageSlot, utc_now
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.errors import (
    DeadLetterClosedError,
    DeadLetterObsoleteError,
    NotReplayableError,
    PhotoPipelineError,
    UnroutableError,
)
from support.fakes.dead_letters import make_dead_letter
from support.fakes.photos import FakePhotos
from support.pipeline import STAGES, World, make_outcome, make_photo

MONITOR = "processed_images.monitor"
DONE = StageSlot(status=StageStatus.DONE)
FAILED = StageSlot(status=StageStatus.FAILED)


def _photo(status: PhotoStatus, stage: StageStatus = StageStatus.PENDING, **more: Any) -> Photo:
    slots = dict.fromkeys(STAGES, StageSlot()) | {"first": StageSlot(status=stage)}
    return make_photo(status=status, **({"stages": slots} | more))


async def test_a_failed_photo_restarts_at_the_failed_stage() -> None:
    stages = {"first": DONE, "second": FAILED, "third": StageSlot()}
    photo = _photo(PhotoStatus.FAILED, stages=stages)
    replay = decide(make_dead_letter(photo, stage="second"), photo, at=utc_now())
    assert isinstance(replay, RunAgain)
    photos = FakePhotos()
    await photos.insert(photo)
    result = await photos.apply(photo.id, photo.run, replay.change)
    assert result.applied
    after = result.photo
    assert (after.status, after.run, after.preset) == (PhotoStatus.QUEUED, 2, photo.preset)
    assert after.timeline[:-1] == photo.timeline
    assert first_message(after).stage == "second"


async def test_a_photo_that_could_not_be_forwarded_restarts_at_that_stage() -> None:
    """Its stage is done, but the photo has failed."""
    world, photo = World(), make_photo()
    await world.accept(photo)
    refuse = AsyncMock(side_effect=UnroutableError("no queue"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(world.publisher, "work", refuse)
        await world.run()
    failed = await world.photos.get(photo.id)
    (letter,) = world.publisher.dead["first"]
    record = make_dead_letter(stage="first", body=letter.body, headers=letter.headers)
    replay = decide(record, failed, at=utc_now())
    assert isinstance(replay, RunAgain)
    again = await world.photos.apply(photo.id, photo.run, replay.change)
    world.publisher.queues["first"].append(first_message(again.photo).encode())
    await world.run()
    assert (await world.photos.get(photo.id)).status is PhotoStatus.DONE


@pytest.mark.parametrize("stage", [StageStatus.PENDING, StageStatus.RUNNING, StageStatus.RETRYING])
def test_a_waiting_photo_gets_its_message_as_a_first_attempt(stage: StageStatus) -> None:
    photo = _photo(PhotoStatus.PROCESSING, stage)
    message = first_message(photo).again(attempt=4, crashes=1)
    replay = decide(make_dead_letter(photo, body=message.encode()), photo, at=utc_now())
    assert isinstance(replay, SendAgain)
    sent = replay.message
    assert (sent.attempt, sent.crashes, sent.replays) == (1, 0, 1)
    assert sent.remaining == message.remaining


def test_an_event_is_published_again_to_its_subscriber() -> None:
    event = make_outcome()
    photo = make_photo(status=PhotoStatus.DONE, run=3)
    replay = decide(make_dead_letter(stage=MONITOR, body=event.encode()), photo, at=utc_now())
    assert replay == NotifyAgain(event)


def _foreign(record: DeadLetterRecord) -> DeadLetterRecord:
    body = WorkMessage.decode(record.message.body).model_copy(update={"stage": "second"}).encode()
    message = record.message.model_copy(update={"body": body, "bytes": len(body)})
    return record.model_copy(update={"message": message})


def _cut(record: DeadLetterRecord) -> DeadLetterRecord:
    message = record.message.model_copy(update={"bytes": record.message.bytes + 1})
    return record.model_copy(update={"message": message})


WAITING = _photo(PhotoStatus.QUEUED)


@pytest.mark.parametrize(
    ("record", "photo", "error"),
    [
        (make_dead_letter(WAITING), None, DeadLetterObsoleteError),
        (make_dead_letter(WAITING), _photo(PhotoStatus.DELETED), DeadLetterObsoleteError),
        (make_dead_letter(WAITING), _photo(PhotoStatus.QUEUED, run=2), DeadLetterObsoleteError),
        (make_dead_letter(WAITING), make_photo(["second"]), DeadLetterObsoleteError),
        (
            make_dead_letter(WAITING),
            _photo(PhotoStatus.DONE, StageStatus.DONE),
            DeadLetterObsoleteError,
        ),
        (make_dead_letter(WAITING), _photo(PhotoStatus.FAILED), DeadLetterObsoleteError),
        (
            make_dead_letter(WAITING),
            _photo(PhotoStatus.PROCESSING, StageStatus.DONE),
            DeadLetterObsoleteError,
        ),
        (
            make_dead_letter(stage=MONITOR, body=make_outcome().encode()),
            _photo(PhotoStatus.DELETED),
            DeadLetterObsoleteError,
        ),
        (make_dead_letter(body=b"junk"), WAITING, NotReplayableError),
        (make_dead_letter(body=b"junk", stage=MONITOR), WAITING, NotReplayableError),
        (_foreign(make_dead_letter(WAITING)), WAITING, NotReplayableError),
        (_cut(make_dead_letter(WAITING)), WAITING, NotReplayableError),
        (
            make_dead_letter(WAITING).model_copy(update={"state": CaseState.REPLAYED}),
            WAITING,
            DeadLetterClosedError,
        ),
        (
            make_dead_letter(WAITING).model_copy(update={"state": CaseState.DISCARDED}),
            None,
            DeadLetterClosedError,
        ),
    ],
)
def test_a_refused_replay_has_a_reason(
    record: DeadLetterRecord, photo: Photo | None, error: type[PhotoPipelineError]
) -> None:
    with pytest.raises(error):
        decide(record, photo, at=utc_now())


async def test_a_replayed_message_that_fails_again_gets_a_new_record() -> None:
    """Retries keep the number of replays; forwarding resets it."""
    world = World()
    photo = make_photo()
    await world.accept(photo)
    replayed = first_message(photo).replayed()
    assert replayed.again(attempt=2, crashes=1).replays == 1
    following = replayed.forward()
    assert following is not None
    assert following.replays == 0
