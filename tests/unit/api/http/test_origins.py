"""What web pages of other origins may do, on every route."""

import json
import re
from collections.abc import AsyncIterator, Iterator, Mapping
from typing import Any

import pytest
from aiohttp import FormData, WSServerHandshakeError, web
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.api.http.origins import EXPOSED_HEADERS, METHODS
from photo_pipeline.domain.photo import Photo
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.api import PHOTO, Client, api_over
from support.pipeline import World

GALLERY = "https://gallery.example"
OTHER = "https://other.example"
PUBLIC = PublicUrl("https://photos.example/api")
DOCUMENT = json.loads(openapi_document(all_endpoints()))
READABLE = {  # by every page, without being exposed (Fetch standard, 3.2.3)
    *("Cache-Control", "Content-Language", "Content-Length", "Content-Type", "Expires"),
    *("Last-Modified", "Pragma"),
}


def _calls() -> Iterator[tuple[str, str, Mapping[str, Any]]]:
    for path, item in DOCUMENT["paths"].items():
        for method, operation in item.items():
            yield method.upper(), re.sub("{.*?}", "nothing", path), operation


@pytest.fixture
def app(world: World) -> web.Application:
    return api_over(world, public_url=PUBLIC, allowed_origins=(GALLERY,))


@pytest.fixture(scope="module")
async def shared_client() -> AsyncIterator[Client]:
    """One API for all requests that change nothing."""
    app = api_over(World(), public_url=PUBLIC, allowed_origins=(GALLERY,))
    async with TestClient(TestServer(app)) as client:
        yield client


@pytest.mark.slow
@pytest.mark.parametrize(("method", "path", "operation"), [*_calls()])
async def test_preflights_succeed_for_allowed_origins_only(
    shared_client: Client, method: str, path: str, operation: Mapping[str, Any]
) -> None:
    headers = {
        "Access-Control-Request-Method": method,
        "Access-Control-Request-Headers": "authorization,idempotency-key",
    }
    async with shared_client.options(path, headers={"Origin": GALLERY, **headers}) as response:
        assert response.status == 204
        assert response.headers["Access-Control-Allow-Origin"] == GALLERY
        assert method in response.headers["Access-Control-Allow-Methods"].split(", ")
        assert response.headers["Access-Control-Allow-Headers"] == "authorization,idempotency-key"
    async with shared_client.options(path, headers={"Origin": OTHER, **headers}) as response:
        assert response.status == 403
        assert "Access-Control-Allow-Origin" not in response.headers
        assert "PHOTO_ALLOWED_ORIGINS" in (await response.json())["detail"]


@pytest.mark.mongodb
@pytest.mark.slow
@pytest.mark.parametrize(
    ("method", "path", "operation"),
    [
        (method, path, op)
        for method, path, op in _calls()
        if method not in {"GET", "HEAD", "OPTIONS"} or "101" in op["responses"]
    ],
)
async def test_a_foreign_page_changes_nothing_and_opens_no_websocket(
    client: Client, method: str, path: str, operation: Mapping[str, Any]
) -> None:
    """Each is a request that browsers send without a preflight."""
    headers = {"Content-Type": "text/plain"}
    if "101" in operation["responses"]:
        headers = {"Upgrade": "websocket", "Connection": "Upgrade"}
    refused = {}
    for origin in (GALLERY, OTHER, "null"):
        async with client.request(
            method, path, headers={"Origin": origin, **headers}, data="{}"
        ) as response:
            refused[origin] = '"foreign_origin"' in await response.text()
            assert response.status == 403 or not refused[origin]
    assert refused == {GALLERY: False, OTHER: True, "null": True}
    assert "foreign_origin" in json.dumps(operation["responses"]["403"])


async def test_a_foreign_form_uploads_nothing(client: Client, world: World) -> None:
    for origin, status in ((OTHER, 403), (GALLERY, 202)):
        form = FormData()
        form.add_field("file", PHOTO, filename="cat.jpg")
        async with client.post("/upload/", data=form, headers={"Origin": origin}) as response:
            assert response.status == status
        assert len(world.blobs.pictures) == len(await world.photos._all()) == (status == 202)


async def test_allowed_origin_reads_responses_errors_and_streams(
    client: Client, photo: Photo
) -> None:
    for path, status in (
        (f"/status/{photo.id}", 200),
        ("/status/nothing", 404),
        ("/nothing", 404),
        (f"/events/{photo.id}", 200),
        ("/openapi.json", 200),
    ):
        async with client.get(path, headers={"Origin": GALLERY}) as response:
            assert response.status == status, path
            assert response.headers["Access-Control-Allow-Origin"] == GALLERY
            assert response.headers["Access-Control-Allow-Credentials"] == "true"
            assert "Location" in response.headers["Access-Control-Expose-Headers"]
        for headers in ({}, {"Origin": OTHER}):
            async with client.get(path, headers=headers) as response:
                assert response.status == status, path
                assert "Access-Control-Allow-Origin" not in response.headers
                # Otherwise a cache would give the page this copy, which it may not read.
                assert "Origin" in response.headers["Vary"].split(", ")


async def test_a_websocket_opens_for_allowed_pages_and_plain_clients(
    client: Client, photo: Photo
) -> None:
    for headers in ({"Origin": GALLERY}, {}):
        async with client.ws_connect(f"/ws/{photo.id}", headers=headers) as stream:
            assert (await stream.receive_json())["type"] == "snapshot"
    with pytest.raises(WSServerHandshakeError) as refused:
        await client.ws_connect(f"/ws/{photo.id}", headers={"Origin": OTHER})
    assert refused.value.status == 403


async def test_every_page_may_read_renditions_but_not_originals(
    client: Client, photo: Photo
) -> None:
    for headers in ({}, {"Origin": OTHER}, {"Origin": GALLERY}):
        async with client.get(f"/photos/{photo.id}/one", headers=headers) as response:
            assert response.status == 200
            assert response.headers["Access-Control-Allow-Origin"] == "*"
            assert "Access-Control-Allow-Credentials" not in response.headers
            assert "Vary" not in response.headers  # one copy in a cache serves all pages
    async with client.get(f"/photos/{photo.id}/original", headers={"Origin": OTHER}) as response:
        assert "Access-Control-Allow-Origin" not in response.headers


@pytest.mark.parametrize(
    ("headers", "own"),
    [
        ({}, True),  # no browser
        ({"Origin": "http://localhost:8000", "Host": "localhost:8000"}, True),
        ({"Origin": "http://LocalHost", "Host": "localhost:80"}, True),
        ({"Origin": "https://api.localhost", "Host": "api.localhost"}, True),  # TLS ends before
        ({"Origin": "https://photos.example", "Host": "10.0.0.7:8000"}, True),  # the public URL
        ({"Origin": "https://elsewhere.example", "Sec-Fetch-Site": "same-origin"}, True),
        ({"Origin": "http://localhost:3000", "Host": "localhost:8000"}, False),
        ({"Origin": "http://localhost:3000", "Sec-Fetch-Site": "same-site"}, False),
        ({"Origin": OTHER, "X-Forwarded-Host": "other.example"}, False),
        ({"Origin": "null", "Host": ""}, False),
    ],
)
async def test_pages_of_the_api_itself_need_no_permission(
    client: Client, headers: dict[str, str], own: bool
) -> None:
    async with client.delete("/photos/nothing", headers=headers) as response:
        assert response.status == (404 if own else 403)


async def test_without_the_setting_reading_is_as_before(world: World, photo: Photo) -> None:
    async with (
        TestClient(TestServer(api_over(world))) as client,
        client.get(f"/status/{photo.id}", headers={"Origin": OTHER}) as response,
    ):
        assert response.status == 200
        assert not [name for name in response.headers if name.startswith("Access-Control")]
        assert "Vary" not in response.headers


def test_pages_can_use_every_documented_header_and_method() -> None:
    responses = [each for *_, operation in _calls() for each in operation["responses"].values()]
    documented = {name.lower() for response in responses for name in response.get("headers", ())}
    # A cookie is for the browser alone.
    assert documented - {"set-cookie"} <= {name.lower() for name in (*EXPOSED_HEADERS, *READABLE)}
    assert {method for method, *_ in _calls()} <= set(METHODS.split(", "))
