"""Purge a photo from a CDN or cache by its tag, whenever its pictures are withdrawn or replaced."""

import asyncio
import json
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

import structlog
from pydantic import SecretStr

from photo_pipeline.domain.messages import OutcomeEvent
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.status import EventType
from photo_pipeline.webhooks.receiver import Receiver
from photo_pipeline.webhooks.sender import Send, place

log = structlog.get_logger()

REPEAT_AFTER_S: Final = 10.0
"""A response that the API began before the change may reach the cache after the purge. So a purge
is repeated this long after the change. ``deploy/varnish`` stores no response that takes longer."""

_FASTLY: Final = "api.fastly.com"


@dataclass(frozen=True, slots=True, kw_only=True)
class Purge:
    """Purges the photos of events at one URL."""

    url: str
    token: SecretStr | None
    send: Send
    receiver: Receiver

    async def __call__(self, event: OutcomeEvent) -> None:
        """Purge the photo of *event* if necessary; raise the errors of ``Send``."""
        if not _outdates_pictures(event):
            return
        # At most REPEAT_AFTER_S, because the clock of the event's machine may be ahead.
        wait_s = REPEAT_AFTER_S - max(0, (utc_now() - event.at).total_seconds())
        repeat_at = asyncio.get_running_loop().time() + wait_s
        await self._purge(event)
        if wait_s > 0:
            await asyncio.sleep(repeat_at - asyncio.get_running_loop().time())
            await self._purge(event)

    async def _purge(self, event: OutcomeEvent) -> None:
        async with self.receiver.calling():
            await self.send(self.url, *self._request(event.photo_id))
        log.info("cache.purged", event_id=event.event_id, cache=place(self.url))

    def _request(self, tag: str) -> tuple[bytes, dict[str, str]]:
        """Return body and headers. Fastly and Varnish read the header, Cloudflare the body."""
        token = self.token.get_secret_value() if self.token else ""
        headers = {"Surrogate-Key": tag}
        if urlsplit(self.url).hostname == _FASTLY:
            return b"", headers | {"Fastly-Key": token}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        return json.dumps({"tags": [tag]}).encode(), headers | {"Content-Type": "application/json"}


def _outdates_pictures(event: OutcomeEvent) -> bool:
    """Return whether a cache may have pictures of the photo that the API no longer serves.

    The most frequent events need no purge, which matters because CDNs limit their number.
    """
    photo = event.photo
    if event.type is EventType.PHOTO_DONE:
        runs = sum(entry.type is EventType.PHOTO_QUEUED for entry in photo.timeline)
        return runs > 1 or (photo.moderation is not None and not photo.moderation.released)
    return event.type is not EventType.PHOTO_APPROVED
