"""A key with ``view=visitor`` reads only what is public, on every route."""

import re
from collections.abc import AsyncIterator
from dataclasses import replace
from io import BytesIO
from unittest.mock import AsyncMock
from zipfile import ZipFile

import aiohttp
import pytest
from aiohttp.test_utils import TestServer

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import Keyring, key_line, parse_keys
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.endpoints.photos import days
from photo_pipeline.api.services import recent
from photo_pipeline.api.services.search import visitor_search
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.views.visitor import VisitorPhoto, visitor_photo
from photo_pipeline.runtime.urls.public_url import UNKNOWN
from support.api import api_over
from support.fakes.stores import FakeSessions
from support.owners import KEYS, OPERATOR, Caller
from support.pipeline import World, make_photo
from support.presets import preset_with
from support.renditions import slot_with

pytestmark = pytest.mark.mongodb


VISITOR = "photo_visitor"
WORD = "quokka"
INTERNAL = {
    "filename": f"{WORD}.jpg",
    "folder": WORD,
    "batch": WORD,
    "owner": WORD,
    "uploaded_by": WORD,
    "metadata": {"phone": WORD},
    "details": {"city": WORD},
}
READS = {
    *("GET /photos", "GET /photos/{id}", "GET /status/{id}", "GET /photos/{id}/similar"),
    *("GET /days", "GET /labels"),
}
UPLOADS = {
    *("POST /upload/", "POST /uploads", "POST /tus/"),
    *(f"{method} /tus/{{id}}" for method in ("HEAD", "GET", "PATCH", "POST", "DELETE")),
}
WITHOUT_KEY = {
    *("GET /", "GET /page/{version}/{file:.+}", "GET /healthz", "GET /readyz"),
    *("GET /docs", "GET /docs/{asset}", "GET /openapi.json", "GET /asyncapi.json"),
    *("GET /session", "POST /session", "DELETE /session", "OPTIONS /tus/"),
    *("POST /uploads/{id}", "GET /photos/{id}/{rendition}", "GET /downloads/{id}/zip"),
}
"""Add a new route to one of these three only if it shows a visitor's key nothing internal."""
REFUSED_TERMS = {
    *("outdated", "folder", "batch", "metadata", "stage", "error", "fingerprint"),
    *("faces", "source", "sha256", "former_sha256", "restorable", "hidden_by_job"),
    *("deleted_from", "deleted_to", "deleted_by_job", "filename", "rating"),
}


@pytest.fixture
async def ids(world: World) -> dict[str, str]:
    photos = {
        "public": make_photo(title="Harbour", texts={"title": "Harbour"}, **INTERNAL),
        "private": make_photo(title=f"Harbour {WORD}", private=True, **INTERNAL),
    }
    for photo in photos.values():
        await world.blobs.write(photo.original, b"photo")
        await world.accept(photo)
    await world.run()
    return {name: photo.id for name, photo in photos.items()}


@pytest.fixture
async def visitor(world: World) -> AsyncIterator[Caller]:
    line = key_line("site", set(Scope), VISITOR, KeyLimits(view="visitor"))
    keyring = Keyring(parse_keys(f"{KEYS}\n{line}"))
    app = api_over(world, access=AccessControl(sessions=FakeSessions(), keyring=keyring))
    async with TestServer(app) as server, aiohttp.ClientSession() as http:
        yield Caller(http, str(server.make_url("")), VISITOR)


async def test_every_other_route_refuses_the_key_and_the_term(visitor: Caller, ids) -> None:
    operator = replace(visitor, secret=OPERATOR)
    endpoints = {endpoint.call: endpoint for endpoint in all_endpoints()}
    assert {call for call, each in endpoints.items() if not each.access.scopes} == WITHOUT_KEY
    for call in endpoints.keys() - READS - UPLOADS - WITHOUT_KEY:
        method, template = call.split()
        path = re.sub("{.*?}", ids["public"], template)
        assert await visitor.status(path, method) == 403, call
        assert await operator.status(f"{path}?View[]=visitor", method) == 403, call


def test_every_term_and_field_is_decided() -> None:
    assert visitor_search.REFUSED_TERMS == REFUSED_TERMS
    assert " ".join(VisitorPhoto.model_fields) == (
        "id filename owner width height renditions srcset srcset_auto picture_version placeholder "
        "alt_text title headline caption keywords creator copyright credit licence usage_terms "
        "published_at taken_at tags camera score"
    )


@pytest.mark.parametrize("query", ["", "public=false", "status=done", f"owner={WORD}", "q=harbour"])
async def test_list_has_only_what_is_public(visitor: Caller, ids, query: str) -> None:
    page = await visitor.json(f"/photos?{query}")

    assert [(item["id"], item["title"]) for item in page["items"]] == [(ids["public"], "Harbour")]
    assert WORD not in str(page)
    operator = replace(visitor, secret=OPERATOR)
    assert await operator.json(f"/photos?{query}&view=visitor") == page


async def test_search_reveals_no_internal_word(visitor: Caller, ids) -> None:
    assert (await visitor.json(f"/photos?q={WORD}"))["items"] == []
    assert len((await visitor.json(f"/photos?q=-{WORD}"))["items"]) == 1
    assert await visitor.status(f"/photos?metadata.phone={WORD}") == 400


@pytest.mark.parametrize("path", ["/photos/{}", "/status/{}?wait=30", "/photos/{}/similar"])
async def test_private_photo_does_not_exist(visitor: Caller, ids, path: str) -> None:
    problem = await visitor.json(path.format(ids["private"]), status=404)
    assert problem["detail"] == f"no photo {ids['private']}"


def test_view_omits_a_reserved_rendition_without_a_watermarked_copy() -> None:
    preset = preset_with({"watermark.unmarked": "signed"})
    stages = {
        "resize": slot_with("resize", ["1280", "640"]),
        "watermark": slot_with("watermark", ["1280-watermarked"]),
    }
    photo = make_photo(list(stages), preset=preset, stages=stages)

    view = visitor_photo(photo, UNKNOWN)

    assert [each.name for each in view.renditions] == ["1280-watermarked"]


async def test_key_opens_no_picture(visitor: Caller, ids) -> None:
    assert await visitor.status(f"/photos/{ids['public']}/one") == 200
    assert await visitor.status(f"/photos/{ids['private']}/one") == 403
    assert await replace(visitor, secret=OPERATOR).status(f"/photos/{ids['private']}/one") == 200


async def test_duplicates_obey_public(visitor: Caller, ids) -> None:
    operator = replace(visitor, secret=OPERATOR)
    path = f"/photos/{ids['public']}/duplicates"

    assert (await operator.json(path))["exact_count"] == 1
    found = await operator.json(f"{path}?public=true")
    assert (found["exact"], found["exact_count"]) == ([], 0)


async def test_prepared_download_lacks_a_photo_that_was_hidden_since(visitor: Caller, ids) -> None:
    operator = replace(visitor, secret=OPERATOR)
    download = await operator.json("/downloads", "POST", 201, json={"photos": {"public": True}})
    await operator.json(f"/photos/{ids['public']}", "PATCH", json={"private": True})

    async with operator.request("GET", download["url"]) as response:
        assert ZipFile(BytesIO(await response.read())).namelist() == ["missing photos.txt"]


@pytest.fixture
async def labels(world: World, ids) -> list[str]:
    """Publish both photos, with 16 labels each."""
    names = [f"cat {letter}" for letter in "abcdefghijklmnop"]
    for photo_id in ids.values():
        photo = await world.photos.get(photo_id)
        changes = {"private": False, "found": IndexedFacts(tags=names)}
        await world.photos.become(photo.model_copy(update=changes))
    return names


@pytest.mark.usefixtures("labels")
@pytest.mark.parametrize("path", ["/photos?count=true&limit=1", "/labels?prefix=c", "/days"])
async def test_repeated_request_counts_nothing(visitor: Caller, world, monkeypatch, path) -> None:
    monkeypatch.setattr(recent, "MIN_TTL_S", 3600)
    monkeypatch.setattr(days, "MAX_CURSORS", 1)  # large days
    count = AsyncMock(return_value=2)
    monkeypatch.setattr(type(world.photos.counts), "selected", count)
    first = await visitor.json(path)
    count.assert_called()
    count.reset_mock()

    assert await visitor.json(path) == first
    count.assert_not_called()


@pytest.mark.usefixtures("labels")
async def test_items_are_exact_beside_a_cached_count(visitor: Caller, ids) -> None:
    path = "/photos?count=true&limit=1"
    assert (await visitor.json(path))["total"] == 2
    operator = replace(visitor, secret=OPERATOR)
    await operator.json(f"/photos/{ids['private']}", "PATCH", json={"private": True})

    page = await visitor.json(path)
    assert ([item["id"] for item in page["items"]], page["total"]) == ([ids["public"]], 1)


async def test_labels_are_complete_or_say_so(visitor: Caller, world, labels, monkeypatch) -> None:
    complete = await visitor.json("/labels?prefix=c")
    assert complete == {"labels": [{"name": name, "photos": 2} for name in labels]}

    monkeypatch.setattr(type(world.photos.counts), "selected", AsyncMock(return_value=None))
    assert await visitor.json("/labels?prefix=ca") == {"labels": [], "incomplete": True}
