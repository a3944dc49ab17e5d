"""Create and show bulk jobs, and change their state."""

import re
from copy import replace
from datetime import timedelta
from functools import partial
from typing import Annotated, Any, Final

import structlog
from aiohttp import hdrs, web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import OPERATE
from photo_pipeline.api.contract import parts
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http import paging
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.job_document import JobDocument
from photo_pipeline.api.services.job_photos import photos_of_job, with_standard_names
from photo_pipeline.api.services.job_warnings import reprocessing_warnings
from photo_pipeline.api.services.search.photo_choice import (
    MAX_IDS,
    SELECTION_BYTES,
    Confirmation,
    PhotoChoice,
    hash_of_terms,
    refuse_ambiguous_words,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.runs.confirmation import (
    UNDO_TERMS,
    may_replace_any_preset,
    may_select_all,
    may_undo_too_much,
)
from photo_pipeline.domain.rules.runs.job import FAILED_IN_A_ROW, JobAction, JobState, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, RerunPlan, stage_named
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import (
    BODY_BYTES,
    OneOf,
    matching,
    read_body,
    read_query,
)

log = structlog.get_logger()

MAX_DELAY_S: Final = 3600  # the delay lets users undo a job, and is not meant for scheduling
_NUMBER: Final = "[0-9]{1,9}"
_INDIRECT: Final = (JobAction.ERASE, JobAction.REJECT_COPIES)  # other endpoints create these jobs
_REPEATABLE: Final = (JobAction.HIDE, JobAction.DELETE)  # their claims name the first job
_REFUSE_AMBIGUOUS_WORDS: Final = (JobAction.HIDE, JobAction.UNHIDE)
"""These refuse a search such as ``-4k``, as a deletion does. Releases have accepted it for the
other actions, which therefore only name the word."""
_CONFIRM_BY_HTTP: Final = (
    'If you mean all these photos, create the job with "state": "paused", check its total, and '
    'send {"state": "running"} to POST /jobs/{id}'
)
_HOW_TO_CONFIRM: Final = f"{_CONFIRM_BY_HTTP}; in the Python client, pass confirm=True"


class JobBody(BaseModel, frozen=True, extra="forbid"):
    """What to do with which photos."""

    action: Annotated[str, OneOf(tuple(each for each in JobAction if each not in _INDIRECT))]
    photos: dict[str, Any] = Field(
        description=f"`ids`: a list of at most {MAX_IDS} ids; or parameters of `GET /photos`; "
        "`{}` selects all photos. Preview the search before you delete: `q` also matches "
        "prefixes of translated label names. `folder` selects only the folder with exactly this "
        "spelling. If it has no photos, a folder that differs only in case or accents is used "
        "instead, but `delete` and `unhide` are refused. `restore` and `empty_trash` "
        "select only photos in the trash, which have no texts, folder or labels. A negation such "
        'as `"preset": "-lease"`, `"owner!": "sam"` or `"q": "!dog"` is refused: only a `-` in `q` '
        "excludes."
    )
    to: str | None = Field(
        default=None,
        max_length=100,
        description="With `reprocess`: the preset to use from now on. By default, each photo gets "
        "the current version of its own preset.",
    )
    from_stage: str | None = Field(
        default=None, max_length=100, description="With `reprocess`: the first stage of the runs."
    )
    state: Annotated[str, OneOf(("running", "paused"))] = Field(
        default="running", description="`paused`: wait until the state is changed."
    )
    begins_in_s: float = Field(
        default=0,
        ge=0,
        le=MAX_DELAY_S,
        description="Delay the start by this many seconds. Until then, `stopped` cancels the job "
        "without any effect.",
    )


class JobStateBody(BaseModel, frozen=True, extra="forbid"):
    """The new state of a job."""

    state: Annotated[str, OneOf(("running", "paused", "stopped"))]


class JobQuery(paging.PageQuery):
    """The query parameters of the list of jobs."""

    finished: bool | None = Field(
        default=None,
        description="With `false`, only running and paused jobs; with `true`, the others.",
    )
    cursor: Annotated[str | None, matching(_NUMBER, paging.EXPECTED_CURSOR)] = Field(
        default=None, description=paging.CURSOR
    )


class JobPage(BaseModel):
    """A page of jobs, newest first; ``next_cursor`` leads to the next page."""

    items: list[JobDocument]
    next_cursor: str | None


@Endpoint("POST /jobs", OPERATE, parts.OPERATION)
async def create_job(request: web.Request) -> web.Response:
    """Create a job."""
    body = await read_body(request, JobBody, limit=SELECTION_BYTES)
    services = request.app[SERVICES]
    now = utc_now()
    if body.action == JobAction.ARCHIVE and not await services.has_archive():
        raise _invalid("no process runs the role archive with PHOTO_ARCHIVE_URL", "action")
    action = JobAction(body.action)
    is_paused = body.state == JobState.PAUSED
    plan, from_stage = _plan_and_first_stage(body, services.plans)
    choice = PhotoChoice.parse(body.photos, services)
    if not is_paused:
        names = set(choice.values)
        _refuse_broad_undo(action, names)
        _refuse_broad_preset_change(body.to, names)
    is_exempt = may_select_all(action, body.to)
    confirmation = Confirmation(is_given=is_paused or is_exempt, remedy=_HOW_TO_CONFIRM)
    photos = await photos_of_job(action, choice, confirmation, services, now)
    words = choice.query.ambiguous_words()
    if body.action in _REFUSE_AMBIGUOUS_WORDS:
        refuse_ambiguous_words(words, f"a job that {body.action}s")
    warnings: list[str] = []
    if action is JobAction.REPROCESS:
        presets = choice.query.preset or None
        warnings = await reprocessing_warnings(services, to=body.to, selected_presets=presets)
    terms_hash = None
    if action in _REPEATABLE:
        terms_hash = await hash_of_terms(choice, services, by=caller_of(request).name)
    job = StoredJob(
        id=0,  # the store assigns the id
        action=action,
        photos=with_standard_names(choice.terms),
        terms_hash=terms_hash,
        ambiguous_words=tuple(words),
        to=plan.to.preset.name if plan.to else None,
        from_stage=from_stage,
        trash_s=services.settings.store.trash_s if action is JobAction.DELETE else 0,
        deleted_by_job=choice.selection.deleted_by_job,
        hidden_by_job=choice.selection.hidden_by_job,
        undone_claim=photos.undone_claim,
        state=JobState(body.state),
        total=0,
        created_at=now,
        begins_at=now + timedelta(seconds=body.begins_in_s) if body.begins_in_s else None,
        waiting=bool(body.begins_in_s),
        measured_at=now,
        by=caller_of(request).name,
        key_id=caller_of(request).key_id,
    )
    job = await services.stores.jobs.add(job, photos.ids, plan, photos.trashed_ids)
    log.info("job.created", job=job.id, action=job.action, photos=job.total, by=job.by)
    document = replace(JobDocument.of(job), warnings=warnings)
    return json_response(document, status=202)


def _refuse_broad_undo(action: JobAction, names: set[str]) -> None:
    if may_undo_too_much(action, names):
        danger = f"this would also {action} what owners, staff and other jobs have taken down"
        remedy = f"Send {UNDO_TERMS[action]} with the id of the job to undo, or ids"
        raise _invalid(f"{danger}. {remedy}. {_HOW_TO_CONFIRM}", "photos")


def _refuse_broad_preset_change(to: str | None, names: set[str]) -> None:
    if may_replace_any_preset(to, names):
        danger = (
            "this would replace the preset of each matching photo, and so may publish signed "
            "photos, or remove a blur or a watermark"
        )
        remedy = "Add the term preset with the preset to replace, or send ids"
        raise _invalid(f"{danger}. {remedy}. {_CONFIRM_BY_HTTP}", "photos")


def _plan_and_first_stage(body: JobBody, plans: Plans) -> tuple[RerunPlan, str | None]:
    """Return the presets and the first stage for a reprocess job; other jobs get an empty plan."""
    if body.action != JobAction.REPROCESS:
        if body.to or body.from_stage:
            raise _invalid("only for reprocess", "to" if body.to else "from_stage")
        return RerunPlan(), None
    from_stage = stage_named(body.from_stage, plans.pipeline) if body.from_stage else None
    presets = {each.name: _planned(each, plans) for each in plans.presets}
    if body.to:
        preset = plans.usable(plans.presets.named(body.to))
        return RerunPlan(to=presets[preset.name], presets=presets), from_stage
    return RerunPlan(presets=presets), from_stage


def _planned(preset: Preset, plans: Plans) -> PlannedPreset:
    """Return *preset* with its stages, and with the reason if it cannot be used now."""
    problem = None
    try:
        plans.usable(preset)  # only to check the preset
    except errors.DetectionUnavailableError as error:
        problem = error.message
    return PlannedPreset(preset=preset, pipeline=plans.stages_of(preset), problem=problem)


def _invalid(reason: str, field: str) -> errors.InvalidRequestError:
    return errors.InvalidRequestError(f"invalid request body: {field}: {reason}")


@Endpoint("GET /jobs", OPERATE, parts.OPERATION)
async def list_jobs(request: web.Request) -> web.Response:
    """List jobs."""
    query = read_query(request, JobQuery)
    before = int(query.cursor) if query.cursor else None
    read = partial(request.app[SERVICES].stores.jobs.page, before, finished=query.finished)
    jobs, cursor = await paging.read_page(read, query.limit, lambda job: str(job.id))
    page = JobPage(items=[JobDocument.of(job) for job in jobs], next_cursor=cursor)
    return paging.page_response(request, "/jobs", page, cursor)


@Endpoint("GET /jobs/{id}", OPERATE, parts.OPERATION)
async def get_job(request: web.Request) -> web.Response:
    """Show a job."""
    job = await request.app[SERVICES].stores.jobs.get(_job_id(request))
    return json_response(JobDocument.of(job), headers={hdrs.CACHE_CONTROL: "no-cache"})


@Endpoint("POST /jobs/{id}", OPERATE, parts.OPERATION)
async def change_job(request: web.Request) -> web.Response:
    """Pause, resume or stop a job."""
    body = await read_body(request, JobStateBody)
    jobs = request.app[SERVICES].stores.jobs
    saved = None
    # Retry on a conflict: save() returns None if the job has changed since it was read.
    while saved is None:
        job = await jobs.get(_job_id(request))
        changed = job.change_state(JobState(body.state), utc_now())
        saved = await jobs.save(changed)
    log.info("job.changed", job=saved.id, state=saved.state, by=caller_of(request).name)
    return json_response(JobDocument.of(saved))


def _job_id(request: web.Request) -> int:
    text = request.match_info["id"]
    if re.fullmatch(_NUMBER, text, re.ASCII) is None:
        raise errors.UnknownJobError(f"no job {text}")
    return int(text)


_ID: Final = parts.in_path("id", "The job's id.", parts.EXAMPLES["createJob 202"]["id"])

API_DOCS[create_job] = EndpointDoc(
    "Create a background job that reprocesses, deletes or restores many photos, makes them "
    "private (`hide`) or no longer private (`unhide`), copies their missing files to the archive "
    "(`archive`), or reads the metadata of their originals again without making renditions "
    "(`read_metadata`). The job handles each photo that matches at the time of the request, once. "
    "New uploads take priority over reprocessing, but `hide` needs no worker, and does not "
    "wait.\n\n"
    "A job also reaches the matching photos in the trash, and counts them in `in_trash`. A "
    "deletion keeps their owners from restoring them. `hide`, `unhide` and another preset apply "
    "when they are restored.\n\n"
    "The later request wins: `unhide` and `restore` skip a photo that was hidden or deleted after "
    "the job was created. With `hidden_by_job` or `deleted_by_job`, they undo only that job and "
    "its repetitions, and skip the photos that somebody else has hidden or deleted too. `kept` and "
    "`kept_by` count these photos.\n\n"
    "`empty_trash` ends the time in the trash, and removes the photos' files for good. Preserved "
    "files stay. It skips a photo that was restored meanwhile, even if it was deleted again, and "
    "the photos of an earlier restore that has not ended, or that fails meanwhile.\n\n"
    "These jobs get `400` unless you create them `paused`, and then start them with "
    "`POST /jobs/{id}`: every job without terms, except `reprocess` without `to`; `unhide` and "
    "`restore` without `ids`, `id`, or the term that undoes a job; and a job with `to` but without "
    "`preset`, `ids` or `id`. `unhide` keeps a banned owner's photos private, unless it undoes a "
    "job.\n\n"
    "`begins_in_s` lets users undo a deletion: the job exists at once, but does nothing "
    "until `begins_at`. `POST /jobs/{id}` with `stopped` cancels it before any photo changes.\n\n"
    "Stored photos stay unchanged until the job reprocesses them, but a photo that has never been "
    "`done` gets a stricter preset before its next stage. Each gets an "
    "outcome event, as after an upload. A job stops by itself after many failures, for example "
    f"{FAILED_IN_A_ROW} in a row; `reason` says why.",
    body=parts.json_body(
        JobBody,
        SELECTION_BYTES,
        reprocess_photos_of_a_preset={"action": "reprocess", "photos": {"preset": "web"}},
        another_preset={"action": "reprocess", "photos": {"preset": "default"}, "to": "web"},
        delete_photos={"action": "delete", "photos": {"ids": [parts.PHOTO_ID]}},
        delete_photos_with_undo={
            "action": "delete",
            "photos": {"ids": [parts.PHOTO_ID]},
            "begins_in_s": 30,
        },
        restore_from_the_trash={
            "action": "restore",
            "photos": {"deleted_from": "2026-12-24"},
            "state": "paused",
        },
        undo_a_deletion_job={"action": "restore", "photos": {"deleted_by_job": "12"}},
        empty_the_trash={"action": "empty_trash", "photos": {}, "state": "paused"},
        hide_the_photos_of_an_owner={"action": "hide", "photos": {"owner": "ada"}},
        undo_a_job_that_hides={"action": "unhide", "photos": {"hidden_by_job": "13"}},
        complete_the_archive={"action": "archive", "photos": {}, "state": "paused"},
        fill_in_dates_and_titles={"action": "read_metadata", "photos": {}, "state": "paused"},
    ),
    responses={202: Response("Accepted.", JobDocument)},
    errors=(errors.UnknownPresetError, errors.UnknownStageError, errors.DetectionUnavailableError),
)
API_DOCS[list_jobs] = EndpointDoc(
    "Return a page of jobs, newest first. Jobs are kept for 90 days after their end.",
    query=JobQuery,
    responses={200: parts.documented_page(JobPage, "/jobs", "listJobs")},
)
API_DOCS[get_job] = EndpointDoc(
    "Return a job with its progress.",
    parameters=(_ID,),
    responses={200: Response("The job.", JobDocument, parts.NO_CACHE)},
    errors=(errors.UnknownJobError,),
)
API_DOCS[change_job] = EndpointDoc(
    "Pause a job, resume it (`running`), or stop it permanently. Photos in progress are finished. "
    "A job that has stopped by itself can be resumed too.",
    parameters=(_ID,),
    body=parts.json_body(
        JobStateBody,
        BODY_BYTES,
        pause={"state": "paused"},
        resume={"state": "running"},
        stop={"state": "stopped"},
    ),
    responses={200: Response("The job in its new state.", JobDocument)},
    errors=(errors.UnknownJobError, errors.JobEndedError),
)
