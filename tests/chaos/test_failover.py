"""Photos and pictures are requested while a MongoDB replica set of three loses its primary."""

import asyncio
import os
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from functools import partial
from pathlib import Path
from typing import Any, Final

import pytest
from motor.motor_asyncio import AsyncIOMotorClient
from pymongo import WriteConcern
from pymongo.errors import OperationFailure

from photo_pipeline.embedded.process import Server
from photo_pipeline.errors import StoreUnavailableError, UnknownPhotoError
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.paths import ROOT, SAMPLES
from support.pipeline import make_photo
from support.readiness import ReadinessReport, until_readiness
from support.servers.cluster import EmbeddedCluster, embedded_cluster, embedded_replica_set
from support.servers.freezing import frozen
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import DEADLINE_S, until

PHOTO: Final = SAMPLES / "cat-small.jpg"
VIEWERS: Final = 4
BLOCKING: Final = 50  # requests that wait for the primary, more than Motor has threads
ENDLESS_OPERATIONS = """
from photo_pipeline.storage.mongo import client
client.TIMEOUT_MS = 3_600_000
"""
"""Runs first in the API's process. A request that waits for the primary then gets no response."""


@asynccontextmanager
async def _killed(primary: Server) -> AsyncIterator[None]:
    await primary.kill()
    yield
    await primary.start()


def _frozen(primary: Server) -> AbstractAsyncContextManager[None]:
    return frozen(primary.pid)


@asynccontextmanager
async def _stepped_down(primary: Server) -> AsyncIterator[None]:
    await _command(primary, replSetStepDown=30, secondaryCatchUpPeriodSecs=2, force=True)
    yield


async def _command(member: Server, **command: object) -> Any:
    url = f"mongodb://127.0.0.1:{member.launch.ports[0]}/?directConnection=true"
    client: AsyncIOMotorClient[Any] = AsyncIOMotorClient(url)
    try:
        return await client.admin.command(command)
    finally:
        client.close()


async def _locked(member: Server) -> bool:
    """Try to block a member's writes, which it refuses for a moment after its initial sync."""
    try:
        await _command(member, fsync=1, lock=True)
    except OperationFailure as error:
        if "Cannot take checkpoints" not in str(error):
            raise
        return False
    return True


async def _members(members: Sequence[Server]) -> tuple[Server, list[Server]]:
    """Wait until all members have joined; return the primary and the secondaries."""

    async def joined() -> tuple[Server, list[Server]] | None:
        hellos = [(member, await _command(member, hello=1)) for member in members]
        primaries = [member for member, hello in hellos if hello["isWritablePrimary"]]
        others = [member for member, hello in hellos if hello["secondary"]]
        return (primaries[0], others) if primaries and len(others) == len(hellos) - 1 else None

    found = await until(joined, interval_s=0.5)
    assert found
    return found


async def _get(fleet: Fleet, url: str) -> tuple[int, str]:
    """Return status and Cache-Control of a request that must not wait for the primary."""
    async with asyncio.timeout(DEADLINE_S), fleet.http.get(url) as response:
        await response.read()
        assert response.status != 503 or "Retry-After" in response.headers
        return response.status, response.headers["Cache-Control"]


def _is(fleet: Fleet, url: str, expected: tuple[int, str]) -> Callable[[], Awaitable[bool]]:
    async def responds() -> bool:
        return await _get(fleet, url) == expected

    return responds


def _is_ready_with_a_secondary(readiness: ReadinessReport) -> bool:
    return readiness.is_ready and readiness.checks.get("mongodb secondary") == "ok"


async def _published(fleet: Fleet, api: RoleProcess, preset: str = "default") -> str:
    """Return the path of a new photo that has the on-demand size ``w160``."""
    photo_id = await fleet.upload(api, PHOTO, preset=preset)
    assert (await fleet.outcome(api, photo_id))["status"] == "done"

    async def has_size() -> bool:
        return (await _get(fleet, f"{api.url}/photos/{photo_id}/w160"))[1] != "no-store"

    await until(has_size)
    return f"/photos/{photo_id}"


async def test_photo_is_not_unknown_while_the_primary_waits_for_a_majority(
    data_folder: Path,
) -> None:
    """A new primary is in this state, and a takedown that gets 404 would not be repeated."""
    async with embedded_replica_set(data_folder) as (url, members), open_database(url) as database:
        _, others = await _members(members)
        photos = MongoPhotos(database)
        with pytest.raises(UnknownPhotoError):
            await photos.get("missing")
        photo = make_photo(["resize"])
        await photos.insert(photo)
        document = await database["photos"].find_one({"_id": photo.id})

        for member in others:
            await until(partial(_locked, member), interval_s=0.5)
        only_primary = database["photos"].with_options(write_concern=WriteConcern(w=1))
        await only_primary.insert_one(document | {"_id": "latest"})
        with pytest.raises(StoreUnavailableError):
            await photos.get("latest")

        for member in others:
            await _command(member, fsyncUnlock=1)
        assert (await photos.get("latest")).id == "latest"


@pytest.mark.long
async def test_no_public_picture_fails_during_a_failover(tmp_path: Path, data_folder: Path) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text('[default]\ngate = "off"\n[gated]\ngate = "hold"\n')
    (tmp_path / "sitecustomize.py").write_text(ENDLESS_OPERATIONS)
    endless_operations = {"PYTHONPATH": f"{tmp_path}{os.pathsep}{ROOT / 'src'}"}
    async with embedded_cluster(data_folder) as cluster:
        space = Space.on(cluster, name="failover", storage=tmp_path / "photos")
        async with Fleet(space) as fleet:
            environment = {"PHOTO_PRESETS_FILE": str(presets)}
            other, api = await asyncio.gather(
                fleet.start_api("api,workers", environment=environment),
                fleet.start_api(environment=environment | endless_operations),
            )
            viewed, gated = await _published(fleet, other), await _published(fleet, other, "gated")
            faults = (_killed, _frozen, _stepped_down)
            unseen = {fault: await _published(fleet, other) for fault in faults}
            for fault, never_served in unseen.items():
                views = await _fail_over(fleet, api, cluster, fault, (viewed, never_served, gated))
                print(fault.__name__, dict(views))  # noqa: T201  # shown with -s
                assert {status for status, _ in views} == {200}
        await asyncio.gather(*(node.kill() for node in cluster.rabbitmq))


async def _fail_over(
    fleet: Fleet,
    api: RoleProcess,
    cluster: EmbeddedCluster,
    fault: Callable[[Server], AbstractAsyncContextManager[None]],
    paths: tuple[str, str, str],
) -> Counter[tuple[int, str]]:
    """Return the responses to public pictures from before *fault* until there is a new primary."""
    viewed, never_served, gated = (api.url + path for path in paths)
    views: Counter[tuple[int, str]] = Counter()
    over = asyncio.Event()

    async def view() -> None:
        while not over.is_set():
            for name in ("320", "w160"):
                views[await _get(fleet, f"{viewed}/{name}")] += 1

    async def block() -> None:
        async with fleet.http.get(viewed.replace("/photos/", "/status/")):
            pass

    primary, others = await _members(cluster.mongod)
    await until(_is(fleet, f"{gated}/320", (200, "private, no-cache")))
    for member in others:  # no election until the test has seen the API without a primary
        await _command(member, replSetFreeze=3600)
    async with asyncio.TaskGroup() as tasks:
        for _ in range(VIEWERS):
            tasks.create_task(view())
        async with fault(primary):
            for _ in range(BLOCKING):
                tasks.create_task(block())
            await until(_is(fleet, f"{gated}/320", (503, "private, no-store")))
            assert (await _get(fleet, f"{viewed}/original"))[0] == 503
            for name in ("320", "w160"):
                assert await _get(fleet, f"{never_served}/{name}") == (200, "public, max-age=10")
            assert await _get(fleet, f"{never_served}/w240") == (200, "no-store")
            await until_readiness(fleet.http, api.url, _is_ready_with_a_secondary)
            for member in others:
                await _command(member, replSetFreeze=0)
            await until(_is(fleet, f"{gated}/320", (200, "private, no-cache")))
            over.set()
    return views
