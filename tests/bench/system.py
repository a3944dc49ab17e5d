"""Compare the whole pipeline with its floor and with other task queues.

All use the same real servers, and two worker processes for each queue with one photo at a time:
bare processes that run the stages on files (the floor), our own roles, and Celery, Dramatiq and
plain drivers. They take turns, so that a busy machine slows all of them. Detection models are
switched off, because they would dominate all results; the part ``models`` measures our own roles
with them. Another source tree of this project takes turns with this one:

    git worktree add ../before COMMIT
    python tests/bench/system.py pipeline --peers celery --before ../before/src

Run by ``make bench``.
"""

import argparse
import asyncio
import shutil
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any, Final

import aiohttp
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import floor, ours, report
from bench.capacity import HDR_SHARE
from bench.command import run_command
from bench.nsfw_model import write_nsfw_model
from bench.peers.running import MESSAGES_ONLY, WITH_PICTURES, Peer, running_peer
from bench.photos import SETS, photo_files
from bench.processes import SOURCE, load_of_others
from bench.servers import bench_servers
from bench.turns import WORKERS, Contender, Turn
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.blobs import IDENTITIES
from support.servers.s3 import s3_server

PHOTOS: Final = {"S": 100, "M": 40, "L": 20}  # per turn
MESSAGES: Final = 300  # photos per turn, when only messages are measured
FEW: Final = 4 * WORKERS  # photos to warm up each system
ROUNDS: Final = 3
PEERS: Final = "celery,dramatiq,aio_pika"
MODELS: Final = {
    "none": {},
    "off": {"PHOTO_PRESETS_FILE": "", "PHOTO_UNDERSTANDING": "off"},
    "tags": {"PHOTO_PRESETS_FILE": "", "PHOTO_UNDERSTANDING": "tags"},
}
"""The settings for no detectors, for the default preset without SigLIP, and with it."""
NOOP: Final = Path(__file__).parent / "noop"


@dataclass(frozen=True, slots=True, kw_only=True)
class Bench:
    """The resources of all measurements; ``folder`` is for temporary files.

    ``sources`` are the folders of our own code: this one, and the one to compare it with, if any.
    ``count`` overrides the number of photos per turn.
    """

    servers: EmbeddedServers
    http: aiohttp.ClientSession
    folder: Path
    rounds: int
    count: int | None
    sets: Sequence[str]
    frameworks: Sequence[str]
    sources: Mapping[str, Path]

    def photos(self, name: str, hdr_share: float = 0) -> list[Path]:
        """Return the photos of one turn, from the set *name*."""
        return photo_files(name, self.count or PHOTOS[name], self.folder, hdr_share)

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
        return {"photos": len(photos), "rounds": self.rounds, **report.compared(turns, loads)}

    def clear(self) -> None:
        """Delete the pictures of all systems, but not what identifies our own storages."""
        for made in (*self.folder.glob("*/*"), *self.folder.glob("*/photos/*")):
            if made.is_dir() and made.name not in {"photos", IDENTITIES}:
                shutil.rmtree(made)


async def with_pictures(bench: Bench) -> dict[str, Any]:
    """Compare all systems with photos of each size."""
    found: dict[str, Any] = {}
    photos = {name: bench.photos(name) for name in bench.sets}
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
            await run(photos[bench.sets[0]][:FEW])
        for name, files in photos.items():
            found[name] = await bench.in_turns({**floors, **queues}, files)
            title = f"{SETS[name].width} x {SETS[name].height} pixels"
            report.show(title, found[name], {n: peer.unlike for n, peer in WITH_PICTURES.items()})
            bench.clear()
    return {"sets": found}


async def with_models(bench: Bench) -> dict[str, Any]:
    """Measure our own roles with each choice of models, also one photo at a time."""
    photos = bench.photos("M", HDR_SHARE)
    nsfw_model = write_nsfw_model(bench.folder.parent)
    async with AsyncExitStack() as stack:
        running = {}
        for models, settings in MODELS.items():
            pipelines = await bench.start_ours(
                models, stack, PHOTO_UNSAFE_MODEL=nsfw_model, **settings
            )
            running |= {f"{way}, {models}": each for way, each in pipelines.items()}
        for each in running.values():
            await each.workers(photos[:FEW])
        found = await bench.in_turns({way: each.workers for way, each in running.items()}, photos)
        report.show("12 megapixels, by models", found, {}, report.TIMES_THE_CPU)
        latency = {}
        for way, each in running.items():
            latency[way] = await ours.latency(photos, each.api, bench.http)
            print(f"  one photo alone, {way}: {latency[way]}")
    return {**found, "latency": latency}


async def messages_only(bench: Bench) -> dict[str, Any]:
    """Compare all systems when the stages do nothing."""
    tiny = bench.folder / "tiny.jpg"
    Image.effect_noise((64, 64), 30).convert("RGB").save(tiny)
    photos = [tiny] * (bench.count or MESSAGES)
    async with AsyncExitStack() as stack:
        # The others have no subscribers either.
        running = await bench.start_ours("messages", stack, str(NOOP), PHOTO_SUBSCRIBERS="none")
        contenders: dict[str, Contender] = {way: each.workers for way, each in running.items()}
        contenders |= await bench.start_peers(MESSAGES_ONLY, stack)
        for run in contenders.values():
            await run(photos[:FEW])
        found = await bench.in_turns(contenders, photos)
    unlike = {name: peer.unlike for name, peer in MESSAGES_ONLY.items()}
    report.show("Messages and status writes only", found, unlike, report.TIMES_THE_CPU)
    return found


async def with_s3(bench: Bench) -> dict[str, Any]:
    """Compare photos in S3 with photos in files, on our own roles."""
    photos = bench.photos("M")
    async with s3_server(bench.folder.parent / "s3") as s3, AsyncExitStack() as stack:
        contenders: dict[str, Contender] = {}
        for backend, storage in {"files": None, "S3": s3.new_url}.items():
            running = await bench.start_ours(backend, stack, storage=storage, **s3.environment)
            contenders |= {f"{way}, {backend}": each.workers for way, each in running.items()}
        for run in contenders.values():
            await run(photos[:FEW])
        # By the clock even on a busy machine: CPU times leave out the waiting for S3.
        found = await bench.in_turns(contenders, photos, by_clock=True)
    report.show("12 megapixels, in files and in S3", found, {})
    return found


PARTS: Final = {
    "pipeline": with_pictures,
    "models": with_models,
    "messages": messages_only,
    "s3": with_s3,
}


async def _floor(way: str, folder: Path, photos: Sequence[Path]) -> Turn:
    return Turn(*await asyncio.to_thread(floor.floor, way, photos, folder, WORKERS))


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    """Run the selected part."""
    before: Path | None = arguments.before
    (folder / "spaces").mkdir()
    async with (
        bench_servers(folder / "servers") as servers,
        aiohttp.ClientSession() as http,
    ):
        bench = Bench(
            servers=servers,
            http=http,
            folder=folder / "spaces",
            rounds=arguments.rounds,
            count=arguments.photos,
            sets=arguments.sets.split(","),
            frameworks=arguments.peers.split(","),
            sources={report.OURS: SOURCE} | ({"before": before.resolve()} if before else {}),
        )
        return await PARTS[arguments.part](bench)


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("part", choices=PARTS)
    parser.add_argument("--sets", default="S,M", help="sets of photos, separated by commas")
    parser.add_argument("--photos", type=int, help="photos per turn")
    parser.add_argument(
        "--peers", default=PEERS, help="systems to compare with, separated by commas"
    )
    parser.add_argument(
        "--before", type=Path, help="folder of another photo_pipeline, measured too"
    )
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    run_command(parser, measure)


if __name__ == "__main__":
    main()
