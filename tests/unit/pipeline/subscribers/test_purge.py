"""Which events purge a photo from caches, and with which requests."""

import json
from collections import deque
from collections.abc import Mapping
from types import SimpleNamespace
from typing import Any

import pytest
from aiohttp import web
from pydantic import SecretStr

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import EventType
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline.webhooks.addresses import ALL_NETWORKS
from photo_pipeline.pipeline.webhooks.purge import Purge, outdates_pictures
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from photo_pipeline.pipeline.webhooks.response import ReceiverResponse
from photo_pipeline.pipeline.webhooks.sender import open_sender
from photo_pipeline.runtime.settings import read_settings
from support.pipeline import make_outcome
from support.webhook_receiver import receiving

DONE = make_outcome()
BLOCKED = Moderation(gate=Gate.OFF, verdict=Verdict.BLOCKED)
HELD = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW)


def _event(kind: EventType, **photo: Any) -> OutcomeEvent:
    return DONE.model_copy(update={"type": kind, "photo": DONE.photo.model_copy(update=photo)})


async def _requests(url: str) -> list[Any]:
    sent = []

    async def request(url: str, body: bytes, headers: Mapping[str, str]) -> ReceiverResponse:
        sent.append((body, headers))
        return ReceiverResponse(200)

    send = SimpleNamespace(request=request)
    cache = Purge(url=url, token=SecretStr("token"), send=send, receiver=Receiver(url))
    await cache.photos([DONE.photo_id])
    return sent


@pytest.mark.parametrize(
    ("event", "purges"),
    [
        (_event(EventType.PHOTO_DONE), False),
        (_event(EventType.PHOTO_APPROVED), False),
        (_event(EventType.PHOTO_DONE, moderation=BLOCKED), True),  # it was public until detection
        (_event(EventType.PHOTO_DONE, timeline=[*DONE.photo.timeline] * 2), True),
        (_event(EventType.PHOTO_DONE, moderation=HELD), False),  # it was never public
        (_event(EventType.PHOTO_FAILED), False),
        (_event(EventType.PHOTO_FAILED, timeline=[*DONE.photo.timeline] * 2), True),
        (_event(EventType.PHOTO_REJECTED), True),
        (_event(EventType.PHOTO_UNDECIDED), True),
        (_event(EventType.PHOTO_DELETED), True),
    ],
)
def test_only_withdrawals_and_further_runs_purge(event: OutcomeEvent, *, purges: bool) -> None:
    assert outdates_pictures(event) is purges


async def test_each_cdn_gets_the_request_of_its_api() -> None:
    assert await _requests("https://api.fastly.com/service/a/purge") == [
        (b"", {"Surrogate-Key": DONE.photo_id, "Fastly-Key": "token"})
    ]
    cloudflare = "https://api.cloudflare.com/client/v4/zones/a/purge_cache"
    ((body, headers),) = await _requests(cloudflare)
    assert json.loads(body) == {"tags": [DONE.photo_id]}
    assert headers["Authorization"] == "Bearer token"


@pytest.mark.parametrize(
    ("url", "batch"),
    [("https://api.fastly.com/service/a/purge", 100), ("https://cache.example/api.fastly.com", 1)],
)
async def test_the_host_sets_the_batch(url: str, batch: int) -> None:
    async def request(*_: object) -> ReceiverResponse:
        return ReceiverResponse(200)

    cache = Purge(
        url=url, token=None, send=SimpleNamespace(request=request), receiver=Receiver(url)
    )
    assert await cache.photos(["a"]) == batch


@pytest.mark.parametrize(("stated", "batch"), [("30", 30), ("5000", 100), ("0", 1), ("many", 1)])
async def test_the_response_sets_the_batch(stated: str, batch: int) -> None:
    async with receiving() as server, open_sender(ALL_NETWORKS) as send:
        server.responses["/"] = deque([web.Response(headers={"purge-batch": stated})])
        cache = Purge(url=server.url, token=None, send=send, receiver=Receiver(server.url))
        assert await cache.photos(["a"]) == batch


def test_a_token_of_several_lines_is_refused() -> None:
    with pytest.raises(SettingsError, match="PHOTO_PURGE_TOKEN"):
        read_settings({"PHOTO_PURGE_TOKEN": "one\ntwo"})
