"""Short commands import neither the roles, nor a driver, nor the status document."""

import subprocess
import sys

import pytest

HEAVY = {"aio_pika", "pymongo", "photo_pipeline.roles", "photo_pipeline.domain.photo"}


@pytest.mark.slow
@pytest.mark.parametrize("module", ["api.access.api_keys.key_file", "site.preparation"])
def test_command_imports_nothing_heavy(module: str) -> None:
    program = f"import sys, photo_pipeline.{module}; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    assert not HEAVY.intersection(loaded)
