"""Readiness checks of a process and its resources."""

import asyncio

import pytest

from photo_pipeline.errors import BrokerUnavailableError
from photo_pipeline.runtime.health import checks as health_checks
from photo_pipeline.runtime.health.checks import Health


async def _healthy() -> None:
    return None


async def _unhealthy() -> None:
    raise BrokerUnavailableError


async def _silent() -> None:
    await asyncio.sleep(60)


async def test_nothing_is_ready_before_every_role_has_started() -> None:
    health = Health()
    with health.watching("mongodb", _healthy):
        assert await health.report() == {"start-up": "still starting", "mongodb": "ok"}
        health.started()
        assert await health.report() == {"mongodb": "ok"}
    assert await health.report() == {}


async def test_each_resource_is_reported_with_its_reason(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(health_checks, "CHECK_TIMEOUT_S", 0.05)
    health = Health()
    health.started()
    with (
        health.watching("well", _healthy),
        health.watching("unwell", _unhealthy),
        health.watching("silent", _silent),
    ):
        assert await health.report() == {
            "well": "ok",
            "unwell": "BrokerUnavailableError",
            "silent": "no response within 0.05 s",
        }


async def test_a_reason_that_several_checks_have_is_reported_once() -> None:
    async def paused() -> None:
        raise BrokerUnavailableError("paused: the storage is unavailable")

    async def unavailable() -> None:
        raise BrokerUnavailableError("the storage is unavailable")

    health = Health()
    health.started()
    with (
        health.watching("mongodb", _healthy),
        health.watching("storage", unavailable),
        health.watching("resize consumer", paused),
        health.watching("uploads", unavailable),
        health.watching("rabbitmq", _unhealthy),
    ):
        assert await health.report() == {
            "mongodb": "ok",
            "storage": "the storage is unavailable",
            "resize consumer": "paused: see storage",
            "uploads": "see storage",
            "rabbitmq": "BrokerUnavailableError",
        }


async def test_optional_resource_does_not_affect_readiness() -> None:
    health = Health()
    health.started()
    with health.watching("uploads", _unhealthy, optional=True):
        results = await health.report()
        assert results == {"uploads": "BrokerUnavailableError"}
        assert health.is_ready(results)


async def test_the_api_is_ready_without_rabbitmq_and_other_processes_are_not() -> None:
    health = Health()
    health.started()
    with (
        health.watching("rabbitmq", _unhealthy, needs_broker=True),
        health.watching("resize consumer", _unhealthy, needs_broker=True),
        health.watching("mongodb", _healthy),
    ):
        assert not health.is_ready(await health.report())
        health.serves_api = True
        assert health.is_ready(await health.report())
        with health.watching("storage", _unhealthy):
            assert not health.is_ready(await health.report())


async def test_a_fallback_keeps_the_process_ready_and_shows_only_while_it_is_needed() -> None:
    for main, fallback, ready, checks in (
        (_healthy, _healthy, True, {"mongodb"}),
        (_healthy, _unhealthy, True, {"mongodb"}),
        (_unhealthy, _healthy, True, {"mongodb", "secondary"}),
        (_unhealthy, _unhealthy, False, {"mongodb"}),
    ):
        health = Health()
        health.started()
        health.falls_back("mongodb", "secondary", fallback)
        with health.watching("mongodb", main):
            report = await health.report()
            assert (health.is_ready(report), set(report)) == (ready, checks)


async def test_fallback_may_be_added_during_a_report() -> None:
    health = Health()

    async def start_api_meanwhile() -> None:
        health.falls_back("mongodb", "secondary", _healthy)

    with health.watching("mongodb", start_api_meanwhile):
        assert await health.report() == {"start-up": "still starting", "mongodb": "ok"}
