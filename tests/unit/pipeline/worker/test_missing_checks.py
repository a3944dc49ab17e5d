"""A missing model or a slow role neither passes a photo nor takes a passed one offline."""

from dataclasses import replace

import pytest

from photo_pipeline.domain.messages.search import SearchResponse
from photo_pipeline.domain.photo import Report, TimelineEntry, utc_now
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.rules.review_changes import photo_reported
from photo_pipeline.domain.rules.runs.job import ActivePhoto, JobAction, Result, StoredJob
from photo_pipeline.domain.rules.runs.reprocessing import PlannedPreset, RerunPlan
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Stage
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.errors import SearchSlowError, SearchUnavailableError
from photo_pipeline.pipeline.worker.execution import phrase_vectors
from photo_pipeline.reconcile.jobs.actions import Reprocess
from photo_pipeline.reconcile.jobs.gate_problems import GateProblems
from photo_pipeline.runtime.health.checks import FailedCheck
from photo_pipeline.storage.mongo.jobs import MongoJobs
from support.fakes.outbox import outbox_of
from support.pipeline import DELAYS_S, FUSED, World, make_photo, tiny_stage
from support.servers.shared_database import empty_database
from support.waiting import until_next_millisecond

RULES = {"rules": {"pets": ["a cat"]}}


def gated(detect=None, **fields):
    return Preset(name="p", gate=Gate.HOLD, stages={"first": {}, "detect": detect or {}}, **fields)


class Service(World):
    """A pipeline whose NSFW model and role ``search`` a test can take away."""

    def __init__(self, *, fused=False):
        detect = Stage(
            version=1,
            parameters=DetectParameters,
            transform=self._detect,
            reads=lambda _: (ORIGINAL,),
            complete=lambda _: False,
        )
        super().__init__(fused=fused, stages={"first": tiny_stage(ORIGINAL, "1"), "detect": detect})
        self.has_model = True
        self.missing_detectors = []
        self.search_errors = []

    def _detect(self, _, parameters):
        if not self.has_model:
            return Output(facts={"detectors": {"unsafe": {"status": "not_run", "reason": "gone"}}})
        reports = {"unsafe": {"status": "run"}}
        facts = {"detectors": reports, "unsafe": {"score": 0.0, "band": "ok"}}
        if parameters.rules and isinstance(parameters.phrase_vectors, str):
            reports["rules"] = {"status": "not_run", "reason": parameters.phrase_vectors}
            facts["flags"] = [{"kind": "rule", "name": "pets", "checked": False}]
        return Output(facts=facts)

    async def _ask(self, request):
        if self.search_errors:
            raise self.search_errors.pop()
        return SearchResponse(request_id="", vectors=tuple(map(str.encode, request.phrases)))

    async def _reported(self):
        return [
            FailedCheck(check=name, reason="gone", processes=[]) for name in self.missing_detectors
        ]

    def consumer(self, name):
        consumer = super().consumer(name)
        vectors = phrase_vectors.PhraseVectors(self._ask)
        return replace(consumer, runner=replace(consumer.runner, phrase_vectors=vectors))

    async def upload(self, preset):
        photo = make_photo(tuple(self.stages), preset=preset, moderation=Moderation(gate=Gate.HOLD))
        await self.accept(photo)
        await self.run()
        return await self.photos.get(photo.id)

    async def job(self, photo, preset):
        """Reprocess *photo* in a job; return the job's result for it, and the photo."""

        async def ids():
            yield [photo.id]

        jobs = MongoJobs(empty_database())
        times = {"created_at": photo.created_at, "measured_at": photo.created_at}
        job = StoredJob(id=0, action=JobAction.REPROCESS, photos={}, total=0, **times)
        plan = RerunPlan(to=PlannedPreset(preset=preset, pipeline=photo.pipeline))
        job = await jobs.add(job, ids(), plan)
        problems = GateProblems(self._reported, self._ask)
        action = Reprocess(jobs, self.photos, self.blocklist, outbox_of(self), problems)
        step = job, ActivePhoto(id=photo.id, run=photo.run), (photo.run, PhotoStatus.DONE)
        result = await action(*step)
        await self.run()
        return result or await action(*step), await self.photos.get(photo.id)


@pytest.fixture(autouse=True)
def search_is_turned_on(monkeypatch):
    monkeypatch.setattr(phrase_vectors, "siglip_turned_off", lambda: None)
    monkeypatch.setattr(phrase_vectors, "STARTUP_WAIT_S", 0)


@FUSED
async def test_later_run_ends_the_hold_of_a_missing_model(fused):
    service = Service(fused=fused)
    service.has_model = False
    held = await service.upload(gated())
    assert (held.status, held.moderation.verdict) == (PhotoStatus.DONE, Verdict.REVIEW)

    result, held = await service.job(held, gated())
    assert (result.result, result.error) == (Result.FAILED, "detection did not run: gone")

    service.has_model = True
    result, passed = await service.job(held, gated())
    assert (result.result, passed.public) == (Result.DONE, True)


@pytest.mark.parametrize(
    ("detect", "missing"),
    [
        ({}, "unsafe"),
        ({"review": 0.1}, "unsafe"),
        (RULES, "tags"),
        ({"review_codes": True}, "codes"),
        ({"review_text": ["phone"]}, "text"),
    ],
)
async def test_job_leaves_a_passed_photo_alone_while_a_model_is_missing(detect, missing):
    service = Service()
    passed = await service.upload(gated())
    service.missing_detectors = [missing]

    result, after = await service.job(passed, gated(detect))

    assert (result.result, result.error) == (
        Result.FAILED,
        f"the detector {missing!r} cannot run: gone",
    )
    assert after == passed


async def test_job_ignores_models_that_the_gate_does_not_need():
    service = Service()
    service.missing_detectors = ["labels", "faces", "tags", "codes", "text"]

    result, _ = await service.job(await service.upload(gated()), gated())

    assert result.result is Result.DONE


async def test_job_waits_for_a_slow_search_and_fails_without_one():
    service = Service()
    passed = await service.upload(gated())
    service.search_errors = [SearchUnavailableError("not running"), SearchSlowError()]

    with pytest.raises(SearchSlowError):  # the job repeats the step
        await service.job(passed, gated(RULES))
    result, after = await service.job(passed, gated(RULES))

    assert result.error == "the rules cannot be checked: not running"
    assert after == passed


async def test_job_applies_a_restriction_although_a_model_is_missing():
    service = Service()
    passed = await service.upload(gated())
    service.missing_detectors = ["unsafe"]

    _, after = await service.job(passed, gated(serve=Serve.SIGNED))

    assert not after.public


@FUSED
async def test_passed_photo_keeps_verdict_and_results_if_the_worker_lacks_the_model(fused):
    service = Service(fused=fused)
    passed = await service.upload(gated())
    service.has_model = False  # no worker has reported this yet

    result, after = await service.job(passed, gated())

    assert result.result is Result.FAILED
    assert (after.error.stage, after.error.code) == ("detect", "detection_unavailable")
    assert after.error.message.startswith("detection did not run: gone")
    assert (after.moderation, after.detection) == (passed.moderation, passed.detection)
    assert after.public


@FUSED
@pytest.mark.parametrize(
    ("errors", "verdict"),
    [
        ([SearchSlowError()] * len(DELAYS_S), Verdict.PASSED),
        ([SearchSlowError()] * (len(DELAYS_S) + 2), Verdict.REVIEW),
        ([SearchUnavailableError()], Verdict.REVIEW),
    ],
    ids=["slow", "slow in every attempt", "not running"],
)
async def test_slow_search_gets_the_usual_retries(fused, errors, verdict):
    service = Service(fused=fused)
    service.search_errors = list(errors)

    photo = await service.upload(gated(RULES))

    assert (photo.status, photo.moderation.verdict) == (PhotoStatus.DONE, verdict)


@FUSED
async def test_run_that_an_earlier_release_has_started_keeps_the_hold_of_a_report(fused):
    """A stored verdict may have changed neither at the report nor at the start of the run."""
    service = Service(fused=fused)
    held = Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW, reason="detection did not run: gone")
    photo = make_photo(tuple(service.stages), preset=gated(), moderation=held)
    report = TimelineEntry(
        at=photo.created_at, type=EventType.PHOTO_REPORTED, report=Report(hold=True)
    )
    reported = {"timeline": (*photo.timeline, report), "report_count": 1}

    await service.accept(photo.model_copy(update=reported))
    await service.run()

    after = await service.photos.get(photo.id)
    assert (after.status, after.public) == (PhotoStatus.DONE, False)
    assert after.moderation.held_by_report


@FUSED
@pytest.mark.parametrize("hold", [False, True])
async def test_report_during_the_later_detection_counts(fused, hold):
    service = Service(fused=fused)
    service.has_model = False
    held = await service.upload(gated())
    service.has_model = True
    run_stage = service.executor.run

    async def report_and_run(step, inputs):
        if step.stage == "detect":
            photo = await service.photos.get(held.id)
            change = photo_reported(photo, Report(hold=hold), reason=None, at=utc_now())
            assert (await service.photos.apply(photo.id, photo.run, change)).applied
        return await run_stage(step, inputs)

    service.executor.run = report_and_run
    await until_next_millisecond()
    await service.reprocess(held.id)
    await service.run()

    after = await service.photos.get(held.id)
    assert (after.status, after.report_count, after.public) == (PhotoStatus.DONE, 1, not hold)
