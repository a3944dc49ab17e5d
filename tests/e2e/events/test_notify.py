"""Webhooks from a real process: calls, retries and dead letters."""

import re
import time
from collections import deque
from collections.abc import AsyncIterator, Callable, Mapping
from email.utils import formatdate
from typing import Any

import pytest
from aiohttp import web

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.pipeline.webhooks.receiver import MAX_CALLS
from photo_pipeline.roles.subscribers import DISTRIBUTION_PREFETCH
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import read_settings
from photo_pipeline.site.check.subscribers import check_missing_setting
from support.outcome_watcher import Watcher, watching_outcomes
from support.paths import ROOT, SAMPLES
from support.pipeline import TRACE, make_outcome
from support.servers.processes import Fleet, Space
from support.waiting import until
from support.webhook_receiver import Call, Receiver

SECRET = "whsec_c2VjcmV0IG9mIDI0IHJhbmRvbSBieXRl"  # noqa: S105
ATTEMPTS = 4  # the first and one after each of the space's retry delays


@pytest.fixture
async def watcher(space: Space) -> AsyncIterator[Watcher]:
    async with watching_outcomes(space) as watcher:
        yield watcher


@pytest.fixture
def is_genuine() -> Callable[[Call], bool]:
    """Return the check for receivers, as written in docs/reference/webhooks.md."""
    part = (ROOT / "docs" / "reference/webhooks.md").read_text()
    (program,) = re.findall(r"```python\n(.*?)```", part, flags=re.DOTALL)
    names: dict[str, Any] = {}
    exec(program, names)  # noqa: S102  # our own page
    return lambda call: bool(names["is_genuine"](call.headers, call.body, SECRET))


def _to(*urls: str) -> Mapping[str, str]:
    return {
        "PHOTO_WEBHOOK_URLS": ",".join(urls),
        "PHOTO_WEBHOOK_SECRET": SECRET,
        "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
    }


def _broken(times: int) -> deque[web.Response]:
    return deque(web.Response(status=503, text="out of order") for _ in range(times))


async def _dead(watcher: Watcher) -> tuple[bytes, Mapping[str, Any]]:
    (letter,) = await until(lambda: watcher.dead("processed_images.notify"))
    return letter


async def test_an_upload_causes_one_call_with_the_documented_signature(
    fleet: Fleet, watcher: Watcher, receiver: Receiver, is_genuine: Callable[[Call], bool]
) -> None:
    api = await fleet.start_api("api,workers")
    notify = await fleet.start("notify", environment=_to(f"{receiver.url}/hook"))
    photo_id = await fleet.upload(api, SAMPLES / "cat-small.jpg")
    (call,) = await until(lambda: receiver.received("/hook"))
    (event,) = await until(watcher.events)
    assert call.body == event.encode()
    assert (event.photo_id, event.type, event.photo.status) == (photo_id, "photo.done", "done")
    assert call.headers["webhook-id"] == event.event_id
    assert call.headers["Content-Type"] == "application/json"
    assert re.fullmatch(r"00-\w{32}-\w{16}-\w\d", call.headers["traceparent"])
    assert is_genuine(call)
    assert not is_genuine(Call(call.path, call.headers, call.body + b" "))
    assert await notify.terminate() == 0
    assert SECRET not in notify.log.read_text()


async def test_an_event_is_retried_until_the_receiver_accepts_it(
    fleet: Fleet, watcher: Watcher, receiver: Receiver, is_genuine: Callable[[Call], bool]
) -> None:
    receiver.responses["/hook"] = _broken(3)
    await fleet.start("notify", environment=_to(f"{receiver.url}/hook"))
    event = make_outcome()
    await watcher.publish(event)
    calls = await until(lambda: receiver.received("/hook", ATTEMPTS))
    assert {c.body for c in calls} == {event.encode()}
    assert {c.headers["webhook-id"] for c in calls} == {event.event_id}
    assert {c.headers["traceparent"] for c in calls} == {TRACE}
    assert all(is_genuine(call) for call in calls)
    await _notify_and_wait(watcher, receiver, "/hook")
    assert len(receiver.to("/hook")) == ATTEMPTS + 1
    assert await watcher.dead("processed_images.notify") == []


async def _notify_and_wait(watcher: Watcher, receiver: Receiver, path: str) -> None:
    """Publish another event and wait for its call, so that all earlier calls have arrived."""
    event = make_outcome()
    await watcher.publish(event)

    def called() -> bool:
        return event.encode() in {call.body for call in receiver.to(path)}

    await until(called)


async def test_a_broken_url_does_not_repeat_calls_to_the_other(
    fleet: Fleet, watcher: Watcher, receiver: Receiver
) -> None:
    receiver.responses["/broken"] = _broken(ATTEMPTS)
    urls = (f"{receiver.url}/good", f"{receiver.url.replace('//', '//u:pw@')}/broken?token=t")
    notify = await fleet.start("notify", environment=_to(*urls))
    event = make_outcome()
    await watcher.publish(event)
    body, headers = await _dead(watcher)
    assert OutcomeEvent.decode(body) == event
    assert headers["x-error-code"] == "webhook_failed"
    assert headers["x-error-message"] == f"{receiver.url} returned 503: out of order"
    assert headers["x-attempt"] == ATTEMPTS
    assert headers["traceparent"] == TRACE
    assert len(receiver.to("/broken")) == ATTEMPTS
    assert len(receiver.to("/good")) == 1
    log = notify.log.read_text()
    assert "event.failed" in log
    assert not [secret for secret in ("pw@", "token", SECRET) if secret in log]


async def test_410_ends_the_calls_to_one_url_alone(
    fleet: Fleet, watcher: Watcher, receiver: Receiver
) -> None:
    receiver.responses |= {"/gone": deque([web.Response(status=410)]), "/moody": _broken(2)}
    urls = (f"{receiver.url}/gone", f"{receiver.url}/moody")
    notify = await fleet.start("notify", environment=_to(*urls))
    events = [make_outcome(), make_outcome()]
    await watcher.publish(events[0])
    await until(lambda: receiver.received("/moody", 3))
    await watcher.publish(events[1])
    await until(lambda: receiver.received("/moody", 4))
    letters: list[tuple[bytes, Mapping[str, Any]]] = []

    async def both_dead() -> bool:
        letters.extend(await watcher.dead("processed_images.notify"))
        return len(letters) == 2

    await until(both_dead)
    assert [OutcomeEvent.decode(body) for body, _ in letters] == events
    assert {headers["x-error-code"] for _, headers in letters} == {"webhook_gone"}
    assert len(receiver.to("/gone")) == 1
    assert notify.log.read_text().count("webhook.gone") == 1


@pytest.mark.parametrize("as_date", [False, True])
async def test_a_receiver_can_ask_for_a_pause(
    fleet: Fleet, watcher: Watcher, receiver: Receiver, *, as_date: bool
) -> None:
    """The other URL is retried after the usual delay."""
    urls = (f"{receiver.url}/busy", f"{receiver.url}/moody")
    await fleet.start("notify", environment=_to(*urls))
    at = time.time() + 4
    pause = formatdate(at, usegmt=True) if as_date else "4"
    busy = web.Response(status=503, headers={"Retry-After": pause})
    receiver.responses |= {"/busy": deque([busy]), "/moody": _broken(1)}
    await watcher.publish(make_outcome())
    await until(lambda: receiver.received("/busy", 2))
    assert len(receiver.to("/moody")) == 2
    assert receiver.calls[-1].path == "/busy"
    assert time.time() >= int(at)  # a date has whole seconds
    assert await watcher.dead("processed_images.notify") == []


async def test_webhooks_have_delays_of_their_own(
    fleet: Fleet, watcher: Watcher, receiver: Receiver
) -> None:
    receiver.responses["/hook"] = _broken(9)
    delays = {"PHOTO_WEBHOOK_RETRY_DELAYS_S": "0.1s, 0.3s"}
    await fleet.start("notify", environment=_to(f"{receiver.url}/hook") | delays)
    await watcher.publish(make_outcome())
    _, headers = await _dead(watcher)
    assert headers["x-attempt"] == 3
    assert len(receiver.to("/hook")) == 3


async def test_a_restart_repeats_no_call(
    fleet: Fleet, watcher: Watcher, receiver: Receiver
) -> None:
    receiver.responses["/broken"] = _broken(2)
    environment = {
        **_to(f"{receiver.url}/good", f"{receiver.url}/broken"),
        "PHOTO_WEBHOOK_RETRY_DELAYS_S": "0.2,3,0.8",
    }
    first = await fleet.start("notify", environment=environment)
    await watcher.publish(event := make_outcome())
    await until(lambda: receiver.received("/broken", 2))
    assert await first.terminate() == 0
    await fleet.start("notify", environment=environment)
    await watcher.publish(event)  # repeated, as after a lost confirm
    calls = await until(lambda: receiver.received("/broken", 3))
    assert {call.body for call in calls} == {event.encode()}
    await _notify_and_wait(watcher, receiver, "/good")
    assert len(receiver.to("/good")) == 2
    assert await watcher.dead("processed_images.notify") == []


async def test_a_receiver_that_hangs_delays_no_other_url_or_event(
    fleet: Fleet, watcher: Watcher, receiver: Receiver
) -> None:
    api = await fleet.start_api()
    await fleet.start("notify", environment=_to(f"{receiver.url}/slow", f"{receiver.url}/quick"))
    # More events than any prefetch: those for the slow receiver must not wait in the process.
    events = [make_outcome() for _ in range(2 * DISTRIBUTION_PREFETCH)]
    for event in events:
        await watcher.publish(event)
    quick = await until(lambda: receiver.received("/quick", len(events)))
    slow = await until(lambda: receiver.received("/slow", MAX_CALLS))
    assert len(slow) == MAX_CALLS, "so many at a time"
    assert not receiver.held.is_set()

    async def counted() -> bool:
        async with fleet.http.get(f"{api.url}/queues") as response:
            (notify,) = (
                s for s in (await response.json())["subscribers"] if s["subscriber"] == "notify"
            )
            return bool(notify["ready"] == len(events) - MAX_CALLS)

    await until(counted)
    receiver.held.set()
    slow = await until(lambda: receiver.received("/slow", len(events)))
    expected = {event.encode() for event in events}
    assert {call.body for call in quick} == {call.body for call in slow} == expected
    assert await watcher.dead("processed_images.notify") == []


async def test_a_private_url_is_refused_without_retries(
    fleet: Fleet, watcher: Watcher, receiver: Receiver
) -> None:
    environment = {**_to(f"{receiver.url}/hook"), "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "10.0.0.0/8"}
    await fleet.start("notify", environment=environment)
    await watcher.publish(make_outcome())
    _, headers = await _dead(watcher)
    assert headers["x-error-code"] == "webhook_refused"
    assert "127.0.0.1 is not a public address" in headers["x-error-message"]
    assert headers["x-attempt"] == 1
    assert receiver.calls == []


async def test_unconfigured_process_drops_no_events_of_the_others(
    fleet: Fleet, space: Space, watcher: Watcher, receiver: Receiver
) -> None:
    notify = await fleet.start("notify", environment=_to(f"{receiver.url}/hook"))
    await _notify_and_wait(watcher, receiver, "/hook")
    store = read_settings(space.environment).store
    finding = await check_missing_setting("notify", "PHOTO_WEBHOOK_URLS", store)
    assert finding.verdict is Severity.WARNING
    forgetful = await fleet.start("notify")
    assert await notify.terminate() == 0  # the unconfigured one gets all events meanwhile
    events = [make_outcome() for _ in range(5)]
    await watcher.publish(*events)

    def postponed() -> bool:
        return "PHOTO_WEBHOOK_URLS is not set here, but on" in forgetful.log.read_text()

    await until(postponed)
    await fleet.start("notify", environment=_to(f"{receiver.url}/hook"))

    def all_called() -> bool:
        return {event.encode() for event in events} <= {c.body for c in receiver.to("/hook")}

    await until(all_called)


async def test_without_a_url_events_are_ignored(fleet: Fleet, watcher: Watcher) -> None:
    await watcher.publish(make_outcome())
    notify = await fleet.start("notify")

    async def handled() -> bool:
        async with fleet.http.get(f"{notify.url}/metrics") as response:
            return 'result="handled",subscriber="notify"} 1.0' in await response.text()

    await until(handled)
    assert await notify.terminate() == 0
    assert "processed_images.notify" not in " ".join(await watcher.left())
    assert notify.log.read_text().count("webhooks.off") == 1
