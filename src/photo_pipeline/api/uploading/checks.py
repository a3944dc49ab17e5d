"""Check an upload against its sender's rules and limits, before anything is stored."""

from dataclasses import dataclass
from functools import partial

from photo_pipeline.api.services import Services
from photo_pipeline.api.services.owner_limits import DailyRun
from photo_pipeline.api.services.picture_edits import preset_for_new_picture
from photo_pipeline.api.uploading.fixed_fields import apply_fixed_fields
from photo_pipeline.api.uploading.form import Form
from photo_pipeline.api.uploading.ignored_presets import refuse_ignored_presets
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.imaging.decode.probe import Probe, probe
from photo_pipeline.storage.blobs import Upload, Written


@dataclass(frozen=True, slots=True)
class CheckedFile:
    """A file in temporary storage that has passed the caller's rules, and its preset."""

    upload: Upload
    preset: Preset
    written: Written
    probed: Probe


async def check_file(
    services: Services, sender: Sender, form: Form, upload: Upload, replaces: Photo | None = None
) -> CheckedFile:
    """Apply the rules of the current caller to a complete file, or refuse the file.

    Every file passes here, whether it came in a form, with tus, or as a replacement. A resumable
    upload may have begun with another token, whose rules were weaker. Quotas and daily limits are
    counted later, together with the write that needs them. *form* gets the caller's fixed fields.
    """
    apply_fixed_fields(form)
    if replaces:
        preset = preset_for_replacement(services, sender, replaces)
    else:
        preset = await preset_for_upload(services, sender, form)
    written = await upload.written()
    max_pixels = services.settings.work.max_pixels
    examine = partial(probe, max_pixels=max_pixels, refused=services.refused_formats)
    probed = await upload.examine(examine)
    return CheckedFile(upload, preset, written, probed)


async def preset_for_upload(services: Services, sender: Sender, form: Form) -> Preset:
    """Return the preset for a new photo, unless *sender* may not use it, or may mean another."""
    preset = sender.preset(services.plans, form.preset)
    may_be_mistake = form.ignored_presets and not form.private
    # A banned owner's upload is private.
    if may_be_mistake and not await services.all_stores.owners.is_banned(form.owner):
        refuse_ignored_presets(form.ignored_presets, preset)
    return preset


def preset_for_replacement(services: Services, sender: Sender, photo: Photo) -> Preset:
    """Return the preset for a new file of *photo*, unless *sender* may not use that preset."""
    preset = preset_for_new_picture(services, photo)
    sender.check_replacement(services.plans, preset)
    return preset


async def check_limits(services: Services, sender: Sender, owner: str | None, size: int) -> None:
    """Raise if a daily limit is reached, or if *size* more bytes exceed the quota of *owner*."""
    await sender.check_daily_limit(services.stores.upload_counts)
    await DailyRun(services, sender.limited_owner).check()
    if owner:
        await services.stores.owners.check_quota(owner, size)
