"""Partition a running service. The tests run this module in a network namespace of its own.

Usage: python -m chaos.partitions.scenarios FOLDER small|all-at-once|minority|SEED...
"""

import asyncio
import random
import sys
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from enum import Flag, auto
from pathlib import Path
from typing import Final

from chaos.partitions.installation import (
    APIS,
    FULL,
    PATIENCE_S,
    SMALL,
    WORKERS,
    Installation,
    open_installation,
    report,
)
from chaos.partitions.minority import observe_minority
from chaos.partitions.promises import Subscriber, broken_promise
from chaos.partitions.traffic import Takedown, Traffic
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.pipeline.broker.topology import Names
from support.servers.network import Host, cut_off
from support.waiting import until

BURST: Final = 4  # uploads at each API just before the cut, so that workers hold messages


class Cut(Flag):
    """What is cut off."""

    LEADER = auto()  # the RabbitMQ node that leads a queue
    PRIMARY = auto()  # together with an API process
    WORKER = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class Partition:
    """One partition; *together* puts all hosts that are cut off on one island.

    Without *until_resumed*, it may heal during an election.
    """

    seed: int
    cut: Cut
    together: bool = True
    queue: str = PIPELINE[0]
    api: str = APIS[0]
    worker: str = "worker-1"
    min_duration_s: float = 0
    until_resumed: bool = True

    @classmethod
    def from_seed(cls, seed: int) -> Partition:
        """Seven consecutive seeds have all combinations of cuts."""
        choices = random.Random(seed)  # noqa: S311  # reproducible
        # Elections take about 10 s. Erlang gives up on a silent node within 75 s.
        duration_s = choices.choice([3, 8, 12, 12, 20, 20, 80])
        return cls(
            seed=seed,
            cut=Cut(seed % 7 + 1),
            together=choices.choice([True, False]),
            queue=choices.choice(PIPELINE),
            api=choices.choice(APIS),
            worker=choices.choice(list(WORKERS)),
            min_duration_s=duration_s,
            until_resumed=duration_s >= 20,
        )


async def run_partition(
    installation: Installation, subscriber: Subscriber, partition: Partition
) -> Traffic:
    """Cut and heal the network under traffic, and check the promises to its clients."""
    report(str(partition))
    traffic = Traffic(installation, partition.seed)
    (majority_api,) = set(APIS) - {partition.api}
    islands = await _find_islands(installation, partition)
    count = len(APIS) * len(Takedown)
    targets = await asyncio.gather(*(traffic.process_photo(majority_api) for _ in range(count)))
    async with traffic.running(), asyncio.TaskGroup() as tasks:
        await asyncio.gather(*(traffic.upload(api) for api in APIS * BURST))
        with cut_off(*islands):
            report(f"cut off {[[host.name for host in island] for island in islands]}")
            # The old primary still takes these writes, and must not acknowledge them.
            for api in APIS:
                tasks.create_task(traffic.upload(api))
                for takedown in Takedown:
                    tasks.create_task(traffic.take_down(api, targets.pop(), takedown))
            duration = tasks.create_task(asyncio.sleep(partition.min_duration_s))
            if partition.until_resumed:
                await asyncio.gather(
                    *(_process_and_take_down(traffic, majority_api, each) for each in Takedown)
                )
                report("the majority side has processed, rejected and deleted new photos")
            await duration
        report("healed")
        for api in APIS:
            await _repeat(traffic.upload, api)
    await check_promises(installation, traffic, subscriber)
    report(f"all promises kept: {dict(sorted(traffic.responses.items()))}")
    return traffic


async def _find_islands(installation: Installation, partition: Partition) -> list[list[Host]]:
    islands = []
    if Cut.LEADER in partition.cut:
        queue = Names(installation.space.prefix).stage_queue(partition.queue)
        islands.append([await installation.cluster.leader(queue)])
    if Cut.PRIMARY in partition.cut:
        islands.append([await installation.cluster.primary(), installation.hosts[partition.api]])
    if Cut.WORKER in partition.cut:
        islands.append([installation.hosts[partition.worker]])
    if partition.together:
        return [[host for island in islands for host in island]]
    return islands


async def _repeat(request: Callable[..., Awaitable[object]], *arguments: object) -> None:
    await until(lambda: request(*arguments), within_s=PATIENCE_S, interval_s=1)


async def _process_and_take_down(traffic: Traffic, api: str, takedown: Takedown) -> None:
    upload = await traffic.process_photo(api)
    await _repeat(traffic.take_down, api, upload, takedown)


async def check_promises(
    installation: Installation, traffic: Traffic, subscriber: Subscriber
) -> None:
    """Wait until every upload has its outcome, and every acknowledged takedown its effects."""
    assert not traffic.violations, "\n".join(traffic.violations)
    pending = traffic.uploads
    problems: list[str] = []

    async def are_kept() -> bool:
        nonlocal pending, problems
        await subscriber.read()
        files = [str(file) for file in installation.space.files()]
        found = [
            (upload, problem)
            for upload in pending
            if (problem := await broken_promise(upload, traffic, subscriber, files))
        ]
        pending = [upload for upload, _ in found]
        problems = [f"{upload}: {problem}" for upload, problem in found]
        return not problems

    with suppress(AssertionError):  # the assertion below names the photos
        await until(are_kept, within_s=PATIENCE_S, interval_s=2)
    assert not pending, "\n".join(problems)
    for process in installation.processes.values():  # also fails if a process has ended
        await installation.fleet.until_ready(process, within_s=PATIENCE_S)


async def run_partitions(installation: Installation, partitions: Sequence[Partition]) -> None:
    subscriber = Subscriber(installation)
    history = [await run_partition(installation, subscriber, each) for each in partitions]
    # A second outcome or a rollback may come late, or with a later partition.
    for traffic in history:
        await check_promises(installation, traffic, subscriber)
    uploads = [upload for traffic in history for upload in traffic.uploads]
    takedowns = sum(len(upload.acknowledged) for upload in uploads)
    report(f"{len(partitions)} partitions, {len(uploads)} uploads, {takedowns} takedowns")


async def main(folder: str, *arguments: str) -> None:
    report("starting")
    layout = SMALL if arguments == ("small",) else FULL
    async with open_installation(Path(folder), layout) as installation:
        match arguments:
            case ["small"]:
                await run_partitions(
                    installation, [Partition(seed=0, cut=Cut.PRIMARY | Cut.WORKER)]
                )
            case ["minority"]:
                await observe_minority(installation)
            case ["all-at-once"]:
                await run_partitions(installation, [Partition(seed=0, cut=~Cut(0))])
            case seeds:
                partitions = [Partition.from_seed(int(seed)) for seed in seeds]
                await run_partitions(installation, partitions)


if __name__ == "__main__":
    asyncio.run(main(*sys.argv[1:]))
