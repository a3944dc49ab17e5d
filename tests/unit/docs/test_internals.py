"""The pages about internals match the code."""

import re

from photo_pipeline.cli.soak.fleet import replicas
from photo_pipeline.cli.soak.plan import KINDS, make_plan
from support.manual import PACKAGE, page
from support.paths import ROOT


def test_the_files_of_the_architecture_exist() -> None:
    text = page("internals/architecture")
    names = set(re.findall(r"`((?:[\w-]+/)*(?:[\w-]+/|[\w-]+\.py))`", text))
    assert len(names) > 30
    for name in names - {"src/photo_pipeline/"}:
        root = ROOT / "tests" if name.startswith("tests/") else PACKAGE
        # Some are relative to their row's folder.
        assert any(root.rglob(name.removeprefix("tests/").rstrip("/"))), name


def test_soak_example_matches_its_seed() -> None:
    (example,) = re.findall(
        r"^(# seed 1: .*?)^#     …$", page("internals/reliability"), flags=re.DOTALL | re.MULTILINE
    )
    plan = make_plan(photos=500, kinds=KINDS, seed=1, workers=list(replicas(fused=False)))
    assert "".join(f"# {line}\n" for line in plan.lines()).startswith(example)
