"""A site survives the loss of its bucket, or of a part of it."""

import asyncio
import re
import shutil
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Never
from uuid import uuid4

import obstore
import pytest

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.blobs import photo_prefixes
from support.backups import NO_MIN_AGE, ROLES, Library
from support.owners import OPERATOR, Caller, http_session
from support.servers.processes import Fleet
from support.servers.s3 import S3Server
from support.snapshots import DATA_BACKUP, POLL_S, RESTIC, RESTORE, Server
from support.waiting import until
from support.webhook_receiver import receiving

MISSING_FILES = ("recover", "--missing-files")


@dataclass(frozen=True)
class Provider:
    """Makes servers that have a bucket each, and share their repository."""

    servers: EmbeddedServers
    s3: S3Server
    folder: Path

    def new_server(self, name: str, bucket_of: Server | None = None) -> Server:
        server = Server.new(self.servers, self.folder / name, self.folder / "repository")
        (server.folder / "copy").mkdir()
        with (server.folder / "site/backup.env").open("a") as file:
            file.write(f"BACKUP_PHOTOS={server.folder}/copy\n")
        prefix = bucket_of.space.objects.prefix if bucket_of else uuid4().hex
        return server.with_photos_in(self.s3, prefix)


@pytest.fixture
def provider(servers: EmbeddedServers, s3: S3Server, tmp_path: Path) -> Provider:
    return Provider(servers, s3, tmp_path)


@pytest.fixture
def live(provider: Provider) -> Server:
    return provider.new_server("live")


@asynccontextmanager
async def serving(server: Server) -> AsyncIterator[Library]:
    async with Fleet(server.space) as fleet, http_session() as http:
        yield Library(Caller(http, (await fleet.start_api(ROLES)).url, OPERATOR), {})


@pytest.fixture
async def photos(live: Server) -> AsyncIterator[Library]:
    async with serving(live) as library:
        yield library


def keys_in(server: Server) -> list[str]:
    return sorted(each["path"] for each in obstore.list(server.space.objects).collect())


async def lose(server: Server, keys: list[str]) -> None:
    await obstore.delete_async(server.space.objects, keys)


async def pictures_of(photos: Library, *names: str) -> dict[str, bytes]:
    pictures = {}
    for name in names:
        for picture in ("original", "160"):
            path = f"/photos/{photos.ids[name]}/{picture}"
            async with photos.api.request("GET", path) as response:
                assert response.status == 200, name
                pictures[path] = await response.read()
    return pictures


async def test_lost_server_and_bucket_are_restored_into_a_new_bucket(provider, live, photos):
    await photos.upload("public", "hidden")
    await photos.upload("private", private="true")
    await photos.change("hidden", private=True)
    pictures = await pictures_of(photos, "public", "hidden", "private")
    busy = Library(photos.api, {})

    async def keep_changing() -> Never:
        for number in count():
            await busy.upload(f"kept {number}", f"erased {number}")
            await busy.remove(f"/photos/{{erased {number}}}?erase=true")
            await asyncio.sleep(0.5)  # limits the load

    async with run_in_background(keep_changing()):
        await until(lambda: "kept 1" in busy.ids)
        await live.run("backup")
    pictures |= await pictures_of(busy, "kept 0")
    await lose(live, keys_in(live))
    shutil.rmtree(live.folder / "copy")

    new = provider.new_server("new")
    restored = await new.run(*RESTORE, **NO_MIN_AGE)

    assert "repeat those takedowns" in restored.errors
    async with Fleet(new.space) as fleet:
        url = (await fleet.start_api(ROLES)).url
        photos, busy = photos.at(url), busy.at(url)
        served = await pictures_of(photos, *photos.ids) | await pictures_of(busy, "kept 0")
        assert served == pictures
        seen = await photos.seen_by_visitors()
        assert [name for name, (status, _) in seen.items() if status == 200] == ["public"]
        for name, photo_id in busy.ids.items():
            is_known = await busy.api.status(f"/status/{photo_id}") == 200
            if is_known and (await busy.status(name))["status"] != "deleted":
                await pictures_of(busy, name)
        await new.run("verify", **NO_MIN_AGE)


@pytest.mark.long
async def test_half_emptied_bucket_is_refilled_without_a_restore(live, photos) -> None:
    async def change(moment: str) -> None:
        await photos.upload(f"uploaded {moment}")
        await photos.change(f"captioned {moment}", caption=moment)
        await photos.change(f"hidden {moment}", private=True)
        await photos.remove(f"/photos/{{erased {moment}}}?erase=true")

    for moment in ("before", "after"):
        await photos.upload(f"captioned {moment}", f"hidden {moment}", f"erased {moment}")
    await photos.upload("untouched", "hidden early")
    await photos.change("hidden early", private=True)
    pictures = await pictures_of(photos, "untouched", "hidden early")
    await live.run("backup")
    await change("before")
    unsaved = photos.ids["uploaded before"]
    keys = keys_in(live)
    ids = [photos.ids[name] for name in ("uploaded before", "untouched", "captioned after")]
    originals = tuple(photo_prefixes(photo_id)[0] for photo_id in ids)
    await lose(live, sorted({*keys[::2], *(key for key in keys if key.startswith(originals))}))
    await change("after")

    async with receiving() as monitor:
        failed = await live.run("backup", status=1, BACKUP_HEARTBEAT_URL=monitor.url)
        assert not monitor.calls
        assert re.search(rf"{photos.ids['untouched']}: originals/\S+ is missing", failed.errors)
        assert " ".join(MISSING_FILES) in failed.errors
        assert " ".join(MISSING_FILES) in str(await live.backup_finding())

        refilled = await live.run(*MISSING_FILES, status=1)
        assert f"{unsaved}: no backup has originals/" in refilled.errors
        assert "photos whose original is lost: 1\n" in refilled.output
        await live.run("backup", status=1)
        await photos.remove("/photos/{uploaded before}")
        await live.run("backup", BACKUP_HEARTBEAT_URL=monitor.url)
        assert monitor.calls

    del photos.ids["uploaded before"]
    for name, (status, _) in (await photos.seen_by_visitors()).items():
        assert (status == 200) is not name.startswith(("hidden", "erased")), name
    assert await pictures_of(photos, "untouched", "hidden early") == pictures
    stored = f"{keys_in(live)} {list((live.folder / 'copy').rglob('*'))}"
    for moment in ("before", "after"):
        captioned = await photos.status(f"captioned {moment}")
        assert (captioned["status"], captioned["caption"]) == ("done", moment)
        assert f"{photos.ids[f'erased {moment}']}/" not in stored
    await photos.remove(f"/photos/{unsaved}?erase=true")
    await live.run("verify", **NO_MIN_AGE)


@pytest.mark.long
async def test_erased_photo_leaves_the_copy_and_then_the_repository(live, photos):
    await photos.upload("kept", "erased")
    await live.run("backup", **live.days_ago(20))
    await photos.remove("/photos/{erased}?erase=true")
    find = f"{RESTIC} find --quiet erased.jpg"

    await live.run("backup", **live.days_ago(19))
    assert [path.name for path in live.folder.glob("copy/*/originals/*/*/*")] == ["kept.jpg"]
    assert await live.shell(find)

    unchanged = await live.run("backup", **live.days_ago(5))
    assert not await live.shell(find)
    assert any(f"fetched {markers}," in unchanged.errors for markers in ("0 files", "1 file"))


@pytest.mark.long
async def test_lost_server_downloads_only_what_the_bucket_lacks(provider, live) -> None:
    async with serving(live) as photos:
        await photos.upload("kept", "lost")
        await live.run("backup")
    (lost,) = (key for key in keys_in(live) if key.endswith("/lost.jpg"))
    await lose(live, [lost])

    restored = await provider.new_server("new", bucket_of=live).run(*RESTORE)

    assert restored.errors.count("fetching") == restored.errors.count("fetching 1 file,") == 1
    assert lost in keys_in(live)


@pytest.mark.long
async def test_backup_is_whole_after_kills_and_a_full_disk(provider, live, photos) -> None:
    copy = live.folder / "copy"
    await photos.upload("first", "second", "third")
    for number, pattern in enumerate(("originals/*/*/*", "renditions/*/*", "database.archive")):
        async with live.running("backup") as backup:
            await until(lambda: any(copy.glob(f"*/{pattern}")), interval_s=POLL_S)  # noqa: B023
            await backup.kill()
        await photos.upload(f"after kill {number}")
    async with live.running("backup") as backup:
        await backup.program(*DATA_BACKUP)
        await backup.kill()
    await photos.upload("before the full disk")
    whole_disk = str(shutil.disk_usage(copy).total)
    failed = await live.run("backup", status=1, PHOTO_STORAGE_RESERVE_BYTES=whole_disk)
    assert "no space left" in failed.errors
    await photos.upload("last")

    await live.run("backup")

    new = provider.new_server("new")
    await new.run(*RESTORE)
    assert f"{len(photos.ids)} photos" in (await new.run("verify")).output


@pytest.mark.long
async def test_forgotten_rehearsal_leaves_the_live_site_its_backups(provider, live, photos):
    await photos.upload("early")
    await live.run("backup", **live.days_ago(20))
    second, third = provider.new_server("second"), provider.new_server("third")
    await second.run(*RESTORE)
    for day in (1, 8, 15):
        await photos.upload(f"day {day}")
        await second.run("backup", **second.days_ago(20 - day))
        failed = await live.run("backup", status=1, **live.days_ago(20 - day))
    await second.run("backup", **second.days_ago(4))
    snapshot_id = re.search(r"snapshot (\w+) has this server's data", failed.errors)[1]

    assert snapshot_id in str(await second.backup_finding())
    assert f"earlier one has made snapshot {snapshot_id}" in (
        (await third.run(*RESTORE, "--dry-run")).output
    )
    await third.run("recover", "--from-backup", snapshot_id)

    async with Fleet(third.space) as fleet:
        restored = photos.at((await fleet.start_api(ROLES)).url)
        assert await pictures_of(restored, *photos.ids) == await pictures_of(photos, *photos.ids)
