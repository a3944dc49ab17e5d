"""Measure how owners take turns: what a burst costs the others, its owner, and the servers.

Each stage has one process, which starts after the last upload of the burst. The pictures are small,
and detection has no models, so the cost of taking turns shows most.

- Overtaking: how many photos of the burst finish while another owner's photo waits. That owner
  sends a photo right after the burst, and then one after another. The worst count is reported.
- Duration, with and without turns: the time for the uploads, plus that from the first start of a
  stage to the last outcome. Both sides thus include the publishing of each photo's first message,
  which without turns is part of the upload.
- Cost: the CPU time of ``reconcile`` and MongoDB for each photo, while all owners have deferred
  photos. The number of photos is the same for few and for many owners.
"""

import argparse
import asyncio
import io
import statistics
import sys
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any, Final

import aiohttp
from PIL import Image

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench import ours
from bench.command import run_command
from bench.processes import Role, cpu_ms, family, load_of_others, running
from bench.turns import Database, open_database
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import UNFINISHED
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from support.models import USUAL_NSFW_MODEL
from support.paths import SAMPLES

LIMIT: Final = 10
BUSY_OWNER: Final = "busy"
OTHER_OWNER: Final = "other"
OTHER_PHOTOS: Final = 5
FEW: Final = 3 * LIMIT  # uploads, of which some are deferred
PICTURE_SIZE: Final = (320, 240)
PRESETS: Final = """[default]
gate = "off"
resize = { sizes = [], renditions = [{ name = "320", longest_side = 320, format = "jpeg" }] }
watermark.renditions = ["320"]
detect = { rendition = "320", detectors = [] }
"""
POLL_INTERVAL_S: Final = 0.5  # slow, because the queries count as MongoDB's CPU time
END_WITHIN_S: Final = 600.0


@dataclass(frozen=True, slots=True)
class Burst:
    """The result of one burst."""

    overtaking: int
    upload_s: float
    work_s: float

    @property
    def seconds(self) -> float:
        return self.upload_s + self.work_s


@dataclass(frozen=True, slots=True, kw_only=True)
class Site:
    """A running API and ``reconcile``, on a database of their own."""

    api: Role
    reconcile: Role
    environment: dict[str, str]
    database: Database
    http: aiohttp.ClientSession
    picture: bytes

    @asynccontextmanager
    async def working(self) -> AsyncIterator[None]:
        """Run one process for each stage."""
        async with AsyncExitStack() as stack:
            for stage in reversed(PIPELINE):  # so that no photo waits for a start
                await stack.enter_async_context(running(stage, self.environment, self.http))
            yield

    async def upload(self, owner: str) -> str:
        form = aiohttp.FormData({"owner": owner})
        form.add_field("file", self.picture, filename="photo.jpg")
        url = f"{self.api.url}/upload/"
        async with self.http.post(url, data=form, raise_for_status=True) as response:
            return str((await response.json())["id"])

    async def upload_burst(self, photos: int) -> None:
        remaining = iter(range(photos))

        async def lane() -> None:
            for _ in remaining:
                await self.upload(BUSY_OWNER)

        await asyncio.gather(*(lane() for _ in range(ours.LANES)))

    async def copy_deferred(self, owners: Sequence[str]) -> None:
        """Store a copy of a deferred photo for each of *owners*; uploads would take minutes."""
        photos = self.database["photos"]
        (example,) = await photos.find({"deferred": True, "background": True}).to_list(1)
        await photos.insert_many(
            example | {"_id": new_photo_id(), "owner": each} for each in owners
        )

    async def overtaking(self, first_id: str) -> int:
        """Return the most photos of the burst that finish while one of another owner waits."""
        counts = [await self._finished_during(first_id)]
        for _ in range(OTHER_PHOTOS - 1):
            photo_id = await self.upload(OTHER_OWNER)
            counts.append(await self._finished_during(photo_id))
        return max(counts)

    async def _finished_during(self, photo_id: str) -> int:
        photos = self.database["photos"]
        async with asyncio.timeout(END_WITHIN_S):
            while not (photo := await photos.find_one({"_id": photo_id, "status": "done"})):
                await asyncio.sleep(POLL_INTERVAL_S)
        meanwhile = {"$gte": photo["created_at"], "$lte": photo["finished_at"]}
        return await photos.count_documents({"owner": BUSY_OWNER, "finished_at": meanwhile})

    async def until_started(self, photos: int) -> None:
        started = {"position.stage": {"$exists": True}}
        async with asyncio.timeout(END_WITHIN_S):
            while await self.database["photos"].count_documents(started) < photos:
                await asyncio.sleep(POLL_INTERVAL_S)

    async def unfinished(self) -> int:
        return await self.database["photos"].count_documents({"status": {"$in": UNFINISHED}})

    async def until_unfinished(self, at_most: int) -> int:
        """Wait until *at_most* photos are unfinished, and return their number."""
        async with asyncio.timeout(END_WITHIN_S):
            while (count := await self.unfinished()) > at_most:
                await asyncio.sleep(POLL_INTERVAL_S)
        if failed := await self.database["photos"].find_one({"status": "failed"}):
            raise RuntimeError(f"a photo has failed: {failed['error']}")
        return count

    async def duration_s(self) -> float:
        """Wait for all photos, and return how long the workers took for the burst."""
        await self.until_unfinished(0)
        photos = await self.database["photos"].find({"owner": BUSY_OWNER}).to_list()
        begin: datetime = min(photo["stages"][PIPELINE[0]]["started_at"] for photo in photos)
        end: datetime = max(photo["finished_at"] for photo in photos)
        return (end - begin).total_seconds()


@dataclass(frozen=True, slots=True)
class Bench:
    """The resources of all measurements."""

    servers: EmbeddedServers
    http: aiohttp.ClientSession
    folder: Path

    @asynccontextmanager
    async def site(self, name: str, limit: int = LIMIT) -> AsyncIterator[Site]:
        environment = ours.in_space(self.servers, self.folder, name)
        environment |= {"PHOTO_SUBSCRIBERS": "none", "PHOTO_UNDERSTANDING": "off"}
        environment |= USUAL_NSFW_MODEL
        Path(environment["PHOTO_PRESETS_FILE"]).write_text(PRESETS, encoding="utf-8")
        await ours.create_indexes(environment)
        environment["PHOTO_OWNER_MAX_QUEUED"] = str(limit)
        async with (
            running("reconcile", environment, self.http) as reconcile,
            running("api", environment, self.http) as api,
        ):
            yield Site(
                api=api,
                reconcile=reconcile,
                environment=environment,
                database=open_database(environment["PHOTO_MONGO_URL"]),
                http=self.http,
                picture=small_picture(),
            )

    async def burst(self, name: str, photos: int, limit: int) -> Burst:
        async with self.site(name, limit) as site:
            begin = time.monotonic()
            await site.upload_burst(photos)
            upload_s = time.monotonic() - begin
            first_id = await site.upload(OTHER_OWNER)
            async with site.working():
                overtaking = await site.overtaking(first_id)
                burst = Burst(overtaking, upload_s, await site.duration_s())
        print(f"{photos} photos, limit {limit}: {burst}", flush=True)
        return burst

    async def compare_bursts(self, photos: int, rounds: int) -> dict[str, Any]:
        """Send the same burst without and with turns, alternately."""
        off, on = [], []
        for number in range(rounds):
            off.append(await self.burst(f"off{number}", photos, limit=0))
            on.append(await self.burst(f"on{number}", photos, limit=LIMIT))
        ratios = [one.seconds / other.seconds for one, other in zip(on, off, strict=True)]
        return {
            "photos": photos,
            "overtaking_without_turns": max(burst.overtaking for burst in off),
            "overtaking": max(burst.overtaking for burst in on),
            "times_as_long": round(statistics.median(ratios), 2),
        }

    async def large_burst(self, photos: int) -> dict[str, int]:
        """Measure only the overtaking, and leave the rest of the burst unfinished."""
        async with self.site("large") as site:
            await site.upload_burst(FEW)
            await site.copy_deferred([BUSY_OWNER] * (photos - FEW))
            first_id = await site.upload(OTHER_OWNER)
            async with site.working():
                found = {"photos": photos, "overtaking": await site.overtaking(first_id)}
        print(found, flush=True)
        return found

    async def cost(self, owners: int, photos: int) -> dict[str, float]:
        """Return the CPU time per photo, while *owners* wait with *photos* photos together."""
        async with self.site(f"owners{owners}") as site:
            await site.upload_burst(FEW)
            await site.copy_deferred([f"owner-{number % owners}" for number in range(photos)])
            parts = (site.reconcile.pids, family(self.servers.mongod.pid))
            await site.until_started(owners * LIMIT)
            async with site.working():
                first = await site.until_unfinished(round(photos * 0.97))
                before = [cpu_ms(part) for part in parts]
                last = await site.until_unfinished(round(photos * 0.82))
                used = [cpu_ms(part) - start for part, start in zip(parts, before, strict=True)]
        reconcile_ms, database_ms = (round(ms / (first - last), 2) for ms in used)
        found = {"owners": owners, "reconcile_ms": reconcile_ms, "database_ms": database_ms}
        print(found, flush=True)
        return found


def small_picture() -> bytes:
    output = io.BytesIO()
    with Image.open(SAMPLES / "astronaut.jpg") as image:
        image.resize(PICTURE_SIZE).save(output, "JPEG")
    return output.getvalue()


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    """Run all three measurements."""
    async with embedded_servers(folder / "servers") as servers, aiohttp.ClientSession() as http:
        bench = Bench(servers, http, folder)
        load = await load_of_others()
        large_burst = await bench.large_burst(arguments.photos * 10)
        photos = arguments.owners * 2 * LIMIT  # half of them are deferred among the many owners
        few = await bench.cost(arguments.owners // 10, photos)
        many = await bench.cost(arguments.owners, photos)
        burst = await bench.compare_bursts(arguments.photos, arguments.rounds)
    return {
        "load_of_others": round(load, 3),
        "burst": burst,
        "large_burst": large_burst,
        "costs": [few, many],
    }


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--photos", type=int, default=500, help="a tenth of the large burst")
    parser.add_argument("--owners", type=int, default=200, help="compared with a tenth of them")
    parser.add_argument("--rounds", type=int, default=3)
    run_command(parser, measure)


if __name__ == "__main__":
    main()
