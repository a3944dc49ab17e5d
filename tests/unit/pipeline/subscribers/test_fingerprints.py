"""Errors of subscribers keep the fingerprints that they had in release 0.1.0."""

from collections.abc import Awaitable, Mapping

import pytest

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
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from support.archived import Service
from support.fakes.blobs import FakeBlobs
from support.fakes.stores import FakeDeliveries
from support.pipeline import make_outcome


async def _fingerprint(work: Awaitable[None], expected: type[PhotoPipelineError]) -> str:
    with pytest.raises(expected) as caught:
        await work
    return fingerprint("processed_images.x", expected.code, origin_of(caught.value))


async def test_fingerprints_of_the_archive(monkeypatch: pytest.MonkeyPatch) -> None:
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
    assert found == ["71d5537cff0604fe", "1701f6e61dd4247a", "098cafc704ad01a7"]


@pytest.mark.parametrize(
    ("sent", "error", "expected"),
    [
        (WebhookFailedError, WebhookFailedError, "c8903827301f565d"),
        (WebhookTimeoutError, WebhookFailedError, "c8903827301f565d"),
        (WebhookRefusedError, WebhookRefusedError, "2c35c476ee96896a"),
    ],
)
async def test_fingerprints_of_webhooks(
    sent: type[PhotoPipelineError], error: type[PhotoPipelineError], expected: str
) -> None:
    async def send(url: str, body: bytes, headers: Mapping[str, str]) -> int:
        raise sent

    url = "https://a.example/"
    webhook = WebhookTarget(
        url=url, keys=(b"any",), send=send, deliveries=FakeDeliveries(), receiver=Receiver(url)
    )
    assert await _fingerprint(webhook(make_outcome()), error) == expected
