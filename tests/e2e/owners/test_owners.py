"""Owners, quotas and tokens, with two API processes and no workers."""

import asyncio
import io
import json
from base64 import b64encode
from collections import Counter
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any
from urllib.parse import quote
from uuid import uuid4

import pytest
from aiohttp import WSCloseCode, WSMsgType, request
from PIL import Image
from yarl import URL

from photo_pipeline.api.access.api_keys.key_limits import KeyLimits
from photo_pipeline.api.access.api_keys.keys import key_line
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.storage.mongo.client import Database, open_database
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from support.api import PHOTO
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.servers.commands import Ended, run_command
from support.servers.processes import Fleet, Space, new_space
from support.waiting import until

GUEST = "photo_guest"
SITE = "https://site.example"


@dataclass(frozen=True, slots=True)
class Apis:
    """The operator at each of two API processes."""

    one: Caller
    two: Caller
    database: Database
    space: Space

    async def usage(self, owner: str) -> tuple[int, int]:
        found = await self.two.json(f"/owners/{owner}")
        return found["photos"], found["bytes"]

    async def at_once(self, count: int, **fields: str) -> list[tuple[int, Any]]:
        callers = [self.one, self.two] * (count // 2)
        return await asyncio.gather(*(each.upload(PHOTO, **fields) for each in callers))

    def files(self, name: str) -> int:
        return len(list(self.space.storage.rglob(f"*{name}*")))


@pytest.fixture(scope="module")
async def apis(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Apis]:
    space = new_space(servers, tmp_path_factory.mktemp("owners"))
    guest = key_line("guest", [Scope.UPLOAD], GUEST, KeyLimits("default", 1))
    environment = {"PHOTO_API_KEYS": f"{KEYS};{guest}", "PHOTO_ALLOWED_ORIGINS": SITE}
    async with (
        Fleet(space) as fleet,
        http_session() as http,
        open_database(space.environment["PHOTO_MONGO_URL"]) as db,
    ):
        started = [await fleet.start_api(environment=environment) for _ in range(2)]
        one, two = (Caller(http, api.url, OPERATOR) for api in started)
        yield Apis(one, two, db, space)


@pytest.fixture
def owner() -> str:
    return uuid4().hex


async def accepted(caller: Caller, **fields: str) -> dict[str, Any]:
    status, body = await caller.upload(PHOTO, **fields)
    assert status == 202, body
    return dict(body)


def ignored(body: dict[str, Any]) -> list[str]:
    return [each["field"] for each in body.get("ignored", ())]


async def test_owner_ids_are_compared_exactly(apis: Apis) -> None:
    owners = ["a", "A", " a", "a,b", "a/b", "a%2Fb", "a.b", "{a}", "$a", "a+b c?#&", "é", "e\u0301"]
    ids = [(await accepted(apis.one, owner=owner))["id"] for owner in owners]
    http, headers = apis.two.http, apis.two.headers
    for owner, photo_id in zip(owners, ids, strict=True):
        found = await apis.two.json("/photos", params={"owner": owner})
        assert [(item["id"], item["owner"]) for item in found["items"]] == [(photo_id, owner)]
        url = URL(f"{apis.two.url}/owners/{quote(owner, safe='')}", encoded=True)
        async with http.get(url, headers=headers) as response:
            document = await response.json()
        assert (document["owner"], document["photos"], document["bytes"]) == (owner, 1, len(PHOTO))
    listed, query = [], {"limit": "5"}
    while query.get("cursor", "") is not None:
        page = await apis.two.json("/owners", params=query)
        listed += [item["owner"] for item in page["items"]]
        query["cursor"] = page["next_cursor"]
    assert [owner for owner in listed if owner in owners] == sorted(owners)


async def test_unusable_owner_is_ignored(apis: Apis) -> None:
    body = await accepted(apis.one, owner="a\0b")
    assert ignored(body) == ["owner"]
    assert (await apis.one.json(f"/status/{body['id']}"))["owner"] is None


def picture(format_: str) -> str:
    out = io.BytesIO()
    Image.new("RGB", (8, 8)).save(out, format_)
    return b64encode(out.getvalue()).decode()


async def test_put_changes_only_the_given_fields(apis: Apis, owner: str) -> None:
    path = f"/owners/{owner}"
    assert (await apis.one.json(path, status=404))["code"] == "unknown_owner"
    logo = f"data:image/png;base64,{picture('PNG')}"
    await apis.one.json(path, "PUT", json={"name": "Ada", "logo": logo, "max_photos": 3})
    found = await apis.two.json(path, "PUT", json={"max_bytes": "5 MB", "max_photos": None})
    kept = {"owner": owner, "name": "Ada", "logo": True, "photos": 0, "bytes": 0}
    kept |= {"reserved_photos": 0, "reserved_bytes": 0, "unfinished_uploads": []}
    assert found == {**kept, "max_photos": None, "max_bytes": 5_000_000, "max_per_day": None}
    stored = await MongoOwners(apis.database).get(owner)
    assert b64encode(stored.logo).decode() == picture("PNG")
    for wrong in (picture("JPEG"), "é", "", 5, picture("PNG").rstrip("=") + "A" * 1_500_000):
        body = io.BytesIO(json.dumps({"logo": wrong}).encode())
        refused = await apis.one.json(path, "PUT", 400, data=body)
        assert "logo" in refused["detail"]
    assert not (await apis.one.json(path, "PUT", json={"logo": None}))["logo"]


async def test_upload_url_fixes_owner_and_texts(apis: Apis, owner: str) -> None:
    fixed = {"owner": owner, "creator": "Ada", "copyright": "© Ada"}
    url = await apis.one.json("/uploads", "POST", 201, json=fixed)
    browser = replace(apis.two, secret="")
    body = await accepted(browser, path=url["url"], owner="eve", creator="Eve", caption="A cat")
    assert ignored(body) == ["owner", "creator"]
    document = await apis.one.json(f"/status/{url['id']}")
    assert {name: document[name] for name in (*fixed, "caption")} == {**fixed, "caption": "A cat"}


@pytest.mark.parametrize("quota", [{"max_photos": 5}, {"max_bytes": 6 * len(PHOTO) - 1}])
async def test_concurrent_uploads_fill_the_quota_exactly(
    apis: Apis, owner: str, quota: dict[str, int]
) -> None:
    await apis.one.json(f"/owners/{owner}", "PUT", json=quota)
    results = await apis.at_once(16, owner=owner, filename=f"{owner}.jpg")
    codes = Counter((status, body.get("code")) for status, body in results)
    assert codes == {(202, None): 5, (403, "quota_exceeded"): 11}
    assert await apis.usage(owner) == (5, 5 * len(PHOTO))
    assert apis.files(owner) == 5


async def test_repeats_count_once_and_deletion_makes_room(apis: Apis, owner: str) -> None:
    await apis.one.json(f"/owners/{owner}", "PUT", json={"max_photos": 1})
    assert (await apis.one.upload(b"no photo" * 9, owner=owner))[0] == 415
    results = await apis.at_once(8, owner=owner, key=owner)
    ((status, photo_id),) = {(status, body.get("id")) for status, body in results}
    assert (status, await apis.usage(owner)) == (202, (1, len(PHOTO)))
    assert (await apis.one.upload(PHOTO, owner=owner, key=f"{owner}-2"))[0] == 403
    assert await apis.one.status("/uploads", "POST", json={"owner": owner}) == 403
    callers = [apis.one, apis.two] * 3
    await asyncio.gather(*(each.json(f"/photos/{photo_id}", "DELETE", 202) for each in callers))
    assert await apis.usage(owner) == (0, 0)
    assert (await apis.one.json(f"/status/{photo_id}"))["owner"] == owner
    await accepted(apis.two, owner=owner, key=f"{owner}-2", filename="other.jpg")


async def test_change_of_owner_moves_usage_and_access(apis: Apis, owner: str) -> None:
    token, heir = await apis.one.token(owner), f"{owner}-heir"
    photo_id = (await accepted(token))["id"]
    path, change = f"/photos/{photo_id}", {"owner": heir}
    assert await token.status(path, "PATCH", json=change) == 403
    await apis.one.json(f"/owners/{heir}", "PUT", json={"max_photos": 0})
    assert (await apis.one.json(path, "PATCH", 403, json=change))["code"] == "quota_exceeded"
    await apis.one.json(f"/owners/{heir}", "PUT", json={"max_photos": 1})
    async with token.stream(f"/ws/{photo_id}") as stream:
        await stream.receive_json()
        assert (await apis.two.json(path, "PATCH", json=change))["owner"] == heir
        message = await stream.receive(timeout=60)
        assert (message.type, message.data) == (WSMsgType.CLOSE, WSCloseCode.POLICY_VIOLATION)
    assert [await apis.usage(each) for each in (owner, heir)] == [(0, 0), (1, len(PHOTO))]
    assert await token.status(path) == 404


@pytest.mark.usefixtures("same_utc_day")
async def test_token_has_at_most_the_rights_of_its_key(apis: Apis, owner: str) -> None:
    guest = replace(apis.one, secret=GUEST)
    for fields, status in (
        ({"scopes": ["read"]}, 403),
        ({"scopes": ["upload", "edit"]}, 403),
        ({"scopes": ["operate"]}, 400),
        ({"scopes": []}, 400),
        ({"lifetime_s": "2 days"}, 400),
        ({"preset": "web"}, 403),
    ):
        body = {"owner": owner, "scopes": ["upload"], **fields}
        assert await guest.status("/tokens", "POST", json=body) == status
    token = await guest.token(owner, scopes=["upload"])
    assert (await token.upload(PHOTO, preset="web"))[1]["code"] == "preset_not_allowed"
    body = await accepted(token, owner="eve")
    assert ignored(body) == ["owner"]
    document = await apis.one.json(f"/status/{body['id']}")
    assert (document["owner"], document["preset"]) == (owner, "default")
    assert (await token.upload(PHOTO))[1]["code"] == "daily_limit"
    assert await token.status("/photos") == 403
    assert await token.status(f"/photos/{body['id']}", "DELETE") == 403


async def test_browser_of_another_site_uses_a_token(apis: Apis, owner: str) -> None:
    token, origin = await apis.one.token(owner), {"Origin": SITE}
    asked = {
        "Access-Control-Request-Method": "GET",
        "Access-Control-Request-Headers": "authorization",
    }
    browser = replace(apis.two, secret="")
    async with request("OPTIONS", f"{browser.url}/photos", headers=origin | asked) as response:
        assert response.headers["Access-Control-Allow-Headers"] == "authorization"
    async with token.request("GET", "/photos", headers=origin) as response:
        assert (response.status, response.headers["Access-Control-Allow-Origin"]) == (200, SITE)
    async with browser.http.ws_connect(f"{browser.url}/ws?token={token.secret}", origin=SITE) as ws:
        assert (await ws.receive_json())["photos"] == []


async def test_session_ends_with_its_token(apis: Apis, owner: str) -> None:
    token = await apis.one.token(owner, lifetime_s=20)  # time to sign in on a busy machine
    browser = replace(await token.session(), url=apis.two.url)
    assert (await browser.json("/session"))["owner"] == owner

    async def ended() -> bool:
        return await browser.status("/photos") == 401

    await until(ended, interval_s=0.3)
    assert await token.status("/photos") == 401


async def test_revocation_ends_all_access_at_every_process(apis: Apis, owner: str) -> None:
    token = await apis.one.token(owner)
    browser = replace(await token.session(), url=apis.two.url)
    url, unused = [
        (await apis.one.json("/uploads", "POST", 201, json={"owner": owner}))["url"] for _ in "ab"
    ]
    revoked, earlier = asyncio.Event(), set(apis.space.storage.rglob("*"))

    async def slowly() -> AsyncIterator[bytes]:
        yield PHOTO + bytes(2 * 2**20)
        await revoked.wait()
        yield b"\0"

    def all_arriving() -> bool:
        return sum(path.is_file() for path in set(apis.space.storage.rglob("*")) - earlier) == 3

    name = f"{owner}.jpg"
    uploads = asyncio.gather(
        token.upload(slowly(), filename=name),
        apis.two.upload(slowly(), filename=name, owner=owner, key=owner),
        replace(apis.two, secret="").upload(slowly(), filename=name, path=url),
    )
    async with browser.stream("/ws") as stream:
        await stream.receive_json()
        await until(all_arriving)
        await MongoOwners(apis.database).revoke(owner)
        revoked.set()
        assert [body["code"] for _, body in await uploads] == ["owner_erased"] * 3
        assert (await stream.receive(timeout=60)).data == WSCloseCode.POLICY_VIOLATION
    assert [await each.status("/photos") for each in (token, browser)] == [401, 401]
    assert (await apis.two.upload(PHOTO, path=unused))[0] == 404
    assert (apis.files(owner), await apis.one.status(f"/owners/{owner}")) == (0, 404)
    await accepted(await apis.one.token(owner))  # the same id may sign up again


async def test_commands_take_owners(apis: Apis, owner: str, tmp_path: Path) -> None:
    (tmp_path / "cat.jpg").write_bytes(PHOTO)
    (tmp_path / "list.csv").write_text(f'path,owner\ncat.jpg,"{owner},b"\n')
    environment = {"PHOTO_API_KEY": OPERATOR}

    async def run(*arguments: str) -> Ended:
        return await run_command(*arguments, "--url", apis.one.url, environment=environment)

    for name in ("cat.jpg", "list.csv", "list.csv"):
        ended = await run("submit", str(tmp_path / name), "--owner", owner, "--background")
        assert ended.status == 0, ended
    for each in (owner, f"{owner},b"):
        assert (await apis.two.json("/photos", params={"owner": each, "count": "true"}))[
            "total"
        ] == 1
    assert (await run("submit", str(tmp_path / "cat.jpg"), "--owner", " ")).status == 2
    body = {"action": "delete", "photos": {"owner": f"{owner},b"}}
    assert (await apis.one.json("/jobs", "POST", 202, json=body))["total"] == 1
