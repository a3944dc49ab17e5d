"""The role that serves HTTP and the status stream."""

from collections.abc import AsyncIterator, Iterable
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import replace
from functools import cache, partial
from itertools import chain

from photo_pipeline.api.access.keyless import keyless_access
from photo_pipeline.api.access.opening import open_access
from photo_pipeline.api.server.app import make_app, serving
from photo_pipeline.api.services import Services
from photo_pipeline.api.services.pictures.served_photos import ServedPhotos
from photo_pipeline.api.streaming.change_feed import running_change_feed
from photo_pipeline.api.streaming.hints import HintRouter
from photo_pipeline.api.streaming.summaries import RecentSummaries
from photo_pipeline.api.streaming.throughput import StageThroughput
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER
from photo_pipeline.imaging.decode.pixel_limit import limit_pixels
from photo_pipeline.migrations.clean_renditions import CleanRenditionsMigration
from photo_pipeline.pipeline.broker.connection import Link
from photo_pipeline.pipeline.broker.dead_letter_queues import DeadLetterQueues
from photo_pipeline.pipeline.broker.dry_run import ask_worker
from photo_pipeline.pipeline.broker.listener import listening
from photo_pipeline.pipeline.broker.queue_counts import QueueCount, count_messages
from photo_pipeline.roles.api_processes import SharedPort, sharing_port
from photo_pipeline.roles.health_reports import measure_space
from photo_pipeline.roles.presets_reload import following_presets_file
from photo_pipeline.roles.resources import Resources, refused_formats
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.backends import open_picture_links
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses, MongoSubscriberUses
from photo_pipeline.storage.mongo.picture_records import MongoPictureRecords


@asynccontextmanager
async def api_role(resources: Resources, shared: SharedPort | None = None) -> AsyncIterator[str]:
    """Serve HTTP and the status stream; a child of an API process gets the *shared* port."""
    settings = resources.settings
    limit_pixels(settings.work.max_pixels)
    redirects = settings.http.picture_delivery == "redirect"
    picture_links = open_picture_links(settings.store.storage_url) if redirects else None
    amqp_url = settings.broker.amqp_url
    health = resources.health
    names = resources.names
    topology = resources.topology
    connection_name = f"api@{resources.worker}"
    throughput = StageThroughput()
    subscriber_uses = MongoSubscriberUses(resources.database)
    records = MongoPictureRecords(resources.database)
    async with AsyncExitStack() as stack:
        plans = await stack.enter_async_context(following_presets_file(settings, health))
        migration = CleanRenditionsMigration(resources.database, plans)
        served_photos = ServedPhotos(records, migration=migration)
        change_feed = await stack.enter_async_context(running_change_feed(resources.stores.photos))
        hint_router = HintRouter(
            resources.stores.photos,
            change_feed,
            throughput.record,
            lambda hint: served_photos.note_change(hint.photo_id, hint.revision),
        )
        broker_link = await stack.enter_async_context(
            listening(
                amqp_url,
                names.status,
                hint_router.on_body,
                name=connection_name,
                topology=topology,
                declarations=resources.declarations,
            )
        )
        services = Services(
            settings=settings,
            all_stores=resources.stores,
            served=served_photos,
            blobs=resources.blobs,
            remove_dead_messages=DeadLetterQueues(amqp_url, names).remove_dead_messages,
            ask_worker=partial(ask_worker, amqp_url, names),
            ask_search=resources.search.ask,
            publisher=resources.publisher,
            hint_router=hint_router,
            change_feed=change_feed,
            summaries=cache(partial(RecentSummaries, resources.stores.photos)),
            throughput=throughput,
            names=names,
            topology=topology,
            stage_pauses=MongoStagePauses(resources.database),
            has_archive=partial(subscriber_uses.is_running, "archive"),
            needs_recovery=resources.blobs.needs_recovery,
            has_moved=resources.blobs.has_moved,
            count_queues=partial(_count_with_receivers, broker_link, subscriber_uses),
            plans=plans,
            refused_formats=refused_formats(settings.http),
            health=health,
            metrics=resources.metrics,
            picture_links=picture_links,
        )
        http = settings.http
        grace_s = settings.process.shutdown_grace_s
        keyless = keyless_access(settings, resources.protected_url)
        access = await stack.enter_async_context(
            open_access(settings.access, resources.stores.sessions, keyless, health)
        )
        app = make_app(
            services, access, public_url=resources.public_url, allowed_origins=http.allowed_origins
        )
        serve = partial(serving, app, http.http_host, http.http_port, grace_s)
        api_url = await stack.enter_async_context(
            serve() if http.api_processes == 1 else sharing_port(serve, resources, shared)
        )
        health.serves_api = True
        read_secondary = partial(records.read, [""], secondary=True)  # any id will do as a probe
        health.falls_back("mongodb", "mongodb secondary", read_secondary)
        stack.enter_context(health.watching("status feed", broker_link.check, needs_broker=True))
        check_space = app[UPLOAD_LIMITER].check_health
        stack.enter_context(health.watching("uploads", check_space, optional=True))
        reserve_bytes = http.storage_reserve_bytes
        measuring = measure_space("photos", resources.blobs, reserve_bytes, resources.metrics)
        await stack.enter_async_context(run_in_background(measuring))
        if shared is None:  # one process is enough
            await stack.enter_async_context(run_in_background(migration.keep_running()))
        yield api_url


async def _count_with_receivers(
    link: Link, uses: MongoSubscriberUses, queues: Iterable[str]
) -> dict[str, QueueCount]:
    """Like ``count_messages``, but add each receiver's queue to the queue of its subscriber.

    Raises BrokerUnavailableError or StoreUnavailableError.
    """
    main_queues = list(queues)
    receivers = await uses.receivers(main_queues)
    counts = await count_messages(link, [*main_queues, *chain.from_iterable(receivers.values())])
    for main_queue, receiver_queues in receivers.items():
        ready = sum(counts.pop(queue).ready for queue in receiver_queues)
        counts[main_queue] = replace(counts[main_queue], ready=counts[main_queue].ready + ready)
    return counts
