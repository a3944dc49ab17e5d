"""Query strings and small bodies: what is refused, and how lenient parsing is."""

import asyncio
import gzip
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from yarl import URL

from photo_pipeline.api.endpoints.photos import status
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.photo_choice import SHOWN_IDS
from photo_pipeline.domain.photo import PhotoError, first_id
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime import poller
from support.api import Client
from support.pipeline import World, make_photo
from support.polling import poll_quickly
from support.waiting import DEADLINE_S, until

pytestmark = [pytest.mark.mongodb, pytest.mark.slow_variants]


ID = "01a2a302-6464-7421-b22a-d1e45a821ebe"


@pytest.mark.slow
@pytest.mark.parametrize(
    "path",
    [
        # Pydantic alone would read most of these as the number 5.
        *(f"/photos?limit={value}" for value in ("", "%2B5", "5_0", "5.0", "00005", "x", "-1")),
        *("/photos?limit=0", "/photos?limit=201", "/photos?limit=x&limit=5"),
        *("/photos?cursor=", "/photos?cursor=7", "/photos?status=ready", "/photos?stage=third-one"),
        *("/photos?label=%20", f"/photos?label={'a' * 101}", "/photos?color=sepia"),
        *("/photos?sha256=abc", "/photos?cursor=x", "/photos?cursor=$gt"),
        *("/photos?faces=-1", "/photos?faces=10000", "/photos?faces=1.0"),
        *(f"/status/7?wait={value}" for value in ("", "-1", "60.1", "nan", "1e9", "2min")),
        *("/review?limit=x", "/review?cursor=7", "/dead?state=closed", "/dead?stage=a%20b"),
        *(
            "/dead?fingerprint=",
            "/dead?photo_id=$gt",
            "/dead?cursor=7",
            f"/dead?cursor={'9' * 15}-{'a' * 32}",
        ),
        *("/photos?page=2", "/photos?since=2026-01-01", "/review?status=done", "/dead?colour=red"),
        *(f"/photos?from={day}" for day in ("", "yesterday", "24.12.2026", "2026-02-30", "2026")),
        *("/photos?to=12/24/2026", "/photos?to=9999-12-31", "/photos?q=%3F%21", "/photos?count=7"),
        *(
            "/photos?q=",
            "/photos?folder=",
            "/photos?folder=..",
            "/photos?folder=%2F",
            "/photos?batch=",
        ),
        *(f"/photos?q={'+'.join(map(str, range(21)))}", "/photos?order=name", "/photos?metadata=7"),
        *("/status/7?wiat=30", f"/photos?label={','.join('a' * 51)}"),
        f"/photos?id={','.join([ID] * (SHOWN_IDS + 1))}",
    ],
)
async def test_invalid_parameter(client: Client, path: str) -> None:
    async with client.get(path) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (400, "invalid_request")
    parameter = path.partition("?")[2].partition("=")[0]
    assert problem["detail"].startswith(f"invalid query: {parameter}: ")


@pytest.mark.parametrize(
    "path",
    [
        *("/photos?limit=0050", "/photos?limit=5&limit=x", "/photos?faces=0"),
        *("/photos?faces=1%20&limit=%205", "/photos?status=DONE", "/photos?color=Gray"),
        *("/photos?_=1766030000000", "/dead?t=1766030000000", "/photos?STATUS=done"),
        *("/photos?label=%20Tiger%20%20cat%20", "/photos?color=red&status=deleted&stage=first"),
        *("/photos?to=2026-12-24T18:30+01:00", "/photos?order=Oldest&count=TRUE"),
        f"/photos?id={','.join([ID] * SHOWN_IDS)}",  # as a job has them
        *(
            "/dead?state=any&stage=resize&stage=detect",
            "/dead?state=Open,replayed",
            f"/dead?photo_id={ID}&photo-id=7",
            f"/dead?cursor=1748770200000-{'a' * 32}",
            "/review?limit=200",
        ),
    ],
)
async def test_valid_parameter(client: Client, path: str) -> None:
    async with client.get(path) as response:
        assert response.status == 200


async def test_unknown_parameter_error_lists_the_known_ones(client: Client) -> None:
    async with client.get("/photos?since=2026-01-01") as response:
        problem = await response.json()
    known = (
        "limit, cursor, partial, q, preset, outdated, from, to, deleted_from, deleted_to, "
        "deleted_by_job, hidden_by_job, restorable, taken_from, taken_to, creator, keyword, "
        "filename, rating, licence, orientation, owner, folder, batch, metadata.KEY, status, "
        "public, stage, error, fingerprint, label, faces, color, match, source, alt_text, sha256, "
        "former_sha256, id, view, about, order, count"
    )
    assert problem["detail"] == f"invalid query: since: is unknown; known: {known}"


@pytest.mark.parametrize(
    ("query", "found"),
    [
        ("status=done&status=failed", "fd"),
        ("status=done,failed", "fd"),
        ("status[]=done&status[]=failed", "fd"),  # axios and jQuery
        ("status[0]=done&status[1]=queued", "qd"),
        ("colour=blue", "d"),
        ("color=Blue&color=Gray", "fd"),
        ("faces=1&faces=0", "d"),
        ("label=tabby&label=Tiger%20cat", "fd"),
        ("stage=first", "q"),
        ("error=unreadable-image,other", "f"),
        ("fingerprint=0123456789ABCDEF&error=unreadable_image", "f"),
        ("fingerprint=0000000000000000", ""),
        ("stage=second,first", "q"),
    ],
)
async def test_filters(world: World, client: Client, query: str, found: str) -> None:
    blue = IndexedFacts(colours=("blue",), tags=("tabby",), faces=1)
    grey = IndexedFacts(colours=("grey",), tags=("tiger cat",), faces=2)
    error = PhotoError(code="unreadable_image", message="m", fingerprint="0123456789abcdef")
    ids = {}
    for name, changes in {
        "d": {"status": PhotoStatus.DONE, "found": blue, "position": None},
        "f": {"status": PhotoStatus.FAILED, "found": grey, "position": None, "error": error},
        "q": {},
    }.items():
        photo = make_photo(**changes)
        await world.photos.become(photo)
        ids[photo.id] = name
    async with client.get(f"/photos?{query}") as response:
        items = (await response.json())["items"]
    assert "".join(ids[item["id"]] for item in items) == found


DAY = datetime(2026, 12, 24, tzinfo=UTC)


@pytest.mark.parametrize(
    ("query", "found"),
    [
        ("q=harbour+2041", "a"),
        ("q=Harbour_IMG-2041.jpg", "a"),
        ("q=2041&order=oldest&count=true", "ab"),
        ("q=2041+-harbour&count=true", "b"),
        ("q=-harbour", "cb"),
        ("folder=1890", "ba"),
        ("folder=%5C1890%5Cscans%5C", "b"),
        ("metadata.order=7", "ba"),
        ("metadata.order=7&metadata.client.name=Doe,+Jane", "b"),
        ("metadata.order=8&metadata.order=7", "ba"),
        ("metadata=order%3D7&metadata[]=client.name%3DDoe,+Jane", "b"),
        ("metadata[order][]=7&metadata[client][name]=Doe,+Jane", "b"),
        ("metadata=order=8", ""),
        ("preset=Default", "cba"),
        ("preset=web,default&q=b", "b"),
        ("q=2041&q=harbour", "a"),
        ("folder=1890/Scans&folder=x,y", "b"),
        ("outdated=true", ""),
        ("from=2026-12-24&to=2026-12-24", "ba"),
        ("from=2026-12-24T23:00:00+01:00", "cb"),  # as a browser sends an unencoded plus
        ("from=2026-12-24T22:00:00Z&to=2026-12-25", "cb"),
        ("to=2026-12-24T00:00", "a"),
    ],
)
async def test_photos_are_found(world: World, client: Client, query: str, found: str) -> None:
    preset = next(iter(client.app[SERVICES].plans.presets))
    order: dict[str, Any] = {"order": 7}
    for name, hours, fields in (
        ("Harbour_IMG-2041", 0, {"folder": "1890", "metadata": order}),
        (
            "B-2041",
            23,
            {"folder": "1890/Scans", "metadata": {**order, "client": {"name": "Doe, Jane"}}},
        ),
        ("c", 24, {}),
    ):
        photo_id = first_id(DAY + timedelta(hours=hours))
        photo = make_photo(id=photo_id, filename=f"{name}.jpg", preset=preset, **fields)
        await world.photos.insert(photo)
    names = {"H": "a", "B": "b", "c": "c"}
    async with client.get(f"/photos?{query}") as response:
        page = await response.json()
    assert "".join(names[item["filename"][0]] for item in page["items"]) == found
    assert page.get("total") == (len(found) if "count" in query else None)


async def test_the_next_page_has_the_same_filters(world: World, client: Client) -> None:
    for _ in range(3):
        await world.photos.become(make_photo())
    pages = []
    path = "/photos?limit=1&status=queued&status=processing"
    while path:
        async with client.get(path) as response:
            pages.append((await response.json())["items"])
            assert response.url.query.getall("status") == ["queued", "processing"]
            path = str(response.links["next"]["url"].relative()) if response.links else ""
    assert [len(page) for page in pages] == [1, 1, 1]


@pytest.mark.parametrize("path", ["/status/", "/photos/"])
async def test_the_status_document(world: World, client: Client, path: str) -> None:
    photo = make_photo()
    await world.photos.become(photo)
    # Scripts add parameters against caches.
    async with client.get(f"{path}{photo.id}?t=1766030000000") as response:
        assert (await response.json())["id"] == photo.id
        headers = {"If-None-Match": response.headers["ETag"]}
    async with client.get(path + photo.id, headers=headers) as response:
        assert response.status == 304
        # RFC 9110, 15.4.5: what a 200 would have had.
        assert response.headers["Cache-Control"] == "private, no-cache"


async def test_long_poll_returns_before_proxy_timeouts(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    assert status.MAX_POLL_S < 50
    monkeypatch.setattr(status, "MAX_POLL_S", 0.1)
    monkeypatch.setattr(poller, "align_to_tick", lambda _: 3600)
    photo = make_photo()
    await world.photos.become(photo)
    async with asyncio.timeout(DEADLINE_S), client.get(f"/status/{photo.id}?wait=60") as response:
        assert (await response.json())["status"] == "queued"


async def test_long_poll_returns_when_the_replica_stops(
    world: World, client: Client, monkeypatch: pytest.MonkeyPatch
) -> None:
    poll_quickly(monkeypatch)
    services = client.app[SERVICES]
    photo = make_photo()
    await world.photos.become(photo)
    polling = asyncio.ensure_future(client.get(f"/status/{photo.id}?wait=60"))
    await until(lambda: bool(services.hint_router._poller._watchers))
    services.stopping.set()
    async with await asyncio.wait_for(polling, DEADLINE_S) as response:
        assert response.status == 200
        assert (await response.json())["status"] == "queued"


async def test_a_problem_has_a_valid_uri_as_instance(client: Client) -> None:
    path = "/photos/a%20b/%C3%A9"
    async with client.get(URL(path, encoded=True)) as response:
        assert (await response.json())["instance"] == path


@pytest.mark.parametrize("path", ["/photos/7/reprocess", "/review/7", "/dead/replay"])
@pytest.mark.parametrize(
    ("headers", "body", "detail"),
    [
        ({"Content-Encoding": "gzip"}, b"{}", "the body is not encoded as Content-Encoding says"),
        ({}, b'{"a": "\xe9"}', "the request body is not UTF-8 text"),
        ({}, b'{"a": 1}', "a: is unknown; known: "),
    ],
)
async def test_a_malformed_body(
    client: Client, path: str, headers: dict[str, str], body: bytes, detail: str
) -> None:
    async with client.post(path, data=body, headers=headers) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (400, "invalid_request")
    assert detail in problem["detail"]


async def test_a_verdict_of_another_type(client: Client) -> None:
    async with client.post("/review/7", json={"verdict": 5, "by": "me"}) as response:
        assert (await response.json())["code"] == "invalid_request"


async def test_a_compressed_body(client: Client) -> None:
    body = gzip.compress(b'{"preset": "default"}')
    headers = {"Content-Encoding": "gzip"}
    async with client.post("/photos/7/reprocess", data=body, headers=headers) as response:
        assert (await response.json())["code"] == "unknown_photo"


async def test_large_pages_are_compressed_for_clients_that_accept_it(
    client: Client, world: World
) -> None:
    for _ in range(50):
        await world.photos.insert(make_photo())
    sizes = {}
    for accepted in ("gzip", "identity"):
        for limit in (1, 50):
            headers = {"Accept-Encoding": accepted}
            async with client.get(f"/photos?limit={limit}", headers=headers) as response:
                assert len((await response.json())["items"]) == limit
                assert "Accept-Encoding" in response.headers["Vary"]
                compressed = response.headers.get("Content-Encoding") == "gzip"
                assert compressed is (accepted == "gzip" and limit == 50)
                sizes[accepted, limit] = int(response.headers["Content-Length"])
    assert sizes["gzip", 50] < sizes["identity", 50] / 5


async def test_labels_in_use_are_offered(client: Client, world: World) -> None:
    for tags in (("cat", "tabby"), ("cat", "car"), ("car", "cat")):
        await world.photos.insert(make_photo(found=IndexedFacts(tags=tags)))
    for query, expected in (
        ("prefix=CA", [("cat", 3), ("car", 2)]),
        ("prefix=ca&limit=1", [("cat", 3)]),
        ("prefix=x", []),
        ("", [("cat", 3), ("car", 2), ("tabby", 1)]),
        ("label=tabby&limit=1", [("cat", 1)]),
    ):
        async with client.get(f"/labels?{query}") as response:
            labels = (await response.json())["labels"]
        assert [(label["name"], label["photos"]) for label in labels] == expected
    for query in ("prefix=", f"prefix={'a' * 101}"):
        async with client.get(f"/labels?{query}") as response:
            assert (response.status, (await response.json())["code"]) == (400, "invalid_request")
