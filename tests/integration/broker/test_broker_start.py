"""A healthy start logs no warning about RabbitMQ, but a real failure does."""

import asyncio
from collections.abc import Iterator
from typing import Any
from unittest.mock import Mock

import pytest
from aio_pika.abc import AbstractChannel
from structlog.testing import capture_logs

from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.pipeline.broker import connection
from photo_pipeline.pipeline.broker.connection import Link, open_link
from photo_pipeline.pipeline.broker.topology import Topology
from photo_pipeline.roles import reconcile
from photo_pipeline.roles.resources import open_resources
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings import Settings
from support.waiting import DEADLINE_S, until

NOTHING = Topology((), ())


@pytest.fixture
def lines() -> Iterator[list[Any]]:
    with capture_logs() as captured:
        yield captured


def _warnings(lines: list[Any]) -> list[str]:
    own = (line for line in lines if line.get("connection") == "tested")
    return [line["event"] for line in own if line["log_level"] != "debug"]


@pytest.mark.parametrize(
    ("queue", "grace_s", "warnings"),
    [
        ("not.there.yet", 3600, []),
        ("not.there.for.long", 0, ["broker.set_up_failed"]),
        ("amq.forbidden", 3600, ["broker.set_up_failed"]),
    ],
)
async def test_a_failed_first_set_up_warns_only_if_it_lasts_or_is_refused(
    settings: Settings,
    monkeypatch: pytest.MonkeyPatch,
    lines: list[Any],
    queue: str,
    grace_s: float,
    warnings: list[str],
) -> None:
    monkeypatch.setattr(connection, "START_GRACE_S", grace_s)
    monkeypatch.setattr(connection, "FIRST_PAUSE_S", 0.01)
    failures = iter(range(2))

    async def on_up(_: Link, channel: AbstractChannel) -> None:
        if next(failures, None) is not None:
            await channel.declare_queue(queue, durable=True, passive=queue.startswith("not."))

    url = settings.broker.amqp_url
    async with open_link(url, name="tested", topology=NOTHING, on_up=on_up) as link:
        await link.channel(DEADLINE_S)
    assert _warnings(lines) == warnings


async def test_reconcile_reports_an_outage_but_not_a_slow_start(
    settings: Settings, monkeypatch: pytest.MonkeyPatch, lines: list[Any], closed_port: int
) -> None:
    monkeypatch.setattr(reconcile, "LINK_TIMEOUT_S", 0)
    link = Link(f"amqp://127.0.0.1:{closed_port}/", "tested", NOTHING, None, confirms=False)

    def has_warned() -> bool:
        return _warnings(lines) == ["broker.unreachable"]

    async with open_resources(settings) as resources:
        tasks = reconcile._periodic_tasks(resources, link, Mock())
        republish = next(task.do for task in tasks if task.name == "lost messages")
        assert await republish(asyncio.Event()) == 0
        async with run_in_background(link.keep_up()):
            await until(has_warned)
            with pytest.raises(BrokerUnavailableError, match="connection refused"):
                await republish(asyncio.Event())
