"""Keep a process that lacks a subscriber's setting from dropping events.

Without PHOTO_WEBHOOK_URLS, for example, ``notify`` ignores its events. If the setting is forgotten
on one of several machines, that machine would take events from the others and drop them.
"""

from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import Final

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import MissingSettingError
from photo_pipeline.pipeline.subscribers import Handle
from photo_pipeline.storage.mongo.installation.state import MongoSubscriberUses, SubscriberUse

REMEMBERED: Final = timedelta(minutes=10)
"""How long events are kept for a process that has the setting, after it was last seen. Once the
setting is removed everywhere, events are dropped after this time."""
POLL_INTERVAL: Final = timedelta(seconds=5)


@dataclass(slots=True, kw_only=True)
class HandleWithoutSetting:
    """Pass events to *handle*, which ignores them, unless another process has the *setting*."""

    subscriber: str
    setting: str
    uses: MongoSubscriberUses
    handle: Handle
    _started_at: datetime = field(default_factory=utc_now)
    _asked_at: datetime | None = None
    _last: SubscriberUse | None = None  # the latest heartbeat of a process that has the setting

    async def __call__(self, event: OutcomeEvent) -> None:
        """Handle *event*; raise MissingSettingError to leave it to the other process."""
        now = utc_now()
        if self._asked_at is None or now - self._asked_at > POLL_INTERVAL:
            self._last = await self.uses.last(self.subscriber)
            self._asked_at = now
        # Count from our own start too: after a full restart, the other process may start later.
        if self._last and now - max(self._last.at, self._started_at) < REMEMBERED:
            raise MissingSettingError(f"{self.setting} is not set here, but on {self._last.host}")
        await self.handle(event)
