"""The failed health checks of all processes reach Operations, ``check`` and the probes."""

import asyncio
import json
import re
from pathlib import Path

import pytest
from playwright.async_api import Page, expect

from support.owners import Caller
from support.paths import SAMPLES
from support.servers.commands import run_command
from support.servers.processes import Fleet, Space
from support.waiting import until

WITHIN_MS = 60_000


@pytest.mark.usefixtures("photos_in_files")
async def test_problems_of_other_processes_are_named(
    fleet: Fleet,
    space: Space,
    light_preset: dict[str, str],
    page: Page,
    tmp_path: Path,
    closed_port: int,
) -> None:
    space.environment["PHOTO_SUBSCRIBERS"] = "notify"
    no_postgres = {"PHOTO_SEARCH_URL": f"postgresql://photos:hush@127.0.0.1:{closed_port}/photos"}
    api, full, workers, search = await asyncio.gather(
        fleet.start_api("api,reconcile", environment=light_preset),
        fleet.start_api(environment={"PHOTO_STORAGE_RESERVE_BYTES": f"{2**60}"}),
        fleet.start("workers", environment={"PHOTO_OBJECT_MODEL": str(tmp_path / "absent.onnx")}),
        fleet.start("search", environment=no_postgres),
    )
    await fleet.outcome(api, await fleet.upload(api, SAMPLES / "cat-small.jpg"))
    await page.goto(f"{api.url}/#/operations")
    headline = page.get_by_role("heading", level=1)
    await expect(headline).to_have_text(
        "The storage is full, so uploads are refused. Search cannot use PostgreSQL. "
        "A detection model is missing. No subscriber is running for Webhooks.",
        timeout=WITHIN_MS,
    )
    await expect(page.locator(".operations header")).to_contain_text("objects (model file missing)")

    failing = {"subscribers": api, "uploads": full, "models": workers, "postgresql": search}

    async def all_are_reported() -> bool:
        queues = await Caller(fleet.http, api.url).json("/queues")
        return failing.keys() <= {each["check"] for each in queues["failed_checks"]}

    await until(all_are_reported, interval_s=0.5)
    ended = await run_command("check", "--role", "notify", "--json", environment=space.environment)
    assert ended.status == 0
    assert "hush" not in ended.output
    findings = json.loads(ended.output)["checks"]
    for check, role in failing.items():
        assert findings[f"running: {check}"]["verdict"] == "warning"
        await fleet.until_ready(role)
    async with fleet.http.get(f"{full.url}/metrics") as response:
        metrics = await response.text()
    gauges = dict(re.findall(r'photo_storage_(\w+)_bytes{storage="photos"} (.+)', metrics))
    assert 0 < float(gauges["free"]) < float(gauges["reserve"]) == 2**60

    await asyncio.gather(
        fleet.start("notify"), full.terminate(), workers.terminate(), search.terminate()
    )
    await expect(headline).to_have_text("All is well.", timeout=WITHIN_MS)
