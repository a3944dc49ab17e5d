"""One process runs 30 s ahead of MongoDB, and another 30 s behind."""

import asyncio
import json
import os
import shutil
import sys
from asyncio.subprocess import PIPE
from collections.abc import AsyncIterator
from contextlib import ExitStack
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path
from urllib.parse import quote

import pytest

from photo_pipeline.api.streaming.all_photos import RESUME_OVERLAP
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.pipeline import purging
from photo_pipeline.reconcile.jobs import runner
from photo_pipeline.storage.blobs import RECOVERY_RECORDS, shard_of
from photo_pipeline.storage.mongo.client import Collection, Database, open_database
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.purge_api import PurgeApi, purge_api
from support.servers.processes import Fleet, Space, new_space
from support.waiting import DEADLINE_S, until

SKEW_S = 30
PHOTO = (SAMPLES / "cat-small.jpg").read_bytes()


def shifted_clock(seconds: int) -> dict[str, str]:
    """Return the variables that put the clock of a process *seconds* ahead."""
    library = next(Path("/usr/lib").glob("*/faketime/libfaketimeMT.so.1"), None)
    assert library, "install faketime"
    return {
        "LD_PRELOAD": str(library),
        "FAKETIME": f"{seconds:+}",
        "FAKETIME_DONT_FAKE_MONOTONIC": "1",
    }


def remove_faketime_files(pid: int) -> None:
    """Remove what libfaketime leaves behind when its process is killed."""
    for name in (f"faketime_shm_{pid}", f"sem.faketime_sem_{pid}"):
        Path("/dev/shm", name).unlink(missing_ok=True)  # noqa: S108


@dataclass(frozen=True, slots=True)
class Service:
    """Two processes with the roles api, reconcile and notify, and what they share."""

    ahead: Caller
    behind: Caller
    space: Space
    database: Database
    cdn: PurgeApi


@pytest.fixture(scope="module")
async def service(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Service]:
    space = new_space(servers, tmp_path_factory.mktemp("skew"))
    with ExitStack() as cleanup:
        async with (
            purge_api() as cdn,
            Fleet(space) as fleet,
            http_session() as http,
            open_database(space.environment["PHOTO_MONGO_URL"]) as database,
        ):

            async def start(skew_s: int) -> Caller:
                settings = {"PHOTO_API_KEYS": KEYS, "PHOTO_PURGE_URLS": cdn.url}
                environment = settings | shifted_clock(skew_s)
                role = await fleet.start_api("api,reconcile,notify", environment=environment)
                cleanup.callback(remove_faketime_files, role.pid)
                return Caller(http, role.url, OPERATOR)

            behind = await start(-SKEW_S)
            ahead = await start(SKEW_S)
            yield Service(ahead, behind, space, database, cdn)


async def upload(api: Caller, **fields: str) -> str:
    status, body = await api.upload(PHOTO, **fields)
    assert status == 202, body
    return str(body["id"])


async def until_done(api: Caller, job_id: str) -> None:
    job = await api.finished_job(job_id)
    assert job["state"] == "done", job


async def test_each_process_logs_its_skew(service: Service) -> None:
    def logged_skews() -> set[int]:
        logs = service.space.storage.parent.glob("*.log")
        lines = [line for log in logs for line in log.read_text().splitlines()]
        adjusted = [json.loads(line) for line in lines if '"clock.adjusted"' in line]
        return {round(each["skew_s"] / SKEW_S) * SKEW_S for each in adjusted}

    await until(lambda: logged_skews() == {SKEW_S, -SKEW_S})


async def test_erasure_stops_an_upload_in_progress(service: Service) -> None:
    token = await service.ahead.token("leaver")
    files_before = set(service.space.files())
    erased = asyncio.Event()

    async def body() -> AsyncIterator[bytes]:
        yield PHOTO + bytes(2 * 2**20)  # more than the API keeps in memory
        await erased.wait()
        yield b"\0"

    uploading = asyncio.create_task(token.upload(body()))
    await until(lambda: set(service.space.files()) - files_before)
    job = await service.behind.json("/owners/leaver", "DELETE", 202)
    erased.set()
    status, _ = await uploading
    assert status == 410
    await until_done(service.behind, job["id"])
    assert await service.ahead.status("/owners/leaver") == 404
    assert (await service.ahead.json("/photos?owner=leaver"))["items"] == []


async def test_owner_can_upload_again_after_an_erasure(service: Service) -> None:
    job = await service.ahead.json("/owners/returner", "DELETE", 202)
    await until_done(service.ahead, job["id"])
    status, _ = await (await service.behind.token("returner")).upload(PHOTO)
    assert status == 202


async def watch_lease(collection: Collection, id_: str, lease_s: float) -> None:
    """Wait until a lease was renewed, and check that it never has two holders or lasts too long."""
    first = previous = await until(lambda: collection.find_one({"_id": id_}))

    async def was_renewed() -> bool:
        nonlocal previous
        lease = await collection.find_one({"_id": id_})
        now = datetime.now(UTC)
        assert lease["until"] <= now + timedelta(seconds=lease_s)
        assert lease["process"] == previous["process"] or previous["until"] <= now
        previous = lease
        return bool(lease["until"] > first["until"])

    await until(was_renewed)


async def test_jobs_and_purges_have_one_leader(service: Service) -> None:
    photo_id = await upload(service.behind, owner="ada")
    service.cdn.down = True  # the job runs until its purge is accepted
    job = await service.ahead.json("/owners/ada", "DELETE", 202)

    async def waits_for_the_purge() -> bool:
        state = await service.ahead.json(f"/jobs/{job['id']}")
        return bool(state["done"] and state["purges_owed"])

    try:
        await until(waits_for_the_purge)
        await asyncio.gather(
            watch_lease(service.database["job_state"], "leader", runner.LEASE_S),
            watch_lease(service.database["installation"], "purges", purging.LEASE_S),
        )
    finally:
        service.cdn.down = False
    await until_done(service.behind, job["id"])
    assert photo_id in service.cdn.purged


async def test_resumed_stream_misses_no_change(service: Service) -> None:
    async with service.ahead.stream("/ws") as stream:
        since = (await stream.receive_json())["at"]
    photo_id = await upload(service.behind)
    resumed = f"/ws?since={quote(since)}"
    async with service.ahead.stream(resumed) as stream, asyncio.timeout(DEADLINE_S):
        while (frame := await stream.receive_json()).get("photo_id") != photo_id:
            continue
    assert datetime.fromisoformat(frame["at"]) > datetime.fromisoformat(since) - RESUME_OVERLAP


async def test_photos_are_listed_in_the_order_of_their_uploads(service: Service) -> None:
    older = await upload(service.ahead, owner="grace")
    newer = await upload(service.behind, owner="grace")
    listed = (await service.ahead.json("/photos?owner=grace"))["items"]
    assert [photo["id"] for photo in listed] == [newer, older]


async def test_late_recovery_record_is_written(service: Service) -> None:
    photo_id = await upload(service.behind)
    has_position = {"_id": "bookmark takedowns", "position": {"$exists": True}}
    await until(lambda: service.database["installation"].find_one(has_position))
    folder = service.space.storage / RECOVERY_RECORDS / shard_of(photo_id)
    folder.parent.mkdir(exist_ok=True)
    shutil.rmtree(folder, ignore_errors=True)
    folder.touch()  # a file in its place, so that the API cannot write the record
    await service.behind.json(f"/photos/{photo_id}", "DELETE", 202)
    folder.unlink()
    await until(
        lambda: [path for path in service.space.recovery_records() if photo_id in path.name]
    )


@pytest.mark.parametrize(("skew_s", "direction"), [(SKEW_S, "ahead"), (-SKEW_S, "behind")])
async def test_check_warns_of_skew(space: Space, skew_s: int, direction: str) -> None:
    inherited = {name: value for name, value in os.environ.items() if not name.startswith("PHOTO_")}
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "photo_pipeline", "check", "--role", "monitor", "--json"),
        env={**inherited, **space.environment, **shifted_clock(skew_s)},
        stdout=PIPE,
    )
    output, _ = await process.communicate()
    remove_faketime_files(process.pid)
    finding = json.loads(output)["checks"]["MongoDB"]
    assert (process.returncode, finding["verdict"]) == (0, "warning")
    assert finding["text"].endswith(f" s: this machine is {direction}")
    assert "NTP" in finding["remedy"]
