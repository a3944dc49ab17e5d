"""Claims: who wants a photo hidden, or deleted.

A photo stays hidden or deleted while it has a claim. Each party has its own claim: the owner, all
API keys together, and each job. So a party can withdraw its request without undoing another one.

A job's claim has the time of the job's creation, and not the time at which the job reached the
photo. So the order of the requests decides, whichever job is faster.
"""

from collections.abc import Collection
from copy import replace
from datetime import datetime
from typing import Final

from pydantic import BaseModel, Field

from photo_pipeline.runtime.omitted_fields import is_empty, is_none

OWNER: Final = "owner"
KEY: Final = "key"

MAX_CLAIMS: Final = 20
"""A daily job may select the same photo for years, and the status document must stay small."""


class JobRef(BaseModel, frozen=True, extra="ignore"):
    """A job. Its time distinguishes it from a job with the same id that a backup lacks."""

    id: int
    created_at: datetime


class Claim(BaseModel, frozen=True, extra="ignore"):
    """One party's latest request. Without ``by_owner`` or ``job``, an API key has sent it."""

    at: datetime
    by_owner: bool = False
    job: JobRef | None = None
    repeats: JobRef | None = None  # the first job that ``job`` repeats

    @property
    def party(self) -> str:
        """OWNER, KEY, or the id of a job."""
        if self.job:
            return str(self.job.id)
        return OWNER if self.by_owner else KEY

    @property
    def series(self) -> JobRef | str:
        """A value that the claims of a job and of its repetitions have in common."""
        return self.repeats or self.job or self.party

    def is_from_party_of(self, other: Claim) -> bool:
        return (self.job, self.by_owner) == (other.job, other.by_owner)

    def is_repeated_by(self, other: Claim) -> bool:
        return self.series == other.series and self.at < other.at


class Claims(BaseModel, frozen=True, extra="ignore"):
    """The claims for hiding a photo, or those for deleting it, oldest first.

    ``changed_at`` is when a party last came or went, and the time of the recovery record that has
    these claims. A repeated request needs no record, so it does not count, unless it changes what
    the guests of shares get.
    """

    all: tuple[Claim, ...] = ()
    changed_at: datetime
    hidden_again: bool = Field(default=False, exclude_if=is_empty)
    """A request has hidden the photo although it was private. Stored claims may not say so."""
    shown_to_guests_at: datetime | None = Field(default=None, exclude_if=is_none)
    """The claims up to this time keep the photo private, but not from guests."""

    @property
    def against_guests(self) -> list[Claim]:
        """The claims that may keep the photo from the guests of a share."""
        shown_at = self.shown_to_guests_at
        return [each for each in self.all if shown_at is None or each.at > shown_at]

    @property
    def parties(self) -> tuple[str, ...]:
        """The parties, without the jobs that only repeat an earlier claim."""
        return tuple(each.party for each in self._originals)

    @property
    def jobs(self) -> list[JobRef]:
        return [each.job for each in self.all if each.job]

    @property
    def _originals(self) -> list[Claim]:
        return [each for each in self.all if not self._is_repetition(each)]

    def _is_repetition(self, claim: Claim) -> bool:
        return any(each.is_repeated_by(claim) for each in self.all)

    def plus(self, claim: Claim, at: datetime) -> Claims:
        """Add *claim*, in place of its party's earlier claim. *at* is the time of the change."""
        if any(each.is_from_party_of(claim) and each.at >= claim.at for each in self.all):
            return self
        others = [each for each in self.all if not each.is_from_party_of(claim)]
        if claim.job and len(others) >= MAX_CLAIMS:
            repetitions = [each for each in others if self._is_repetition(each)]
            if repetitions:
                others.remove(repetitions[0])
            elif not any(each.is_repeated_by(claim) for each in others):
                return self.plus(Claim(at=claim.at), at)  # no undo removes the claim of a key
        return self._with([*others, claim], at)

    def without_earlier(self, requested_at: datetime, at: datetime) -> Claims:
        """Remove the claims that a request from the time *requested_at* overrides."""
        return self._with([each for each in self.all if each.at > requested_at], at)

    def without_job(
        self, job_id: int, requested_at: datetime, at: datetime, *, intended: Claim | None = None
    ) -> Claims:
        """Remove the claim of a job, and those of its repetitions up to *requested_at*.

        *intended* is the claim of a job that may have been stopped before it reached the photo.
        """
        own = [each for each in self.all if each.job and each.job.id == job_id]
        if intended:
            own.append(intended)

        def is_undone(claim: Claim) -> bool:
            is_repetition = any(each.is_repeated_by(claim) for each in own)
            return claim in own or (is_repetition and claim.at <= requested_at)

        return self._with([each for each in self.all if not is_undone(each)], at)

    def as_key(self, jobs: Collection[JobRef]) -> Claims:
        """Turn the claims of these *jobs* into that of a key, which no undo removes."""
        claims = self._with([each for each in self.all if each.job not in jobs], self.changed_at)
        for claim in self.all:
            if claim.job in jobs:
                claims = claims.plus(Claim(at=claim.at), self.changed_at)
        return claims

    def _with(self, claims: list[Claim], at: datetime) -> Claims:
        oldest_first = tuple(sorted(claims, key=lambda each: each.at))
        changed = replace(self, all=oldest_first)
        if set(changed.parties) == set(self.parties):
            return changed
        return replace(changed, changed_at=at)


def only(claim: Claim, at: datetime) -> Claims:
    """Return the claims of a photo that was hidden or deleted at the time *at*."""
    return Claims(all=(claim,), changed_at=at)
