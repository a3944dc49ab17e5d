"""The client works with only the packages that its reference page lists."""

import asyncio
import re
import subprocess
import sys
import tomllib
from collections.abc import Iterable, Iterator
from importlib.metadata import Distribution, distribution
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from support.api import PHOTO, api_over
from support.manual import blocks, page, section
from support.paths import ROOT
from support.pipeline import World

(COMMANDS,) = blocks("sh", section(page("reference/python-client"), "Installation"))
LISTED = re.findall(r'"(.+?)"', COMMANDS)

APPLICATION = """
import asyncio, sys
sys.path += sys.argv[2:]
import photo_pipeline.testing  # the application's pytest loads this plugin
from photo_pipeline.client import Client

async def main():
    async with Client(sys.argv[1]) as client:
        uploaded = await client.upload(sys.stdin.buffer.read(), name="cat.jpg")
        await client.search()
        print((await client.status(uploaded.id)).filename)

asyncio.run(main())
"""


def with_dependencies(requirements: Iterable[str]) -> Iterator[Distribution]:
    for requirement in map(Requirement, requirements):
        if not requirement.marker or requirement.marker.evaluate():
            yield (found := distribution(requirement.name))
            yield from with_dependencies(found.requires or ())


def test_listed_versions_are_those_of_the_project() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
    assert set(LISTED) <= set(project["dependencies"])


@pytest.mark.slow
async def test_client_needs_only_the_listed_packages(aiohttp_server, tmp_path: Path) -> None:
    for package in with_dependencies([*LISTED, "pytest"]):
        for name in {file.parts[0] for file in package.files} - {"..", "__pycache__"}:
            if not (tmp_path / name).is_symlink():
                (tmp_path / name).symlink_to(package.locate_file(name))
    url = str((await aiohttp_server(api_over(World(mongodb=True)))).make_url(""))
    # -I and -S hide all installed packages.
    command = [sys.executable, "-IS", "-c", APPLICATION, url, tmp_path, ROOT / "src"]
    assert await asyncio.to_thread(subprocess.check_output, command, input=PHOTO) == b"cat.jpg\n"
