"""Texts and metadata of a photo change in any status, and edits persist."""

import asyncio
import json
from typing import Any

import pytest

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading.fields import FIELD_BYTES, MAX_ALT_TEXT_LENGTH
from photo_pipeline.domain.photo import RESIZE, Photo, utc_now
from photo_pipeline.domain.rules.changes import (
    photo_deleted,
    photo_edited,
    stage_done,
    stage_started,
)
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.stage import Subject
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH
from photo_pipeline.imaging.metadata.file_metadata import Metadata
from photo_pipeline.imaging.metadata.manifests import find_manifests
from photo_pipeline.imaging.metadata.upload import UploadMetadata
from photo_pipeline.pipeline.stages import load
from support.api import Client
from support.pipeline import World, make_photo
from support.waiting import DEADLINE_S

OF_FILE = {"alt_text": "a file", "headline": "File", "caption": "Of the file", "keywords": ["f"]}


async def _edit(client: Client, photo: Photo, edits: Any, **more: Any) -> tuple[int, Any]:
    async with client.patch(f"/photos/{photo.id}", json=edits, **more) as response:
        return response.status, await response.json()


async def _resize(world: World, photo: Photo) -> Photo:
    """Do what a worker does that has read *photo* before it was edited."""
    done = stage_done(
        RESIZE,
        recipe="r",
        renditions=(),
        facts=OF_FILE,
        next_stage=None,
        attempt=1,
        worker="w",
        at=utc_now(),
    )
    started = stage_started(RESIZE, attempt=1, worker="w", at=utc_now())
    result = await world.photos.apply(photo.id, photo.run, started, done)
    assert result.applied
    return result.photo


@pytest.mark.parametrize("edited_first", [True, False])
async def test_edits_override_embedded_metadata(
    client: Client, world: World, edited_first: bool
) -> None:
    photo = make_photo([RESIZE])
    await world.photos.insert(photo)
    if not edited_first:
        await _resize(world, photo)
    edits = {
        "alt_text": None,
        "headline": " A\u0007 harbour\r\n",
        "keywords": ["sea", "sea; ship", ""],
    }
    status, body = await _edit(client, photo, edits)
    assert status == 200, body
    if edited_first:
        await _resize(world, photo)
    else:  # again, in a later run
        now = await world.photos.get(photo.id)
        ended = now.model_copy(update={"status": PhotoStatus.DONE})
        world.photos._documents[photo.id]["status"] = PhotoStatus.DONE
        again = rerun(ended, preset=now.preset, pipeline=[RESIZE], from_stage=None, at=utc_now())
        await _resize(world, (await world.photos.apply(photo.id, now.run, again)).photo)
    async with client.get(f"/status/{photo.id}") as response:
        found = await response.json()
    texts = {name: found[name] for name in OF_FILE}
    assert texts == {
        "alt_text": None,
        "headline": "A harbour",
        "keywords": ["sea", "ship"],
        "caption": "Of the file",
    }


async def test_an_edit_is_a_revision_and_an_event(client: Client, world: World) -> None:
    photo = make_photo(metadata={"order": 7, "album": "Iceland"})
    await world.accept(photo)
    await world.run()
    done = await world.photos.get(photo.id)
    status, body = await _edit(client, photo, {"metadata": {"order": 8}})
    assert (status, body["metadata"], body["status"]) == (200, {"order": 8}, "done")
    assert body["revision"] == done.revision + 1 == len(body["timeline"])
    assert body["timeline"][-1]["type"] == EventType.PHOTO_EDITED
    await client.app[SERVICES].background.drain(DEADLINE_S)
    assert world.publisher.hints[-1].type is EventType.PHOTO_EDITED
    assert [event.type for event in world.publisher.outcomes] == ["photo.done", "photo.edited"]
    # Its stream ends although the edit came after the outcome.
    async with client.get(f"/events/{photo.id}?since={done.revision - 1}") as response:
        assert (await response.text()).count("data: ") == 2
    assert (await _edit(client, photo, {}))[1] == body
    assert (await _edit(client, photo, {"metadata": None}))[1]["metadata"] == {}


async def test_an_editor_corrects_folder_and_credit(client: Client, world: World) -> None:
    photo = make_photo(folder="Inbox", texts={"credit": "Agncy", "usage_terms": "Editorial"})
    await world.photos.insert(photo)
    edits = {"folder": "\\Iceland\\day 1/", "credit": " Agency\n"}
    status, body = await _edit(client, photo, edits)
    assert (status, body["folder"]) == (200, "Iceland/day 1")
    assert body["details"] == {"credit": "Agency", "usage_terms": "Editorial"}
    assert (await _edit(client, photo, edits))[1]["revision"] == body["revision"]

    async with client.patch(f"/photos/{photo.id}/upload", json={"credit": "Import"}) as response:
        assert (await response.json())["kept"] == ["credit"]

    _, body = await _edit(client, photo, {"folder": None, "credit": None, "usage_terms": None})
    assert body["folder"] is None
    assert not body["details"]


async def test_an_edit_of_an_outdated_copy_is_refused(client: Client, world: World) -> None:
    photo = make_photo()
    await world.photos.insert(photo)
    for tag, expected in (('"1"', 200), ('"1"', 412), ('"2-1790000000"', 200), ("*", 200)):
        status, _ = await _edit(client, photo, {"caption": "x"}, headers={"If-Match": tag})
        assert status == expected, tag


@pytest.mark.parametrize(
    ("edits", "code"),
    [
        ({"alt_text": "x" * (MAX_ALT_TEXT_LENGTH + 1)}, "invalid_request"),
        ({"keywords": ["x" * 99] * 2 + [f"{n:0>99}" for n in range(50)]}, "field_too_large"),
        ({"metadata": {"x": "é" * (FIELD_BYTES // 2)}}, "field_too_large"),
        ({"folder": "x" * (MAX_FOLDER_LENGTH + 1)}, "field_too_large"),
        ({"metadata": {"$x": 1}}, "invalid_request"),
        ({"metadata": [1]}, "invalid_request"),
        ({"alttext": "x"}, "invalid_request"),
        ({"filename": "x"}, "invalid_request"),
    ],
)
async def test_the_limits_are_those_of_uploads(
    client: Client, world: World, edits: Any, code: str
) -> None:
    photo = make_photo()
    await world.photos.insert(photo)
    status, body = await _edit(client, photo, edits)
    assert (status, body["code"]) == (400, code)
    assert (await world.photos.get(photo.id)).revision == 1


async def test_a_deleted_photo_is_not_edited(client: Client, world: World) -> None:
    photo = make_photo()
    await world.photos.insert(photo)
    await world.photos.apply(photo.id, photo.run, photo_deleted(photo, at=utc_now()))
    assert (await _edit(client, photo, {"caption": "x"}))[0] == 410


async def test_the_alt_text_of_a_new_run_replaces_an_edited_one(
    client: Client, world: World
) -> None:
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    await _edit(client, photo, {"alt_text": "edited", "caption": "c"})
    response = await client.post(f"/photos/{photo.id}/reprocess", json={"alt_text": "of the run"})
    assert response.status == 202
    subject = (await world.photos.get(photo.id)).subject
    assert subject.alt_text == "of the run"
    assert subject.texts == {"alt_text": "of the run", "caption": "c"}


def test_the_next_run_writes_edited_texts_into_renditions() -> None:
    photo = make_photo([RESIZE], texts={"copyright": "Ada"})
    edits = {"caption": "New", "headline": None, "keywords": ["a", "b"], "alt_text": "two\nlines"}
    texts = photo_edited(photo, edits, at=utc_now()).sets["texts"]
    stage = load("resize")
    wanted = stage.typed({"metadata": {"keep": ["caption", "keywords", "alt_text", "copyright"]}})
    wanted = stage.for_photo(wanted, Subject(texts=texts))
    of_file = {"caption": "Old", "headline": "Old", "copyright": "Bob"}
    upload = UploadMetadata(Metadata(of_file, frozenset()), find_manifests(b""), None)
    assert upload.fields_to_write(wanted.metadata) == {
        "caption": "New",
        "keywords": "a; b",
        "alt_text": "two lines",
        "copyright": "Ada",
    }


async def _merge(client: Client, photo: Photo, patch: Any) -> tuple[int, Any]:
    headers = {"Content-Type": "application/merge-patch+json; charset=utf-8"}
    async with client.patch(f"/photos/{photo.id}", data=json.dumps(patch), headers=headers) as sent:
        return sent.status, await sent.json()


@pytest.mark.parametrize(
    ("patch", "merged"),
    [
        ({"metadata": {"n": [2]}}, {"owner": "ada", "n": [2], "a": {"b": 1}}),
        ({"metadata": {"n": None, "a": {"c": 2}}}, {"owner": "ada", "a": {"b": 1, "c": 2}}),
        ({"metadata": {"n": {"x": None}, "a": 1, "z": None}}, {"owner": "ada", "n": {}, "a": 1}),
        ({"caption": "Harbour"}, {"owner": "ada", "n": [1], "a": {"b": 1}}),
        ({"metadata": None}, {}),
    ],
)
async def test_merge_patch_keeps_other_keys(
    client: Client, world: World, patch: Any, merged: Any
) -> None:
    photo = make_photo(metadata={"owner": "ada", "n": [1], "a": {"b": 1}})
    await world.photos.insert(photo)
    status, document = await _merge(client, photo, patch)
    assert (status, document["metadata"]) == (200, merged)


async def test_concurrent_merge_patches_lose_no_key(client: Client, world: World) -> None:
    photo = make_photo(metadata={"owner": "ada"})
    await world.photos.insert(photo)
    await asyncio.gather(*(_merge(client, photo, {"metadata": {name: 1}}) for name in "abc"))
    assert (await world.photos.get(photo.id)).metadata.keys() == {"owner", *"abc"}
    assert (await _edit(client, photo, {"metadata": {"d": 1}}))[1]["metadata"] == {"d": 1}


async def test_merged_metadata_has_the_size_limit(client: Client, world: World) -> None:
    half = "x" * (FIELD_BYTES // 2)
    photo = make_photo(metadata={"a": half})
    await world.photos.insert(photo)
    assert (await _merge(client, photo, {"metadata": {"b": half}}))[1]["code"] == "field_too_large"
    assert (await _merge(client, photo, {"metadata": {"a": None, "b": half}}))[0] == 200
