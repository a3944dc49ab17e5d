"""Start another run of a photo."""

from functools import partial
from typing import Final

import structlog
from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.rules import OPERATE
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, PHOTOS, STATUS_LOCATION, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES, text_edits
from photo_pipeline.api.services.runs import (
    Accepted,
    accepted_response,
    current_preset,
)
from photo_pipeline.api.uploading.fields import MAX_ALT_TEXT_LENGTH, parse_alt_text
from photo_pipeline.api.uploading.form import presets_in_query
from photo_pipeline.api.uploading.ignored_presets import refuse_ignored_presets
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.restrictions import Stricter, added_restrictions
from photo_pipeline.domain.rules.changes import Change, after_edit, photo_edited
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.removal.trash import as_if_restored
from photo_pipeline.domain.rules.runs.reprocessing import (
    PlannedPreset,
    as_requested,
    is_same_preset,
    must_replace_run,
    plan_in_trash,
    rerun,
    rerun_at_once,
    rerun_in_trash,
)
from photo_pipeline.domain.values.stage import ALT_TEXT
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.http.validation import BODY_BYTES, read_body
from photo_pipeline.runtime.text.user_input import clean
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from photo_pipeline.storage.photos import update_even_in_trash

log = structlog.get_logger()

_MAX_JSON_BYTES_PER_CHARACTER: Final = 12  # an escaped surrogate pair
REPROCESS_BODY_BYTES: Final = BODY_BYTES + _MAX_JSON_BYTES_PER_CHARACTER * MAX_ALT_TEXT_LENGTH


class ReprocessBody(BaseModel, frozen=True, extra="forbid"):
    """Where to start and which preset to use.

    By default, all stages run with the photo's preset.
    """

    from_stage: str | None = Field(
        default=None, max_length=100, description="The first stage to repeat."
    )
    preset: str | None = Field(
        default=None,
        max_length=100,
        description="The preset to use from now on. An empty name keeps the photo's preset.",
    )
    alt_text: str | None = Field(
        default=None,
        max_length=MAX_ALT_TEXT_LENGTH,
        description="Replaces the alt text of the photo.",
    )


@Endpoint("POST /photos/{id}/reprocess", OPERATE, PHOTOS)
async def reprocess_photo(request: web.Request) -> web.Response:
    """Reprocess a photo."""
    body = await read_body(request, ReprocessBody, limit=REPROCESS_BODY_BYTES)
    services = request.app[SERVICES]
    preset_name = clean(body.preset or "") or None  # an empty name would mean `default`
    alt_text = parse_alt_text(body.alt_text or "")

    async def decide(photo: Photo) -> list[Change]:
        preset = services.plans.usable(current_preset(services.plans.presets, photo, preset_name))
        if not photo.private:
            refuse_ignored_presets(presets_in_query(request), preset)
        edits = []
        if alt_text and alt_text != photo.alt_text and not photo.trash:
            at = decision_time(photo)
            edit = photo_edited(photo, {ALT_TEXT: alt_text}, current_preset=preset, at=at)
            edit = await text_edits.with_picture_texts(edit, photo, services)
            edits.append(edit)
            photo = after_edit(photo, edit.sets)
        changes = await start_run(photo, preset)
        return edits + as_requested(photo, changes, utc_now(), names_preset=preset_name is not None)

    async def start_run(photo: Photo, preset: Preset) -> list[Change]:
        planned = PlannedPreset(preset=preset, pipeline=services.plans.stages_of(preset))
        label = await label_to_hold(photo, services.stores.blocklist)
        if photo.trash and photo.status is not PhotoStatus.DELETED:
            return _restriction(photo, planned, label)
        if must_replace_run(photo, preset):
            start = partial(rerun_at_once, photo, planned)
        else:
            start = partial(rerun, photo, preset=preset, pipeline=planned.pipeline)
        return [start(from_stage=body.from_stage, blocklist_label=label, at=utc_now())]

    result = await update_even_in_trash(services.stores.photos, request.match_info["id"], decide)
    photo = result.photo
    if result.applied:
        new_preset = as_if_restored(photo).preset
        log.info(
            "photo.requeued",
            photo_id=photo.id,
            run=photo.run,
            preset=new_preset.name,
            trace_id=photo.trace.trace_id,
        )
        services.publish(photo)
    return accepted_response(request, photo, status=photo.status)


def _restriction(photo: Photo, planned: PlannedPreset, label: str | None) -> list[Change]:
    """Return the changes for a photo in the trash, which takes only a stricter preset."""
    if added_restrictions(planned.preset, photo.preset, ignore=Stricter.CONTENT):
        return rerun_in_trash(photo, planned, label, at=decision_time(photo))
    has_preset = is_same_preset(photo.preset, plan_in_trash(photo, planned).preset)
    if has_preset and photo.status is PhotoStatus.QUEUED:  # the request is repeated
        return []
    raise errors.PhotoDeletedError(
        f"photo {photo.id} was deleted; in the trash, it takes only a stricter preset, and a job "
        "can give it any other"
    )


API_DOCS[reprocess_photo] = EndpointDoc(
    "Start another run of a photo that is `done` or `failed`. `preset` names the preset (default: "
    "the photo's own), with its current parameters. `from_stage` names the first stage of the run "
    "(default: the first of the pipeline); the stages before it must be done, with the same "
    "parameters. `alt_text` replaces the photo's alt text.\n\n"
    "A stage skips its work if its input, version and parameters have not changed. The renditions "
    "of the previous run stay until a stage replaces them, but the new preset decides at once who "
    "gets them. The run ends with an outcome event, as after an upload.\n\n"
    "A preset that is stricter in access, gate or checks (see docs/reference/preset-changes.md) "
    "is also accepted while the photo is `queued` or `processing`, unless its file is being "
    "replaced. The run in progress then ends without an outcome, and the new run also repeats the "
    "stages before `from_stage` that it cannot reuse. A photo that detection has yet to judge "
    "keeps its gate and its checks. If the request names a preset or changes the photo's, a job "
    "that was created before it can only add restrictions.\n\n"
    "A photo in the trash takes only such a preset or one that drops a rendition, and keeps its "
    "own restrictions too. Its run starts when it is restored.",
    parameters=(ID,),
    body=json_body(
        ReprocessBody,
        REPROCESS_BODY_BYTES,
        required=False,
        as_before={},
        another_preset={"preset": "web"},
        from_a_stage={"from_stage": "watermark"},
        new_alt_text={"alt_text": "Two spaniels look out of a window"},
    ),
    responses={202: Response("Accepted.", Accepted, STATUS_LOCATION)},
    errors=(
        errors.PhotoDeletedError,
        errors.NotFinishedError,
        errors.StageNotReusableError,
        errors.UnknownPresetError,
        errors.UnknownStageError,
        errors.DetectionUnavailableError,
    ),
)
