"""What ends a guest's access does so at once, behind Varnish and with redirects to S3.

The site lets caches keep all that they can, and has no purge URL. So nothing is refused here only
because a cache was purged.
"""

import io
from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, replace
from datetime import timedelta
from pathlib import Path
from typing import Any
from zipfile import ZipFile

import aiohttp
import numpy as np
import pytest
from PIL import Image
from yarl import URL

from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.storage.mongo.client import Database
from support.owners import KEYS, OPERATOR, Caller
from support.paths import SAMPLES
from support.servers.commands import run_command
from support.servers.ports import own_ports
from support.servers.processes import Fleet, Space
from support.servers.s3 import S3Server
from support.servers.varnish import running_varnish
from support.tus import CAT
from support.waiting import until

PRESETS = """
[default]
gate = "off"
resize.sizes = [160, 320]
resize.delivery = true
watermark.renditions = ["320"]
detect = false

[gated]
gate = "hold"
resize = { sizes = [160, 320], delivery = true }
watermark.renditions = ["320"]
detect = { rendition = "320", detectors = ["unsafe"], review = 0 }

[blurred]
gate = "off"
resize = { sizes = [160, 320], delivery = true }
watermark.renditions = ["320"]
detect = { rendition = "320", detectors = ["faces"], blur_faces = ["320-watermarked"] }
"""
ISSUER = "photo_back-end"
SHOOT = {"owner": "ada", "folder": "Smith"}
LOSSES = {
    "report with hold": (
        ("POST", "/photos/{}/reports", {"hold": True}),
        ("POST", "/review/{}", {"verdict": "dismiss"}),
    ),
    "rejection": (
        ("POST", "/review/{}", {"verdict": "reject"}),
        ("POST", "/review/{}", {"verdict": "approve"}),
    ),
    "trash": (("DELETE", "/photos/{}", None), ("POST", "/photos/{}/restore", None)),
    "move": (("PATCH", "/photos/{}", {"folder": "Smith/rejects"}), ("PATCH", "/photos/{}", SHOOT)),
    "transfer": (("PATCH", "/photos/{}", {"owner": "ben"}), ("PATCH", "/photos/{}", SHOOT)),
}


@pytest.fixture
def space(space: Space, s3: S3Server, tmp_path: Path) -> Space:
    (tmp_path / "presets.toml").write_text(PRESETS)
    (tmp_path / "keys").write_text(f"{KEYS}\n{key_line('back-end', [Scope.READ], ISSUER)}\n")
    space = s3.space(space)
    settings = {
        "PHOTO_API_KEYS_FILE": str(tmp_path / "keys"),
        "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml"),
        "PHOTO_PICTURE_DELIVERY": "redirect",
        "PHOTO_CACHE_SIGNED_URLS": "true",
        "PHOTO_GATED_MAX_AGE_S": "1d",
    }
    return replace(space, environment={**space.environment, **settings})


@dataclass(frozen=True)
class Guest:
    """A browser behind Varnish that has loaded all files of a share's only photo."""

    share_id: str
    browser: Caller
    urls: Sequence[str]
    download_link: str

    async def pictures(self) -> set[int]:
        """Return the statuses of the pictures. A redirect to S3 would outlive the share."""
        anybody = replace(self.browser, secret="")
        return {await anybody.status(url, allow_redirects=False) for url in self.urls}

    async def load(self, url: str) -> bytes:
        async with replace(self.browser, secret="").request("GET", url) as response:
            assert response.status == 200, url
            return bytes(await response.read())

    async def aspect_ratios(self) -> set[float]:
        """Return the rounded aspect ratios in the list, of the pictures, and of the download."""
        (photo,) = (await self.browser.json("/photos"))["items"]
        sizes = [(rendition["width"], rendition["height"]) for rendition in photo["renditions"]]
        files = [await self.load(url) for url in self.urls]
        with ZipFile(io.BytesIO(await self.load(self.download_link))) as download:
            (name,) = download.namelist()
            files.append(download.read(name))
        sizes += [Image.open(io.BytesIO(file)).size for file in files]
        return {round(width / height, 1) for width, height in sizes}

    async def download(self) -> int:
        return await replace(self.browser, secret="").status(
            self.download_link, allow_redirects=False
        )

    async def has_photo(self, *, refusal: int = 404) -> bool:
        listed = (await self.browser.json("/photos"))["items"]
        assert await self.pictures() in (({200},) if listed else ({403}, {410}))
        assert await self.download() == (200 if listed else refusal)
        return bool(listed)

    async def has_ended(self) -> bool:
        statuses = (
            await self.browser.status("/photos"),
            await self.pictures(),
            await self.download(),
        )
        return statuses == (401, {403}, 404)


@dataclass(frozen=True)
class Site:
    operator: Caller
    cache: Caller
    photo_id: str

    async def send(self, method: str, path: str, body: Any = None) -> None:
        assert await self.operator.status(path.format(self.photo_id), method, json=body) < 300
        await self.operator.json(f"/status/{self.photo_id}?wait=45")

    async def guest(self, key: str = OPERATOR) -> Guest:
        share_id, browser = await replace(self.cache, secret=key).share(**SHOOT, view="guest")
        (photo,) = (await browser.json("/photos"))["items"]
        urls = [rendition["url"] for rendition in photo["renditions"]]
        urls.append(photo["srcset_auto"].split()[0])  # an on-demand size
        order = {"share": share_id, "photos": {"ids": [self.photo_id]}}
        link = await self.operator.json("/downloads", "POST", 201, json=order)
        guest = Guest(share_id, browser, urls, link["url"])
        for _ in range(2):  # the second time, a cache would have the pictures
            assert await guest.has_photo()
        return guest


@pytest.fixture
async def site(fleet: Fleet, tmp_path: Path) -> AsyncIterator[Site]:
    api = await fleet.start_api("api,resize,watermark,reconcile")
    port, purge_port = next(own_ports()), next(own_ports())
    varnish = running_varnish(
        tmp_path / "varnish", api_port=URL(api.url).port or 0, port=port, purge_port=purge_port
    )
    async with varnish, aiohttp.ClientSession() as http:
        operator = Caller(http, api.url, OPERATOR)
        status, photo = await operator.upload(CAT, private="true", **SHOOT)
        assert status == 202, photo
        assert (await operator.json(f"/status/{photo['id']}?wait=45"))["status"] == "done"
        yield Site(operator, Caller(http, f"http://127.0.0.1:{port}"), photo["id"])


async def test_no_cache_and_no_storage_link_outlives_access(
    site: Site, space: Space, database: Database, tmp_path: Path
) -> None:
    await _lose_and_regain_the_photo(site)
    await _cover_the_photo(site)
    await _end_shares(site, space, database, tmp_path / "keys")


async def _lose_and_regain_the_photo(site: Site) -> None:
    operator = site.operator
    guest = await site.guest()
    assert await operator.status(f"/photos/{site.photo_id}/160", allow_redirects=False) == 302
    for event, (loss, undo) in LOSSES.items():
        await site.send(*loss)
        assert not await guest.has_photo(), event
        await site.send(*undo)
        assert await guest.has_photo(), event

    hiding = await operator.start_job("hide", {"owner": "ada"})
    await operator.finished_job(hiding["id"])
    assert not await guest.has_photo()
    undoing = await operator.start_job("unhide", {"hidden_by_job": hiding["id"]})
    await operator.finished_job(undoing["id"])
    assert await guest.has_photo()

    await site.send("PATCH", "/photos/{}", {"private": True})
    assert not await guest.has_photo()
    await site.send("PATCH", "/photos/{}", {"hidden_from_guests": False})
    assert await guest.has_photo()


async def _cover_the_photo(site: Site) -> None:
    guest = await site.guest()

    async def loaded() -> set[bytes]:
        bodies = set()
        for url in guest.urls:
            async with site.cache.request("GET", url) as response:
                bodies.add(await response.read())
        return bodies

    uncovered = await loaded()
    await site.send("POST", "/photos/{}/cover", {"regions": [[0, 0, 0.5, 0.5]]})
    assert not await guest.has_photo(refusal=503)  # an edited photo needs another approval
    revision = (await site.operator.json(f"/status/{site.photo_id}"))["revision"]
    path, seen = f"/review/{site.photo_id}", {"If-Match": f'"{revision}"'}
    await site.operator.json(path, "POST", json={"verdict": "approve"}, headers=seen)
    assert await guest.has_photo()
    assert uncovered.isdisjoint(await loaded())


async def _end_shares(site: Site, space: Space, database: Database, keys: Path) -> None:
    guest = await site.guest()
    await site.send("DELETE", f"/shares/{guest.share_id}")
    assert await guest.has_ended()

    guest = await site.guest()
    expired = {"$set": {"expires_at": utc_now() - timedelta(seconds=1)}}
    await database["shares"].update_one({"_id": guest.share_id}, expired)
    assert await guest.has_ended()

    guest = await site.guest(ISSUER)
    keys.write_text(KEYS)
    await until(guest.has_ended)

    guest = await site.guest()
    await site.send("PUT", "/owners/ada", {"max_per_day": 0})
    assert await guest.has_ended()
    await site.send("PUT", "/owners/ada", {"max_per_day": None})

    guest = await site.guest()
    recovery = await run_command("recover", environment=space.environment)
    assert "shares closed" in recovery.output, recovery
    assert await guest.has_ended()

    guest = await site.guest()
    assert await site.operator.status("/owners/ada", "DELETE") == 202
    assert await site.cache.status(f"/photos?token={guest.browser.secret}") == 401
    assert await guest.pictures() <= {403, 410}
    assert await guest.download() == 404


async def test_no_cache_and_no_storage_link_outlives_a_picture(site: Site, fleet: Fleet) -> None:
    guest = await site.guest()
    await _crop_and_replace_the_photo(site, guest)
    await _let_the_gate_hold_the_photo(site, guest, fleet)
    await _blur_the_photo(site, guest)


async def _crop_and_replace_the_photo(site: Site, guest: Guest) -> None:
    assert await guest.aspect_ratios() == {1.5}
    await site.send("PATCH", "/photos/{}", {"edit": {"crop": [0, 0, 0.4, 1]}})
    assert await guest.has_photo()
    assert await guest.aspect_ratios() == {0.6}

    square_portrait = (SAMPLES / "astronaut.jpg").read_bytes()
    assert await site.operator.replace_file(site.photo_id, square_portrait) == 202
    await site.operator.json(f"/status/{site.photo_id}?wait=45")
    assert await guest.has_photo()
    assert await guest.aspect_ratios() == {1.0}


async def _let_the_gate_hold_the_photo(site: Site, guest: Guest, fleet: Fleet) -> None:
    path = f"/photos/{site.photo_id}/reprocess"
    await site.operator.json(path, "POST", 202, json={"preset": "gated"})
    assert (await guest.browser.json("/photos"))["items"] == []  # no worker can judge it yet
    assert await guest.pictures() == {403}
    assert await guest.download() == 503

    await fleet.start("detect")
    judged = await site.operator.json(f"/status/{site.photo_id}?wait=45")
    assert (judged["status"], judged["moderation"]["verdict"]) == ("done", "review")
    assert not await guest.has_photo(refusal=503)

    await site.send("POST", "/review/{}", {"verdict": "approve"})
    assert await guest.has_photo()


async def _blur_the_photo(site: Site, guest: Guest) -> None:
    *renditions, size = guest.urls
    sharp_face = _face(await guest.load(size))
    await site.send("POST", "/photos/{}/reprocess", {"preset": "blurred"})

    (photo,) = (await guest.browser.json("/photos"))["items"]
    (blurred,) = photo["renditions"]
    assert blurred["name"] == "320-watermarked-blurred"
    assert not photo.get("filename")
    assert await replace(guest, urls=renditions).pictures() == {403}
    blurred_face = _face(await guest.load(blurred["url"]))
    face = _face(await guest.load(size))
    assert np.abs(face - blurred_face).mean() < np.abs(face - sharp_face).mean()
    assert await guest.download() == 404


def _face(astronaut: bytes) -> np.ndarray:
    """Return the grey levels of the face, whatever the picture's size."""
    picture = Image.open(io.BytesIO(astronaut)).convert("L").resize((160, 160))
    return np.asarray(picture.crop((58, 26, 82, 50)), float)
