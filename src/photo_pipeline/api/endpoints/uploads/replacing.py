"""Accept a new original for a photo.

The new file is a *candidate* until it has passed every stage. Only then does it replace the old
file; see ``domain/rules/runs/replacing.py``.
"""

from contextlib import suppress
from typing import Final

from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import REPLACE, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, IF_MATCH, PHOTOS, STATUS_LOCATION
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.uploads.description import REFUSALS, form_body
from photo_pipeline.api.http.revisions import require_match
from photo_pipeline.api.services import SERVICES, runs
from photo_pipeline.api.services.owner_limits import update_within_limits
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER
from photo_pipeline.api.uploading.checks import check_file, check_limits, preset_for_replacement
from photo_pipeline.api.uploading.form import (
    KEEP_TEXTS,
    PRESET,
    STRICT_FIELDS,
    FileLimits,
    Form,
    NamedPreset,
    ReplacementForm,
    read_form,
)
from photo_pipeline.api.uploading.ignored_presets import refuse_ignored_presets
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import Candidate, Photo, StageSlot
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.runs import replacing, reprocessing
from photo_pipeline.domain.rules.runs.editing import loses_cover
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.storage.blobs import replacement_key
from photo_pipeline.storage.operations.recovery_records import record_text_names

_HOW_TO_CHANGE_PRESET: Final = "first send the preset to POST /photos/{id}/reprocess"
_FILE_REFUSALS: Final = (
    errors.BodyTooLargeError,
    errors.UnsupportedFormatError,
    errors.EmptyFileError,
    errors.UnreadableImageError,
    errors.TooManyPixelsError,
    errors.QuotaExceededError,
)


@Endpoint("PUT /photos/{id}/original", for_owners(REPLACE), PHOTOS)
async def replace_original(request: web.Request) -> web.Response:
    """Replace a photo's file."""
    services = request.app[SERVICES]
    sender = Sender.of_caller(caller_of(request))
    photo = await services.stores.photos.get(request.match_info["id"])
    require_match(request, photo.existing())  # before a large file is sent in vain
    replacing.require_replaceable(photo)
    reprocessing.require_finished(photo)
    # Check only the daily limits. The owner's quota is checked once the file's size is known.
    await check_limits(services, sender, owner=None, size=0)
    form = ReplacementForm()
    try:
        candidate = await _receive(request, photo, form, sender)
        photo = await _start_run(request, photo.id, candidate, sender)
    except _FILE_REFUSALS as error:
        await services.all_stores.photos.note_refusal(photo, replacing.refusal(error))
        raise
    services.publish(photo)
    if candidate.fixed_texts:
        await record_text_names(photo.id, services.all_stores, services.blobs)
    new = replacing.with_candidate(photo)
    inherited = new.layers.inherited_fields
    return runs.accepted_response(request, new, _ignored(form), inherited_texts=inherited)


def _ignored(form: ReplacementForm) -> runs.Ignored:
    """Return the fields that the client has sent in vain: all but a valid ``keep_texts``."""
    strict_fields = [name for name in STRICT_FIELDS if getattr(form, name)]
    unused = sorted({*form.used, *form.ignored, *strict_fields} - {KEEP_TEXTS})
    reasons = dict.fromkeys(unused, "only the file is replaced")
    if KEEP_TEXTS in form.ignored:
        reasons[KEEP_TEXTS] = form.ignored[KEEP_TEXTS]
    return runs.ignored_fields(reasons)


async def _receive(
    request: web.Request, photo: Photo, form: ReplacementForm, sender: Sender
) -> Candidate:
    """Read the request into *form*, and store its file as a candidate for *photo*."""
    services = request.app[SERVICES]
    limiter = request.app[UPLOAD_LIMITER]
    limits = FileLimits(services.settings.http.max_upload_bytes, services.refused_formats)
    admission = limiter.admit(request.content, request.content_length, sender=sender.slot_holder)
    async with admission as body, services.blobs.upload() as upload:
        await read_form(request, body, form, upload, limits)
        if form.private and not photo.private:
            raise errors.InvalidRequestError(
                "the field 'private' would be ignored, and the new file would be public; first "
                'send {"private": true} to PATCH /photos/{id}'
            )
        fixed_fields = Form(filename=form.filename)  # gets only what the caller's token fixes
        file = await check_file(services, sender, fixed_fields, upload, replaces=photo)
        if not photo.private:
            named = [*form.ignored_presets, NamedPreset(PRESET, form.preset or file.preset.name)]
            refuse_ignored_presets(named, file.preset, remedy=_HOW_TO_CHANGE_PRESET)
        key = replacement_key(photo.id, form.filename, file.probed.format)
        await upload.commit(key)
    pipeline = services.plans.stages_of(file.preset)
    return Candidate(
        original=key,
        filename=form.filename,
        format=file.probed.format,
        content_type=file.probed.content_type,
        bytes=file.written.size,
        sha256=file.written.sha256,
        width=file.probed.width,
        height=file.probed.height,
        decoder_version=DecoderVersion.CURRENT,
        fixed_texts=fixed_fields.texts,
        keep_texts=form.keep_texts,
        preset=file.preset,
        pipeline=pipeline,
        stages={name: StageSlot() for name in pipeline},
    )


async def _start_run(request: web.Request, id_: str, file: Candidate, sender: Sender) -> Photo:
    """Store *file* as the photo's candidate. If the request is refused, delete the file."""
    services = request.app[SERVICES]

    async def decide(photo: Photo) -> list[Change]:
        require_match(request, photo.existing())
        replacing.require_replaceable(photo)
        # Choose the preset again, because the photo may have changed during the upload.
        preset = preset_for_replacement(services, sender, photo)
        if photo.owner and file.bytes > photo.bytes:
            # This is only an early check. The bytes count once the file replaces the old one.
            extra_bytes = file.bytes - photo.bytes
            await services.stores.owners.check_quota(photo.owner, extra_bytes, replaces=True)
        pipeline = services.plans.stages_of(preset)
        uncovers = loses_cover(photo.edit, None)
        run_fields = {"preset": preset, "pipeline": pipeline, "uncovers": uncovers}
        candidate = file.model_copy(update=run_fields)
        return [replacing.replacement_requested(photo, candidate)]

    try:
        await sender.check_daily_limit(services.stores.upload_counts)
        result = await update_within_limits(services, id_, decide)
    except errors.PhotoPipelineError as error:
        may_be_applied = isinstance(error, errors.StoreUnavailableError) and error.in_doubt
        if not may_be_applied:
            await services.blobs.delete(file.original)
        raise
    # The file is already accepted, so a failure to count it must not fail the request.
    with suppress(errors.RetryableError):
        await sender.count(services.stores.upload_counts)
    return result.photo


API_DOCS[replace_original] = EndpointDoc(
    "Give a photo that is `done` or `failed` a new original. "
    "The old pictures are served until the new file has passed every stage, and are then deleted. "
    "`edit`, `cover` and `focal_point` are reset, and moderation judges the photo as after an "
    "edit. A covered photo refuses the file that it already has, and any other file waits for a "
    "moderator. If the file is refused or its run fails, the photo stays as it was, and "
    "`replacement` says why.",
    parameters=(ID, IF_MATCH),
    body=form_body("file", KEEP_TEXTS),
    responses={202: Response("Accepted.", runs.Accepted, STATUS_LOCATION)},
    errors=(
        *REFUSALS,
        errors.PhotoDeletedError,
        errors.NotFinishedError,
        errors.EditLimitError,
        errors.PreconditionFailedError,
        errors.PresetNotAllowedError,
        errors.PreservedError,
    ),
)
