"""Measure the whole pipeline, and compare it with Celery.

All use the same real servers, and two worker processes for each queue with one photo at a time.
They take turns, so that a busy machine slows all of them. Only the part ``models`` has detection
models, because they would dominate the comparisons. Another source tree of this project takes
turns with this one:

    git worktree add ../before COMMIT
    python tests/bench/system.py pipeline --before ../before/src

Run by ``make bench``.
"""

import argparse
import shutil
import statistics
import sys
from collections.abc import Iterable, Mapping, Sequence
from contextlib import AsyncExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import aiohttp
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours, report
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

PHOTOS: Final = {"S": 48, "M": 18, "L": 12}  # per turn
MODEL_PHOTOS: Final = 30  # per turn; with fewer, the start and the end would lower the photos/s
MESSAGES: Final = 300  # photos per turn, when only messages are measured
FEW: Final = 4 * WORKERS  # photos to warm up each system
ALONE: Final = 4  # photos per round that are uploaded to the idle pipeline one by one
ROUNDS: Final = {"pipeline": 7, "models": 7, "messages": 3}
"""Times with pictures vary much more between turns than those of messages."""
MODELS: Final = {
    "none": {},
    "tags": {"PHOTO_PRESETS_FILE": "", "PHOTO_UNDERSTANDING": "tags"},
}
"""The settings for no detectors, and for the default preset with all its models."""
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
    sources: Mapping[str, Path]

    async def start_ours(
        self,
        name: str,
        stack: AsyncExitStack,
        patches: str = "",
        ways: Iterable[str] = ours.WAYS,
        **settings: str,
    ) -> dict[str, ours.Pipeline]:
        """Start our own roles in these *ways* with each source; they end with *stack*.

        Modules in the folder *patches* replace those of the same name.
        """
        running = {}
        for tree, source in self.sources.items():
            for way in ways:
                space = ours.in_space(self.servers, self.folder, f"{tree}-{way}-{name}") | settings
                space["PYTHONPATH"] = f"{patches}:{source}".lstrip(":")
                pipeline = ours.pipeline(ours.WAYS[way], space, self.servers, self.http)
                running[f"{tree}, {way}"] = await stack.enter_async_context(pipeline)
        return running

    async def start_peers(
        self, peers: Mapping[str, Peer], stack: AsyncExitStack
    ) -> dict[str, Contender]:
        """Start the *peers*; they end with *stack*."""
        return {
            name: await stack.enter_async_context(
                running_peer(peer, f"{peer.work}{i}", self.servers, self.folder)
            )
            for i, (name, peer) in enumerate(peers.items())
        }

    async def in_turns(
        self, contenders: Mapping[str, Contender], photos: Sequence[Path]
    ) -> dict[str, Any]:
        """Give each system one turn per round, and return the summary."""
        turns: dict[str, list[Turn]] = {name: [] for name in contenders}
        loads = []
        for _ in range(self.rounds):
            loads.append(await load_of_others())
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
    photos = {
        name: photo_files(name, bench.count or PHOTOS[name], bench.folder) for name in bench.sets
    }
    async with AsyncExitStack() as stack:
        pipelines = await bench.start_ours("pictures", stack)
        queues: dict[str, Contender] = {
            **{way: each.workers for way, each in pipelines.items()},
            **await bench.start_peers(WITH_PICTURES, stack),
        }
        for run in queues.values():
            await run(photos[bench.sets[0]][:FEW])
        for name, files in photos.items():
            found[name] = await bench.in_turns(queues, files)
            title = f"{SETS[name].width} x {SETS[name].height} pixels"
            report.show(title, found[name])
            bench.clear()
    return {"sets": found}


async def with_models(bench: Bench) -> dict[str, Any]:
    """Measure separate stages with each choice of models, also one photo at a time."""
    photos = photo_files("M", bench.count or MODEL_PHOTOS, bench.folder, HDR_SHARE)
    nsfw_model = write_nsfw_model(bench.folder.parent)
    async with AsyncExitStack() as stack:
        running = {}
        for models, settings in MODELS.items():
            pipelines = await bench.start_ours(
                models, stack, ways=["separate"], PHOTO_UNSAFE_MODEL=nsfw_model, **settings
            )
            running |= {f"{way}, {models}": each for way, each in pipelines.items()}
        for each in running.values():
            await each.workers(photos[:FEW])
        found = await bench.in_turns({way: each.workers for way, each in running.items()}, photos)
        report.show("12 megapixels, by models", found)
        return found | {"latency": await _latencies(bench, running, photos[:ALONE])}


async def _latencies(
    bench: Bench, pipelines: Mapping[str, ours.Pipeline], photos: Sequence[Path]
) -> dict[str, dict[str, int]]:
    """Let the *pipelines* take turns with single photos; return the medians of the rounds."""
    turns: dict[str, list[dict[str, float]]] = {way: [] for way in pipelines}
    for _ in range(bench.rounds):
        for way, each in pipelines.items():
            turns[way].append(await ours.latency(photos, each.api, bench.http))
    found = {}
    for way, taken in turns.items():
        found[way] = {
            figure: round(statistics.median(turn[figure] for turn in taken)) for figure in taken[0]
        }
        print(f"  one photo alone, {way}: {found[way]}")
    return found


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
    report.show("Messages and status writes only", found)
    return found


PARTS: Final = {
    "pipeline": with_pictures,
    "models": with_models,
    "messages": messages_only,
}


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
            rounds=arguments.rounds or ROUNDS[arguments.part],
            count=arguments.photos,
            sets=arguments.sets.split(","),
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
        "--before", type=Path, help="folder of another photo_pipeline, measured too"
    )
    parser.add_argument("--rounds", type=int)
    run_command(parser, measure)


if __name__ == "__main__":
    main()
