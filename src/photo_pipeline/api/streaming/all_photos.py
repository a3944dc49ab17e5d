"""Stream the changes of all photos to one client, after a snapshot or a replay."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import Final

from photo_pipeline.api.access.end_users.owner_scope import shown
from photo_pipeline.api.http.opening_queue import release_permit
from photo_pipeline.api.streaming.change_feed import OVERLAP, SWEEP_INTERVAL_S, ClientTooSlow, Inbox
from photo_pipeline.api.streaming.frames import Frame, SnapshotOfAll, change_frame
from photo_pipeline.api.streaming.summaries import RecentSummaries
from photo_pipeline.domain.messages.bodies import StatusEvent, status_events
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.domain.views.summary import summary
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.runtime.text.user_input import clean, parse_boolean
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl
from photo_pipeline.storage.photos import ScopedPhotos, Selection

MAX_REPLAY: Final = timedelta(hours=1)
RESUME_OVERLAP: Final = OVERLAP + 2 * timedelta(seconds=SWEEP_INTERVAL_S)
"""A replay starts this long before the newest change that a client has seen. The client may have
missed an older change: if RabbitMQ loses a change, only the next sweep of MongoDB finds it."""

SNAPSHOT_PHOTOS: Final = 50
_MAX_BATCH: Final = 50  # changes turned into frames in one step; more would delay other tasks


@dataclass(frozen=True, slots=True)
class FirstFrame:
    """The frame of a snapshot, and the revisions of its photos and of all recently changed ones."""

    frame: Frame
    revisions: dict[str, int]


def read_since(text: str | None) -> datetime | None:
    """Parse the time (RFC 3339) from which a client resumes; None means a snapshot.

    A time more than MAX_REPLAY ago also gives a snapshot instead of an error, because a browser
    cannot see why a WebSocket was refused. Raises InvalidRequestError.
    """
    if text is None:
        return None
    try:
        # An unescaped "+" arrives as " ".
        since = datetime.fromisoformat(clean(text).replace(" ", "+"))
    except ValueError:
        since = None
    if since is None or since.tzinfo is None:
        raise InvalidRequestError("since must be a time with its zone, as 2026-01-31T12:00:00Z")
    now = utc_now()
    if since < now - MAX_REPLAY:
        return None
    return min(since, now).astimezone(UTC)


def read_flag(text: str | None, name: str) -> bool:
    """Parse ``true`` or ``false``, or raise InvalidRequestError for the parameter *name*."""
    if text is None:
        return False
    try:
        return parse_boolean(text)
    except ValueError as error:
        raise InvalidRequestError(f"{name} {error}") from None


async def stream_all_photos(
    photos: ScopedPhotos,
    inbox: Inbox,
    since: datetime | None,
    public_url: PublicUrl = UNKNOWN,
    summaries: RecentSummaries | None = None,
    snapshot: Callable[[], Awaitable[FirstFrame]] | None = None,
) -> AsyncIterator[Frame]:
    """Yield a snapshot of the newest photos, or the changes *since*, then each further change.

    The replay starts at the first revision of every photo that has changed after *since*. So a
    client misses nothing, even if it is disconnected during the replay and resumes from the newest
    time that it has seen. *summaries* adds photo summaries to the changes. *snapshot* replaces
    ``read_snapshot``, so that streams can share a snapshot. Raises ClientTooSlow if the inbox
    overflows.
    """

    async def frames(changes: Sequence[StatusEvent], *loaded_photos: Photo) -> list[Frame]:
        if summaries is None:
            return [change_frame(change) for change in changes]
        return await summaries.frames(changes, *loaded_photos)

    known_revisions: dict[str, int] = {}  # by photo id, what the snapshot or replay has covered
    if since is None:
        first = await snapshot() if snapshot else await read_snapshot(photos, public_url)
        known_revisions = first.revisions
        yield first.frame
        del first  # a stream lasts for hours, so it must keep no frame and no document
    else:
        async for photo in photos.changed_since(since - RESUME_OVERLAP):
            replayed = status_events(photo, known_revisions.get(photo.id, 0))
            known_revisions[photo.id] = photo.revision
            unsent_frames = await frames(replayed, photo)
            del photo, replayed
            while unsent_frames:
                yield unsent_frames.pop(0)
            # Let other tasks run: MongoDB returns thousands of photos at once, and writing to a
            # fast client never blocks.
            await asyncio.sleep(0)
    release_permit()
    while True:
        changes = await _waiting_changes(inbox)
        new_changes = [
            each for each in changes if each.revision > known_revisions.get(each.photo_id, 0)
        ]
        unsent_frames = await frames(new_changes)
        while unsent_frames:
            yield unsent_frames.pop(0)


async def _waiting_changes(inbox: Inbox) -> list[StatusEvent]:
    """Wait for changes, and return up to _MAX_BATCH of them."""
    try:
        changes = [await inbox.get()]
    except asyncio.QueueShutDown:
        raise ClientTooSlow from None
    while not inbox.empty() and len(changes) < _MAX_BATCH:
        changes.append(inbox.get_nowait())
    return changes


async def read_snapshot(photos: ScopedPhotos, public_url: PublicUrl) -> FirstFrame:
    """Read the newest photos, and return their snapshot.

    The feed may still deliver recent changes of any photo, such as one that is deleted or not among
    the newest. Their revisions are read first: read later, they would hide a change that the
    snapshot lacks.
    """
    recent = photos.revisions_since(utc_now() - RESUME_OVERLAP)
    revisions = {photo_id: revision async for photo_id, revision in recent}
    at = utc_now()
    newest = await photos.page(Selection(statuses=NOT_DELETED), SNAPSHOT_PHOTOS)
    snapshot = SnapshotOfAll(at=at, photos=[summary(photo, public_url) for photo in newest])
    revisions |= {photo.id: photo.revision for photo in newest}
    frame = Frame(revision=0, text=shown(snapshot).model_dump_json())
    return FirstFrame(frame, revisions)
