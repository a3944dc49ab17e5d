"""Move an installation from embedded servers to others, with the commands of the manual."""

import asyncio
import os
import sys
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from types import SimpleNamespace
from typing import Any

import pytest

from support.logs import unexpected_warnings
from support.manual import blocks, page, section
from support.paths import ROOT, SAMPLES
from support.programs import mongodump
from support.servers.commands import run_command
from support.servers.processes import Fleet, Space

(BACK_UP,) = blocks("sh", section(page("operations/backup"), "Move the demo's photos"))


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


@pytest.mark.long
async def test_all_photos_and_dead_letters_move_to_other_servers(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    damaged = tmp_path / "damaged.jpg"
    damaged.write_bytes((SAMPLES / "cat-small.jpg").read_bytes()[:3000])
    site = ("site", "--url", "https://photos.example.org", "--backup", "repository")
    assert (await run_command("init", *site, folder=str(tmp_path))).status == 0
    (tmp_path / ".venv").symlink_to(sys.prefix)
    variables = {"PATH": f"{mongodump().parent}:{os.environ['PATH']}", "PYTHONPATH": f"{ROOT}/src"}
    async with _running(tmp_path, "--role all --embedded") as old:
        ids = [await fleet.upload(old, SAMPLES / "cat-small.jpg")]
        await fleet.outcomes(old, ids)
        assert unexpected_warnings(old.log) == []
        ids.append(await fleet.upload(old, damaged))
        before = await fleet.outcomes(old, ids)
        ids += [await fleet.upload(old, SAMPLES / "dandelion-16mp.jpg") for _ in range(5)]
        shell = await asyncio.create_subprocess_exec(
            *("bash", "-euo", "pipefail", "-c", BACK_UP), cwd=tmp_path, env=os.environ | variables
        )
        assert await asyncio.wait_for(shell.wait(), 120) == 0

    variables |= {**space.environment, "PHOTO_SETTINGS_FILE": f"{tmp_path}/site/settings.env"}
    restored = await run_command("recover", "--from-backup", "latest", environment=variables)
    assert restored.status == 0, restored.output + restored.errors

    new = await fleet.start_api("api,workers,reconcile")
    assert [await fleet.status(new, each["id"]) for each in before] == before
    after = await fleet.outcomes(new, ids, within_s=200)
    assert [document["status"] for document in after] == ["done", "failed"] + ["done"] * 5
    async with fleet.http.get(f"{new.url}/dead") as response:
        assert len((await response.json())["items"]) == 1
