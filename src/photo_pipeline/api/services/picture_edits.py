"""The edits that change a photo's picture, and start another run."""

from typing import Final

from pydantic import BaseModel, Field, field_validator

from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.services import Services
from photo_pipeline.api.services.runs import current_preset
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.combining import preset_for_owner
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.runs.editing import (
    held_as_uncovered,
    loses_cover,
    moved_focal_point,
    requested_edit,
    run_edited,
    with_edit,
)
from photo_pipeline.domain.values.pictures.edit import Fraction, PhotoEdit, Point
from photo_pipeline.storage.edit_files import edit_files
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from photo_pipeline.storage.sizes import remove_sizes

PICTURE_EDITS_MEAN: Final = (
    "A new `edit` or `focal_point` starts another run, with the current parameters of the photo's "
    "preset. With an owner's token, the photo keeps its version of the preset, unless the current "
    "one is stricter. The photo must be `done` or `failed` for that; otherwise nothing is changed. "
    "After a new `edit` the photo has no renditions until the run has made them, and moderation "
    "judges it again. The run ends with an outcome event that has the new URLs."
)


class PictureEdits(BaseModel, frozen=True, extra="forbid"):
    """What the pictures of a photo show."""

    edit: PhotoEdit | None = Field(
        default=None,
        description="Replaces the earlier edit, because each edit starts from the original. "
        "Without the key `crop`, the photo keeps the region of its crop. Null returns to the "
        "original. Covered regions stay covered.",
    )
    focal_point: tuple[Fraction, Fraction] | None = Field(
        default=None,
        description="The point that cropped renditions keep: x and y, as fractions of the edited "
        "picture. If you omit it, the previous focal point follows its subject, unless the edit "
        "crops that subject away.",
    )

    @field_validator("edit")
    @classmethod
    def _without_cover(cls, edit: PhotoEdit | None) -> PhotoEdit | None:
        if edit and "cover" in edit.model_fields_set:
            raise ValueError("change the cover with POST or DELETE /photos/{id}/cover")
        return edit


async def picture_change(wanted: PictureEdits, photo: Photo, services: Services) -> Change | None:
    """Return the change that starts a run with the edits in *wanted*, or None if nothing differs.

    Raises NotFinishedError or DetectionUnavailableError.
    """
    sent_fields = wanted.model_fields_set
    edit = requested_edit(photo, wanted.edit) if "edit" in sent_fields else photo.edit
    point = wanted.focal_point if "focal_point" in sent_fields else moved_focal_point(photo, edit)
    if (edit, point) == (photo.edit, photo.focal_point):
        return None
    return await _edit_change(photo, edit, point, preset_for_new_picture(services, photo), services)


async def cover_change(edit: PhotoEdit | None, photo: Photo, services: Services) -> Change | None:
    """Like ``picture_change``, for an *edit* that differs from the photo's only in its cover.

    Whoever asks, the photo keeps the restrictions of its preset, so that a cover publishes nothing.
    """
    if edit == photo.edit:
        return None
    preset = preset_for_owner(photo.preset, current_preset(services.plans.presets, photo))
    preset = services.plans.usable(preset)
    return await _edit_change(photo, edit, photo.focal_point, preset, services)


async def _edit_change(
    photo: Photo, edit: PhotoEdit | None, point: Point | None, preset: Preset, services: Services
) -> Change:
    at = decision_time(photo)
    edited_photo = with_edit(photo, edit, point, at=at)
    if loses_cover(photo.edit, edit):
        edited_photo = held_as_uncovered(edited_photo, at)
    return run_edited(
        photo,
        edited_photo,
        preset=preset,
        pipeline=services.plans.stages_of(preset),
        blocklist_label=await label_to_hold(edited_photo, services.stores.blocklist),
        outdated=edit_files(photo),  # delete the stored file of the previous edit
        at=at,
    )


def start_run(photo: Photo, services: Services) -> None:
    """Publish the run that a stored edit has queued, and remove the outdated on-demand sizes."""
    removal = remove_sizes(photo.id, services.blobs, services.stores.size_uses)
    services.background.spawn(f"remove sizes {photo.id}", removal)  # or else a periodic task does
    services.publish(photo)


def preset_for_new_picture(services: Services, photo: Photo) -> Preset:
    """Return the preset for an edit or a replacement, or raise DetectionUnavailableError."""
    preset = current_preset(services.plans.presets, photo)
    if current_owner():
        preset = preset_for_owner(photo.preset, preset)
    return services.plans.usable(preset)
