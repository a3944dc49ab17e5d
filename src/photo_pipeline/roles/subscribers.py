"""The roles of subscribers."""

import asyncio
import socket
from collections.abc import AsyncIterator, Mapping
from contextlib import AbstractAsyncContextManager, AsyncExitStack, asynccontextmanager
from functools import partial
from typing import TYPE_CHECKING, Final, cast

import structlog

from photo_pipeline.pipeline.broker.consumer import Usable
from photo_pipeline.pipeline.broker.topology import with_receivers
from photo_pipeline.pipeline.subscribers import Handle, Subscriber, Tools, load
from photo_pipeline.pipeline.worker.events.erasure import WithoutErasedData
from photo_pipeline.pipeline.worker.events.failures import EVERY_RECEIVER, EventFailures
from photo_pipeline.pipeline.worker.events.subscriber import EventDistributor, SubscriberConsumer
from photo_pipeline.roles.consumers import consuming_queue
from photo_pipeline.roles.health_reports import measure_space
from photo_pipeline.roles.resources import Resources
from photo_pipeline.roles.storages import open_storage
from photo_pipeline.roles.unconfigured_subscriber import HandleWithoutSetting
from photo_pipeline.runtime.lifecycle import only_first_error, run_in_background
from photo_pipeline.runtime.periodic import repeat
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.identity.confirmed_blobs import ROOM_BYTES
from photo_pipeline.storage.identity.purpose import Purpose
from photo_pipeline.storage.mongo.installation.state import MongoSubscriberUses

if TYPE_CHECKING:
    from photo_pipeline.pipeline.subscribers.archive import Archive

MIN_ARCHIVE_PREFETCH: Final = 8  # a copy mostly waits for the storages
DISTRIBUTION_PREFETCH: Final = 100  # high, because distributing only waits for publisher confirms
HEARTBEAT_INTERVAL_S: Final = 60.0

log = structlog.get_logger()


@asynccontextmanager
async def subscriber_role(name: str, resources: Resources) -> AsyncIterator[None]:
    settings = resources.settings
    subscriber = load(name)
    storages = [resources.blobs] if subscriber.reads_files else []

    @asynccontextmanager
    async def open_extra_storage(url: str, purpose: Purpose) -> AsyncIterator[Blobs]:
        async with open_storage(url, purpose, resources.database) as storage:
            storages.append(storage)
            measuring = measure_space(name, storage, ROOM_BYTES, resources.metrics)
            async with run_in_background(measuring):
                yield storage

    async def require_usable() -> None:
        for storage in storages:
            await storage.require_usable()

    tools = Tools(
        settings=settings,
        photos=resources.stores.photos,
        blobs=resources.blobs,
        deliveries=resources.stores.deliveries,
        metrics=resources.metrics,
        open_storage=open_extra_storage,
        purges=resources.stores.purges,
        health=resources.health,
        signer=resources.public_url.signer,
    )
    missing_setting = subscriber.missing_setting(settings)
    heartbeats = MongoSubscriberUses(resources.database)
    async with AsyncExitStack() as stack:
        opened = await stack.enter_async_context(subscriber.open(tools))
        # A subscriber yields one handler, or a mapping with a handler for each of its receivers.
        own_handlers = opened if isinstance(opened, Mapping) else {EVERY_RECEIVER: opened}
        handlers: Mapping[str, Handle]
        if missing_setting is None:
            record = partial(heartbeats.record, name, socket.gethostname())
            recording = repeat("heartbeat", record, HEARTBEAT_INTERVAL_S)
            await stack.enter_async_context(run_in_background(recording))
            if name == "archive":
                # Imported only now, because other subscribers do not need the job modules.
                from photo_pipeline.roles.archive_jobs import filling_archive  # noqa: PLC0415

                filling = filling_archive(cast("Archive", opened), require_usable, resources)
                await stack.enter_async_context(filling)
            handlers = {
                receiver: WithoutErasedData(handle, resources.stores, resources.public_url)
                for receiver, handle in own_handlers.items()
            }
        elif isinstance(opened, Mapping):
            handlers = own_handlers
        else:  # leave events to a process that has the setting
            without_setting = HandleWithoutSetting(
                subscriber=name, setting=missing_setting, uses=heartbeats, handle=opened
            )
            handlers = {EVERY_RECEIVER: without_setting}
        consumers = _make_consumers(name, subscriber, handlers, resources)
        prefetch = subscriber.prefetch or settings.work.concurrency
        if name == "archive":
            prefetch = max(prefetch, MIN_ARCHIVE_PREFETCH)
        consuming = _consuming_events(resources, name, consumers, require_usable, prefetch)
        await stack.enter_async_context(consuming)
        yield


def _make_consumers(
    name: str, subscriber: Subscriber, handlers: Mapping[str, Handle], resources: Resources
) -> dict[str, SubscriberConsumer]:
    """Wrap the handler of each receiver in a consumer, which retries failed events."""
    failures = EventFailures(
        key=resources.names.subscriber_key(name),
        publisher=resources.publisher,
        worker=resources.worker,
        retry_delays_s=resources.settings.retry_delays_s(name),
        queue_delays_s=resources.topology.retry_delays_s,
        retries=resources.stores.retries,
    )
    return {
        receiver: SubscriberConsumer(
            name=name,
            handle=handle,
            receiver=receiver,
            events=subscriber.events,
            failures=failures,
            metrics=resources.metrics,
        )
        for receiver, handle in handlers.items()
    }


@asynccontextmanager
async def _consuming_events(
    resources: Resources,
    name: str,
    consumers: Mapping[str, SubscriberConsumer],
    usable: Usable,
    prefetch: int,
) -> AsyncIterator[None]:
    """Consume the queue of a subscriber, and a queue per receiver if it has several receivers."""
    names = resources.names
    main_queue = names.subscriber_queue(name)
    consume = partial(consuming_queue, resources, prefetch=prefetch, usable=usable)
    if len(consumers) == 1:
        (consumer,) = consumers.values()
        async with consume(name, main_queue, consumer):
            yield
        return
    topology = with_receivers(resources.topology, names, name, consumers)
    distributor = EventDistributor(
        keys={receiver: names.receiver_key(name, receiver) for receiver in consumers},
        publisher=resources.publisher,
    )
    distributing = consuming_queue(
        resources, name, main_queue, distributor, prefetch=DISTRIBUTION_PREFETCH, topology=topology
    )
    receiver_queues = {receiver: names.receiver_queue(name, receiver) for receiver in consumers}
    handling = (
        consume(f"{name} {receiver}", receiver_queues[receiver], consumer, topology=topology)
        for receiver, consumer in consumers.items()
    )
    heartbeats = MongoSubscriberUses(resources.database)
    record = partial(heartbeats.record_receivers, main_queue, list(receiver_queues.values()))
    recording = repeat("heartbeat", record, HEARTBEAT_INTERVAL_S)
    async with _open_together(distributing, *handling), run_in_background(recording):
        yield


@asynccontextmanager
async def _open_together(*contexts: AbstractAsyncContextManager[None]) -> AsyncIterator[None]:
    """Keep *contexts* open while the block runs, and close all at the same time.

    Consumers drain when they close, so they share one grace period. If one of them fails, the block
    is cancelled and the error is raised.
    """
    closing = asyncio.Event()
    opened = [asyncio.Event() for _ in contexts]

    async def keep_open(context: AbstractAsyncContextManager[None], ready: asyncio.Event) -> None:
        async with context:
            ready.set()
            await closing.wait()

    with only_first_error():
        async with asyncio.TaskGroup() as group:
            for context, ready in zip(contexts, opened, strict=True):
                group.create_task(keep_open(context, ready))
            try:
                for ready in opened:
                    await ready.wait()
                yield
            finally:
                closing.set()
