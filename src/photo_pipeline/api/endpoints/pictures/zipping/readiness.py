"""Decide whether a download must wait for a photo, so that its ZIP file is whole and current."""

from collections.abc import Sequence
from enum import StrEnum
from typing import Final

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.status import UNFINISHED, PhotoStatus
from photo_pipeline.errors import NotReadyError, error_class

MAX_NAMED: Final = 10  # photos in one message


class Obstacle(StrEnum):
    """Why a photo is not ready for a download."""

    RUN = "is being processed"
    REVIEW = "waits for a moderator"
    FAILURE = "has failed"

    def describe(self, photo: Photo) -> str:
        text = f"photo {photo.id} ({photo.filename!r}) {self}"
        # The error's own message may name servers and files.
        error = error_class(photo.error.code) if self is Obstacle.FAILURE and photo.error else None
        return f"{text}: {error.meaning().removesuffix('.')}" if error else text


def find_obstacle(photo: Photo) -> Obstacle | None:
    """Return what *photo* waits for. A deleted or rejected photo waits for nothing."""
    if photo.moderation and photo.moderation.verdict is Verdict.REJECTED:
        return None
    if photo.status in UNFINISHED:
        return Obstacle.RUN
    if photo.status is PhotoStatus.FAILED:
        return Obstacle.FAILURE if photo.held or photo.has_outdated_pictures else None
    return Obstacle.REVIEW if photo.held else None


def find_link_obstacle(photo: Photo, share: Share) -> Obstacle | None:
    """Return what a download link waits for. It cannot list a failed photo as missing."""
    if not share.expects(photo):
        return None
    if photo.status is PhotoStatus.FAILED and not share.shows(photo):
        return Obstacle.FAILURE
    return find_obstacle(photo)


def is_reported(photo: Photo) -> bool:
    """Return whether a report holds *photo*. Such a takedown must not stop a running delivery."""
    return photo.held and photo.moderation is not None and photo.moderation.held_by_report


def refuse_unready(unready: Sequence[str]) -> None:
    """Raise NotReadyError if there are any such results of ``Obstacle.describe``."""
    if not unready:
        return
    named = list(unready[:MAX_NAMED])
    if len(unready) > MAX_NAMED:
        named.append(f"{len(unready) - MAX_NAMED} more are not ready")
    raise NotReadyError(f"the download would not be whole: {'; '.join(named)}")
