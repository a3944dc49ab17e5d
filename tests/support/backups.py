"""A library of small photos, and a terminal that runs the commands of the backup page."""

import asyncio
import os
import shlex
import sys
import time
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.client import Client
from support.manual import blocks, page, section
from support.owners import KEYS, Caller
from support.pictures import gaussian_noise, save
from support.programs import mongodump
from support.servers.commands import NO_UNDERSTANDING, forking_functions
from support.servers.processes import Space
from support.servers.s3 import REGION, S3Server
from support.servers.template import MIN_FILE_AGE
from support.waiting import DEADLINE_S, until

PRESETS = """
[default]
detect = false
watermark = false
resize = { sizes = [160], renditions = [{ name = "size-l", longest_side = 200 }] }

[private]
serve = "signed"
detect = false
watermark = false
resize.sizes = [160]
"""
SIGNING_SECRET = "a-secret-for-signed-urls"  # noqa: S105
ROLES = "api,resize,reconcile"
NO_MIN_AGE = {MIN_FILE_AGE: "-5"}
"""Lets the commands see uploads that are less than a minute old, where files cannot be aged."""


@dataclass(frozen=True)
class Terminal:
    """Runs the commands of the manual on the storage of *space*."""

    space: Space
    folder: Path
    s3: S3Server | None

    def steps(self) -> tuple[str, str, str]:
        back_up, s3_back_up = blocks("sh", section(page("operations/backup"), "Use other tools"))
        recipe = section(page("operations/restore"), "Restore with other tools")
        restore, s3_restore, repair = blocks("sh", recipe)
        if self.s3:
            back_up = f"{back_up.splitlines()[0]}\n{s3_back_up}"
            restore = f"{restore.splitlines()[0]}\n{s3_restore}"
        return back_up, restore, repair

    async def run(self, commands: str, status: int = 0, *, within_s: float | None = None) -> str:
        variables = {**os.environ, **self.space.environment, **NO_UNDERSTANDING}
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
            variables |= NO_MIN_AGE
        else:
            for original in self.space.storage.glob("originals/**/*"):
                os.utime(original, (time.time() - 3600,) * 2)
        programs = (Path(sys.executable).parent, mongodump().parent, os.environ["PATH"])
        variables["PATH"] = ":".join(map(str, programs))
        async with forking_functions() as functions:
            shell = await asyncio.create_subprocess_exec(
                *("bash", "-euo", "pipefail", "-c", functions + commands),
                cwd=self.folder,
                env=variables,
                stdout=asyncio.subprocess.PIPE,
                stderr=asyncio.subprocess.PIPE,
            )
            output, errors = await asyncio.wait_for(shell.communicate(), within_s)
        assert shell.returncode == status, f"{commands}\n{output.decode()}{errors.decode()}"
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

    async def status(self, name: str, within_s: float = DEADLINE_S) -> dict[str, Any]:
        async def ended() -> Any:
            document = await self.api.json(f"/status/{self.ids[name]}?wait=5")
            return document["status"] not in ("queued", "processing") and document

        return await until(ended, within_s=within_s)

    async def judge(self, name: str, verdict: str | None, status: int = 200, **more: Any) -> Any:
        return await self.api.decide(self.ids[name], verdict, status, **more)

    async def report(self, name: str, status: int = 200, **body: Any) -> Any:
        return await self.api.json(f"/photos/{self.ids[name]}/reports", "POST", status, json=body)

    async def change(self, name: str, **fields: Any) -> None:
        await self.api.json(f"/photos/{self.ids[name]}", "PATCH", json=fields)
        await self.status(name)

    async def replace(self, name: str, width: int, filename: str = "photo.png") -> None:
        client = Client(self.api.url, self.api.secret)
        await client.replace(
            self.ids[name], save(gaussian_noise((width, 180), 40, width), "PNG"), name=filename
        )
        await self.status(name)

    async def remove(self, path: str) -> None:
        accepted = await self.api.json(path.format_map(self.ids), "DELETE", 202)
        if job_id := accepted.get("job") or ("action" in accepted and accepted["id"]):
            job = await self.api.finished_job(job_id)
            assert job["state"] == "done", job

    async def reprocess(self, name: str, preset: str) -> None:
        body = {"preset": preset}
        await self.api.json(f"/photos/{self.ids[name]}/reprocess", "POST", 202, json=body)
        await self.status(name)

    async def restore(self, name: str, status: int = 202) -> dict[str, Any]:
        return await self.api.json(f"/photos/{self.ids[name]}/restore", "POST", status)

    def at(self, url: str) -> Library:
        """Return the same photos in the API at *url*."""
        return replace(self, api=replace(self.api, url=url))

    async def seen_by_visitors(self) -> dict[str, tuple[int, int]]:
        """Return the status of each photo's picture for a visitor, and the photo's width."""
        visitor, seen = replace(self.api, secret=""), {}
        for name, photo_id in self.ids.items():
            document = await self.status(name)
            width = 0 if document["status"] == "deleted" else document["width"]
            seen[name] = await visitor.status(f"/photos/{photo_id}/160"), width
        return seen


@pytest.fixture(name="terminal", params=["local", pytest.param("s3", marks=pytest.mark.long)])
def terminal_for_each_storage(
    space: Space, tmp_path: Path, request: pytest.FixtureRequest
) -> Terminal:
    (tmp_path / "presets.toml").write_text(PRESETS)
    s3 = request.getfixturevalue("s3") if request.param == "s3" else None
    space = s3.space(space) if s3 else request.getfixturevalue("photos_in_files") or space
    settings = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_SIGNING_SECRETS": SIGNING_SECRET,
        "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml"),
    }
    return Terminal(replace(space, environment={**space.environment, **settings}), tmp_path, s3)
