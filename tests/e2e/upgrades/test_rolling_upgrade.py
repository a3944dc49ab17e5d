"""Processes of a release and of today's version share queues, database and files.

Every photo goes from one version to the other and back.
"""

import asyncio
import json
from collections.abc import Sequence
from io import BytesIO
from pathlib import Path

import aiohttp
import pytest
from PIL import Image

from photo_pipeline.client import Client
from released.releases import LATEST_FIRST, latest_first, older, since, source_of
from support.paths import SAMPLES
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import until

pytestmark = pytest.mark.usefixtures("photos_in_files")

PHOTOS = ("cat-small.jpg", "coffee-gps.jpg")
ROLES = ("api,resize,detect,notify,monitor", "api,watermark,archive,reconcile")


@pytest.fixture(scope="module")
def released(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the source folder of a release, from the history of the repository."""
    return source_of(request.param.name, tmp_path_factory.mktemp("released"))


@pytest.mark.parametrize("released", LATEST_FIRST, indirect=True)
@pytest.mark.parametrize(
    ("old_roles", "new_roles"),
    [
        pytest.param(*ROLES, id="new-watermark"),
        pytest.param(*ROLES[::-1], id="old-watermark"),
    ],
)
async def test_versions_work_side_by_side(
    fleet: Fleet, space: Space, released: Path, tmp_path: Path, old_roles: str, new_roles: str
) -> None:
    archive = tmp_path / "archive"
    environment = {"PHOTO_ARCHIVE_URL": archive.as_uri()}
    old, new = await asyncio.gather(
        fleet.start_api(old_roles, source=released, environment=environment),
        fleet.start_api(new_roles, environment=environment),
    )
    ids = [await fleet.upload(api, SAMPLES / name) for api in (old, new) for name in PHOTOS]
    for api in (old, new):
        assert [photo["status"] for photo in await fleet.outcomes(api, ids)] == ["done"] * len(ids)
    await until(lambda: _archived(archive, ids, outcomes=1))

    # Each API changes a photo that the other one has accepted.
    for api, other, again, deleted in ((old, new, ids[3], ids[2]), (new, old, ids[0], ids[1])):
        url = f"{api.url}/photos/{again}/reprocess"
        async with fleet.http.post(url, json={"preset": "web"}) as response:
            assert response.status == 202
        photo = await fleet.outcome(api, again)
        assert (photo["status"], photo["preset"]) == ("done", "web")
        picture = f"{other.url}/photos/{deleted}/320"
        async with aiohttp.request("GET", picture) as response:  # old ones lack today's headers
            cached = {"If-None-Match": response.headers["ETag"]}  # a 304 needs no file
        async with fleet.http.delete(f"{api.url}/photos/{deleted}") as response:
            assert response.status == 202
        async with aiohttp.request("GET", picture, headers=cached) as response:
            assert response.status == 410
    await until(lambda: _archived(archive, (ids[0], ids[3]), outcomes=2))
    for api in (old, new):
        async with fleet.http.get(f"{api.url}/dead") as response:
            assert (await response.json())["items"] == []
        assert await api.terminate() == 0
    assert await _verified(space) == len(ids) - 2


def _archived(archive: Path, ids: Sequence[str], *, outcomes: int) -> bool:
    """Return whether the archive has so many outcomes of each photo."""
    return all(len(list(archive.glob(f"*/*/*/{i}/*/status.json"))) == outcomes for i in ids)


async def _verified(space: Space) -> int:
    """Return how many photos today's ``verify`` finds intact."""
    environment = space.environment | NO_UNDERSTANDING
    verified = await run_command("verify", "--json", environment=environment)
    assert verified.status == 0, verified
    return int(json.loads(verified.output)["photos"])


@pytest.mark.parametrize("released", latest_first(since("91d38d4")), indirect=True)
async def test_versions_replace_a_photo_together(fleet: Fleet, released: Path) -> None:
    new, old = await asyncio.gather(
        fleet.start_api("api,resize"), fleet.start_api("api,watermark,detect", source=released)
    )
    photo_id = await fleet.upload(new, SAMPLES / PHOTOS[0])
    await fleet.outcome(new, photo_id)
    for api, other, name in ((new, old, PHOTOS[1]), (old, new, PHOTOS[0])):
        file = SAMPLES / name
        await Client(api.url).replace(photo_id, file)
        photo = await Client(other.url).wait(photo_id)
        assert photo.replacement.status == "done"
        assert await Client(other.url).picture(photo_id, "original") == file.read_bytes()


@pytest.mark.parametrize("released", older("91d38d4"), indirect=True)
async def test_crops_are_corrected_and_an_older_api_still_gets_its_own(
    fleet: Fleet, released: Path, tmp_path: Path
) -> None:
    old_workers, old, new = await asyncio.gather(
        fleet.start("resize,watermark,detect", source=released),
        fleet.start_api("api", source=released),
        fleet.start_api("api"),
    )

    async def centre(api: RoleProcess, name: str) -> float:
        """Return how far down the crop *name* shows the product."""
        while True:  # a busy machine may need longer than the API waits
            async with fleet.http.get(f"{api.url}/photos/{photo_id}/{name}.png") as response:
                if response.status != 503 and "no-store" not in response.headers["Cache-Control"]:
                    crop = Image.open(BytesIO(await response.read())).convert("L")
                    break
        _, top, _, bottom = crop.point(lambda level: 255 * (level < 128)).getbbox() or ()
        return (top + bottom) / 2 / crop.height

    product = Image.new("RGB", (900, 1200), "white")
    shading = Image.radial_gradient("L").resize((400, 400)).point(lambda level: level // 3)
    product.paste(shading, (250, 400))
    product.save(path := tmp_path / "product.jpg", quality=90)
    photo_id = await fleet.upload(old, path)
    version = (await fleet.outcome(old, photo_id))["picture_version"]
    stored_centre = await centre(old, "w480-4x3")
    assert await old_workers.terminate() == 0

    await fleet.start("resize")
    assert await centre(new, "w480-4x3") == pytest.approx(0.5, abs=0.03)
    assert await centre(old, "w480-4x3") == stored_centre
    assert await centre(old, "w384-4x3") == pytest.approx(0.5, abs=0.03)
    async with fleet.http.get(f"{new.url}/photos/{photo_id}/320?v={version}") as response:
        assert "immutable" in response.headers["Cache-Control"]


# Not the two builds of 0.1.0, which need the upgrade page's rollback step for photo.edited.
@pytest.mark.parametrize("released", older("69338d9", "4f10142"), indirect=True)
async def test_released_processes_serve_a_replaced_photo_but_replace_none(
    fleet: Fleet, released: Path
) -> None:
    new, old = await asyncio.gather(
        fleet.start_api("api,resize"), fleet.start_api("api,watermark,detect", source=released)
    )
    client, file = Client(new.url), SAMPLES / PHOTOS[1]
    before = await client.wait(await fleet.upload(new, SAMPLES / PHOTOS[0]))
    await client.replace(before.id, file)
    kept = await client.wait(before.id)
    assert (kept.renditions, kept.replacement.status) == (before.renditions, "failed")
    assert await old.terminate() == 0

    await fleet.start("watermark,detect")
    await client.replace(before.id, file)
    assert (await client.wait(before.id)).replacement.status == "done"
    old = await fleet.start_api(source=released)
    assert await Client(old.url).picture(before.id, "original") == file.read_bytes()
