"""Kill ``backup`` and ``recover --from-backup`` at each of their steps."""

import signal
from pathlib import Path

import pytest

from photo_pipeline.tools.embedded.servers import EmbeddedServers
from support.backups import ROLES, Library
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import Fleet
from support.snapshots import POLL_S, RESTORE, Server
from support.waiting import until


@pytest.mark.long
async def test_killed_commands_can_be_repeated(servers: EmbeddedServers, tmp_path: Path) -> None:
    repository = tmp_path / "repository"
    old, new = (Server.new(servers, tmp_path / name, repository) for name in ("old", "new"))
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

        restore = (*RESTORE[:-1], first)
        await kill_each_step_of_the_restore(new, restore, fleet, photos)
        await new.run(*restore)
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == expected


async def kill_each_step_of_the_backup(server: Server, repository: Path) -> None:
    dump = server.space.storage / "database.archive"
    for program in (("restic", "snapshots"), ("mongodump",)):
        async with server.running("backup") as backup:
            await backup.program(*program)
            await backup.kill()
    for command in ("backup", "forget"):  # each leaves its lock in the repository
        async with server.running("backup") as backup:
            await backup.program("restic", command)
            await until(lambda: list(repository.glob(f"locks/{'?' * 64}")), interval_s=POLL_S)
            await backup.kill()
    async with server.running("backup") as backup:
        await backup.program("restic", "backup")
        backup.process.send_signal(signal.SIGTERM)
        assert await backup.process.wait() == 128 + signal.SIGTERM
        assert not dump.exists()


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
