"""Stream the changes of one photo in order, each once.

A hint is a RabbitMQ message that announces a change. A stream subscribes to hints first, then reads
the status document, then forwards hints by their revision. It reads the document again when a
revision is missing. So lost hints do no harm, and a client can resume at any replica.
"""

from collections.abc import AsyncIterator, Callable
from dataclasses import dataclass
from typing import Final

from photo_pipeline.api.streaming.frames import Frame, change_frame, snapshot_frame
from photo_pipeline.api.streaming.hints import Hints
from photo_pipeline.domain.messages.bodies import StatusEvent, status_events
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.status import TERMINAL, WITHOUT_STATUS
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.runtime.text.user_input import clean
from photo_pipeline.runtime.urls.public_url import UNKNOWN, PublicUrl
from photo_pipeline.storage.photos import RevisionAndOwner, ScopedPhotos

HEARTBEAT_S: Final = 20.0
SEND_TIMEOUT_S: Final = 10.0  # a client that accepts no data for this long is dropped
_MAX_REVISION_DIGITS: Final = 9


@dataclass(frozen=True, slots=True)
class _Update:
    """The frames to send, and all that a stream keeps of its photo while it waits."""

    frames: list[Frame]
    known: RevisionAndOwner  # what the client has after these frames
    run_has_ended: bool


def read_revision(text: str | None, name: str) -> int | None:
    """Parse a client's last seen revision, or raise InvalidRequestError for the field *name*."""
    if text is None:
        return None
    text = clean(text)
    if not (text.isascii() and text.isdigit() and len(text) <= _MAX_REVISION_DIGITS):
        raise InvalidRequestError(f"{name} must be a revision number")
    return int(text)


def check_since(photo: Photo, since: int | None) -> None:
    if since is not None and since > photo.revision:
        raise InvalidRequestError(f"since is higher than the photo's revision {photo.revision}")


async def stream_photo(
    photos: ScopedPhotos,
    inbox: Hints,
    photo_id: str,
    since: int | None,
    closed: Callable[[], bool] = lambda: False,
    *,
    public_url: PublicUrl = UNKNOWN,
    loaded: Photo | None = None,
) -> AsyncIterator[Frame]:
    """Yield a snapshot, or the changes after revision *since*, then each further change.

    Ends when the run has ended, or when *closed* reports that the client has left or lost its key.
    To save a query, pass the photo if it was *loaded* after the subscription of *inbox*.
    """
    update = _stored_update(loaded or await photos.get(photo_id), since, public_url)
    del loaded  # a stream lasts for hours, so it must keep no document and no frame
    while True:
        while update.frames:
            yield update.frames.pop(0)
        if update.run_has_ended or closed():
            return
        known = update.known
        hint = await inbox.next(known, closed)
        if closed():
            return
        # Use the hint only if it leaves no gap and the owner is the same. After a change of owner,
        # only the store knows whether the client may still follow.
        if hint is None or hint.revision > known.revision + 1 or hint.owner != known.owner:
            update = _stored_update(await photos.get(photo_id), known.revision, public_url)
        elif hint.revision > known.revision:
            update = _hinted_update(hint)


def _stored_update(photo: Photo, since: int | None, public_url: PublicUrl) -> _Update:
    """Return the snapshot of *photo*, or its changes after revision *since*."""
    if since is None:
        frames = [snapshot_frame(photo, public_url)]
        revision = photo.revision
    else:
        frames = [change_frame(change) for change in status_events(photo, since)]
        revision = frames[-1].revision if frames else since
    known = RevisionAndOwner(revision, photo.owner)
    return _Update(frames, known, run_has_ended=photo.status in TERMINAL)


def _hinted_update(hint: StatusEvent) -> _Update:
    known = RevisionAndOwner(hint.revision, hint.owner)
    # ends_photo is also true for a moderator's verdict, which does not end the run.
    run_has_ended = hint.ends_photo and hint.type not in WITHOUT_STATUS
    return _Update([change_frame(hint)], known, run_has_ended)
