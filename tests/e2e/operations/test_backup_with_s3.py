"""``backup`` and ``recover --from-backup`` on a site whose photos are in a bucket."""

import asyncio
import json
import os
import shutil
import signal
import stat
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Never
from uuid import uuid4

import obstore
import pytest
from PIL import ExifTags, Image

from photo_pipeline.backup.repository import check_repository
from photo_pipeline.embedded.seaweedfs import BUCKET
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.errors import BackupError
from photo_pipeline.runtime.lifecycle import run_in_background
from support.backups import PRESETS, ROLES, Library
from support.deployment.site import RESTORE_DATA, RESTORE_SITE
from support.owners import OPERATOR, Caller, http_session
from support.pictures import gaussian_noise, save
from support.servers.commands import run_command
from support.servers.processes import Fleet, new_space
from support.servers.s3 import BACKUP_BUCKET, BACKUP_KEY, S3Server
from support.snapshots import RESTORE, Server
from support.waiting import until

WITHOUT_ADMINISTRATION = 'sudo() { [ "$1" = apt-get ] || "$@"; }\n'
REAL_NAME = "Augusta King"


def empty_server(servers: EmbeddedServers, folder: Path) -> Server:
    """Return a server that takes all settings but those of its servers from ``site``."""
    (folder / "site").mkdir(parents=True)
    space = new_space(servers, folder)
    settings = {"PHOTO_SETTINGS_FILE": f"{folder}/site/settings.env", "TMPDIR": str(folder)}
    environment = {**space.environment, **settings, "RESTIC_CACHE_DIR": f"{folder}/cache"}
    del environment["PHOTO_STORAGE_URL"]
    return Server(replace(space, environment=environment))


def append(path: Path, variables: dict[str, str]) -> None:
    with path.open("a") as file:
        file.writelines(f"{name}='{value}'\n" for name, value in variables.items())


async def init_site(site: Path, s3: S3Server, prefix: str) -> str:
    """Write a site with two buckets, and return the key ``admin``."""
    # The first write creates the bucket, for which restic 0.18 would wait.
    await until(partial(s3.writable, BACKUP_BUCKET))
    repository = f"s3:{s3.endpoint}/{BACKUP_BUCKET}/{prefix}"
    options = ("--url", "http://localhost", "--backup", repository, "--json")
    ended = await run_command("init", str(site), *options)
    own_key = {name.replace("AWS", "PHOTO_S3"): value for name, value in s3.environment.items()}
    wrong_key = dict.fromkeys(BACKUP_KEY, "of-neither-bucket")
    append(site / "settings.env", {"PHOTO_STORAGE_URL": s3.url(prefix), **own_key, **wrong_key})
    append(site / "backup.env", BACKUP_KEY)
    (site / "presets.toml").write_text(PRESETS)
    (site / "logo.png").write_bytes(b"logo")
    return json.loads(ended.output)["keys"]["admin"]


def files_and_modes(site: Path) -> dict[str, tuple[bytes, int]]:
    return {path.name: (path.read_bytes(), path.stat().st_mode) for path in site.iterdir()}


def keys_in(s3: S3Server, prefix: str) -> set[str]:
    return {each["path"] for each in obstore.list(s3.store(prefix)).collect()}


async def upload_under_user_name(photos: Library, name: str) -> None:
    exif = Image.Exif()
    exif[ExifTags.Base.Artist] = REAL_NAME
    picture = save(gaussian_noise((240, 180), 40, 99).convert("RGB"), "JPEG", exif=exif)
    user = await photos.api.token("ada", creator="user17")
    _, accepted = await user.upload(picture)
    photos.ids[name] = accepted["id"]


async def test_lost_server_costs_no_upload_and_no_takedown(
    servers: EmbeddedServers, s3: S3Server, tmp_path: Path
) -> None:
    prefix = uuid4().hex
    old = empty_server(servers, tmp_path / "server")
    site = old.folder / "site"
    key = await init_site(site, s3, prefix)
    async with Fleet(old.space) as fleet, http_session() as http:
        photos = Library(Caller(http, (await fleet.start_api(ROLES)).url, key), {})
        await photos.upload("kept", "hidden", "rejected", "erased", owner="ada")
        backup = await old.run("backup", BACKUP_PHOTOS="elsewhere")
        assert "the photos are in S3, and not in this snapshot" in backup.output
        assert (await old.backup_finding())["verdict"] == "ok"
        await photos.upload("late", owner="bob")
        await photos.upload("draft", private="true")
        await upload_under_user_name(photos, "named")
        await photos.change("hidden", private=True)
        await photos.judge("rejected", "reject")
        await photos.api.json("/owners/bob", "PUT", json={"max_per_day": 0})
        await photos.remove("/photos/{erased}?erase=true")
        expected = await photos.seen_by_visitors()
    files = files_and_modes(site)
    saved = (site / "backup.env").read_text() + "# a restore must not replace this file\n"

    shutil.rmtree(old.folder)
    new = empty_server(servers, old.folder)
    (site / "backup.env").write_text(saved)
    permissions = RESTORE_DATA.partition("deploy/")[0].replace("10001", str(os.getgid()))
    await new.shell(WITHOUT_ADMINISTRATION + RESTORE_SITE + permissions)
    await new.run(*RESTORE, **BACKUP_KEY)  # Compose puts that key into the environment

    assert files_and_modes(site) == files | {"backup.env": (saved.encode(), stat.S_IFREG | 0o600)}
    assert stat.S_IMODE(site.stat().st_mode) == 0o2750
    for stored in keys_in(s3, prefix):
        assert "/" in stored  # neither the dump nor the marker
        assert f"{photos.ids['erased']}/" not in stored
    await assert_other_buckets_are_refused(new, s3)
    async with Fleet(new.space) as fleet, http_session() as http:
        photos = Library(Caller(http, (await fleet.start_api(ROLES)).url, key), photos.ids)
        assert await photos.seen_by_visitors() == expected
        assert (await photos.api.json("/owners/bob"))["max_per_day"] == 0
        assert (await photos.status("named"))["creator"] is None
        async with photos.api.request("GET", f"/photos/{photos.ids['named']}/160") as response:
            assert REAL_NAME.encode() not in await response.read()


async def test_wrong_access_key_is_not_taken_for_a_new_repository(s3: S3Server) -> None:
    await until(partial(s3.writable, BACKUP_BUCKET))
    repository = f"s3:{s3.endpoint}/{BACKUP_BUCKET}/{uuid4().hex}"
    variables = {"RESTIC_REPOSITORY": repository, "RESTIC_PASSWORD": "word", **BACKUP_KEY}
    assert not await check_repository(variables)

    wrong_keys = [{name: "wrong"} for name in BACKUP_KEY]
    other_bucket = {"RESTIC_REPOSITORY": f"s3:{s3.endpoint}/{BUCKET}"}
    for mistake in (*wrong_keys, other_bucket):
        with pytest.raises(BackupError, match=r"refuses the access key.*AWS_ACCESS_KEY_ID"):
            await check_repository(variables | mistake)


async def assert_other_buckets_are_refused(server: Server, s3: S3Server) -> None:
    for keys in (set(), {"storage-ids/foreign.txt"}):
        prefix = uuid4().hex
        for key in keys:
            await obstore.put_async(s3.store(prefix), key, b"id")
        refused = await server.run(*RESTORE, "--yes", status=1, PHOTO_STORAGE_URL=s3.url(prefix))
        assert "has no photos" in refused.errors
        assert keys_in(s3, prefix) == keys


def objects_in(s3: S3Server, prefix: str) -> dict[str, object]:
    """Return the version of each object but the marker, which has the site's heartbeat."""
    objects = obstore.list(s3.store(prefix)).collect()
    return {
        each["path"]: (each["e_tag"], each["last_modified"])
        for each in objects
        if not each["path"].startswith("storage-ids/")
    }


async def interrupt_each_step(server: Server, number: signal.Signals) -> None:
    """Interrupt the steps that a restore reaches beside a running site."""
    async with server.running(*RESTORE) as restore:
        await restore.program("restic", "snapshots")
        restore.process.send_signal(number)
        assert await restore.process.wait() != 0
    async with server.running(*RESTORE) as restore:
        await restore.until_printed("waiting 90 s")
        restore.process.send_signal(number)
        assert await restore.process.wait() != 0


@pytest.mark.parametrize("in_real_time", [False, pytest.param(True, marks=pytest.mark.long)])
async def test_second_server_restores_only_after_the_site_is_lost(
    servers: EmbeddedServers, s3: S3Server, tmp_path: Path, *, in_real_time: bool
) -> None:
    prefix = uuid4().hex
    live, second = (
        Server.new(servers, tmp_path / name, tmp_path / "repository").with_photos_in(s3, prefix)
        for name in ("live", "second")
    )
    patient = replace(second, is_patient=True)
    statuses: list[int] = []
    async with Fleet(live.space) as fleet, http_session() as http:
        site = await fleet.start_api(ROLES)
        photos = Library(Caller(http, site.url, OPERATOR), {})
        await photos.upload("early")
        await live.run("backup")
        await photos.upload("late")
        expected = await photos.seen_by_visitors()
        objects = objects_in(s3, prefix)

        async def visit() -> Never:
            while True:
                statuses.append(await photos.api.status(f"/photos/{photos.ids['late']}/160"))
                await asyncio.sleep(0.1)  # limits the load

        async with run_in_background(visit()):
            for number in (signal.SIGINT, signal.SIGKILL):
                await interrupt_each_step(patient, number)
            async with patient.running(*RESTORE, "--yes") as restore:
                await restore.until_printed("waiting 90 s")
                if not in_real_time:
                    await live.make_heartbeat_due()
                assert await restore.process.wait() == 1
                assert "a running site uses s3://" in restore.printed()
        assert set(statuses) == {200}
        assert objects_in(s3, prefix) == objects
        assert len(keys_in(s3, prefix)) == len(objects) + 1
        site.kill()
        await site.process.wait()

    await (patient if in_real_time else second).run(*RESTORE, "--yes")

    async with Fleet(second.space) as fleet, http_session() as http:
        api = Caller(http, (await fleet.start_api(ROLES)).url, OPERATOR)
        assert await Library(api, photos.ids).seen_by_visitors() == expected


@pytest.mark.long
async def test_snapshot_from_before_the_move_refills_the_bucket_except_for_erasures(
    servers: EmbeddedServers, s3: S3Server, tmp_path: Path
) -> None:
    prefix = uuid4().hex
    in_folder = Server.new(servers, tmp_path / "old", tmp_path / "repository")
    moved = in_folder.with_photos_in(s3, prefix)
    new = Server.new(servers, tmp_path / "new", tmp_path / "repository").with_photos_in(s3, prefix)
    async with http_session() as http:
        async with Fleet(in_folder.space) as fleet:
            photos = Library(Caller(http, (await fleet.start_api(ROLES)).url, OPERATOR), {})
            await photos.upload("lost", "erased", "trashed", "replaced", owner="ada")
            await photos.upload("of erased owner", owner="eve")
            snapshot = (await in_folder.run("backup")).output.split()[1].rstrip(":")
        storage = in_folder.space.storage
        for path in filter(Path.is_file, storage.rglob("*")):
            await obstore.put_async(s3.store(prefix), str(path.relative_to(storage)), path)
        async with Fleet(moved.space) as fleet:
            photos = photos.at((await fleet.start_api(ROLES)).url)
            await photos.upload("late")
            await photos.replace("replaced", 200)
            for path in ("/photos/{erased}?erase=true", "/photos/{trashed}", "/owners/eve"):
                await photos.remove(path)
            expected = await photos.seen_by_visitors()
            await moved.run("backup", BACKUP_PHOTOS="elsewhere")
        lost = {key for key in keys_in(s3, prefix) if photos.ids["lost"] in key}
        await obstore.delete_async(s3.store(prefix), list(lost))

        assert (await new.run(*RESTORE, "--dry-run")).output.count("without photos") == 1
        restored = await new.run("recover", "--from-backup", snapshot)

        keys = keys_in(s3, prefix)
        assert lost <= keys
        assert "files were removed again" not in restored.output
        for name in ("erased", "of erased owner"):
            assert f"{photos.ids[name]}/" not in str(keys)
        async with Fleet(new.space) as fleet:
            photos = photos.at((await fleet.start_api(ROLES)).url)
            assert await photos.seen_by_visitors() == expected
            await photos.restore("trashed")
            await new.run("verify")
