"""Run an embedded RabbitMQ cluster and an embedded MongoDB replica set."""

import asyncio
import functools
import secrets
from collections.abc import AsyncIterator, Iterable, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from photo_pipeline.embedded import mongod, rabbitmq_node
from photo_pipeline.embedded.launch import Launch
from photo_pipeline.embedded.ports import LOOPBACK, free_ports
from photo_pipeline.embedded.process import Server, start_on_free_ports
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.embedded.rabbitmq import RabbitMQ, download_rabbitmq
from photo_pipeline.embedded.servers import Binaries, exclusive, find_binaries
from support.servers.replica_set import initiate

HOSTS: Final = ("127.0.0.1", "127.0.0.2", "127.0.0.3")
"""One loopback address per RabbitMQ node: on the same ports, Erlang finds the nodes without epmd.
A cluster needs three nodes to survive the loss of one."""
REPLICA_SET: Final = "photo-pipeline"
OPLOG_MB: Final = 64  # the default is a twentieth of the disk


@dataclass(frozen=True, slots=True)
class EmbeddedCluster:
    """The running members; each URL names all of its kind."""

    amqp_url: str
    mongo_url: str
    rabbitmq: Sequence[RabbitMQ]
    mongod: Sequence[Server]


@asynccontextmanager
async def embedded_cluster(
    data: Path, rabbitmq: Path | None = None
) -> AsyncIterator[EmbeddedCluster]:
    """Run three nodes and three members with all their files below *data*.

    *data* must be a new folder: members find each other by their ports, which change with every
    run. *rabbitmq* is the folder of another version's scripts. Raises EmbeddedServerError as
    ``embedded_servers`` does.
    """
    binaries = await find_binaries()
    if rabbitmq is not None:
        binaries = replace(binaries, rabbitmq=rabbitmq)
    with exclusive(data) as folder:
        async with AsyncExitStack() as stack:
            running: list[Server] = []
            stack.push_async_callback(_stop, running)
            nodes, members = await asyncio.gather(
                _start_nodes(binaries, folder, running), _start_members(binaries, folder, running)
            )
            yield EmbeddedCluster(
                amqp_url=cluster_url([node.url for node in nodes]),
                mongo_url=_mongo_url(members),
                rabbitmq=nodes,
                mongod=members,
            )


@asynccontextmanager
async def embedded_replica_set(folder: Path) -> AsyncIterator[tuple[str, Sequence[Server]]]:
    """Run three members without RabbitMQ; yield their URL and the members."""
    running: list[Server] = []
    try:
        members = await _start_members(await find_binaries(), folder, running)
        yield _mongo_url(members), members
    finally:
        await asyncio.gather(*(member.kill() for member in running))


def _mongo_url(members: Sequence[Server]) -> str:
    hosts = ",".join(_address(member) for member in members)
    return f"mongodb://{hosts}/{mongod.DATABASE}?replicaSet={REPLICA_SET}"


@asynccontextmanager
async def lone_member(folder: Path) -> AsyncIterator[str]:
    """Run a replica set that has only one member, and yield its URL."""
    plan = functools.partial(plan_member, await choose_program(mongod.MONGOD), folder)
    member = await start_on_free_ports(Server, 1, plan)
    try:
        await initiate(REPLICA_SET, [_address(member)])
        yield f"mongodb://{_address(member)}/photos?replicaSet={REPLICA_SET}"
    finally:
        await member.kill()


async def find_rabbitmq_4() -> Path:
    """Return the scripts' folder. RabbitMQ 3 cannot declare a queue while a node is silent."""
    return await download_rabbitmq()


def cluster_url(node_urls: Sequence[str]) -> str:
    """Return the URL that names all these nodes."""
    first, *others = (url.rstrip("/") for url in node_urls)
    return ",".join([first, *(url.rpartition("@")[2] for url in others)]) + "/"


async def _stop(running: Iterable[Server]) -> None:
    await asyncio.gather(*(server.stop() for server in running))


async def _start_nodes(
    binaries: Binaries, folder: Path, running: list[Server]
) -> Sequence[RabbitMQ]:
    ports = free_ports(rabbitmq_node.PORTS)
    secret = secrets.token_hex(16)
    nodes = []
    for number, host in enumerate(HOSTS, start=1):
        launch = plan_node(binaries.rabbitmq, folder / f"rabbitmq-{number}", ports, host, secret)
        node = RabbitMQ(launch)
        nodes.append(node)
        running.append(node)
    await asyncio.gather(*(node.start() for node in nodes))
    for node in nodes[1:]:  # the peer discovery of RabbitMQ 4 needs epmd
        await node.rabbitmqctl("stop_app")
        await node.rabbitmqctl("join_cluster", node_name(HOSTS[0]))
        await node.rabbitmqctl("start_app")
    return nodes


def node_name(host: str) -> str:
    return f"photo-pipeline-{host.rpartition('.')[2]}@{host}"


def plan_node(scripts: Path, folder: Path, ports: Sequence[int], host: str, secret: str) -> Launch:
    """Return how to start the cluster's node at *host*.

    *secret* is the password and the Erlang cookie of all nodes.
    """
    # An embedded node creates these files only where they are missing.
    for file, text in {
        "node": node_name(host),
        "password": secret,
        "home/.erlang.cookie": secret,
    }.items():
        (folder / file).parent.mkdir(parents=True, exist_ok=True)
        (folder / file).write_text(text, encoding="ascii")
        (folder / file).chmod(0o400)
    launch = rabbitmq_node.plan(scripts, folder, ports)
    configuration = folder / "conf/rabbitmq.conf"
    text = configuration.read_text(encoding="ascii").replace(LOOPBACK, host)
    configuration.write_text(text, encoding="ascii")
    key = "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"
    arguments = launch.environment[key].replace("-sname", "-name")
    return replace(
        launch,
        url=launch.url.replace(LOOPBACK, host),
        environment={
            **launch.environment,
            "RABBITMQ_USE_LONGNAME": "true",  # Erlang takes an address only in a long name
            "RABBITMQ_NODE_IP_ADDRESS": host,
            key: arguments.replace(LOOPBACK.replace(".", ","), host.replace(".", ",")),
        },
        probe=functools.partial(rabbitmq_node.speaks_amqp, host, ports[0]),
    )


async def _start_members(
    binaries: Binaries, folder: Path, running: list[Server]
) -> Sequence[Server]:
    async def start(number: int) -> Server:
        plan = functools.partial(plan_member, binaries.mongod, folder / f"mongod-{number}")
        member = await start_on_free_ports(Server, 1, plan)
        running.append(member)
        return member

    members = await asyncio.gather(*(start(number) for number in range(1, len(HOSTS) + 1)))
    await initiate(REPLICA_SET, [_address(member) for member in members])
    return members


def plan_member(binary: Path, folder: Path, ports: Sequence[int]) -> Launch:
    """Return how to start a member of the replica set, which ``initiate`` creates later."""
    launch = mongod.plan(binary, folder, ports)
    options = ("--replSet", REPLICA_SET, "--oplogSize", str(OPLOG_MB))
    return replace(launch, command=[*launch.command, *options])


def _address(member: Server) -> str:
    return f"{LOOPBACK}:{member.launch.ports[0]}"
