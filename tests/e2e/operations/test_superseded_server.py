"""A lost server comes back after its site was restored elsewhere, and then takes over again."""

import asyncio
import os
import signal
from collections.abc import AsyncIterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from uuid import uuid4

import aiohttp
import obstore
import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import open_database
from support.backups import ROLES, Library
from support.owners import OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.servers.processes import Fleet
from support.servers.s3 import S3Server
from support.snapshots import RESTORE, Server
from support.waiting import until

pytestmark = pytest.mark.long

TAKE_OVER = ("recover", "--take-over")
PICTURE = save(gaussian_noise((240, 180), 40, 99).convert("RGB"), "JPEG")


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    async with http_session() as session:
        yield session


def new_servers(servers: EmbeddedServers, folder: Path, *names: str) -> list[Server]:
    return [Server.new(servers, folder / name, folder / "repository") for name in names]


async def assert_has_moved(photos: Library) -> None:
    status, problem = await photos.api.upload(PICTURE)
    assert status == 503
    assert "The site has moved" in problem["detail"]


async def end_time_in_trash(server: Server, photo_id: str) -> None:
    async with open_database(server.space.environment["PHOTO_MONGO_URL"]) as database:
        ended = {"$set": {"trash.until": utc_now() - timedelta(seconds=1)}}
        await database["photos"].update_one({"_id": photo_id}, ended)


async def restored_ids(server: Server) -> set[str]:
    await server.run(*RESTORE)
    async with open_database(server.space.environment["PHOTO_MONGO_URL"]) as database:
        return set(await database["photos"].distinct("_id"))


async def test_old_server_leaves_the_bucket_alone_until_it_takes_over(
    servers: EmbeddedServers, s3: S3Server, tmp_path: Path, http: aiohttp.ClientSession
) -> None:
    prefix = uuid4().hex
    old, new = (
        each.with_photos_in(s3, prefix) for each in new_servers(servers, tmp_path, "old", "new")
    )

    def keys() -> set[str]:
        return {each["path"] for each in obstore.list(s3.store(prefix)).collect()}

    async with Fleet(old.space) as old_fleet, Fleet(new.space) as new_fleet:
        paused = await old_fleet.start_api(ROLES)
        at_old = Library(Caller(http, paused.url, OPERATOR), {})
        await at_old.upload("kept", "hidden", "trashed")
        await at_old.remove("/photos/{trashed}")
        await old.run("backup")
        os.kill(paused.pid, signal.SIGSTOP)
        try:
            await new.run(*RESTORE)
            at_new = at_old.at((await new_fleet.start_api(ROLES)).url)
            await at_new.upload("late")
            await at_new.restore("trashed")
            await at_new.change("hidden", private=True)
            await new.run("backup")
            expected = await at_new.seen_by_visitors()
            await end_time_in_trash(old, at_old.ids["trashed"])
            stored = keys()
            waiting_upload = asyncio.create_task(assert_has_moved(at_old))
        finally:
            os.kill(paused.pid, signal.SIGCONT)
        await waiting_upload
        assert "the site has moved" in (await old.run("backup", status=1)).errors
        assert await paused.terminate() == 0

        restarted = await old_fleet.start_api(ROLES, ready=False)
        at_old = at_old.at(restarted.url)
        await until(lambda: "storage.wrong" in restarted.log.read_text())
        assert "recover --take-over" in (await old.run("check", "--role=api", status=1)).output
        await assert_has_moved(at_old)
        assert "add --yes" in (await old.run(*TAKE_OVER, status=1)).errors
        assert stored <= keys()

        for step in ("waiting 15 s", "repeating the other server's changes"):
            async with old.running(*TAKE_OVER, "--yes") as command:
                await command.until_printed(step)
                await command.kill()
            await assert_has_moved(at_old)
        await old.run(*TAKE_OVER, "--yes")

        await old_fleet.until_ready(restarted)
        assert await at_old.seen_by_visitors() == expected
        assert [name for name, (status, _) in expected.items() if status != 200] == ["hidden"]
        await assert_has_moved(at_new)
        await new.run("backup", status=1)
        await old.run("backup")
        await old.run("verify")


async def test_servers_with_folders_of_their_own_share_only_the_backups(
    servers: EmbeddedServers, tmp_path: Path, http: aiohttp.ClientSession
) -> None:
    old, new, third, fourth = new_servers(servers, tmp_path, "old", "new", "third", "fourth")
    async with Fleet(old.space) as old_fleet, Fleet(new.space) as new_fleet:
        at_old = Library(Caller(http, (await old_fleet.start_api(ROLES)).url, OPERATOR), {})
        await at_old.upload("early")
        await old.run("backup")
        await new.run(*RESTORE)
        await old.run("backup")  # so far, the restore may be a rehearsal
        at_new = replace(at_old.at((await new_fleet.start_api(ROLES)).url), ids=dict(at_old.ids))
        await at_new.upload("late")
        await new.run("backup")

        assert "backup --take-over" in (await old.run("backup", status=1)).errors
        assert "backup --take-over" in str(await old.backup_finding())
        await at_old.upload("of the old server")
        assert await restored_ids(third) == set(at_new.ids.values())

        assert "still public here" in (await old.run(*TAKE_OVER, status=1)).errors
        await old.run(*TAKE_OVER, "--yes")
        await new.run("backup", status=1)
        await old.run("backup")
        assert "--take-over" not in str(await old.backup_finding())

        await new.run("backup", "--take-over")
        await old.run("backup", status=1)
        await old.run("backup", "--take-over")
        await at_old.upload("last")
        await old.run("backup")
    assert await restored_ids(fourth) == set(at_old.ids.values())
