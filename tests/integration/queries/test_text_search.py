"""Finding photos by words and exact values."""

import json
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from bson import json_util

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo, first_id, new_photo_id, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.index_keys import (
    KEYS_VERSION,
    SOURCES,
    folder_key,
    metadata_key,
    preset_key,
)
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.search.words import split_words
from photo_pipeline.domain.values.status import NOT_DELETED, PhotoStatus
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.storage.mongo import search_keys
from photo_pipeline.storage.mongo.client import Database
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.queries.photo_selection import MAX_LABELS
from photo_pipeline.storage.mongo.search_keys import BATCH_SIZE, MongoSearchKeys
from photo_pipeline.storage.photos import Selection
from released.archives import stored_by
from released.releases import RELEASES
from support.labels import allowing
from support.pipeline import make_photo

DETAILS: dict[str, Any] = {"attempt": 1, "worker": "w"}


async def find(photos: MongoPhotos, text: str = "", **more: Any) -> list[str]:
    selection = Selection(statuses=NOT_DELETED, words=tuple(split_words(text)), **more)
    found = [photo.filename for photo in await photos.page(selection, 100)]
    assert await photos.counts.selected(selection) == len(found)
    ids = [photo_id async for some in photos.ids(selection) for photo_id in some]
    assert len(ids) == len(found)
    return found


async def insert(photos: MongoPhotos, filename: str, **fields: Any) -> Photo:
    photo = make_photo((RESIZE, DETECT), filename=filename, **fields)
    await photos.insert(photo)
    return photo


async def done(photos: MongoPhotos, photo: Photo, stage: str, facts: dict[str, Any]) -> None:
    """Record that *stage* has found *facts*."""
    at = utc_now()
    end = changes.stage_done(
        stage, recipe="r", renditions=(), facts=facts, next_stage=None, at=at, **DETAILS
    )
    begin = changes.stage_started(stage, at=at, **DETAILS)
    assert (await photos.apply(photo.id, photo.run, begin, end)).applied


async def test_every_word_matches_a_prefix_in_a_text(photos: MongoPhotos) -> None:
    await insert(photos, "Harbour_IMG-2041.jpg", folder="Été/Day 1")
    await insert(photos, "DSC2041.JPG", metadata={"order": {"client": "Ørsted"}, "n": [1971]})
    for text, found in {
        "2041": ["DSC2041.JPG", "Harbour_IMG-2041.jpg"],
        "harbour 2041": ["Harbour_IMG-2041.jpg"],
        "HARB ete": ["Harbour_IMG-2041.jpg"],
        "Harbour_IMG-2041.jpg": ["Harbour_IMG-2041.jpg"],
        "orsted 1971": ["DSC2041.JPG"],
        "041": [],
        "arbour": [],
        "harbour orsted": [],
    }.items():
        assert await find(photos, text) == found, text


async def test_words_follow_every_later_change(photos: MongoPhotos) -> None:
    photo = await insert(photos, "1.jpg", alt_text=None)
    assert await find(photos, "dock") == await find(photos, "tabby") == []
    texts = {"caption": "A boat at the dock", "keywords": ["Kiel"], "alt_text": "Masts"}
    await done(photos, photo, RESIZE, texts)
    assert await find(photos, "dock kiel masts") == ["1.jpg"]
    labels = [{"name": "Egyptian cat, tabby", "score": 1}]
    await done(photos, photo, DETECT, {"labels": labels})
    assert await find(photos, "dock tabby egypt") == ["1.jpg"]
    await photos.apply(photo.id, 1, changes.photo_done(at=utc_now()))
    web = Preset(name="web", stages={RESIZE: {}})
    photo = await photos.get(photo.id)
    change = changes.photo_edited(photo, {"alt_text": "Sail"}, at=utc_now())
    photo = (await photos.apply(photo.id, 1, change)).photo
    again = rerun(photo, preset=web, pipeline=photo.pipeline, from_stage=None, at=utc_now())
    await photos.apply(photo.id, 1, again)
    assert await find(photos, "masts") == []
    assert await find(photos, "sail", keys=((preset_key("web"),),)) == ["1.jpg"]
    photo = await photos.get(photo.id)
    edits = {"headline": "Regatta", "metadata": {"order": 7}}
    change = changes.photo_edited(photo, edits, at=utc_now())
    photo = (await photos.apply(photo.id, photo.run, change)).photo
    assert await find(photos, "regatta sail", keys=((metadata_key("order", "7"),),)) == ["1.jpg"]
    await photos.apply(photo.id, photo.run, changes.photo_deleted(photo, at=utc_now()))
    deleted = Selection(statuses=(PhotoStatus.DELETED,), words=("dock",))
    assert await photos.page(deleted, 10) == []


async def test_prefix_with_more_words_than_the_lookup_limit(photos: MongoPhotos) -> None:
    names = [f"a{chr(97 + n)}.jpg" for n in range(26)]
    for name in names:
        await insert(photos, name)
    assert await find(photos, "a") == names[::-1]


async def test_singular_and_plural_find_each_other(photos: MongoPhotos) -> None:
    for name in ("cat", "cats", "cattle", "cities", *(f"cats{chr(97 + n)}" for n in range(26))):
        await insert(photos, name)
        if name == "cities":
            assert await find(photos, "cats") == ["cats", "cat"]
            assert await find(photos, "city") == ["cities"]
    beyond_the_lookup_limit = await find(photos, "cats")
    assert beyond_the_lookup_limit[26:] == ["cats", "cat"]


async def test_scripts_without_spaces_match_adjacent_characters(photos: MongoPhotos) -> None:
    await insert(photos, "1.jpg", caption="北海道から東京へ")
    await insert(photos, "2.jpg", caption="พระอาทิตย์ตกที่ทะเลภูเก็ต")
    assert await find(photos, "北京") == []
    assert await find(photos, "東京") == ["1.jpg"]
    assert await find(photos, "ภูเก็ต") == ["2.jpg"]


async def test_words_of_other_languages_match_labels(photos: MongoPhotos) -> None:
    found = {"siamese.jpg": "Siamese cat", "dock.jpg": "tabby", "glove.jpg": "baseball glove"}
    for name, label in found.items():
        photo = await insert(photos, name, folder="Harbour")
        await done(photos, photo, DETECT, {"labels": [{"name": label, "score": 1}]})
    await insert(photos, "cat.jpg")  # this word in a text is no label
    labels = {"gato": ("cat", "siamese cat", "tabby"), "guante": ("baseball glove", "mitten")}
    assert await find(photos, "gato", labels=labels) == ["dock.jpg", "siamese.jpg"]
    assert await find(photos, "guante", labels=labels) == ["glove.jpg"]
    assert await find(photos, "gato harb", labels=labels) == ["dock.jpg", "siamese.jpg"]
    assert await find(photos, "gato dock", labels=labels) == ["dock.jpg"]
    assert await find(photos, "gato guante", labels=labels) == []
    assert await find(photos, "gato", labels=labels, oldest_first=True) == [
        *("siamese.jpg", "dock.jpg")
    ]
    # The same word may also stand in texts.
    await insert(photos, "Gatos.jpg")
    both = ["Gatos.jpg", "dock.jpg", "siamese.jpg"]
    assert await find(photos, "gato", labels=labels) == both
    assert await find(photos, "gato jpg", labels=labels) == both
    assert await find(photos, "gato", labels=labels, all_tags=("tabby",)) == ["dock.jpg"]
    many = {"gato": (*labels["gato"], *(f"tag-{n}" for n in range(MAX_LABELS)))}
    assert await find(photos, "gato", labels=many) == both


async def test_photos_are_found_by_exact_values(photos: MongoPhotos) -> None:
    await insert(photos, "1.jpg", folder="1890", metadata={"order": 7, "by": "Doe, Jane"})
    await insert(photos, "2.jpg", folder="1890/Scans", metadata={"order": "7"})
    await insert(photos, "3.jpg", folder="18901", metadata={"order": 77, "a": {"order": 7}})
    long = "x" * 5000
    await insert(photos, "4.jpg", folder="old/1890", metadata={"note": long})

    async def having(*keys: str) -> list[str]:
        return await find(photos, keys=(keys,))

    assert await having(folder_key("1890")) == ["2.jpg", "1.jpg"]
    assert await having(folder_key("1890/SCANS")) == ["2.jpg"]
    assert await having(metadata_key("order", "7")) == ["2.jpg", "1.jpg"]
    assert await having(metadata_key("order", "7"), metadata_key("order", "77")) == [
        *("3.jpg", "2.jpg", "1.jpg")
    ]
    assert await having(metadata_key("a.order", "7")) == ["3.jpg"]
    assert await having(metadata_key("by", "Doe, Jane")) == ["1.jpg"]
    assert await having(metadata_key("by", "Doe")) == []
    assert await having(metadata_key("note", long)) == ["4.jpg"]
    assert await having(metadata_key("note", long[1:])) == []


async def test_photos_are_found_by_outdated_preset(photos: MongoPhotos) -> None:
    now, before = (Preset(name="web", stages={RESIZE: {"quality": q}}) for q in (80, 70))
    removed = Preset(name="gone", stages={RESIZE: {}})
    for name, preset in (("now", now), ("before", before), ("removed", removed)):
        await insert(photos, name, preset=preset)
    assert await find(photos, outdated={"web": now.version}) == ["before"]
    assert await find(photos, outdated={"web": before.version}) == ["now"]
    assert await find(photos, outdated={}) == []
    assert (await photos.page(Selection(statuses=NOT_DELETED), 1))[0].preset == removed


async def test_photos_are_filtered_by_day_and_sorted(photos: MongoPhotos) -> None:
    noon = datetime(2026, 3, 1, 12, tzinfo=UTC)
    days = [noon + timedelta(days=n) for n in range(5)]
    for n, day in enumerate(days):
        late = {"id": new_photo_id(), "listed_as": first_id(day)} if n % 2 else {}
        await insert(photos, f"{n}.jpg", **{"id": first_id(day), **late})
    some: dict[str, Any] = {"begin": first_id(days[1]), "end": first_id(days[4])}
    assert await find(photos, **some) == ["3.jpg", "2.jpg", "1.jpg"]
    assert await find(photos, **some, oldest_first=True) == ["1.jpg", "2.jpg", "3.jpg"]
    assert await find(photos, "jpg", begin=first_id(days[3])) == ["4.jpg", "3.jpg"]
    for oldest_first in (False, True):
        joined: list[Photo] = []
        while len(joined) < 3:
            last = joined[-1].sort_key if joined else None
            page = Selection(statuses=NOT_DELETED, oldest_first=oldest_first, before=last, **some)
            joined += await photos.page(page, 1)
        assert [photo.filename[0] for photo in joined] == list("123" if oldest_first else "321")
        end = Selection(
            statuses=NOT_DELETED, oldest_first=oldest_first, before=joined[-1].sort_key, **some
        )
        assert await photos.page(end, 1) == []


@pytest.mark.parametrize("release", RELEASES, ids=lambda release: release.name)
async def test_photos_of_earlier_releases_are_found(database: Database, release: Any) -> None:
    stored = json_util.loads((stored_by(release) / "documents.json").read_text())["photos"]
    await database["photos"].insert_many(stored)
    photos, keys = MongoPhotos(database), MongoSearchKeys(database)
    assert await keys.add_missing() == 0  # not before there is an index
    await photos.ensure_indexes()
    kept = [each for each in stored if each["status"] != PhotoStatus.DELETED]
    changed = kept[0]["_id"]
    # A worker of this release has changed a photo before it had keys.
    await database["photos"].update_one(
        {"_id": changed}, {"$set": {"found_by.3.keys": ["headline"]}}
    )
    outdated = {each["_id"] for each in stored if KEYS_VERSION not in str(each.get("found_by"))}
    assert await keys.add_missing() == len(outdated | {changed}) < BATCH_SIZE
    assert await keys.add_missing() == 0
    for each in kept:
        names = await find(photos, each["filename"])
        assert each["filename"] in names, json.dumps(each["filename"])
    versions = {each["preset"]["name"]: "another" for each in kept}
    assert len(await find(photos, outdated=versions)) == len(kept)


async def test_reindexing_withholds_the_labels_of_an_earlier_release(database: Database) -> None:
    photos, keys = MongoPhotos(database), MongoSearchKeys(database)
    await photos.ensure_indexes()
    labels = [{"name": name, "score": 0.3} for name in ("diaper", "crib")]
    facts = {"labels": labels, "faces": [{"box": [0, 0, 1, 1], "score": 0.95}]}
    photo = await insert(photos, "1.jpg", caption="Nappy")
    await done(photos, photo, DETECT, facts)
    tags = ["crib", "diaper"]
    as_released = {"found.tags": tags, f"found_by.{SOURCES.index('found')}.keys": ["!98", *tags]}
    for _ in range(2):  # an old worker may store its results again after the reindexing
        await database["photos"].update_one({"_id": photo.id}, {"$set": as_released})
        with pytest.raises(StoreUnavailableError):
            await find(MongoPhotos(database), any_tag="person")
        assert [await keys.add_missing(), await keys.add_missing()] == [1, 0]
        assert await find(photos, "diap") == await find(photos, any_tag="diaper") == []
        assert await find(photos, "crib person nappy", any_tag="person") == ["1.jpg"]
        assert await photos.counts.by_tag("", ()) == {"crib": 1, "person": 1}
    assert (await photos.get(photo.id)).facts(DETECT) == facts


async def test_changes_by_processes_of_an_earlier_release_are_corrected(database: Database) -> None:
    photos, keys = MongoPhotos(database), MongoSearchKeys(database)
    await photos.ensure_indexes()
    photo = await insert(photos, "1.jpg")
    await database["photos"].update_one({"_id": photo.id}, {"$set": {"caption": "Harbour"}})
    assert await keys.correct_since(photo.updated_at + timedelta(seconds=1)) == 0
    assert await find(photos, "harbour") == []
    assert await keys.correct_since(photo.updated_at) == 1
    assert await find(photos, "harbour") == ["1.jpg"]
    assert await keys.correct_since(photo.updated_at) == 0


async def test_index_follows_the_allowed_labels(
    database: Database, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search_keys, "BATCH_SIZE", 2)
    photos, keys = MongoPhotos(database), MongoSearchKeys(database)
    await photos.ensure_indexes()
    facts = {"labels": [{"name": name, "score": 0.4} for name in ("assault rifle", "rifle")]}
    for number in range(3):
        await done(photos, await insert(photos, f"{number}.jpg"), DETECT, facts)

    async def scan() -> list[int | None]:
        return [await MongoSearchKeys(database).apply_allowed_labels() for _ in range(4)]

    assert await keys.apply_allowed_labels() is None
    with allowing("assault rifle"):
        assert await scan() == [2, 1, 0, None]
    assert len(await find(photos, "assault")) == 3
    assert await find(photos, any_tag="rifle") == []
    with allowing("all"):  # this adds a tag, but no word
        assert await keys.apply_allowed_labels() == 2
    assert len(await find(photos, any_tag="rifle")) == 2
    assert await scan() == [2, 1, 0, None]  # the unfinished scan starts again
    assert await find(photos, "rifle") == await find(photos, any_tag="rifle") == []


async def test_text_in_the_picture_is_found_unless_it_is_ignored(photos: MongoPhotos) -> None:
    await done(photos, await insert(photos, "a.jpg"), DETECT, {"text": [{"text": "Bakery 4711"}]})
    assert await find(photos, "bakeries 47") == ["a.jpg"]
    assert await find(photos, "4711", picture_text=False) == []
    assert await find(photos, "jpg", excluded=(("4711",),), picture_text=False) == []


async def test_text_in_the_picture_is_selected_after_reindexing(
    database: Database,
) -> None:
    photos = MongoPhotos(database)
    await photos.ensure_indexes()
    photo = await insert(photos, "a.jpg")
    await done(photos, photo, DETECT, {"text": [{"text": "4711"}], "tags": []})
    await database["photos"].update_many({}, {"$unset": {"found_by": ""}})
    await MongoSearchKeys(database).add_missing()
    for picture_text, expected in ((True, [photo.id]), (False, [])):
        selection = Selection(statuses=NOT_DELETED, words=("4711",), picture_text=picture_text)
        assert [each async for some in photos.ids(selection) for each in some] == expected
    assert await find(photos, "4711") == ["a.jpg"]
