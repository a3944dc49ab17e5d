"""Resumable uploads, request by request, with two real API processes."""

import asyncio
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from datetime import timedelta
from email.utils import parsedate_to_datetime
from hashlib import sha256
from typing import Any
from urllib.parse import unquote
from uuid import uuid4

import aiohttp
import pytest

from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.uploading.appending import MIN_PART_BYTES
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import Database, open_database
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.servers.processes import Fleet, Space, new_space
from support.tus import BYTES, CAT, TusClient, metadata, padded_photo
from support.waiting import until

LIMIT = 2_000_000
OTHER_KEY, READER = "photo_other", "photo_reader"
ONLY_OPERATE = "photo_only_operate"
ORIGIN = "https://site.example"


@dataclass(frozen=True)
class Site:
    space: Space
    fleet: Fleet
    database: Database
    back_end: Caller
    second_url: str

    def at_second(self, client: TusClient) -> TusClient:
        return TusClient(replace(client.caller, url=self.second_url))

    async def user(
        self, token: dict[str, Any] | None = None, **quotas: int
    ) -> tuple[str, TusClient]:
        owner = uuid4().hex
        await self.back_end.json(f"/owners/{owner}", "PUT", json=quotas)
        return owner, TusClient(await self.back_end.token(owner, **token or {}))

    def parts(self, path: str) -> list[Any]:
        return [file for file in self.space.files() if f"tus-{_id(path)}" in file.name]

    async def record(self, path: str) -> Any:
        return await self.database["resumable_uploads"].find_one({"_id": _id(path)})

    async def pause(self, path: str, minutes: int = 2) -> None:
        """Make an upload look as if it had received nothing for some *minutes*."""
        paused = {"$set": {"active_at": utc_now() - timedelta(minutes=minutes)}}
        await self.database["resumable_uploads"].update_one({"_id": _id(path)}, paused)

    async def photo(self, response: aiohttp.ClientResponse, data: bytes) -> Any:
        """Return the status document of the upload that *response* has completed with *data*."""
        assert response.headers["Upload-Offset"] == str(len(data))
        document = await self.back_end.json(f"/status/{response.headers['Photo-Id']}")
        async with self.back_end.request("GET", f"/photos/{document['id']}/original") as original:
            assert sha256(await original.read()).hexdigest() == sha256(data).hexdigest()
        return document


def _id(path: str) -> str:
    return path.rpartition("/")[2]


async def problem(response: aiohttp.ClientResponse) -> tuple[int, str]:
    assert response.headers["Tus-Resumable"] == "1.0.0"
    return response.status, (await response.json())["code"]


@pytest.fixture(scope="module")
async def site(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Site]:
    space = new_space(servers, tmp_path_factory.mktemp("tus"))
    keys = (KEYS, key_line("b", {Scope.UPLOAD}, OTHER_KEY), key_line("c", {Scope.READ}, READER))
    keys += (key_line("d", {Scope.OPERATE}, ONLY_OPERATE),)
    environment = {
        "PHOTO_API_KEYS": "\n".join(keys),
        "PHOTO_MAX_UPLOAD_BYTES": str(LIMIT),
        "PHOTO_ALLOWED_ORIGINS": ORIGIN,
    }
    async with (
        Fleet(space) as fleet,
        http_session() as http,
        open_database(space.environment["PHOTO_MONGO_URL"]) as database,
    ):
        first, second = [await fleet.start_api(environment=environment) for _ in "12"]
        yield Site(space, fleet, database, Caller(http, first.url, OPERATOR), second.url)


@pytest.fixture
def tus(site: Site) -> TusClient:
    return TusClient(site.back_end)


async def test_discovery_and_preflight_need_no_key(site: Site) -> None:
    anybody = TusClient(replace(site.back_end, secret=""))
    headers = (await anybody.send("OPTIONS", "/tus/", {"Origin": ORIGIN})).headers
    assert (headers["Tus-Version"], headers["Tus-Max-Size"]) == ("1.0.0", str(LIMIT))
    assert headers["Tus-Extension"] == "creation,creation-with-upload,expiration,termination"
    exposed = set(headers["Access-Control-Expose-Headers"].split(", "))
    assert exposed >= {"Photo-Id", "Location", "Upload-Offset", "Upload-Length", "Tus-Version"}
    asked = {"Access-Control-Request-Method": "PATCH", "Access-Control-Request-Headers": "x-a"}
    url = f"{site.back_end.url}/tus/any"
    async with aiohttp.request("OPTIONS", url, headers={"Origin": ORIGIN, **asked}) as preflight:
        assert (preflight.status, preflight.headers["Access-Control-Allow-Headers"]) == (204, "x-a")


async def test_any_process_continues_and_the_fields_apply(site: Site, tus: TusClient) -> None:
    fields = {"name": "ü.jpg", "type": "image/jpeg", "relativePath": "trip/ü.jpg", "captions": "?"}
    fields |= {"preset": "web", "caption": "Cats", "metadata": '{"a": 1}', "focal_point": "0.5,1"}
    created = await tus.post(len(CAT), CAT[:100], background="perhaps", **fields)
    assert (created.status, created.headers["Upload-Offset"]) == (201, "100")
    assert created.headers["Ignored-Parameters"] == "background, captions"
    lifetime = parsedate_to_datetime(created.headers["Upload-Expires"]) - utc_now()
    assert timedelta(hours=23) < lifetime <= timedelta(days=1)
    path, second = created.headers["Location"], site.at_second(tus)
    headers = (await second.send("HEAD", path)).headers
    assert (headers["Upload-Length"], "Photo-Id" in headers) == (str(len(CAT)), False)
    assert headers["Upload-Metadata"] == metadata(background="perhaps", **fields)
    assert "no-store" in headers["Cache-Control"]
    assert headers["Connection"] == "close"
    assert await problem(await second.patch(path, 0, CAT)) == (409, "wrong_offset")
    assert await problem(await second.patch(path, 100, CAT)) == (413, "body_too_large")

    photo = await site.photo(await second.patch(path, 100, CAT[100:]), CAT)
    assert (photo["filename"], photo["folder"], photo["preset"]) == ("ü.jpg", "trip", "web")
    assert (photo["metadata"], photo["focal_point"]) == ({"a": 1}, [0.5, 1])
    for later in (await tus.send("HEAD", path), await tus.patch(path, len(CAT), b"")):
        assert later.headers["Photo-Id"] == photo["id"]
    assert not site.parts(path)
    assert "Cats" not in str(await site.record(path))

    await site.back_end.json(f"/photos/{photo['id']}", "DELETE", 202)
    gone = await tus.send("HEAD", path)
    assert (gone.status, gone.headers["Photo-Id"]) == (410, photo["id"])


async def test_creation_may_bring_the_whole_file_and_long_fields(
    site: Site, tus: TusClient
) -> None:
    note = "x" * 16_000
    response = await tus.post(len(CAT), CAT, name="trip/a.jpg", metadata=f'{{"note": "{note}"}}')
    photo = await site.photo(response, CAT)
    assert (photo["folder"], photo["metadata"]) == ("trip", {"note": note})


@pytest.mark.parametrize(
    ("headers", "data", "expected"),
    [
        ({"Tus-Resumable": "0.2.2"}, None, (412, "precondition_failed")),
        ({"Upload-Length": "-1"}, None, (400, "invalid_request")),
        ({"Upload-Concat": "partial"}, None, (400, "invalid_request")),
        ({"Upload-Length": "0"}, None, (422, "empty_file")),
        ({"Upload-Length": str(LIMIT + 1)}, None, (413, "body_too_large")),
        ({"Upload-Metadata": "filename *"}, None, (400, "invalid_request")),
        ({"Upload-Metadata": metadata(preset="none")}, None, (422, "unknown_preset")),
        ({"Upload-Metadata": metadata(focal_point="2,2")}, None, (400, "invalid_request")),
        ({"Authorization": f"Bearer {READER}"}, None, (403, "missing_scope")),
        ({"Authorization": "Bearer none"}, None, (401, "not_authenticated")),
        ({"Upload-Length": "1", **BYTES}, CAT[:1], (415, "unsupported_format")),
        ({"Content-Type": "image/jpeg"}, CAT[:100], (415, "unsupported_format")),
        (BYTES, b"%PDF" * 25, (415, "unsupported_format")),
        (BYTES, CAT[:4] + bytes(996), (422, "unreadable_image")),
    ],
    ids=lambda value: "data" if isinstance(value, bytes) else None,
)
async def test_refused_creation_leaves_nothing(
    site: Site, tus: TusClient, headers: dict[str, str], data: bytes, expected: tuple[int, str]
) -> None:
    uploads = site.database["resumable_uploads"]
    before = await uploads.count_documents({}), site.space.files()
    response = await tus.send("POST", "/tus/", {"Upload-Length": "1000", **headers}, data)
    assert await problem(response) == expected
    assert (await uploads.count_documents({}), site.space.files()) == before


async def test_other_files_are_refused_with_their_first_bytes(site: Site, tus: TusClient) -> None:
    path = await tus.create(LIMIT)
    async with tus.unfinished_patch(path, bytes(LIMIT), sent=64) as (reader, _):
        assert b" 415 " in await reader.readline()
    path = await tus.create(LIMIT, bytes(40))
    assert await problem(await tus.patch(path, 40, bytes(40))) == (415, "unsupported_format")
    assert (await site.record(path), site.parts(path)) == (None, [])


@pytest.mark.parametrize("sent", [1000, 1_500_000, LIMIT])
async def test_bytes_before_a_cut_count(site: Site, tus: TusClient, sent: int) -> None:
    data, path = padded_photo(LIMIT), await tus.create(LIMIT)
    async with tus.unfinished_patch(path, data, sent):
        pass

    async def has_them() -> bool:
        return await site.at_second(tus).offset(path) == sent

    await until(has_them)
    await site.photo(await tus.patch(path, sent, data[sent:]), data)


async def test_hanging_request_cannot_write_after_a_resume(site: Site, tus: TusClient) -> None:
    data, path, second = padded_photo(LIMIT), await tus.create(LIMIT), site.at_second(tus)

    async def is_stored() -> bool:
        return sum((await site.record(path))["parts"].values()) == 5000

    async with tus.unfinished_patch(path, data[:6000], sent=5000) as (reader, writer):
        await until(is_stored)
        assert (await second.patch(path, 5000, data[5000:9000])).status == 204
        writer.write(bytes(1000))
        head = await reader.readuntil(b"\r\n\r\n")
        assert b" 409 " in head
        assert b"Upload-Offset: 9000\r\n" in head
    await site.photo(await second.patch(path, 9000, data[9000:]), data)
    assert not site.parts(path)


async def test_concurrent_last_chunks_make_one_photo(site: Site) -> None:
    owner, tus = await site.user(max_photos=1, max_per_day=9)
    path = await tus.create(len(CAT), CAT[:-1])
    clients = [tus, site.at_second(tus)] * 3
    responses = await asyncio.gather(*(c.patch(path, len(CAT) - 1, CAT[-1:]) for c in clients))
    assert {response.status for response in responses} <= {204, 409}
    await site.photo(await tus.send("HEAD", path), CAT)
    assert (await site.back_end.json(f"/owners/{owner}"))["photos"] == 1


async def test_tiny_chunks_share_their_parts(site: Site, tus: TusClient) -> None:
    data = padded_photo(MIN_PART_BYTES + 100)
    path, offset = await tus.create(len(data)), 0
    for size in (*[1] * 5, MIN_PART_BYTES, *[1] * 5):
        override = {"X-HTTP-Method-Override": "PATCH", "Upload-Offset": str(offset), **BYTES}
        chunk, offset = data[offset : offset + size], offset + size
        response = await tus.send("POST", path, override, chunk)
        assert response.headers["Upload-Offset"] == str(offset)
    assert len(site.parts(path)) == 2
    await site.photo(await tus.patch(path, offset, data[offset:]), data)


async def test_upload_starts_again_if_a_restore_lacks_its_parts(site: Site, tus: TusClient) -> None:
    path = await tus.create(len(CAT), CAT[:1000])
    site.parts(path)[0].unlink()
    lost = await tus.patch(path, 1000, CAT[1000:])
    assert await problem(lost) == (409, "wrong_offset")
    assert lost.headers["Upload-Offset"] == "0"
    assert await tus.offset(path) == 0
    await site.photo(await tus.patch(path, 0, CAT), CAT)


async def test_upload_belongs_to_its_key_or_owner(site: Site, tus: TusClient) -> None:
    owner, ada = await site.user({"preset": "web", "metadata": {"by": "site"}})
    _, eve = await site.user()
    other_key = TusClient(replace(site.back_end, secret=OTHER_KEY))
    of_key = await tus.create(len(CAT), owner=owner)
    of_ada = await ada.create(len(CAT), owner="eve", metadata='{"by": "ada"}')
    for path, strangers in ((of_key, (ada, other_key)), (of_ada, (eve, other_key))):
        for stranger in strangers:
            responses = [await stranger.send(method, path) for method in ("HEAD", "DELETE")]
            responses.append(await stranger.patch(path, 0, CAT))
            assert [response.status for response in responses] == [404] * 3
    assert (await tus.patch(of_ada, 0, CAT)).status == 404  # an operator can only end it
    renewed = TusClient(await site.back_end.token(owner, preset="web"))
    photo = await site.photo(await renewed.patch(of_ada, 0, CAT), CAT)
    assert (photo["owner"], photo["preset"], photo["metadata"]) == (owner, "web", {"by": "site"})


@pytest.mark.parametrize("quota", [{"max_photos": 3}, {"max_bytes": 3 * len(CAT)}], ids=str)
async def test_unfinished_uploads_count_against_the_quota(site: Site, quota: Any) -> None:
    owner, tus = await site.user(**quota)
    responses = await asyncio.gather(*(c.post(len(CAT)) for c in [tus, site.at_second(tus)] * 4))
    assert sorted(response.status for response in responses) == [201] * 3 + [403] * 5
    _, refusal = await tus.caller.upload(CAT)
    assert (refusal["code"], "unfinished" in refusal["detail"]) == ("quota_exceeded", True)
    ended, *others = [each.headers["Location"] for each in responses if each.ok]
    await tus.patch(ended, 0, CAT[:1000])
    assert (await tus.send("DELETE", ended)).status == 204
    assert ((await tus.send("HEAD", ended)).status, site.parts(ended)) == (404, [])
    others.append(await tus.create(len(CAT)))
    for response in await asyncio.gather(*(tus.patch(path, 0, CAT) for path in others)):
        await site.photo(response, CAT)
    assert (await site.database["owners"].find_one({"_id": owner}))["holds"] == []


async def test_operator_sees_and_ends_an_unfinished_upload(site: Site) -> None:
    owner, ada = await site.user(max_photos=1)
    path = await ada.create(len(CAT), CAT[:1000])
    names = ("photos", "reserved_photos", "reserved_bytes", "unfinished_uploads")
    document = await site.back_end.json(f"/owners/{owner}")
    assert [document[name] for name in names] == [0, 1, len(CAT), [_id(path)]]
    operator = TusClient(replace(site.back_end, secret=ONLY_OPERATE))
    assert (await operator.send("DELETE", path)).status == 204
    document = await site.back_end.json(f"/owners/{owner}")
    assert [document[name] for name in names] == [0, 0, 0, []]
    assert (site.parts(path), (await ada.caller.upload(CAT))[0]) == ([], 202)


@pytest.mark.parametrize("limit", ["max_photos", "max_bytes", "max_per_day"])
async def test_longest_idle_upload_gives_way_to_a_new_one(site: Site, limit: str) -> None:
    _, tus = await site.user(**{limit: 3 * len(CAT) if limit == "max_bytes" else 3})
    paths = [await tus.create(len(CAT), CAT[:1000]) for _ in range(3)]
    await site.pause(paths[0], minutes=2)
    await site.pause(paths[1], minutes=3)
    await tus.create(len(CAT))
    assert [(await tus.send("HEAD", path)).status for path in paths] == [200, 404, 200]
    await tus.patch(paths[0], 1000, CAT[1000:2000])  # so it is no longer idle
    assert (await tus.post(len(CAT))).status == (429 if limit == "max_per_day" else 403)


async def test_idle_uploads_give_way_to_concurrent_uploads_of_any_kind(site: Site) -> None:
    owner, tus = await site.user(max_photos=3)
    for path in [await tus.create(len(CAT)) for _ in range(3)]:
        await site.pause(path)
    url = (await site.back_end.json("/uploads", "POST", 201, json={"owner": owner}))["url"]
    (by_form, _), (by_url, _), by_tus = await asyncio.gather(
        site.back_end.upload(CAT, owner=owner),
        replace(site.back_end, secret="").upload(CAT, path=url),
        site.at_second(tus).post(len(CAT), CAT),
    )
    assert (by_form, by_url, by_tus.status) == (202, 202, 201)
    document = await site.back_end.json(f"/owners/{owner}")
    assert (document["photos"], document["reserved_photos"]) == (3, 0)


async def test_idle_upload_stays_if_the_new_one_is_refused_anyway(site: Site) -> None:
    _, tus = await site.user(max_photos=1, max_bytes=len(CAT))
    path = await tus.create(len(CAT), CAT[:1000])
    await site.pause(path)
    assert await problem(await tus.post(len(CAT) + 1)) == (403, "quota_exceeded")
    assert (await tus.caller.upload(b"%PDF" * 25))[0] == 415
    await site.photo(await tus.patch(path, 1000, CAT[1000:]), CAT)


async def test_upload_of_the_last_release_is_idle_from_its_creation(site: Site) -> None:
    _, tus = await site.user(max_photos=1)
    by_id = {"_id": _id(await tus.create(len(CAT)))}
    uploads = site.database["resumable_uploads"]
    await uploads.update_one(by_id, {"$unset": {"active_at": True}})
    assert (await tus.post(len(CAT))).status == 403
    await uploads.update_one(by_id, {"$set": {"expires_at": utc_now() + timedelta(hours=23)}})
    assert (await tus.post(len(CAT))).status == 201


async def test_rules_of_the_token_that_finishes_an_upload_apply(site: Site) -> None:
    owner, ada = await site.user({"preset": "default"})
    path = await ada.create(len(CAT), creator="Grace", caption="Cats")
    stricter = TusClient(
        await site.back_end.token(owner, preset="web", creator="Ada", private=True)
    )
    photo = await site.photo(await stricter.patch(path, 0, CAT), CAT)
    assert (photo["preset"], photo["creator"], photo["caption"]) == ("web", "Ada", "Cats")


async def test_fields_in_the_query_are_applied_or_named(site: Site, tus: TusClient) -> None:
    headers = {"Upload-Length": str(len(CAT))}
    created = await tus.send("POST", "/tus/?private=true&owner=ada", headers, None)
    assert created.headers["Ignored-Parameters"] == "owner"
    finished = await tus.patch(f"{created.headers['Location']}?preset=web", 0, CAT)
    assert finished.headers["Ignored-Parameters"] == "preset"
    assert (await site.photo(finished, CAT))["private"]


async def test_unset_and_misspelt_keys_are_ignored_and_named(site: Site, tus: TusClient) -> None:
    unset = {"creator": "undefined", "alt_text": "null", "preset": "undefined"}
    misspelt = {"altText": "A cat", "focalPoint": "0,0", "Preset": "web", "größe": "1"}
    names = {"filename": "undefined", "name": "cat.jpg", "filetype": "image/jpeg"}
    # A public upload would be refused for its preset.
    response = await tus.post(len(CAT), CAT, private="true", **unset, **misspelt, **names)
    ignored = response.headers["Ignored-Parameters"].split(", ")
    assert set(map(unquote, ignored)) == {*unset, *misspelt}
    photo = await site.photo(response, CAT)
    assert (photo["filename"], photo["preset"]) == ("cat.jpg", "default")
    assert (photo["creator"], photo["alt_text"]) == (None, None)


async def test_many_unknown_keys_do_not_overflow_the_header(tus: TusClient) -> None:
    response = await tus.post(len(CAT), **{f"{'x' * 80}{n}": "1" for n in range(200)})
    assert response.status == 201
    assert 0 < len(response.headers["Ignored-Parameters"]) <= 1024


async def test_deferred_length_is_refused_by_name(tus: TusClient) -> None:
    response = await tus.send("POST", "/tus/", {"Upload-Defer-Length": "1"})
    assert await problem(response) == (400, "invalid_request")
    assert "deferred length is not supported" in (await response.json())["detail"]


async def test_conflict_says_where_to_continue(site: Site, tus: TusClient) -> None:
    path = await tus.create(len(CAT), CAT[:1000])
    early = await tus.patch(path, 0, CAT)
    assert (early.status, early.headers["Upload-Offset"]) == (409, "1000")
    assert "Photo-Id" not in early.headers
    assert (await tus.send("GET", path)).headers["Upload-Offset"] == "1000"
    await tus.patch(path, 1000, CAT[1000:])
    repeated = await tus.patch(path, 1000, CAT[1000:])
    assert repeated.status == 409
    await site.photo(repeated, CAT)


async def test_refused_file_reports_no_offset(tus: TusClient) -> None:
    damaged = CAT[:4] + bytes(996)
    path = await tus.create(len(damaged))
    responses = [await tus.patch(path, 0, damaged) for _ in range(2)]
    assert [response.status for response in responses] == [422, 404]
    assert not any("Upload-Offset" in response.headers for response in responses)


@pytest.mark.usefixtures("same_utc_day")
async def test_daily_limit_counts_photos_and_bounds_unfinished_uploads(site: Site) -> None:
    owner, tus = await site.user(max_per_day=1)
    path = await tus.create(len(CAT))
    assert await problem(await tus.post(len(CAT))) == (429, "daily_limit")
    assert (await tus.caller.upload(CAT))[0] == 202
    assert await problem(await tus.patch(path, 0, CAT)) == (429, "daily_limit")
    await site.back_end.json(f"/owners/{owner}", "PUT", json={"max_per_day": 2})
    assert await tus.offset(path) == len(CAT) - 1
    await site.photo(await tus.patch(path, len(CAT) - 1, CAT[-1:]), CAT)
    assert await problem(await tus.post(len(CAT))) == (429, "daily_limit")


@pytest.mark.usefixtures("same_utc_day")
async def test_last_byte_above_the_daily_limit_does_not_copy_the_file(site: Site) -> None:
    _, tus = await site.user(max_per_day=1)
    path = await tus.create(len(CAT), CAT[:-1])
    await tus.caller.upload(CAT)
    site.parts(path)[0].unlink()  # reading it would start the upload again
    assert await problem(await tus.patch(path, len(CAT) - 1, CAT[-1:])) == (429, "daily_limit")


async def test_erasure_removes_unfinished_uploads(site: Site, tus: TusClient) -> None:
    owner, ada = await site.user()
    paths = [await client.create(len(CAT), CAT[:1000], owner=owner) for client in (ada, tus)]
    await site.back_end.json(f"/owners/{owner}", "DELETE", 202)

    async def are_gone() -> bool:
        await site.back_end.json(f"/owners/{owner}", "DELETE", 202)  # in case the first timed out
        return not any([site.parts(path) or await site.record(path) for path in paths])

    await until(are_gone)
    assert (await ada.patch(paths[0], 1000, CAT[1000:])).status == 401


async def test_reconcile_removes_expired_uploads(site: Site) -> None:
    owner, tus = await site.user(max_photos=2)
    path, kept = [await tus.create(len(CAT), CAT[:1000]) for _ in "12"]
    past = {"$set": {"expires_at": utc_now() - timedelta(seconds=1)}}
    await site.database["resumable_uploads"].update_one({"_id": _id(path)}, past)
    assert (await tus.send("HEAD", path)).status == 404
    await site.fleet.start("reconcile")

    async def is_gone() -> bool:
        return not await site.record(path)

    await until(is_gone)
    assert (len(site.parts(path)), len(site.parts(kept))) == (0, 1)
    assert len((await site.database["owners"].find_one({"_id": owner}))["holds"]) == 1
