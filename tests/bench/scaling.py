"""Measure whether more workers finish more photos, however the photos arrive.

The servers, ``reconcile`` and the workers are real. The slowest stage sleeps, so that its slots
are the limit, and not this machine's cores. Run by ``make bench``.

Each case has a backlog and a new ``reconcile``, which knows nothing about the workers yet. The
clock runs from the start of the first sleep to the start of the last, so it includes the time
to fill the slots, but not the time in which they run empty.
"""

import argparse
import asyncio
import os
import sys
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours, sleeping_stage
from bench.command import run_command
from bench.owners import LIMIT, small_picture
from bench.processes import SOURCE, Role, load_of_others, running
from bench.servers import bench_servers
from bench.turns import Database, open_database, suspended
from photo_pipeline.domain.values.status import UNFINISHED
from photo_pipeline.embedded.servers import EmbeddedServers
from support.flagging_stage import install
from support.models import USUAL_NSFW_MODEL
from support.waiting import until

PRESET: Final = """
[{name}]
gate = "off"
resize = {{ sizes = [], renditions = [{{ name = "64", longest_side = 64, format = "jpeg" }}] }}
watermark.renditions = ["64"]
detect = {{ rendition = "64", detectors = [] }}
sleep = {{ mean_s = {sleep_s}, variant = {variant} }}
"""
UPLOADS: Final = {"queue": {}, "burst": {"owner": "busy"}, "import": {"background": "true"}}
"""The form fields of each case. The case ``job`` reprocesses the photos of the burst."""
MAX_SLOTS_PER_PROCESS: Final = 16
OTHER_SLOTS: Final = 4  # for each of the other stages
END_WITHIN_S: Final = 600.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """A running API and its workers; *others* runs all stages but ``sleep``."""

    api: Role
    others: Role
    environment: dict[str, str]
    database: Database
    http: aiohttp.ClientSession

    async def upload(self, case: str, photos: int) -> list[str]:
        picture = small_picture()
        lanes = asyncio.Semaphore(ours.LANES)

        async def send() -> str:
            form = aiohttp.FormData(UPLOADS[case])
            form.add_field("file", picture, filename="photo.jpg")
            async with lanes, self.http.post(f"{self.api.url}/upload/", data=form) as response:
                response.raise_for_status()
                return str((await response.json())["id"])

        return await asyncio.gather(*(send() for _ in range(photos)))

    async def process(self, case: str, photos: int) -> list[str]:
        async with running("reconcile", self.environment, self.http):
            with suspended(self.others.pids[1:]):  # its sandbox, so that its connections last
                ids = await self.upload(case, photos)
            await self._until_finished(ids, run=1)
        return ids

    async def reprocess(self, ids: Sequence[str]) -> None:
        job = {"action": "reprocess", "to": "changed", "photos": {"ids": ids}}
        async with (
            running("reconcile", self.environment, self.http),
            self.http.post(f"{self.api.url}/jobs", json=job, raise_for_status=True),
        ):
            await self._until_finished(ids, run=2)

    async def _until_finished(self, ids: Sequence[str], run: int) -> None:
        finished = {"_id": {"$in": ids}, "run": run, "status": {"$nin": UNFINISHED}}

        async def all_have_finished() -> bool:
            return await self.database["photos"].count_documents(finished) == len(ids)

        await until(all_have_finished, within_s=END_WITHIN_S, interval_s=0.5)

    async def busy_slots(self, ids: Sequence[str]) -> float:
        """Return the mean number of sleeping photos."""
        photos = await self.database["photos"].find({"_id": {"$in": ids}}).to_list()
        if failed := [photo for photo in photos if photo["status"] != "done"]:
            raise RuntimeError(f"a photo has failed: {failed[0]['error']}")
        sleeps = [photo["stages"]["sleep"] for photo in photos]
        begin = min(each["started_at"] for each in sleeps)
        end = max(each["started_at"] for each in sleeps)
        busy_s = 0.0
        for each in sleeps:
            sleep = min(each["finished_at"], end) - each["started_at"]
            busy_s += sleep.total_seconds()
        return float(busy_s / (end - begin).total_seconds())


@dataclass(frozen=True, slots=True)
class Bench:
    """The resources of all measurements."""

    servers: EmbeddedServers
    http: aiohttp.ClientSession
    folder: Path
    arguments: argparse.Namespace

    @asynccontextmanager
    async def site(self, slots: int) -> AsyncIterator[Site]:
        environment = ours.in_space(self.servers, self.folder, f"slots{slots}") | USUAL_NSFW_MODEL
        environment |= {
            "PYTHONPATH": f"{self.folder / 'packages'}{os.pathsep}{self.arguments.source}",
            "PHOTO_OWNER_MAX_QUEUED": str(LIMIT),
            "PHOTO_SUBSCRIBERS": "none",
            "PHOTO_UNDERSTANDING": "off",
        }
        presets = (
            PRESET.format(name=preset, variant=variant, sleep_s=self.arguments.sleep)
            for variant, preset in enumerate(("default", "changed"))
        )
        Path(environment["PHOTO_PRESETS_FILE"]).write_text("".join(presets), encoding="utf-8")
        await ours.create_indexes(environment)
        database = open_database(environment["PHOTO_MONGO_URL"])
        async with AsyncExitStack() as stack:

            async def start(role: str, concurrency: int = 1) -> Role:
                own = environment | {"PHOTO_CONCURRENCY": str(concurrency)}
                return await stack.enter_async_context(running(role, own, self.http))

            api = await start("api")
            others = await start("resize,watermark,detect", min(slots, OTHER_SLOTS))
            for slots_left in range(slots, 0, -MAX_SLOTS_PER_PROCESS):
                await start("sleep", min(slots_left, MAX_SLOTS_PER_PROCESS))
            yield Site(
                api=api, others=others, environment=environment, database=database, http=self.http
            )

    async def measure(self, slots: int) -> dict[str, Any]:
        # With few slots, a burst needs the additional photos to be deferred at all.
        photos = max(slots * self.arguments.photos, LIMIT + self.arguments.photos // 2)
        ids = {}
        busy = {}
        async with self.site(slots) as site:
            load = await load_of_others()
            for case in UPLOADS:
                ids[case] = await site.process(case, photos)
                busy[case] = round(await site.busy_slots(ids[case]), 2)
            await site.reprocess(ids["burst"])
            busy["job"] = round(await site.busy_slots(ids["burst"]), 2)
        found = {"slots": slots, "busy": busy, "load_of_others": round(load, 2)}
        print(found, flush=True)
        return found


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    """Measure each number of slots."""
    install(folder / "packages", "sleep", sleeping_stage.__file__)
    async with bench_servers(folder / "servers") as servers, aiohttp.ClientSession() as http:
        bench = Bench(servers, http, folder, arguments)
        runs = [await bench.measure(slots) for slots in arguments.slots]
    return {"sleep_s": arguments.sleep, "photos_per_slot": arguments.photos, "runs": runs}


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--slots", type=int, nargs="*", default=[4, 16, 64])
    parser.add_argument("--sleep", type=float, default=3.0, help="mean seconds for each photo")
    parser.add_argument("--photos", type=int, default=8, help="for each slot")
    parser.add_argument("--source", type=Path, default=SOURCE, help="src of another checkout")
    run_command(parser, measure)


if __name__ == "__main__":
    main()
