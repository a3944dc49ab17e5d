"""The subscriber ``notify``: calls, retries and errors."""

import asyncio
import time
from collections import defaultdict, deque
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any

import pytest
import structlog
from aiohttp import web

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.values.trace_context import Trace, tracing
from photo_pipeline.errors import (
    SettingsError,
    WebhookFailedError,
    WebhookGoneError,
    WebhookRefusedError,
    WebhookTimeoutError,
)
from photo_pipeline.pipeline.subscribers import Tools, load
from photo_pipeline.pipeline.subscribers.notify import WebhookTarget
from photo_pipeline.pipeline.webhooks import receiver
from photo_pipeline.pipeline.webhooks.receiver import (
    GONE_S,
    MAX_CALLS,
    MAX_FAILURES,
    MAX_TIMEOUTS,
    Receiver,
)
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.runtime.urls.signed_urls import Signer
from photo_pipeline.runtime.webhook_signing import signed_headers
from support.fakes.faults import FaultInjector, ProcessKilled
from support.fakes.stores import FakeDeliveries
from support.pipeline import TRACE, make_outcome
from support.subscribers import make_tools
from support.webhook_receiver import receiving

FIRST = "https://first.example/hook"
STATE = "congo=t61rcWkgMzE"
KEY = b"a key of sixteen"


@dataclass
class Receivers:
    """Raises the given errors first, then accepts every call."""

    failures: defaultdict[str, deque[Exception]] = field(default_factory=lambda: defaultdict(deque))
    calls: list[tuple[str, bytes, Mapping[str, str]]] = field(default_factory=list)

    async def __call__(self, url: str, body: bytes, headers: Mapping[str, str]) -> int:
        self.calls.append((url, body, headers))
        if self.failures[url]:
            raise self.failures[url].popleft()
        return 204


@pytest.fixture
def receivers() -> Receivers:
    return Receivers()


def _webhook(
    receivers: Receivers, deliveries: FakeDeliveries | None = None, **more: Any
) -> WebhookTarget:
    return WebhookTarget(
        url=FIRST,
        keys=(KEY,),
        send=receivers,
        deliveries=deliveries or FakeDeliveries(),
        receiver=Receiver(FIRST),
        **more,
    )


async def test_a_url_gets_the_event_signed(receivers: Receivers) -> None:
    event = make_outcome()
    with tracing(Trace(TRACE, STATE)):
        await _webhook(receivers)(event)
    ((url, body, headers),) = receivers.calls
    assert url == FIRST
    assert body == event.encode()
    assert OutcomeEvent.decode(body) == event
    assert headers["Content-Type"] == "application/json"
    assert (headers["traceparent"], headers["tracestate"]) == (TRACE, STATE)
    assert headers["webhook-id"] == event.event_id
    timestamp = int(headers["webhook-timestamp"])
    expected = signed_headers(KEY, webhook_id=event.event_id, timestamp=timestamp, body=body)
    assert expected.items() <= headers.items()


async def test_a_late_event_gets_new_signatures(receivers: Receivers) -> None:
    event, signer = make_outcome(), Signer(secrets=(b"a secret of pictures",))
    path = f"/photos/{event.photo_id}/640"
    srcset = {"jpeg": f"{path}?v=1&exp=1000000000&sig=00 640w"}
    late = event.model_copy(update={"photo": event.photo.model_copy(update={"srcset": srcset})})
    await _webhook(receivers, sign_again=signer.sign_again)(late)
    ((_, body, _),) = receivers.calls
    assert OutcomeEvent.decode(body).photo.srcset == {"jpeg": f"{signer.sign(path, 'v=1')} 640w"}


async def test_a_url_that_accepted_the_event_does_not_get_it_again(receivers: Receivers) -> None:
    deliveries, event = FakeDeliveries(), make_outcome()
    receivers.failures[FIRST] += [WebhookFailedError("no"), WebhookFailedError("no")]
    for _ in range(2):
        with pytest.raises(WebhookFailedError):
            await _webhook(receivers, deliveries)(event)
    for _ in range(2):
        await _webhook(receivers, deliveries)(event)
    assert len(receivers.calls) == 3
    await _webhook(receivers, deliveries)(make_outcome())
    assert len(receivers.calls) == 4


@pytest.mark.parametrize("after", [False, True])
async def test_a_crash_before_the_log_entry_repeats_at_most_one_call(
    receivers: Receivers, after: bool
) -> None:
    deliveries, event = FakeDeliveries(FaultInjector(at=1, after=after)), make_outcome()
    webhook = _webhook(receivers, deliveries)
    with pytest.raises(ProcessKilled):
        await webhook(event)
    await webhook(event)
    assert len(receivers.calls) == (1 if after else 2)


async def test_410_suspends_calls_for_an_hour(
    receivers: Receivers, monkeypatch: pytest.MonkeyPatch
) -> None:
    webhook = _webhook(receivers)
    receivers.failures[FIRST].append(WebhookGoneError("responded with 410"))
    with structlog.testing.capture_logs() as lines:
        for _ in range(3):
            with pytest.raises(WebhookGoneError, match="410"):
                await webhook(make_outcome())
    assert len(receivers.calls) == 1
    assert [line["event"] for line in lines] == ["webhook.gone"]
    later = time.monotonic() + GONE_S
    monkeypatch.setattr(receiver.time, "monotonic", lambda: later)
    await webhook(make_outcome())
    assert len(receivers.calls) == 2


async def test_hanging_receiver_is_probed_by_one_event_at_a_time(receivers: Receivers) -> None:
    may_respond = asyncio.Event()

    async def send(url: str, body: bytes, headers: Mapping[str, str]) -> int:
        status = await receivers(url, body, headers)
        await may_respond.wait()
        return status

    webhook = replace(_webhook(receivers), send=send)
    receivers.failures[FIRST] += [WebhookTimeoutError() for _ in range(MAX_TIMEOUTS)]
    for _ in range(MAX_TIMEOUTS):
        with pytest.raises(WebhookFailedError):
            await webhook(make_outcome())
    testing = asyncio.create_task(webhook(make_outcome()))
    await asyncio.sleep(0)
    for _ in range(3):
        with pytest.raises(WebhookFailedError, match="latest calls"):
            await webhook(make_outcome())
    assert len(receivers.calls) == MAX_TIMEOUTS + 1
    may_respond.set()
    await testing
    await asyncio.gather(*(webhook(make_outcome()) for _ in range(3)))
    assert len(receivers.calls) == MAX_TIMEOUTS + 4


def _tools(**environment: Any) -> Tools:
    return make_tools(read_settings(environment))


def _tools_for(*urls: str, networks: str = "127.0.0.1/32") -> Tools:
    return _tools(
        PHOTO_WEBHOOK_URLS=",".join(urls),
        PHOTO_WEBHOOK_SECRET="0123456789abcdef",  # noqa: S106
        PHOTO_WEBHOOK_ALLOWED_NETWORKS=networks,
    )


async def _fail(webhook: WebhookTarget, times: int) -> None:
    for _ in range(times):
        with pytest.raises((WebhookFailedError, WebhookRefusedError)):
            await webhook(make_outcome())


async def test_check_fails_after_five_failed_calls_in_a_row_until_one_succeeds() -> None:
    statuses = [401] * (MAX_FAILURES - 1) + [204] + [401] * MAX_FAILURES
    async with receiving() as server:
        server.responses["/hush"] = deque(
            web.Response(status=status, text="Cannot POST /hush?key=hush") for status in statuses
        )
        url = server.url.replace("//", "//hush:hush@") + "/hush?key=hush"
        tools = _tools_for(url, f"{server.url}/healthy")
        tools.health.started()
        async with load("notify").open(tools) as webhooks:
            broken, healthy = webhooks.values()
            await _fail(broken, MAX_FAILURES - 1)
            await broken(make_outcome())
            await _fail(broken, MAX_FAILURES - 1)
            assert await tools.health.report() == {"webhooks": "ok"}

            await _fail(broken, 1)
            await healthy(make_outcome())
            report = await tools.health.report()
            assert report["webhooks"].startswith(f"{server.url} returned 401 (5 failed calls")
            assert "PHOTO_WEBHOOK_SECRET" in report["webhooks"]
            assert "hush" not in report["webhooks"]
            assert tools.health.is_ready(report)

            await broken(make_outcome())
            assert await tools.health.report() == {"webhooks": "ok"}


@pytest.mark.parametrize(
    ("networks", "reason"),
    [("127.0.0.1/32", "Cannot connect"), ("", "PHOTO_WEBHOOK_ALLOWED_NETWORKS can allow it")],
)
async def test_check_counts_calls_that_reach_no_receiver(
    closed_port: int, networks: str, reason: str
) -> None:
    tools = _tools_for(f"http://127.0.0.1:{closed_port}/hush", networks=networks)
    async with load("notify").open(tools) as webhooks:
        await _fail(*webhooks.values(), MAX_FAILURES)
        failures = await tools.health.failures()
    assert reason in failures["webhooks"]
    assert "hush" not in failures["webhooks"]


async def test_check_fails_at_the_first_410() -> None:
    async with receiving() as server:
        server.responses["/hook"] = deque([web.Response(status=410)])
        tools = _tools_for(f"{server.url}/hook")
        async with load("notify").open(tools) as webhooks:
            await _fail(*webhooks.values(), 1)
            failures = await tools.health.failures()
    assert f"{server.url} returned 410" in failures["webhooks"]


async def test_without_a_url_it_logs_that_and_ignores_events() -> None:
    with structlog.testing.capture_logs() as lines:
        async with load("notify").open(_tools()) as handle:
            await handle(make_outcome())
    assert [line["event"] for line in lines] == ["webhooks.off"]


async def test_the_log_contains_no_secrets_of_urls() -> None:
    url = "https://user:password@hooks.example:8443/path?token=t"
    tools = _tools(PHOTO_WEBHOOK_URLS=f"{url},{url}", PHOTO_WEBHOOK_SECRET="0123456789abcdef")  # noqa: S106
    with structlog.testing.capture_logs() as lines:
        async with load("notify").open(tools):
            pass
    assert lines[-1]["receivers"] == ["https://hooks.example:8443"]
    assert not any(secret in str(lines) for secret in ("password", "token", "0123456789abcdef"))


@pytest.mark.parametrize(
    ("secret", "warned"), [("0123456789abcdef", True), ("whsec_MDEyMzQ1Njc4OWFiY2RlZg", False)]
)
async def test_plain_text_secret_logs_a_warning_with_a_remedy(secret: str, *, warned: bool) -> None:
    tools = _tools(PHOTO_WEBHOOK_URLS=FIRST, PHOTO_WEBHOOK_SECRET=secret)
    with structlog.testing.capture_logs() as lines:
        async with load("notify").open(tools):
            pass
    warnings = [line["remedy"] for line in lines if line["log_level"] == "warning"]
    recipe = 'PHOTO_WEBHOOK_SECRET="whsec_$(openssl rand -base64 32)"'
    assert warnings == ([recipe] if warned else [])


async def test_an_invalid_secret_is_an_error_at_start() -> None:
    tools = _tools(
        PHOTO_WEBHOOK_URLS="https://hooks.example",
        PHOTO_WEBHOOK_SECRET="whsec_not*base64!",  # noqa: S106
    )
    with pytest.raises(SettingsError, match="PHOTO_WEBHOOK_SECRET") as caught:
        async with load("notify").open(tools):
            pass
    assert "not*base64" not in str(caught.value)


def test_a_subscriber_can_set_its_own_prefetch() -> None:
    assert load("notify").prefetch == MAX_CALLS
    assert load("monitor").prefetch is None
