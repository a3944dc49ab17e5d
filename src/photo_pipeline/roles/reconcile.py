"""The role that repairs what a crash or an outage has left unfinished."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.job import JobAction
from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.migrations.registry import migration_tasks
from photo_pipeline.pipeline import refused_events
from photo_pipeline.pipeline.broker.connection import Link, open_link
from photo_pipeline.pipeline.broker.dead_letter_queues import DeadLetterQueues
from photo_pipeline.pipeline.broker.queue_counts import count_messages, count_stranded
from photo_pipeline.pipeline.outbox import Outbox, erase_dead_letters
from photo_pipeline.reconcile import (
    lost_messages,
    open_dead_letters,
    orphaned_files,
    outbox,
    recovery_records,
    retained_files,
    review_backlog,
    stranded_events,
    superseded_dead_letters,
    waiting_photos,
)
from photo_pipeline.reconcile.dead_letters import PREFETCH, DeadLetterRecorder
from photo_pipeline.reconcile.deleted_texts import ERASE_INTERVAL_S, DeletedTexts
from photo_pipeline.reconcile.jobs import deferred_uploads, feeder
from photo_pipeline.reconcile.jobs import runner as jobs
from photo_pipeline.reconcile.jobs.actions import Reprocess
from photo_pipeline.reconcile.jobs.background_uploads import BackgroundStarter
from photo_pipeline.reconcile.jobs.claims import delete_photos, restore_photos, set_private
from photo_pipeline.reconcile.jobs.copies import RejectCopies
from photo_pipeline.reconcile.jobs.emptying import EmptyTrash
from photo_pipeline.reconcile.jobs.erasure import Erase
from photo_pipeline.reconcile.jobs.gate_problems import GateProblems
from photo_pipeline.reconcile.jobs.stage_queues import StageQueues
from photo_pipeline.reconcile.missing_subscribers import MissingSubscribers
from photo_pipeline.reconcile.overdue_backup import OverdueBackup
from photo_pipeline.reconcile.refused_indexes import IndexCreation
from photo_pipeline.roles.consumers import consuming_queue
from photo_pipeline.roles.resources import Resources
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.periodic import PeriodicTask, run_periodic_tasks
from photo_pipeline.storage.mongo.access.resumable_uploads import EXPIRY_INTERVAL_S
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.installation.state import (
    MongoStagePauses,
    MongoSubscriberUses,
    MongoTopologyPrefixes,
)
from photo_pipeline.storage.mongo.queries.review_backlog import MongoReviewBacklog
from photo_pipeline.storage.mongo.recovery_records import MongoRecoverySources
from photo_pipeline.storage.mongo.reruns import successful_reruns

LINK_TIMEOUT_S: Final = 5.0  # ample for connecting, and short enough not to delay a stop
PURGE_METRICS_INTERVAL_S: Final = 10.0


@asynccontextmanager
async def reconcile_role(resources: Resources) -> AsyncIterator[None]:
    """Run the periodic tasks, and record every dead letter."""
    photos = resources.stores.photos
    dead_letters = resources.stores.dead_letters
    queue = resources.names.dead_files
    url = resources.settings.broker.amqp_url
    name = f"reconcile@{resources.worker}"
    dead_queues = DeadLetterQueues(url, resources.names)
    recorder = DeadLetterRecorder(
        dead_letters=dead_letters,
        photos=photos,
        remove_dead_messages=dead_queues.remove_dead_messages,
        metrics=resources.metrics,
        discard=partial(
            erase_dead_letters,
            dead_letters=dead_letters,
            erasures=resources.stores.erasures,
            remove=dead_queues.remove_dead_messages,
        ),
    )
    indexes = IndexCreation(resources.stores.ensure_indexes)
    stop = asyncio.Event()
    # If the tasks fail, the task group ends the block and with it the process. Otherwise the
    # process would look alive but repair nothing.
    async with (
        consuming_queue(resources, "filing", queue, recorder, prefetch=PREFETCH),
        open_link(
            url,
            name=f"{name} counter",
            topology=resources.topology,
            declarations=resources.declarations,
        ) as link,
        _watching_subscribers(resources, link),
        _watching_backups(resources),
        asyncio.TaskGroup() as group,
    ):
        tasks = [
            _paused_until_recovery(task, resources)
            for task in _periodic_tasks(resources, link, dead_queues)
        ]
        group.create_task(run_periodic_tasks(tasks, stop))
        indexing = group.create_task(indexes.create())
        try:
            # The checks are optional, so that a refusal does not keep the role from being ready.
            watching = partial(resources.health.watching, optional=True)
            with (
                watching("indexes", indexes.check),
                watching("listeners", resources.refused_events.check),
            ):
                yield
        finally:
            stop.set()
            indexing.cancel()


@asynccontextmanager
async def _watching_subscribers(resources: Resources, link: Link) -> AsyncIterator[None]:
    subscribers = resources.topology.subscribers
    queues = {name: resources.names.subscriber_queue(name) for name in subscribers}
    missing = MissingSubscribers(queues, partial(count_messages, link))
    with resources.health.watching("subscribers", missing.check, optional=True):
        async with run_in_background(missing.watch()):
            yield


@asynccontextmanager
async def _watching_backups(resources: Resources) -> AsyncIterator[None]:
    overdue = OverdueBackup(resources.database)
    with resources.health.watching("backup", overdue.check, optional=True):
        async with run_in_background(overdue.watch()):
            yield


def _paused_until_recovery(task: PeriodicTask, resources: Resources) -> PeriodicTask:
    """Keep *task* from acting on a database from a backup, whose trash and jobs are outdated."""

    async def do(stop: asyncio.Event) -> int:
        return 0 if await resources.blobs.needs_recovery() else await task.do(stop)

    return replace(task, do=do)


def _job_runner(
    resources: Resources, queues: StageQueues, dead_queues: DeadLetterQueues
) -> jobs.JobRunner:
    stores = resources.stores
    blobs = resources.blobs
    photos = stores.photos
    job_outbox = Outbox(photos, blobs, resources.publisher, stores.dead_letters)
    subscriber_uses = MongoSubscriberUses(resources.database)

    async def had_archive() -> bool:
        return await subscriber_uses.last("archive") is not None

    detector_reports = MongoHealthReports(resources.database, "detectors")
    gate_problems = GateProblems(detector_reports.failed_checks, resources.search.ask)
    reprocess = Reprocess(stores.jobs, photos, stores.blocklist, job_outbox, gate_problems)
    switch_private = partial(set_private, photos, stores.owners, job_outbox)
    erase = Erase(
        stores=stores,
        blobs=blobs,
        publisher=resources.publisher,
        remove_dead_messages=dead_queues.remove_dead_messages,
        had_archive=had_archive,
        has_archive=partial(subscriber_uses.is_running, "archive"),
    )
    return jobs.JobRunner(
        jobs=stores.jobs,
        photos=photos,
        actions={
            JobAction.REPROCESS: reprocess,
            JobAction.DELETE: delete_photos(photos, job_outbox),
            JobAction.RESTORE: restore_photos(photos, blobs, stores.blocklist, job_outbox),
            JobAction.EMPTY_TRASH: EmptyTrash(stores, blobs),
            JobAction.HIDE: switch_private(private=True),
            JobAction.UNHIDE: switch_private(private=False),
            JobAction.ERASE: erase,
            JobAction.REJECT_COPIES: RejectCopies(photos, job_outbox),
        },
        queues=queues,
        process=resources.worker,
        count_purges=stores.purges.count_of,
        search_progress=stores.search_progress,
    )


def _periodic_tasks(
    resources: Resources, link: Link, dead_queues: DeadLetterQueues
) -> tuple[PeriodicTask, ...]:
    settings = resources.settings
    stores = resources.stores
    blobs = resources.blobs
    publisher = resources.publisher
    metrics = resources.metrics
    photos = stores.photos
    dead_letters = stores.dead_letters
    lost_search = lost_messages.LostMessageSearch(
        queues={name: resources.names.stage_queue(name) for name in resources.topology.stages},
        retry_s=max(settings.broker.retry_delays_s),
        stage_s=settings.work.stage_timeout_s,
    )
    count_queues = partial(count_messages, link)

    async def republish_lost(stop: asyncio.Event) -> int:
        try:
            await link.channel(LINK_TIMEOUT_S)  # the connection may still be opening
        except BrokerUnavailableError:
            if link.is_starting:  # creating the queues takes long on a busy machine
                return 0
            raise
        return await lost_messages.republish_lost(
            lost_search, photos, publisher, count_queues, metrics, stop
        )

    async def measure_purges(_: asyncio.Event) -> int:
        backlog = await stores.purges.backlog()
        now = utc_now()
        metrics.purges_owed.set(backlog.pending)
        longest_wait = now - (backlog.oldest or now)
        metrics.purge_wait.set(longest_wait.total_seconds())
        return 0  # a task returns how many photos it has repaired

    async def drop_lists(_: asyncio.Event) -> int:
        await stores.jobs.drop_lists()
        return 0

    queues = StageQueues(lost_search.queues, count_queues, stores.health_reports.failed_checks)
    runner = _job_runner(resources, queues, dead_queues)
    turns = deferred_uploads.OwnerTurns(
        deferred=stores.deferred_uploads,
        photos=photos,
        publisher=publisher,
        limit=settings.http.owner_max_queued,
    )
    uploads = feeder.Feeder(
        deferred=stores.deferred_uploads,
        queues=queues,
        turns=turns,
        background=BackgroundStarter(photos, publisher),
    )
    flush_outbox = partial(
        outbox.flush_outbox, photos, blobs, publisher, metrics, dead_letters=dead_letters
    )
    warn_of_stranded_events = partial(
        stranded_events.warn_of_stranded_events,
        resources.names.prefix,
        MongoTopologyPrefixes(resources.database),
        partial(count_stranded, settings.broker.amqp_url, resources.topology),
    )
    bookmark = partial(MongoBookmark, resources.database)
    sweep = orphaned_files.sweep_task(
        photos, blobs, metrics, bookmark("orphaned files"), stores.size_uses
    )
    empty_expired = partial(retained_files.empty_expired, stores, blobs)
    remove_archived = partial(retained_files.remove_archived, photos, blobs)
    discard_uploads = partial(stores.resumable_uploads.discard_expired, blobs)
    close_superseded = superseded_dead_letters.SupersededDeadLetters(
        dead_letters=dead_letters,
        photos=photos,
        successful_reruns=partial(successful_reruns, resources.database),
        remove_dead_messages=dead_queues.remove_dead_messages,
        bookmark=bookmark(superseded_dead_letters.BOOKMARK),
    )
    subscriber_keys = map(resources.names.subscriber_key, resources.topology.subscribers)
    measure_dead_letters = open_dead_letters.OpenDeadLetters(
        dead_letters, resources.names, [*resources.topology.stages, *subscriber_keys], metrics
    )
    erase_texts = DeletedTexts(
        dead_letters=dead_letters,
        photos=photos,
        remove_dead_messages=dead_queues.remove_dead_messages,
    )
    write_records = recovery_records.RecoveryRecordWriter(
        sources=MongoRecoverySources(resources.database),
        stores=stores,
        blobs=blobs,
        bookmark=bookmark(recovery_records.BOOKMARK),
    )
    measure_waiting = partial(
        waiting_photos.measure_waiting,
        resources.topology.stages,
        photos,
        MongoStagePauses(resources.database),
        metrics,
        own_roles=resources.roles,
    )
    backlog = MongoReviewBacklog(resources.database, photos.counts)
    measure_review = partial(review_backlog.measure_review_backlog, backlog, metrics)
    return (
        PeriodicTask("outbox", outbox.INTERVAL_S, flush_outbox),
        PeriodicTask("refused events", refused_events.INTERVAL_S, resources.refused_events.find),
        PeriodicTask("background uploads", feeder.INTERVAL_S, uploads.run),
        PeriodicTask("announcement of turns", deferred_uploads.ANNOUNCE_INTERVAL_S, turns.announce),
        PeriodicTask("jobs", jobs.INTERVAL_S, runner.run),
        PeriodicTask("lists of jobs", jobs.DROP_LISTS_INTERVAL_S, drop_lists),
        PeriodicTask("lost messages", lost_messages.INTERVAL_S, republish_lost),
        PeriodicTask("orphaned files", orphaned_files.INTERVAL_S, sweep),
        PeriodicTask("trash", retained_files.INTERVAL_S, empty_expired),
        PeriodicTask("former originals", retained_files.INTERVAL_S, remove_archived),
        PeriodicTask("expired uploads", EXPIRY_INTERVAL_S, discard_uploads),
        PeriodicTask("texts of deleted photos", ERASE_INTERVAL_S, erase_texts),
        PeriodicTask(
            "superseded dead letters", superseded_dead_letters.INTERVAL_S, close_superseded
        ),
        PeriodicTask("open dead letters", open_dead_letters.INTERVAL_S, measure_dead_letters),
        PeriodicTask("left events", stranded_events.INTERVAL_S, warn_of_stranded_events),
        PeriodicTask("takedowns", recovery_records.INTERVAL_S, write_records),
        PeriodicTask("owed purges", PURGE_METRICS_INTERVAL_S, measure_purges),
        PeriodicTask("waiting photos", waiting_photos.INTERVAL_S, measure_waiting),
        PeriodicTask("review backlog", review_backlog.INTERVAL_S, measure_review),
        *migration_tasks(resources.database),
    )
