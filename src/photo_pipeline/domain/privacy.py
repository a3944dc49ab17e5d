"""The switch ``private``, which keeps a photo's pictures from the public whatever its preset.

It needs no run, so it acts at once and in any status. Only the functions here change it.
"""

from datetime import datetime
from typing import Any, NamedTuple

from photo_pipeline.domain.changes import Change, PurgeCause
from photo_pipeline.domain.photo import Photo, TimelineEntry
from photo_pipeline.domain.status import EventType


class Privacy(NamedTuple):
    """The fields of a photo that say whether it is private, and whether a token may publish it."""

    private: bool
    private_by_owner: bool


def privacy_of(photo: Photo) -> Privacy:
    return Privacy(photo.private, photo.private_by_owner)


def requested_privacy(photo: Photo, *, private: bool, by_owner: bool) -> Privacy:
    """Return the privacy of *photo* after a request to set *private*.

    An owner's token can undo only what a token has done. So it can neither publish a photo that a
    key has hidden, nor make that hiding its own by repeating it.
    """
    is_hidden_by_key = photo.private and not photo.private_by_owner
    if by_owner and is_hidden_by_key:
        return privacy_of(photo)
    return Privacy(private, private_by_owner=private and by_owner)


def privacy_changes(photo: Photo, privacy: Privacy, *, at: datetime) -> list[Change]:
    """Return the change that gives *photo* this *privacy*; none if it has it already."""
    if privacy == privacy_of(photo):
        return []
    sets: dict[str, Any] = privacy._asdict()
    sets["preset"] = photo.preset.document(private=privacy.private)
    if candidate := photo.pending_candidate:  # a worker of release 0.5.0 may swap it in
        sets["candidate.preset"] = candidate.preset.document(private=privacy.private)
    change = Change(
        photo_status=photo.status,
        sets=sets,
        expects={"revision": photo.revision},
        # Publishing needs a record too, or `recover` would repeat the earlier hiding.
        purge=PurgeCause.TAKEDOWN,
        entry=TimelineEntry(at=at, type=EventType.PHOTO_EDITED),
    )
    return [change]


def with_privacy(photo: Photo, privacy: Privacy) -> Photo:
    """Return *photo* as a further change in the same update must see it."""
    return photo.model_copy(update=privacy._asdict())


def hides(change: Change) -> bool:
    return change.sets.get("private") is True
