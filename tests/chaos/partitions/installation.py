"""Run the service and its servers, each on a host of its own."""

import asyncio
import time
from collections.abc import AsyncIterator, Mapping, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

import aiohttp

from support.outcome_watcher import watching_outcomes
from support.servers.hosted_cluster import HostedCluster, hosted_cluster
from support.servers.network import Host, open_network
from support.servers.processes import NO_TRASH, Fleet, RoleProcess, Space
from support.servers.quick_presets import QUICK_PRESETS

RABBITMQ: Final = ("rabbitmq-1", "rabbitmq-2", "rabbitmq-3")
MONGO: Final = ("mongo-1", "mongo-2", "mongo-3")
APIS: Final = ("api-1", "api-2")
WORKERS: Final = {"worker-1": "workers", "worker-2": "resize", "worker-3": "watermark,detect"}
"""Each stage runs on two hosts. One worker has all stages, and the others forward photos."""
PICTURE: Final = "160"  # the rendition of the preset
PATIENCE_S: Final = 300.0  # for any step; a lost message alone takes 90 s to be noticed


@dataclass(frozen=True, slots=True)
class Layout:
    """The hosts of RabbitMQ, and the roles of each worker's host."""

    rabbitmq: Sequence[str]
    workers: Mapping[str, str]


FULL: Final = Layout(RABBITMQ, WORKERS)
SMALL: Final = Layout(RABBITMQ[:1], {"worker-1": "resize", "worker-2": "workers"})
"""Forming a RabbitMQ cluster and loading models take most of the CPU time of one partition."""


@dataclass(frozen=True, slots=True)
class Installation:
    """The running service; *processes* are keyed by the names of their *hosts*."""

    hosts: Mapping[str, Host]
    cluster: HostedCluster
    space: Space
    fleet: Fleet
    http: aiohttp.ClientSession
    processes: Mapping[str, RoleProcess]

    def url(self, api: str) -> str:
        return self.processes[api].url


@asynccontextmanager
async def open_installation(folder: Path, layout: Layout) -> AsyncIterator[Installation]:
    """Keep all data and logs in *folder*."""
    async with open_network([*layout.rabbitmq, *MONGO, *APIS, *layout.workers]) as hosts:
        rabbitmq_hosts = [hosts[name] for name in layout.rabbitmq]
        mongo_hosts = [hosts[name] for name in MONGO]
        async with hosted_cluster(folder, rabbitmq_hosts, mongo_hosts) as cluster:
            space = Space.on(cluster, name="partitions", storage=folder / "photos")
            settings = {**QUICK_PRESETS, **NO_TRASH, "PHOTO_OPEN_TO_EVERYBODY": "true"}
            space = replace(space, environment={**space.environment, **settings})
            async with watching_outcomes(space):
                pass  # its queue stays
            # The fleet's own client checks each response, which takes more CPU than the API.
            async with Fleet(space) as fleet, aiohttp.ClientSession() as http:
                started = await _start_roles(fleet, hosts, layout)
                processes = dict(zip((*APIS, *layout.workers), started, strict=True))
                yield Installation(hosts, cluster, space, fleet, http, processes)


async def _start_roles(
    fleet: Fleet, hosts: Mapping[str, Host], layout: Layout
) -> Sequence[RoleProcess]:
    apis = [fleet.start_api("api,reconcile", host=hosts[name], ready=False) for name in APIS]
    workers = [
        fleet.start(roles, host=hosts[name], ready=False) for name, roles in layout.workers.items()
    ]
    processes = await asyncio.gather(*apis, *workers)
    for process in processes:
        await fleet.until_ready(process, within_s=PATIENCE_S)
    return processes


def report(text: str) -> None:
    """Print a step of a scenario, with the time in UTC as the logs have it."""
    print(time.strftime("%H:%M:%S", time.gmtime()), text)  # noqa: T201
