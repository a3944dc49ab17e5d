"""The client works without the server's packages. tests/e2e/manual installs it from an index."""

import asyncio
import subprocess
import sys
import tomllib
from collections.abc import Iterable, Iterator
from email import message_from_bytes
from importlib.metadata import Distribution, distribution
from pathlib import Path
from zipfile import ZipFile

import pytest
from packaging.requirements import Requirement
from packaging.specifiers import SpecifierSet

from photo_pipeline import __version__
from photo_pipeline.runtime.server_packages import missing_server_packages
from support.api import PHOTO, api_over
from support.paths import ROOT
from support.pipeline import World

SERVICE = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]
CLIENT = tomllib.loads((ROOT / "deploy/client/pyproject.toml").read_text())["project"]
SYNCHRONOUS = """
import sys
from photo_pipeline.client import SyncClient

client = SyncClient(sys.argv[1])
print(client.status(client.upload(sys.stdin.buffer.read(), name="cat.jpg").id).filename)
"""


def with_dependencies(requirements: Iterable[str]) -> Iterator[Distribution]:
    for requirement in map(Requirement, requirements):
        if not requirement.marker or requirement.marker.evaluate():
            yield (found := distribution(requirement.name))
            yield from with_dependencies(found.requires or ())


def run_with_only(
    requirements: Iterable[str], folder: Path, *arguments: str
) -> subprocess.CompletedProcess[bytes]:
    """Run Python in *folder*, with this package, pytest and *requirements*; it reads a photo."""
    packages = folder / "packages"
    packages.mkdir()
    for package in with_dependencies([*requirements, "pytest"]):
        for name in {file.parts[0] for file in package.files} - {"..", "__pycache__"}:
            if not (packages / name).is_symlink():
                (packages / name).symlink_to(package.locate_file(name))
    command = [sys.executable, "-S", *arguments]  # -S hides all installed packages
    environment = {"PYTHONPATH": f"{packages}:{ROOT / 'src'}"}
    return subprocess.run(
        command, cwd=folder, env=environment, input=PHOTO, capture_output=True, check=False
    )


def test_clients_ranges_allow_the_versions_of_the_service() -> None:
    of_service = {Requirement(each).name for each in SERVICE["dependencies"]}
    for requirement in map(Requirement, CLIENT["dependencies"]):
        assert requirement.name in of_service
        assert distribution(requirement.name).version in requirement.specifier


def test_newest_versions_of_the_client_also_suit_the_extra_testing() -> None:
    def upper_limits(project: dict) -> dict[str, list[str]]:
        return {
            each.name: [limit.version for limit in each.specifier if limit.operator == "<"]
            for each in map(Requirement, project["dependencies"])
        }

    of_client = upper_limits(CLIENT)

    assert of_client == {name: upper_limits(SERVICE)[name] for name in of_client}


def test_only_the_client_installs_on_a_later_python() -> None:
    """Otherwise pip would try to compile a package of the service, and name no version."""
    pinned = (ROOT / ".python-version").read_text().strip()
    major, minor = pinned.split(".")
    versions = [f"{pinned}.8", f"{major}.{int(minor) + 1}.0"]

    assert list(SpecifierSet(SERVICE["requires-python"]).filter(versions)) == versions[:1]
    assert list(SpecifierSet(CLIENT["requires-python"]).filter(versions)) == versions


def test_whole_installation_lacks_no_server_package() -> None:
    assert missing_server_packages() is None


@pytest.mark.slow
async def test_client_needs_only_its_own_packages(aiohttp_server, tmp_path: Path) -> None:
    url = str((await aiohttp_server(api_over(World(mongodb=True)))).make_url(""))
    arguments = (CLIENT["dependencies"], tmp_path, "-c", SYNCHRONOUS, url)
    result = await asyncio.to_thread(run_with_only, *arguments)
    assert result.stdout == b"cat.jpg\n", result.stderr


@pytest.mark.slow
@pytest.mark.parametrize("others", [(), ("cyclopts", "pillow", "rich", "structlog")])
def test_command_names_the_remedy(tmp_path: Path, others: tuple[str, ...]) -> None:
    requirements = [*CLIENT["dependencies"], *others]
    result = run_with_only(requirements, tmp_path, "-m", "photo_pipeline", "demo")
    (line,) = result.stderr.decode().splitlines()
    assert result.returncode == 1
    assert "lacks the server's packages" in line
    assert 'pip install ".[detect,embedded]"' in line


@pytest.mark.slow
def test_fixture_names_the_extra(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text("def test_it(photo_pipeline): pass")
    arguments = ("-m", "pytest", "-p", "photo_pipeline.testing", "test_it.py")
    output = run_with_only(CLIENT["dependencies"], tmp_path, *arguments).stdout.decode()
    assert "photo-pipeline[testing] @ git+" in output
    assert "ModuleNotFoundError" not in output


@pytest.mark.slow
def test_both_wheels_differ_only_in_their_dependencies(tmp_path: Path) -> None:
    def build(project: Path) -> ZipFile:
        folder = tmp_path / project.name
        command = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", folder]
        subprocess.run(command, cwd=project, check=True, capture_output=True)
        return ZipFile(folder / f"photo_pipeline-{__version__}-py3-none-any.whl")

    def files(wheel: ZipFile) -> dict[str, int]:
        shared = ("photo_pipeline/", f"{info}/entry_points.txt")
        return {
            each.filename: each.CRC for each in wheel.filelist if each.filename.startswith(shared)
        }

    info = f"photo_pipeline-{__version__}.dist-info"
    with build(ROOT) as service, build(ROOT / "deploy/client") as client:
        assert files(client) == files(service)
        metadata = message_from_bytes(client.read(f"{info}/METADATA"))
    required = [Requirement(each) for each in metadata.get_all("Requires-Dist")]
    always = {each.name for each in required if not each.marker}
    for_tests = {each.name for each in required if 'extra == "testing"' in str(each.marker)}
    assert always == {
        *("aiohttp", "pydantic", "urllib3"),
        *("webcolors", "webencodings", "yarl"),
    }
    assert for_tests >= {Requirement(each).name for each in SERVICE["dependencies"]}
    assert for_tests >= {"onnxruntime", "py-rattler"}
    assert metadata["Requires-Python"] == CLIENT["requires-python"]
