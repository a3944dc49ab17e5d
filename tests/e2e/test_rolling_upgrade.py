"""Processes of a release and of today's version share queues, database and files.

Every photo goes from one version to the other and back.
"""

import asyncio
import json
import os
import re
import subprocess
import sys
from collections.abc import Sequence
from pathlib import Path

import pytest
import yaml

from photo_pipeline.storage.mongo.client import Database
from released.pin import unpack
from released.releases import LATEST_FIRST, RELEASES
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, Space
from support.waiting import until

pytestmark = pytest.mark.usefixtures("photos_in_files")

PHOTOS = ("cat-small.jpg", "coffee-gps.jpg")
ROLES = ("api,resize,detect,notify,monitor", "api,watermark,archive,reconcile")


@pytest.fixture(scope="module")
def released(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return the source folder of a release, from the history of the repository."""
    folder = tmp_path_factory.mktemp("released")
    try:
        unpack(request.param.name, folder)
    except subprocess.CalledProcessError:
        pytest.skip("needs the repository with its history")
    return folder / "src"


@pytest.mark.parametrize("released", LATEST_FIRST, indirect=True)
@pytest.mark.parametrize(
    ("old_roles", "new_roles"),
    [
        pytest.param(*ROLES, id="new-watermark"),
        pytest.param(*ROLES[::-1], id="old-watermark", marks=pytest.mark.long),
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
    await until(lambda: asyncio.to_thread(_archived, archive, ids, outcomes=1))

    # Each API changes a photo that the other one has accepted.
    for api, other, again, deleted in ((old, new, ids[3], ids[2]), (new, old, ids[0], ids[1])):
        url = f"{api.url}/photos/{again}/reprocess"
        async with fleet.http.post(url, json={"preset": "web"}) as response:
            assert response.status == 202
        photo = await fleet.outcome(api, again)
        assert (photo["status"], photo["preset"]) == ("done", "web")
        async with fleet.http.get(picture := f"{other.url}/photos/{deleted}/320") as response:
            cached = {"If-None-Match": response.headers["ETag"]}  # a 304 needs no file
        async with fleet.http.delete(f"{api.url}/photos/{deleted}") as response:
            assert response.status == 202
        async with fleet.http.get(picture, headers=cached) as response:
            assert response.status == 410
    await until(lambda: asyncio.to_thread(_archived, archive, (ids[0], ids[3]), outcomes=2))
    for api in (old, new):
        async with fleet.http.get(f"{api.url}/dead") as response:
            assert (await response.json())["items"] == []
        assert await api.terminate() == 0
    assert await _verified(space) == len(ids) - 2


@pytest.mark.long
@pytest.mark.parametrize("released", RELEASES[:1], indirect=True, ids=["68c151b"])
async def test_downgrade_repairs_photos_whose_decision_was_withdrawn(
    fleet: Fleet, space: Space, released: Path, database: Database, tmp_path: Path
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text('[gated]\ngate = "hold"\n')
    new = await fleet.start_api("all", environment={"PHOTO_PRESETS_FILE": str(presets)})
    photo_id = await fleet.upload(new, SAMPLES / PHOTOS[0], preset="gated")
    await fleet.outcome(new, photo_id)
    for verdict in ("reject", "undecided"):
        decision = {"verdict": verdict, "by": "ada"}
        async with fleet.http.post(f"{new.url}/review/{photo_id}", json=decision) as response:
            assert response.status == 200
    await new.terminate()

    old = await fleet.start_api(source=released)
    async with fleet.http.get(f"{old.url}/status/{photo_id}") as response:
        assert response.status == 500
    page = (ROOT / "docs/operations/upgrade.md").read_text()
    (command,) = re.findall(r"db\.photos\.updateMany\((.*?),\n\);", page, flags=re.DOTALL)
    wanted, change, options = yaml.safe_load(f"[{command}]")  # which reads keys without quotes
    filters = options["arrayFilters"]
    await database.photos.update_many(wanted, change, array_filters=filters)
    assert (await fleet.status(old, photo_id))["status"] == "done"


def _archived(archive: Path, ids: Sequence[str], *, outcomes: int) -> bool:
    """Return whether the archive has so many outcomes of each photo."""
    return all(len(list(archive.glob(f"*/*/*/{i}/*/status.json"))) == outcomes for i in ids)


async def _verified(space: Space) -> int:
    """Return how many photos today's ``verify`` finds intact."""
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "photo_pipeline", "verify", "--json"),
        env={**os.environ, **space.environment, "PYTHONPATH": str(ROOT / "src")},
        stdout=asyncio.subprocess.PIPE,
    )
    output, _ = await process.communicate()
    assert process.returncode == 0, output
    return int(json.loads(output)["photos"])
