"""Start the pipeline for a soak test, with an independent queue that counts outcome events."""

import asyncio
import os
from collections import Counter, defaultdict
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Final

from photo_pipeline.cli.soak.fleet import GRACE_S, REPLICAS, RoleProcess, running_fleet
from photo_pipeline.cli.soak.load import START_TIMEOUT_S, connect_all
from photo_pipeline.cli.soak.plan import BROKER, MONGO, S3
from photo_pipeline.client import Client
from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.embedded.ports import free_ports
from photo_pipeline.embedded.process import Server
from photo_pipeline.embedded.seaweedfs import CREDENTIALS, start_seaweedfs
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.errors import EmbeddedServerError, MalformedMessageError, RetryableError
from photo_pipeline.pipeline.broker.connection import Link
from photo_pipeline.pipeline.broker.consumer import consuming
from photo_pipeline.pipeline.broker.deliveries import ConsumerLimits, Delivery, Settlement
from photo_pipeline.pipeline.broker.queue_counts import count_messages
from photo_pipeline.pipeline.broker.topology import (
    DELIVERY_LIMIT,
    Binding,
    Names,
    Queue,
    Topology,
    build_topology,
)
from photo_pipeline.pipeline.extensions import stage_names
from photo_pipeline.runtime.settings import BrokerSettings, read_settings
from photo_pipeline.runtime.settings.environment import S3_KEY_PREFIX
from photo_pipeline.storage.backends import open_blobs
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.photos import MongoPhotos

AWS_VARIABLE_PREFIX: Final = "AWS_"

SETTLING_S: Final = 2.5
"""Wait this long before the first fault. RabbitMQ saves its table of Raft members every 0.5 s, and
permanently loses a new queue if it is killed within a second of the declaration."""

PROBE_KEY: Final = "tmp/soak"
"""Writing this blob blocks until the S3 server accepts data, 15 s after its start."""

RETRY_DELAYS_S: Final = "0.5,1,2,4"  # growing like the defaults, but short
READY_POLL_S: Final = 0.5

NAME: Final = "soak.outcomes"  # the test's own queue, which receives every outcome event
LIMITS: Final = ConsumerLimits(prefetch=100, handling_s=10.0, grace_s=5.0)


@dataclass(slots=True)
class ReceivedEvents:
    """Count deliveries per photo and event id, and malformed messages."""

    events: dict[str, Counter[str]] = field(default_factory=lambda: defaultdict(Counter))
    malformed: int = 0

    @property
    def outcomes(self) -> int:
        """The number of distinct events, without redeliveries."""
        return sum(map(len, self.events.values()))

    async def __call__(self, delivery: Delivery) -> Settlement:
        try:
            event = OutcomeEvent.decode(delivery.body)
        except MalformedMessageError:
            self.malformed += 1
        else:
            self.events[event.photo_id][event.event_id] += 1
        return Settlement.ACK


def soak_topology(settings: BrokerSettings) -> Topology:
    topology = build_topology(Names(), retry_delays_s=settings.retry_delays_s)
    outcome_queue = Queue(
        name=NAME,
        bindings=(Binding(Names().outcomes, ""),),
        arguments={"x-queue-type": "quorum", "x-delivery-limit": DELIVERY_LIMIT},
    )
    return replace(topology, queues=(*topology.queues, outcome_queue))


@dataclass(frozen=True, slots=True, kw_only=True)
class RunningPipeline:
    """The servers and processes that faults hit, and the connections to upload and observe.

    ``services`` has a client for each replica of the API.
    """

    servers: Mapping[str, Server]
    fleet: Mapping[str, RoleProcess]
    services: Sequence[Client]
    photos: MongoPhotos
    jobs: MongoJobs
    blobs: Blobs
    link: Link
    topology: Topology
    received: ReceivedEvents


@asynccontextmanager
async def running_pipeline(
    roles_by_name: Mapping[str, str], folder: Path, *, s3: bool
) -> AsyncIterator[RunningPipeline]:
    """Run embedded servers, the given role processes and subscribers; wait until all are ready.

    All files are below *folder*; with *s3*, the photos are in an S3 server. May raise
    EmbeddedServerError and UnreachableError.
    """
    async with AsyncExitStack() as stack:
        servers, urls = await _start_servers(stack, folder, s3=s3)
        environment = {
            **urls,
            "PHOTO_RETRY_DELAYS_S": RETRY_DELAYS_S,
            "PHOTO_SHUTDOWN_GRACE_S": str(GRACE_S),
            "PHOTO_LOG_FORMAT": "json",
        }
        settings = read_settings(environment)
        blobs = open_blobs(settings.store.storage_url)
        received = ReceivedEvents()
        topology = soak_topology(settings.broker)
        # The queue is durable, so events published while the connection is down arrive later.
        consumer_context = consuming(
            settings.broker.amqp_url,
            NAME,
            received,
            name="soak",
            topology=topology,
            limits=LIMITS,
            writable=lambda _: asyncio.sleep(0),  # a no-op check: this consumer publishes nothing
        )
        consumer = await stack.enter_async_context(consumer_context)
        link = consumer.link
        database = await stack.enter_async_context(open_database(settings.store.mongo_url))
        await link.channel(START_TIMEOUT_S)  # all queues are declared now
        settling_timer = asyncio.create_task(asyncio.sleep(SETTLING_S))
        ports = free_ports(REPLICAS)
        processes = {**roles_by_name, "subscribers": "subscribers"}
        fleet_context = running_fleet(processes, environment, ports, folder / "logs")
        fleet = await stack.enter_async_context(fleet_context)
        services = await connect_all([f"http://127.0.0.1:{port}" for port in ports], stack)
        await _wait_for_consumers(link)
        await settling_timer
        await blobs.write(PROBE_KEY, b"byte")
        yield RunningPipeline(
            servers=servers,
            fleet=fleet,
            services=services,
            photos=MongoPhotos(database),
            jobs=MongoJobs(database),
            blobs=blobs,
            link=link,
            topology=topology,
            received=received,
        )


async def _start_servers(
    stack: AsyncExitStack, folder: Path, *, s3: bool
) -> tuple[dict[str, Server], dict[str, str]]:
    """Return the servers by their names in a plan, and the settings of roles that use them."""
    servers: dict[str, Server] = {}
    storage_url = (folder / "storage").as_uri()
    if s3:
        # Remove variables meant for another S3 server, such as a session token.
        prefixes = (AWS_VARIABLE_PREFIX, S3_KEY_PREFIX)
        for name in [name for name in os.environ if name.startswith(prefixes)]:
            del os.environ[name]
        os.environ.update(CREDENTIALS)  # for this process and its children
        for name, value in CREDENTIALS.items():  # these override the key in a settings file
            os.environ[name.replace(AWS_VARIABLE_PREFIX, S3_KEY_PREFIX)] = value
        os.environ["AWS_EC2_METADATA_DISABLED"] = "true"
        servers[S3] = await start_seaweedfs(folder / "s3")
        stack.push_async_callback(servers[S3].kill)
        storage_url = servers[S3].url
    embedded = await stack.enter_async_context(embedded_servers(folder / "servers"))
    servers |= {BROKER: embedded.rabbitmq, MONGO: embedded.mongod}
    return servers, {
        "PHOTO_AMQP_URL": embedded.amqp_url,
        "PHOTO_MONGO_URL": embedded.mongo_url,
        "PHOTO_STORAGE_URL": storage_url,
    }


async def _wait_for_consumers(link: Link) -> None:
    queues = [Names().stage_queue(stage) for stage in stage_names()]
    with suppress(TimeoutError):
        async with asyncio.timeout(START_TIMEOUT_S):
            while True:
                with suppress(RetryableError):
                    counts = await count_messages(link, queues)
                    if all(count.consumers >= REPLICAS for count in counts.values()):
                        return
                await asyncio.sleep(READY_POLL_S)
    raise EmbeddedServerError(f"the workers did not start within {START_TIMEOUT_S:g} s")
