"""Measure how queue length and number of workers affect the speed.

The same role works alternately for two pipelines on the same servers, one with a short and one with
a long queue. Then some photos of 12 megapixels pass all stages; from their cost, a table shows how
many workers it takes to fill one core of the broker or the database.
"""

import argparse
import asyncio
import json
import re
import statistics
import sys
import tempfile
import time
from collections.abc import Mapping
from pathlib import Path
from typing import Any, Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.backlog import Space, multiply
from bench.lag import p99_ms, read_lag
from bench.ours import in_space, outcome, upload
from bench.photos import SAMPLES, make_photos
from bench.processes import Role, cpu_ms, family, pss_mb, running
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers

DEPTHS: Final = {"short": 100, "long": 100_000}
ROUNDS: Final = 3
WARM: Final = 10  # photos that a worker processes before the measurement
COUNTED: Final = 100
POLL_INTERVAL_S: Final = 0.05
RECONCILED_S: Final = 4.0  # after its start; by then every periodic task has run once
REST_S: Final = 3.0
WHOLE: Final = 8  # photos of 12 megapixels through all stages
PROCESSES: Final = 8

_DONE: Final = re.compile(r'photo_stage_attempts_total\{result="done",stage="resize"\} (\S+)')

Numbers = dict[str, float]


async def done(worker: Role, http: aiohttp.ClientSession) -> float:
    """Return the number of photos that *worker* has resized."""
    async with http.get(f"{worker.url}/metrics") as response:
        found = _DONE.search(await response.text())
    return float(found[1]) if found else 0.0


async def reach(worker: Role, photos: int, http: aiohttp.ClientSession) -> tuple[float, float]:
    """Wait until *worker* has resized *photos*; return number and time."""
    while (so_far := await done(worker, http)) < photos:
        await asyncio.sleep(POLL_INTERVAL_S)
    return so_far, time.monotonic()


async def work(space: Space, servers: EmbeddedServers, http: aiohttp.ClientSession) -> Numbers:
    """Measure the cost per photo of the next photos in the queue."""
    async with running("resize", space.environment, http) as worker:
        pids = {
            "worker": worker.pids,
            "broker": family(servers.rabbitmq.pid),
            "database": family(servers.mongod.pid),
        }
        first, begin = await reach(worker, WARM, http)
        lag = await read_lag(worker, http)
        used = {name: cpu_ms(each) for name, each in pids.items()}
        last, end = await reach(worker, WARM + COUNTED, http)
        used = {name: cpu_ms(each) - used[name] for name, each in pids.items()}
        return {
            "photos_per_s": (last - first) / (end - begin),
            **{f"{name}_cpu_ms": cpu / (last - first) for name, cpu in used.items()},
            "worker_mb": pss_mb(worker.pids),
            "loop_late_p99_ms": p99_ms(lag, await read_lag(worker, http)),
        }


async def oversee(space: Space, servers: EmbeddedServers, http: aiohttp.ClientSession) -> Numbers:
    """Return the cost of ``GET /queues`` and of all periodic tasks."""
    taken = []
    async with running("api", space.environment, http) as api:
        for _ in range(11):
            begin = time.monotonic()
            async with http.get(f"{api.url}/queues", raise_for_status=True) as response:
                await response.read()
            taken.append((time.monotonic() - begin) * 1000)
    async with running("reconcile", space.environment, http) as role:
        pids = [*role.pids, *family(servers.mongod.pid)]
        used = cpu_ms(pids)
        await asyncio.sleep(RECONCILED_S)
        return {"queues_ms": statistics.median(taken), "reconcile_cpu_ms": cpu_ms(pids) - used}


async def compare(
    environment: Mapping[str, str], servers: EmbeddedServers, http: aiohttp.ClientSession
) -> dict[str, Numbers]:
    """Return the measurements for both depths of the queue."""
    spaces = {name: Space.of(name, environment) for name in DEPTHS}
    found: dict[str, list[Numbers]] = {name: [] for name in DEPTHS}
    memory: Numbers = {}
    for name, space in spaces.items():
        async with running("api", space.environment, http) as api:
            photo_id = await upload(api, SAMPLES / "cat-small.jpg", http)
        await multiply(space, photo_id, DEPTHS[name] + ROUNDS * (WARM + 2 * COUNTED))
        memory[name] = pss_mb(family(servers.rabbitmq.pid))
    for _ in range(ROUNDS):
        for name, space in spaces.items():
            found[name].append(await work(space, servers, http))
    return {
        name: {
            **{each: statistics.median(one[each] for one in rounds) for each in rounds[0]},
            "broker_mb_after_filling": memory[name],
            **await oversee(spaces[name], servers, http),
        }
        for name, rounds in found.items()
    }


async def whole_way(
    environment: Mapping[str, str], servers: EmbeddedServers, http: aiohttp.ClientSession
) -> tuple[Numbers, float]:
    """Return each part's CPU milliseconds for a photo of 12 megapixels.

    Also return the lag of the workers' event loop, see ``p99_ms``.
    """
    folder = Path(environment["PHOTO_PRESETS_FILE"]).parent
    photos = []
    for i, data in enumerate(make_photos("M", 4)):
        photos.append(folder / f"whole-{i}.jpg")
        photos[-1].write_bytes(data)
    async with (
        running("api", environment, http) as api,
        running("workers", environment, http) as worker,
    ):
        for photo in photos:
            await outcome(api, await upload(api, photo, http), http)
        pids = {
            "worker": worker.pids,
            "broker": family(servers.rabbitmq.pid),
            "database": family(servers.mongod.pid),
        }
        resting = {name: cpu_ms(each) for name, each in pids.items()}
        await asyncio.sleep(REST_S)
        used, lag = (
            {name: cpu_ms(each) for name, each in pids.items()},
            await read_lag(worker, http),
        )
        begin = time.monotonic()
        ids = [await upload(api, photos[i % len(photos)], http) for i in range(WHOLE)]
        for photo_id in ids:
            await outcome(api, photo_id, http)
        rests = (time.monotonic() - begin) / REST_S  # idle processes use this much anyway
        cost = {
            name: (cpu_ms(each) - used[name] - rests * (used[name] - resting[name])) / WHOLE
            for name, each in pids.items()
        }
        return cost, p99_ms(lag, await read_lag(worker, http))


def scaled(cost: Mapping[str, float]) -> list[Numbers]:
    """Return photos/s and busy cores for 1 to PROCESSES worker processes.

    With a full queue every process is always busy, because prefetch hides the latency of messages.
    So the rate grows with the processes until broker or database fill a core; both could use more.
    """
    limit = min(1000 / cost["broker"], 1000 / cost["database"])
    rates = [min(n * 1000 / cost["worker"], limit) for n in range(1, PROCESSES + 1)]
    return [
        {"processes": n, "photos_per_s": rate, **{k: rate * v / 1000 for k, v in cost.items()}}
        for n, rate in enumerate(rates, 1)
    ]


def show(report: Mapping[str, Any]) -> None:
    """Print both tables."""
    short, long = report["depths"]["short"], report["depths"]["long"]
    print(f"{DEPTHS['short']:>10}{DEPTHS['long']:>10}  small photos in the queue")
    for name in short:
        print(f"{short[name]:10.1f}{long[name]:10.1f}  {name}")
    print(
        f"{report['workers_loop_late_p99_ms']:10.1f}  ms: p99 lag of a worker's loop, 12 megapixels"
    )
    cost: Mapping[str, float] = report["cpu_ms_of_12_megapixels"]
    print("processes  photos/s  busy cores of: workers  broker  database")
    for row in report["scaled"]:
        cores = "  ".join(f"{row[part]:8.2f}" for part in cost)
        print(f"{row['processes']:9}  {row['photos_per_s']:8.1f}  {'':14}{cores}")
    for part in ("broker", "database"):
        print(f"  the {part} fills a core at {cost['worker'] / cost[part]:.0f} processes")


async def measure(folder: Path) -> dict[str, Any]:
    """Run all measurements."""
    async with embedded_servers(folder / "servers") as servers, aiohttp.ClientSession() as http:
        environment = in_space(servers, folder, "growth")
        depths = await compare(environment, servers, http)
        cost, late = await whole_way(environment, servers, http)
    return {
        "depths": depths,
        "cpu_ms_of_12_megapixels": cost,
        "workers_loop_late_p99_ms": late,
        "scaled": scaled(cost),
    }


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        report = asyncio.run(measure(Path(folder)))
    show(report)
    if arguments.json:
        arguments.json.write_text(json.dumps(report, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
