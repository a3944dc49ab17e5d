"""docs/reference/extending.md, followed as typed: a package, its installation, a photo."""

import asyncio
import os
import re
import sys
import venv
from pathlib import Path

from PIL import Image, ImageStat

from support.paths import ROOT
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

PAGE = (ROOT / "docs" / "reference/extending.md").read_text()
STEP = re.compile(
    r"(?:(Create|Append to)\s`(extras/[^`]+)`[^`]*?)?```(?:sh|toml|python)\n(.*?)```", re.DOTALL
)


def _steps(heading: str) -> list[tuple[str, str, str]]:
    part = PAGE.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return STEP.findall(part.partition("\n### ")[0])


class Reader:
    """A reader of the manual, with a folder and an installation in its ``.venv``."""

    def __init__(self, folder: Path, fleet: Fleet) -> None:
        self.folder = folder
        self._fleet = fleet
        self.service: RoleProcess | None = None
        (folder / "samples").symlink_to(ROOT / "samples")
        venv.create(folder / ".venv")
        (self._site,) = folder.glob(".venv/lib/python*/site-packages")
        ours = [path for path in sys.path if path.endswith("site-packages")]
        text = "".join(f"import site; site.addsitedir({path!r})\n" for path in ours)
        (self._site / "ours.pth").write_text(text)  # like --system-site-packages
        pip = folder / ".venv/bin/pip"
        pip.write_text(f'#!/bin/sh\nexec {folder}/.venv/bin/python -m pip "$@"\n')
        pip.chmod(0o755)

    async def follow(self, heading: str) -> None:
        for action, path, text in _steps(heading):
            if action:
                with (self.folder / path).open("a" if action == "Append to" else "x") as file:
                    file.write(text)
                continue
            *commands, last = text.splitlines()
            if last.endswith("make run"):
                await self._run("\n".join(commands))
                await self._start(last)
            else:
                await self._run(text)

    async def _start(self, command: str) -> None:
        """Start what ``make run`` starts, on the servers of the tests."""
        if self.service:
            assert await self.service.terminate() == 0
        settings = dict(re.findall(r"(PHOTO_\w+)=(\S+)", command))
        settings["PHOTO_PRESETS_FILE"] = str(self.folder / settings["PHOTO_PRESETS_FILE"])
        editable = [
            line
            for file in self._site.glob("*.pth")
            for line in file.read_text().splitlines()
            if line.startswith("/")
        ]
        paths = (str(ROOT / "src"), str(self._site), *editable)
        self.service = await self._fleet.start_api(
            "api,workers,subscribers", environment={**settings, "PYTHONPATH": ":".join(paths)}
        )

    async def _run(self, script: str) -> None:
        if self.service:
            script = script.replace("http://localhost:8000", self.service.url)
        process = await asyncio.create_subprocess_exec(
            *("bash", "-euo", "pipefail", "-c", script),
            cwd=self.folder,
            # The build backend is there already, and nothing is to come from elsewhere.
            env=os.environ | {"PIP_NO_BUILD_ISOLATION": "0", "PIP_NO_INDEX": "1"},
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        out, _ = await asyncio.wait_for(process.communicate(), 90)
        assert process.returncode == 0, (script, out.decode())


async def test_a_package_adds_a_stage_and_a_subscriber(tmp_path: Path, fleet: Fleet) -> None:
    folder = tmp_path / "checkout"
    folder.mkdir()
    reader = Reader(folder, fleet)
    await reader.follow("Your own stage")
    assert reader.service is not None
    with Image.open(folder / "monochrome.webp") as image:
        assert image.size == (600, 400)
        assert ImageStat.Stat(image.convert("HSV")).mean[1] < 1  # saturation
    async with fleet.http.get(f"{reader.service.url}/photos") as response:
        (photo,) = (await response.json())["items"]
    document = await fleet.status(reader.service, photo["id"])
    order = ["resize", "monochrome", "watermark", "detect"]
    assert [stage["name"] for stage in document["stages"]] == order
    assert "monochrome" not in str(document["srcset"])

    await reader.follow("A subscriber in your package")
    await fleet.upload(reader.service, ROOT / "samples" / "coffee-gps.jpg")
    service = reader.service

    def logged() -> bool:
        return "palette.found" in service.log.read_text()

    await until(logged)
