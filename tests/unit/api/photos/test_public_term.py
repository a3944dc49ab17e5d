"""The search term ``public`` in lists, days, labels, jobs and downloads."""

import json
from typing import Any

import pytest
from aiohttp import web

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.content_credentials import Credentials
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import Signer
from support.api import Client, api_over
from support.pipeline import World, make_photo
from support.renditions import slot_with

pytestmark = pytest.mark.mongodb


STAGES = {"resize": {}, "watermark": {}}
CLEAN = {"withheld": ("640",), "reserved": ("640",)}
FOR_SALE = Preset(name="for-sale", stages=STAGES, **CLEAN)
SIGNED = Preset(name="signed", stages=STAGES, serve=Serve.SIGNED)
REJECTED = Moderation(gate=Gate.OFF, verdict=Verdict.REJECTED)
SIDECAR = Credentials(
    kind="sidecar", key="k", bytes=5, sha256="2" * 64, parent="none", signer="s", unsigned_sha256=""
)


def _photo(filename: str, **changes: Any) -> Photo:
    slots = {}
    for stage, name in (("resize", "640"), ("watermark", "640-watermarked")):
        slot = slot_with(stage, [name])
        with_sidecar = slot.renditions[0].model_copy(update={"credentials": SIDECAR})
        slots[stage] = slot.model_copy(update={"renditions": (with_sidecar,)})
    fields = {"stages": slots, "found": IndexedFacts(tags=("cat",)), "width": 640, "height": 480}
    return make_photo(list(STAGES), filename=filename, status=PhotoStatus.DONE, **fields | changes)


@pytest.fixture
async def app(world: World) -> web.Application:
    for photo in (
        _photo("plain"),
        _photo("for sale", preset=FOR_SALE),
        _photo("signed", preset=SIGNED),
        _photo("rejected", moderation=REJECTED),
        make_photo(filename="waiting"),
    ):
        await world.photos.insert(photo)
    return api_over(world, public_url=PublicUrl(signer=Signer(secrets=(b"a secret of the test",))))


async def _get(client: Client, path: str) -> Any:
    async with client.get(path) as response:
        assert response.status == 200, await response.text()
        return await response.json()


async def _renditions(client: Client, path: str) -> dict[str, list[str]]:
    items = (await _get(client, path))["items"]
    return {item["filename"]: [each["name"] for each in item["renditions"]] for item in items}


async def test_public_list_has_no_reserved_rendition_and_no_signature(client: Client) -> None:
    both = ["640", "640-watermarked"]
    public = await _renditions(client, "/photos?public=true")
    assert public == {"plain": both, "for sale": ["640-watermarked"]}
    page = await _get(client, "/photos?public=true&count=true")
    assert page["total"] == 2
    assert all(item["srcset"] and item["srcset_auto"] for item in page["items"])
    assert "sig=" not in json.dumps(page)
    assert "sig=" in json.dumps(await _get(client, "/photos?preset=for-sale"))
    assert (await _renditions(client, "/photos"))["for sale"] == both


async def test_false_lists_all_other_photos_with_their_urls(client: Client) -> None:
    others = await _renditions(client, "/photos?public=false")
    assert others == {"signed": ["640", "640-watermarked"], "rejected": [], "waiting": []}


async def test_token_lists_only_its_owners_public_photos(client: Client, world: World) -> None:
    await world.photos.insert(_photo("own 4k", owner="ada", preset=FOR_SALE))
    await world.photos.insert(_photo("draft 4k", owner="ada", private=True))
    async with client.post("/tokens", json={"owner": "ada", "scopes": ["read"]}) as response:
        client.session.headers["Authorization"] = f"Bearer {(await response.json())['token']}"
    assert await _renditions(client, "/photos?public=true") == {"own 4k": ["640-watermarked"]}
    assert list(await _renditions(client, "/photos?public=false")) == ["draft 4k"]
    page = await _get(client, "/photos?public=true&q=-4k")
    assert "sig=" not in json.dumps(page)
    assert page["ambiguous_words"] == ["-4k"]


@pytest.mark.parametrize("value", ["", "maybe", "null"])
async def test_unusable_value_is_refused(client: Client, value: str) -> None:
    async with client.get(f"/photos?public={value}") as response:
        assert response.status == 400


async def test_hidden_photo_leaves_days_and_labels_at_once(client: Client, world: World) -> None:
    async def counts() -> tuple[int, int]:
        days = await _get(client, "/days?public=true")
        labels = await _get(client, "/labels?prefix=cat&public=true")
        return sum(day["photos"] for day in days["items"]), labels["labels"][0]["photos"]

    assert await counts() == (2, 2)
    (item,) = (await _get(client, "/photos?q=plain"))["items"]
    photo = await world.photos.get(item["id"])
    await world.photos.become(photo.model_copy(update={"private": True}))
    assert await counts() == (1, 1)


@pytest.mark.parametrize(
    ("action", "public", "total"),
    [("reprocess", True, 2), ("reprocess", False, 3), ("delete", True, 2)],
)
async def test_job_selects_by_the_term(
    client: Client, action: str, public: bool, total: int
) -> None:
    body = {"action": action, "photos": {"public": public}}
    async with client.post("/jobs", json=body) as response:
        assert (response.status, (await response.json())["total"]) == (202, total)


@pytest.mark.parametrize("public", [False, "false", "0", ["no"]])
async def test_deletion_refuses_false(client: Client, public: object) -> None:
    body = {"action": "delete", "photos": {"public": public, "preset": "default"}}
    async with client.post("/jobs", json=body) as response:
        assert response.status == 400
        assert "public: must be true or left out" in (await response.json())["detail"]


async def test_download_selects_by_the_term(client: Client) -> None:
    body = {"photos": {"public": True}, "picture": "640-watermarked"}
    async with client.post("/downloads", json=body) as response:
        assert (response.status, (await response.json())["photos"]) == (201, 2)
