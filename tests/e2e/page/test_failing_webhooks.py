"""A receiver that refuses every webhook is named wherever an operator looks."""

from collections import deque

import pytest
from aiohttp import web
from playwright.async_api import Page, expect

from photo_pipeline.pipeline.webhooks.receiver import MAX_FAILURES
from support.browser import DEADLINE_MS
from support.outcome_watcher import watching_outcomes
from support.owners import Caller
from support.pipeline import make_outcome
from support.servers.commands import NO_UNDERSTANDING, run_command
from support.servers.processes import Fleet, Space
from support.waiting import until
from support.webhook_receiver import Receiver


@pytest.mark.long
@pytest.mark.parametrize("roles", ["api", "all"])
async def test_check_operations_and_metrics_name_the_receiver_until_it_accepts_a_call(
    fleet: Fleet, space: Space, page: Page, receiver: Receiver, roles: str
) -> None:
    receiver.responses["/hush"] = deque(
        web.Response(status=401, text="Cannot POST /hush") for _ in range(MAX_FAILURES)
    )
    webhooks = {
        "PHOTO_WEBHOOK_URLS": receiver.url.replace("//", "//site:hush@") + "/hush?key=hush",
        "PHOTO_WEBHOOK_SECRET": "whsec_c2VjcmV0IG9mIDI0IHJhbmRvbSBieXRl",
        "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
        "PHOTO_WEBHOOK_RETRY_DELAYS_S": "3600",
    }
    in_api = webhooks if roles == "all" else {}
    api = await fleet.start_api(roles, environment=in_api)
    notify = api if in_api else await fleet.start("notify", environment=webhooks)
    reason = f"{receiver.url} returned 401 ({MAX_FAILURES} failed calls in a row)"

    async def is_reported() -> bool:
        queues = await Caller(fleet.http, api.url).json("/queues")
        return any(each["check"] == "webhooks" for each in queues["failed_checks"])

    async def has_ended() -> bool:
        return not await is_reported()

    async def metrics() -> str:
        async with fleet.http.get(f"{notify.url}/metrics") as response:
            return await response.text()

    async with watching_outcomes(space) as watcher:
        for _ in range(MAX_FAILURES):
            await watcher.publish(make_outcome())
        await until(is_reported, interval_s=0.5)

        environment = space.environment | NO_UNDERSTANDING | in_api
        ended = await run_command("check", "--brief", "--wait", "20s", environment=environment)
        assert ended.status == 0
        assert reason in ended.output
        assert "PHOTO_WEBHOOK_SECRET" in ended.output
        assert "hush" not in ended.output + ended.errors

        await page.goto(f"{api.url}/#/operations")
        header = page.locator(".operations header")
        await expect(header).to_contain_text("“webhooks” is failing", timeout=DEADLINE_MS)
        await expect(header).to_contain_text(reason)

        assert 'photo_check_failed{check="webhooks"} 1.0' in await metrics()
        await fleet.until_ready(notify)

        await watcher.publish(make_outcome())
        await until(has_ended, interval_s=0.5)
        assert 'photo_check_failed{check="webhooks"} 0.0' in await metrics()
