"""Moderators see who has decided what, and what is known of a held photo."""

from datetime import timedelta
from typing import Any

import pytest

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, Rendition, StageSlot, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import ANIMATED
from photo_pipeline.domain.values.status import PhotoStatus
from support.api import Client
from support.pipeline import World, make_photo

pytestmark = pytest.mark.mongodb


NOW = utc_now()


async def _held(world: World, **more: Any) -> Photo:
    facts = {"labels": [{"name": "drum", "score": 0.7}]}
    fields = {
        "status": PhotoStatus.DONE,
        "moderation": Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW, score=0.6),
        "stages": {DETECT: StageSlot(facts=facts)},
        "uploaded_by": "shop",
        **more,
    }
    photo = make_photo(tuple(fields["stages"]), **fields)
    assert await world.photos.insert(photo)
    return photo


async def _ask(client: Client, path: str) -> Any:
    async with client.get(path) as response:
        return await response.json()


async def _decide(client: Client, photo: Photo, verdict: str, by: str, **more: str) -> None:
    body = {"verdict": verdict, "by": by, **more}
    async with client.post(f"/review/{photo.id}", json=body) as response:
        assert response.status == 200


async def test_decisions_are_listed_with_their_history(client: Client, world: World) -> None:
    first, second, third = [await _held(world) for _ in range(3)]
    await _decide(client, first, "approve", "ada")
    await _decide(client, second, "reject", "bob", reason="Spam")
    await _decide(client, third, "reject", "ada")
    await _decide(client, third, "undecided", "bob")
    await _decide(client, first, "reject", "bob", reason="Nudity")

    items = (await _ask(client, "/review/decisions"))["items"]
    assert {each["photo"]["id"] for each in items} == {first.id, second.id}
    latest = next(each for each in items if each["photo"]["id"] == first.id)
    assert (latest["verdict"], latest["by"], latest["reason"]) == ("rejected", "bob", "Nudity")
    assert latest["at"] == latest["photo"]["moderation"]["at"]
    before = [(each["verdict"], each["by"]) for each in latest["photo"]["decisions"]]
    assert before == [("approved", "ada"), ("rejected", "bob")]
    (waiting,) = (await _ask(client, "/review"))["items"]
    assert [each["verdict"] for each in waiting["decisions"]] == ["rejected", "undecided"]


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("", [4, 3, 2, 1, 0]),
        ("verdict=rejected", [3, 1]),
        ("verdict=Approved&by=bob", [4]),
        ("by=ada", [2, 1, 0]),
        ("by=nobody", []),
    ],
)
async def test_pages_have_the_latest_first(
    client: Client, world: World, query: str, expected: list[int]
) -> None:
    ids = []
    for number, by in enumerate(("ada", "ada", "ada", "bob", "bob")):
        verdict = Verdict.REJECTED if number % 2 else Verdict.APPROVED
        at = NOW + timedelta(seconds=number // 2)  # several at the same moment
        moderation = Moderation(gate=Gate.HOLD, verdict=verdict, by=by, at=at)
        ids.append((await _held(world, moderation=moderation)).id)
    found, cursor = [], ""
    while cursor is not None:
        page = await _ask(client, f"/review/decisions?limit=2&{query}&{cursor}".rstrip("&"))
        found += [each["photo"]["id"] for each in page["items"]]
        cursor = page["next_cursor"] and f"cursor={page['next_cursor']}"
    assert found == [ids[number] for number in expected]


async def test_review_item_has_texts_labels_and_uploader(client: Client, world: World) -> None:
    texts = {"folder": "1890/scans", "metadata": {"order": 7}, "caption": "A drum"}
    photo = await _held(world, **texts)
    for verdict in (Verdict.BLOCKED, Verdict.REJECTED, Verdict.REJECTED, Verdict.PASSED):
        await _held(world, moderation=Moderation(gate=Gate.HOLD, verdict=verdict))
    await _held(world, uploaded_by="other")
    await _held(world, uploaded_by=None)
    items = {each["id"]: each for each in (await _ask(client, "/review"))["items"]}
    assert texts.items() <= items[photo.id].items()
    assert items[photo.id]["labels"] == ["drum"]
    assert items[photo.id]["same_uploader"] == {"waiting": 1, "rejected": 2}
    others = [(each["uploaded_by"], each["same_uploader"]) for each in items.values()]
    assert ("other", {"waiting": 0, "rejected": 0}) in others
    assert (None, None) in others


async def test_owners_of_one_key_have_their_own_record(client: Client, world: World) -> None:
    first = await _held(world, owner="ann")
    second = await _held(world, owner="ben", uploaded_by=None)
    rejected = [await _held(world, owner=owner) for owner in ("ben", "ben", "cy")]
    for photo in rejected:
        await _decide(client, photo, "reject", "ada")
    await _held(world, owner="ben")

    items = {each["id"]: each for each in (await _ask(client, "/review"))["items"]}
    assert items[first.id]["owner"] == "ann"
    assert items[first.id]["same_uploader"] == {"waiting": 0, "rejected": 0}
    assert items[second.id]["same_uploader"] == {"waiting": 1, "rejected": 2}
    decisions = (await _ask(client, "/review/decisions?owner=ben"))["items"]
    assert {each["photo"]["id"] for each in decisions} == {photo.id for photo in rejected[:2]}


def _rendition(name: str, width: int, height: int, **more: Any) -> Rendition:
    file = {"format": "jpeg", "content_type": "image/jpeg", "bytes": 1, "sha256": "0", "key": name}
    return Rendition(name=name, stage=RESIZE, width=width, height=height, **file, **more)


@pytest.mark.parametrize(
    ("names", "moves", "whole"),
    [
        ("640 card", False, {"640": 640}),
        ("card", False, {"original": 900}),
        ("640 moving", True, {"moving": 300}),
        ("640", True, {"original": 900}),
    ],
)
async def test_review_shows_an_uncropped_picture(
    client: Client, world: World, names: str, moves: bool, whole: Any
) -> None:
    every = {
        "640": _rendition("640", 640, 427),
        "card": _rendition("card", 400, 400),
        "moving": _rendition("moving", 300, 200, moving=True),
    }
    facts = {ANIMATED: {"frames": 9}} if moves else {}
    slot = StageSlot(renditions=tuple(every[name] for name in names.split()), facts=facts)
    stages = {RESIZE: slot}
    await _held(world, stages=stages, width=900, height=600)
    assert (await _ask(client, "/review"))["items"][0]["whole"] == whole


@pytest.mark.parametrize(
    ("names", "analysed", "change", "has_point"),
    [
        ("640 card", "640", None, True),
        ("640 card", "640", "edited", True),
        ("640 card", "card", None, False),
        ("640 card", "640", "animated", False),
        ("card", "original", None, True),
        ("card", "original", "edited", False),  # moderators get the unedited original
    ],
)
async def test_rule_has_a_point_only_if_it_fits_the_picture_in_review(
    client: Client, world: World, names: str, analysed: str, change: str | None, has_point: bool
) -> None:
    every = {"640": _rendition("640", 640, 427), "card": _rendition("card", 400, 400)}
    renditions = tuple(every[name] for name in names.split())
    resize_facts = {ANIMATED: {"frames": 9}} if change == "animated" else {}
    point = {"x": 0.25, "y": 0.75}
    rules = [{"name": "weapon", "score": 0.4, "point": point}, {"name": "pet", "score": 0.3}]
    stages = {
        RESIZE: StageSlot(renditions=renditions, facts=resize_facts),
        DETECT: StageSlot(facts={"rules": rules}),
    }
    preset = Preset(name="community", stages={DETECT: {"rendition": analysed}})
    edit = PhotoEdit(rotate=180) if change == "edited" else None
    await _held(world, stages=stages, preset=preset, edit=edit, width=900, height=600)
    (item,) = (await _ask(client, "/review"))["items"]
    assert [rule.get("point") for rule in item["rules"]] == [point if has_point else None, None]
