"""Moderation holds in every state of a photo, and against concurrent requests and runs."""

import asyncio
import json
from collections.abc import Mapping
from functools import partial
from typing import Any

import pytest

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.streaming.change_feed import ChangeFeed
from photo_pipeline.api.streaming.hints import HintRouter
from photo_pipeline.api.streaming.one_photo import stream_photo
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.removal.blocklist import listed_picture
from photo_pipeline.domain.rules.review_changes import photo_judged
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict, awaiting, decided
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Stage
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.pipeline.outbox import dispatch, start_background
from photo_pipeline.reconcile import outbox
from photo_pipeline.reconcile.outbox import flush_outbox
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from support.api import Client
from support.fakes.dead_letters import FakeDeadLetters, make_dead_letter
from support.fakes.faults import FaultInjector, Meanwhile
from support.pipeline import WAYS, Tiny, World, make_photo, outcome_event, tiny_stage
from support.waiting import DEADLINE_S

pytestmark = pytest.mark.slow_variants

HASH = "9c3a5f1e07d2b648"


def _detect(_: Mapping[str, bytes], parameters: Tiny) -> Output:
    """Report the band that the preset names."""
    unsafe = {"score": 0.5, "band": parameters.suffix}
    detectors = {"unsafe": {"status": "run"}}
    return Output(facts={"unsafe": unsafe, "detectors": detectors, "dct_hash": {"value": HASH}})


STAGES: Mapping[str, Stage[Any]] = {
    "resize": tiny_stage(ORIGINAL, "one"),
    "detect": Stage(version=1, parameters=Tiny, transform=_detect, reads=lambda _: (ORIGINAL,)),
    "late": tiny_stage("one", "two"),
}


@pytest.fixture
def world() -> World:
    return World(fused=True, stages=STAGES, mongodb=True)


def _preset(gate: Gate = Gate.HOLD, band: str = "ok", **suffixes: str) -> Preset:
    suffixes = {"resize": "", "detect": band, "late": "", **suffixes}
    return Preset(name="p", gate=gate, stages={k: {"suffix": v} for k, v in suffixes.items()})


async def _upload(world: World, preset: Preset, *, run: bool = True, **more: Any) -> Photo:
    more = {"moderation": awaiting(preset.gate), **more}
    photo = make_photo(tuple(STAGES), preset=preset, **more)
    await world.accept(photo)
    await world.photos.clear_outbox(photo.id, photo.run)
    if run:
        await world.run()
    return await world.photos.get(photo.id)


async def _decide(
    client: Client, photo: Photo, verdict: str, match: object = None, **more: str
) -> int:
    headers = {} if match is None else {"If-Match": f'"{match}"'}
    body = {"verdict": verdict, "by": "ada", **more}
    async with client.post(f"/review/{photo.id}", json=body, headers=headers) as response:
        await client.app[SERVICES].background.drain(grace_s=DEADLINE_S)
        return response.status


async def _get(client: Client, photo: Photo) -> int:
    async with client.get(f"/photos/{photo.id}/one") as response:
        return response.status


async def _verdict(world: World, photo: Photo) -> Verdict | None:
    moderation = (await world.photos.get(photo.id)).moderation
    return moderation and moderation.verdict


def _reject(world: World, photo_id: str) -> None:
    photo = world._stored(photo_id)
    before = photo.moderation or Moderation(gate=Gate.OFF)
    verdict = decided(before, approve=False, by="ada", reason=None, at=utc_now())
    assert world.photos._apply(photo.id, photo.run, photo_judged(photo, verdict, at=utc_now()))


async def _flush(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(outbox, "MIN_AGE_S", -1)
    publisher = world.publisher
    await flush_outbox(
        world.photos,
        world.blobs,
        publisher,
        world.metrics,
        asyncio.Event(),
        dead_letters=FakeDeadLetters(),
    )


@pytest.mark.parametrize("gate", [Gate.HOLD, Gate.OFF])
@pytest.mark.parametrize("status", ["done", "queued", "failed"])
async def test_served_photo_can_be_rejected_in_any_status(
    client: Client, world: World, gate: Gate, status: str
) -> None:
    photo = await _upload(world, _preset(gate))
    if gate is Gate.HOLD:
        await _decide(client, photo, "approve")
    if status != "done":
        await world.reprocess(photo.id, _preset(gate, resize="!"))
    if status == "failed":
        world.failures["resize"].append(UnreadableImageError("broken"))
        await world.run()
    assert await _get(client, photo) == 200

    assert await _decide(client, photo, "reject") == 200
    assert (await world.photos.get(photo.id)).status == status
    assert world.publisher.outcomes[-1].type is EventType.PHOTO_REJECTED
    assert await _get(client, photo) == 403
    await world.run()
    assert await _get(client, photo) == 403
    assert await _decide(client, photo, "approve") == 200
    assert await _get(client, photo) == 200


@pytest.mark.slow
@pytest.mark.parametrize("fused", [False, True, "slow"], ids=WAYS)
@pytest.mark.parametrize("gate", [Gate.HOLD, Gate.OFF])
async def test_rejection_before_any_effect_of_a_run_stands(fused: bool | str, gate: Gate) -> None:
    undisturbed = World(fused=fused, stages=STAGES)
    await _upload(undisturbed, _preset(gate), run=False)
    undisturbed.use(FaultInjector())
    await undisturbed.run()
    for n in range(undisturbed.injector.count):
        world = World(fused=fused, stages=STAGES)
        photo = await _upload(world, _preset(gate), run=False)
        world.use(Meanwhile({n + 1: [partial(_reject, world, photo.id)]}))
        await world.run()
        photo = await world.photos.get(photo.id)
        assert (photo.status, await _verdict(world, photo)) == ("done", "rejected"), n
        assert world.executor.runs["detect"] == 1


async def test_first_rejection_stands_against_concurrent_reprocessing(
    client: Client, world: World
) -> None:
    photo = await _upload(world, _preset(Gate.OFF))
    late = rerun(photo, preset=photo.preset, pipeline=photo.pipeline, from_stage=None, at=utc_now())
    assert await _decide(client, photo, "reject") == 200
    assert not (await world.photos.apply(photo.id, photo.run, late)).applied


async def test_undo_without_gate_serves_the_photo_again(client: Client, world: World) -> None:
    photo = await _upload(world, _preset(Gate.OFF))
    assert [await _decide(client, photo, v) for v in ("approve", "undecided")] == [409, 409]
    assert await _decide(client, photo, "reject", known="spam") == 200
    assert await _decide(client, photo, "undecided") == 200
    assert (await _get(client, photo), world.blocklist.pictures) == (200, {})


async def test_undo_during_a_run_waits_for_detection(client: Client, world: World) -> None:
    photo = await _upload(world, _preset())
    await world.reprocess(photo.id, _preset(band="review"))
    assert await _decide(client, photo, "approve") == 409
    assert [await _decide(client, photo, v) for v in ("reject", "undecided")] == [200, 200]
    assert await _verdict(world, photo) is Verdict.PENDING
    await world.run()
    assert await _verdict(world, photo) is Verdict.REVIEW


async def test_undo_does_not_publish_a_photo_that_was_pending(client: Client, world: World) -> None:
    photo = await _upload(world, _preset(), run=False)
    assert await _decide(client, photo, "reject") == 200
    await world.run()
    assert await _decide(client, photo, "undecided") == 200
    assert (await _verdict(world, photo), await _get(client, photo)) == (Verdict.REVIEW, 403)


async def test_rejection_does_not_end_the_status_stream(client: Client, world: World) -> None:
    photo = await _upload(world, _preset(), run=False)
    assert await _decide(client, photo, "reject") == 200
    with HintRouter(world.photos, ChangeFeed(world.photos)).subscribe(photo.id) as inbox:
        frames = stream_photo(world.photos, inbox, photo.id, photo.revision)
        await anext(frames)
        await world.run()
        inbox.add(world.publisher.hints[-1])
        rest = [frame async for frame in frames]
    assert len(rest) == 2 * len(STAGES) + 1


async def test_rejection_keeps_the_message_of_a_run_in_the_outbox(
    client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo = await _upload(world, _preset())
    await world.reprocess(photo.id)
    world.publisher.queues.clear()  # the API died before it published the message
    await _decide(client, photo, "reject")
    await _flush(world, monkeypatch)
    await world.run()
    photo = await world.photos.get(photo.id)
    assert (photo.status, photo.owed_since) == (PhotoStatus.DONE, None)


async def test_dispatch_keeps_a_later_rejection_in_the_outbox(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    photo = make_photo(tuple(STAGES))
    await world.photos.insert(photo)
    _reject(world, photo.id)
    await dispatch(photo, world.photos, world.publisher)
    await _flush(world, monkeypatch)
    assert [event.type for event in world.publisher.outcomes] == [EventType.PHOTO_REJECTED]


@pytest.mark.parametrize("started", [False, True])
async def test_rejection_of_a_background_upload_is_published(
    world: World, monkeypatch: pytest.MonkeyPatch, *, started: bool
) -> None:
    photo = make_photo(tuple(STAGES), background=True)
    await world.photos.insert(photo)
    _reject(world, photo.id)
    if started:
        photo = await world.photos.get(photo.id)
        await start_background(photo, world.photos, world.publisher)
    await _flush(world, monkeypatch)
    assert [event.type for event in world.publisher.outcomes] == [EventType.PHOTO_REJECTED]
    assert len(world.publisher.queues["resize"]) == started


@pytest.mark.parametrize("verdict", ["approve", "undecided", "reject"])
async def test_stale_decision_gets_412_and_changes_nothing(
    client: Client, world: World, verdict: str
) -> None:
    photo = await _upload(world, _preset(band="review"))
    assert await _decide(client, photo, "reject", photo.revision, known="spam") == 200
    assert await _decide(client, photo, verdict, photo.revision) == 412
    assert await _verdict(world, photo) is Verdict.REJECTED
    assert list(world.blocklist.pictures) == [photo.id]
    for match in (f"{photo.revision + 1}-1767225600", None):
        assert await _decide(client, photo, verdict, match) == 200


@pytest.mark.parametrize(("conditional", "status"), [(True, 412), (False, 200)])
async def test_if_match_is_atomic(
    client: Client, world: World, status: int, *, conditional: bool
) -> None:
    photo = await _upload(world, _preset(band="review"))
    entry = listed_picture(None, HASH, label="spam", by="bob", at=utc_now())
    await world.blocklist.put([entry.model_copy(update={"id": photo.id})])
    world.use(Meanwhile({1: [lambda: _reject(world, photo.id)]}))  # between read and update
    match = photo.revision if conditional else None
    assert await _decide(client, photo, "approve", match) == status
    assert (await world.photos.get(photo.id)).held is conditional
    assert bool(world.blocklist.pictures) is conditional


@pytest.mark.parametrize("to", list(Gate))
@pytest.mark.parametrize("verdict", ["review", "blocked", "rejected"])
async def test_reprocessing_never_releases_a_held_photo(
    client: Client, world: World, verdict: str, to: Gate
) -> None:
    photo = await _upload(world, _preset(Gate.BLOCK, "block" if verdict == "blocked" else "review"))
    if verdict == "rejected":
        await _decide(client, photo, "reject")
    for from_stage in (None, "late", None):
        await world.reprocess(photo.id, _preset(to, "ok"), from_stage)
        assert await _get(client, photo) == 403
        await world.run()
        assert await _verdict(world, photo) == verdict
    assert not any(event.photo.renditions for event in world.publisher.outcomes)
    assert await _decide(client, photo, "approve") == 200
    assert await _get(client, photo) == 200


async def test_undo_does_not_release_what_a_later_run_has_passed(
    client: Client, world: World
) -> None:
    photo = await _upload(world, _preset(band="review"))
    await world.reprocess(photo.id, _preset(Gate.OFF))
    await world.run()
    assert [await _decide(client, photo, v) for v in ("reject", "undecided")] == [200, 200]
    assert await _verdict(world, photo) is Verdict.REVIEW


async def test_pending_photo_that_loses_its_gate_waits_for_a_moderator(world: World) -> None:
    world.failures["detect"].append(UnreadableImageError("broken"))
    photo = await _upload(world, _preset())
    assert await _verdict(world, photo) is Verdict.PENDING
    await world.reprocess(photo.id, _preset(Gate.OFF))
    await world.run()
    assert [each.id for each in await world.photos.waiting_for_review(None, 9)] == [photo.id]


async def test_blocked_photo_stays_held_when_it_loses_its_hash(world: World) -> None:
    await world.blocklist.put([listed_picture(None, HASH, label="spam", by="ada", at=utc_now())])
    photo = await _upload(world, _preset(Gate.OFF))
    photo = photo.model_copy(update={"pipeline": ("resize",), "stages": {}})
    assert await label_to_hold(photo, world.blocklist) == "spam"
    await world.blocklist.remove_labelled("spam", 1)
    assert await label_to_hold(photo, world.blocklist) is None


async def test_blocked_photo_stays_held_when_its_hash_changes(world: World) -> None:
    """The run finds no match, although the request to reprocess did."""
    photo = await _upload(world, _preset(Gate.OFF))
    for known in ("spam", None):
        change = rerun(
            photo,
            preset=photo.preset,
            pipeline=photo.pipeline,
            from_stage=None,
            blocklist_label=known,
            at=utc_now(),
        )
        world._send((await world.photos.apply(photo.id, photo.run, change)).photo)
        await world.run()
        photo = await world.photos.get(photo.id)
        assert (photo.status, photo.held) == (PhotoStatus.DONE, True)


async def test_replayed_run_keeps_a_blocked_photo_held(client: Client, world: World) -> None:
    await world.blocklist.put([listed_picture(None, HASH, label="spam", by="ada", at=utc_now())])
    world.failures["late"].append(UnreadableImageError("broken"))
    photo = await _upload(world, _preset(Gate.OFF))
    record = make_dead_letter(photo, stage="late")
    await client.app[SERVICES].stores.dead_letters.file(record)
    assert (await client.post(f"/dead/{record.id}/replay")).status == 202
    assert await _get(client, photo) == 403


async def test_replayed_event_shows_a_rejected_photo_as_held(
    client: Client, world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    sent: list[Any] = []

    async def resend(body: bytes, **_: object) -> None:
        sent.append(json.loads(body))

    monkeypatch.setattr(world.publisher, "resend", resend, raising=False)
    photo = await _upload(world, _preset())
    event = outcome_event(photo)
    record = make_dead_letter(photo, stage="processed_images.notify", body=event.encode())
    await client.app[SERVICES].stores.dead_letters.file(record)
    await _decide(client, photo, "reject")
    assert (await client.post(f"/dead/{record.id}/replay")).status == 202
    ((event_id, shown),) = [(each["event_id"], each["photo"]) for each in sent]
    assert event_id == event.event_id
    assert (shown["moderation"]["verdict"], shown["renditions"]) == ("rejected", [])


@pytest.mark.parametrize(
    ("preset", "meanwhile", "afterwards"),
    [
        (_preset(), 200, 200),
        (_preset(Gate.BLOCK, late="another watermark"), 200, 200),
        (_preset(resize="another crop"), 409, 200),
        (_preset(band="review"), 409, 403),
    ],
)
async def test_passed_photo_is_served_during_a_run_that_judges_it_alike(
    client: Client, world: World, preset: Preset, meanwhile: int, afterwards: int
) -> None:
    photo = await _upload(world, _preset())
    await world.reprocess(photo.id, preset)
    assert await _get(client, photo) == meanwhile
    await world.run()
    assert await _get(client, photo) == afterwards
