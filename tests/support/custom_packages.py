"""Create, install and run a custom package as a page of the manual describes."""

import asyncio
import os
import re
import sys
import venv
from pathlib import Path

from support.exports import write_files
from support.paths import ROOT
from support.servers.processes import Fleet, RoleProcess

STEP = re.compile(
    r"(?:(Create|Append to)\s`([\w$]+/[^`]+)`[^`]*?)?```(?:sh|toml|python)\n(.*?)```", re.DOTALL
)
SITE = "data/site"


def _steps(page: str, heading: str) -> list[tuple[str, str, str]]:
    part = page.partition(f"\n## {heading}\n")[2].partition("\n## ")[0]
    return STEP.findall(part.partition("\n### ")[0])


class PackageReader:
    """A reader of the manual, with a folder and an installation in its ``.venv``."""

    def __init__(self, page: str, folder: Path, fleet: Fleet) -> None:
        self._page = page
        self.folder = folder
        self._fleet = fleet
        self.service: RoleProcess | None = None
        self.output = ""  # of the latest commands
        (folder / "samples").symlink_to(ROOT / "samples")
        (folder / "docs").symlink_to(ROOT / "docs")
        venv.create(folder / ".venv")
        (self._site,) = folder.glob(".venv/lib/python*/site-packages")
        ours = [path for path in sys.path if path.endswith("site-packages")]
        text = "".join(f"import site; site.addsitedir({path!r})\n" for path in ours)
        (self._site / "ours.pth").write_text(text)  # like --system-site-packages
        pip = folder / ".venv/bin/pip"
        pip.write_text(f'#!/bin/sh\nexec {folder}/.venv/bin/python -m pip "$@"\n')
        pip.chmod(0o755)

    async def follow(self, heading: str) -> None:
        for action, path, text in _steps(self._page, heading):
            if action:
                mode = "a" if action == "Append to" else "x"
                with (self.folder / path.replace("$SITE", SITE)).open(mode) as file:
                    file.write(text)
                continue
            *commands, last = text.splitlines()
            if last.endswith(("make run", "./photo-pipeline up")):
                await self._run("\n".join(commands))
                await self._start(last)
            else:
                await self._run(text)

    def add_site(self) -> None:
        """Write a site without keys."""
        files = {
            f"{SITE}/settings.env": f"PHOTO_PRESETS_FILE={self.folder / SITE}/presets.toml\n",
            f"{SITE}/presets.toml": "[default]\n",
        }
        write_files(self.folder, files)

    async def _start(self, command: str) -> None:
        """Start what ``make run`` starts, on the servers of the tests."""
        if self.service:
            assert await self.service.terminate() == 0
        settings = {
            name: str(self.folder / value) if name.endswith("_FILE") else value
            for name, value in re.findall(r"([A-Z_]+)=(\S+)", command)
        }
        if (site_settings := self.folder / SITE / "settings.env").exists():
            settings["PHOTO_SETTINGS_FILE"] = str(site_settings)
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
        # The build backend is there already, and nothing is to come from elsewhere.
        variables = {"PIP_NO_BUILD_ISOLATION": "0", "PIP_NO_INDEX": "1", "SITE": SITE}
        if self.service:
            variables |= {"PHOTO_URL": self.service.url, "PHOTO_API_KEY": ""}
            script = script.replace("http://localhost:8000", self.service.url)
        process = await asyncio.create_subprocess_exec(
            *("bash", "-euo", "pipefail", "-c", script),
            cwd=self.folder,
            env=os.environ | variables,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        out, _ = await asyncio.wait_for(process.communicate(), 90)
        assert process.returncode == 0, (script, out.decode())
        self.output = out.decode()
