"""What visitors get of a release's pictures after the upgrade.

Links to clean pictures with the site's own watermark lead to the watermarked copy. Every other
public picture keeps its bytes, whatever today's defaults say, and no other picture becomes public.
"""

import io
from collections.abc import AsyncIterator
from dataclasses import replace
from hashlib import sha256
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.client import Client
from released.pictures import grey_tiff_with_alpha_plane
from released.releases import latest_first, older, since
from released.responses import SIGNATURE, hash_or_status
from released.stored import Stored
from support.owners import Caller, http_session
from support.purge_api import purge_api
from support.servers.processes import Fleet, Space
from support.waiting import until

SINCE_0_11 = pytest.mark.parametrize("stored", latest_first(since("7a24534")), indirect=True)
ONLY_0_11 = pytest.mark.parametrize("stored", older("7a24534"), indirect=True)
REFUSED = "403"
PROTECTED = {
    "own_text": {"1280": "1280-watermarked", "800": "800-watermarked"},
    "own_text_replacing": {"1280": "1280-watermarked", "800": "800-watermarked"},
    "own_logo": {"1280": REFUSED, "800": "800-watermarked"},
    "retired_preset": {"800": "800-watermarked"},
}
"""What visitors get instead of each clean rendition that a site's own watermark protects."""
LEAKED = {"for_sale": {"160-blurred": REFUSED}}
"""The first releases served the blurred copy of a picture that is withheld for its watermark."""
TURNED = ("sideways", "damaged_exif", "clean_aperture", "turned_by_xmp")
MAX_DIFFERENCE = 8  # of 255; a cover or a crop that moves by one pixel differs by far more


@pytest.fixture
async def anybody() -> AsyncIterator[Caller]:
    """Yield a caller without credentials, and without a URL yet."""
    async with http_session() as http:
        yield Caller(http, "")


def _hashes(photo: dict[str, Any]) -> dict[str, str]:
    return {rendition["name"]: rendition["sha256"] for rendition in photo["renditions"]}


def _expected_of_links(name: str, photo: dict[str, Any]) -> dict[str, str]:
    """Return what a visitor must get from each unsigned URL in a release's status document."""
    results = _hashes(photo) | {REFUSED: REFUSED}
    replacements = (PROTECTED | LEAKED).get(name, {})
    expected = {}
    for rendition in photo["renditions"]:
        url = SIGNATURE.sub("", rendition["url"])
        was_public = url == rendition["url"]
        shown = replacements.get(rendition["name"], rendition["name"])
        expected[url] = results[shown] if was_public else REFUSED
    return expected


async def test_links_keep_their_bytes_or_lead_to_the_watermark(
    stored: Stored, fleet: Fleet, anybody: Caller
) -> None:
    api = await fleet.start_api("api", environment=stored.settings)
    visitor = replace(anybody, url=api.url)

    for name, photo in stored.photos.items():
        if stored.has_legacy_defaults:
            expected = _expected_of_links(name, photo)
        else:
            expected = stored.responses["visitor_pictures"][name]
        assert {url: await hash_or_status(visitor, url) for url in expected} == expected, name


@SINCE_0_11
async def test_clean_pictures_need_a_key_or_a_signature(
    stored: Stored, fleet: Fleet, anybody: Caller
) -> None:
    api = await fleet.start_api("api,workers", environment=stored.settings)
    visitor = replace(anybody, url=api.url)
    back_end = replace(visitor, secret=stored.responses["key"])
    photo = stored.photos["own_text"]
    signed_urls = stored.responses["signed_urls"]

    clean = _hashes(photo)["1280"]
    assert await hash_or_status(back_end, f"/photos/{photo['id']}/1280") == clean
    assert await hash_or_status(visitor, signed_urls["own_text"]) == clean
    assert (
        await hash_or_status(visitor, signed_urls["signed"])
        == _hashes(stored.photos["signed"])["inside"]
    )

    files = stored.folder.glob(f"photos/renditions/*/{photo['id']}/size-*/*")
    sizes = {file.stem: sha256(file.read_bytes()).hexdigest() for file in files}
    assert await hash_or_status(visitor, f"/photos/{photo['id']}/w960") == sizes["w960"]
    assert await visitor.status(f"/photos/{photo['id']}/w960-1x1") == 200
    crop = await hash_or_status(visitor, f"/photos/{photo['id']}/w960-1x1")
    if stored.has_legacy_defaults:  # the release has made the crop from a clean rendition
        assert crop != sizes["w960-1x1"]
    else:
        assert crop == sizes["w960-1x1"]


@SINCE_0_11
async def test_unfinished_and_trashed_photos_are_protected_too(
    stored: Stored, fleet: Fleet, space: Space, anybody: Caller
) -> None:
    api = await fleet.start_api("api,workers,reconcile", environment=stored.settings)
    visitor = replace(anybody, url=api.url)
    back_end = replace(visitor, secret=stored.responses["key"])
    names = ("own_text_in_trash", "own_text_queued", "own_text_replacing", "in_paused_job")
    ids = {name: stored.photos[name]["id"] for name in names}

    await stored.send_messages(space)
    await back_end.json(f"/photos/{ids['own_text_in_trash']}/restore", "POST", 202)
    job_id = stored.responses["paused_job"]
    await back_end.json(f"/jobs/{job_id}", "POST", json={"state": "running"})
    await back_end.finished_job(job_id)

    for name, photo_id in ids.items():
        photo = await fleet.outcome(api, photo_id)
        assert (photo["status"], photo["preset"]) == ("done", "own-text"), name
        hashes = _hashes(photo)
        assert (
            await hash_or_status(visitor, f"/photos/{photo_id}/1280") == hashes["1280-watermarked"]
        ), name
        assert await hash_or_status(visitor, f"/photos/{photo_id}/320") == hashes["320"], name


@ONLY_0_11
async def test_migration_purges_caches_and_sends_no_event(stored: Stored, fleet: Fleet) -> None:
    protected_ids = {stored.photos[name]["id"] for name in PROTECTED}
    async with purge_api() as cdn:
        settings = stored.settings | {"PHOTO_PURGE_URLS": cdn.url, "PHOTO_PURGE_BATCH": "100"}
        await fleet.start_api("api,notify,reconcile", environment=settings)
        await until(lambda: protected_ids <= cdn.purged)

    unchanged = ("default_text", "clean_served", "ungated_flagged", "ungated_animation")
    assert cdn.purged.isdisjoint(stored.photos[name]["id"] for name in unchanged)
    events = b"".join(call.body for call in stored.receiver.calls).decode()
    assert [photo_id for photo_id in protected_ids if photo_id in events] == []


@ONLY_0_11
async def test_reprocessing_brings_the_default_gate(
    stored: Stored, fleet: Fleet, anybody: Caller
) -> None:
    api = await fleet.start_api("api,workers", environment=stored.settings)
    visitor = replace(anybody, url=api.url)
    client = Client(api.url, stored.responses["key"])
    photo_id = stored.photos["ungated_animation"]["id"]
    assert await visitor.status(f"/photos/{photo_id}/160") == 200

    await client.reprocess(photo_id)

    moderation = (await fleet.outcome(api, photo_id))["moderation"]
    assert (moderation["gate"], moderation["verdict"]) == ("hold", "passed")

    await client.reprocess(photo_id, preset="web")

    assert (await fleet.outcome(api, photo_id))["moderation"]["verdict"] == "review"
    assert await visitor.status(f"/photos/{photo_id}/motion") == 403


async def _pixels(client: Client, photo_id: str) -> np.ndarray:
    picture = await client.picture(photo_id, "lossless")
    return np.asarray(Image.open(io.BytesIO(picture)), dtype=int)


@SINCE_0_11
async def test_cover_and_crop_stay_in_place(stored: Stored, fleet: Fleet, anybody: Caller) -> None:
    api = await fleet.start_api("api,resize", environment=stored.settings)
    back_end = replace(anybody, url=api.url, secret=stored.responses["key"])
    client = Client(api.url, stored.responses["key"])
    # A grey TIFF with an alpha plane is visible since 1.0.
    names = TURNED if stored.has_legacy_defaults else (*TURNED, "alpha_plane")
    for name in names:
        photo_id = stored.photos[name]["id"]
        before = await _pixels(client, photo_id)

        await client.reprocess(photo_id, preset="lossless-larger")

        photo = await client.wait(photo_id)
        assert (photo.status, photo.preset) == ("done", "lossless-larger"), name
        after = await _pixels(client, photo_id)
        assert after.shape == before.shape, name
        assert np.abs(after - before).max() <= MAX_DIFFERENCE, name

        edit = photo.edit.model_dump(mode="json", include={"crop"}) | {"flip": True}
        left, top, width, height = edit["crop"]
        edit["crop"] = [1 - left - width, top, width, height]
        await back_end.json(f"/photos/{photo_id}", "PATCH", json={"edit": edit})

        assert (await client.wait(photo_id)).status == "done", name
        mirrored = (await _pixels(client, photo_id))[:, ::-1]
        assert mirrored.shape == before.shape, name
        assert np.abs(mirrored - before).max() <= MAX_DIFFERENCE, name


@ONLY_0_11
async def test_invisible_tiff_appears_only_after_a_new_check(
    stored: Stored, fleet: Fleet, anybody: Caller, tmp_path: Path
) -> None:
    api = await fleet.start_api("api,workers", environment=stored.settings)
    visitor = replace(anybody, url=api.url)
    client = Client(api.url, stored.responses["key"])
    photo_id = stored.photos["invisible"]["id"]
    name = stored.photos["invisible"]["renditions"][0]["name"]

    await client.reprocess(photo_id)

    assert (await client.wait(photo_id)).moderation.verdict == "approved"
    picture = Image.open(io.BytesIO(await client.picture(photo_id, name)))
    assert picture.getchannel("A").getextrema() == (0, 0)

    file = tmp_path / "invisible.tif"
    file.write_bytes(grey_tiff_with_alpha_plane())
    await client.replace(photo_id, file)

    photo = await fleet.outcome(api, photo_id)
    assert "transparent" not in photo["facts"]["resize"]
    assert photo["moderation"]["verdict"] == "review"
    assert await visitor.status(f"/photos/{photo_id}/{name}") == 403
