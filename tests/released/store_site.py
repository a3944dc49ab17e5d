"""Set up a site with the ``init`` of a release, use it, and run the release's ``backup``.

``pin.py`` calls ``store_site.py SOURCE FOLDER``. The package of the release is in SOURCE. FOLDER
gets these:

- ``site/``: the files that ``init`` has written, with one further preset
- ``init.json``: the keys that ``init`` has printed, which protect nothing but this test data
- ``repository/``: the repository of restic
- ``contents.json``: the release's responses, and the hashes of its files, at the time of the backup
"""

import asyncio
import io
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Mapping
from hashlib import sha256
from pathlib import Path
from typing import Any

from PIL import Image

from photo_pipeline.embedded.servers import embedded_servers
from released.archives import SITE_HOME
from released.pictures import large_picture
from support.backups import Library
from support.hdr_photos import with_unknown_map
from support.owners import Caller, http_session
from support.paths import SAMPLES
from support.programs import mongodump
from support.servers.processes import Fleet, Space

URL = "https://photos.example.org"
ORIGIN = "https://example.org"
LISTS = ("/photos", "/review", "/review/decisions", "/known", "/owners")
OWN_WATERMARK = """
[proofs]
resize = { sizes = [800, 320], delivery = true }
watermark = { text = "© Ann Lee", renditions = ["800"] }
"""


async def store_site(source: Path, folder: Path) -> None:
    site = SITE_HOME / "site"
    repository = SITE_HOME / "repository"
    options = ("--url", URL, "--origin", ORIGIN, "--backup", str(repository), "--json")
    printed = await _run(source, {}, "init", str(site), *options)
    with (site / "presets.toml").open("a") as presets:
        presets.write(OWN_WATERMARK)
    admin_key = json.loads(printed)["keys"]["admin"]
    settings = {"PHOTO_SETTINGS_FILE": str(site / "settings.env")}

    async with embedded_servers(SITE_HOME / "servers") as servers:
        space = Space.on(servers, name="photo_pipeline", storage=SITE_HOME / "photos")
        async with Fleet(space) as fleet, http_session() as http:
            api = await fleet.start_api("all", source=source, environment=settings)
            contents = await _use(Library(Caller(http, api.url, admin_key), {}))
            await _run(source, {**space.environment, **settings}, "backup")
    contents["files"] = file_hashes(space)

    shutil.copytree(site, folder / "site")
    shutil.copytree(repository, folder / "repository")
    (folder / "init.json").write_text(printed)
    (folder / "contents.json").write_text(json.dumps(contents, indent=1) + "\n")


async def _use(photos: Library) -> dict[str, Any]:
    """Create a few photos in different states, and return the release's responses about them.

    No photo is in the trash. It would expire, because a test cannot change the dates in a backup.
    """
    pictures = {
        "public": small_photo("cat-small.jpg"),
        "hidden": small_photo("cat-small.jpg"),
        "rejected": small_photo("coffee-gps.jpg"),
        "held": uncheckable_photo(),
        "covered": small_photo("cat-small.jpg"),
        "watermarked": large_picture(),
    }
    for name, picture in pictures.items():
        preset = "proofs" if name == "watermarked" else "default"
        fields = {"owner": "ada", "folder": "Smith wedding", "caption": name, "preset": preset}
        status, body = await photos.api.upload(picture, **fields)
        assert status == 202, body
        photos.ids[name] = body["id"]
        await photos.status(name)
    await photos.change("hidden", private=True)
    cover_path = f"/photos/{photos.ids['covered']}/cover"
    await photos.api.json(cover_path, "POST", json={"regions": [[0.25, 0.25, 0.5, 0.25]]})
    await photos.status("covered")
    await photos.judge("rejected", "reject", known="spam")
    _, guest = await photos.api.share("ada", "Smith wedding", view="guest")
    banned = await photos.api.token("eve")
    await photos.api.json("/owners/eve", "PUT", json={"max_per_day": 0})
    return {
        "revoked_token": banned.secret,
        "share_token": guest.secret,
        "photos": {name: await photos.status(name) for name in pictures},
        "lists": {path: await photos.api.json(path) for path in LISTS},
    }


def small_photo(sample: str) -> bytes:
    file = io.BytesIO()
    with Image.open(SAMPLES / sample) as image:
        image.thumbnail((160, 160))
        image.save(file, "JPEG")
    return file.getvalue()


def uncheckable_photo() -> bytes:
    """Return a photo that a gate holds whatever the models say."""
    return with_unknown_map(Image.new("RGB", (64, 64), "navy"), Image.new("RGB", (64, 64), "teal"))


def file_hashes(space: Space) -> dict[str, str]:
    """Return the SHA-256 of each picture, upload record and recovery record, by its key."""
    return {
        str(path.relative_to(space.storage)): sha256(path.read_bytes()).hexdigest()
        for path in (*space.files(), *space.recovery_records())
        if path.name != "backup.lock"
    }


async def _run(source: Path, settings: Mapping[str, str], *arguments: str) -> str:
    """Run a command of the release, and return its output."""
    environment = {
        **os.environ,
        **settings,
        "PYTHONPATH": str(source),
        "PATH": f"{mongodump().parent}{os.pathsep}{os.environ['PATH']}",
        "RESTIC_CACHE_DIR": str(SITE_HOME / "cache"),
    }
    call = [sys.executable, "-m", "photo_pipeline", *arguments]
    return await asyncio.to_thread(subprocess.check_output, call, env=environment, text=True)


if __name__ == "__main__":
    asyncio.run(store_site(*map(Path, sys.argv[1:])))
