"""A job as the API returns it."""

from datetime import datetime
from typing import Any, Self

from pydantic import BaseModel, Field

from photo_pipeline.api.services.search.photo_choice import SHOWN_IDS
from photo_pipeline.api.services.search.photo_query import ambiguous_words_field
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.runs.job import JobAction, JobState, StoredJob
from photo_pipeline.runtime.omitted_fields import is_empty, is_none


class JobDocument(BaseModel):
    """A job; `done`, `failed`, `skipped` and `left` add up to `total`."""

    id: str = Field(description="The job's number.")
    action: JobAction
    photos: dict[str, Any] = Field(
        description=f"As in the request, with at most {SHOWN_IDS} of the ids."
    )
    ambiguous_words: list[str] = ambiguous_words_field()
    warnings: list[str] = Field(
        default_factory=list,
        exclude_if=is_empty,
        description="Why `reprocess` may not apply the presets file: the file is not loaded, or "
        "lacks a preset that photos have. Only the response to `POST /jobs` has this field, and "
        "only if there are warnings. Their wording may change.",
    )
    to: str | None = Field(description="The preset to reprocess with.")
    from_stage: str | None = Field(description="The first stage to repeat.")
    state: JobState
    total: int = Field(description="The number of selected photos.")
    done: int = Field(description="Photos for which the action succeeded.")
    failed: int = Field(description="Photos for which the action failed.")
    skipped: int = Field(description="Photos that needed no action, such as deleted ones.")
    in_trash: int = Field(
        default=0,
        description="The selected photos in the trash, which the other numbers leave out. A "
        "deletion, `hide`, `unhide`, another preset and `reject_copies` also apply to them.",
    )
    preserved: int = Field(
        default=0,
        description="The skipped photos whose files an erasure or `empty_trash` has left, because "
        "a moderator has preserved them. Each is removed when its preservation ends.",
    )
    kept: int = Field(
        default=0,
        description="The skipped photos that stay as they are because of another request: hidden "
        "after `unhide`, deleted after `restore`, or in the trash after `empty_trash`.",
    )
    kept_by: dict[str, int] = Field(
        default_factory=dict,
        description="Whose requests these are, each with its number of photos: `owner`, `key`, "
        "the id of a job, or `ban` if the owner is banned. A photo can count for several.",
    )
    left: int = Field(description="Photos that are not finished yet.")
    waits_for: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="The id of an earlier job that must end first; otherwise missing.",
    )
    purges_owed: int = Field(
        description="The erased photos that a cache has yet to purge; exact once none is `left`. "
        "An erasure keeps running until this is 0. `GET /queues` says why a purge fails."
    )
    search_owed: bool = Field(
        default=False,
        exclude_if=is_empty,
        description="True while an erasure waits for the search index in PostgreSQL to drop the "
        "erased photos; otherwise missing.",
    )
    created_at: datetime = Field(description="When the job was created.")
    begins_at: datetime | None = Field(
        description="When a job with `begins_in_s` begins; null for others."
    )
    finished_at: datetime | None = Field(description="Null until the job has ended.")
    by: str | None = Field(description="The key or user that created the job.")
    key_id: str | None = Field(default=None, description="The id of that key.")
    by_owner: bool = Field(
        default=False,
        exclude_if=is_empty,
        description="True for the limited erasure that an owner's token starts; otherwise missing.",
    )
    ends_at: datetime | None = Field(description="An estimate.")
    reason: str | None = Field(description="Why the job has stopped by itself.")
    last_error: str | None = Field(description="Why the latest photo failed.")

    @classmethod
    def of(cls, job: StoredJob) -> Self:
        derived = {"id", "total", "skipped", "waits_for"}
        stored = job.model_dump(include=set(cls.model_fields) - derived)
        return cls(
            **stored,
            id=str(job.id),
            total=job.total - job.in_trash,
            skipped=job.skipped - job.ended_in_trash,
            left=job.left - (job.in_trash - job.ended_in_trash),
            waits_for=None if job.waits_for is None else str(job.waits_for),
            ends_at=job.ends_at(utc_now()),
            search_owed=not job.left and job.search_owed_since is not None,
        )
