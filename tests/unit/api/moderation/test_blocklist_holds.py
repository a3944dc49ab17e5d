"""A picture that a moderator has added to the blocklist is held when it is uploaded again."""

from collections.abc import Mapping
from typing import Any

import pytest

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Stage
from photo_pipeline.errors import StoreUnavailableError
from support.api import Client
from support.pipeline import WAYS, Tiny, World, make_photo, recorded, tiny_stage

SPAM = 0x9C3A5F1E07D2B648
BLANK = 0xFFFFFFFFFFFFFFFE
OK = {"unsafe": {"score": 0.1, "band": "ok"}, "detectors": {"unsafe": {"status": "run"}}}
LOOKS: dict[bytes, int] = {}


def _detect(inputs: Mapping[str, bytes], _: Tiny) -> Output:
    """Find the hash that the test has given to the file."""
    return Output(facts={**OK, "dct_hash": {"value": f"{LOOKS[inputs[ORIGINAL]]:016x}"}})


STAGES: Mapping[str, Stage[Any]] = {
    "resize": tiny_stage(ORIGINAL, "one"),
    "detect": Stage(version=1, parameters=Tiny, transform=_detect, reads=lambda _: (ORIGINAL,)),
    "late": tiny_stage("one", "two"),
}


@pytest.fixture(params=[False, True, "slow"], ids=WAYS)
def world(request: pytest.FixtureRequest) -> World:
    """Return a pipeline with detection, in each layout of its stages."""
    return World(fused=request.param, stages=STAGES)


async def _process(
    world: World,
    look: int,
    gate: Gate = Gate.HOLD,
    *,
    run: bool = True,
    file: bytes = b"",
    **more: Any,
) -> Photo:
    """Process a photo that looks like the hash *look*, and has a *file* of its own by default."""
    photo = make_photo(tuple(STAGES), moderation=Moderation(gate=gate) if gate != "off" else None)
    preset = Preset(name="gated", gate=gate, stages={name: {} for name in STAGES})
    file = file or photo.id.encode()
    LOOKS[file] = look
    photo = photo.model_copy(update={"preset": preset, **recorded(file), **more})
    await world.accept(photo)
    world.blobs.data[photo.original] = file
    if run:
        await world.run()
    return await world.photos.get(photo.id)


async def _again(world: World, photo: Photo, **more: Any) -> Moderation | None:
    await world.reprocess(photo.id, **more)
    await world.run()
    return (await world.photos.get(photo.id)).moderation


async def _decide(client: Client, photo: Photo, verdict: str, **more: str) -> Any:
    body = {"verdict": verdict, "by": "ada", **more}
    async with client.post(f"/review/{photo.id}", json=body) as response:
        assert response.status == 200, await response.text()
        return (await response.json())["moderation"]


def _verdict(moderation: Moderation | None) -> tuple[str, str | None] | None:
    return moderation and (moderation.verdict, moderation.reason)


HELD = (Verdict.BLOCKED, "known picture: spam")


async def test_picture_is_blocked_until_the_rejection_is_withdrawn(
    client: Client, world: World
) -> None:
    first = await _process(world, SPAM)
    for _ in range(2):  # a repeated request changes nothing
        assert (await _decide(client, first, "reject", known=" spam\n"))["verdict"] == "rejected"
    assert [(p.id, p.label, p.by) for p in world.blocklist.pictures.values()] == [
        (first.id, "spam", "ada")
    ]
    near, far = SPAM ^ 0b111 ^ 0b111 << 40, SPAM ^ 0b1111 ^ 0b111 << 40
    for gate in (Gate.HOLD, Gate.OFF):  # a preset without a gate holds it too
        again = await _process(world, near, gate)
        assert _verdict(again.moderation) == HELD
        assert again.held
        other = await _process(world, far, gate)
        assert not other.held
        same_file = await _process(world, BLANK, gate, file=first.id.encode())
        assert _verdict(same_file.moderation) == HELD
    assert await _decide(client, first, "reject", reason="again")  # leaves the blocklist alone
    assert len(world.blocklist.pictures) == 1

    for verdict in ("undecided", "approve"):
        await _decide(client, first, "reject", known="spam")
        await _decide(client, first, verdict)
        assert world.blocklist.pictures == {}
    assert not (await _process(world, SPAM)).held
    assert await _again(world, again) is None  # reprocessing gives a new verdict


async def test_one_photo_can_be_approved_and_stays_so(client: Client, world: World) -> None:
    first = await _process(world, SPAM)
    await _decide(client, first, "reject", known="spam")
    for gate in (Gate.HOLD, Gate.OFF):
        photo = await _process(world, SPAM, gate)
        assert (await _decide(client, photo, "approve"))["verdict"] == "approved"
        for more in ({}, {"from_stage": "late"}):
            moderation = await _again(world, photo, **more)
            assert moderation is not None
            assert moderation.verdict is Verdict.APPROVED
        withdrawn = await _decide(client, photo, "undecided")
        assert (withdrawn["verdict"], withdrawn["reason"]) == HELD
    assert len(world.blocklist.pictures) == 1
    gated = await _process(world, SPAM)
    await _decide(client, gated, "approve")
    assert await _again(world, gated, preset=photo.preset) is None  # without a gate from now on


async def test_blocklist_applies_to_a_run_that_skips_detection(
    client: Client, world: World
) -> None:
    first, shown = await _process(world, SPAM), await _process(world, SPAM, Gate.OFF)
    await _decide(client, first, "reject", known="spam")
    assert not shown.held
    async with client.post(f"/photos/{shown.id}/reprocess", json={}) as response:
        assert response.status == 202
    assert _verdict((await world.photos.get(shown.id)).moderation) == HELD


async def test_photo_waits_while_the_blocklist_is_unavailable(
    world: World, monkeypatch: pytest.MonkeyPatch
) -> None:
    label_of = world.blocklist.label_of

    async def fail(_: object) -> None:
        monkeypatch.setattr(world.blocklist, "label_of", label_of)
        raise StoreUnavailableError

    monkeypatch.setattr(world.blocklist, "label_of", fail)
    photo = await _process(world, SPAM)
    assert photo.moderation
    assert photo.moderation.verdict is Verdict.PASSED
    assert world.publisher.delays_s  # it was postponed, which costs no attempt
    assert "stage.retrying" not in [entry.type for entry in photo.timeline]


async def test_only_a_rejection_accepts_a_blocklist_label(client: Client, world: World) -> None:
    photo = await _process(world, SPAM)
    for body, detail in (
        ({"verdict": "approve", "known": "spam"}, "known: only for reject"),
        ({"verdict": "reject", "known": " "}, "known: "),
        ({"verdict": "reject", "known": "x" * 101}, "known: "),
    ):
        async with client.post(f"/review/{photo.id}", json={**body, "by": "ada"}) as response:
            assert response.status == 400
            assert detail in (await response.json())["detail"]
    assert world.blocklist.pictures == {}
