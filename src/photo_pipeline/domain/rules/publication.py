"""The time at which a photo first became public.

``Photo.public`` follows from many fields, so no single change knows that it publishes a photo. The
store therefore passes every update through ``with_publication``. The time is then part of the very
update that publishes the photo, and no crash can separate the two.
"""

from collections.abc import Mapping, Sequence
from copy import replace
from datetime import datetime
from typing import Any, Final

from pydantic import BaseModel, ValidationError

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.trash import undeleted
from photo_pipeline.domain.values.status import UNFINISHED, WITHOUT_STATUS, EventType

PUBLISHED_AT: Final = "published_at"

_SWITCHES_OF_PRIVATE: Final = (EventType.PHOTO_HIDDEN, EventType.PHOTO_UNHIDDEN)


def with_publication(photo: Photo, changes: Sequence[Change]) -> Sequence[Change]:
    """Return *changes*, which also set ``published_at`` if *photo* needs it after them.

    Unless *photo* has that time already, the result is only valid for its revision.
    """
    at = None if photo.published_at else _publication_time(photo, changes)
    if at is None:
        return changes
    *earlier, last = changes
    return [*earlier, replace(last, sets={**last.sets, PUBLISHED_AT: at})]


def _publication_time(photo: Photo, changes: Sequence[Change]) -> datetime | None:
    if not photo.tracks_publication and may_have_been_public(photo):
        return photo.created_at  # the migration has not reached this photo yet
    if not _is_public_after(photo, changes):
        return None
    is_in_first_run = photo.run == 1 and photo.status in UNFINISHED
    if is_in_first_run and photo.recovered_at_revision is not None:
        # This run may have published the photo before, in a database that is lost.
        return photo.taken_down_at or photo.created_at
    return changes[-1].entry.at


def _is_public_after(photo: Photo, changes: Sequence[Change]) -> bool:
    fields = vars(photo)
    for change in changes:
        for path, value in change.sets.items():
            fields = _with_value(fields, path, value)
    try:
        return Photo(**fields).public
    except ValidationError:  # the changes are outdated, and the store will refuse them
        return False


def _with_value(
    parent: BaseModel | Mapping[str, Any] | None, path: str, value: object
) -> dict[str, Any]:
    """Return the fields of *parent*, with *value* at the dotted *path*."""
    fields = dict(parent or {})
    name, _, rest = path.partition(".")
    fields[name] = _with_value(fields.get(name), rest, value) if rest else value
    return fields


def may_have_been_public(stored: Photo) -> bool:
    """Return whether a photo without ``tracks_publication`` is public, or may have been.

    Its timeline has neither the earlier presets nor the verdicts of detection. So in doubt it has
    been public, which keeps an old photo from leading the feed.
    """
    photo = undeleted(stored)
    if photo.public:
        return True
    events = [entry.type for entry in photo.timeline]
    if EventType.STAGE_DONE not in events or _was_always_private(photo):
        return False
    if events.count(EventType.PHOTO_QUEUED) > 1:  # an earlier run may have had another preset
        return True
    was_changed = not WITHOUT_STATUS.isdisjoint(events)  # by an edit, a report or a decision
    was_in_trash = EventType.PHOTO_DELETED in events  # where a new preset needs no run
    was_always_signed = photo.preset.serve is Serve.SIGNED and not was_in_trash
    return was_changed and not was_always_signed and not _was_always_held(photo)


def _was_always_private(photo: Photo) -> bool:
    if not photo.private:
        return False
    if photo.hidden_by is None and photo.taken_down_at:  # such a timeline may lack the switches
        return photo.taken_down_at <= photo.created_at
    return not any(entry.published_as in _SWITCHES_OF_PRIVATE for entry in photo.timeline)


def _was_always_held(photo: Photo) -> bool:
    """Return whether detection has never passed *photo*, and no moderator has approved it."""
    was_approved = any(entry.type is EventType.PHOTO_APPROVED for entry in photo.timeline)
    if not photo.held or was_approved or photo.texts_version:  # a new text may have raised a flag
        return False
    return not verdicts.on_withdrawal(photo, None, photo.updated_at).released
