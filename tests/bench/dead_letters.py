"""Measure erasing and discarding behind a backlog of dead letters.

The costs are CPU times of the roles, both servers and the client. The commands run in this process,
so their start does not count.
"""

import argparse
import asyncio
import io
import statistics
import sys
from contextlib import redirect_stdout
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final
from uuid import uuid4

import aiohttp
import structlog

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours
from bench.command import run_command
from bench.cpu_meter import CpuMeter
from bench.servers import bench_servers
from photo_pipeline.cli.remote.dead_letters.commands import discard_dead
from photo_pipeline.client import Client
from photo_pipeline.pipeline.broker.publisher import Publisher, open_publisher
from photo_pipeline.pipeline.broker.topology import Names, build_topology
from support.fakes.dead_letters import died
from support.paths import SAMPLES
from support.waiting import until

DAMAGED: Final = (SAMPLES / "cat-small.jpg").read_bytes()[:2000]
MESSAGE: Final = bytes(1000)  # about the size of a real one
OWNER_PHOTOS: Final = 20
MANY_IDS: Final = 50
POLL_INTERVAL_S: Final = 0.2


@dataclass(frozen=True, slots=True)
class Backlog:
    """The dead letters of ``resize``."""

    url: str
    client: Client
    publisher: Publisher
    meter: CpuMeter

    async def open_count(self) -> int:
        page = await self.client.call("GET", "dead", query={"limit": "1"})
        return sum(group["count"] for group in page["groups"])

    async def wait_for(self, count: int) -> None:
        async def are_filed() -> bool:
            return await self.open_count() == count

        await until(are_filed, within_s=120, interval_s=POLL_INTERVAL_S)

    async def fill(self, count: int) -> None:
        """Put *count* dead letters into the empty queue."""
        await asyncio.gather(*(self._bury() for _ in range(count)))
        await self.wait_for(count)

    async def _bury(self) -> None:
        await self.publisher.dead_letter(
            MESSAGE, key="resize", message_id=uuid4().hex, photo_id=None, headers=died()
        )

    async def erasing_ms(self, photo_count: int) -> float:
        """Return the cost of erasing an owner whose damaged uploads are the newest dead letters."""
        owner = uuid4().hex
        older_count = await self.open_count()
        for _ in range(photo_count):
            await self.client.upload(DAMAGED, name="damaged.jpg", owner=owner)
        await self.wait_for(older_count + photo_count)
        return await self.meter.cost_ms(self._erase(owner, photo_count))

    async def _erase(self, owner: str, photo_count: int) -> None:
        job = await self.client.erase_owner(owner)
        assert (await self.client.wait_for_job(job.id)).done == photo_count

    async def newest(self, count: int) -> list[dict[str, Any]]:
        return (await self.client.call("GET", "dead", query={"limit": str(count)}))["items"]

    async def discarding_ms(self, count: int) -> float:
        """Return the cost of ``dead discard`` with the newest *count* ids."""
        ids = [letter["id"] for letter in await self.newest(count)]
        return await self._command_ms(ids, None)

    async def discarding_group_ms(self) -> float:
        (letter,) = await self.newest(1)
        return await self._command_ms([], letter["fingerprint"])

    async def _command_ms(self, ids: list[str], fingerprint: str | None) -> float:
        command = discard_dead(ids, fingerprint, url=self.url, as_json=False)
        with redirect_stdout(io.StringIO()):
            return await self.meter.cost_ms(command)

    async def request_ms(self) -> float:
        """Return the cost of ``POST /dead/discard`` for the whole group."""
        (letter,) = await self.newest(1)
        body = {"fingerprint": letter["fingerprint"]}
        return await self.meter.cost_ms(self.client.call("POST", "dead", "discard", body=body))


async def measure_round(backlog: Backlog, size: int) -> dict[str, float]:
    costs = {
        "photo alone": await backlog.erasing_ms(1),
        "owner alone": await backlog.erasing_ms(OWNER_PHOTOS),
    }
    await backlog.fill(size)
    costs["photo"] = await backlog.erasing_ms(1)
    costs["owner"] = await backlog.erasing_ms(OWNER_PHOTOS)
    costs["request"] = await backlog.request_ms()
    await backlog.fill(size)
    costs["group"] = await backlog.discarding_group_ms()
    await backlog.fill(size)
    costs["one id"] = await backlog.discarding_ms(1)
    costs["many ids"] = await backlog.discarding_ms(MANY_IDS)
    await backlog.request_ms()
    await backlog.wait_for(0)
    print({name: round(cost) for name, cost in costs.items()}, flush=True)
    return costs


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    async with bench_servers(folder / "servers") as servers, aiohttp.ClientSession() as http:
        environment = ours.in_space(servers, folder, "dead")
        names = Names(environment["PHOTO_TOPOLOGY_PREFIX"])
        topology = build_topology(names, retry_delays_s=())
        async with (
            ours.pipeline(["resize,reconcile"], environment, servers, http) as pipeline,
            open_publisher(
                servers.amqp_url, name="bench", names=names, topology=topology
            ) as sender,
            Client(pipeline.api.url) as client,
        ):
            backlog = Backlog(pipeline.api.url, client, sender, await CpuMeter.calibrated())
            await backlog.erasing_ms(1)  # the first use of the code costs more
            rounds = [
                await measure_round(backlog, arguments.backlog) for _ in range(arguments.rounds)
            ]
    return {
        "backlog": arguments.backlog,
        "owner_photos": OWNER_PHOTOS,
        "many_ids": MANY_IDS,
        "cpu_ms": {name: statistics.median(each[name] for each in rounds) for name in rounds[0]},
    }


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--backlog", type=int, default=300, help="at most 500")
    parser.add_argument("--rounds", type=int, default=3)
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("warning"))
    run_command(parser, measure)
