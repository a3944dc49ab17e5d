"""The committed bundle of the web UI matches its sources."""

import json
import shlex
from graphlib import TopologicalSorter
from pathlib import Path

import pytest

from support.node import PAGE, esbuild
from support.paths import ROOT

BUNDLE = PAGE.parent / "bundle"


@pytest.fixture(scope="module")
def built(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Run the command of ``make bundle``; return a folder with ``bundle/`` and ``meta.json``."""
    folder = tmp_path_factory.mktemp("esbuild")
    package = json.loads((ROOT / "package.json").read_text())
    _, *arguments = shlex.split(package["scripts"]["bundle"])
    esbuild(*arguments, f"--outdir={folder / 'bundle'}", f"--metafile={folder / 'meta.json'}")
    return folder


def _read_files(folder: Path) -> dict[str, bytes]:
    return {file.name: file.read_bytes() for file in folder.iterdir()}


def _read_imports(built: Path) -> dict[Path, set[Path]]:
    """Return each bundled file with the files that it imports."""
    inputs = json.loads((built / "meta.json").read_text())["inputs"]
    return {
        ROOT / path: {ROOT / each["path"] for each in source["imports"]}
        for path, source in inputs.items()
    }


def test_bundle_is_current(built: Path) -> None:
    if _read_files(BUNDLE) != _read_files(built / "bundle"):
        pytest.fail("the bundle of the web UI is outdated: run `make bundle`, and commit it")


def test_every_script_and_style_sheet_is_imported(built: Path) -> None:
    sources = {*PAGE.rglob("*.js"), *PAGE.rglob("*.css")}
    assert sources - _read_imports(built).keys() == set()


def test_modules_have_no_import_cycle(built: Path) -> None:
    """In a bundle, a constant that is read before its module has run is silently undefined."""
    order = TopologicalSorter(_read_imports(built)).static_order()  # raises CycleError
    assert PAGE / "app.js" in list(order)
