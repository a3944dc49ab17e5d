"""A dead letter and its photo have one error fingerprint, which survives the move of a module."""

from typing import cast

import pytest
from aio_pika.exceptions import PublishError

from photo_pipeline.domain.messages.bodies import first_message
from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint
from photo_pipeline.domain.values.stage import Output
from photo_pipeline.errors import ErrorOrigin
from photo_pipeline.pipeline.broker import publisher as publishing
from photo_pipeline.pipeline.broker.connection import Link
from photo_pipeline.pipeline.broker.topology import Names
from support.pipeline import World, make_photo


def _fingerprint(world: World, stage: str) -> str:
    (letter,) = world.publisher.dead[stage]
    frames = tuple(letter.headers["x-error-frames"].split("\n"))
    found = fingerprint(
        stage, letter.headers["x-error-code"], ErrorOrigin(letter.headers["x-error-type"], frames)
    )
    for document in world.photos._documents.values():  # by which the photo is found
        assert document["error"]["fingerprint"] == found
    return found


class NoQueue:
    """A link, channel and exchange from which RabbitMQ returns every message."""

    async def unblocked_channel(self, timeout_s: float) -> NoQueue:
        return self

    async def get_exchange(self, name: str, *, ensure: bool) -> NoQueue:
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
    assert _fingerprint(world, "first") == "9ab94cf735a5fc36"


async def test_a_stage_with_unexpected_renditions() -> None:
    world = World()
    await world.accept(make_photo())

    async def run(*_: object) -> Output:
        return Output()

    world.executor.run = run
    await world.run()
    assert _fingerprint(world, "first") == "dbd7e79bdd0ca7b0"


async def test_a_message_in_the_wrong_queue() -> None:
    world = World()
    assert await world.deliver("second", first_message(make_photo()).encode())
    assert _fingerprint(world, "second") == "aa06a8c0cff654e0"


def test_fingerprint_depends_on_functions_but_not_on_their_modules() -> None:
    frames = ("imaging.scale.fit", "imaging.resize.scale.fit", "imaging.scale.shrink")
    first, moved, other = (
        fingerprint("resize", "unexpected_error", ErrorOrigin("ValueError", (frame,)))
        for frame in frames
    )
    assert first == moved != other
