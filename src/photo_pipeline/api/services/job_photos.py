"""Select the photos of a new job, according to its action."""

from collections.abc import AsyncIterator, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Any, Final

from photo_pipeline.api.services import Services
from photo_pipeline.api.services.search.photo_choice import (
    Confirmation,
    PhotoChoice,
    Terms,
    choose_photos,
    choose_trashed,
    choose_with_trash,
    refuse_negations,
)
from photo_pipeline.api.services.search.photo_query import PhotoTerms
from photo_pipeline.domain.rules.runs.confirmation import UNDO_TERMS
from photo_pipeline.domain.rules.runs.job import OPPOSITES, JobAction, StoredJob
from photo_pipeline.domain.values.claims import Claim
from photo_pipeline.errors import UnknownJobError
from photo_pipeline.runtime.http.validation import find_parameter
from photo_pipeline.storage.mongo.jobs import MongoJobs

_ONLY_IN_TRASH: Final = (JobAction.RESTORE, JobAction.EMPTY_TRASH)
_REACH_THE_TRASH: Final = (JobAction.DELETE, JobAction.HIDE, JobAction.UNHIDE, JobAction.REPROCESS)
_TERM_NAMES: Final = tuple(
    field.alias or name for name, field in PhotoTerms.model_fields.items() if name != "metadata"
)
"""The names in ``metadata`` are the client's own, so they keep their spelling."""


@dataclass(frozen=True, slots=True)
class JobPhotos:
    """The photos of a job. Read ``trashed_ids`` after ``ids``."""

    ids: AsyncIterator[Sequence[str]]
    trashed_ids: AsyncIterator[Sequence[str]] | None = None
    undone_claim: Claim | None = None  # see ``StoredJob``


async def photos_of_job(
    action: JobAction,
    choice: PhotoChoice,
    confirmation: Confirmation,
    services: Services,
    now: datetime,
) -> JobPhotos:
    """Return the photos that *choice* selects for *action*, or raise InvalidRequestError."""
    refuse_negations(choice.query, services)
    undone = await _job_to_undo(action, choice, services)
    if undone is None:
        return await _matching_photos(action, choice, confirmation, services, now)
    if undone.finished_at is None or undone.needs_work:  # a stopped job ends its active photos
        # That job may change further photos until this job begins, so select all its photos.
        photos = JobPhotos(_listed_ids(undone, services.all_stores.jobs))
    else:
        photos = await _matching_photos(action, choice, confirmation, services, now)
    return replace(photos, undone_claim=undone.claim)


def with_standard_names(terms: Terms) -> Terms:
    """Return *terms* with the parser's names, such as ``keyword`` for ``key_word``."""
    renamed: dict[str, Any] = {}
    for sent_name, value in terms.items():
        name = find_parameter(sent_name, _TERM_NAMES) or sent_name
        if name in renamed:  # it was sent in two spellings
            renamed[name] = [*_as_list(renamed[name]), *_as_list(value)]
        else:
            renamed[name] = value
    return renamed


def _as_list(value: Any) -> list[Any]:
    return value if isinstance(value, list) else [value]


async def _matching_photos(
    action: JobAction,
    choice: PhotoChoice,
    confirmation: Confirmation,
    services: Services,
    now: datetime,
) -> JobPhotos:
    if action in _ONLY_IN_TRASH:
        restoring = action is JobAction.RESTORE
        return JobPhotos(choose_trashed(choice, services, confirmation, restoring=restoring))
    if action in _REACH_THE_TRASH:
        deleting = action is JobAction.DELETE
        publishing = action is JobAction.UNHIDE
        chosen = await choose_with_trash(
            choice, services, confirmation, deleting=deleting, publishing=publishing, since=now
        )
        return JobPhotos(*chosen)
    return JobPhotos(choose_photos(choice, services, confirmation))


async def _job_to_undo(
    action: JobAction, choice: PhotoChoice, services: Services
) -> StoredJob | None:
    """Return the job that a new job undoes for all its photos."""
    if choice.query.sent_terms != {UNDO_TERMS.get(action)}:
        return None
    try:
        job = await services.all_stores.jobs.get(int(choice.values[UNDO_TERMS[action]]))
    except UnknownJobError:  # it has expired, but its claims remain
        return None
    return job if job.action is OPPOSITES[action] else None


async def _listed_ids(job: StoredJob, jobs: MongoJobs) -> AsyncIterator[Sequence[str]]:
    yield await jobs.photo_ids(job)
