"""The request that purges photos from a CDN or cache by their tags."""

import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

import structlog
from pydantic import SecretStr

from photo_pipeline.domain.messages.bodies import OUTCOMES, OutcomeEvent
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.status import REPORT_EVENTS, EventType
from photo_pipeline.pipeline.webhooks.receiver import Receiver
from photo_pipeline.pipeline.webhooks.sender import HttpSender, place

log = structlog.get_logger()

REPEAT_AFTER_S: Final = 10.0
"""A response that the API began before the change may reach the cache after the purge. So a purge
is repeated this long after the change. ``deploy/varnish`` stores no response that takes longer."""

MAX_TAGS: Final = 100  # in one request: Cloudflare's limit, and below Fastly's

_CLOUDFLARE: Final = "api.cloudflare.com"
_FASTLY: Final = "api.fastly.com"


@dataclass(frozen=True, slots=True, kw_only=True)
class Purge:
    """Sends purge requests to one URL."""

    url: str
    token: SecretStr | None
    send: HttpSender
    receiver: Receiver

    @property
    def default_batch(self) -> int:
        """How many ids the cache accepts in one request, unless its response states a number.

        An unknown cache gets one id at a time. Its purge handler may read only the first id, and
        still report success.
        """
        return MAX_TAGS if urlsplit(self.url).hostname in (_CLOUDFLARE, _FASTLY) else 1

    async def photos(self, photo_ids: Sequence[str]) -> int:
        """Purge these photos with one request; return how many ids the next request may have.

        Raises the errors of ``Send``.
        """
        body, headers = self._request(photo_ids)
        response = await self.send.request(self.url, body, headers)
        log.info("cache.purged", photos=len(photo_ids), cache=place(self.url))
        return min(response.purge_batch or self.default_batch, MAX_TAGS)

    def _request(self, tags: Sequence[str]) -> tuple[bytes, dict[str, str]]:
        """Return body and headers. Fastly and Varnish read the header, Cloudflare the body."""
        token = self.token.get_secret_value() if self.token else ""
        headers = {"Surrogate-Key": " ".join(tags)}
        if urlsplit(self.url).hostname == _FASTLY:
            return b"", headers | {"Fastly-Key": token}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        return json.dumps({"tags": tags}).encode(), headers | {"Content-Type": "application/json"}


def outdates_pictures(event: OutcomeEvent) -> bool:
    """Return whether a cache may have pictures of the photo that the API no longer serves.

    The end of a first run normally needs no purge. The exception is a photo that the blocklist
    holds while moderation is off, because its pictures were served during the run.
    """
    if event.type not in OUTCOMES:
        # A report or an edit that holds the photo for review schedules its purge itself.
        return event.type not in (EventType.PHOTO_APPROVED, EventType.PHOTO_EDITED, *REPORT_EVENTS)
    moderation = event.photo.moderation
    runs = sum(entry.type is EventType.PHOTO_QUEUED for entry in event.photo.timeline)
    is_held_without_gate = moderation and moderation.gate is Gate.OFF and not moderation.released
    return runs > 1 or bool(is_held_without_gate)
