"""A takedown is recorded in the photo storage before the response, but never depends on it."""

from functools import partial
from typing import Any
from unittest.mock import AsyncMock

import pytest
from aiohttp import web

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import make_presets
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import StorageFullError
from photo_pipeline.storage.operations.recovery_records import write_recovery_records_of
from support.api import Client, api_over
from support.pipeline import STAGES, World, make_photo

REJECT = {"verdict": "reject", "by": "quokka", "reason": "quokka"}
TAKEDOWNS = [
    ("POST", "/review/{}", REJECT, {"rejected", "restricted"}),
    ("POST", "/review/{}", {**REJECT, "known": "quokka"}, {"rejected", "blocked", "restricted"}),
    (
        "PATCH",
        "/photos/{}",
        {"edit": {"crop": [0, 0, 0.5, 1]}, "caption": "quokka"},
        {"edited", "restricted"},
    ),
    ("POST", "/photos/{}/reprocess", {"preset": "signed"}, {"restricted"}),
    ("DELETE", "/photos/{}", None, {"deleted"}),
    ("DELETE", "/photos/{}?erase=true", None, {"deleted", "erased"}),
]


@pytest.fixture
def app(world: World) -> web.Application:
    world.photos.on_takedown(partial(write_recovery_records_of, blobs=world.blobs))
    presets = make_presets({"signed": {"serve": "signed"}}, STAGES)
    return api_over(world, plans=Plans(presets, STAGES))


@pytest.fixture
async def photo(world: World) -> Photo:
    photo = make_photo(status=PhotoStatus.DONE, owner="quokka")
    await world.photos.insert(photo)
    return photo


def records(world: World) -> dict[str, bytes]:
    return {key: data for key, data in world.blobs.data.items() if key.startswith("takedowns/")}


def kinds(world: World) -> set[str]:
    return {key.split(".")[-2] for key in records(world)}


@pytest.mark.mongodb
@pytest.mark.parametrize(("method", "path", "body", "expected"), TAKEDOWNS)
async def test_record_is_stored_before_the_response_and_has_no_texts(
    world: World, client: Client, photo: Photo, method: str, path: str, body: Any, expected: set
) -> None:
    assert (await client.request(method, path.format(photo.id), json=body)).ok
    assert kinds(world) == expected
    assert "quokka" not in str(records(world))


@pytest.mark.mongodb
@pytest.mark.parametrize(("method", "path", "body", "_"), TAKEDOWNS)
async def test_takedown_succeeds_with_a_full_storage(
    world: World, client: Client, photo: Photo, method: str, path: str, body: Any, _: set
) -> None:
    world.blobs.write = AsyncMock(side_effect=StorageFullError)
    assert (await client.request(method, path.format(photo.id), json=body)).ok


@pytest.mark.parametrize("path", ["/known/{}", "/known?label=spam"])
async def test_removal_from_the_blocklist_is_recorded(
    world: World, client: Client, photo: Photo, path: str
) -> None:
    await client.post(f"/review/{photo.id}", json={**REJECT, "known": "spam"})
    assert (await client.delete(path.format(photo.id))).ok
    assert kinds(world) == {"rejected", "restricted", "blocked", "unblocked"}
