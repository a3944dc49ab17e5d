"""Find what has taken a photo down since its upload, so that no import uploads its file anew."""

from enum import StrEnum

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.presets.stored import renditions_to_blur
from photo_pipeline.domain.rules.privacy import hiding_claims
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.status import PhotoStatus


class Takedown(StrEnum):
    """A change that keeps a photo, or a part of it, from somebody who got it as it was uploaded."""

    DELETED = "deleted"
    REJECTED = "rejected"
    HELD = "held"
    HIDDEN = "hidden"
    COVERED = "covered"
    CROPPED = "cropped"
    RESTRICTED = "restricted"
    MOVED = "moved"  #: it has left the shares of its folder


def takedown_of(photo: Photo) -> Takedown | None:
    """Return the first takedown that applies to *photo*, if any.

    A private upload is no takedown, and neither is a gate's hold: both belong to that one upload.
    """
    verdict = photo.moderation and photo.moderation.verdict
    applies = {
        Takedown.DELETED: photo.status is PhotoStatus.DELETED,
        Takedown.REJECTED: verdict is Verdict.REJECTED,
        Takedown.HELD: photo.held and photo.report_count,
        Takedown.HIDDEN: photo.private and _was_hidden(photo),
        Takedown.COVERED: photo.edit and photo.edit.cover,
        Takedown.CROPPED: photo.edit and photo.edit.crop,
        Takedown.RESTRICTED: photo.was_restricted or _seems_restricted(photo),
        Takedown.MOVED: photo.was_moved,
    }
    return next((takedown for takedown in Takedown if applies[takedown]), None)


def _was_hidden(photo: Photo) -> bool:
    # The claim of a private upload has the time of the photo's creation.
    return any(claim.at != photo.created_at for claim in hiding_claims(photo).all)


def _seems_restricted(photo: Photo) -> bool:
    """Return whether a takedown may have given *photo* a preset that blurs or signs everything.

    Stored photos may lack ``was_restricted``, and do not name the preset of their upload.
    """
    if photo.preset_requested_at is None or photo.taken_down_at in (None, photo.created_at):
        return False
    return photo.preset.serve is Serve.SIGNED or bool(renditions_to_blur(photo.preset.stages))
