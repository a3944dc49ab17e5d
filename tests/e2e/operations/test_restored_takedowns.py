"""Back up, take photos down and restore, with the commands of the manual."""

import asyncio
import json
import os
import shlex
import sys
import time
from contextlib import nullcontext
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import bson
import pytest

from photo_pipeline.client import Client
from photo_pipeline.storage.mongo.client import open_database
from support.manual import blocks, page
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import ROOT
from support.pictures import gaussian_noise, save
from support.programs import mongodump
from support.servers.commands import NO_UNDERSTANDING, forking_functions
from support.servers.processes import Fleet, Space
from support.servers.s3 import REGION, S3Server
from support.waiting import until

PRESETS = "[default]\ndetect = false\nwatermark = false\nresize.sizes = [160]\n"
ROLES = "api,resize,reconcile"
CROP = {"crop": [0, 0, 0.5, 1]}
NO_MIN_AGE = """
import datetime, photo_pipeline.storage.inventory as inventory
inventory.MIN_AGE = datetime.timedelta(seconds=-5)
"""
"""Lets the commands see uploads that are less than a minute old, where files cannot be aged."""


@dataclass(frozen=True)
class Terminal:
    """Runs the commands of the backup page on the storage of *space*."""

    space: Space
    folder: Path
    s3: S3Server | None

    def steps(self) -> tuple[str, str, str]:
        back_up, s3_back_up, restore, s3_restore, repair, *_ = blocks(
            "sh", page("operations/backup")
        )
        if self.s3:
            back_up = f"{back_up.splitlines()[0]}\n{s3_back_up}"
            restore = f"{restore.splitlines()[0]}\n{s3_restore}"
        return back_up, restore, repair.replace("NAME", "default")

    async def run(self, commands: str, status: int = 0) -> str:
        storage = self.space.environment["PHOTO_STORAGE_URL"].partition("?")[0]
        for place, actual in (
            ("/srv/photos/", f"{self.space.storage}/"),
            ("backup:/photos/", f"{self.folder}/backup/"),
            ("s3://photos/", f"{storage}/"),
            ("s3://backup/photos/", f"{storage}-backup/"),
        ):
            commands = commands.replace(place, actual)
        if self.s3:
            options = shlex.join(["--endpoint-url", self.s3.endpoint, "--region", REGION])
            commands = commands.replace("aws s3", f"aws {options} s3")
            (self.folder / "sitecustomize.py").write_text(NO_MIN_AGE)
        else:
            for original in self.space.storage.glob("originals/**/*"):
                os.utime(original, (time.time() - 3600,) * 2)
        programs = (Path(sys.executable).parent, mongodump().parent, os.environ["PATH"])
        paths = {"PATH": ":".join(map(str, programs)), "PYTHONPATH": f"{self.folder}:{ROOT}/src"}
        async with nullcontext("") if self.s3 else forking_functions() as functions:
            shell = await asyncio.create_subprocess_exec(
                *("bash", "-euo", "pipefail", "-c", functions + commands),
                cwd=self.folder,
                env={**os.environ, **self.space.environment, **NO_UNDERSTANDING, **paths},
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.PIPE,
            )
            output, errors = await asyncio.wait_for(shell.communicate(), 200)
        assert shell.returncode == status, (output + errors).decode()
        return output.decode()


@dataclass(frozen=True)
class Library:
    """The photos of a test by name."""

    api: Caller
    ids: dict[str, str]

    async def upload(self, *names: str, **fields: str) -> None:
        for name in names:
            picture = save(gaussian_noise((240, 180), 40, len(self.ids)).convert("RGB"), "JPEG")
            status, body = await self.api.upload(picture, filename=f"{name}.jpg", **fields)
            assert status == 202, body
            self.ids[name] = body["id"]
            await self.status(name)

    async def status(self, name: str) -> dict[str, Any]:
        async def ended() -> Any:
            document = await self.api.json(f"/status/{self.ids[name]}?wait=5")
            return document["status"] not in ("queued", "processing") and document

        return await until(ended)

    async def judge(self, name: str, verdict: str, **more: str) -> None:
        await self.api.json(f"/review/{self.ids[name]}", "POST", json={"verdict": verdict, **more})

    async def change(self, name: str, **fields: Any) -> None:
        await self.api.json(f"/photos/{self.ids[name]}", "PATCH", json=fields)
        await self.status(name)

    async def replace(self, name: str, width: int) -> None:
        client = Client(self.api.url, self.api.secret)
        await client.replace(
            self.ids[name], save(gaussian_noise((width, 180), 40, width), "PNG"), name="photo.png"
        )
        await self.status(name)

    async def remove(self, path: str) -> None:
        accepted = await self.api.json(path.format_map(self.ids), "DELETE", 202)
        if job := accepted.get("job") or ("action" in accepted and accepted["id"]):

            async def is_done() -> bool:
                return (await self.api.json(f"/jobs/{job}"))["state"] == "done"

            await until(is_done, interval_s=0.25)

    async def seen_by_visitors(self) -> dict[str, tuple[int, int]]:
        """Return the status of each photo's picture for a visitor, and the photo's width."""
        visitor, seen = replace(self.api, secret=""), {}
        for name, photo_id in self.ids.items():
            document = await self.status(name)
            width = 0 if document["status"] == "deleted" else document["width"]
            seen[name] = await visitor.status(f"/photos/{photo_id}/160"), width
        return seen


async def take_down(photos: Library) -> None:
    await photos.upload("late", "late-rejected", "late-cropped", "late-deleted")
    await photos.upload("late-quokka", owner="wombat")
    for name in ("rejected", "late-rejected", "blocked-and-deleted"):
        await photos.judge(name, "reject", known="spam", reason="quokka")
    await photos.judge("undone", "reject", known="spam")
    for name in ("undone", "rejected-before"):
        await photos.judge(name, "approve")
    for name in ("cropped", "late-cropped"):
        await photos.change(name, edit=CROP)
    await photos.replace("replaced", 200)
    await photos.replace("replaced", 210)
    await photos.replace("late-cropped", 220)  # this resets the crop
    await photos.change("late-cropped", edit=CROP)
    await photos.replace("rejected", 230)
    await photos.judge("rejected", "reject", known="spam")  # now both files are blocked
    await photos.change("transferred", owner="grace")
    for name in ("deleted", "late-deleted", "blocked-and-deleted"):
        await photos.remove(f"/photos/{{{name}}}")
    await photos.remove("/photos/{erased-quokka}?erase=true")
    await photos.remove("/owners/wombat")


@pytest.fixture(params=["local", "s3"])
def terminal(space: Space, tmp_path: Path, request: pytest.FixtureRequest) -> Terminal:
    (tmp_path / "presets.toml").write_text(PRESETS)
    s3 = request.getfixturevalue("s3") if request.param == "s3" else None
    space = s3.space(space) if s3 else request.getfixturevalue("photos_in_files") or space
    settings = {"PHOTO_API_KEYS": KEYS, "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml")}
    return Terminal(replace(space, environment={**space.environment, **settings}), tmp_path, s3)


async def test_nothing_comes_back_and_nothing_else_is_lost(terminal: Terminal) -> None:
    space, (back_up, restore, repair) = terminal.space, terminal.steps()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(ROLES)
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.api.json("/owners/wombat", "PUT", json={"name": "Ada quokka"})
        tokens = [await photos.api.token(owner) for owner in ("wombat", "grace")]
        await photos.upload("kept", "rejected", "undone", "rejected-before", "cropped", "deleted")
        await photos.upload("blocked-and-deleted", "erased-quokka", "replaced")
        await photos.change("replaced", edit=CROP)
        await photos.upload("owned-quokka", "transferred", owner="wombat")
        await photos.judge("rejected-before", "reject", known="spam")
        await terminal.run(back_up)
        await take_down(photos)
        before = await photos.seen_by_visitors()
        blocked = {entry["sha256"] for entry in (await photos.api.json("/known"))["items"]}
        assert {status for status, _ in before.values()} == {200, 403, 410}
        assert await service.terminate() == 0

        await terminal.run(restore)
        report = json.loads(await terminal.run("photo-pipeline verify --quick --json", status=1))
        reported = {each["photo_id"] for each in report["violations"] if each["what"] == "takedown"}
        assert {name for name, photo_id in photos.ids.items() if photo_id not in reported} == {
            *("kept", "undone", "transferred", "late", "late-cropped")
        }
        assert "; 0 violations" in await terminal.run(repair)
        assert await terminal.run("photo-pipeline recover") == "nothing to recover\n"

        url = (await fleet.start_api(ROLES)).url
        photos = replace(photos, api=replace(photos.api, url=url))
        assert await photos.seen_by_visitors() == before
        assert {entry["sha256"] for entry in (await photos.api.json("/known"))["items"]} == blocked
        assert [await replace(token, url=url).status("/photos") for token in tokens] == [401, 200]

    gone = {photos.ids[name] for name, (status, _) in before.items() if status == 410}
    assert [file for file in space.files() if gone & set(file.parts)] == []
    originals = [file for file in space.files() if "originals" in file.parts]
    assert len(originals) == len(before) - len(gone)  # no replaced file is left
    stored = [f"{file.name}{file.read_bytes()}".encode() for file in space.takedowns()]
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        for name in await database.list_collection_names():
            stored += [bson.encode(document) async for document in database[name].find()]
    assert [data for data in stored if b"quokka" in data or b"wombat" in data] == []


@pytest.mark.parametrize("terminal", ["local"], indirect=True)
@pytest.mark.parametrize("old_database", [False, True])
async def test_replaced_picture_stays_away_if_the_new_file_is_lost(
    terminal: Terminal, old_database: bool
) -> None:
    space, (back_up, restore, repair) = terminal.space, terminal.steps()
    space.environment["PHOTO_ARCHIVE_URL"] = (terminal.folder / "archive").as_uri()
    async with Fleet(space) as fleet, http_session() as http:
        service = await fleet.start_api(f"{ROLES},archive")
        photos = Library(Caller(http, service.url, OPERATOR), {})
        await photos.upload("replaced")
        await terminal.run(back_up)
        await photos.replace("replaced", 200)
        await until(lambda: list(terminal.folder.glob("archive/**/photo.png")))
        assert await service.terminate() == 0
        for file in space.files():
            file.unlink()

        await terminal.run(restore if old_database else restore.splitlines()[1])
        await terminal.run(repair.splitlines()[0], status=int(old_database))
        photos = replace(photos, api=replace(photos.api, url=(await fleet.start_api(ROLES)).url))
        # Only the current database knows the checksum, with which the archive's copy is checked.
        expected = (404, 240) if old_database else (200, 200)
        assert await photos.seen_by_visitors() == {"replaced": expected}
