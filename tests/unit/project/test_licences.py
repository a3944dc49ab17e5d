"""The package declares the licences of what it bundles."""

import tomllib

from support.paths import ROOT


def test_every_bundled_licence_file_is_declared() -> None:
    declared = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["license-files"]
    bundled = {path for name in ("LICENSE*", "NOTICE*") for path in (ROOT / "src").rglob(name)}
    assert {ROOT / name for name in declared} == {ROOT / "LICENSE", *bundled}
