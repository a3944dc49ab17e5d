"""No module imports itself, directly or through others, not even inside a function.

import-linter checks the layers. Its contract against cycles treats each subpackage as one module,
which is too strict for ``domain``.
"""

import ast
from collections.abc import Iterator
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

import photo_pipeline


def _imports(path: Path, modules: set[str]) -> Iterator[str]:
    for node in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            assert node.module, f"relative import in {path}"
            assert not node.level, f"relative import in {path}"
            for alias in node.names:
                name = f"{node.module}.{alias.name}"
                yield name if name in modules else node.module


def _find_cycle(package: Path) -> list[str]:
    """Return the modules of an import cycle in *package*; an empty list if there is none."""
    files = {}
    for path in package.rglob("*.py"):
        parts = path.relative_to(package.parent).with_suffix("").parts
        files[".".join(parts).removesuffix(".__init__")] = path
    modules = set(files)
    graph = {name: set(_imports(path, modules)) for name, path in files.items()}
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return error.args[1]
    return []


def test_source_has_no_import_cycle() -> None:
    assert _find_cycle(Path(photo_pipeline.__file__).parent) == []


@pytest.mark.parametrize("statement", ["import app.a", "from app import a", "from app.a import x"])
def test_cycle_through_function_level_import_is_found(tmp_path: Path, statement: str) -> None:
    package = tmp_path / "app"
    package.mkdir()
    (package / "a.py").write_text("import app.b")
    (package / "b.py").write_text(f"def late():\n    {statement}")
    assert set(_find_cycle(package)) == {"app.a", "app.b"}
