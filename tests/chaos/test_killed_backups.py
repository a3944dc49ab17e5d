"""Kill ``backup`` and ``recover --from-backup`` at each of their steps."""

import signal
from pathlib import Path
from uuid import uuid4

import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from support.backups import ROLES, Library
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import Fleet
from support.servers.s3 import S3Server
from support.snapshots import DATA_BACKUP, POLL_S, RESTORE, Server
from support.waiting import until


@pytest.mark.long
@pytest.mark.parametrize("storage", ["folder", "s3"])
async def test_killed_commands_can_be_repeated(
    servers: EmbeddedServers, s3: S3Server, storage: str, tmp_path: Path
) -> None:
    repository = tmp_path / "repository"
    old, new = (Server.new(servers, tmp_path / name, repository) for name in ("old", "new"))
    if storage == "s3":
        prefix = uuid4().hex
        old = old.with_photos_in(s3, prefix)
        new = new.with_photos_in(s3, prefix)
    async with Fleet(old.space) as old_fleet, Fleet(new.space) as fleet, http_session() as http:
        service = await old_fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("public", owner="ada")
        await photos.upload("signed", preset="private")
        first = (await old.run("backup")).output.split()[1].rstrip(":")
        expected = await photos.seen_by_visitors()

        await kill_each_step_of_the_backup(old, repository)
        await old.run("backup")
        assert not list(repository.glob("locks/*"))
        assert await service.terminate() == 0

        restore = (*RESTORE[:-1], first)
        await kill_each_step_of_the_restore(new, restore, fleet, photos)
        await new.run(*restore)
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == expected


async def kill_each_step_of_the_backup(server: Server, repository: Path) -> None:
    for program in (("restic", "snapshots"), ("mongodump",), ("restic", "check")):
        async with server.running("backup") as backup:
            await backup.program(*program)
            await backup.kill()
    site_backup = ("restic", "backup", "--host=photo-pipeline-site")
    for program in (site_backup, DATA_BACKUP, ("restic", "forget")):  # each leaves its lock
        async with server.running("backup") as backup:
            await backup.program(*program)
            await until(lambda: list(repository.glob(f"locks/{'?' * 64}")), interval_s=POLL_S)
            await backup.kill()
    async with server.running("backup") as backup:
        await backup.program(*DATA_BACKUP)
        backup.process.send_signal(signal.SIGTERM)
        assert await backup.process.wait() == 128 + signal.SIGTERM
        assert not list(server.folder.rglob("database.archive"))


async def kill_each_step_of_the_restore(
    server: Server, restore: tuple[str, ...], fleet: Fleet, photos: Library
) -> None:
    async def no_role_serves() -> None:
        api = await fleet.start_api(ROLES, ready=False)

        async def status() -> int | None:
            try:
                return await photos.at(api.url).api.status(f"/photos/{photos.ids['public']}/160")
            except OSError:  # it does not listen yet
                return None

        assert await until(status) == 503
        api.kill()

    for program in (("restic", "restore"), ("mongorestore",)):
        async with server.running(*restore) as running:
            await running.program(*program)
            await running.kill()
        await no_role_serves()
    for step in ("repeating the changes", "verifying the photos"):
        async with server.running(*restore) as running:
            await running.until_printed(step)
            await running.kill()
        await no_role_serves()
    for command in ("recover", "backup"):
        assert "repeat that command" in (await server.run(command, status=1)).errors
