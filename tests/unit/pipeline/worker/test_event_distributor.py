"""Events on their way to the queues of several receivers."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

import pytest

from photo_pipeline.errors import BrokerUnavailableError, UnroutableError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.worker.events.subscriber import EventDistributor
from support.pipeline import TRACE

KEYS = {"a": "notify.a", "b": "notify.b"}


@dataclass
class Sent:
    """Records messages by routing key, unless it raises an error for that key."""

    errors: Mapping[str, Exception] = field(default_factory=dict)
    messages: dict[str, Mapping[str, Any]] = field(default_factory=dict)

    async def resend(self, body: bytes, *, key: str, **properties: Any) -> None:
        if key in self.errors:
            raise self.errors[key]
        self.messages[key] = {"body": body, **properties}


def _delivery(**headers: Any) -> Delivery:
    return Delivery(
        body=b"event",
        headers={"traceparent": TRACE, "x-death": ["of an earlier turn"], **headers},
        message_id="m",
        correlation_id="p",
        redelivered=False,
    )


async def _distribute(sent: Sent, **headers: Any) -> Settlement:
    distributor = EventDistributor(keys=KEYS, publisher=sent)
    return await distributor(_delivery(**headers))


async def test_each_receiver_gets_a_copy() -> None:
    assert await _distribute(sent := Sent()) is Settlement.ACK
    assert sent.messages["notify.a"] == {
        "body": b"event",
        "message_id": "m:a",
        "photo_id": "p",
        "headers": {"traceparent": TRACE, "x-attempt": 1, "x-receiver": "a"},
    }
    assert sent.messages.keys() == {"notify.a", "notify.b"}


async def test_a_retry_returns_to_its_receiver_with_its_attempt_and_time() -> None:
    later = {"x-attempt": 3, "x-not-before": 2_000_000_000}
    await _distribute(sent := Sent(), **{"x-receiver": "b"}, **later)
    ((key, message),) = sent.messages.items()
    assert (key, message["message_id"]) == ("notify.b", "m")
    assert later.items() <= message["headers"].items()


async def test_events_of_a_receiver_that_was_removed_go_to_the_others() -> None:
    await _distribute(sent := Sent(), **{"x-receiver": "removed"})
    assert sent.messages.keys() == {"notify.a", "notify.b"}


@pytest.mark.parametrize("error", [BrokerUnavailableError("down"), UnroutableError("no queue")])
async def test_an_event_is_kept_until_every_receiver_has_its_copy(error: Exception) -> None:
    assert await _distribute(Sent({"notify.b": error})) is Settlement.REQUEUE
