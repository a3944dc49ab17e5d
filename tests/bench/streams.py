"""Measure what stream clients and status hints cost one API process. Run by ``make bench``.

Each client has an owner, a token and a photo that waits for ``detect``. All connect on 127.0.0.1.

- hints: the CPU time for all hints of a photo, while a key follows the stream of all photos.
- restart: the API is killed under its clients; see ``stream_restart.py``.
- crowd: the CPU time for idle clients, and the delay from publishing a hint to its frame. Then a
  real upload must reach its client with every revision, and its picture must be served.
"""

import argparse
import asyncio
import resource
import statistics
import sys
import time
from pathlib import Path
from typing import Any, Final

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.command import run_command
from bench.processes import cpu_ms, running
from bench.stream_restart import restart
from bench.stream_site import PHOTO, SETTLE_S, Site, open_site
from photo_pipeline.domain.messages.bodies import StatusEvent
from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.embedded.servers import embedded_servers
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.photo_lifecycle import REVISIONS, PhotoLifecycle

PROBED_PHOTOS: Final = 10
HINT_BURST: Final = 10
WORKER: Final = "resize-7d4b9c6f5-x2x7k-7"

HINTS_OF_A_PHOTO: Final = (
    [(EventType.PHOTO_QUEUED, None)],
    [(EventType.STAGE_STARTED, "resize"), (EventType.STAGE_DONE, "resize")],
    [(EventType.STAGE_STARTED, "watermark"), (EventType.STAGE_DONE, "watermark")],
    [(EventType.STAGE_STARTED, "detect")],
    [(EventType.STAGE_DONE, "detect"), (EventType.PHOTO_DONE, None)],
)
"""The changes in each hint of separate stages. Only ``detect`` is slow enough to send two hints."""


async def hints_per_photo(site: Site, photos: int) -> float:
    """Return the API's CPU milliseconds for the hints of a photo."""
    # The quietest period counts, because others have leftover work of the start.
    cpu_at_rest = min([await site.cpu_ms_per_s(SETTLE_S) for _ in range(3)])

    async def measure_ms() -> float:
        start = time.monotonic()
        before = cpu_ms(site.api.pids)
        for number in range(photos):
            await _publish_hints_of_a_photo(site, f"other-{number}")
            if number * len(HINTS_OF_A_PHOTO) % HINT_BURST == 0:
                await asyncio.sleep(0.01)
        await _until_hints_are_handled(site)
        used_ms = cpu_ms(site.api.pids) - before - cpu_at_rest * (time.monotonic() - start)
        return round(used_ms / photos, 2)

    async def read_all(socket: Any) -> None:
        done = 0
        while done < photos:
            frame = await socket.receive_json()
            done += frame["type"] == EventType.PHOTO_DONE

    async with site.operator.stream("/ws") as socket:
        followed_ms, _ = await asyncio.gather(measure_ms(), read_all(socket))
    return followed_ms


async def _publish_hints_of_a_photo(site: Site, owner: str) -> None:
    photo = {"photo_id": new_photo_id(), "owner": owner, "at": utc_now()}
    revision = 0
    for hint in HINTS_OF_A_PHOTO:
        changes = []
        for type_, stage in hint:
            revision += 1
            work = {"stage": stage, "attempt": 1, "worker": WORKER} if stage else {}
            changes.append(StatusEvent(type=type_, revision=revision, **photo, **work))
        await site.publish(*changes)


async def _until_hints_are_handled(site: Site) -> None:
    """Publish one more hint, and wait for its frame; hints arrive in order."""
    photo_id = site.photo_ids[0]
    async with site.operator.stream(f"/ws/{photo_id}") as socket:
        snapshot = await socket.receive_json()
        change = StatusEvent(
            type=EventType.STAGE_STARTED,
            photo_id=photo_id,
            revision=snapshot["revision"] + 1,
            at=utc_now(),
            owner="owner-0",
        )
        await site.publish(change)
        await socket.receive_json()


async def frame_delays_ms(site: Site) -> list[float]:
    """Change photos, and return the times from each hint to its frame."""
    delays = []
    for _ in range(PROBED_PHOTOS):
        photo = await PhotoLifecycle.begin(MongoPhotos(site.database))
        async with site.operator.stream(f"/ws/{photo.id}") as socket:
            await socket.receive_json()
            for _ in range(REVISIONS - 1):
                await asyncio.sleep(0.07)  # so that the hints meet every phase of the polls
                change = await photo.turn()
                start = time.perf_counter()
                await site.publish(change)
                await socket.receive_json()
                delays.append((time.perf_counter() - start) * 1000)
    return delays


async def follow_upload(site: Site) -> None:
    """Raise unless an upload's client gets every revision, and the picture is served."""
    owner = site.owner(0)
    _, accepted = await owner.upload(PHOTO.read_bytes())
    async with owner.stream(f"/ws/{accepted['id']}?since=0") as socket:
        revisions = [message.json()["revision"] async for message in socket]
    document = await owner.json(f"/status/{accepted['id']}")
    if document["status"] != "done" or revisions != list(range(1, document["revision"] + 1)):
        raise RuntimeError(f"the photo is {document['status']}; its client got {revisions}")
    if (status := await owner.status(f"/photos/{accepted['id']}/320")) != 200:
        raise RuntimeError(f"the picture has the status {status}")


async def crowd(site: Site, count: int, seconds: float, mongod_pid: int) -> dict[str, float]:
    """Return the figures of an API with *count* streams."""
    async with site.streaming(count):
        mongodb_before = cpu_ms([mongod_pid])
        api_ms_per_s = await site.cpu_ms_per_s(seconds)
        mongodb_ms = cpu_ms([mongod_pid]) - mongodb_before
        delays = await frame_delays_ms(site)
        await follow_upload(site)
        return {
            "clients": count,
            "cpu_ms_per_s": round(api_ms_per_s, 1),
            "mongodb_ms_per_s": round(mongodb_ms / seconds, 1),
            "median_delay_ms": round(statistics.median(delays), 1),
            "max_delay_ms": round(max(delays), 1),
        }


async def measure(arguments: argparse.Namespace, folder: Path) -> dict[str, Any]:
    found: dict[str, Any] = {}
    async with embedded_servers(folder / "servers") as servers, open_site(servers, folder) as site:
        async with site.new_api():
            await site.fill(1 + arguments.clients)  # the restart leaves out owner 0
        async with site.new_api():
            found["hints_per_photo_ms"] = await hints_per_photo(site, arguments.photos)
        found["restart"] = await restart(site, arguments.clients)
        async with site.new_api(), running("workers", site.environment, site.http):
            found["crowd"] = await crowd(
                site, arguments.clients, arguments.seconds, servers.mongod.pid
            )
    print(found)
    return found


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clients", type=int, default=5000)
    parser.add_argument("--photos", type=int, default=1600, help="whose hints are published")
    parser.add_argument("--seconds", type=float, default=20, help="20 s have one heartbeat")
    _, hard_limit = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (hard_limit, hard_limit))  # also for the API
    run_command(parser, measure)


if __name__ == "__main__":
    main()
