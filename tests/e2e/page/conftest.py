"""The web UI in a real browser, on real role processes."""

import pytest

from support.servers.processes import Fleet, RoleProcess


@pytest.fixture
async def api(fleet: Fleet) -> RoleProcess:
    """The whole pipeline in one process."""
    return await fleet.start_api("api,resize,watermark,detect,reconcile")
