"""Refused events are kept until a listener accepts them, and only one of them is repeated."""

import asyncio
from dataclasses import replace
from unittest.mock import AsyncMock

import pytest

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import BrokerUnavailableError, RetryableError
from photo_pipeline.pipeline.broker.publisher import EventRefusedError
from photo_pipeline.pipeline.refused_events import MAX_PAUSE_S, PAGE_SIZE, RefusedEvents
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.events.refused import MongoRefusedEvents
from support.pipeline import World, make_photo

pytestmark = pytest.mark.smoke


async def _keep(database: Database, world: World, photos: int) -> RefusedEvents:
    for _ in range(photos):
        await world.accept(make_photo())
        await world.run()
    refused = RefusedEvents(
        store=MongoRefusedEvents(database),
        photos=world.photos,
        publisher=AsyncMock(public_url=PublicUrl()),
        exchange="processed_images",
        process="one",
    )
    for event in world.publisher.outcomes * 2:
        await refused.keep(event)
    return refused


def _offered(refused: RefusedEvents) -> list[OutcomeEvent]:
    return [call.args[0] for call in refused.publisher.offer_outcome.await_args_list]


async def test_one_process_probes_with_one_event_and_then_sends_all(database: Database) -> None:
    world = World()
    refused = await _keep(database, world, PAGE_SIZE + 1)
    offer = refused.publisher.offer_outcome
    offer.side_effect = EventRefusedError
    for _ in range(6):
        pause_s = await refused.resend()
        await replace(refused, process="two").resend()
    assert pause_s >= MAX_PAUSE_S / 2
    assert _offered(refused) == world.publisher.outcomes[:1] * 6
    await refused.find(asyncio.Event())
    with pytest.raises(RetryableError, match="exchange processed_images"):
        await refused.check()

    offer.side_effect = BrokerUnavailableError
    with pytest.raises(BrokerUnavailableError):
        await refused.resend()

    offer.reset_mock(side_effect=True)
    await refused.resend()
    assert _offered(refused) == world.publisher.outcomes
    await refused.find(asyncio.Event())
    await refused.check()


async def test_repeated_event_shows_nothing_that_was_deleted_since(database: Database) -> None:
    world = World()
    refused = await _keep(database, world, 2)
    unknown, deleted = world.publisher.outcomes
    await world.photos.remove(unknown.photo_id)
    world.entomb(deleted.photo_id)
    await refused.resend()
    (event,) = _offered(refused)
    assert (event.event_id, event.photo.status) == (deleted.event_id, PhotoStatus.DELETED)
    assert not event.photo.renditions
    assert await refused.store.first(1) == []


async def test_event_is_dropped_if_another_change_has_its_revision(database: Database) -> None:
    world = World()
    refused = await _keep(database, world, 1)
    (event,) = world.publisher.outcomes
    # An older backup is restored, and the photo reaches the same revision again.
    photo = await world.photos.get(event.photo_id)
    await world.photos.become(photo.model_copy(update={"recovered_at_revision": 1}))
    await refused.resend()
    assert _offered(refused) == []
    assert await refused.store.first(1) == []
