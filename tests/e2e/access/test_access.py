"""Access control on real roles: by API key, by session and by proxy."""

import asyncio
import json
import re
import sys
from asyncio.subprocess import PIPE
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import aiohttp
import pytest

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from support.http_contract import checking, http_contract
from support.paths import ROOT, SAMPLES
from support.servers.commands import run_command
from support.servers.nginx import running_nginx
from support.servers.ports import own_ports
from support.servers.processes import Fleet, RoleProcess
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
KEYS = {scope.value: make_key() for scope in Scope}
"""One key for each scope."""

PUBLIC = {
    *("getRendition", "getLiveness", "getReadiness", "uploadToAddress"),
    *("getSession", "beginSession", "endSession", "describeTus", "fetchDownloadLink"),
}
"""These operations need no key. A new operation belongs here only if everybody may call it."""

TRASH_S = 7 * 86_400
REFUSALS = {401: "not_authenticated", 403: "missing_scope"}


def bearer(key: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {key}"}


@pytest.fixture
def keys_file(tmp_path: Path) -> Path:
    path = tmp_path / "api-keys"
    lines = (key_line(f"{name}-key", [Scope(name)], key) for name, key in KEYS.items())
    path.write_text("\n".join(lines))
    return path


@pytest.fixture
def environment(keys_file: Path) -> dict[str, str]:
    return {"PHOTO_API_KEYS_FILE": str(keys_file)}


@asynccontextmanager
async def client(
    api: RoleProcess, headers: Mapping[str, str] | None = None
) -> AsyncIterator[aiohttp.ClientSession]:
    """Yield a client with cookies of its own; each response must be as the contract says."""
    async with aiohttp.ClientSession(
        api.url,
        headers=headers,
        cookie_jar=aiohttp.CookieJar(unsafe=True),  # also for an IP address
        trace_configs=[checking(http_contract(with_keys=True))],
    ) as http:
        yield http


async def refusal(
    http: aiohttp.ClientSession, method: str, path: str, headers: Mapping[str, str]
) -> int | None:
    """Send a request; return 401 or 403 if the access control refuses it."""
    path = re.sub(r"\{\w+\}", "nothing", path)
    async with http.request(method, path, headers=headers) as response:
        if response.status not in REFUSALS:
            return None
        problem = await response.json()
        assert method == "HEAD" or problem["code"] == REFUSALS[response.status]
        assert response.headers["WWW-Authenticate"].startswith("Bearer ")
        return response.status


async def test_every_operation_requires_its_scopes(
    fleet: Fleet, environment: dict[str, str]
) -> None:
    api = await fleet.start_api(environment=environment)
    async with client(api) as http:
        async with http.get("/openapi.json") as response:
            document: dict[str, Any] = await response.json()
        operations = [
            (method.upper(), path, operation)
            for path, item in document["paths"].items()
            for method, operation in item.items()
        ]
        assert {each["operationId"] for *_, each in operations if not each.get("security")} == (
            PUBLIC
        )
        for method, path, operation in operations:
            if path == "/session":  # takes the key itself, as the tests below show
                continue
            ways = [way["key"] for way in operation.get("security", ()) if "key" in way]
            unknown = 401 if ways else None
            assert await refusal(http, method, path, {}) == unknown, path
            assert await refusal(http, method, path, bearer("photo_no")) == unknown, path
            for scope, key in KEYS.items():
                expected = 403 if ways and [scope] not in ways else None
                assert await refusal(http, method, path, bearer(key)) == expected, (path, scope)
        for path in ("/", "/docs", "/docs/init.js", "/asyncapi.json"):
            async with http.get(path) as response:
                assert response.status == 200, path


async def test_open_api_needs_no_key_and_warns_if_exposed(fleet: Fleet) -> None:
    local = await fleet.start_api()
    assert "api.open_to_everybody" not in local.log.read_text()
    outside = {"PHOTO_HTTP_HOST": "0.0.0.0", "PHOTO_OPEN_TO_EVERYBODY": "yes"}  # noqa: S104
    api = await fleet.start_api(environment=outside)
    assert api.log.read_text().count("api.open_to_everybody") == 1
    for headers in ({}, bearer("photo_no")):
        async with fleet.http.get(f"{api.url}/photos", headers=headers) as response:
            assert response.status == 200
    async with fleet.http.get(f"{api.url}/session") as response:
        assert await response.json() == {
            "name": None,
            "scopes": ["upload", "read", "review", "operate"],
            "trash_s": TRASH_S,
        }
    async with fleet.http.get(f"{api.url}/openapi.json") as response:
        assert "securitySchemes" not in await response.text()


async def _command(api: RoleProcess, *arguments: str, key: str) -> tuple[int, str, str]:
    return await run_command(*arguments, "--url", api.url, environment={"PHOTO_API_KEY": key})


async def test_the_command_line_sends_its_key(
    fleet: Fleet, environment: dict[str, str], keys_file: Path, tmp_path: Path
) -> None:
    shop = make_key()
    keys_file.write_text(key_line("shop", [Scope.UPLOAD, Scope.READ], shop))
    api = await fleet.start_api("api,workers", environment=environment)
    folder = tmp_path / "finished"
    status, out, err = await _command(api, "submit", str(PHOTO), "--save", str(folder), key=shop)
    assert (status, err) == (0, ""), out
    assert list(folder.glob("*.jpg"))
    status, out, err = await _command(api, "dead", "list", key=shop)
    assert status == 1
    assert "the key 'shop' lacks the scope operate" in err
    assert shop not in out + err + api.log.read_text()


async def test_session_authenticates_clients_that_cannot_send_a_key(
    fleet: Fleet, environment: dict[str, str], keys_file: Path
) -> None:
    api = await fleet.start_api("api,workers", environment=environment)
    async with client(api, bearer(KEYS["upload"])) as http:
        form = aiohttp.FormData()
        form.add_field("file", PHOTO.read_bytes(), filename=PHOTO.name)
        async with http.post("/upload/", data=form) as response:
            photo_id = (await response.json())["id"]
    async with client(api) as browser:
        for body in ({}, {"key": "photo_no"}):
            async with browser.post("/session", json=body) as response:
                assert response.status == 401
                assert "Set-Cookie" not in response.headers
        async with browser.post("/session", json={"key": KEYS["read"]}) as response:
            assert await response.json() == {
                "name": "read-key",
                "scopes": ["read"],
                "trash_s": TRASH_S,
            }
            cookie = response.headers["Set-Cookie"]
            assert "HttpOnly" in cookie
            assert "SameSite=Strict" in cookie
            assert "Secure" not in cookie
            assert KEYS["read"] not in cookie
        async with browser.ws_connect(f"/ws/{photo_id}") as socket:
            assert (await socket.receive_json())["type"] == "snapshot"
        async with browser.get(f"/events/{photo_id}") as response:
            assert "photo.done" in await response.text()
        async with browser.get(f"/photos/{photo_id}/original") as response:
            assert await response.read() == PHOTO.read_bytes()
        async with browser.get("/queues") as response:
            assert response.status == 403

        await api.terminate()
        other = await fleet.start_api(environment=environment)  # a replica, or after a restart
        kept = {each.key: each.value for each in browser.cookie_jar if not each["secure"]}
        async with client(other) as http:
            http.cookie_jar.update_cookies(kept)
            async with http.get("/photos") as response:
                assert response.status == 200
            keys_file.write_text(key_line("read-key", [Scope.READ], make_key()))

            async def ended() -> bool:
                async with http.get("/photos") as response:
                    return response.status == 401

            await until(ended)  # with its key


async def test_a_session_ends_on_request_and_is_secure_behind_tls(
    fleet: Fleet, environment: dict[str, str]
) -> None:
    api = await fleet.start_api(environment=environment)
    async with client(api) as browser:
        headers = {**bearer(KEYS["read"]), "X-Forwarded-Proto": "https"}
        async with browser.post("/session", headers=headers) as response:
            assert "Secure" in response.headers["Set-Cookie"]
        async with browser.post("/session", headers=bearer(KEYS["read"])) as response:
            assert response.status == 200
        kept = {each.key: each.value for each in browser.cookie_jar if not each["secure"]}
        async with browser.get("/session") as response:
            assert (await response.json())["name"] == "read-key"
        async with browser.delete("/session") as response:
            assert response.status == 204
        async with browser.get("/session") as response:
            assert await response.json() == {"name": None, "scopes": []}
        browser.cookie_jar.update_cookies(kept)  # a copy does not help either
        async with browser.get("/photos") as response:
            assert response.status == 401


async def test_keys_are_rotated_without_downtime(
    fleet: Fleet, environment: dict[str, str], keys_file: Path
) -> None:
    old, new = make_key(), make_key()
    lines = [key_line("shop", [Scope.READ], key) for key in (old, new)]
    keys_file.write_text(lines[0])
    api = await fleet.start_api(environment=environment)
    async with client(api) as http:

        async def accepted(key: str) -> bool:
            async with http.get("/photos", headers=bearer(key)) as response:
                return response.status == 200

        assert await accepted(old)
        keys_file.write_text("\n".join(lines))
        await until(lambda: accepted(new))
        assert await accepted(old)
        keys_file.write_text(lines[1])

        async def replaced() -> bool:
            assert await accepted(new)
            return not await accepted(old)

        await until(replaced)


PRESETS = '[doubting]\ngate = "hold"\ndetect = { review = 0.1, block = 0.9 }\n'


async def test_timeline_names_the_reviewer(
    fleet: Fleet, environment: dict[str, str], tmp_path: Path
) -> None:
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    environment |= {
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_TRUSTED_PROXIES": "127.0.0.1",
        "PHOTO_GROUP_SCOPES": "moderators=review; photographers=upload,read",
    }
    api = await fleet.start_api("api,workers", environment=environment)
    people = {
        name: {"X-Forwarded-User": name, "X-Forwarded-Groups": group}
        for name, group in (("ada", "staff,moderators"), ("eve", "photographers"))
    }
    async with client(api) as http:
        photo = (SAMPLES / "drum-orientation-5.jpg").read_bytes()
        form = aiohttp.FormData()
        form.add_field("preset", "doubting")
        form.add_field("file", photo, filename="drum.jpg")
        async with http.post("/upload/", data=form, headers=people["eve"]) as response:
            photo_id = (await response.json())["id"]
        async with http.get(f"/status/{photo_id}?wait=60", headers=people["eve"]) as response:
            assert (await response.json())["status"] == "done"

        async def decide(headers: Mapping[str, str], **body: str) -> Any:
            async with http.post(f"/review/{photo_id}", json=body, headers=headers) as response:
                document = await response.json()
                return document["timeline"][-1]["by"] if response.status == 200 else response.status

        assert await decide(people["eve"], verdict="approve") == 403
        assert await decide(people["ada"], verdict="approve", by="eve") == "ada"
        judged = [line for line in api.log.read_text().splitlines() if "photo.judged" in line]
        assert [json.loads(line)["caller"] for line in judged] == ["ada"]
        program = bearer(KEYS["review"])
        assert await decide(program, verdict="reject") == "review-key"
        assert await decide(program, verdict="approve", by="bob") == "bob (review-key)"


async def test_documented_nginx_passes_user_names(fleet: Fleet, tmp_path: Path) -> None:
    environment = {
        "PHOTO_TRUSTED_PROXIES": "127.0.0.1",
        "PHOTO_GROUP_SCOPES": "*=read;staff=review",
    }
    api = await fleet.start_api(environment=environment)
    people = tmp_path / "people"
    people.write_text("ada:{PLAIN}secret\n")
    (lines,) = re.findall(
        r"```nginx\n(.*?)```", (ROOT / "docs/reference/access.md").read_text(), re.DOTALL
    )
    lines = lines.replace("/etc/nginx/people", str(people))
    port = next(own_ports())
    claims = {"X-Forwarded-User": "eve", "X-Forwarded-Groups": "staff"}
    ada = {"Authorization": aiohttp.encode_basic_auth("ada", "secret")}
    async with (
        running_nginx(tmp_path / "nginx", port, f"location / {{ proxy_pass {api.url}; {lines} }}"),
        aiohttp.ClientSession(f"https://localhost:{port}") as http,
    ):
        async with http.get("/session", headers=claims, ssl=False) as response:
            assert response.status == 401
        async with http.get("/session", headers={**claims, **ada}, ssl=False) as response:
            assert await response.json() == {"name": "ada", "scopes": ["read"], "trash_s": TRASH_S}


async def test_generated_key_works(
    fleet: Fleet, keys_file: Path, environment: dict[str, str]
) -> None:
    keys_file.write_text(f"{keys_file.read_text()}\n")
    with keys_file.open("ab") as lines:  # as `>> api-keys` does
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, "-m", "photo_pipeline", "key", "backup", "--scope", "read,operate"),
            stdout=lines,
            stderr=PIPE,
        )
        _, err = await process.communicate()
    assert process.returncode == 0
    (key,) = re.findall(r"photo_\S+", err.decode())
    assert key not in keys_file.read_text()
    api = await fleet.start_api(environment=environment)
    async with client(api, bearer(key)) as http, http.get("/session") as response:
        assert json.loads(await response.text()) == {
            "name": "backup",
            "scopes": ["read", "operate"],
            "trash_s": TRASH_S,
        }
