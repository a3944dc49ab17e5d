"""Stream the changes of one photo in order, each once.

A hint is a RabbitMQ message that announces a change. A stream subscribes to hints first, then reads
the status document, then forwards hints by their revision. It reads the document again when a
revision is missing. So lost hints do no harm, and a client can resume at any replica.
"""

from collections.abc import AsyncIterator, Callable
from typing import Final

from photo_pipeline.api.streaming.frames import Frame, change_frame, snapshot_frame
from photo_pipeline.api.streaming.hints import Hints
from photo_pipeline.domain.messages import status_events
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.status import TERMINAL, WITHOUT_STATUS
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.storage.photos import RevisionAndOwner, ScopedPhotos
from photo_pipeline.text.user_input import clean
from photo_pipeline.urls.public_url import UNKNOWN, PublicUrl

HEARTBEAT_S: Final = 20.0
SEND_TIMEOUT_S: Final = 10.0  # a client that accepts no data for this long is dropped
_MAX_REVISION_DIGITS: Final = 9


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
) -> AsyncIterator[Frame]:
    """Yield a snapshot, or the changes after revision *since*, then each further change.

    Ends when the run has ended, or when *closed* reports that the client has left or lost its key.
    """
    photo = await photos.get(photo_id)
    if since is None:
        yield snapshot_frame(photo, public_url)
        since = photo.revision
    client_revision = since  # the last revision that the client has
    changes = status_events(photo, since)
    run_has_ended = photo.status in TERMINAL
    while True:
        for change in changes:
            yield change_frame(change)
            client_revision = change.revision
        if run_has_ended or closed():
            return
        hint = await inbox.next(RevisionAndOwner(client_revision, photo.owner), closed)
        if closed():
            return
        # Use the hint only if it leaves no gap and the owner is the same. After a change of owner,
        # only the store knows whether the client may still follow.
        if hint is not None and hint.revision <= client_revision + 1 and hint.owner == photo.owner:
            is_new = hint.revision > client_revision
            changes = [hint] if is_new else []
            # ends_photo is also true for a moderator's verdict, which does not end the run.
            run_has_ended = is_new and hint.ends_photo and hint.type not in WITHOUT_STATUS
        else:
            photo = await photos.get(photo_id)
            changes = status_events(photo, client_revision)
            run_has_ended = photo.status in TERMINAL
