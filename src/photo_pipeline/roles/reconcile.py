"""The role that repairs what a crash or an outage has left unfinished."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from functools import partial
from typing import Final

from photo_pipeline.broker.connection import Link, open_link
from photo_pipeline.broker.dead_letter_queues import DeadLetterQueues
from photo_pipeline.broker.queue_counts import count_messages
from photo_pipeline.broker.stranded_queues import count_left
from photo_pipeline.domain.runs.job import JobAction
from photo_pipeline.jobs.actions import Reprocess, delete_photos
from photo_pipeline.jobs.throttle import QueueRoom
from photo_pipeline.reconcile import (
    background,
    deleted_texts,
    jobs,
    left_events,
    lost_messages,
    orphaned_files,
    outbox,
    search_keys,
)
from photo_pipeline.reconcile.dead_letters import PREFETCH, DeadLetterRecorder
from photo_pipeline.roles.consumers import consuming_queue
from photo_pipeline.roles.resources import Resources
from photo_pipeline.running.periodic import Chore, run_chores
from photo_pipeline.storage.mongo import tombstones
from photo_pipeline.storage.mongo.installation import MongoTopologyPrefixes
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys

LINK_TIMEOUT_S: Final = 5.0  # ample for connecting, and short enough not to delay a stop


@asynccontextmanager
async def reconcile_role(resources: Resources) -> AsyncIterator[None]:
    """Run the reconcile chores, and record a case file for every dead letter."""
    photos, dead_letters = resources.photos, resources.dead_letters
    queue = resources.names.dead_files
    url, name = resources.settings.broker.amqp_url, f"reconcile@{resources.worker}"
    dead_queues = DeadLetterQueues(url, resources.names)
    recorder = DeadLetterRecorder(
        dead_letters=dead_letters,
        photos=photos,
        remove_dead_messages=dead_queues.remove_dead_messages,
        metrics=resources.metrics,
    )
    stores = (
        *(photos, dead_letters, resources.deliveries, resources.idempotency),
        *(resources.sessions, resources.upload_addresses, resources.upload_counts, resources.jobs),
        *(resources.batches, resources.known, resources.downloads),
    )
    create_indexes = [store.ensure_indexes for store in stores]
    stop = asyncio.Event()
    # If the chores fail, the task group ends the block and with it the process. Otherwise it would
    # look alive but repair nothing.
    async with (
        consuming_queue(resources, "filing", queue, recorder, prefetch=PREFETCH),
        open_link(url, name=f"{name} counter", topology=resources.topology) as link,
        asyncio.TaskGroup() as group,
    ):
        chores = _chores(resources, link, dead_queues)
        group.create_task(run_chores(chores, stop, create_indexes=create_indexes))
        try:
            yield
        finally:
            stop.set()


def _chores(resources: Resources, link: Link, dead_queues: DeadLetterQueues) -> tuple[Chore, ...]:
    settings, photos, blobs = resources.settings, resources.photos, resources.blobs
    publisher, metrics, dead_letters = (
        resources.publisher,
        resources.metrics,
        resources.dead_letters,
    )
    search = lost_messages.LostMessageSearch(
        queues={name: resources.names.stage_queue(name) for name in resources.topology.stages},
        retry_s=max(settings.broker.retry_delays_s),
        stage_s=settings.work.stage_timeout_s,
    )
    count_queues = partial(count_messages, link)

    async def republish_lost(stop: asyncio.Event) -> int:
        await link.channel(LINK_TIMEOUT_S)  # the process may have just started
        return await lost_messages.republish_lost(
            search, photos, publisher, count_queues, metrics, stop
        )

    runner = jobs.JobRunner(
        jobs=resources.jobs,
        photos=photos,
        actions={
            JobAction.REPROCESS: Reprocess(resources.jobs, photos, resources.known, publisher),
            JobAction.DELETE: delete_photos(photos, blobs, publisher, dead_letters),
        },
        room=QueueRoom(search.queues.values(), count_queues),
        process=resources.worker,
    )

    async def drop_lists(_: asyncio.Event) -> int:
        await resources.jobs.drop_lists()
        return 0

    room = QueueRoom(search.queues.values(), count_queues)
    start_waiting = partial(background.start_waiting, room, photos, publisher)
    flush_outbox = partial(
        outbox.flush_outbox, photos, blobs, publisher, metrics, dead_letters=dead_letters
    )
    warn_of_left_events = partial(
        left_events.warn_of_left_events,
        resources.names.prefix,
        MongoTopologyPrefixes(resources.database),
        partial(count_left, settings.broker.amqp_url, resources.topology),
    )
    sweep = orphaned_files.sweep_chore(photos, blobs, metrics)
    renew_keys = search_keys.renew_chore(MongoSearchKeys(resources.database))
    erase_texts = deleted_texts.DeletedTexts(
        dead_letters=dead_letters,
        photos=photos,
        remove_dead_messages=dead_queues.remove_dead_messages,
        clear_tombstones=partial(tombstones.clear_texts, resources.database),
    )
    return (
        Chore("outbox", outbox.EVERY_S, flush_outbox),
        Chore("background uploads", background.EVERY_S, start_waiting),
        Chore("jobs", jobs.EVERY_S, runner.run),
        Chore("lists of jobs", jobs.DROP_LISTS_EVERY_S, drop_lists),
        Chore("lost messages", lost_messages.EVERY_S, republish_lost),
        Chore("orphaned files", orphaned_files.EVERY_S, sweep),
        Chore("search keys", search_keys.EVERY_S, renew_keys),
        Chore("texts of deleted photos", deleted_texts.INTERVAL_S, erase_texts),
        Chore("left events", left_events.EVERY_S, warn_of_left_events),
    )
