"""The rules for the source tree that import-linter, ruff and mypy do not check."""

import ast
import re
from collections import defaultdict
from collections.abc import Container, Iterator
from graphlib import CycleError, TopologicalSorter
from pathlib import Path

import pytest

import photo_pipeline
from photo_pipeline.domain.rules import verdicts

PACKAGE = Path(photo_pipeline.__file__).parent


@pytest.fixture(scope="module")
def modules():
    return _parse(PACKAGE)


def _parse(package: Path) -> dict[str, ast.Module]:
    trees = {}
    for path in package.rglob("*.py"):
        parts = path.relative_to(package.parent).with_suffix("").parts
        trees[".".join(parts).removesuffix(".__init__")] = ast.parse(path.read_bytes())
    return trees


def _imports(tree: ast.Module, modules: Container[str]) -> Iterator[str]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            assert not node.level, f"relative import: {ast.unparse(node)}"
            for alias in node.names:
                name = f"{node.module}.{alias.name}"
                yield name if name in modules else node.module


def _find_cycle(modules: dict[str, ast.Module]) -> list[str]:
    """Return the modules of an import cycle; an empty list if there is none.

    The contract of import-linter treats each subpackage as one module, which is too strict for
    ``domain``.
    """
    graph = {name: set(_imports(tree, modules)) for name, tree in modules.items()}
    try:
        TopologicalSorter(graph).prepare()
    except CycleError as error:
        return error.args[1]
    return []


@pytest.mark.slow
def test_source_has_no_import_cycle(modules) -> None:
    assert _find_cycle(modules) == []


@pytest.mark.parametrize("statement", ["import app.a", "from app import a", "from app.a import x"])
def test_cycle_through_function_level_import_is_found(tmp_path: Path, statement: str) -> None:
    package = tmp_path / "app"
    package.mkdir()
    (package / "a.py").write_text("import app.b")
    (package / "b.py").write_text(f"def late():\n    {statement}")
    assert set(_find_cycle(_parse(package))) == {"app.a", "app.b"}


def test_class_names_are_unique(modules):
    defined_in = defaultdict(list)
    for module, tree in modules.items():
        for node in tree.body:
            if isinstance(node, ast.ClassDef):
                defined_in[node.name].append(module)
    assert {name: found for name, found in defined_in.items() if len(found) > 1} == {}


def test_no_module_hides_misspelt_imports_from_mypy(modules):
    """mypy accepts any name from a module whose ``__getattr__`` it sees."""
    hiding = [
        module
        for module, tree in modules.items()
        for node in tree.body
        if getattr(node, "name", None) == "__getattr__"
        or (isinstance(node, ast.Assign) and ast.unparse(node.targets[0]) == "__getattr__")
    ]
    assert hiding == []


def test_only_the_verdict_rules_use_the_steps_of_moderation(modules) -> None:
    steps = {"awaiting", "judged", "decided", "after_detection", "after_hold", "for_review"}
    users = {
        name
        for name, tree in modules.items()
        for node in ast.walk(tree)
        if isinstance(node, ast.ImportFrom) and steps & {alias.name for alias in node.names}
    }

    assert users == {verdicts.__name__}


def test_only_migrations_name_a_release() -> None:
    """Elsewhere, a comment on a reader describes the stored data, and not who has written it."""
    # After a quote or "=", a number is a value, such as the version of a library.
    release = re.compile(
        r"(?<![\w.=\"])0\.\d+\.0\b(?!\.\d)|(?:earl(?:y|ier)|older)\s+release", re.IGNORECASE
    )
    sources = [*PACKAGE.rglob("*.py"), *PACKAGE.glob("web/page/**/*.js")]
    found = [
        f"{path.relative_to(PACKAGE)}: {mention}"
        for path in sources
        if not path.is_relative_to(PACKAGE / "migrations")
        for mention in release.findall(path.read_text())
    ]
    assert found == []
