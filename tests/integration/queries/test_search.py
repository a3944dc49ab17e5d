"""Searching photos by what detection has found."""

import random
from typing import Any

import pymongo
import pytest

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.values.provenance import make_origin
from photo_pipeline.domain.values.search.terms import MAX_DUPLICATE_DISTANCE, IndexedFacts
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.photos import Selection
from support.pipeline import make_photo

MANY = 2_000
HASH = 0x0F1E2D3C4B5A6978
BLANK = "0" * 16


def flipped(bits: int, seed: int = 0) -> str:
    """Return the hash with so many bits changed."""
    value = HASH
    for bit in random.Random(seed).sample(range(64), bits):  # noqa: S311  # not for secrets
        value ^= 1 << bit
    return f"{value:016x}"


def facts(value: str = BLANK, **more: Any) -> dict[str, Any]:
    return {"dct_hash": {"algorithm": "phash64", "value": value}, **more}


CAT: dict[str, Any] = {
    "labels": [{"name": "Egyptian cat, tabby", "score": 0.5}],
    "groups": [{"name": "cat", "score": 0.9}],
    "faces": [],
    "colours": [{"hex": "#000000", "share": 1.0, "name": "black"}],
}
COUPLE: dict[str, Any] = {
    "faces": [{"box": [0, 0, 0.1, 0.1]}] * 2,
    "objects": [{"label": "Person", "score": 0.9}, {"label": "cat", "score": 0.9}],
    "colours": [
        {"hex": "#ffffff", "share": 0.5, "name": "white"},
        {"hex": "#0000ff", "share": 0.5, "name": "blue"},
    ],
}


async def detected(photos: MongoPhotos, found: dict[str, Any], sha256: str = "a" * 64) -> Photo:
    """Store a photo in which *found* was found by the stage ``detect``."""
    photo = make_photo((DETECT,), sha256=sha256)
    await photos.insert(photo)
    details = {"attempt": 1, "worker": "w", "at": utc_now()}
    await photos.apply(photo.id, 1, changes.stage_started(DETECT, **details))
    done = changes.stage_done(
        DETECT,
        recipe="r",
        renditions=(),
        facts=found,
        next_stage=None,
        **details,
    )
    return (await photos.apply(photo.id, 1, done)).photo


async def search(photos: MongoPhotos, **wanted: Any) -> list[str]:
    selection = Selection(statuses=NOT_DELETED, **wanted)
    return [photo.id for photo in await photos.page(selection, 10)]


async def test_photos_are_found_by_tag_faces_and_colour(photos: MongoPhotos) -> None:
    cat = (await detected(photos, facts(**CAT))).id
    couple = (await detected(photos, facts(**COUPLE))).id
    unseen = (await detected(photos, facts())).id
    await photos.insert(make_photo((DETECT,)))
    assert await search(photos, any_tag="cat") == [couple, cat]
    assert (
        await search(photos, any_tag="tabby")
        == await search(photos, any_tag="egyptian cat")
        == [cat]
    )
    assert await search(photos, any_tag="person") == [couple]
    assert await search(photos, any_tag="dog") == []
    assert await search(photos, any_tag=("tabby", "person", "dog")) == [couple, cat]
    assert await search(photos, faces=(0, 2), any_colour=("blue", "red")) == [couple]
    # Without detection, a photo does not count as having none.
    assert await search(photos, all_tags=("cat", "person"), all_colours=("white", "blue")) == [
        couple
    ]
    assert await search(photos, all_colours=("white", "black")) == []
    assert await search(photos, faces=0) == [cat]
    assert await search(photos, faces=2) == [couple]
    assert await search(photos, any_colour="blue") == [couple]
    assert await search(photos, any_tag="cat", faces=2, any_colour="white") == [couple]
    assert await search(photos, any_tag="cat", faces=2, any_colour="black") == []
    assert await search(photos, any_tag="cat", before=couple) == [cat]
    assert await photos.counts.by_tag("ca") == {"cat": 2}
    assert await photos.counts.by_tag("t") == {"tabby": 1}
    assert await photos.counts.by_tag("x") == {}
    assert await photos.counts.by_tag("x", ("tabby", "dog")) == {"tabby": 1}
    assert await photos.counts.by_tag("t", ("tabby", "cat")) == {"tabby": 1, "cat": 2}
    assert unseen in await search(photos)
    await photos.apply(cat, 1, changes.photo_deleted(await photos.get(cat), at=utc_now()))
    assert await search(photos, any_tag="cat") == [couple]
    assert await photos.counts.by_tag("ca") == {"cat": 1}


async def resized(photos: MongoPhotos, found: dict[str, Any], **fields: Any) -> str:
    """Store a photo in whose file *found* was found by the stage ``resize``."""
    photo = make_photo((RESIZE,), **fields)
    await photos.insert(photo)
    common: dict[str, Any] = {"attempt": 1, "worker": "w", "at": utc_now()}
    done = changes.stage_done(
        RESIZE,
        recipe="r",
        renditions=(),
        facts=found,
        next_stage=None,
        **common,
    )
    await photos.apply(photo.id, 1, changes.stage_started(RESIZE, **common), done)
    return photo.id


def made_with(source_type: str) -> dict[str, Any]:
    origin = make_origin(source_type, None, told_by="xmp")
    assert origin is not None
    return {"origin": origin.model_dump()}


async def test_photos_are_found_by_origin_and_missing_alt_text(photos: MongoPhotos) -> None:
    generated = await resized(photos, made_with("trainedAlgorithmicMedia"))
    taken = await resized(photos, {**made_with("digitalCapture"), "alt_text": "of the file"})
    described = await resized(photos, {"alt_text": "of the file"}, alt_text="typed")
    assert await search(photos, ai=True) == [generated]
    assert await search(photos, without_alt_text=True) == [generated]
    texts = [(await photos.get(photo_id)).alt_text for photo_id in (taken, described)]
    assert texts == ["of the file", "typed"]


async def test_photos_are_found_by_their_bytes(photos: MongoPhotos) -> None:
    first, second, other = (make_photo((RESIZE,), sha256=each * 64) for each in "aab")
    for photo in (first, second, other):
        await photos.insert(photo)
    assert await search(photos, sha256=("a" * 64,)) == [second.id, first.id]
    assert await search(photos, sha256=("a" * 64, "b" * 64)) == [other.id, second.id, first.id]
    assert await search(photos, sha256=("c" * 64,)) == []


async def test_no_tags_are_counted_before_there_is_an_index(database: Database) -> None:
    store = MongoPhotos(database)
    await detected(store, facts(**CAT))
    assert await store.counts.by_tag("ca") == {}
    await store.ensure_indexes()
    assert await store.counts.by_tag("ca") == {"cat": 1}


async def test_exact_and_near_duplicates_are_distinguished(photos: MongoPhotos) -> None:
    mine = await detected(photos, facts(flipped(0)))
    again = await detected(photos, facts(flipped(0)))
    far = await detected(photos, facts(flipped(MAX_DUPLICATE_DISTANCE)), "b" * 64)
    same_hash = await detected(photos, facts(flipped(0)), "c" * 64)
    await detected(photos, facts(flipped(MAX_DUPLICATE_DISTANCE + 1)), "d" * 64)
    deleted = await detected(photos, facts(flipped(0)), "e" * 64)
    late = make_photo((DETECT,), sha256="a" * 64)  # not analysed yet
    await photos.insert(late)
    await photos.apply(deleted.id, 1, changes.photo_deleted(deleted, at=utc_now()))
    assert [p.id for p in await photos.exact_duplicates(mine, 10)] == [late.id, again.id]
    assert [p.id for p in await photos.exact_duplicates(mine, 1)] == [late.id]
    assert [p.id for p in await photos.near_duplicates(mine, 10)] == [same_hash.id, far.id]
    assert [p.id for p in await photos.near_duplicates(mine, 1)] == [same_hash.id]
    assert await photos.near_duplicates(late, 10) == []


async def test_blank_pictures_are_not_duplicates(photos: MongoPhotos) -> None:
    blank, _ = [await detected(photos, facts(BLANK), each * 64) for each in "ab"]
    assert await photos.near_duplicates(blank, 10) == []


@pytest.mark.usefixtures("no_recent_changes")
async def test_near_duplicates_are_found_by_an_index(database: Database) -> None:
    chance = random.Random(7)  # noqa: S311  # not for secrets
    store = MongoPhotos(database)
    await store.ensure_indexes()
    example = await detected(store, facts(flipped(0), **COUPLE))
    document = await database["photos"].find_one({"_id": example.id}) or {}
    others = [
        IndexedFacts.of(facts(f"{chance.getrandbits(64):016x}")).model_dump() for _ in range(MANY)
    ]
    with pymongo.timeout(120):  # bulk set-up may exceed the limit of the service
        await database["photos"].insert_many(
            {**document, "_id": f"other-{n}", "sha256": f"{n:064x}", "found": found}
            for n, found in enumerate(others)
        )
    planted = {
        bits: (await detected(store, facts(flipped(bits, seed=bits)), f"{bits}" * 64)).id
        for bits in (0, 1, MAX_DUPLICATE_DISTANCE, MAX_DUPLICATE_DISTANCE + 1)
    }
    with pymongo.timeout(120):  # bulk set-up may exceed the limit of the service
        await database["photos"].update_many({}, {"$set": {"alt_text": "a description"}})
    generated = await resized(store, made_with("trainedAlgorithmicMedia"))
    await database.command("profile", 2)
    found = await store.near_duplicates(example, 10)
    await store.exact_duplicates(example, 10)
    for wanted in ({"any_tag": "cat"}, {"faces": 2}, {"any_colour": "blue"}):
        assert await search(store, **wanted) == [example.id]
    assert await search(store, ai=True) == [generated]
    assert await search(store, without_alt_text=True) == [generated]
    await database.command("profile", 0)
    assert [photo.id for photo in found] == [
        planted[0],
        planted[1],
        planted[MAX_DUPLICATE_DISTANCE],
    ]
    plans = await database["system.profile"].find({"ns": f"{database.name}.photos"}).to_list(99)
    assert len(plans) >= 8
    for plan in plans:
        details = (plan["planSummary"], plan.get("docsExamined"), plan["command"].get("filter"))
        assert "COLLSCAN" not in plan["planSummary"], details
        assert not plan.get("hasSortStage"), details
        assert plan.get("docsExamined", 0) < MANY / 20, details
