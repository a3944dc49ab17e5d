"""The rehearsal of a restore, beside the running site that has made the backup."""

import asyncio
import shutil
import sys
from pathlib import Path
from uuid import uuid4

import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import open_database
from support.backups import ROLES, Library
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.servers.processes import Fleet
from support.servers.s3 import S3Server
from support.snapshots import Server, file_versions


def empty_server(servers: EmbeddedServers, tmp_path: Path) -> Server:
    server = Server.new(servers, tmp_path / uuid4().hex, tmp_path / "repository")
    (server.folder / "site/keys").write_text(KEYS)
    return server


async def rehearse(server: Server, status: int = 0, **variables: str) -> str:
    """Return all that the rehearsal prints."""
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "photo_pipeline.cli.site_steps", "rehearse"),
        env=server.environment | variables,
        stdin=asyncio.subprocess.PIPE,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    output, _ = await process.communicate((server.folder / "site/backup.env").read_bytes())
    assert process.returncode == status, output.decode()
    return output.decode()


async def test_rehearsal_passes_only_with_whole_files(
    servers: EmbeddedServers, tmp_path: Path
) -> None:
    live = empty_server(servers, tmp_path)
    spare = empty_server(servers, tmp_path)
    async with Fleet(live.space) as fleet, http_session() as http:
        photos = Library(Caller(http, (await fleet.start_api(ROLES)).url, OPERATOR), {})
        await photos.upload("kept", "trashed", "erased")
        await photos.remove("/photos/{trashed}")
        await photos.remove("/photos/{erased}?erase=true")
        settings = live.folder / "site/settings.env"
        settings.write_text(f"PHOTO_STORAGE_RESERVE_BYTES={shutil.disk_usage(tmp_path).total}")
        await live.run("backup", PHOTO_STORAGE_RESERVE_BYTES="0")
        assert "no space left" in await rehearse(spare, 1)
        assert not list(spare.space.storage.iterdir())

        settings.write_text("")
        await live.run("backup")
        stored = file_versions(tmp_path / "repository")
        live_database = live.environment["PHOTO_MONGO_URL"]
        assert "needs an empty database" in await rehearse(spare, 2, PHOTO_MONGO_URL=live_database)
        printed = await rehearse(spare)

        assert "status documents restored: 2 deleted, 1 done\n" in printed
        assert "files restored with the right SHA-256: 6\n" in printed
        assert printed.endswith("the rehearsal has passed\n")
        assert "waiting" not in printed
        assert file_versions(tmp_path / "repository") == stored

        (original,) = live.space.storage.glob(f"originals/*/{photos.ids['kept']}/*.jpg")
        original.chmod(0o600)
        original.write_bytes(original.read_bytes()[::-1])
        await live.run("backup", status=1)

    printed = await rehearse(empty_server(servers, tmp_path), 1)
    assert f"{photos.ids['kept']}/{original.name} is missing or damaged" in printed


@pytest.mark.long
async def test_snapshot_without_photos_needs_readable_documents(
    servers: EmbeddedServers, s3: S3Server, tmp_path: Path
) -> None:
    live = empty_server(servers, tmp_path).with_photos_in(s3, uuid4().hex)
    async with Fleet(live.space) as fleet, http_session() as http:
        photos = Library(Caller(http, (await fleet.start_api(ROLES)).url, OPERATOR), {})
        await photos.upload("kept", "broken")
    await live.run("backup", BACKUP_PHOTOS="elsewhere")

    printed = await rehearse(empty_server(servers, tmp_path))
    assert "status documents restored: 2 done\nnot checked: the photos, which are in a" in printed

    async with open_database(live.environment["PHOTO_MONGO_URL"]) as database:
        await database["photos"].update_one({"_id": photos.ids["broken"]}, {"$set": {"bytes": "?"}})
    await live.run("backup", BACKUP_PHOTOS="elsewhere")

    printed = await rehearse(empty_server(servers, tmp_path), 1)
    assert "1 done\nstatus documents that do not load: 1\n" in printed
