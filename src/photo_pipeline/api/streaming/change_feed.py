"""Give clients every change of every photo, in order and without gaps.

A hint is a RabbitMQ message that announces a change; it may be lost. One task per process merges
hints into a complete sequence for each photo. It reads the status document when a revision is
missing, and regularly sweeps MongoDB for changes whose hint was lost. While all clients have
tokens, it reads only their owners' photos. Each client has a bounded inbox. A client that does not
keep up is disconnected, and can resume.
"""

import asyncio
from collections.abc import AsyncIterator, Iterator, Sequence
from contextlib import asynccontextmanager, contextmanager, suppress
from datetime import datetime, timedelta
from itertools import batched
from typing import Final

import structlog
from cachetools import FIFOCache

from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.domain.messages.bodies import StatusEvent, status_events
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.errors import RetryableError
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.storage.mongo.photos import MongoPhotos

log = structlog.get_logger()

SWEEP_INTERVAL_S: Final = 3.0  # longest delay of a change whose hint was lost
RETRY_DELAY_S: Final = 1.0  # before the next try when MongoDB is unavailable
OVERLAP: Final = timedelta(seconds=10)
"""Each sweep overlaps the previous one by this much. The clocks of workers may differ, and a change
becomes visible only some time after its timestamp."""

_MAX_BATCH: Final = 50  # status documents in one read; more would delay other tasks
_MAX_HINTS: Final = 10_000  # further hints are dropped; a sweep then finds their changes
_MAX_CACHED: Final = 100_000  # photos whose delivered revision is remembered

_INBOX_SIZE: Final = 30_000  # changes that wait during a replay: a minute at 60 photos a second
_SHORT_BACKLOG: Final = 1000  # every client may be this many changes behind
_MAX_LONG_BACKLOGS: Final = 200_000
"""The limit for the sum of all longer backlogs. A change takes about 1 kB, but the inboxes of one
owner, and those without an owner, share their changes."""

type Inbox = asyncio.Queue[StatusEvent]
"""The changes that wait for one client. It is shut down when it overflows."""


class ClientTooSlow(Exception):  # noqa: N818  # not an error: the client resumes
    """The client has not kept up with the changes."""


class ChangeFeed:
    """Merges the hints given to *offer*, and delivers complete sequences to all clients."""

    def __init__(self, photos: MongoPhotos) -> None:
        self._photos = photos
        self._hints: asyncio.Queue[StatusEvent] = asyncio.Queue(_MAX_HINTS)
        # The inboxes by the token's owner, where None sees all, each with the time of subscription.
        self._inboxes: dict[str | None, dict[Inbox, datetime]] = {}
        self._lagging: dict[Inbox, str | None] = {}  # the inboxes with a long backlog, with owner
        self._delivered: FIFOCache[str, int] = FIFOCache(_MAX_CACHED)  # revision by photo id
        self._complete_until = utc_now()  # all changes in MongoDB by then have been delivered

    @contextmanager
    def subscribe(self) -> Iterator[Inbox]:
        """Yield the inbox of a new client. A client with a token gets only its owner's changes.

        The inbox may also get changes from up to OVERLAP ago, which the client's snapshot covers.
        """
        if not self._inboxes:  # without clients nothing was delivered, so start afresh
            self._delivered.clear()
            self._complete_until = utc_now()
        inbox: Inbox = asyncio.Queue()  # ``_drop_slow_clients`` limits its size
        owner = current_owner()
        self._inboxes.setdefault(owner, {})[inbox] = utc_now()
        try:
            yield inbox
        finally:
            self._remove(inbox, owner)

    def has_client_for(self, owner: str | None) -> bool:
        """Return whether a client gets the changes of the photos of *owner*."""
        return None in self._inboxes or owner in self._inboxes

    def offer(self, hint: StatusEvent) -> None:
        if self.has_client_for(hint.owner):
            with suppress(asyncio.QueueFull):
                self._hints.put_nowait(hint)

    async def run(self) -> None:
        """Deliver changes until cancelled.

        After any failure, sweep before delivering anything else. Otherwise a client might get a
        recent change while it still lacks a much older one. If it then resumed from the time of the
        recent change, it would never get the older change.
        """
        while True:
            try:
                await self._sweep()
                await self._merge_hints()
            except RetryableError as error:
                log.warning("hub.interrupted", code=error.code, error=error.message)
                await asyncio.sleep(RETRY_DELAY_S)
            except Exception as error:
                # Nothing awaits this task. If it ended, all streams would fall silent.
                log.exception("hub.failed", error=str(error))
                await asyncio.sleep(RETRY_DELAY_S)

    async def _merge_hints(self) -> None:
        """Deliver the changes that hints announce, until the next sweep is due."""
        loop = asyncio.get_running_loop()
        sweep_at = loop.time() + SWEEP_INTERVAL_S
        with suppress(TimeoutError):
            while loop.time() < sweep_at:
                async with asyncio.timeout_at(sweep_at):
                    hint = await self._hints.get()
                await self._merge(hint)
                # Let clients empty their inboxes, however many hints are waiting.
                await asyncio.sleep(0)

    async def _merge(self, hint: StatusEvent) -> None:
        if not self.has_client_for(hint.owner):
            return
        delivered_revision = self._delivered.get(hint.photo_id)  # None if unknown
        if delivered_revision is None and hint.revision == 1:  # a new photo has no earlier change
            delivered_revision = 0
        if delivered_revision is not None and hint.revision <= delivered_revision:
            return
        if delivered_revision is not None and hint.revision == delivered_revision + 1:
            self._deliver([hint], hint.revision)
        else:
            # Earlier changes may be missing, so read them from the status document.
            await self._catch_up([hint.photo_id], hint.revision)

    async def _sweep(self) -> None:
        """Deliver recent changes whose hint did not arrive."""
        if not self._inboxes:
            return
        started = utc_now()
        since = self._complete_until - OVERLAP
        owners = None if None in self._inboxes else tuple(filter(None, self._inboxes))
        photo_ids = [
            photo_id
            async for photo_id, revision in self._photos.revisions_since(since, owners=owners)
            if self._delivered.get(photo_id, 0) < revision
        ]
        for batch in batched(photo_ids, _MAX_BATCH):
            await self._catch_up(batch)
        self._complete_until = started

    async def _catch_up(self, photo_ids: Sequence[str], hinted_revision: int | None = None) -> None:
        """Read the status documents, and deliver the changes after the delivered revisions."""
        photos = await self._photos.get_all(photo_ids)
        # Keep the order of the changes, because a client resumes from the latest that it has seen.
        for photo in sorted(photos, key=lambda photo: photo_ids.index(photo.id)):
            delivered_revision = self._delivered_revision(photo, hinted_revision)
            self._deliver(status_events(photo, delivered_revision), hinted_revision)
            self._remember(photo.id, photo.revision)

    def _delivered_revision(self, photo: Photo, hinted_revision: int | None) -> int:
        """Return the last revision of *photo* that clients have, or do not need.

        If the feed does not remember the photo, all changes before the last complete sweep count as
        delivered. The *hinted_revision* and later revisions always count as undelivered.
        """
        delivered_revision = self._delivered.get(photo.id)
        if delivered_revision is not None:
            return delivered_revision
        since = self._complete_until - OVERLAP
        # The first entry of the timeline is revision 1.
        recent = (revision for revision, entry in enumerate(photo.timeline, 1) if entry.at >= since)
        first_needed = next(recent, photo.revision + 1)  # without a recent change, none is needed
        if hinted_revision is not None:
            first_needed = min(first_needed, hinted_revision)
        return first_needed - 1

    def _deliver(self, changes: list[StatusEvent], hinted_revision: int | None = None) -> None:
        """Put *changes* into the inboxes, except those that are old for a client.

        A photo's delivered revision falls behind while no client follows that photo, so *changes*
        can reach far back. Only a change with a hint is new whatever its time, because a worker may
        have needed long to store it.
        """
        for change in changes:
            self._remember(change.photo_id, change.revision)
            is_hinted = hinted_revision is not None and change.revision >= hinted_revision
            visible_by = change.at + OVERLAP
            for owner in {None, change.owner}:  # clients without a token, and the photo's owner
                for inbox, subscribed_at in self._inboxes.get(owner, {}).items():
                    if visible_by < subscribed_at and not is_hinted:
                        continue
                    inbox.put_nowait(change)
                    if inbox.qsize() > _SHORT_BACKLOG:
                        self._lagging[inbox] = owner
        if self._lagging:
            self._drop_slow_clients()

    def _drop_slow_clients(self) -> None:
        """End the streams with the longest backlogs, until the others are within the limits."""
        total = 0
        for inbox in sorted(self._lagging, key=asyncio.Queue.qsize):
            backlog = inbox.qsize()
            if backlog <= _SHORT_BACKLOG:
                del self._lagging[inbox]
                continue
            total += backlog
            if backlog > _INBOX_SIZE or total > _MAX_LONG_BACKLOGS:
                self._remove(inbox, self._lagging[inbox])
                inbox.shutdown(immediate=True)  # frees the memory; the client resumes with a replay

    def _remove(self, inbox: Inbox, owner: str | None) -> None:
        self._lagging.pop(inbox, None)
        inboxes = self._inboxes.get(owner, {})
        inboxes.pop(inbox, None)
        if not inboxes:
            self._inboxes.pop(owner, None)

    def _remember(self, photo_id: str, revision: int) -> None:
        self._delivered[photo_id] = max(revision, self._delivered.get(photo_id, 0))


@asynccontextmanager
async def running_change_feed(photos: MongoPhotos) -> AsyncIterator[ChangeFeed]:
    feed = ChangeFeed(photos)
    async with run_in_background(feed.run()):
        yield feed
