"""Compare the whole pipeline with its floor and with other task queues.

All use the same real servers, and two worker processes for each queue with one photo at a time:
bare processes that run the stages on files (the floor), our own roles, and Celery, Dramatiq and
plain drivers. They take turns, so that a busy machine slows all of them. Detection models are
switched off, because they would dominate all results; the part ``models`` measures our own roles
with them. Another source tree of this project takes turns with this one:

    git worktree add ../before COMMIT
    python tests/bench/system.py --before ../before/src

Run by ``make bench``.
"""

import argparse
import asyncio
import importlib.metadata
import json
import os
import shutil
import signal
import sys
import tempfile
from collections.abc import Callable, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import Any, Final

import aiohttp
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import floor, ours, report
from bench.peers.running import MESSAGES_ONLY, WITH_PICTURES, Peer, running_peer
from bench.photos import SETS, photo_files
from bench.processes import SOURCE, load_of_others
from bench.turns import WORKERS, Contender, Turn
from photo_pipeline.storage.blobs import IDENTITIES
from photo_pipeline.tools.embedded.servers import EmbeddedServers, embedded_servers
from support.servers.s3 import s3_server

PHOTOS: Final = {"S": 60, "M": 30, "L": 12}
MESSAGES: Final = 300  # photos per turn, when only messages are measured
IN_FLIGHT: Final = 8  # concurrent photos per process, where several are allowed
FEW: Final = 4 * WORKERS  # photos to warm up each system
ROUNDS: Final = 3
PARTS: Final = "roles,pictures,messages,models,s3"
WITH_MODELS: Final = "M"  # one set is enough: models read the same rendition of every photo
IN_S3: Final = "M"  # likewise
PEERS: Final = "celery,dramatiq,aio_pika"
NOOP: Final = Path(__file__).parent / "noop"


@dataclass(frozen=True, slots=True, kw_only=True)
class Bench:
    """The resources of all measurements; ``folder`` is for temporary files.

    ``sources`` are the folders of our own code: this one, and the one to compare it with, if any.
    """

    servers: EmbeddedServers
    http: aiohttp.ClientSession
    folder: Path
    rounds: int
    frameworks: Sequence[str]
    sources: Mapping[str, Path]

    async def start_ours(
        self,
        name: str,
        stack: AsyncExitStack,
        patches: str = "",
        storage: Callable[[], str] | None = None,
        **settings: str,
    ) -> dict[str, ours.Pipeline]:
        """Start our own roles, fused and separate, with each source; they end with *stack*.

        Modules in the folder *patches* replace those of the same name. *storage* returns a new URL
        for the photos, which are in files otherwise.
        """
        running = {}
        for tree, source in self.sources.items():
            for way, roles in ours.WAYS.items():
                space = ours.in_space(self.servers, self.folder, f"{tree}-{way}-{name}") | settings
                space["PYTHONPATH"] = f"{patches}:{source}".lstrip(":")
                if storage:
                    space["PHOTO_STORAGE_URL"] = storage()
                pipeline = ours.pipeline(roles, space, self.servers, self.http)
                running[f"{tree}, {way}"] = await stack.enter_async_context(pipeline)
        return running

    async def start_peers(
        self, peers: Mapping[str, Peer], stack: AsyncExitStack
    ) -> dict[str, Contender]:
        """Start the selected *peers*; they end with *stack*."""
        return {
            name: await stack.enter_async_context(
                running_peer(peer, f"{peer.work}{i}", self.servers, self.folder)
            )
            for i, (name, peer) in enumerate(peers.items())
            if peer.framework in self.frameworks
        }

    async def in_turns(
        self,
        contenders: Mapping[str, Contender],
        photos: Sequence[Path],
        *,
        by_clock: bool = False,
    ) -> dict[str, Any]:
        """Give each system one turn per round, and return the summary."""
        turns: dict[str, list[Turn]] = {name: [] for name in contenders}
        loads = []
        for _ in range(self.rounds):
            loads.append(0 if by_clock else await load_of_others())
            for name, run in contenders.items():
                turns[name].append(await run(photos))
        return {"photos": len(photos), **report.compared(turns, loads)}

    def clear(self) -> None:
        """Delete the pictures of all systems, but not what identifies our own storages."""
        for made in (*self.folder.glob("*/*"), *self.folder.glob("*/photos/*")):
            if made.is_dir() and made.name not in {"photos", IDENTITIES}:
                shutil.rmtree(made)


async def with_pictures(bench: Bench, sets: Sequence[str]) -> dict[str, Any]:
    """Compare all systems with photos of each size."""
    found: dict[str, Any] = {}
    photos = {name: photo_files(name, PHOTOS[name], bench.folder) for name in sets}
    async with AsyncExitStack() as stack:
        floors: dict[str, Contender] = {
            f"{report.FLOOR}, {way}": partial(_floor, way, bench.folder / "floor")
            for way in floor.WAYS
        }
        pipelines = await bench.start_ours("pictures", stack)
        queues: dict[str, Contender] = {
            **{way: each.workers for way, each in pipelines.items()},
            **await bench.start_peers(WITH_PICTURES, stack),
        }
        for run in queues.values():
            await run(photos[sets[0]][:FEW])
        for name in sets:
            latency = {
                way: await ours.latency(photos[name], each.api, bench.http)
                for way, each in pipelines.items()
            }
            result = await bench.in_turns({**floors, **queues}, photos[name])
            found[name] = {**result, "latency": latency}
            size = f"{SETS[name].width} x {SETS[name].height}"
            title = f"{name}, {size}: {len(photos[name])} photos a turn, {bench.rounds} rounds"
            report.show(title, found[name], {n: peer.unlike for n, peer in WITH_PICTURES.items()})
            for way, times in latency.items():
                text = ", ".join(f"{what} {taken:.0f}" for what, taken in times.items())
                print(f"  one photo alone, {way}: {text}")
            bench.clear()
    return found


async def with_models(bench: Bench) -> dict[str, Any]:
    """Measure our own roles with the default preset, and this tree also without SigLIP."""
    photos = photo_files(WITH_MODELS, PHOTOS[WITH_MODELS], bench.folder)
    async with AsyncExitStack() as stack:
        running = await bench.start_ours("models", stack, PHOTO_PRESETS_FILE="")
        own = replace(bench, sources={f"{report.OURS}-understanding-off": SOURCE})
        running |= await own.start_ours(
            "off", stack, PHOTO_PRESETS_FILE="", PHOTO_UNDERSTANDING="off"
        )
        contenders: dict[str, Contender] = {way: each.workers for way, each in running.items()}
        for run in contenders.values():
            await run(photos[:FEW])
        found = await bench.in_turns(contenders, photos)
    title = f"{WITH_MODELS} with all detection models: {len(photos)} photos a turn"
    report.show(title, found, {}, report.TIMES_THE_CPU)
    bench.clear()
    return found


async def messages_only(bench: Bench) -> dict[str, Any]:
    """Compare all systems when the stages do nothing."""
    tiny = bench.folder / "tiny.jpg"
    Image.effect_noise((64, 64), 30).convert("RGB").save(tiny)
    photos = [tiny] * MESSAGES
    async with AsyncExitStack() as stack:
        contenders: dict[str, Contender] = {}
        for in_flight in (1, IN_FLIGHT):
            settings = {
                "PHOTO_CONCURRENCY": str(in_flight),
                "PHOTO_SUBSCRIBERS": "none",  # the others have none either
            }
            running = await bench.start_ours(f"{in_flight}", stack, str(NOOP), **settings)
            more = f", {in_flight} in flight" if in_flight > 1 else ""
            contenders |= {f"{way}{more}": each.workers for way, each in running.items()}
        contenders |= await bench.start_peers(MESSAGES_ONLY, stack)
        for run in contenders.values():
            await run(photos[:FEW])
        found = await bench.in_turns(contenders, photos)
    title = f"Messages and status writes only: {MESSAGES} photos a turn, {bench.rounds} rounds"
    unlike = {name: peer.unlike for name, peer in MESSAGES_ONLY.items()}
    report.show(title, found, unlike, report.TIMES_THE_CPU)
    return found


async def with_s3(bench: Bench) -> dict[str, Any]:
    """Compare photos in S3 with photos in files, on our own roles."""
    photos = photo_files(IN_S3, PHOTOS[IN_S3], bench.folder)
    async with s3_server(bench.folder.parent / "s3") as s3, AsyncExitStack() as stack:
        contenders: dict[str, Contender] = {}
        for backend, storage in {"files": None, "S3": s3.new_url}.items():
            running = await bench.start_ours(backend, stack, storage=storage, **s3.environment)
            contenders |= {f"{way}, {backend}": each.workers for way, each in running.items()}
        for run in contenders.values():
            await run(photos[:FEW])
        # By the clock even on a busy machine: CPU times leave out the waiting for S3.
        found = await bench.in_turns(contenders, photos, by_clock=True)
    report.show(f"{IN_S3} in files and in S3: {len(photos)} photos a turn", found, {})
    bench.clear()
    return found


async def _floor(way: str, folder: Path, photos: Sequence[Path]) -> Turn:
    return Turn(*await asyncio.to_thread(floor.floor, way, photos, folder, WORKERS))


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    """Run the selected measurements."""
    parts, frameworks = arguments.parts.split(","), arguments.peers.split(",")
    before: Path | None = arguments.before
    found: dict[str, Any] = {
        "cores": os.cpu_count(),
        "rounds": arguments.rounds,
        "versions": {name: importlib.metadata.version(name) for name in frameworks if name},
    }
    (folder / "spaces").mkdir()
    async with (
        embedded_servers(folder / "servers") as servers,
        aiohttp.ClientSession() as http,
    ):
        bench = Bench(
            servers=servers,
            http=http,
            folder=folder / "spaces",
            rounds=arguments.rounds,
            frameworks=frameworks,
            sources={report.OURS: SOURCE} | ({"before": before.resolve()} if before else {}),
        )
        if "roles" in parts:
            space = ours.in_space(servers, bench.folder, "resting")
            found["roles"] = await ours.resting(space, http)
            for name, taken in found["roles"].items():
                ready, memory = taken["cold_start_s"], taken["idle_mb"]
                print(f"  {ready:8.2f} s to be ready  {memory:6.0f} MB  {name}")
        if "pictures" in parts:
            found["sets"] = await with_pictures(bench, arguments.sets.split(","))
        if "messages" in parts:
            found["messages"] = await messages_only(bench)
        if "models" in parts:
            found["models"] = await with_models(bench)
        if "s3" in parts:
            found["s3"] = await with_s3(bench)
    return found


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--parts", default=PARTS, help="parts to run, separated by commas")
    parser.add_argument("--sets", default="S,M,L", help="sets of photos, separated by commas")
    parser.add_argument(
        "--peers", default=PEERS, help="systems to compare with, separated by commas"
    )
    parser.add_argument(
        "--before", type=Path, help="folder of another photo_pipeline, measured too"
    )
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    # Stop as after Ctrl+C, because the workers would outlive a killed benchmark.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        found = asyncio.run(measure(arguments, Path(folder)))
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
