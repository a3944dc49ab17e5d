"""Provoke every response that the OpenAPI document lists, and validate each.

The client of every ``Fleet`` does the validation: see ``support.http_contract``.
"""

import asyncio
import io
import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from pathlib import Path

import aiohttp
import pytest

from photo_pipeline.api.access.end_users.owner_tokens import TOKEN_PREFIX
from photo_pipeline.errors import NotAuthenticatedError
from support.http_contract import HttpContract, RecordedResponse, http_contract
from support.owners import KEYS, OPERATOR
from support.paths import SAMPLES
from support.readiness import until_readiness
from support.servers.processes import NO_TRASH, Fleet, RoleProcess, Space
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
LARGE = SAMPLES / "dandelion-16mp.jpg"
PRESETS = """
[default]
gate = "off"

[proof]
watermark = { unmarked = "withheld" }
[gated]
gate = "hold"
"""
UNREACHABLE = "mongodb://127.0.0.1:1/none"

UNPROVOKED = {
    ("uploadPhoto", 408): "takes a minute of silence",
    ("uploadPhoto", 409): "reserved: a repeat does not wait for the first upload",
    ("uploadPhoto", 410): "needs an erasure during the upload, as in test_owners.py",
    ("uploadPhoto", 429): "needs a key with a limit, as in test_sender.py",
    ("addKnown", 409): "needs a million pictures, as in test_blocklist.py",
    ("streamAll", 503): "needs more streams than the process has descriptors for",
    ("getOriginal", 302): "needs photos in S3, as in test_s3.py",
    ("getRendition", 302): "likewise",
    ("getReviewedPicture", 302): "likewise",
}
"""Documented responses that are not provoked here, with the reason; nor is 500, which is a bug."""


@dataclass(frozen=True, slots=True)
class Case:
    """A request and its expected status; ``{done}`` is a photo's id."""

    status: int
    path: str
    headers: Mapping[str, str] = field(default_factory=dict)
    method: str = "GET"
    body: bytes | None = None


FILES = [
    case
    for path in ("/photos/{done}/original", "/photos/{done}/640", "/review/{gated}/original")
    for case in (
        Case(200, path),
        Case(200, path, method="HEAD"),
        Case(206, path, {"Range": "bytes=0-9"}),
        Case(304, path, {"If-None-Match": "*"}),
        Case(412, path, {"If-Match": '"other"'}),
        Case(416, path, {"Range": "bytes=99999999-"}),
    )
]

DECIDE = "/review/{gated}"
REPORT = "/photos/{gated}/reports"
RERUN = "/photos/{done}/reprocess"
BLOCKED = b'{"label": "spam", "pictures": [{"hash": "9c3a5f1e07d2b648"}]}'

FOREIGN = {"Origin": "https://other.example"}
FOREIGN_PAGE = [
    *(Case(403, path, FOREIGN, "POST") for path in ("/upload/", DECIDE, RERUN, "/dead/replay")),
    Case(403, "/dead/{letter}/replay", FOREIGN, "POST"),
    Case(403, "/dead/discard", FOREIGN, "POST"),
    *(Case(403, path, FOREIGN, "DELETE") for path in ("/photos/{done}", "/dead/{letter}")),
    *(Case(403, path, FOREIGN, "DELETE") for path in ("/known", "/known/a")),
    Case(403, "/known", FOREIGN, "POST"),
    *(
        Case(403, path, {**FOREIGN, "Connection": "Upgrade", "Upgrade": "websocket"})
        for path in ("/ws", "/ws/{done}")
    ),
]

CASES = [
    *FILES,
    *FOREIGN_PAGE,
    Case(200, "/photos?limit=1"),
    Case(400, "/photos?limit=0"),
    Case(200, "/batches?limit=1"),
    Case(400, "/batches?limit=0"),
    Case(200, "/days?zone=Europe/Berlin"),
    Case(400, "/days?zone=Mars"),
    Case(200, "/days?day=2026-12-24&label=cat"),
    Case(200, "/labels?prefix=ca"),
    Case(200, "/labels?prefix=ga&language=es"),
    Case(200, "/labels"),
    Case(400, "/labels?prefix="),
    Case(200, "/photos?label=cat&faces=0&color=grey"),
    Case(400, "/photos?color=colourful"),
    Case(200, "/photos/{done}/duplicates"),
    Case(400, "/photos/{done}/duplicates?public=maybe"),
    Case(404, "/photos/nothing/duplicates"),
    Case(410, "/photos/{deleted}/duplicates"),
    Case(410, "/photos/{deleted}/original"),
    Case(410, "/photos/{deleted}/640"),
    Case(410, "/review/{deleted}/original"),
    Case(200, "/review?limit=1"),
    Case(400, "/review?limit=0"),
    Case(200, "/review/decisions?limit=1&verdict=rejected"),
    Case(400, "/review/decisions?cursor=lost"),
    Case(404, "/review/{gated}/poster"),
    Case(409, "/review/{done}/original"),
    Case(409, "/photos/{shut}/original"),
    Case(200, DECIDE, method="POST", body=b'{"verdict": "reject", "by": "ada"}'),
    Case(403, "/photos/{gated}/640"),
    Case(400, DECIDE, method="POST", body=b"{}"),
    Case(413, DECIDE, method="POST", body=bytes(40_000)),
    Case(404, "/review/nothing", method="POST", body=b'{"verdict": "reject", "by": "ada"}'),
    Case(409, "/review/{shut}", method="POST", body=b'{"verdict": "approve", "by": "ada"}'),
    Case(412, DECIDE, {"If-Match": '"1"'}, "POST", b'{"verdict": "approve", "by": "ada"}'),
    Case(410, "/review/{deleted}", method="POST", body=b'{"verdict": "reject", "by": "ada"}'),
    Case(200, REPORT, method="POST", body=b'{"reason": "My cat"}'),
    Case(400, REPORT, method="POST", body=b'{"kind": "praise"}'),
    Case(403, REPORT, FOREIGN, "POST"),
    Case(404, "/photos/nothing/reports", method="POST", body=b"{}"),
    Case(409, "/photos/{done}/reports", method="POST", body=b'{"kind": "appeal"}'),
    Case(410, "/photos/{deleted}/reports", method="POST", body=b"{}"),
    Case(413, REPORT, method="POST", body=bytes(40_000)),
    Case(200, "/known", method="POST", body=BLOCKED),
    Case(400, "/known", method="POST", body=b"{}"),
    Case(413, "/known", method="POST", body=b" " * 1_000_001),
    Case(200, "/known?limit=1"),
    Case(400, "/known?limit=0"),
    Case(200, "/known/9c3a5f1e07d2b648", method="DELETE"),
    Case(404, "/known/9c3a5f1e07d2b648", method="DELETE"),
    Case(200, "/known?label=spam", method="DELETE"),
    Case(400, "/known", method="DELETE"),
    Case(202, "/photos/{deleted}", method="DELETE"),
    Case(404, "/photos/nothing", method="DELETE"),
    Case(400, RERUN, method="POST", body=b"[]"),
    Case(413, RERUN, method="POST", body=bytes(20_000)),
    Case(422, RERUN, method="POST", body=b'{"from_stage": "poster"}'),
    Case(404, "/photos/nothing/reprocess", method="POST"),
    Case(409, "/photos/{waiting}/reprocess", method="POST"),
    Case(410, "/photos/{deleted}/reprocess", method="POST"),
    Case(200, "/events/{failed}"),
    Case(204, "/events/{failed}", {"Last-Event-ID": "4"}),
    Case(400, "/events/{failed}?since=-1"),
    Case(404, "/events/nothing"),
    Case(400, "/ws"),
    Case(200, "/presets"),
    Case(200, "/queues"),
    Case(200, "/counts"),
    Case(200, "/hours"),
    Case(404, "/photos/nothing/original"),
    Case(404, "/photos/nothing/640"),
    Case(404, "/photos/{done}/poster"),
    *(
        Case(status, path, method="POST", body=body)
        for path, done in (("/photos/download", 200), ("/downloads", 201))
        for status, body in (
            (done, b'{"photos": {"status": "done"}}'),
            (400, b"[]"),
            (403, b'{"photos": {"preset": "proof"}}'),
            (404, b'{"photos": {"ids": []}}'),
            (409, b'{"photos": {"status": "queued"}, "picture": "640"}'),
            (410, b'{"photos": {"ids": ["{deleted}"]}}'),
            (413, bytes(1_000_100)),
        )
    ),
    Case(200, "/downloads/{download}"),
    Case(404, "/downloads/nothing"),
    Case(307, "/photos/{done}/1280"),
    Case(308, "/photos/{done}/w313"),
    Case(200, "/photos/{done}/original/"),
    Case(308, "/photos/\u0660{done}/original"),  # an Arabic-Indic zero
    Case(308, "/review/{done}/64\u0660"),
    Case(404, "/photos/{lost}/original"),
    Case(403, "/photos/{proof}/original"),
    Case(403, "/photos/{proof}/640"),
    Case(409, "/photos/{waiting}/640"),
    Case(200, "/status/{done}"),
    Case(200, "/photos/{done}"),
    Case(304, "/photos/{done}", {"If-None-Match": "*"}),
    Case(400, "/photos/{done}?wait=soon"),
    Case(404, "/photos/nothing"),
    Case(200, "/status/{failed}/"),
    Case(200, "/status/{waiting}", method="HEAD"),
    Case(304, "/status/{done}", {"If-None-Match": "*"}),
    Case(400, "/status/{done}?wait=soon"),
    Case(404, "/status/nothing"),
    Case(405, "/status/{done}", method="PUT"),
    Case(400, "/ws/{done}"),
    Case(400, "/ws/{done}?since=-1"),
    Case(404, "/ws/nothing"),
    Case(200, "/healthz"),
    Case(200, "/metrics"),
    Case(200, "/metrics", {"Accept": "application/openmetrics-text"}),
    Case(200, "/dead?limit=1&state=any"),
    Case(400, "/dead?limit=0"),
    Case(400, "/dead?state=lost"),
    Case(400, "/dead?cursor=lost"),
    Case(200, "/dead/{letter}"),
    Case(404, "/dead/nothing"),
    Case(400, "/dead/replay", method="POST", body=b"[]"),
    Case(413, "/dead/replay", method="POST", body=bytes(10_000)),
    Case(404, "/dead/replay", method="POST", body=b'{"fingerprint": "no", "dry_run": true}'),
    Case(503, "/dead/replay", method="POST", body=b'{"dry_run": true}'),
    Case(200, "/dead/discard", method="POST", body=b'{"fingerprint": "no"}'),
    Case(400, "/dead/discard", method="POST"),
    Case(413, "/dead/discard", method="POST", body=bytes(40_000)),
    Case(404, "/dead/nothing/replay", method="POST"),
    Case(404, "/dead/nothing", method="DELETE"),
    Case(202, RERUN, method="POST", body=b"{}"),  # at the end: it is queued from here on
    Case(202, "/dead/{letter}/replay", method="POST"),  # and so is the one that had failed
    Case(409, "/dead/{letter}/replay", method="POST"),
    Case(409, "/dead/replay", method="POST", body=b'{"dry_run": true}'),
    Case(202, "/dead/replay", method="POST"),
    Case(200, "/dead/{obsolete}", method="DELETE"),
]

UPLOADS: list[tuple[int, bytes, Mapping[str, str]]] = [
    (
        202,
        PHOTO.read_bytes(),
        {"alt_text": "Two cats", "metadata": '{"album": "cats"}', "batch": "cats"},
    ),
    (202, PHOTO.read_bytes(), {"focal_point": "0.5,0.25"}),
    (400, PHOTO.read_bytes(), {"focal_point": "2,0"}),
    (413, bytes(300_000), {}),
    (415, b"<html></html>", {}),
    (422, b"", {}),
]


async def test_every_documented_response_is_provoked(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    contract = http_contract()
    presets = tmp_path / "presets.toml"
    presets.write_text(PRESETS)
    contract.seen.clear()
    environment = {"PHOTO_MAX_UPLOAD_BYTES": "200000", "PHOTO_PRESETS_FILE": str(presets)}
    api = await fleet.start_api("api,workers,reconcile", environment=environment)
    ids = {"done": await fleet.upload(api, PHOTO), "failed": await _truncated(fleet, api)}
    ids["gated"] = await fleet.upload(api, PHOTO, preset="gated")
    assert (await fleet.outcome(api, ids["gated"]))["moderation"]["verdict"] == "passed"
    gone = await _truncated(fleet, api)
    assert (await fleet.outcome(api, ids["done"]))["status"] == "done"
    assert (await fleet.outcome(api, ids["failed"]))["status"] == "failed"
    letters = await until(lambda: _letters(fleet, api, 2))
    assert letters is not None
    ids |= {"letter": letters[ids["failed"]], "obsolete": letters[gone]}
    await _ask(fleet, api, Case(202, f"/photos/{gone}", method="DELETE"), ids)
    dry_run = Case(200, "/dead/replay", method="POST", body=b'{"dry_run": true}')
    await _ask(fleet, api, dry_run, ids)
    mine = {"X-Request-ID": "mine"}
    async with fleet.http.ws_connect(f"{api.url}/ws/{ids['done']}", headers=mine) as socket:
        assert socket._response.headers["X-Request-ID"] == "mine"
    async with fleet.http.ws_connect(f"{api.url}/ws", headers=mine):
        pass
    assert await api.terminate() == 0
    api = await fleet.start_api(environment=environment | NO_TRASH)
    ids["shut"] = await fleet.upload(api, PHOTO, preset="gated")
    ids["proof"] = await fleet.upload(api, PHOTO, preset="proof")
    ids["waiting"] = await fleet.upload(api, PHOTO)
    ids["lost"] = await fleet.upload(api, PHOTO)
    ids["deleted"] = await fleet.upload(api, PHOTO)
    await _ask(fleet, api, Case(202, "/photos/{deleted}", method="DELETE"), ids)
    next(path for path in space.pictures() if ids["lost"] in path.parts).unlink()
    chosen = {"photos": {"ids": [ids["done"]]}}
    async with fleet.http.post(f"{api.url}/downloads", json=chosen) as response:
        ids["download"] = (await response.json())["url"].rpartition("/")[2]
    await until_readiness(fleet.http, api.url, lambda found: found.is_ready)
    for case in CASES:
        await _ask(fleet, api, case, ids)
    for case in _refused_callers(contract):
        await _ask(fleet, api, case, ids)
    for status, content, fields in UPLOADS:
        assert await _upload(fleet, api, content, fields) == status
    await _without_the_database(fleet)
    _check_complete(contract)


def _refused_callers(contract: HttpContract) -> Iterator[Case]:
    """Yield each call so far that is refused for a foreign ``Host``, or for an invalid token."""
    provoked = {operation for operation, _ in contract.seen}
    refusals = (
        (403, "foreign_host", {"Host": "rebinding.example"}),
        (401, NotAuthenticatedError.code, {"Authorization": f"Bearer {TOKEN_PREFIX}invalid"}),
    )
    for path, item in contract.document["paths"].items():
        for method, operation in item.items():
            for status, code, headers in refusals:
                refused = code in str(operation["responses"].get(str(status)))
                if refused and operation["operationId"] in provoked:
                    yield Case(status, re.sub("{.*?}", "any", path), headers, method.upper())


async def _ask(fleet: Fleet, api: RoleProcess, case: Case, ids: Mapping[str, str]) -> None:
    url, body = f"{api.url}{case.path.format(**ids)}", case.body
    if body and (name := re.search(rb"{(\w+)}", body)):
        body = body.replace(name[0], ids[name[1].decode()].encode())
    async with fleet.http.request(
        case.method, url, headers=case.headers, data=body, allow_redirects=False
    ) as response:
        assert response.status == case.status, (case, await response.text(errors="replace"))


async def _letters(fleet: Fleet, api: RoleProcess, count: int) -> dict[str, str] | None:
    """Return the ids of the dead letters by photo, once there are *count*."""
    async with fleet.http.get(f"{api.url}/dead") as response:
        items = (await response.json())["items"]
    return {each["photo_id"]: each["id"] for each in items} if len(items) == count else None


async def _upload(fleet: Fleet, api: RoleProcess, content: bytes, fields: Mapping[str, str]) -> int:
    form = aiohttp.FormData()
    for name, value in fields.items():
        form.add_field(name, value)
    form.add_field("file", io.BytesIO(content), filename="photo.jpg")
    async with fleet.http.post(f"{api.url}/upload/", data=form) as response:
        return response.status


async def _truncated(fleet: Fleet, api: RoleProcess) -> str:
    form = aiohttp.FormData()
    form.add_field("file", io.BytesIO(PHOTO.read_bytes()[:20_000]), filename="photo.jpg")
    async with fleet.http.post(f"{api.url}/upload/", data=form) as response:
        return str((await response.json())["id"])


async def _start_without_the_database(fleet: Fleet, **settings: str) -> RoleProcess:
    api = await fleet.start_api(
        environment={"PHOTO_MONGO_URL": UNREACHABLE, **settings}, ready=False
    )

    async def listening() -> bool:
        try:
            async with fleet.http.get(f"{api.url}/healthz") as response:
                return response.status == 200
        except aiohttp.ClientConnectorError:
            return False

    await until(listening)
    return api


async def _without_the_database(fleet: Fleet) -> None:
    # Only MongoDB knows whether the site may be served without keys.
    undecided = await _start_without_the_database(fleet)
    for path in ("/presets", "/metrics"):
        await _ask(fleet, undecided, Case(503, path), {})

    api = await _start_without_the_database(fleet, PHOTO_API_KEYS=KEYS)
    fleet.http.headers["X-API-Key"] = OPERATOR
    paths = (
        "/status/a",
        "/photos/a",
        "/photos/a/duplicates",
        "/review",
        "/review/decisions",
        "/known",
        "/review/a/640",
        "/photos/a/original",
        "/photos/a/640",
        "/ws/a",
        "/readyz",
        "/photos",
        "/days",
        "/batches",
        "/labels?prefix=a",
    )
    cases = [
        Case(503, path)
        for path in (*paths, "/events/a", "/queues", "/counts", "/hours", "/dead", "/dead/a")
    ]
    cases += [Case(503, path, method="POST") for path in ("/dead/replay", "/dead/a/replay")]
    cases += [Case(503, "/dead/a", method="DELETE")]
    cases += [Case(503, "/dead/discard", method="POST", body=b'{"fingerprint": "a"}')]
    body = b'{"verdict": "reject", "by": "ada"}'
    cases += [Case(503, "/review/a", method="POST", body=body)]
    cases += [Case(503, "/photos/a/reports", method="POST", body=b"{}")]
    paths = ("/photos/a", "/known/a", "/known?label=a")
    cases += [Case(503, path, method="DELETE") for path in paths]
    cases += [Case(503, "/known", method="POST", body=BLOCKED)]
    cases += [Case(503, "/downloads/a")]
    body = b'{"photos": {"ids": ["a"]}}'
    cases += [
        Case(503, path, method="POST", body=body) for path in ("/photos/download", "/downloads")
    ]
    cases += [Case(503, "/photos/a/reprocess", method="POST")]
    asked = asyncio.gather(*(_ask(fleet, api, case, {}) for case in cases))
    status, _ = await asyncio.gather(_upload(fleet, api, PHOTO.read_bytes(), {}), asked)
    assert status == 503


def _check_complete(contract: HttpContract) -> None:
    provoked = {operation for operation, _ in contract.seen}
    promised = {
        (operation["operationId"], int(status))
        for item in contract.document["paths"].values()
        for operation in item.values()
        for status in operation["responses"]
        if operation["operationId"] in provoked and status != "500"
    }
    assert promised - contract.seen == set(UNPROVOKED) & promised


@pytest.mark.parametrize(
    ("response", "complaint"),
    [
        (RecordedResponse(418, {}, "text/plain", b"tea"), "does not describe 418"),
        (RecordedResponse(200, {}, "application/json", b"{}"), "X-Request-ID"),
        (
            RecordedResponse(200, {"X-Request-ID": "1"}, "text/html", b"<p>"),
            "does not describe text/html",
        ),
        (
            RecordedResponse(200, {"X-Request-ID": "1"}, "application/json", b"{}"),
            "required property",
        ),
        (
            RecordedResponse(
                200, {"X-Request-ID": "1"}, "application/json", b'{"status": "ok", "more": 1}'
            ),
            "Additional properties",
        ),
    ],
)
def test_undocumented_responses_are_detected(response: RecordedResponse, complaint: str) -> None:
    with pytest.raises(AssertionError, match=complaint):
        http_contract().check("GET", "/healthz", response)
