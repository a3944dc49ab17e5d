"""The interface of a subscriber: a module with a ``SUBSCRIBER`` of the class Subscriber.

Each subscriber has a queue of its own on the exchange ``processed_images``. The built-in
subscribers are in this folder, and listed in ``domain/values/pipeline.py``. Others come from
packages.
"""

from collections.abc import Awaitable, Callable, Mapping
from contextlib import AbstractAsyncContextManager
from dataclasses import dataclass
from types import ModuleType
from typing import Final

from photo_pipeline.domain.messages.bodies import OUTCOMES, OutcomeEvent
from photo_pipeline.domain.values.status import EDIT_EVENTS, OUTBOX_EVENTS, EventType
from photo_pipeline.pipeline import extensions
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.delivery_log import DeliveryLog
from photo_pipeline.storage.identity.purpose import Purpose
from photo_pipeline.storage.mongo.events.purges import MongoPurges
from photo_pipeline.storage.mongo.photos import MongoPhotos

Handle = Callable[[OutcomeEvent], Awaitable[None]]
"""Handle one event.

RabbitMQ may deliver an event again, with the same ``event_id``. After an exception the event is
retried with a delay. After a PermanentError, or its last attempt, it becomes a dead letter."""


type OpenStorage = Callable[[str, Purpose], AbstractAsyncContextManager[Blobs]]
"""Open an additional storage by its URL."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Tools:
    """What a subscriber may use.

    The fields are public, but the methods of their classes are internal and may change.
    Events wait while a storage from ``open_storage`` is not the one that belongs to the database.
    """

    settings: Settings
    photos: MongoPhotos
    blobs: Blobs
    deliveries: DeliveryLog
    metrics: Metrics
    open_storage: OpenStorage
    purges: MongoPurges
    health: Health
    signer: Signer  # signs the URLs of pictures


type OpenSubscriber = Callable[[Tools], AbstractAsyncContextManager[Handle | Mapping[str, Handle]]]
"""Open what the subscriber needs, yield its handler, and close everything at the end.

A subscriber with several receivers yields a handler for each, by an id that stays the same after a
restart. Each receiver then has its own queue, retries and dead letters."""


ALL_EVENTS: Final = OUTCOMES | OUTBOX_EVENTS | EDIT_EVENTS | {EventType.PHOTO_DELETED}

DEFAULT_EVENTS: Final = OUTCOMES | {EventType.PHOTO_APPROVED, EventType.PHOTO_REJECTED}
"""The events of a subscriber that does not choose any: outcomes and moderators' decisions."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Subscriber:
    """How to open a subscriber, and what the pipeline must know about it."""

    open: OpenSubscriber

    events: frozenset[EventType] = DEFAULT_EVENTS
    """The event types to handle. By default: a photo is done or has failed, or a moderator has
    decided. ALL_EVENTS adds deletions, restores, reports, withdrawn decisions, hiding and
    edits."""

    reads_files: bool = False
    """Whether events wait while the photo storage is unavailable."""

    prefetch: int | None = None
    """How many events each receiver handles at a time, by default PHOTO_CONCURRENCY."""

    missing_setting: Callable[[Settings], str | None] = lambda _: None
    """Return the name of an unset setting without which the subscriber ignores every event."""


def load(name: str) -> Subscriber:
    """Import the module of the subscriber *name*, and return its ``SUBSCRIBER``.

    Raises SetupError if the module of a package fails.
    """
    return extensions.load(extensions.SUBSCRIBERS, name, _subscriber_of)


def _subscriber_of(module: ModuleType) -> Subscriber:
    subscriber = getattr(module, "SUBSCRIBER", None)
    if not isinstance(subscriber, Subscriber):
        raise TypeError(f"{module.__name__}.SUBSCRIBER is not a Subscriber")
    return subscriber
