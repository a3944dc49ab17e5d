"""``backup`` and ``recover --from-backup`` on a site that is in use."""

import asyncio
import json
import os
import shutil
import signal
import stat
import tarfile
from collections.abc import AsyncIterator, Iterator
from contextlib import contextmanager
from datetime import time, timedelta
from pathlib import Path

import psutil
import pytest

from photo_pipeline.backup import daily
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.runtime.lifecycle import run_in_background
from support.backups import ROLES, Library
from support.manual import blocks, page
from support.owners import OPERATOR, Caller, http_session
from support.readiness import until_readiness
from support.servers.processes import Fleet
from support.snapshots import DATA_BACKUP, POLL_S, RESTORE, Server
from support.waiting import until
from support.webhook_receiver import receiving

CHANGES = ("replaced", "transferred", "hidden", "deleted", "untouched")
MOMENTS = ("dump", "originals")  # the changes happen after the backup has copied this
RESTIC = "set -a; . site/backup.env; restic"
PADDING_BYTES = 60_000_000


@pytest.fixture
def repository(tmp_path: Path) -> Path:
    return tmp_path / "repository"


@pytest.fixture
def old(servers: EmbeddedServers, tmp_path: Path, repository: Path) -> Server:
    return Server.new(servers, tmp_path / "old [1]", repository)


@pytest.fixture
def new(servers: EmbeddedServers, tmp_path: Path, repository: Path) -> Server:
    return Server.new(servers, tmp_path / "new", repository)


@pytest.fixture
async def old_fleet(old: Server) -> AsyncIterator[Fleet]:
    async with Fleet(old.space) as fleet:
        yield fleet


@pytest.fixture
async def photos() -> AsyncIterator[Library]:
    async with http_session() as http:
        yield Library(Caller(http, "", OPERATOR), {})


@contextmanager
def suspended(process: psutil.Process) -> Iterator[None]:
    process.suspend()
    try:
        yield
    finally:
        process.resume()


def add_padding(folder: Path) -> Path:
    """Add large files that delay restic at *folder*. Two keep both of its readers busy."""
    folder.mkdir()
    for name in "abcd":
        (folder / name).touch()
        os.truncate(folder / name, PADDING_BYTES)
    return folder


def reads_padding(restic: psutil.Process) -> bool:
    """Return whether restic reads the padding, and has finished the photos before it."""
    paths = [file.path for file in restic.open_files()]
    if any("/originals/" in path and "/padding" not in path for path in paths):
        return False
    return any(path.endswith(("padding/a", "padding/b")) for path in paths)


async def change_photos(photos: Library, moment: str) -> None:
    await photos.upload(f"public {moment}", owner="ada")
    await photos.upload(f"signed {moment}", owner="bob", preset="private")
    await photos.replace(f"replaced {moment}", 200)
    await photos.change(f"transferred {moment}", owner="bob")
    await photos.change(f"hidden {moment}", private=True)
    await photos.remove(f"/photos/{photos.ids[f'deleted {moment}']}")


async def test_backup_of_a_busy_site_is_restored_on_empty_servers(
    old: Server, old_fleet: Fleet, new: Server, photos: Library
) -> None:
    photos = photos.at((await old_fleet.start_api(ROLES)).url)
    for moment in MOMENTS:
        await photos.upload(*(f"{change} {moment}" for change in CHANGES), owner="ada")
    padding = add_padding(old.space.storage / "padding")  # between originals and renditions

    async with old.running("backup") as backup:
        restic = await backup.program(*DATA_BACKUP)
        with suspended(restic):
            assert stat.S_IMODE((old.space.storage / "database.archive").stat().st_mode) == 0o600
            assert "another backup" in (await old.run("backup", status=1)).errors
            await change_photos(photos, "dump")

        await until(lambda: reads_padding(restic), interval_s=POLL_S)
        with suspended(restic):
            await change_photos(photos, "originals")
            (padding / "d").unlink()  # restic has listed it, and ends with status 3
        assert await backup.process.wait() == 0, backup.printed()
    assert not (old.space.storage / "database.archive").exists()
    before = await photos.seen_by_visitors()

    async with Fleet(new.space) as fleet:
        assert await (await fleet.start("reconcile")).terminate() == 0  # it claims the storage
        await new.forget_stopped_roles()
        restored = await new.run(*RESTORE)
        photos = photos.at((await fleet.start_api(ROLES)).url)
        for too_late in ("public originals", "signed originals"):
            del before[too_late]
            assert await photos.api.status(f"/status/{photos.ids.pop(too_late)}") == 404

        assert await photos.seen_by_visitors() == before | {"replaced originals": (403, 240)}
        assert f"{photos.ids['replaced originals']}: made private" in restored.output
        for name, photo_id in photos.ids.items():
            if name.startswith("deleted"):
                await photos.restore(name)
            document = await photos.status(name)
            assert document["status"] == "done"
            assert document["owner"] == (
                "bob" if name.startswith(("signed", "transferred")) else "ada"
            )
            assert await photos.api.status(f"/photos/{photo_id}/original") == 200
        await new.run("verify")
        assert len(list((new.space.storage / "storage-ids").iterdir())) == 1


@pytest.mark.long
async def test_original_that_is_replaced_before_restic_reads_it_is_restored(
    old: Server, old_fleet: Fleet, new: Server, photos: Library
) -> None:
    photos = photos.at((await old_fleet.start_api(ROLES)).url)
    await photos.upload("replaced")
    (original,) = old.space.storage.glob("originals/*/*/*")
    padding = add_padding(original.with_name("padding"))

    async with old.running("backup") as backup:
        restic = await backup.program(*DATA_BACKUP)
        await until(lambda: reads_padding(restic), interval_s=POLL_S)
        with suspended(restic):
            shutil.rmtree(padding)
            await photos.replace("replaced", 200)
            await until(lambda: not original.exists())
        assert await backup.process.wait() == 0, backup.printed()

    await new.run(*RESTORE)

    async with Fleet(new.space) as fleet:
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == {"replaced": (200, 200)}


@pytest.mark.long
async def test_first_takedowns_of_a_site_may_come_during_its_backup(
    old: Server, old_fleet: Fleet, new: Server, photos: Library
) -> None:
    photos = photos.at((await old_fleet.start_api(ROLES)).url)
    await photos.upload("replaced", "hidden")
    add_padding(old.space.storage / "early padding")  # before the originals

    async with old.running("backup") as backup:
        restic = await backup.program(*DATA_BACKUP)
        await until(lambda: reads_padding(restic), interval_s=POLL_S)
        with suspended(restic):
            await photos.replace("replaced", 200)
            await photos.change("hidden", private=True)
            await photos.upload("draft", private="true")
        assert await backup.process.wait() == 0, backup.printed()
    before = await photos.seen_by_visitors()

    await new.run(*RESTORE)

    async with Fleet(new.space) as fleet:
        photos = photos.at((await fleet.start_api(ROLES)).url)
        assert await photos.seen_by_visitors() == before


async def test_restore_over_a_site_undoes_a_mistake_and_keeps_later_changes(
    old: Server, old_fleet: Fleet, photos: Library
) -> None:
    service = await old_fleet.start_api(ROLES, environment={"PHOTO_TRASH_S": "0"})
    photos = photos.at(service.url)
    await photos.upload("mistake", owner="ada")
    await photos.upload("hidden", "erased")
    await photos.upload("transferred", owner="bob")
    snapshot = (await old.run("backup")).output.split()[1].rstrip(":")
    await photos.upload("late", owner="bob", preset="private")
    await photos.change("hidden", private=True)
    await photos.change("transferred", owner="eve")
    await photos.remove("/photos/{erased}?erase=true")
    expected = await photos.seen_by_visitors()
    mistake = {"action": "delete", "photos": {"owner": "ada"}}
    job = await photos.api.json("/jobs", "POST", 202, json=mistake)
    await until(lambda: not list(old.space.storage.glob(f"*/*/{photos.ids['mistake']}")))

    assert f"snapshot {snapshot} from " in (await old.run(*RESTORE, "--dry-run")).output
    assert "add --yes" in (await old.run(*RESTORE, status=1)).errors
    assert "stop all roles" in (await old.run(*RESTORE, "--yes", status=1)).errors
    assert await service.terminate() == 0
    await old.forget_stopped_roles()
    restore = ("recover", "--from-backup", snapshot, "--yes", "--skip-job")
    assert "no deletion that can be left out" in (await old.run(*restore, "99")).errors
    await old.forget_stopped_roles()
    await old.run(*restore, job["id"])

    photos = photos.at((await old_fleet.start_api(ROLES)).url)
    assert await photos.seen_by_visitors() == expected
    assert (await photos.status("transferred"))["owner"] == "eve"
    assert not list(old.space.storage.glob(f"*/*/{photos.ids['erased']}"))


async def test_failures_are_named_and_destroy_nothing(
    old: Server, old_fleet: Fleet, new: Server, photos: Library, repository: Path, tmp_path: Path
) -> None:
    assert "nothing to back up" in (await old.run("backup", status=1)).errors
    photos = photos.at((await old_fleet.start_api(ROLES)).url)
    await photos.upload("kept")
    stray = await old.run("backup", status=2, RESTIC_PASSWORD="another")  # noqa: S106
    assert "backup.env would not open" in stray.errors
    await old.run("backup")
    assert (old.space.storage / "takedowns").is_dir()  # for a first takedown during the backup
    stored = {path: path.read_bytes() for path in repository.rglob("*") if path.is_file()}

    for command in (("backup",), (*RESTORE, "--yes")):
        wrong = await old.run(*command, status=1, RESTIC_PASSWORD="another")  # noqa: S106
        assert "RESTIC_PASSWORD is not the password" in wrong.errors
        missing = await old.run(*command, status=2, PATH=str(tmp_path))
        assert "restic is not installed" in missing.errors
    without_unit = await old.run("backup", "--keep", "30", status=2)
    assert "such as 14d" in without_unit.errors
    unmounted = await old.run("backup", status=1, PHOTO_STORAGE_URL=(tmp_path / "empty").as_uri())
    assert "mount the missing volume" in unmounted.errors
    repository.rename(tmp_path / "elsewhere")
    assert "Mount its disk" in (await old.run("backup", status=1)).errors
    (tmp_path / "elsewhere").rename(repository)
    async with Fleet(new.space) as fleet:
        await fleet.start("reconcile")
        assert "another installation" in (await new.run("backup", status=1)).errors

    assert {path: path.read_bytes() for path in repository.rglob("*") if path.is_file()} == stored
    assert await photos.seen_by_visitors() == {"kept": (200, 240)}


async def test_daily_backup_reads_the_site_anew_and_reports_only_success(
    old: Server, old_fleet: Fleet, repository: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with old.running("backup", "--daily", f"{utc_now() - timedelta(hours=1):%R}") as waiting:
        await waiting.until_printed("the next backup begins at")
        waiting.process.send_signal(signal.SIGTERM)
        assert await waiting.process.wait() == 0
    nights: asyncio.Queue[None] = asyncio.Queue()
    monkeypatch.setattr(daily, "_wait_until", lambda _: nights.get())
    await old_fleet.start("reconcile")
    dump = old.space.storage / "database.archive"
    schedule = daily._repeat(time(3, 17), [], old.environment)

    async with receiving() as monitor, run_in_background(schedule):
        (old.folder / "site/settings.env").write_text(f"BACKUP_HEARTBEAT_URL={monitor.url}/a%2Fb")
        await old.run("backup", status=1, PHOTO_STORAGE_URL=(old.folder / "empty").as_uri())
        nights.put_nowait(None)
        await until(lambda: monitor.calls)
        nights.put_nowait(None)
        await until(dump.exists, interval_s=POLL_S)

    assert [call.target for call in monitor.calls] == ["/a%2Fb"]
    assert not dump.exists()
    assert not list((repository / "locks").iterdir())


async def test_overdue_backup_is_reported(old: Server, old_fleet: Fleet) -> None:
    first = await old_fleet.start("reconcile")
    assert "cannot see other backup tools" in (await old.backup_finding())["remedy"]
    await old.run("backup")
    assert (await old.backup_finding())["verdict"] == "ok"
    assert await first.terminate() == 0

    await old.set_time("backup", "at")

    assert (await old.backup_finding())["verdict"] == "warning"
    second = await old_fleet.start("reconcile")  # it is ready all the same
    await until_readiness(
        old_fleet.http, second.url, lambda found: found.reports("backup", "is from 2020-01-01")
    )


def restic_recipe(word: str) -> str:
    """Return the manual's command of restic with this *word*, for a machine without Compose."""
    manual = page("operations/backup") + page("operations/restore")
    (block,) = (each for each in blocks("sh", manual) if f" restic {word} " in each)
    return RESTIC + block.partition("./photo-pipeline restic")[2]


@pytest.mark.long
async def test_small_losses_need_no_full_restore_and_damage_is_noticed(
    old: Server, old_fleet: Fleet, photos: Library, repository: Path
) -> None:
    service = await old_fleet.start_api(ROLES)
    photos = photos.at(service.url)
    await photos.upload("kept", "lost")
    backup = await old.run("backup")
    assert f"repository: {repository}\n" in backup.output
    assert "is on the same disk" in backup.errors
    (lost,) = old.space.storage.glob("originals/*/*/lost.jpg")

    recipe = restic_recipe("dump").replace("SNAPSHOT", "latest")
    await old.shell(f"ID={photos.ids['lost']}; {recipe}")
    with tarfile.open(old.folder / "photo.tar") as archive:
        assert archive.extractfile(archive.getmembers()[-1]).read() == lost.read_bytes()

    assert await service.terminate() == 0
    await old.forget_stopped_roles()
    lost.unlink()
    inodes = {path: path.stat().st_ino for path in old.space.files()}
    restored = await old.run(*RESTORE, "--yes", "--database-only", status=1)
    assert "lost.jpg is missing" in restored.errors
    assert {path: path.stat().st_ino for path in old.space.files()} == inodes

    max(repository.glob("data/*/*"), key=lambda pack: pack.stat().st_size).unlink()
    damaged = await old.run("backup", status=1)
    assert "may not be restorable" in damaged.errors
    assert (await old.backup_finding())["verdict"] == "warning"


@pytest.mark.long
async def test_old_snapshots_of_data_and_site_expire(old: Server, old_fleet: Fleet) -> None:
    await old_fleet.start("reconcile")
    await old.run("backup")
    hosts = ["photo-pipeline", "photo-pipeline-site", "stranger"]
    for host in hosts:
        await old.shell(f"{RESTIC} backup --host {host} --time '2020-01-01 00:00:00' site")

    await old.run("backup")

    snapshots = json.loads(await old.shell(f"{RESTIC} snapshots --json"))
    assert [each["hostname"] for each in snapshots if each["time"] < "2021"] == ["stranger"]
    await old.shell(restic_recipe("forget") + restic_recipe("check"))


@pytest.mark.long
@pytest.mark.parametrize(
    ("step", "verdict"),
    [("forget", "ok"), ("backup --json --host=photo-pipeline-site", "warning")],
)
async def test_snapshot_counts_although_another_step_fails(
    old: Server, old_fleet: Fleet, new: Server, step: str, verdict: str
) -> None:
    restic = old.folder / "restic"
    refusal = f'case "$*" in "{step}"*) echo access denied >&2; exit 1; esac'
    restic.write_text(f'#!/bin/sh\n{refusal}\nexec {shutil.which("restic")} "$@"')
    restic.chmod(0o755)
    await old_fleet.start("reconcile")

    backup = await old.run("backup", status=1, PATH=f"{old.folder}:{old.environment['PATH']}")

    assert backup.output.startswith("snapshot ")
    assert "failed: access denied" in backup.errors
    assert (await old.backup_finding())["verdict"] == verdict
    await new.run(*RESTORE)
