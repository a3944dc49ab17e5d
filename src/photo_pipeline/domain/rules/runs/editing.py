"""Edit the picture of a finished photo, or move its focal point. Both start another run.

An edit immediately removes all renditions of the earlier picture. So nothing that was cropped away
is served while the run is in progress, nor after it has failed.
"""

from collections.abc import Collection, Sequence
from copy import replace
from datetime import datetime
from typing import Any, Final

from photo_pipeline.domain.photo import RESIZE, Photo, StageSlot
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.stored import analysed_picture
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import Change, PurgeCause, new_picture_fields
from photo_pipeline.domain.rules.removal.blocklist import picture_fingerprints, picture_hashes
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.rules.sizes.uncropped import is_uncropped
from photo_pipeline.domain.values.facts.watermark import WatermarkFacts
from photo_pipeline.domain.values.pictures.edit import (
    UNEDITED,
    LastEdit,
    PhotoEdit,
    Point,
)
from photo_pipeline.domain.values.pictures.framing import FRAMING
from photo_pipeline.domain.values.pictures.personal_watermark import WATERMARK
from photo_pipeline.domain.values.stage import EDITED, ORIGINAL, PLACEHOLDER

_PIXEL_FACTS: Final = ("width", "height", PLACEHOLDER, EDITED, FRAMING)
"""The facts of ``resize`` that an edit makes obsolete. Its other facts describe the file."""
_EDITED_FIELDS: Final = {"edit", "last_edit", "width", "height", "focal_point", "found"}


def requested_edit(photo: Photo, sent: PhotoEdit | None) -> PhotoEdit | None:
    """Return the edit of *photo* after a client has *sent* one.

    Programs send a whole edit when they only rotate a photo. That must not publish what was hidden,
    so the cover stays, and the crop stays unless the client names it.
    """
    earlier = photo.edit or UNEDITED
    if sent is None or "crop" in sent.model_fields_set:
        edit = replace(sent or UNEDITED, cover=earlier.cover)
    else:
        edit = earlier.turned(flip=sent.flip, rotate=sent.rotate, original=photo.original_size)
    return edit.or_none()


def moved_focal_point(photo: Photo, edit: PhotoEdit | None) -> Point | None:
    """Return the photo's focal point in the picture that *edit* makes; None if cropped away."""
    if photo.focal_point is None or edit == photo.edit:
        return photo.focal_point
    in_original = (photo.edit or UNEDITED).to_original(photo.focal_point)
    x, y = (edit or UNEDITED).to_edited(in_original)
    width, height = (edit or UNEDITED).size(photo.original_size)
    point = min(max(0.0, x), 1.0), min(max(0.0, y), 1.0)
    # A crop is rounded to whole pixels, which may leave a point on its edge just outside.
    is_kept = abs(x - point[0]) * width < 1 and abs(y - point[1]) * height < 1
    return point if is_kept else None


def with_edit(
    photo: Photo, edit: PhotoEdit | None, focal_point: Point | None, *, at: datetime
) -> Photo:
    """Return *photo* with *edit* and *focal_point*, and with the resulting verdict."""
    unreported = verdicts.without_hold(photo, at)  # its reports may yet be dismissed
    if edit == photo.edit and not _may_reveal_more(unreported):
        return replace(photo, focal_point=focal_point)
    released = unreported.moderated and not unreported.holds(ORIGINAL)
    return with_new_picture(photo, edit, focal_point, original_released=released, at=at)


def with_new_picture(
    photo: Photo,
    edit: PhotoEdit | None,
    focal_point: Point | None,
    *,
    original_released: bool,
    at: datetime,
) -> Photo:
    """Return *photo* after an edit that invalidates its renditions and its verdict."""
    width, height = (edit or UNEDITED).size(photo.original_size)
    earlier_hash, unedited_hash = picture_hashes(photo)
    earlier_fingerprint, unedited_fingerprint = picture_fingerprints(photo)
    last_edit = LastEdit(
        at=at,
        revision=photo.revision,
        original_size=photo.original_size,
        original_released=original_released,
        uncovered=verdicts.was_uncovered(photo),
        earlier_hash=earlier_hash,
        unedited_hash=unedited_hash,
        earlier_fingerprint=earlier_fingerprint,
        unedited_fingerprint=unedited_fingerprint,
    )
    return replace(
        photo,
        edit=edit,
        last_edit=last_edit,
        width=width,
        height=height,
        focal_point=focal_point,
        moderation=verdicts.on_edit(photo.moderation, at),
        found=None,  # the search terms from detection
    )


def loses_cover(before: PhotoEdit | None, after: PhotoEdit | None) -> bool:
    """Return whether the edit *after* lacks a region that the edit *before* has covered."""
    return bool(set((before or UNEDITED).cover) - set((after or UNEDITED).cover))


def held_as_uncovered(edited: Photo, at: datetime) -> Photo:
    """Return a photo from ``with_new_picture`` that waits for a review, as it has lost a cover."""
    last_edit = edited.last_edit and replace(edited.last_edit, uncovered=True)
    moderation = verdicts.on_uncovering(edited.moderation, edited.preset.gate, at)
    return replace(edited, last_edit=last_edit, moderation=moderation)


def _may_reveal_more(photo: Photo) -> bool:
    """Return whether another focal point may show what detection or a moderator has not seen."""
    uncropped_names = {each.name for each in photo.renditions if is_uncropped(each, photo)}
    analysed_name = analysed_picture(photo.preset.stages)
    whole_was_seen = bool(uncropped_names) and analysed_name in {*uncropped_names, ORIGINAL}
    return photo.moderation is not None and not whole_was_seen


def run_edited(
    photo: Photo,
    edited: Photo,
    *,
    preset: Preset,
    pipeline: Sequence[str],
    blocklist_label: str | None = None,
    outdated: Collection[str] = (),
    at: datetime,
) -> Change:
    """Return the change from *photo* to *edited*, the result of ``with_edit``, and start a run.

    *outdated* are the keys of more files to delete. Raises the errors of ``rerun``.
    """
    is_new_picture = edited.last_edit != photo.last_edit
    change = rerun(
        edited,
        preset=preset,
        pipeline=pipeline,
        from_stage=None,
        blocklist_label=blocklist_label,
        at=at,
    )
    stored = edited.model_dump(mode="python", include=_EDITED_FIELDS)
    sets: dict[str, Any] = {name: stored.get(name) for name in _EDITED_FIELDS} | dict(change.sets)
    if is_new_picture:
        sets["stages"] = {
            name: slot | _without_picture(name, photo.stages.get(name, StageSlot()))
            for name, slot in sets["stages"].items()
        }
        sets["stages"][pipeline[0]]["discarded"] += outdated
        new_edit = edited.edit or UNEDITED
        if new_edit.shows_more_than(photo.edit or UNEDITED, photo.original_size):
            sets |= new_picture_fields(photo)  # a moderator may still be viewing the old picture
        change = replace(change, purge=PurgeCause.TAKEDOWN)
    return replace(change, sets=sets)


def _without_picture(stage: str, slot: StageSlot) -> dict[str, Any]:
    """Return the fields that clear the results of *stage*, and list its files for deletion."""
    facts = slot.facts if stage == RESIZE else {}
    if stage == WATERMARK:  # kept to detect whether the next watermark shows something new
        facts = WatermarkFacts(slot.facts).personal
    return {
        "recipe": None,  # the hash of the inputs, which only a stage with a result has
        "renditions": [],
        "facts": {name: value for name, value in facts.items() if name not in _PIXEL_FACTS},
        "discarded": [*slot.discarded, *(key for each in slot.renditions for key in each.files)],
    }


def awaits_pictures(photo: Photo) -> bool:
    """Return whether the photo was edited, and has no picture yet that shows the result."""
    return photo.last_edit is not None and photo.stages[photo.pipeline[0]].recipe is None
