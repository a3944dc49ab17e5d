"""Claims keep their meaning in stored photos that lack them, and within their limit."""

from datetime import timedelta

from photo_pipeline.domain.photo import TimelineEntry, utc_now
from photo_pipeline.domain.rules.privacy import hiding_claims
from photo_pipeline.domain.rules.removal.deletion_claims import deletion_claims
from photo_pipeline.domain.values.claims import KEY, MAX_CLAIMS, OWNER, Claim, Claims, JobRef, only
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from support.pipeline import make_photo

START = utc_now()


def at(seconds: int):
    return START + timedelta(seconds=seconds)


def of_job(job_id: int) -> Claim:
    return Claim(at=at(job_id), job=JobRef(id=job_id, created_at=at(job_id)))


def tombstone(deleted_at, **fields):
    entry = TimelineEntry(at=deleted_at, type=EventType.PHOTO_DELETED, by_owner=True)
    return make_photo(status=PhotoStatus.DELETED, timeline=(entry,), **fields)


def test_jobs_beyond_the_limit_count_as_a_key() -> None:
    claims = Claims(changed_at=START)
    job_ids = range(1, 3 * MAX_CLAIMS)
    for job_id in job_ids:
        claims = claims.plus(of_job(job_id), at(job_id))
    assert len(claims.all) == MAX_CLAIMS + 1

    for job_id in job_ids:
        claims = claims.without_job(job_id, at(100), at(100))
    assert claims.parties == (KEY,)


def test_hiding_by_0_6_overrides_the_stored_claims() -> None:
    stale = only(of_job(1), at(1))

    published = make_photo(hidden_by=stale)
    draft = make_photo(hidden_by=stale, private=True, private_by_owner=True, taken_down_at=at(5))

    assert hiding_claims(published).parties == ()
    assert hiding_claims(draft).all == (Claim(at=at(5), by_owner=True),)


def test_deletion_that_0_6_has_repeated_counts_as_a_key() -> None:
    job = of_job(1)
    photo = tombstone(
        at(2), deleted_by=only(job, at(2)), deletion_job=job.job, deleted_again_at=at(3)
    )

    assert deletion_claims(photo).parties == ("1", KEY)


def test_later_deletion_by_0_6_overrides_the_stored_claims() -> None:
    photo = tombstone(at(5), deleted_by=only(of_job(1), at(2)))

    assert deletion_claims(photo).parties == (OWNER,)
