"""Run each RabbitMQ node and each member of a MongoDB replica set on a host of its own."""

import asyncio
import secrets
from asyncio.subprocess import Process
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from photo_pipeline.embedded import mongod
from photo_pipeline.embedded.launch import Launch, exit_problem, failure
from photo_pipeline.embedded.ports import LOOPBACK
from photo_pipeline.embedded.process import MAX_START_S, Server
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.errors import EmbeddedServerError
from support.servers.cluster import (
    REPLICA_SET,
    cluster_url,
    find_rabbitmq_4,
    node_name,
    plan_member,
    plan_node,
)
from support.servers.network import Host
from support.servers.rabbitmq import call_node
from support.servers.replica_set import initiate, primary_of
from support.waiting import until

RABBITMQ_PORTS: Final = (5672, 25672, 4369)
MONGO_PORT: Final = 27017
ELECTION_TIMEOUT_MS: Final = 10_000  # MongoDB's default, on which the manual's figures depend
MAX_CLUSTER_ATTEMPTS: Final = 3  # a node restarts to join, which fails rarely on a busy machine
NO_SPINNING: Final = {"ERL_ZFLAGS": "+sbwt none +sbwtdcpu none +sbwtdio none +S 1:1 +SDio 2"}

# Ask the queue's members, because RabbitMQ's own record of the leader may be outdated.
LEADER: Final = """
    {{ok, Queue}} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"{queue}">>)),
    {{ok, [_, _, _], {{_, Node}}}} = ra:members(amqqueue:get_pid(Queue), 50000),
    Node
"""
JOIN: Final = "ok = rabbit:await_startup(), rabbit_db_cluster:join('{node}', disc)"


class HostedServer(Server):
    """A server on another host, whose listening sockets this process cannot see."""

    def __init__(self, launch: Launch, host: Host) -> None:
        super().__init__(replace(launch, command=host.command(*launch.command)))
        self._address = host.address

    async def _wait_for_start(self, process: Process) -> str | None:
        async def listens_or_has_ended() -> bool:
            with suppress(ConnectionRefusedError):
                _, writer = await asyncio.open_connection(self._address, self.launch.ports[0])
                writer.close()
                return True
            return process.returncode is not None

        await until(listens_or_has_ended, within_s=MAX_START_S, interval_s=0.2)
        status = process.returncode
        return None if status is None else exit_problem(self.launch, status)


@dataclass(frozen=True, slots=True)
class HostedCluster:
    """The running members; each URL names all of its kind."""

    amqp_url: str
    mongo_url: str
    rabbitmq_hosts: Sequence[Host]
    mongo_hosts: Sequence[Host]
    first_node: Launch

    async def leader(self, queue: str) -> Host:
        """Return the host of the leader of *queue*, which must have three members."""
        result = await call_node(self.first_node, LEADER.format(queue=queue))
        hosts = {f"{{ok, '{node_name(host.address)}'}}": host for host in self.rabbitmq_hosts}
        return hosts[result]

    async def primary(self) -> Host:
        address = await primary_of(self.mongo_url)
        (host,) = [host for host in self.mongo_hosts if _member_address(host) == address]
        return host


@asynccontextmanager
async def hosted_cluster(
    folder: Path, rabbitmq_hosts: Sequence[Host], mongo_hosts: Sequence[Host]
) -> AsyncIterator[HostedCluster]:
    """Run RabbitMQ 4 and MongoDB on these hosts, with all their files below *folder*."""
    scripts = await find_rabbitmq_4()
    binary = await choose_program(mongod.MONGOD)
    secret = secrets.token_hex(16)
    nodes: list[HostedServer] = []
    members = [HostedServer(_plan_member(binary, folder, host), host) for host in mongo_hosts]
    addresses = [_member_address(host) for host in mongo_hosts]

    async def start_rabbitmq() -> None:
        for attempt in range(1, MAX_CLUSTER_ATTEMPTS + 1):
            own_folder = folder / f"cluster-{attempt}"
            launches = [_plan_node(scripts, own_folder, host, secret) for host in rabbitmq_hosts]
            nodes[:] = map(HostedServer, launches, rabbitmq_hosts, strict=True)
            try:
                await _form_cluster(nodes, node_name(rabbitmq_hosts[0].address))
            except EmbeddedServerError as error:
                if attempt == MAX_CLUSTER_ATTEMPTS:
                    raise
                print(f"starting RabbitMQ again: {error}")  # noqa: T201
                await asyncio.gather(*(node.kill() for node in nodes))
            else:
                return

    async def start_mongo() -> None:
        await asyncio.gather(*(member.start() for member in members))
        await initiate(REPLICA_SET, addresses, ELECTION_TIMEOUT_MS)

    try:
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(start_rabbitmq())
            tasks.create_task(start_mongo())
        yield HostedCluster(
            amqp_url=cluster_url([node.url for node in nodes]),
            mongo_url=f"mongodb://{','.join(addresses)}/{mongod.DATABASE}?replicaSet={REPLICA_SET}",
            rabbitmq_hosts=rabbitmq_hosts,
            mongo_hosts=mongo_hosts,
            first_node=nodes[0].launch,
        )
    finally:
        await asyncio.gather(*(server.kill() for server in (*nodes, *members)))


async def _form_cluster(nodes: Sequence[HostedServer], first_name: str) -> None:
    """Start the *nodes*, and join them to the first; raise EmbeddedServerError with a log."""
    for error in await asyncio.gather(*(node.start() for node in nodes), return_exceptions=True):
        if error is not None:
            raise error
    for node in nodes[1:]:
        result = await call_node(node.launch, JOIN.format(node=first_name))
        if result != "{ok, ok}":
            raise failure(node.launch, f"did not join the cluster ({result})", 0)


def _plan_node(scripts: Path, folder: Path, host: Host, secret: str) -> Launch:
    launch = plan_node(scripts, folder / host.name, RABBITMQ_PORTS, host.address, secret)
    return replace(launch, environment={**launch.environment, **NO_SPINNING})


def _plan_member(binary: Path, folder: Path, host: Host) -> Launch:
    launch = plan_member(binary, folder / host.name, [MONGO_PORT])
    command = [host.address if part == LOOPBACK else part for part in launch.command]
    return replace(launch, command=command)


def _member_address(host: Host) -> str:
    return f"{host.address}:{MONGO_PORT}"
