"""Moderation: verdicts of detection and moderators, and their events."""

from datetime import timedelta
from typing import Any, cast

import pytest
from PIL import Image

from photo_pipeline.detectors.inference import model_files
from photo_pipeline.domain.photo import DETECT, Photo, Report, StageSlot, utc_now
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.rules.review_changes import decision_undone, photo_judged, photo_reported
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.moderation import (
    Gate,
    Moderation,
    Verdict,
    awaiting,
    decided,
    judged,
)
from photo_pipeline.domain.values.stage import ORIGINAL, PLACEHOLDER
from photo_pipeline.domain.values.status import EventType, PhotoStatus, StageStatus
from photo_pipeline.domain.views.document import status_document
from photo_pipeline.domain.views.summary import summary
from photo_pipeline.errors import DetectionUnavailableError, InvalidPresetError
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.pipeline.stages import detect, resize
from photo_pipeline.reconcile.outbox import MIN_AGE_S, flush_outbox
from photo_pipeline.runtime.metrics import Metrics
from support.fakes.blobs import FakeBlobs
from support.fakes.dead_letters import FakeDeadLetters
from support.fakes.faults import FaultInjector, ProcessKilled
from support.fakes.photos import FakePhotos
from support.fakes.publisher import FakePublisher
from support.pictures import save
from support.pipeline import make_photo

RUN = {"unsafe": {"status": "run"}}
ADA = "ada@example.org"


def detected(band: str) -> dict[str, Any]:
    return {"unsafe": {"score": 0.5, "band": band}, "detectors": RUN}


@pytest.mark.parametrize(
    ("gate", "facts", "verdict"),
    [
        (Gate.HOLD, detected("ok"), Verdict.PASSED),
        (Gate.HOLD, detected("review"), Verdict.REVIEW),
        (Gate.HOLD, detected("block"), Verdict.REVIEW),
        (Gate.BLOCK, detected("ok"), Verdict.PASSED),
        (Gate.BLOCK, detected("review"), Verdict.REVIEW),
        (Gate.BLOCK, detected("block"), Verdict.BLOCKED),
        # A photo is never released just because no detector ran.
        (Gate.HOLD, {}, Verdict.REVIEW),
        (Gate.HOLD, {"unsafe": {"score": 0.0, "band": "ok"}}, Verdict.REVIEW),
        (
            Gate.BLOCK,
            {**detected("ok"), "detectors": {"unsafe": {"status": "failed", "reason": "broken"}}},
            Verdict.REVIEW,
        ),
        (Gate.HOLD, detected("splendid"), Verdict.REVIEW),
    ],
)
def test_the_verdict_follows_detection_and_gate(
    gate: Gate, facts: dict[str, Any], verdict: Verdict
) -> None:
    found = judged(Moderation(gate=gate), facts, utc_now())
    assert found.verdict is verdict
    assert found.released is (verdict is Verdict.PASSED)
    assert (found.reason is None) is (verdict is Verdict.PASSED)


def test_resize_records_whether_the_original_moves() -> None:
    frames = [Image.new("RGB", (8, 8), colour) for colour in ("red", "blue")]
    for format_, more in (("GIF", {}), ("PNG", {"default_image": True}), ("WEBP", {})):
        moving = save(frames[0], format_, save_all=True, append_images=frames[1:], **more)
        facts = resize.resize({ORIGINAL: moving}, resize.ResizeParameters()).facts
        photo = make_photo()
        slot = photo.stages["first"].model_copy(update={"facts": facts})
        assert photo.model_copy(update={"stages": {**photo.stages, "first": slot}}).moves
    still = resize.resize({ORIGINAL: save(frames[0])}, resize.ResizeParameters()).facts
    assert "animated" not in still


@pytest.mark.parametrize(
    ("unchecked", "reason"),
    [
        (["pages"], None),
        (["frames"], "detection did not check: frames"),
        (["sensor", "pages"], "detection did not check: sensor"),
    ],
)
def test_every_unchecked_part_but_pages_holds(unchecked: list[str], reason: str | None) -> None:
    facts = detected("ok") | {"unchecked": unchecked}
    found = judged(Moderation(gate=Gate.HOLD), facts, utc_now())
    assert (found.released, found.reason) == (reason is None, reason)


def test_a_moderators_decision_overrides_detection() -> None:
    now = utc_now()
    doubted = judged(Moderation(gate=Gate.HOLD), detected("review"), now)
    rejected = decided(doubted, approve=False, by=ADA, reason="no", at=now)
    assert (rejected.verdict, rejected.by, rejected.reason) == (Verdict.REJECTED, ADA, "no")
    again = judged(rejected, detected("ok"), now + timedelta(1))
    assert (again.verdict, again.by, again.at, again.band) == (Verdict.REJECTED, ADA, now, "ok")
    assert awaiting(Gate.BLOCK, rejected) == rejected.model_copy(update={"gate": Gate.BLOCK})
    assert awaiting(Gate.HOLD, doubted) == awaiting(Gate.OFF, doubted) == doubted
    # A preset without a gate does not release a rejected photo.
    assert awaiting(Gate.OFF, rejected) == rejected  # with its gate, for a later undo
    approved = decided(doubted, approve=True, by=ADA, reason=None, at=now)
    assert awaiting(Gate.OFF, approved) is None


STAGES = {"detect": detect.STAGE}


def presets(**table: Any) -> Any:
    table = {"detect": {"rendition": ORIGINAL}, **table}
    return make_presets({"default": table, "gated": table}, STAGES)


def test_the_gate_is_part_of_the_preset_version() -> None:
    off, hold = presets(gate="off").named("gated"), presets(gate="hold").named("gated")
    assert (off.gate, hold.gate) == (Gate.OFF, Gate.HOLD)
    assert hold.version == presets().named("gated").version
    assert len({off.version, hold.version, presets(gate="block").named("gated").version}) == 3


@pytest.mark.parametrize(
    ("table", "error"),
    [
        ({"gate": "shut"}, "gated.gate: must be one of off, hold, block"),
        ({"gate": ["hold"]}, "gated.gate: must be one of"),
        ({"gate": "hold", "detect": False}, "gated.gate: needs the detector 'unsafe'"),
    ],
)
def test_an_invalid_gate_is_an_error(table: dict[str, Any], error: str) -> None:
    with pytest.raises(InvalidPresetError, match=error):
        presets(**table)


def test_a_preset_with_a_gate_is_refused_without_the_detector(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    plans = Plans(presets(gate="hold"), STAGES)
    gated = plans.presets.named("gated")
    monkeypatch.setattr(model_files, "find_spec", lambda _: None)
    with pytest.raises(DetectionUnavailableError, match=r"unsafe: .*pip install"):
        plans.usable(gated)
    off = presets(gate="off").named("gated")
    assert plans.usable(off) is off


def held(verdict: Verdict = Verdict.REVIEW, **more: Any) -> Photo:
    moderation = Moderation(gate=Gate.HOLD, verdict=verdict)
    photo = make_photo(status=PhotoStatus.DONE, moderation=moderation)
    slot = photo.stages["first"].model_copy(update={"facts": {PLACEHOLDER: "data:,"}})
    return photo.model_copy(update={"stages": {**photo.stages, "first": slot}, **more})


@pytest.mark.parametrize("verdict", list(Verdict))
def test_a_held_photo_shows_only_its_status(verdict: Verdict) -> None:
    photo = held(verdict)
    shown = verdict in {Verdict.PASSED, Verdict.APPROVED}
    assert photo.withholds("640") is photo.withholds(ORIGINAL) is not shown
    for shown_document in (status_document(photo), summary(photo)):
        assert (shown_document.links.original is not None) is shown
        assert (shown_document.placeholder is not None) is shown
        assert shown_document.moderation == photo.moderation


class Service:
    """A service that loses its processes but keeps its data."""

    def __init__(self, photo: Photo) -> None:
        self.photo_id = photo.id
        self.photos = FakePhotos()
        self.publisher = FakePublisher(FaultInjector())
        self.outbox = Outbox(self.photos, FakeBlobs(), self.publisher, FakeDeadLetters())

    def use(self, faults: FaultInjector) -> None:
        self.photos._injector = self.publisher.injector = faults

    async def decide(self, *, approve: bool) -> None:
        photo = await self.photos.get(self.photo_id)
        assert photo.moderation is not None
        now = max(utc_now(), photo.timeline[-1].at + timedelta(milliseconds=1))
        verdict = decided(photo.moderation, approve=approve, by=ADA, reason="why", at=now)
        change = photo_judged(photo, verdict, at=now)
        result = await self.photos.apply(photo.id, photo.run, change)
        assert result.applied
        await self.outbox.flush(result.photo, sends_work=False)

    async def recover(self) -> None:
        self.use(FaultInjector())
        document = self.photos._documents[self.photo_id]
        if "owed_since" in document:
            document["owed_since"] -= timedelta(seconds=2 * MIN_AGE_S)
        for entry in document["timeline"]:
            entry["at"] -= timedelta(seconds=2 * MIN_AGE_S)
        stop = cast("Any", type("Never", (), {"is_set": lambda _: False})())
        publisher = self.publisher
        await flush_outbox(
            self.photos, FakeBlobs(), publisher, Metrics(), stop, dead_letters=FakeDeadLetters()
        )

    def published(self) -> list[tuple[str, EventType]]:
        return [(event.event_id, event.type) for event in self.publisher.outcomes]


async def service(**more: Any) -> Service:
    photo = held(**more)
    made = Service(photo)
    await made.photos.insert(photo)
    await made.photos.clear_outbox(photo.id, photo.run)
    return made


async def test_a_decision_is_published_once_with_moderator_and_reason() -> None:
    made = await service()
    await made.decide(approve=True)
    await made.decide(approve=False)
    photo = await made.photos.get(made.photo_id)
    assert made.published() == [
        (f"{photo.id}:2", EventType.PHOTO_APPROVED),
        (f"{photo.id}:3", EventType.PHOTO_REJECTED),
    ]
    assert [(e.by, e.reason) for e in photo.timeline[1:]] == [(ADA, "why")] * 2
    assert photo.status is PhotoStatus.DONE
    assert [p async for p in made.photos.pending_outbox(before=utc_now() + timedelta(1))] == []


@pytest.mark.parametrize(
    ("gate", "facts", "verdict"),
    [
        (Gate.HOLD, detected("review"), Verdict.REVIEW),
        (Gate.BLOCK, detected("block"), Verdict.BLOCKED),
        (Gate.HOLD, detected("ok"), Verdict.PASSED),
        # A later run had neither a gate nor detection: nothing is shown that nobody has checked.
        (Gate.HOLD, {}, Verdict.REVIEW),
    ],
)
@pytest.mark.parametrize("approve", [False, True])
async def test_a_withdrawn_decision_leaves_the_verdict_of_detection(
    gate: Gate, facts: dict[str, Any], verdict: Verdict, *, approve: bool
) -> None:
    before = judged(Moderation(gate=gate), facts, utc_now())
    stages = {**make_photo().stages, DETECT: StageSlot(facts=facts)}
    made = await service(moderation=before, stages=stages)
    await made.decide(approve=approve)
    photo = await made.photos.get(made.photo_id)
    later = photo.updated_at + timedelta(milliseconds=1)
    change = decision_undone(photo, by=ADA, reason="a slip", at=later)
    photo = (await made.photos.apply(photo.id, photo.run, change)).photo
    assert photo.moderation is not None
    assert photo.moderation.verdict is verdict
    assert photo.moderation.model_copy(update={"at": before.at}) == before
    assert (photo.timeline[-1].by, photo.timeline[-1].reason) == (ADA, "a slip")
    await made.outbox.flush(photo, sends_work=False)
    assert made.published()[1:] == [(f"{photo.id}:3", EventType.PHOTO_UNDECIDED)]
    again = await made.photos.apply(photo.id, photo.run, change)
    assert not again.applied  # another request was faster


@pytest.mark.parametrize("after", [False, True])
@pytest.mark.parametrize("at", range(1, 4))
async def test_a_decision_is_published_although_the_api_crashes(at: int, *, after: bool) -> None:
    made = await service()
    made.use(FaultInjector(at, after=after))
    with pytest.raises(ProcessKilled):
        await made.decide(approve=True)
    await made.recover()
    photo = await made.photos.get(made.photo_id)
    assert photo.moderation is not None
    approved = photo.moderation.verdict is Verdict.APPROVED
    assert approved is ((at, after) != (1, False))
    # At most repeated with the same id, so that subscribers can drop repeats.
    expected = {(f"{photo.id}:2", EventType.PHOTO_APPROVED)} if approved else set()
    assert set(made.published()) == expected
    assert photo.owed_since is None


async def test_an_unpublished_decision_is_published_with_the_next_one() -> None:
    made = await service()
    made.use(FaultInjector(1, after=True))
    with pytest.raises(ProcessKilled):
        await made.decide(approve=True)
    made.use(FaultInjector())
    await made.decide(approve=False)
    assert [type_ for _, type_ in made.published()] == [
        EventType.PHOTO_APPROVED,
        EventType.PHOTO_REJECTED,
    ]


@pytest.mark.parametrize("api_lives", [False, True])
async def test_an_unpublished_decision_is_published_with_the_message_of_a_new_run(
    *, api_lives: bool
) -> None:
    made = await service()
    made.use(FaultInjector(1, after=True))
    with pytest.raises(ProcessKilled):
        await made.decide(approve=True)
    made.use(FaultInjector())
    photo = await made.photos.get(made.photo_id)
    change = rerun(
        photo, preset=photo.preset, pipeline=photo.pipeline, from_stage=None, at=utc_now()
    )
    again = await made.photos.apply(photo.id, photo.run, change)
    assert again.applied
    if api_lives:
        await made.outbox.publish(again.photo)
    await made.recover()
    assert made.published() == [(f"{photo.id}:2", EventType.PHOTO_APPROVED)]
    assert len(made.publisher.queues["first"]) == 1


async def test_first_of_two_concurrent_decisions_wins() -> None:
    made = await service()
    photo = await made.photos.get(made.photo_id)
    assert photo.moderation is not None
    for approve, applied in ((True, True), (False, False)):
        verdict = decided(photo.moderation, approve=approve, by=ADA, reason=None, at=utc_now())
        change = photo_judged(photo, verdict, at=utc_now())
        assert (await made.photos.apply(photo.id, photo.run, change)).applied is applied


async def test_reprocessing_does_not_undo_a_concurrent_rejection() -> None:
    made = await service()
    before = await made.photos.get(made.photo_id)
    await made.decide(approve=False)
    for photo, applied in ((before, False), (await made.photos.get(made.photo_id), True)):
        change = rerun(
            photo, preset=photo.preset, pipeline=photo.pipeline, from_stage=None, at=utc_now()
        )
        assert (await made.photos.apply(photo.id, photo.run, change)).applied is applied
    again = await made.photos.get(made.photo_id)
    assert again.moderation is not None
    assert again.moderation.verdict is Verdict.REJECTED


@pytest.mark.parametrize(("hold", "verdict"), [(True, Verdict.REVIEW), (False, Verdict.PENDING)])
async def test_hold_on_a_flagged_photo_outlasts_a_blocklist_entry(hold, verdict):
    photos = FakePhotos()
    photo = held(Verdict.REVIEW)
    await photos.insert(photo)
    report = photo_reported(photo, Report(hold=hold), reason=None, at=utc_now())
    photo = (await photos.apply(photo.id, photo.run, report)).photo
    for blocklist_label in ("spam", None):  # the entry is added, and removed again
        change = changes.photo_requeued(
            photo,
            preset=photo.preset.model_copy(update={"gate": Gate.HOLD}),
            pipeline=photo.pipeline,
            from_stage=photo.pipeline[0],
            blocklist_label=blocklist_label,
            at=utc_now(),
        )
        photo = photo.model_copy(update={"moderation": Moderation(**change.sets["moderation"])})
    assert photo.moderation.verdict is verdict


@pytest.mark.parametrize("gate_before", [None, Moderation(gate=Gate.HOLD, verdict=Verdict.PASSED)])
def test_a_run_that_skips_detection_reuses_its_facts(
    gate_before: Moderation | None,
) -> None:
    photo = make_photo(("detect", "late"), status=PhotoStatus.DONE, moderation=gate_before)
    done = {"status": StageStatus.DONE, "facts": detected("ok")}
    slots = {**photo.stages, "detect": photo.stages["detect"].model_copy(update=done)}
    photo = photo.model_copy(update={"stages": slots})
    gated = photo.preset.model_copy(update={"gate": Gate.HOLD})
    change = rerun(photo, preset=gated, pipeline=photo.pipeline, from_stage="late", at=utc_now())
    assert change.sets["moderation"]["verdict"] == Verdict.PASSED


def test_other_detection_resets_passed_but_not_approved() -> None:
    for verdict, stays in ((Verdict.PASSED, False), (Verdict.APPROVED, True)):
        photo = held(verdict)
        stages = {**photo.preset.stages, DETECT: {"rendition": "320"}}
        gated = photo.preset.model_copy(update={"gate": Gate.HOLD, "stages": stages})
        change = rerun(photo, preset=gated, pipeline=photo.pipeline, from_stage=None, at=utc_now())
        expected = verdict if stays else Verdict.PENDING
        assert change.sets["moderation"]["verdict"] == expected
    photo = held(Verdict.APPROVED)
    ungated = rerun(
        photo, preset=photo.preset, pipeline=photo.pipeline, from_stage=None, at=utc_now()
    )
    assert ungated.sets["moderation"] is None
