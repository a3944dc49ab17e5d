"""Compare what the API has acknowledged with the state of the service after a partition."""

import asyncio
from collections import defaultdict
from contextlib import suppress
from typing import Any, Final

from chaos.partitions.installation import APIS, Installation
from chaos.partitions.traffic import Takedown, Traffic, Upload
from photo_pipeline.domain.messages.bodies import OUTCOMES, OutcomeEvent
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker.connection import amqp_errors, connect

MAX_READING_S: Final = 30.0  # a node that rejoins its cluster may not respond


class Subscriber:
    """Collects the events in the queue of ``watching_outcomes``, and drops repeats by their id."""

    def __init__(self, installation: Installation) -> None:
        self._url = installation.cluster.amqp_url
        self._queue = f"{installation.space.name}.watcher"
        self._events: dict[str, set[tuple[str, EventType]]] = defaultdict(set)

    async def read(self) -> None:
        """Take the events that have arrived, as far as RabbitMQ is available."""
        with suppress(BrokerUnavailableError), amqp_errors():
            async with asyncio.timeout(MAX_READING_S), await connect(self._url) as connection:
                channel = await connection.channel()
                queue = await channel.get_queue(self._queue, ensure=False)
                while message := await queue.get(fail=False):
                    event = OutcomeEvent.decode(message.body)
                    self._events[event.photo_id].add((event.event_id, event.type))
                    await message.ack()

    def types(self, photo_id: str) -> list[EventType]:
        return [event_type for _, event_type in self._events[photo_id]]


async def broken_promise(
    upload: Upload, traffic: Traffic, subscriber: Subscriber, files: list[str]
) -> str | None:
    """Return what is wrong with *upload*, which may only be late, or None."""
    async with traffic.apis[upload.api].request("GET", f"/status/{upload.id}") as response:
        if response.status != 200:
            return f"its status document gets {response.status}"
        document = await response.json()
    events = subscriber.types(upload.id)
    if problem := _wrong_outcome(upload, document, events):
        return problem
    happened = {entry["type"] for entry in document["timeline"]} & set(Takedown)
    if lost := upload.acknowledged - happened:
        return f"{lost} was undone"
    if unpublished := happened - set(events):
        return f"{unpublished} was not published"
    return await _wrong_picture(upload, traffic, happened, files)


async def _wrong_picture(
    upload: Upload, traffic: Traffic, happened: set[str], files: list[str]
) -> str | None:
    expected = 200
    if Takedown.DELETION in happened:
        expected = 410
        if left := [file for file in files if upload.id in file]:
            return f"its files remain: {left}"
    elif Takedown.REJECTION in happened:
        expected = 403
    for api in APIS:
        status, _ = await traffic.view(api, upload)
        if status != expected:
            return f"its picture gets {status} from {api}, not {expected}"
    return None


def _wrong_outcome(upload: Upload, document: dict[str, Any], events: list[EventType]) -> str | None:
    recorded = [entry["type"] for entry in document["timeline"] if entry["type"] in OUTCOMES]
    published = [event for event in events if event in OUTCOMES]
    allowed = [[EventType.PHOTO_DONE]]
    if document["status"] == "deleted" and Takedown.DELETION in upload.requested:
        allowed.append([])  # the deletion has ended its run
    if recorded not in allowed:
        return f"it is {document['status']}, with the outcomes {recorded}"
    if published != recorded:
        return f"it has the outcomes {recorded}, but subscribers got {published}"
    return None
