"""Open the connections that all roles of a process share."""

import os
import socket
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import chain

from photo_pipeline.domain.values.pictures.formats import parse_formats
from photo_pipeline.errors import reading_setting
from photo_pipeline.pipeline import extensions
from photo_pipeline.pipeline.broker.publisher import Publisher, open_publisher
from photo_pipeline.pipeline.broker.search_client import SearchClient, open_search_client
from photo_pipeline.pipeline.broker.topology import Declarations, Names, Topology, build_topology
from photo_pipeline.pipeline.refused_events import RefusedEvents
from photo_pipeline.roles.storages import open_storage
from photo_pipeline.roles.url_signer import open_url_signer
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.health.server import serving_probes
from photo_pipeline.runtime.http.addresses import leads_to_other_machine
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.periodic import TICK_S, align_to_tick
from photo_pipeline.runtime.settings import BrokerSettings, HttpSettings, Settings
from photo_pipeline.runtime.text.user_input import parse_word
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.identity.confirmed_blobs import ConfirmedBlobs
from photo_pipeline.storage.identity.purpose import PHOTOS
from photo_pipeline.storage.mongo.access import credentials
from photo_pipeline.storage.mongo.access.idempotency import MongoIdempotencyKeys
from photo_pipeline.storage.mongo.access.resumable_uploads import MongoResumableUploads
from photo_pipeline.storage.mongo.access.upload_counts import MongoUploadCounts
from photo_pipeline.storage.mongo.batches import MongoBatches
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.client import READINESS_S, Database, open_database
from photo_pipeline.storage.mongo.deferred_uploads import MongoDeferredUploads
from photo_pipeline.storage.mongo.events.dead_letters import MongoDeadLetters
from photo_pipeline.storage.mongo.events.deliveries import MongoDeliveryLog, MongoRetries
from photo_pipeline.storage.mongo.events.purges import MongoPurges
from photo_pipeline.storage.mongo.events.refused import MongoRefusedEvents
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.installation.protected_url import (
    ProtectedUrl,
    reading_protected_url,
)
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.server_time import follow_clock, synchronize_clock
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses
from photo_pipeline.storage.operations.recovery_records import write_recovery_records_of
from photo_pipeline.storage.stores import Stores


@dataclass(frozen=True, slots=True, kw_only=True)
class Resources:
    """The connections, settings and metrics that all roles of a process share."""

    settings: Settings
    database: Database
    protected_url: ProtectedUrl
    stores: Stores
    blobs: ConfirmedBlobs
    publisher: Publisher
    refused_events: RefusedEvents
    search: SearchClient
    public_url: PublicUrl
    names: Names
    topology: Topology
    health: Health
    metrics: Metrics
    worker: str
    roles: tuple[str, ...] = ()
    declarations: Declarations = field(default_factory=Declarations)


def installed_subscribers(settings: BrokerSettings) -> tuple[str, ...]:
    """Return the subscribers in PHOTO_SUBSCRIBERS (default: all); may raise SettingsError."""
    all_names = extensions.subscriber_names()
    if settings.subscribers is None:
        return all_names
    with reading_setting("PHOTO_SUBSCRIBERS"):
        chosen_names = {parse_word(name, (*all_names, "none")) for name in settings.subscribers}
    return tuple(name for name in all_names if name in chosen_names)


def _url_to_protect(settings: Settings) -> str | None:
    """Return the public URL if no API may serve this database without keys from now on."""
    access = settings.access
    url = settings.http.public_url.text
    requires_keys = access.api_keys or access.api_keys_file or access.trusted_proxies
    # A developer switches between a site on localhost and plain `make run`.
    if requires_keys and leads_to_other_machine(url):
        return url
    return None


def refused_formats(settings: HttpSettings) -> frozenset[str]:
    with reading_setting("PHOTO_REFUSED_FORMATS"):
        return parse_formats(settings.refused_formats)


def mongo_stores(database: Database) -> Stores:
    return Stores(
        photos=MongoPhotos(database),
        owners=MongoOwners(database),
        tokens=credentials.MongoTokens(database),
        shares=credentials.MongoShares(database),
        deliveries=MongoDeliveryLog(database),
        idempotency=MongoIdempotencyKeys(database),
        sessions=credentials.MongoSessions(database),
        upload_urls=credentials.MongoUploadUrls(database),
        resumable_uploads=MongoResumableUploads(database),
        upload_counts=MongoUploadCounts(database),
        size_uses=MongoSizeUses(database),
        downloads=credentials.MongoDownloads(database),
        batches=MongoBatches(database),
        dead_letters=MongoDeadLetters(database),
        jobs=MongoJobs(database),
        blocklist=MongoBlocklist(database),
        erasures=MongoErasures(database),
        purges=MongoPurges(database),
        retries=MongoRetries(database),
        search_progress=MongoSearchProgress(database),
        health_reports=MongoHealthReports(database),
        deferred_uploads=MongoDeferredUploads(database),
    )


@asynccontextmanager
async def open_resources(
    settings: Settings, roles: tuple[str, ...] = ()
) -> AsyncIterator[Resources]:
    """Yield the shared resources, without waiting for any server to be available."""
    worker = f"{socket.gethostname()}-{os.getpid()}"
    names = Names(settings.broker.topology_prefix)
    subscribers = installed_subscribers(settings.broker)
    delays_s = (settings.broker.retry_delays_s, *map(settings.retry_delays_s, subscribers))
    topology = build_topology(names, retry_delays_s=chain(*delays_s), subscribers=subscribers)
    declarations = Declarations()
    health = Health()
    metrics = Metrics()
    async with AsyncExitStack() as stack:
        # Start on a tick, so that every other sample needs no wake-up of its own.
        watching_loop = metrics.watch_loop(start_in_s=align_to_tick(TICK_S))
        await stack.enter_async_context(run_in_background(watching_loop))
        database = await stack.enter_async_context(open_database(settings.store.mongo_url))
        await stack.enter_async_context(run_in_background(follow_clock(database)))
        protected_url = await stack.enter_async_context(
            reading_protected_url(database, _url_to_protect(settings))
        )
        # The probe reads MongoDB's clock, so that a process is not ready before it has that time.
        ping = partial(synchronize_clock, database, within_s=READINESS_S)
        stack.enter_context(health.watching("mongodb", ping))
        url_signer = open_url_signer(settings.access, database, is_api="api" in roles)
        signer = await stack.enter_async_context(url_signer)
        public_url = replace(settings.http.public_url, signer=signer)
        storage = open_storage(settings.store.storage_url, PHOTOS, database)
        blobs = await stack.enter_async_context(storage)
        stack.enter_context(health.watching("storage", blobs.check))
        url = settings.broker.amqp_url
        publisher = await stack.enter_async_context(
            open_publisher(
                url,
                name=worker,
                names=names,
                topology=topology,
                public_url=public_url,
                declarations=declarations,
            )
        )
        search = await stack.enter_async_context(
            open_search_client(url, name=worker, names=names, topology=topology)
        )
        stack.enter_context(health.watching("rabbitmq", publisher.check, needs_broker=True))
        metrics.broker_connected.set_function(lambda: publisher.is_connected)
        http = settings.http
        probes = serving_probes(http.health_host, http.health_port, health, metrics)
        await stack.enter_async_context(probes)
        stores = mongo_stores(database)
        stores.photos.on_takedown(partial(write_recovery_records_of, blobs=blobs))
        refused_events = RefusedEvents(
            store=MongoRefusedEvents(database),
            photos=stores.photos,
            publisher=publisher,
            exchange=names.outcomes,
            process=worker,
        )
        publisher.on_refused_event(refused_events.keep)
        await stack.enter_async_context(run_in_background(refused_events.run()))
        yield Resources(
            settings=settings,
            database=database,
            protected_url=protected_url,
            stores=stores,
            blobs=blobs,
            publisher=publisher,
            refused_events=refused_events,
            search=search,
            public_url=public_url,
            names=names,
            topology=topology,
            health=health,
            metrics=metrics,
            worker=worker,
            roles=roles,
            declarations=declarations,
        )
