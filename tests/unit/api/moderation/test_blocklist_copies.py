"""The blocklist blocks copies of a picture, and sends doubtful matches to review."""

import json
from collections.abc import Mapping
from functools import cache
from random import Random
from typing import Any

import pytest
from PIL import Image, ImageOps

from photo_pipeline.domain.photo import DETECT, Photo, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.removal.blocklist import HashedPicture, blocklist_entry
from photo_pipeline.domain.rules.runs.editing import run_edited, with_edit
from photo_pipeline.domain.rules.verdicts import on_edit
from photo_pipeline.domain.values.moderation import (
    DoubtfulLabel,
    Gate,
    Moderation,
    Verdict,
    after_detection,
    awaiting,
    blocklist_label_of,
)
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Stage
from photo_pipeline.pipeline.stages.detect import DetectParameters, detect
from photo_pipeline.pipeline.worker.execution.stage_runner import with_slot
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from support.api import Client
from support.copies import CHANGES, QUARTER_TURNS, as_jpeg, hashed, notice, sample
from support.pipeline import Tiny, World, make_photo, recorded, tiny_stage

pytestmark = pytest.mark.slow_variants

OK = {"unsafe": {"score": 0.1, "band": "ok"}, "detectors": {"unsafe": {"status": "run"}}}
BLOCKED = (Verdict.BLOCKED, "known picture: spam", "spam")
DOUBTFUL = (Verdict.REVIEW, "similar to known picture: spam", "spam")
SPAM = sample("astronaut.jpg")
CROPPED = SPAM.crop((37, 11, 301, 283))
CORNER = PhotoEdit(crop=(0, 0, 0.2, 0.2))


@cache
def _facts(data: bytes, edit: PhotoEdit | None = None) -> dict[str, Any]:
    parameters = DetectParameters(rendition=ORIGINAL, detectors=())
    return {**detect({ORIGINAL: data}, parameters.model_copy(update={"edit": edit})).facts, **OK}


def _detect(inputs: Mapping[str, bytes], _: Tiny) -> Output:
    return Output(facts=json.loads(inputs[ORIGINAL].splitlines()[0]))


STAGES: Mapping[str, Stage[Any]] = {
    "resize": tiny_stage(ORIGINAL, "one"),
    "detect": Stage(version=1, parameters=Tiny, transform=_detect, reads=lambda _: (ORIGINAL,)),
}


@pytest.fixture
def world() -> World:
    return World(stages=STAGES)


async def _upload(world: World, picture: Image.Image, gate: Gate = Gate.OFF, **facts: Any) -> Photo:
    """Process a photo whose detection has the real hashes of *picture*, and the other *facts*."""
    photo = make_photo(tuple(STAGES), moderation=awaiting(gate))
    preset = Preset(name="gated", gate=gate, stages={name: {} for name in STAGES})
    data = json.dumps(_facts(as_jpeg(picture)) | facts).encode() + b"\n" + photo.id.encode()
    await world.accept(photo.model_copy(update={"preset": preset, **recorded(data)}))
    world.blobs.data[photo.original] = data
    await world.run()
    return await world.photos.get(photo.id)


async def _decide(client: Client, photo: Photo, verdict: str, **more: str) -> Any:
    body = {"verdict": verdict, "by": "ada", **more}
    async with client.post(f"/review/{photo.id}", json=body) as response:
        assert response.status == 200, await response.text()
        return await response.json()


async def _reprocess(world: World, photo: Photo) -> Photo:
    await world.reprocess(photo.id)
    await world.run()
    return await world.photos.get(photo.id)


def _verdict(photo: Photo) -> tuple[object, ...]:
    assert photo.moderation
    return photo.moderation.verdict, photo.moderation.reason, photo.moderation.blocklist_label


@pytest.fixture
async def listed(client: Client, world: World) -> Photo:
    photo = await _upload(world, SPAM)
    await _decide(client, photo, "reject", known="spam")
    return photo


@pytest.mark.slow
@pytest.mark.usefixtures("listed")
@pytest.mark.parametrize("change", CHANGES)
async def test_changed_copy_is_held_but_no_other_photo(world: World, change: str) -> None:
    copy = CHANGES[change](SPAM, Random(1))  # noqa: S311
    other = CHANGES[change](sample("coffee-gps.jpg"), Random(1))  # noqa: S311
    assert _verdict(await _upload(world, copy)) in (BLOCKED, DOUBTFUL)
    assert not (await _upload(world, other)).held


@pytest.mark.parametrize("layout", ["banner", "fine print"])
async def test_notice_with_other_words_is_not_blocked(
    client: Client, world: World, layout: str
) -> None:
    first, other = (notice(layout, Random(seed)) for seed in (1, 2))  # noqa: S311
    assert hashed(first).basic_hashes.distance(hashed(other).basic_hashes) is not None
    await _decide(client, await _upload(world, first), "reject", known="spam")
    assert _verdict(await _upload(world, other)) == DOUBTFUL
    assert _verdict(await _upload(world, first.reduce(2))) == BLOCKED


@pytest.mark.parametrize("gate", Gate)
async def test_doubtful_match_waits_until_the_entry_is_removed(
    client: Client, world: World, listed: Photo, gate: Gate
) -> None:
    photo = await _upload(world, CROPPED, gate)
    assert _verdict(photo) == DOUBTFUL
    approved = await _decide(client, photo, "approve")
    assert "blocklist_label" not in approved["moderation"]
    assert "fingerprints" not in approved["detection"]
    await _decide(client, photo, "undecided")
    assert _verdict(await world.photos.get(photo.id)) == DOUBTFUL
    assert _verdict(await _reprocess(world, photo)) == DOUBTFUL
    await _decide(client, listed, "undecided")
    assert not (await _reprocess(world, photo)).held


@pytest.mark.usefixtures("listed")
async def test_doubtful_match_does_not_soften_the_gate(world: World) -> None:
    photo = await _upload(world, CROPPED, Gate.BLOCK, unsafe={"score": 1, "band": "block"})
    reason = "flagged as unsafe by detection; similar to known picture: spam"
    assert _verdict(photo) == (Verdict.BLOCKED, reason, None)


@pytest.mark.parametrize("gate", Gate)
def test_removed_entry_leaves_a_photo_that_waits_for_another_reason(gate: Gate) -> None:
    at, known = utc_now(), DoubtfulLabel("spam")
    edited = on_edit(Moderation(gate=gate, verdict=Verdict.APPROVED), at)
    matched = after_detection(
        awaiting(gate, edited, blocklist_label=known, at=at), OK, at, blocklist_label=known
    )
    assert matched.reason == "edited after its approval; similar to known picture: spam"
    assert after_detection(awaiting(gate, matched, at=at), OK, at).verdict is Verdict.REVIEW


@pytest.mark.parametrize(("verdict", "reason", "label"), [BLOCKED, DOUBTFUL])
def test_label_comes_from_the_field_or_else_the_reason(
    verdict: Verdict, reason: str, label: str
) -> None:
    for fields in ({"reason": reason}, {"reason": "reworded", "blocklist_label": label}):
        found = blocklist_label_of(Moderation(gate=Gate.OFF, verdict=verdict, **fields))
        assert found == label
        assert isinstance(found, DoubtfulLabel) == (verdict is Verdict.REVIEW)


async def test_entry_without_a_fingerprint_blocks_as_before(client: Client, world: World) -> None:
    await _decide(client, await _upload(world, SPAM, fingerprints=None), "reject", known="spam")
    assert _verdict(await _upload(world, SPAM.reduce(2))) == BLOCKED
    assert _verdict(await _upload(world, ImageOps.mirror(SPAM))) == DOUBTFUL
    assert _verdict(await _upload(world, ImageOps.expand(SPAM, 48, "white"))) == DOUBTFUL


@pytest.mark.parametrize("angle", QUARTER_TURNS)
def test_turned_copy_resembles_an_entry_without_a_fingerprint(angle: int) -> None:
    listed = HashedPicture(hashed(SPAM).basic_hashes)
    turned = hashed(SPAM.rotate(angle, expand=True))
    assert turned.resembles(listed)
    assert turned.copy_distance(listed) is None
    assert not hashed(sample("coffee-gps.jpg").rotate(angle, expand=True)).resembles(listed)


@pytest.mark.usefixtures("listed")
async def test_photo_without_a_fingerprint_stays_held(world: World) -> None:
    assert _verdict(await _upload(world, SPAM, fingerprints=None)) == DOUBTFUL
    photo = await _upload(world, CROPPED)
    older = with_slot(photo, DETECT, facts={**photo.facts(DETECT), "fingerprints": None})
    assert isinstance(await label_to_hold(older, world.blocklist), DoubtfulLabel)


async def test_edit_hides_nothing_from_the_blocklist(client: Client, world: World) -> None:
    edited = await _upload(world, SPAM, **_facts(as_jpeg(SPAM), CORNER))
    await _decide(client, edited, "reject", known="spam")
    assert _verdict(await _upload(world, CROPPED)) == DOUBTFUL
    assert _verdict(await _upload(world, CROPPED, **_facts(as_jpeg(CROPPED), CORNER))) == DOUBTFUL


async def test_fingerprint_survives_an_edit_but_not_a_deletion(world: World) -> None:
    photo, at = await _upload(world, SPAM), utc_now()
    fingerprint = photo.detection.fingerprints["main"]
    edited = with_edit(photo, CORNER, None, at=at)
    edit = run_edited(photo, edited, preset=photo.preset, pipeline=photo.pipeline, at=at)
    photo = (await world.photos.apply(photo.id, photo.run, edit)).photo
    assert not photo.detection
    assert blocklist_entry(photo, label="spam", by=None, at=at).fingerprint == fingerprint
    deleted = await world.photos.apply(photo.id, photo.run, changes.photo_deleted(photo, at=at))
    assert fingerprint not in deleted.photo.model_dump_json()


async def test_imported_fingerprint_is_checked_and_kept(client: Client, world: World) -> None:
    basic_hashes, fingerprint = hashed(SPAM)
    valid = fingerprint.encode()
    damaged = ("", "é", valid[:100], valid[:-4], f"B{valid[1:]}")
    for text in (valid, *damaged, None):
        body = {"label": "spam", "pictures": [{"hash": basic_hashes.hash, "fingerprint": text}]}
        async with client.post("/known", json=body) as response:
            assert response.status == (400 if text in damaged else 200)
    assert _verdict(await _upload(world, CROPPED)) == DOUBTFUL


@pytest.mark.parametrize("size", [(1, 1), (1, 640), (640, 2), (640, 9), (3, 3), (300, 200)])
def test_blank_picture_of_any_shape_resembles_nothing(size: tuple[int, int]) -> None:
    blank = hashed(Image.new("RGB", size, "grey"))
    assert not blank.resembles(blank)


def test_shared_logo_is_no_match() -> None:
    first, second = sample("coffee-gps.jpg"), sample("cat-small.jpg")
    for each in (first, second):
        each.paste(SPAM.resize((90, 90)), (20, 20))
    assert not hashed(first).resembles(hashed(second))


STORED_FINGERPRINT = (
    "AQL6/iTmFRX7Dy0M8gFD9SXfGfU98/788PPwId+GDesKCSxRf8j97/oARBfaIwsNTgb0B9nI+vr1BEJ/Nkr4+vfpTv8Z"
    "3OQxCBKx4Np/BRLHBwwzLOf2/QAARU3vSAISAwQd0Ak4HfEP3R/SBvoFFkLe9uE2MwIABAk6Gx0FAxve9w0XyyYGEwHz"
    "G+ABDAzqyioA/fjw6Cfw6eb0D6LQBx8H++TeHQnvAP8RF+8I8hwbEtjpDez27M8B+v2BgVPp8gAL6Tgv9hEEHQH/6+2z"
    "9+HhycMlq8gcBuL6JBkHgTuDBcMILfLV2uLf0vDX2t746DwJLCLk2BnCYwwJ7N4FJ/QSl8cZCGfoip/CkkxVMr3fyAPf"
    "A04CjbSkyHQ6VonTBE8BWgIVt8yYwDcB/gEFlAblAQtI/XeuiJEzxAYoBNcCGUaAvdhrNNptBo4CaQGJ8zNZzTLPTIYD"
    "TAJIAqQhil822u8lGAGmAl8Cmhy8BmO8hvFtBTcGJAKMY5wYqaO2kEoCjAKlAZjgl/9As9lN2QYRBY8BLmfzY6iVWmst"
    "BJICkAKYEuJqvMzG+CcGuAb7AWed0gPL2ekBRQRuApECLZXhdjvMzPuDAZ4CxgGxmo8HcHqIFIQDLQKhAWl41FZ4nWHi"
    "5wKfAZEBB+ZLaM0jjTzHA/8FiAEs3aZiHSwmewEDaAGXAhctwzeeSzzDYQX6Aw8B8cStZoJSf+8ABm4F3wESssd4LbXS"
    "ys0DPAaZAiPWoyzoY2bCOQRPAdAA0zdlnJmGxI/jAo4CHwEW5oNusM+YZ04CNQKzAMV6ppWxImxNWwCPAP8AmC20Ngrd"
    "/zYAAM8BRQDkO0OZGCDO7/8BkwMiANschtatpagq6gR+BEIBMzI1mxhj7M0cAJkAnwDyMNnp/AMH3GUGEwbyAVgnrbiV"
    "19Vc3AZ/A88AsXLT3fgb/sE9ANABxADgPxfmj/2f4/YDXgYKAY/WqG1x5zos+gQiBHQBFC0jnDEkJcTzApkE4AI4ZWon"
    "v4KAs7MEKwKyAOY33iY2zGQj5QJkA1AAu3psoLmpp2f3Bq0DJADgMfIz85zNxh8B5ANEAMrFQdipF9qSvwKMBiwAoZSW"
    "ImjYPmZtBdQFPwCqx2dYsWfap5wFoQSWALlMl7ZBSUlIWgPqAdcA12hKNrQJGhGNBggEGACYcIMil5w5ZGYDfQFkAM7U"
    "G7+VyscrPQJjBxwArbdKJZJr5NtSBB8G0QC0yZSxxxgDGIcC/wHEAMycbzvDGOwnqQGWA5ABD90dAsKqNFfGAuMDkgDc"
    "cxC4n0Oxm2sGAwELAKjNtdNtlptkSwMDAVEAqBxi9z/w2mG4BU0GywCalm1pkrWm2mkERQPeAPExtpPD2RvN+QS+AQcA"
    "uh3C5mH4OfD8BgIF5ACei5qwdHBDS1oCTQPSAMVeXN1spFZg5gKjANsAumLJsLQ2rEmpAJ8DPwDbauI1A3msAhQDRgEK"
    "ANcXcOvC5gPPSgCiBA4Aq5jEYnBYbL/tBjwAvACgatwsrHWbmjMELATmAN0tMcfqycbzhwE6Br4BBYjrtbRCPnPj"
)


async def test_stored_fingerprint_still_matches(client: Client, world: World) -> None:
    """Entries cannot be computed again, so never update STORED_FINGERPRINT."""
    picture = {"hash": hashed(SPAM).basic_hashes.hash, "fingerprint": STORED_FINGERPRINT}
    async with client.post("/known", json={"label": "spam", "pictures": [picture]}) as response:
        assert response.status == 200
    assert _verdict(await _upload(world, SPAM)) == BLOCKED
    assert _verdict(await _upload(world, CROPPED)) == DOUBTFUL


@pytest.mark.parametrize("turn", Image.Transpose)
async def test_turned_copy_of_a_stored_fingerprint_gets_review(
    client: Client, world: World, turn: Image.Transpose
) -> None:
    picture = {"hash": hashed(SPAM).basic_hashes.hash, "fingerprint": STORED_FINGERPRINT}
    async with client.post("/known", json={"label": "spam", "pictures": [picture]}) as response:
        assert response.status == 200
    assert _verdict(await _upload(world, CROPPED.transpose(turn))) == DOUBTFUL
