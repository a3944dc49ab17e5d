"""Each test belongs to one suite, and ``.ci/gate`` names tests that exist."""

import pytest

from support.paths import ROOT


@pytest.mark.parametrize("is_slow", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_only_the_slow_case_gets_the_models(request: pytest.FixtureRequest, is_slow: bool) -> None:
    assert ("models" in request.fixturenames) is is_slow


@pytest.mark.slow_variants
@pytest.mark.parametrize("row", [0, 1])
@pytest.mark.parametrize("column", [0, 1])
def test_only_the_first_variant_is_quick(request: pytest.FixtureRequest, row, column) -> None:
    assert bool(request.node.get_closest_marker("quick")) is (row == column == 0)


def test_gate_names_only_existing_tests() -> None:
    for entry in (ROOT / ".ci/gate").read_text().splitlines():
        path, _, function = entry.partition("::")
        assert path.startswith("tests/"), entry
        assert (ROOT / path).exists(), entry
        if function:
            assert f"def {function}(" in (ROOT / path).read_text(), entry
