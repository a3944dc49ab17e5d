"""Move an installation from embedded servers to others, with the commands of the manual."""

import asyncio
import os
import re
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from photo_pipeline.tools.embedded.servers import EmbeddedServers
from support.paths import ROOT, SAMPLES
from support.programs import mongodump
from support.servers.processes import Fleet, Space

PAGE = (ROOT / "docs" / "operations/backup.md").read_text()


@pytest.fixture
def space(servers: EmbeddedServers, tmp_path: Path) -> Space:
    """Return the new servers, with the database name that the embedded ones use."""
    return Space.on(servers, name="photo_pipeline", storage=tmp_path / "new" / "photos")


@asynccontextmanager
async def _running(folder: Path, options: str) -> AsyncIterator[Any]:
    """Run ``photo-pipeline`` with *options* in *folder*; yield its ``url`` and its ``log``."""
    log = folder / "service.log"
    with log.open("wb") as errors:
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "photo_pipeline", *options.split()),
            cwd=folder,
            env=os.environ | {"PYTHONPATH": str(ROOT / "src"), "PHOTO_HTTP_PORT": "0"},
            stdout=asyncio.subprocess.PIPE,
            stderr=errors,
        )
    try:
        assert process.stdout is not None
        ready = await asyncio.wait_for(process.stdout.readline(), 120)
        assert ready.startswith(b"ready"), log.read_text()
        yield SimpleNamespace(url=ready.decode().removeprefix("ready: ").strip(), log=log)
    finally:
        process.terminate()
        assert await asyncio.wait_for(process.wait(), 60) == 0


async def test_all_photos_and_dead_letters_move_to_other_servers(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    damaged = tmp_path / "damaged.jpg"
    damaged.write_bytes((SAMPLES / "cat-small.jpg").read_bytes()[:3000])
    async with _running(tmp_path, "--role all --embedded") as old:
        ids = [await fleet.upload(old, SAMPLES / "cat-small.jpg")]
        await fleet.outcomes(old, ids)
        # A healthy first start does not warn.
        assert not re.findall(r'.*"level": "(?:warning|error|critical)".*', old.log.read_text())
        ids.append(await fleet.upload(old, damaged))
        before = await fleet.outcomes(old, ids)
        ids += [await fleet.upload(old, SAMPLES / "dandelion-16mp.jpg") for _ in range(5)]

    embedded, copying = re.findall(r"^   ```sh\n(.*?)^   ```", PAGE, flags=re.DOTALL | re.MULTILINE)
    copying = copying.replace("/srv/photos", str(space.storage))
    copying = re.sub(r"mongodb://\S+", f"'{space.environment['PHOTO_MONGO_URL']}'", copying)
    space.storage.mkdir(parents=True)
    _, _, options = embedded.partition("photo-pipeline ")
    async with _running(tmp_path, options):
        shell = await asyncio.create_subprocess_exec(
            *("bash", "-euo", "pipefail", "-c", copying),
            cwd=tmp_path,
            env=os.environ | {"PATH": f"{mongodump().parent}:{os.environ['PATH']}"},
        )
        assert await asyncio.wait_for(shell.wait(), 60) == 0

    new = await fleet.start_api("api,workers,reconcile")
    assert [await fleet.status(new, each["id"]) for each in before] == before
    after = await fleet.outcomes(new, ids, within_s=200)
    assert [document["status"] for document in after] == ["done", "failed"] + ["done"] * 5
    async with fleet.http.get(f"{new.url}/dead") as response:
        assert len((await response.json())["items"]) == 1
