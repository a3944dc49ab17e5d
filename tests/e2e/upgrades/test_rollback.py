"""A site uses every new feature, follows "Roll back" to the last release, and upgrades again.

``tests/containers/test_growing.py`` runs the page's commands for Compose.
"""

import io
import json
import re
import shutil
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import aio_pika
import aiohttp
import pytest
from PIL import Image

from released.releases import RELEASES, source_of
from released.store_site import animation, small_photo
from support.backups import Library, Terminal
from support.cars import car, shows_number
from support.manual import blocks, page, section
from support.owners import Caller
from support.paths import ROOT
from support.pictures import save
from support.plate_model import plate_model_folder
from support.redness_model import redness_model
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, RoleProcess, Space
from support.servers.s3 import S3Server
from support.snapshots import Server
from support.waiting import until

ROWS = [
    "`PHOTO_SAFEGUARDS`",
    "`PHOTO_S3_ACCESS_KEY_ID`, `PHOTO_S3_SECRET_ACCESS_KEY`",
    "`detect.blur_plates`, `PHOTO_PLATE_MODEL`",
    "a line break in a watermark's text",
    "`site/packages`",
    "the backup of `site`",
]
PRESETS = r"""
[default]
gate = "hold"
watermark.text = "Two\nlines"
watermark.renditions = ["320"]
classifier.classes.cat = [281, 282, 283, 284, 285]
detect.review_stages = ["classifier"]

[branded]
watermark.image_file = "logo.png"
watermark.renditions = ["320"]

[cars]
watermark = false
detect.blur_plates = ["640"]
"""
PICTURES = ("original", "320", "320-watermarked", "640", "640-blurred")
ALWAYS_FULL = {"x-max-length": 0, "x-overflow": "reject-publish"}
BLUE = save(Image.new("RGB", (640, 480), "blue"), "JPEG")
PLATES_S = 240  # the first photo also loads the model
FLIP = {"edit": {"flip": True}}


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
        paths = {"PYTHONPATH": f"{source}:{self.server.folder}/installed"}
        self.process = await self.fleet.start_api("all", source=source, environment=paths)
        self.photos = self.photos.at(self.process.url)

    def caller(self, secret: str) -> Caller:
        return replace(self.photos.api, secret=secret)

    def edit(self, name: str, pattern: str, replacement: str) -> None:
        path = self.server.folder / "site" / name
        text, count = re.subn(pattern, replacement, path.read_text())
        assert count, pattern
        path.write_text(text)

    async def upload(self, name: str, data: bytes, **fields: str) -> dict[str, Any]:
        status, body = await self.photos.api.upload(data, **fields)
        assert status == 202, body
        self.photos.ids[name] = body["id"]
        photo = await self.photos.status(name, within_s=PLATES_S)
        assert photo["status"] == "done", photo["error"]
        return photo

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
        return found

    async def until_listeners(self, *, pass_check: bool) -> None:
        async def has_result() -> bool:
            checks = (await self.photos.api.json("/readyz"))["checks"]
            return (checks["listeners"] == "ok") is pass_check

        await until(has_result, within_s=150, interval_s=0.25)


def install_own_check(folder: Path) -> None:
    """Install the classifier of "Add your own check" into *folder*."""
    metadata = folder / "photo_checks-1.0.dist-info"
    metadata.mkdir(parents=True)
    (metadata / "METADATA").write_text("Name: photo-checks\nVersion: 1.0\n")
    (metadata / "entry_points.txt").write_text("[photo_pipeline.stages]\nclassifier = classifier\n")
    (folder / "classifier.py").write_text(blocks("python", page("guides/own-check"))[0])
    (folder / "classifier.onnx").write_bytes(redness_model())


@pytest.fixture
async def site(space: Space, s3: S3Server, photos_in_files: None) -> AsyncIterator[Site]:
    home = space.storage.parent
    options = ("--safeguards", "--url", "https://photos.example.org", "--backup", f"{home}/restic")
    written = await run_command("init", f"{home}/site", *options, "--json")
    keys = json.loads(written.output)["keys"]
    with (home / "site/settings.env").open("a") as file:
        file.write(f"PHOTO_PLATE_MODEL={plate_model_folder()}\n")
        for name, value in s3.environment.items():
            file.write(f"{name.replace('AWS', 'PHOTO_S3')}={value}\n")
    (home / "site/presets.toml").write_text(PRESETS)
    shutil.copy(ROOT / "docs/pictures/logo.png", home / "site")
    install_own_check(home / "installed")
    settings = {
        "PHOTO_SETTINGS_FILE": f"{home}/site/settings.env",
        "PHOTO_STORAGE_URL": s3.new_url(),
        "PHOTO_CONCURRENCY": "1",
        "PHOTO_STAGE_TIMEOUT_S": "180",
        "RESTIC_CACHE_DIR": f"{home}/cache",
        "TMPDIR": str(home),
        **NO_UNDERSTANDING,
    }
    space = replace(space, environment={**space.environment, **settings})
    async with Fleet(space) as fleet, aiohttp.ClientSession() as http:
        yield Site(Server(space), fleet, keys, Library(Caller(http, "", keys["admin"]), {}))


async def upload_photos(site: Site) -> None:
    """Upload a photo for each feature, while a listener refuses their events."""
    space = site.server.space
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()
        full = await channel.declare_queue(exclusive=True, arguments=ALWAYS_FULL)
        await full.bind(f"{space.prefix}processed_images")
        await site.upload("two lines", BLUE, owner="ada", creator="user17")
        await site.until_listeners(pass_check=False)
    await site.upload("draft", BLUE, private="true")
    await site.upload("banned", BLUE, owner="bob")
    await site.upload("flagged", small_photo("cat-small.jpg"))
    await site.upload("logo", BLUE, preset="branded")
    await site.upload("inherited gate", animation(), preset="branded")
    await site.upload("car", save(car(), "JPEG"), preset="cars", owner="ada")
    await site.upload("trashed", BLUE)
    await site.photos.remove("/photos/{trashed}")


async def prepare_rollback(site: Site, paused_job: str) -> None:
    """Take the first two steps of the page."""
    await site.photos.api.json(f"/jobs/{paused_job}", "POST", json={"state": "stopped"})
    await site.until_listeners(pass_check=True)

    built_in = (ROOT / "src/photo_pipeline/presets.toml").read_text()
    site.edit("presets.toml", r"(?s)\[cars].*", "")
    site.edit("presets.toml", r"\Z", built_in[built_in.index("[web]") :])
    site.edit("presets.toml", r"\[(branded|web|print-proof)]", r'\g<0>\ngate = "hold"')
    site.edit("presets.toml", r"\\n", " ")
    await site.deploy(ROOT / "src")  # instead of waiting for the reload
    await site.run_job("reprocess", preset="default")
    site.edit("settings.env", "PHOTO_(SAFEGUARDS|PLATE_MODEL)=.*", "")
    site.edit("settings.env", "PHOTO_S3_", "AWS_")


async def assert_gates_hold(site: Site) -> None:
    assert (await site.upload("new", BLUE))["public"]
    assert not (await site.upload("new cat", small_photo("cat-small.jpg")))["public"]
    for preset in ("default", "branded", "web"):
        assert not (await site.upload(preset, animation(), preset=preset))["public"], preset


def test_every_row_of_the_page_is_followed() -> None:
    steps = section(page("operations/upgrade"), "Roll back")
    assert re.findall(r"^\| (.*?) \|", steps, re.MULTILINE)[1:] == ROWS


@pytest.mark.timeout(900)
async def test_rollback_loses_and_publishes_nothing(site: Site, s3: S3Server) -> None:
    released = source_of(RELEASES[-1].name, site.server.folder / "released")
    ids = site.photos.ids
    await site.deploy(ROOT / "src")
    await upload_photos(site)
    admin = site.photos.api
    ada = await admin.token("ada")
    bob = await admin.token("bob")
    await admin.json("/owners/bob", "PUT", json={"max_per_day": 0})
    ban = await site.run_job("hide", owner="bob")
    unconfirmed = {"action": "unhide", "photos": {}, "state": "paused"}
    paused = await admin.json("/jobs", "POST", 202, json=unconfirmed)
    await site.server.run("backup")

    await prepare_rollback(site, paused["id"])
    before = await site.public_pictures()
    await site.deploy(released)
    terminal = Terminal(site.server.space, site.server.folder, s3)
    credentials = " ".join(f"{name}={value}" for name, value in s3.environment.items())
    assert ids["car"] in await terminal.run(f"export {credentials}\n{terminal.steps()[0]}")

    assert before.keys() == {"two lines", "logo", "car"}
    assert before["car"].keys() == {"640-blurred"}
    assert await site.public_pictures() == before
    listed = await site.caller(site.keys["visitor"]).json("/photos")
    assert {photo["id"] for photo in listed["items"]} == {ids[name] for name in before}
    assert await site.caller("").status("/photos") == 401
    assert await site.caller(bob.secret).status("/photos") == 401
    await assert_gates_hold(site)

    await site.run_job("unhide", hidden_by_job=ban)
    await site.photos.restore("trashed")
    for name in ("two lines", "logo", "trashed", "flagged"):
        await site.photos.change(name, **FLIP)
        assert (await site.photos.status(name))["status"] == "done", name
    await site.caller(ada.secret).status(f"/photos/{ids['car']}", "PATCH", json=FLIP)
    await site.photos.status("car")
    after = await site.public_pictures()
    assert after.keys() - {"car"} == {"two lines", "logo", "banned", "trashed", "new"}
    assert after.get("car", {}).keys() <= {"640-blurred"}

    (site.server.folder / "site/presets.toml").write_text(PRESETS)
    site.edit("settings.env", r"\Z", f"PHOTO_PLATE_MODEL={plate_model_folder()}\n")
    await site.deploy(ROOT / "src")
    assert await site.public_pictures() == after
    await site.photos.api.json(f"/photos/{ids['car']}/reprocess", "POST", 202, json={})
    await site.photos.status("car", within_s=PLATES_S)
    (blurred,) = (await site.public_pictures())["car"].values()
    assert not shows_number(Image.open(io.BytesIO(blurred)))
    await site.server.run("backup")
