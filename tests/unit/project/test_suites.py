"""Only the tests of ``make test-system`` and ``make test-long`` get the large models."""

import pytest


@pytest.mark.parametrize("is_slow", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_only_the_slow_case_gets_the_models(request: pytest.FixtureRequest, is_slow: bool) -> None:
    assert ("models" in request.fixturenames) is is_slow
