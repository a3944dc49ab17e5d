"""Follow the two upgrade pages with the real code of each release, and back to the latest.

Most requests bypass the fleet's client, which expects today's fields and headers in a response.
"""

import asyncio
import io
import re
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from PIL import Image

from photo_pipeline.client import Client
from released.releases import FOLDER, LATEST_FIRST, since, source_of
from support import manual
from support.guides import UNDERSTANDING, Reader
from support.paths import SAMPLES
from support.servers.processes import Fleet, Served, Space
from support.waiting import until

pytestmark = pytest.mark.usefixtures("photos_in_files")

OLDER = manual.page("operations/upgrade-older")
VERSION_0_1 = ("68c151b", "4a95f8c")
VERSION_0_2 = "69338d9"
VERSION_0_3 = "4f10142"
VERSION_0_4 = "91d38d4"
VERSION_0_8 = "543e70e"
BEFORE_0_5 = (*VERSION_0_1, VERSION_0_2, VERSION_0_3, VERSION_0_4)
WORKERS = "resize,watermark,detect,reconcile,monitor"
CAT, COFFEE, PERSON = (SAMPLES / f"{name}.jpg" for name in ("cat-small", "coffee-gps", "astronaut"))
BROWSER = {"Accept": "image/avif,image/webp,*/*"}
PRESETS = """
[gated]
gate = "hold"

[blurred]
detect.blur_faces = ["320"]

[newer]
gate = "hold"
"""
NEWER_PARAMETERS = """
resize.metadata.keep = ["title"]
watermark.owner_logo = true
watermark.text = "Two\\nlines"
detect.rules.pets = ["a cat"]
"""


@pytest.fixture
def release(request: pytest.FixtureRequest) -> str:
    return request.param.name


@pytest.fixture
def presets(tmp_path: Path) -> Path:
    (path := tmp_path / "presets.toml").write_text(PRESETS)
    return path


@pytest.fixture
def old(release: str, presets: Path, tmp_path: Path) -> dict[str, Any]:
    """Return the arguments with which the fleet starts a process of the release."""
    environment = {"PHOTO_PRESETS_FILE": str(presets)}
    return {"source": source_of(release, tmp_path / release), "environment": environment}


@pytest.fixture
async def operator(
    fleet: Fleet, space: Space, presets: Path, tmp_path: Path
) -> AsyncIterator[Reader]:
    """Yield a terminal with the settings of the installation, which can start today's API."""
    reader = Reader(fleet, tmp_path)
    reader.variables = {**space.environment, "PHOTO_PRESETS_FILE": str(presets), **reader.variables}
    yield reader
    await reader.close()


@pytest.mark.parametrize("release", LATEST_FIRST, indirect=True)
async def test_upgrade_keeps_photos_and_adds_features(
    fleet: Fleet, space: Space, operator: Reader, old: dict[str, Any], release: str, tmp_path: Path
) -> None:
    api, workers = await asyncio.gather(fleet.start_api(**old), fleet.start(WORKERS, **old))
    ids = {
        "cat": await fleet.upload(api, CAT),
        "web": await fleet.upload(api, COFFEE, preset="web"),
        "proof": await fleet.upload(api, COFFEE, preset="print-proof"),
        "held": await fleet.upload(api, _animation(tmp_path), preset="gated"),
        "rejected": await fleet.upload(api, CAT, preset="gated"),
        "deleted": await fleet.upload(api, CAT),
    }
    if release not in VERSION_0_1:  # we no longer install the face model of earlier ones
        ids["blurred"] = await fleet.upload(api, PERSON, preset="blurred")
    photos = await fleet.outcomes(api, list(ids.values()))
    assert {photo["status"] for photo in photos} == {"done"}
    await _call(api, "POST", f"/review/{ids['rejected']}", verdict="reject", by="ada")
    await _call(api, "DELETE", f"/photos/{ids['deleted']}")
    paths = [f"/photos/{i}/{name}" for i in ids.values() for name in ("320", "original")]
    paths += [each["url"] for photo in photos for each in photo["renditions"] if each.get("url")]
    if release not in VERSION_0_1:
        paths.append(size := f"/photos/{ids['cat']}/w160")
        await _until_made(api, size)
    pictures = await _pictures(api, paths)
    assert {status for status, _ in pictures.values()} >= {200, 403, 410}

    await workers.terminate()
    await fleet.start(f"{WORKERS},search", environment=UNDERSTANDING)
    assert (await fleet.outcome(api, await fleet.upload(api, COFFEE)))["status"] == "done"
    if release not in VERSION_0_1:
        assert await _until_made(api, f"/photos/{ids['cat']}/w240.webp") == ("WEBP", 240)
    assert await _pictures(api, paths) == pictures
    listed = await _found(api, "/photos")
    await api.terminate()

    await operator.start_api(operator.variables)
    assert await _pictures(operator, paths) == pictures
    if release in VERSION_0_1:
        await operator.follow(manual.section(OLDER, "From 0.1.0"))
    if release in {*VERSION_0_1, VERSION_0_2}:
        await operator.follow(manual.section(OLDER, "From 0.2.0"))

    for path, (status, etag) in (await _pictures(operator, paths)).items():
        is_remade = "-blurred" in path or (ids["proof"] in path and release in VERSION_0_1)
        assert status == pictures[path][0], path
        assert is_remade or etag == pictures[path][1], path
    assert await _found(operator, "/photos") == listed
    assert await _found(operator, "/review") == [ids["held"]]
    counts = await operator.get("/counts")
    assert (counts["photos"]["done"], counts["dead_letters"]) == (len(listed), 0)
    await _check_newer_features(fleet, operator, ids)

    if release in {*VERSION_0_1, VERSION_0_2, VERSION_0_3}:
        commands = re.findall(r"`(photo-pipeline .*?)`", manual.section(OLDER, "From 0.3.0"))
        await operator.run("\n".join(commands))
    await operator.run("photo-pipeline verify")
    assert await _found(operator, "/photos?outdated=true") == []
    assert await _found(operator, "/review") == [ids["held"]]

    await _until_recorded(space, release, ids)


async def _until_recorded(space: Space, release: str, ids: dict[str, str]) -> None:
    """Wait until the photos have exactly the recovery records that they need."""
    takedowns = {(ids[kind], kind) for kind in ("rejected", "deleted")}
    if release not in BEFORE_0_5:  # with each takedown, these record the photo's preset
        takedowns.add((ids["rejected"], "restricted"))
    if FOLDER / release in since(VERSION_0_8):  # these also record the hold of a first run
        takedowns.add((ids["held"], "restricted"))

    def are_recorded() -> bool:
        records = {(file.name.split(".")[0], file.name.split(".")[2]) for file in space.takedowns()}
        return records == takedowns

    await until(are_recorded)


async def _check_newer_features(fleet: Fleet, api: Served, ids: dict[str, str]) -> None:
    assert (await fleet.status(api, ids["web"]))["camera"]
    cat = await fleet.status(api, ids["cat"])
    assert "cat" in {tag["name"] for tag in cat["detection"]["tags"]}
    assert ids["cat"] in await _found(api, "/photos?label=cat")
    assert await until(lambda: _found(api, "/photos?about=a cat")) == [ids["cat"]]
    assert await _until_made(api, cat["srcset_auto"].split()[0], BROWSER) == ("AVIF", 160)


@pytest.mark.long
@pytest.mark.parametrize("release", LATEST_FIRST[:1], indirect=True)
async def test_rollback_keeps_photos_that_used_new_features(
    fleet: Fleet, operator: Reader, old: dict[str, Any], presets: Path
) -> None:
    presets.write_text(PRESETS + NEWER_PARAMETERS)
    operator.variables["PHOTO_TRASH_S"] = "7d"
    workers, _ = await asyncio.gather(
        fleet.start(f"{WORKERS},search", environment=UNDERSTANDING),
        operator.start_api(operator.variables),
    )
    ids = {
        "owned": await fleet.upload(operator, COFFEE, owner="ada", title="Coffee"),
        "edited": await fleet.upload(operator, CAT),
        "newer": await fleet.upload(operator, COFFEE, preset="newer"),
        "held": await fleet.upload(operator, CAT, preset="newer"),
        "undecided": await fleet.upload(operator, CAT, preset="gated"),
        "erased": await fleet.upload(operator, CAT, owner="bob"),
        "replaced": await fleet.upload(operator, CAT),
        "restored": await fleet.upload(operator, CAT),
        "trashed": await fleet.upload(operator, CAT, caption="quokka"),
    }
    await fleet.outcomes(operator, list(ids.values()))
    await _use_newer_features(fleet, operator, ids)

    presets.write_text(PRESETS)
    await operator.start_api(operator.variables)
    await operator.run("photo-pipeline reprocess --preset newer")
    paths = [f"/photos/{i}/{name}" for i in ids.values() for name in ("320", "original")]
    pictures = await _pictures(operator, paths)
    assert [pictures[path][0] for path in paths[::2]] == [
        200,
        200,
        200,
        403,
        200,
        410,
        200,
        200,
        410,
    ]
    listed = await _found(operator, "/photos")

    # In the wrong order, today's API gets a size from old workers.
    await workers.terminate()
    await fleet.start(WORKERS, **old)
    size = f"/photos/{ids['owned']}/w256"
    assert await _until_made(operator, size, BROWSER) == ("AVIF", 256)
    await operator.close()

    api = await fleet.start_api(**old)
    assert await _pictures(api, paths) == pictures
    assert await _found(api, "/photos") == listed
    assert await _found(api, "/review") == [ids["held"]]
    assert len(await _found(api, "/jobs")) == 4
    assert await _until_made(api, f"/photos/{ids['newer']}/w160") == ("JPEG", 160)
    restored = await _call(api, "POST", f"/photos/{ids['trashed']}/restore")
    assert restored["caption"] == "quokka"
    await _call(api, "POST", f"/photos/{ids['newer']}/reprocess", preset="web")
    photos = await fleet.outcomes(api, [*listed, await fleet.upload(api, CAT)])
    assert {photo["status"] for photo in photos} == {"done"}
    assert await _found(api, "/dead") == []


async def _use_newer_features(fleet: Fleet, operator: Reader, ids: dict[str, str]) -> None:
    await _call(operator, "PATCH", f"/photos/{ids['edited']}", edit={"crop": [0, 0, 0.8, 0.8]})
    await Client(operator.url).replace(ids["replaced"], COFFEE)
    assert (await fleet.outcome(operator, ids["replaced"]))["replacement"]["status"] == "done"
    assert await _until_made(operator, f"/photos/{ids['owned']}/w160-1x1") == ("JPEG", 160)
    for verdict in ("reject", "undecided"):
        await _call(operator, "POST", f"/review/{ids['undecided']}", verdict=verdict, by="ada")
    for name in ("restored", "trashed"):
        await _call(operator, "DELETE", f"/photos/{ids[name]}")
    await _call(operator, "POST", "/jobs", action="restore", photos={"ids": [ids["restored"]]})
    await _call(operator, "DELETE", "/owners/bob")

    async def jobs_are_done() -> bool:
        return {job["state"] for job in (await operator.get("/jobs"))["items"]} == {"done"}

    await until(jobs_are_done)
    await operator.run("photo-pipeline read-metadata")


def _animation(folder: Path) -> Path:
    """Write an animation, which the gates of all earlier releases hold."""
    first, second = (Image.new("RGB", (64, 64), colour) for colour in ("navy", "teal"))
    first.save(path := folder / "animation.gif", save_all=True, append_images=[second])
    return path


async def _call(api: Served, method: str, path: str, **body: Any) -> Any:
    async with aiohttp.request(method, api.url + path, json=body or None) as response:
        assert response.ok, await response.text()
        return await response.json()


async def _found(api: Served, path: str) -> list[str]:
    return [item["id"] for item in (await _call(api, "GET", path))["items"]]


async def _pictures(api: Served, paths: list[str]) -> dict[str, tuple[int, str | None]]:
    """Return the status and the ETag of each path."""
    found = {}
    for path in paths:
        async with aiohttp.request("GET", api.url + path) as response:
            await response.read()
            found[path] = response.status, response.headers.get("ETag")
    return found


async def _picture(api: Served, path: str, headers: dict[str, str] | None) -> tuple[Any, str]:
    """Return the format and width of a picture, and its Cache-Control."""
    async with aiohttp.request("GET", api.url + path, headers=headers) as response:
        assert response.status == 200, await response.text()
        image = Image.open(io.BytesIO(await response.read()))
        return (image.format, image.width), response.headers["Cache-Control"]


async def _until_made(api: Served, path: str, headers: dict[str, str] | None = None) -> Any:
    """Request an on-demand size until it is no fallback, and return its format and width."""

    async def made() -> Any:
        picture, cache_control = await _picture(api, path, headers)
        return cache_control != "no-store" and picture

    return await until(made)
