"""Which events purge a photo from caches, and with which requests."""

import json
from collections.abc import Mapping
from datetime import timedelta
from types import SimpleNamespace
from typing import Any

import pytest
from pydantic import SecretStr

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline.webhooks import purge
from photo_pipeline.pipeline.webhooks.purge import Purge
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from photo_pipeline.pipeline.webhooks.response import ReceiverResponse, read_response
from photo_pipeline.runtime.settings import read_settings
from support.pipeline import make_outcome

DONE = make_outcome()
BLOCKED = Moderation(gate=Gate.OFF, verdict=Verdict.BLOCKED)
HELD = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW)


def _event(kind: EventType, age_s: float = 60, **photo: Any) -> OutcomeEvent:
    at = utc_now() - timedelta(seconds=age_s)
    return DONE.model_copy(
        update={"type": kind, "at": at, "photo": DONE.photo.model_copy(update=photo)}
    )


async def _requests(event: OutcomeEvent, url: str = "http://cache.example") -> list[Any]:
    sent = []

    async def request(url: str, body: bytes, headers: Mapping[str, str]) -> ReceiverResponse:
        sent.append((body, headers))
        return ReceiverResponse(200)

    send = SimpleNamespace(request=request)
    await Purge(url=url, token=SecretStr("token"), send=send, receiver=Receiver(url))(event)
    return sent


@pytest.mark.parametrize(
    ("event", "purges"),
    [
        (_event(EventType.PHOTO_DONE), 0),
        (_event(EventType.PHOTO_APPROVED), 0),
        (_event(EventType.PHOTO_DONE, moderation=BLOCKED), 1),  # it was public until detection
        (_event(EventType.PHOTO_DONE, timeline=[*DONE.photo.timeline] * 2), 1),
        (_event(EventType.PHOTO_DONE, moderation=HELD), 0),  # it was never public
        (_event(EventType.PHOTO_FAILED), 0),
        (_event(EventType.PHOTO_FAILED, timeline=[*DONE.photo.timeline] * 2), 1),
        (_event(EventType.PHOTO_REJECTED), 1),
        (_event(EventType.PHOTO_UNDECIDED), 1),
        (_event(EventType.PHOTO_DELETED), 1),
    ],
)
async def test_only_withdrawals_and_further_runs_purge(event: OutcomeEvent, purges: int) -> None:
    assert len(await _requests(event)) == purges


async def test_a_recent_change_is_purged_twice(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(purge, "REPEAT_AFTER_S", 0.01)
    assert len(await _requests(_event(EventType.PHOTO_DELETED, age_s=-3600))) == 2


async def test_each_cdn_gets_the_request_of_its_api() -> None:
    event = _event(EventType.PHOTO_DELETED)
    assert await _requests(event, "https://api.fastly.com/service/a/purge") == [
        (b"", {"Surrogate-Key": event.photo_id, "Fastly-Key": "token"})
    ]
    cloudflare = "https://api.cloudflare.com/client/v4/zones/a/purge_cache"
    ((body, headers),) = await _requests(event, cloudflare)
    assert json.loads(body) == {"tags": [event.photo_id]}
    assert headers["Authorization"] == "Bearer token"


@pytest.mark.parametrize(
    ("url", "header", "batch"),
    [
        ("https://api.fastly.com/service/a/purge", b"", 100),
        ("https://cache.example/api.fastly.com", b"", 1),
        ("https://cache.example", b"purge-batch: 30", 30),
        ("https://cache.example", b"Purge-Batch: 5000", 100),
        ("https://cache.example", b"Purge-Batch: 0", 1),
        ("https://cache.example", b"Purge-Batch: many", 1),
    ],
)
async def test_the_host_or_the_response_sets_the_batch(url: str, header: bytes, batch: int) -> None:
    async def request(*_: object) -> ReceiverResponse | None:
        return read_response(b"HTTP/1.1 200 OK\r\n" + header + b"\r\n\r\n", ended=False)

    cache = Purge(
        url=url, token=None, send=SimpleNamespace(request=request), receiver=Receiver(url)
    )
    assert await cache.photos(["a"]) == batch


def test_a_token_of_several_lines_is_refused() -> None:
    with pytest.raises(SettingsError, match="PHOTO_PURGE_TOKEN"):
        read_settings({"PHOTO_PURGE_TOKEN": "one\ntwo"})
