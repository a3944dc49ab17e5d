"""Failures of subscribers share an error fingerprint if they have the same cause."""

from collections import deque
from collections.abc import Awaitable, Mapping

import pytest
from aiohttp import web

from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint, origin_of
from photo_pipeline.errors import (
    ArchiveCorruptError,
    BlobUnavailableError,
    MissingBlobError,
    PhotoPipelineError,
    WebhookFailedError,
    WebhookRefusedError,
    WebhookTimeoutError,
)
from photo_pipeline.pipeline.subscribers.notify import WebhookTarget
from photo_pipeline.pipeline.webhooks.addresses import ALL_NETWORKS
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from photo_pipeline.pipeline.webhooks.sender import Send, open_sender
from support.archived import Service
from support.fakes.blobs import FakeBlobs
from support.fakes.stores import FakeDeliveries
from support.pipeline import make_outcome
from support.webhook_receiver import receiving


async def _fingerprint(work: Awaitable[None], expected: type[PhotoPipelineError]) -> str:
    with pytest.raises(expected) as caught:
        await work
    return fingerprint("processed_images.x", expected.code, origin_of(caught.value))


async def _archive_fingerprints(monkeypatch: pytest.MonkeyPatch) -> list[str]:
    """Return the fingerprints of three different failures to archive a new photo."""
    blobs = FakeBlobs()
    service = Service(archive=FakeBlobs(), blobs=blobs)
    photo, event = await service.finish()
    good = blobs.data[photo.original]
    blobs.data[photo.original] = good[::-1]
    found = [await _fingerprint(service.subscriber()(event), ArchiveCorruptError)]
    del blobs.data[photo.original]
    found.append(await _fingerprint(service.subscriber()(event), MissingBlobError))
    blobs.data[photo.original] = good

    def unavailable() -> None:
        raise BlobUnavailableError

    monkeypatch.setattr(service.archive, "upload", unavailable)
    found.append(await _fingerprint(service.subscriber()(event), BlobUnavailableError))
    return found


async def test_each_failure_of_the_archive_has_one_fingerprint(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    found = await _archive_fingerprints(monkeypatch)
    assert len(set(found)) == 3
    assert await _archive_fingerprints(monkeypatch) == found


async def _webhook_fingerprint(url: str, send: Send, expected: type[PhotoPipelineError]) -> str:
    webhook = WebhookTarget(
        url=url, keys=(b"any",), send=send, deliveries=FakeDeliveries(), receiver=Receiver(url)
    )
    return await _fingerprint(webhook(make_outcome()), expected)


async def test_failed_webhooks_share_a_fingerprint_that_refused_ones_lack(closed_port: int) -> None:
    async def time_out(url: str, body: bytes, headers: Mapping[str, str]) -> int:
        raise WebhookTimeoutError

    closed = f"http://127.0.0.1:{closed_port}/"
    async with receiving() as server, open_sender(ALL_NETWORKS) as send:
        server.responses["/"] = deque([web.Response(status=500)])
        failed = {
            await _webhook_fingerprint(server.url, send, WebhookFailedError),
            await _webhook_fingerprint(closed, send, WebhookFailedError),
            await _webhook_fingerprint(closed, time_out, WebhookFailedError),
        }
    async with open_sender(()) as send:
        refused = await _webhook_fingerprint(closed, send, WebhookRefusedError)
    assert len(failed) == 1
    assert refused not in failed
