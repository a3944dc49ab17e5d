"""What shared caches get: tags, one spelling of each path, and the lifetimes of pictures."""

from dataclasses import replace
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient
from yarl import URL

from photo_pipeline.api.endpoints.pictures.caching import (
    ByKey,
    BySignature,
    Grant,
    Public,
    gated_cache,
    rendition_cache,
)
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.runtime.settings import HttpSettings, read_settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.blobs import LINK_VALID_S
from support.api import api_over
from support.pipeline import World, make_photo

Client = TestClient[Any, Any]

PRIVATE = "private, no-cache"
GATED = HttpSettings(gated_max_age_s=600)
SIGNED = HttpSettings(cache_signed_urls=True)
BOTH = HttpSettings(gated_max_age_s=200_000, cache_signed_urls=True)


@pytest.fixture
def app(world: World) -> web.Application:
    app = api_over(world, public_url=PublicUrl("https://example.org/api"))
    app[SERVICES] = replace(app[SERVICES], settings=replace(app[SERVICES].settings, http=GATED))
    return app


@pytest.fixture
async def photo_id(world: World) -> str:
    photo = make_photo()
    await world.accept(photo)
    await world.run()
    return photo.id


async def _get(client: Client, path: str, **headers: str) -> tuple[int, Any]:
    url = URL(f"{client.make_url('')}{path}", encoded=True)
    async with client.session.get(url, headers=headers, allow_redirects=False) as response:
        return response.status, response.headers


async def test_every_response_has_the_photos_id_as_tag(client: Client, photo_id: str) -> None:
    path = f"/photos/{photo_id}"
    etag = (await _get(client, f"{path}/one"))[1]["ETag"]
    for name, sent, expected in (
        ("one", {}, 200),
        ("one", {"Range": "bytes=0-1"}, 206),
        ("one", {"If-None-Match": etag}, 304),
        ("w313", {}, 308),
        ("unknown", {}, 404),
    ):
        status, headers = await _get(client, f"{path}/{name}", **sent)
        assert (status, headers["Cache-Tag"], headers["Surrogate-Key"]) == (
            expected,
            photo_id,
            photo_id,
        )


@pytest.mark.parametrize(
    ("purge_urls", "max_age", "expected"),
    [
        ("", "", PRIVATE),
        ("https://cdn.example", "", "public, max-age=0, s-maxage=300, must-revalidate"),
        ("https://cdn.example", "1d", "public, max-age=0, s-maxage=86400, must-revalidate"),
        ("https://cdn.example", "0", PRIVATE),
    ],
)
def test_purge_url_lets_a_cdn_keep_moderated_pictures(purge_urls, max_age, expected) -> None:
    settings = read_settings({"PHOTO_PURGE_URLS": purge_urls, "PHOTO_GATED_MAX_AGE_S": max_age})

    assert rendition_cache("v", "v", Public(), settings.http, moderated=True).header == expected


@pytest.mark.parametrize("prefix", ["", "/api"])
async def test_other_spellings_are_served_privately(
    client: Client, photo_id: str, prefix: str
) -> None:
    encoded = f"%{ord(photo_id[0]):x}{photo_id[1:]}"
    for sent, name in (
        (f"/photos/{encoded}/one", "one"),
        (f"/%70hotos/{photo_id}/one", "one"),
        (f"/photos/{photo_id}/%6Fn%65", "one"),
        (f"/photos/{photo_id}/one/", "one"),
        (f"/photos/{photo_id}/%6friginal", "original"),
        (f"/photos/{photo_id}/original/", "original"),
    ):
        _, usual = await _get(client, f"{prefix}/photos/{photo_id}/{name}")
        assert usual["Cache-Control"].startswith("public" if name == "one" else "private")
        for expected, condition in ((200, {}), (304, {"If-None-Match": usual["ETag"]})):
            status, headers = await _get(client, f"{prefix}{sent}", **condition)
            assert (status, headers["ETag"]) == (expected, usual["ETag"])
            assert headers["Cache-Control"] == usual["Cache-Control"].replace("public", "private")
            assert headers["Cache-Tag"] == photo_id


@pytest.mark.parametrize("prefix", ["", "/api"])
async def test_digits_of_other_scripts_redirect(client: Client, photo_id: str, prefix: str) -> None:
    sent = f"{prefix}/photos/{photo_id}/w8%D9%A0%D9%A0%2Ejpg"  # Arabic-Indic zeros
    status, headers = await _get(client, f"{sent}?v=1&a=%26")
    assert (status, headers["Location"]) == (308, f"/api/photos/{photo_id}/w800.jpg?v=1&a=%26")


async def test_paths_that_name_no_picture_do_not_redirect(client: Client, photo_id: str) -> None:
    for path in (f"{photo_id.upper()}/one", f"{photo_id}/ONE", f"{photo_id}/a%2Fb", "a%0Ab/one"):
        assert (await _get(client, f"/photos/{path}"))[0] == 404


async def test_only_released_renditions_get_the_gated_lifetime(
    client: Client, world: World, photo_id: str
) -> None:
    for verdict in Verdict:
        moderation = Moderation(gate=Gate.HOLD, verdict=verdict)
        document = world.photos._documents[photo_id]
        document["moderation"] = moderation.model_dump(mode="python")
        document["revision"] += 1
        _, headers = await _get(client, f"/photos/{photo_id}/one")
        shared = "public, max-age=0, s-maxage=600, must-revalidate"
        assert headers["Cache-Control"] == (shared if moderation.released else "private, no-store")
        _, headers = await _get(client, f"/photos/{photo_id}/one/")
        private = "private, max-age=0, must-revalidate"
        assert headers["Cache-Control"] == (private if moderation.released else "private, no-store")


@pytest.mark.parametrize(
    ("settings", "requested", "grant", "moderated", "expected"),
    [
        (HttpSettings(), "now", Public(), True, PRIVATE),
        (HttpSettings(), "now", BySignature(50), False, "private, max-age=50, must-revalidate"),
        (HttpSettings(), "old", BySignature(50), False, PRIVATE),
        (SIGNED, "now", BySignature(50), False, "public, max-age=50, must-revalidate"),
        (SIGNED, "now", BySignature(50), True, PRIVATE),
        (GATED, "now", BySignature(50), True, PRIVATE),
        (GATED, "old", Public(), True, "no-cache, max-age=0"),
        (BOTH, "now", ByKey(), False, PRIVATE),
        (BOTH, "now", BySignature(0), False, PRIVATE),
        (BOTH, "now", BySignature(50), True, "public, max-age=0, s-maxage=50, must-revalidate"),
        (BOTH, None, Public(), True, "public, max-age=0, s-maxage=86400, must-revalidate"),
    ],
)
def test_the_strictest_lifetime_applies(
    settings: HttpSettings,
    requested: str | None,
    grant: Grant,
    moderated: bool,
    expected: str,
) -> None:
    policy = rendition_cache(requested, "now", grant, settings, moderated=moderated)
    assert policy.header == expected


def test_shared_caches_keep_a_redirect_no_longer_than_its_target_is_valid() -> None:
    assert gated_cache(86_400).at_most(LINK_VALID_S) == gated_cache(LINK_VALID_S)
