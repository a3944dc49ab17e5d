"""A site uses every new feature, follows "Roll back" to the last release, and upgrades again.

``tests/containers/test_growing.py`` runs the page's commands for Compose.
"""

import asyncio
import json
import os
import re
import subprocess
import sys
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from PIL import Image

from released.releases import ROLLBACK_RELEASE, source_of
from released.store_site import animation
from support.backups import Library
from support.guides import UNDERSTANDING
from support.manual import page, section
from support.owners import Caller
from support.paths import ROOT
from support.pictures import save
from support.servers.commands import run_command
from support.servers.processes import Fleet, RoleProcess, Space
from support.snapshots import Server
from support.waiting import until

ROWS = ["`resize.sharpen`", "a folder in `BACKUP_PHOTOS`"]
"""``test_growing.py`` follows the second row. ``test_lost_bucket.py`` restores such a snapshot."""
SHARED_LINES = '["*"]\ngate = "hold"\nresize.sizes = [320]\nwatermark = false\n'
RULE = 'detect.rules.weapon = ["a gun"]\n'
DOCUMENT = '[document]\nserve = "signed"\n'
UNGATED = '[ungated]\ngate = "off"\n'
DECLINE = "detect.rules.weapon = false\n"
THRESHOLD = "detect.rule_thresholds.weapon = 0.5\n"
SHARPEN = "resize.sharpen = 0.5\n"
PRESETS = SHARED_LINES + SHARPEN + RULE + THRESHOLD + DOCUMENT + DECLINE + UNGATED + DECLINE
RELEASED_PRESETS = PRESETS.replace(SHARPEN, "")
PICTURES = ("original", "320")
BLUE = save(Image.new("RGB", (640, 480), "blue"), "JPEG")
REGIONS = [[0.25, 0.25, 0.5, 0.25]]
UNCOVERED = {"uncovered": "default", "uncovered without a gate": "ungated"}
FLIP = {"flip": True}


@dataclass
class Site:
    """A site from ``init``, whose roles run in one process."""

    server: Server
    fleet: Fleet
    keys: dict[str, str]
    photos: Library
    process: RoleProcess | None = None

    async def deploy(self, source: Path) -> None:
        if self.process:
            assert await self.process.terminate() == 0
        self.process = await self.fleet.start_api("all", source=source)
        self.photos = self.photos.at(self.process.url)

    async def run_command(self, source: Path, *arguments: str) -> None:
        environment = {**os.environ, **self.server.environment, "PYTHONPATH": str(source)}
        call = [sys.executable, "-m", "photo_pipeline", *arguments]
        await asyncio.to_thread(subprocess.check_call, call, env=environment)

    def caller(self, secret: str) -> Caller:
        return replace(self.photos.api, secret=secret)

    def write_presets(self, presets: str) -> None:
        (self.server.folder / "site/presets.toml").write_text(presets)

    async def upload(self, name: str, data: bytes, **fields: str) -> dict[str, Any]:
        status, body = await self.photos.api.upload(data, **fields)
        assert status == 202, body
        self.photos.ids[name] = body["id"]
        photo = await self.photos.status(name)
        assert photo["status"] == "done", photo["error"]
        return photo

    async def cover(self, name: str) -> None:
        path = f"/photos/{self.photos.ids[name]}/cover"
        await self.photos.api.json(path, "POST", json={"regions": REGIONS})
        await self.photos.status(name)

    async def uncover(self, name: str) -> None:
        await self.photos.api.json(f"/photos/{self.photos.ids[name]}/cover", "DELETE")
        await self.photos.status(name)

    async def in_review(self) -> set[str]:
        listed = {item["id"] for item in (await self.photos.api.json("/review"))["items"]}
        return {name for name, photo_id in self.photos.ids.items() if photo_id in listed}

    async def run_job(self, action: str, **terms: str) -> str:
        api = self.photos.api
        job = await api.json("/jobs", "POST", 202, json={"action": action, "photos": terms})

        async def is_done() -> bool:
            return (await api.json(f"/jobs/{job['id']}"))["state"] == "done"

        await until(is_done, within_s=120, interval_s=0.25)
        return job["id"]

    async def public_pictures(self) -> dict[str, dict[str, bytes]]:
        """Return the pictures that need no key, by the names of the photo and the picture."""
        found = {}
        for name, photo_id in self.photos.ids.items():
            for picture in PICTURES:
                path = f"/photos/{photo_id}/{picture}"
                async with self.caller("").request("GET", path) as response:
                    assert response.status < 500
                    if response.ok:
                        found.setdefault(name, {})[picture] = await response.read()
        listed = await self.caller(self.keys["visitor"]).json("/photos")
        assert {item["id"] for item in listed["items"]} == {self.photos.ids[name] for name in found}
        return found


@pytest.fixture
async def site(space: Space, photos_in_files: None) -> AsyncIterator[Site]:
    home = space.storage.parent
    options = ("--url", "https://photos.example.org", "--backup", f"{home}/restic")
    written = await run_command("init", f"{home}/site", "--defaults", "0.10", *options, "--json")
    keys = json.loads(written.output)["keys"]
    (home / "site/presets.toml").write_text(PRESETS)
    settings = {
        "PHOTO_SETTINGS_FILE": f"{home}/site/settings.env",
        "PHOTO_CONCURRENCY": "1",
        "RESTIC_CACHE_DIR": f"{home}/cache",
        **UNDERSTANDING,
    }
    space = replace(space, environment={**space.environment, **settings})
    async with Fleet(space) as fleet, aiohttp.ClientSession() as http:
        yield Site(Server(space), fleet, keys, Library(Caller(http, "", keys["admin"]), {}))


async def use_new_features(site: Site) -> str:
    """Upload photos in many states, ban an owner, and return the job that hides their photos."""
    await site.upload("public", BLUE)
    await site.upload("draft", BLUE, private="true")
    await site.upload("document", BLUE, preset="document")
    await site.upload("held", animation())
    await site.upload("trashed", BLUE)
    await site.upload("trashed draft", BLUE, private="true")
    await site.photos.remove("/photos/{trashed}")
    await site.photos.remove("/photos/{trashed draft}")
    await site.upload("covered", BLUE)
    await site.cover("covered")
    for name, preset in UNCOVERED.items():
        await site.upload(name, BLUE, preset=preset)
        await site.cover(name)
        await site.uncover(name)

    await site.upload("banned", BLUE, owner="bob")
    await site.photos.api.json("/owners/bob", "PUT", json={"max_per_day": 0})
    await site.upload("after the ban", BLUE, owner="bob")
    return await site.run_job("hide", owner="bob")


async def use_released_processes(site: Site, ban: str) -> None:
    await site.upload("new", BLUE)
    await site.upload("new animation", animation())
    await site.run_job("unhide", hidden_by_job=ban)
    await site.photos.restore("trashed")
    await site.photos.restore("trashed draft")
    for name in ("draft", "document", "trashed", *UNCOVERED):
        await site.photos.change(name, edit=FLIP)
        assert (await site.photos.status(name))["status"] == "done", name
    await site.run_job("reprocess", preset="ungated")
    await site.photos.status("uncovered without a gate")
    await site.photos.change("public", private=True)


def test_every_row_of_the_page_is_followed() -> None:
    steps = section(page("operations/upgrade"), "Roll back")
    assert re.findall(r"^\| (.*?) \|", steps, re.MULTILINE)[1:] == ROWS


@pytest.mark.long
async def test_owner_edits_once_sharpened_photos_after_the_rollback(site: Site) -> None:
    site.write_presets(SHARED_LINES + SHARPEN)
    await site.deploy(ROOT / "src")
    for name in ("sharpened", "trashed"):
        await site.upload(name, BLUE, owner="ada")
    await site.photos.remove("/photos/{trashed}")

    site.write_presets(SHARED_LINES)
    await site.deploy(ROOT / "src")
    await site.run_job("reprocess", outdated="true")
    await site.photos.status("sharpened")
    await site.deploy(source_of(ROLLBACK_RELEASE, site.server.folder / "released"))

    await site.photos.restore("trashed")
    await site.photos.status("trashed")
    owner = await site.caller(site.keys["website"]).token("ada", scopes=["read", "edit"])
    for name, photo_id in site.photos.ids.items():
        await owner.json(f"/photos/{photo_id}", "PATCH", json={"edit": FLIP})
        assert (await site.photos.status(name))["status"] == "done", name
    assert (await site.public_pictures()).keys() == {"sharpened", "trashed"}


@pytest.mark.long
async def test_rollback_loses_and_publishes_nothing(site: Site) -> None:
    released = source_of(ROLLBACK_RELEASE, site.server.folder / "released")
    await site.deploy(ROOT / "src")
    ban = await use_new_features(site)
    token = await site.caller(site.keys["website"]).token("ada", preset="document")
    assert (await site.public_pictures()).keys() == {"public", "covered"}

    site.write_presets(RELEASED_PRESETS)
    await site.deploy(ROOT / "src")
    await site.run_job("reprocess", outdated="true")
    for name in site.photos.ids.keys() - {"trashed", "trashed draft"}:
        await site.photos.status(name)
    before = await site.public_pictures()
    assert before.keys() == {"public", "covered"}
    await site.server.run("backup")
    await site.deploy(released)
    await site.run_command(released, "backup")
    assert await site.public_pictures() == before
    assert await site.caller("").status("/photos") == 401
    assert (await site.photos.api.json("/photos?outdated=true"))["items"] == []
    _, accepted = await site.caller(token.secret).upload(BLUE)
    site.photos.ids["by a token"] = accepted["id"]
    assert (await site.photos.status("by a token"))["preset"] == "document"
    await use_released_processes(site, ban)
    after = await site.public_pictures()
    assert after.keys() == {"new", "banned", "trashed", "covered"}
    assert await site.in_review() == {"held", "new animation", *UNCOVERED}

    site.write_presets(PRESETS)
    await site.deploy(ROOT / "src")
    assert await site.public_pictures() == after
    await site.photos.change("public", private=False)
    assert await site.public_pictures() == before | after
    await site.server.run("backup")
