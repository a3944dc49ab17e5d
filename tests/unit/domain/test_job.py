"""The numbers of a job, its estimated end, and when it stops by itself."""

from datetime import UTC, datetime, timedelta

import pytest

from photo_pipeline.domain.rules.runs.job import (
    ActivePhoto,
    JobAction,
    JobState,
    PhotoResult,
    Result,
    StoredJob,
)
from photo_pipeline.errors import JobEndedError

START = datetime(2026, 1, 1, tzinfo=UTC)
DONE, FAILED, SKIPPED = (PhotoResult(result) for result in Result)


def _job(total: int = 1000) -> StoredJob:
    return StoredJob(
        id=7,
        action=JobAction.REPROCESS,
        photos={},
        total=total,
        created_at=START,
        measured_at=START,
    )


def _after(job: StoredJob, ends: list[PhotoResult], at: datetime = START) -> StoredJob:
    first = job.ended
    for number, end in enumerate(ends, first):
        photo = ActivePhoto(id=str(number), run=1)
        job = job.begin((photo,)).end({photo.id: end}, at)
        assert job.done + job.failed + job.skipped + job.left == job.total
    return job


@pytest.mark.parametrize(
    ("ends", "state"),
    [
        ([FAILED] * 19 + [DONE] + [FAILED] * 8, JobState.RUNNING),
        ([FAILED] * 20, JobState.STOPPED),
        ([FAILED] * 10 + [SKIPPED] * 500 + [FAILED] * 10, JobState.STOPPED),
        (([FAILED] + [DONE] * 19) * 10, JobState.STOPPED),  # 5 % of 200
        (([FAILED] + [DONE] * 24) * 16, JobState.RUNNING),  # 4 % of 400
    ],
)
def test_many_failures_stop_a_job(ends: list[PhotoResult], state: JobState) -> None:
    job = _after(_job(), ends)
    assert job.state is state
    assert (job.reason is None) is (state is JobState.RUNNING)


def test_a_job_is_done_after_its_last_photo_even_if_that_failed() -> None:
    job = _after(_job(20), [FAILED] * 20)
    assert (job.state, job.reason, job.finished_at) == (JobState.DONE, None, START)


def test_a_photo_is_counted_once() -> None:
    job = _job().begin((ActivePhoto(id="a", run=1),)).end({"a": DONE}, START)
    assert job.end({"a": DONE, "b": FAILED}, START) == job


def test_end_is_estimated_from_the_speed() -> None:
    job, now = _job(), START
    assert job.ends_at(now) is None
    for _ in range(10):
        now += timedelta(seconds=10)
        job = _after(job, [DONE] * 20, now).measure(now)
    assert job.ends_at(now) == now + timedelta(seconds=400)  # 800 left, 2 a second
    for _ in range(30):  # nothing ends any more
        now += timedelta(seconds=10)
        job = job.measure(now)
    later = job.ends_at(now)
    assert later is not None
    assert later > now + timedelta(seconds=4000)
    assert job.change_state(JobState.PAUSED, now).ends_at(now) is None


def test_stalled_job_has_no_estimate_beyond_the_last_date() -> None:
    now = START + timedelta(seconds=10)
    job = _after(_job(), [DONE] * 20, now).measure(now)
    estimates = []
    for _ in range(360):  # no photo ends for an hour, so the speed decays
        now += timedelta(seconds=10)
        job = job.measure(now)
        estimates.append(job.ends_at(now))
    assert estimates[0] is not None
    assert estimates[-1] is None


def test_a_stopped_job_stays_stopped_unless_it_stopped_by_itself() -> None:
    stopped = _job().change_state(JobState.STOPPED, START)
    with pytest.raises(JobEndedError):
        stopped.change_state(JobState.RUNNING, START)
    by_itself = _after(_job(), [FAILED] * 20)
    assert by_itself.change_state(JobState.RUNNING, START).state is JobState.RUNNING
    assert by_itself.change_state(JobState.STOPPED, START) == by_itself
