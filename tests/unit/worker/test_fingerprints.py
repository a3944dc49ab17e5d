"""Errors raised by the worker itself keep the fingerprints that they had in release 0.1.0.

A fingerprint contains names of modules and functions. After a rename, equal dead letters would form
a new group; ``moved_names.toml`` can map a module to its former name.
"""

from typing import cast

import pytest
from aio_pika.exceptions import PublishError

from photo_pipeline.broker import publisher as publishing
from photo_pipeline.broker.connection import Link
from photo_pipeline.broker.topology import Names
from photo_pipeline.domain.dead_letters.error_origin import fingerprint
from photo_pipeline.domain.messages import first_message
from photo_pipeline.domain.stage import Output
from photo_pipeline.errors import Origin
from support.pipeline import World, make_photo


def _fingerprint(world: World, stage: str) -> str:
    (letter,) = world.publisher.dead[stage]
    frames = tuple(letter.headers["x-error-frames"].split("\n"))
    found = fingerprint(
        stage, letter.headers["x-error-code"], Origin(letter.headers["x-error-type"], frames)
    )
    for document in world.photos._documents.values():  # by which the photo is found
        assert document["error"]["fingerprint"] == found
    return found


class NoQueue:
    """A link, channel and exchange from which RabbitMQ returns every message."""

    async def unblocked_channel(self, timeout_s: float) -> "NoQueue":
        return self

    async def get_exchange(self, name: str, *, ensure: bool) -> "NoQueue":
        return self

    async def publish(self, *_: object, **__: object) -> None:
        error = PublishError.__new__(PublishError)
        Exception.__init__(error, "no queue")
        raise error

    def rebuild(self) -> None:
        return None


async def test_a_photo_that_cannot_be_forwarded(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(publishing, "FIRST_PAUSE_S", 0.01)
    world = World()
    await world.accept(make_photo())
    publisher = publishing.Publisher(cast("Link", NoQueue()), Names())
    world.publisher.work = publisher.work
    await world.run()
    assert _fingerprint(world, "first") == "f764f32c20606862"


async def test_a_stage_with_unexpected_renditions() -> None:
    world = World()
    await world.accept(make_photo())

    async def run(*_: object) -> Output:
        return Output()

    world.executor.run = run
    await world.run()
    assert _fingerprint(world, "first") == "7977193a5a7940eb"


async def test_a_message_in_the_wrong_queue() -> None:
    world = World()
    assert await world.deliver("second", first_message(make_photo()).encode())
    assert _fingerprint(world, "second") == "a467c5fffd3016d0"


@pytest.mark.parametrize(
    ("frame", "released"),
    [
        ("broker.connection.amqp_errors", "broker.connection.translated"),
        ("content_credentials.jumbf.read", "credentials.jumbf.read"),
        ("detectors.inference.bounding_boxes.clip", "inference.bounding_boxes.clip"),
        ("detectors.inference.session.run", "inference.session.run"),
        ("imaging.checks.padding.crop_padding", "imaging.checks.ground.without_ground"),
        ("imaging.decode.jpeg.strips.decode", "imaging.decode.jpeg_strips.decode"),
        ("stages.detect._facts_are_current", "stages.detect._complete"),
        ("worker.execution.stage_runner._plan", "worker.stage_runner._run_together"),
        ("storage.local.os_errors.os_errors", "storage.local.os_errors.translated"),
        ("storage.mongo.owners.profiles.find", "storage.mongo.owners.find"),
    ],
)
def test_renamed_frames_keep_their_fingerprint(frame: str, released: str) -> None:
    new, old = (Origin("ValueError", (each,)) for each in (frame, released))
    assert fingerprint("detect", "internal", new) == fingerprint("detect", "internal", old)


@pytest.mark.parametrize(
    "frame", ["worker.stage_runner._results", "worker.execution.stage_runner._results"]
)
def test_old_and_new_workers_get_the_same_fingerprint(frame: str) -> None:
    """The reconciler computes it again from the frames, also during a rolling upgrade."""
    origin = Origin("ValueError", (frame,))
    assert fingerprint("resize", "unexpected_error", origin) == "aac9afedbe632497"
