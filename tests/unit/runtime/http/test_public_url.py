"""Every URL that the API returns is valid, below a path prefix and behind TLS."""

import json
import re
from typing import Any
from urllib.parse import urljoin

import pytest
from aiohttp import FormData, web
from aiohttp.test_utils import TestClient, TestServer, make_mocked_request

from photo_pipeline.domain.messages.bodies import deletion_event, outbox_events, outcome_of_run
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL, public_path
from photo_pipeline.runtime.urls.public_url import PublicUrl
from support.api import PHOTO, Client, api_over
from support.pipeline import World, make_photo

PUBLIC = PublicUrl("https://example.org/photos-api")
PATHS = re.compile(r'(?<![\w.-])/(?:status|photos|ws|events|review|dead|docs|asyncapi)\b[^"\s>]*')


@pytest.fixture
async def world() -> World:
    world = World(mongodb=True)
    for moderation in (None, Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW)):
        await world.accept(make_photo(moderation=moderation))
    await world.run()
    return world


@pytest.fixture
def app(world: World) -> web.Application:
    return api_over(world, public_url=PUBLIC)


@pytest.fixture
async def photo(world: World) -> Photo:
    return next(photo for photo in await world.photos._all() if photo.moderation is None)


def incomplete(text: str) -> list[str]:
    """Return the URLs that do not start with the public URL."""
    return PATHS.findall(re.sub(r"(https|wss)://example\.org/photos-api/[^\"\s>]*", "", text))


def test_incomplete_urls_are_found() -> None:
    text = '"/ws/1", "https://example.org/photos-api/status/1 320w, /photos/1/640?v=1 640w"'
    assert incomplete(text) == ["/ws/1", "/photos/1/640?v=1"]


@pytest.mark.parametrize("prefix", ["", "/photos-api"], ids=["removed", "kept"])
async def test_urls_are_absolute_with_and_without_the_prefix(
    client: Client, photo: Photo, prefix: str
) -> None:
    for path in (
        *(f"/status/{photo.id}", f"/photos/{photo.id}", "/photos?limit=1", "/review?limit=1"),
        *(f"/photos/{photo.id}/duplicates", f"/events/{photo.id}", "/photos/nothing/one"),
    ):
        async with client.get(prefix + path) as response:
            text = await response.text()
            assert response.status == (404 if "nothing" in path else 200), text
            assert "photos-api/" in text
            assert incomplete(text.replace('"instance":"/photos-api/', "")) == []
            assert incomplete(response.headers.get("Link", "")) == []
    form = FormData()
    form.add_field("file", PHOTO, filename="cat.jpg")
    async with client.post(f"{prefix}/upload/", data=form) as response:
        assert response.status == 202
        links = (await response.json())["links"]
        assert response.headers["Location"] == links["self"]
        assert links["stream"].startswith("wss://example.org/photos-api/ws/")
    for path in ("/ws", f"/ws/{photo.id}"):
        async with client.ws_connect(prefix + path) as stream:
            text = await stream.receive_str()
            assert "photos-api/" in text
            assert incomplete(text) == []


async def test_root_redirects_programs_to_the_docs(client: Client) -> None:
    for path in ("/", "/photos-api", "/photos-api/"):
        async with client.get(path, allow_redirects=False) as response:
            assert (response.status, response.headers["Location"]) == (302, "/photos-api/docs")


async def test_web_ui_redirects_to_a_trailing_slash(client: Client) -> None:
    """Because the URLs in it are relative."""
    browser = {"Accept": "text/html"}
    async with client.get("/photos-api", headers=browser, allow_redirects=False) as response:
        assert (response.status, response.headers["Location"]) == (302, "/photos-api/")
    for path in ("/", "/photos-api/"):
        async with client.get(path, headers=browser, allow_redirects=False) as response:
            assert response.status == 200


@pytest.mark.slow
@pytest.mark.parametrize("path", ["/docs", "/docs/"])
async def test_the_documentation_page_finds_its_files_below_any_prefix(
    world: World, path: str
) -> None:
    """Even without the setting."""
    async with TestClient(TestServer(api_over(world))) as client:
        async with client.get(path) as response:
            page = await response.text()
        files = re.findall(r'(?:href|src)="(.*?)"', page)
        assert len(files) == 5
        for file in files:
            url = urljoin(f"https://example.org/any{path}", file)
            assert url.startswith("https://example.org/any/")
            async with client.get(url.removeprefix("https://example.org/any")) as response:
                assert response.status == 200
                immutable = "immutable" in response.headers["Cache-Control"]
                assert immutable is ("?v=" in file)


@pytest.mark.slow
async def test_contracts_name_the_public_url(client: Client) -> None:
    async with client.get("/openapi.json") as response:
        document = await response.json()
    assert [server["url"] for server in document["servers"]] == [PUBLIC.text, "/photos-api"]
    assert "](https://example.org/photos-api/asyncapi.json)" in document["info"]["description"]
    async with client.get("/asyncapi.json") as response:
        server = (await response.json())["servers"]["api"]
    parts = server["protocol"], server["host"], server["pathname"]
    assert parts == ("wss", "example.org", "/photos-api")


async def test_events_have_absolute_urls(world: World, photo: Photo) -> None:
    world.publisher.public_url = PUBLIC
    await world.reprocess(photo.id)
    await world.run()
    event = world.publisher.outcomes[-1]
    assert event.photo.links.self == f"{PUBLIC}/status/{photo.id}"
    events = [event, deletion_event(photo, PUBLIC), outcome_of_run(photo, 1, PUBLIC)]
    for each in [*events, *outbox_events(photo, PUBLIC)]:
        assert each is not None
        assert incomplete(each.encode().decode()) == []


async def test_a_prefix_may_be_called_like_a_route(world: World, photo: Photo) -> None:
    app = api_over(world, public_url=PublicUrl("https://example.org/photos"))
    async with TestClient(TestServer(app)) as client:

        async def get(path: str) -> Any:
            async with client.get(path) as response:
                return json.loads(await response.text())

        listed = await get("/photos")
        assert [photo["id"] for photo in listed["items"]].count(photo.id) == 1
        assert await get("/photos/photos") == listed
        document = await get(f"/photos/{photo.id}")
        assert document["links"]["self"] == f"https://example.org/photos/status/{photo.id}"
        assert await get(f"/photos/status/{photo.id}") == document
        assert await get(f"/photos/photos/{photo.id}") == document


async def test_a_prefix_may_have_any_characters(world: World, photo: Photo) -> None:
    public_url = PublicUrl("https://example.org/fotos%20f%C3%BCr%20alle")
    async with TestClient(TestServer(api_over(world, public_url=public_url))) as client:
        async with client.get(f"/fotos für alle/status/{photo.id}") as response:
            url = (await response.json())["links"]["self"]
        async with client.get(url.removeprefix("https://example.org")) as response:
            assert response.status == 200


async def test_errors_are_the_same_below_the_prefix(client: Client) -> None:
    for path, status in (("/status/x", 405), ("/nothing", 404), ("/photos-api" * 700, 404)):
        results = []
        for prefix in ("", "/photos-api"):
            async with client.put(prefix + path) as response:
                problem = await response.json()
                results.append((response.status, problem, response.headers.get("Allow")))
        assert results[0][0] == status
        if status == 405:
            assert results[0] == results[1]
            assert results[0][1]["instance"] == "/photos-api/status/x"


@pytest.mark.parametrize(
    ("received", "expected"),
    [
        ("/photos/7/640", "/photo/photos/7/640"),
        ("/photo/photos/7/640", "/photo/photos/7/640"),
        ("/photo", "/photo"),
    ],
)
def test_prefix_matches_only_whole_segments(received: str, expected: str) -> None:
    app = web.Application()
    app[PUBLIC_URL] = PublicUrl("https://example.org/photo")
    assert public_path(make_mocked_request("GET", received, app=app)) == expected
