"""A process whose models load slowly serves its API, is alive but not ready, and can be stopped."""

import os
from contextlib import suppress
from pathlib import Path

import aiohttp

from support.paths import ROOT, SAMPLES
from support.readiness import until_readiness
from support.servers.processes import Fleet
from support.waiting import until

HANG_IN_SANDBOX = """
import signal, sys
if "photo_pipeline.pipeline.worker.sandbox.child" in sys.orig_argv:
    signal.pause()
"""


async def test_process_works_and_stops_while_its_sandbox_starts(
    fleet: Fleet, tmp_path: Path
) -> None:
    (tmp_path / "sitecustomize.py").write_text(HANG_IN_SANDBOX)
    environment = {"PYTHONPATH": f"{tmp_path}{os.pathsep}{ROOT / 'src'}"}
    api = await fleet.start_api("api,resize", environment=environment, ready=False)

    async def accepts_upload() -> bool:
        with suppress(aiohttp.ClientError, AssertionError):
            return bool(await fleet.upload(api, SAMPLES / "rocket-adobe-rgb.jpg"))
        return False

    await until(accepts_upload, interval_s=0.5)
    async with fleet.http.get(f"{api.url}/healthz") as response:
        assert response.status == 200
    readiness = await until_readiness(
        fleet.http, api.url, lambda found: "start-up" in found.failures
    )
    assert readiness.status == 503

    assert await api.terminate() == 0
