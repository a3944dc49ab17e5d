"""The outbox of a fake world."""

from photo_pipeline.pipeline.outbox import Outbox
from support.fakes.dead_letters import FakeDeadLetters
from support.pipeline import World


def outbox_of(world: World) -> Outbox:
    return Outbox(world.photos, world.blobs, world.publisher, FakeDeadLetters())
