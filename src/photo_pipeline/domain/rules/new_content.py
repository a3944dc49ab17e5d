"""Judge what the new pictures of a stage show beyond those that they replace.

A photo is served during a run that leaves its picture as it is. But a watermark may draw a user's
new text or logo, and a rendition may show the frames of an animation. Detection would come too late
for these, and leaves an approval alone. So the update that records such pictures also has their
verdict.

In these functions, *photo* has the results of the stage, and *earlier* is the photo without them.
"""

from collections.abc import Sequence
from copy import replace
from datetime import datetime

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.stored import holds_every_photo, review_stages
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import (
    Change,
    PurgeCause,
    dump_moderation,
    new_picture_fields,
    same_verdict,
)
from photo_pipeline.domain.values.moderation import Flag, Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.personal_watermark import has_new_logo, new_texts


def has_other_content(photo: Photo, earlier: Photo) -> bool:
    """Return whether the results of a stage need ``with_verdict``."""
    return photo.version != earlier.version or _adds_frames(photo, earlier)


def with_verdict(done: Change, photo: Photo, earlier: Photo, flags: Sequence[Flag]) -> Change:
    """Extend *done*, which ends the stage. *flags* are those of the newly drawn texts."""
    at = done.entry.at
    adds_frames = _adds_frames(photo, earlier)
    adds_logo = _adds_logo(photo, earlier)
    adds_text = bool(new_texts(earlier.watermarking, photo.watermarking))

    before = photo.moderation
    before_hold = photo.before_hold
    if flags or adds_frames:
        after = _held(before, flags, at)
        before_hold = None  # a dismissal of the reports must not bring back an approval
    elif adds_logo or (adds_text and _needs_more_than_lists(photo)):
        after = verdicts.on_new_watermark(before, at)
    else:
        after = _renewed(before, photo, earlier)
        before_hold = _renewed(before_hold, photo, earlier)

    sets = {**done.sets, "moderation": dump_moderation(after)}
    expects = same_verdict(before)
    if photo.before_hold:
        sets["before_hold"] = dump_moderation(before_hold)
        expects["before_hold.verdict"] = photo.before_hold.verdict
    if photo.run > 1 and (adds_frames or adds_logo or adds_text):
        sets |= new_picture_fields(photo)
    purge = PurgeCause.TAKEDOWN if verdicts.detection_takes_down(before, after) else None
    return replace(done, sets=sets, expects=expects, purge=purge)


def _adds_frames(photo: Photo, earlier: Photo) -> bool:
    return photo.shows_frames and not earlier.shows_frames and photo.preset.gate is not Gate.OFF


def _adds_logo(photo: Photo, earlier: Photo) -> bool:
    # A stored approval may lack a version, and its photo a record of the logo. Assume that the
    # logo of such a photo is unchanged.
    decision = photo.moderation
    trusts_logo = bool(decision and decision.verdict is Verdict.APPROVED and not decision.version)
    return has_new_logo(earlier.watermarking, photo.watermarking, trusts_logo=trusts_logo)


def _needs_more_than_lists(photo: Photo) -> bool:
    """Return whether the preset has a person or a stage look at whatever a picture shows."""
    stages = photo.preset.stages
    return holds_every_photo(stages) or bool(review_stages(stages))


def _held(before: Moderation | None, flags: Sequence[Flag], at: datetime) -> Moderation | None:
    """Return the verdict for the *flags*, or else for the frames of an animation."""
    if before and before.verdict is Verdict.PENDING:
        return before  # nothing is served, and detection judges both
    if flags:
        return verdicts.on_flagged_texts(before, flags, at)
    return verdicts.on_new_frames(before, at)


def _renewed(verdict: Moderation | None, photo: Photo, earlier: Photo) -> Moderation | None:
    """Let an approval cover the new watermark, so that a dismissal or an undo can bring it back."""
    if verdict and verdict.verdict is Verdict.APPROVED and verdict.version == earlier.version:
        return replace(verdict, version=photo.version)
    return verdict
