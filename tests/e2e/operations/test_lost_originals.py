"""With real restic, the last copy of a lost original outlives the other snapshots."""

import json
import os
import re
import shutil
from collections.abc import AsyncIterator
from itertools import count
from pathlib import Path
from typing import Never
from uuid import uuid4

import obstore
import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.runtime.lifecycle import run_in_background
from support.backups import ROLES, Library
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import Fleet
from support.snapshots import RESTIC, Server
from support.waiting import until
from support.webhook_receiver import receiving

FAULTS = {"removed": "missing", "truncated": "damaged", "overwritten": "damaged"}
DAYS = 20
KEPT_DAYS = 14


@pytest.fixture(params=["folder", pytest.param("s3", marks=pytest.mark.long)])
def server(servers: EmbeddedServers, tmp_path: Path, request: pytest.FixtureRequest) -> Server:
    server = Server.new(servers, tmp_path / "server", tmp_path / "repository")
    if request.param == "folder":
        return server
    return server.with_photos_in(request.getfixturevalue("s3"), uuid4().hex)


@pytest.fixture
async def photos(server: Server) -> AsyncIterator[Library]:
    await server.create_cheap_repository()
    async with Fleet(server.space) as fleet, http_session() as http:
        yield Library(Caller(http, (await fleet.start_api(ROLES)).url, OPERATOR), {})


def key_of(photos: Library, name: str) -> str:
    photo_id = photos.ids[name]
    return f"originals/{photo_id[-2:]}/{photo_id}/{name}.jpg"


async def original_of(photos: Library, name: str) -> bytes:
    async with photos.api.request("GET", f"/photos/{photos.ids[name]}/original") as response:
        assert response.status == 200
        return await response.read()


async def damage(server: Server, photos: Library, name: str) -> bytes:
    """Do to the photo's original what its *name* says, and return its former bytes."""
    original = await original_of(photos, name)
    key = key_of(photos, name)
    data = {"truncated": original[:1000], "overwritten": original[::-1]}.get(name)
    bucket = server.space.objects
    if bucket is None and data is None:
        (server.space.storage / key).unlink()
    elif bucket is None:
        (server.space.storage / key).write_bytes(data)
    elif data is None:
        await obstore.delete_async(bucket, key)
    else:
        await obstore.put_async(bucket, key, data)
    return original


async def snapshot_ids(server: Server) -> list[str]:
    listed = json.loads(await server.shell(f"{RESTIC} snapshots --json --host photo-pipeline"))
    return [each["short_id"] for each in listed]


async def file_names(server: Server, snapshot_id: str) -> set[str]:
    listing = await server.shell(f"{RESTIC} ls {snapshot_id}")
    return {Path(line).name for line in listing.splitlines()}


@pytest.mark.long
async def test_last_copies_outlive_twenty_days_of_backups(server: Server, photos: Library) -> None:
    made = []

    async def back_up(day: int, status: int) -> str:
        variables = server.days_ago(DAYS + 1 - day) | {"BACKUP_HEARTBEAT_URL": monitor.url}
        ended = await server.run("backup", status=status, **variables)
        made.append(ended.output.split()[1].rstrip(":"))
        return ended.errors

    async with receiving() as monitor:
        await photos.upload(*FAULTS, "doomed-0")
        await back_up(0, status=0)
        originals = {name: await damage(server, photos, name) for name in FAULTS}
        # A bucket's copy keeps the originals for each new snapshot, so lose that too, after day 2.
        last_copy = 0 if server.space.objects is None else 2

        for day in range(1, DAYS + 1):
            await photos.upload(f"new-{day}", f"doomed-{day}")
            await photos.remove(f"/photos/{{doomed-{day - 1}}}?erase=true")
            errors = await back_up(day, status=1)

            kept = made[min(day, last_copy)]
            for name, fault in FAULTS.items():
                assert f"{photos.ids[name]}: {key_of(photos, name)} is {fault}" in errors
                assert f"{photos.ids[name]}: snapshot {kept} from " in errors
            assert "recover --missing-files" in errors
            names = await file_names(server, made[day])
            assert f"new-{day}.jpg" in names
            assert f"doomed-{day - 1}.jpg" not in names
            if day == last_copy:
                shutil.rmtree(server.folder / "user-cache")

        assert len(monitor.calls) == 1
        assert "lost originals (3)" in str(await server.backup_finding())
        kept, *recent = await snapshot_ids(server)
        assert kept == made[last_copy]
        assert recent == made[-KEPT_DAYS:]

        await server.run("recover", "--missing-files")
        assert {name: await original_of(photos, name) for name in FAULTS} == originals
        await back_up(DAYS + 1, status=0)
        assert len(monitor.calls) == 2
    assert await snapshot_ids(server) == made[-KEPT_DAYS:]
    assert not await server.shell(f"{RESTIC} find --quiet doomed-{last_copy}.jpg")
    assert (await server.backup_finding())["verdict"] == "ok"


async def test_loss_before_the_first_backup_ends_with_the_photo(server, photos) -> None:
    await photos.upload("intact", "overwritten", "unreadable")
    await damage(server, photos, "overwritten")
    faults = {"overwritten": "damaged"}
    variables = {}
    if server.space.objects is None:  # the embedded S3 server cannot refuse a single object
        (server.space.storage / key_of(photos, "unreadable")).chmod(0)
        faults["unreadable"] = "unreadable"
        if os.geteuid() == 0:  # root would read it
            variables = server.with_restic('exec setpriv --bounding-set=-all "$restic" "$@"')

    failed = await server.run("backup", status=1, **variables)

    assert "intact.jpg" in await file_names(server, (await snapshot_ids(server))[-1])
    for name, fault in faults.items():
        assert f"{photos.ids[name]}: {key_of(photos, name)} is {fault}" in failed.errors
        assert f"{photos.ids[name]}: no snapshot has its original" in failed.errors
        await photos.remove(f"/photos/{photos.ids[name]}")
    await server.run("backup", **variables)


async def test_busy_night_raises_no_alarm(server: Server, photos: Library) -> None:
    async def keep_changing() -> Never:
        for number in count():
            await photos.upload(f"replaced-{number}", f"erased-{number}")
            await photos.replace(f"replaced-{number}", 200 + number)
            await photos.api.json(
                f"/photos/{photos.ids[f'erased-{number}']}?erase=true", "DELETE", 202
            )

    async with run_in_background(keep_changing()):
        await until(lambda: "erased-1" in photos.ids)
        for _ in range(2):
            backup = await server.run("backup")
            assert not [each for each in photos.ids.values() if each in backup.errors]


@pytest.mark.parametrize("server", ["s3"], indirect=True)
@pytest.mark.long
async def test_database_is_saved_without_room_for_the_copy(server: Server, photos: Library) -> None:
    await photos.upload("before")
    whole_disk = shutil.disk_usage(server.folder).total

    failed = await server.run("backup", status=1, PHOTO_STORAGE_RESERVE_BYTES=str(whole_disk))

    needed = re.search(r"\(([\d,]+) bytes\)", failed.errors)[1]
    assert int(needed.replace(",", "")) > whole_disk + len(await original_of(photos, "before"))
    assert "BACKUP_PHOTOS=elsewhere" in failed.errors
    assert failed.output.startswith("snapshot ")
    assert "database.archive" in await file_names(server, "latest")
    assert not list(server.folder.glob("user-cache/**/*.jpg"))
    await photos.upload("after")

    await server.run("backup")
    assert {"before.jpg", "after.jpg"} <= await file_names(server, "latest")
