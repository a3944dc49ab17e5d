"""Every operation of ``/openapi.json`` with one owner's token shows nothing of another owner.

A new endpoint fails here until it is listed in READS, CHANGES, REFUSED or WITHOUT_PHOTOS.
"""

import io
import json
import zipfile
from collections.abc import AsyncIterator, Mapping
from dataclasses import dataclass, field
from typing import Any

import aiohttp
import pytest
from PIL import Image

from photo_pipeline.domain.photo import new_photo_id, utc_now
from photo_pipeline.embedded.servers import EmbeddedServers
from support.owners import KEYS, OPERATOR, Caller, http_session
from support.paths import SAMPLES
from support.servers.processes import Fleet, new_space
from support.waiting import until

PLANTED = "zebulon"  # in every text of the other owner
ADA, OTHER = "ada", f"ada,{PLANTED}"
PRESETS = f"""
[default]
gate = "off"

[small]
resize = {{ sizes = [320] }}
watermark = {{ renditions = ["320"] }}
detect = {{ rendition = "320" }}
[members]
serve = "signed"
gate = "hold"
resize = {{ sizes = [320] }}
watermark = {{ renditions = ["320"], text = "{PLANTED}" }}
detect = {{ rendition = "320" }}
"""
CAT = (SAMPLES / "cat-small.jpg").read_bytes()
BY_ID = {"photos": {"ids": ["{id}"]}}

Request = str | tuple[str, Any]
"""A query string, or one with a JSON body; ``{id}`` stands for a photo."""

READS: Mapping[str, tuple[Request, ...]] = {
    "GET /presets": ("",),
    "GET /counts": ("",),
    "GET /status/{id}": ("", "wait=1"),
    "GET /photos/{id}": ("",),
    "GET /events/{id}": ("", "since=1"),
    "GET /photos/{id}/original": ("",),
    "GET /photos/{id}/{rendition}": ("",),
    "GET /photos/{id}/duplicates": ("",),
    "GET /photos/{id}/similar": ("", f"owner={OTHER}"),
    "GET /photos": (
        *("count=true", "limit=1", "order=oldest", "order=taken", "id={id}", "cursor={id}"),
        *(f"q={PLANTED}&count=true", f"owner={OTHER}&count=true", f"owner={OTHER}&owner=ada"),
        *("status=failed,deleted", "batch=shared", "label=cat&count=true", "outdated=true"),
        *("about=a cat&count=true", "about=a cup of coffee&count=true"),
    ),
    "GET /days": ("", "by=taken", f"day={utc_now():%F}", f"owner={OTHER}", f"q={PLANTED}"),
    "GET /labels": (
        "limit=50",
        "prefix=c",
        "prefix=e",
        "prefix=c&batch=shared",
        f"prefix=c&owner={OTHER}",
    ),
    "GET /batches": ("", "id=shared", f"id={PLANTED}", f"owner={OTHER}", "owner=ada"),
    "POST /photos/download": (
        ("", BY_ID),
        ("", {"photos": {"batch": "shared"}}),
        ("", {"photos": {"folder": PLANTED.upper()}}),
        ("", {"photos": {"owner": OTHER}}),
    ),
}
CHANGES: Mapping[str, Request] = {
    "POST /downloads": ("", BY_ID),
    "PATCH /photos/{id}": ("", {"caption": "mine"}),
    "PATCH /photos/{id}/upload": ("", {"caption": "mine"}),
    "POST /photos/{id}/restore": "",
    "DELETE /photos/{id}": "",
}
COVER: Mapping[str, Request] = {  # apart from CHANGES, because it ends an approval
    "POST /photos/{id}/cover": ("", {"regions": [[0, 0, 0.1, 0.1]]}),
}
TESTED_BELOW = {
    "PUT /photos/{id}/original",
    "POST /upload/",
    "GET /downloads/{id}",
    "GET /trash/{id}/thumbnail",
    "GET /ws",
    "GET /ws/{id}",
}
TESTED_WITH_TUS = {  # in test_tus.py
    *("OPTIONS /tus/", "POST /tus/"),
    *(f"{method} /tus/{{id}}" for method in ("HEAD", "GET", "PATCH", "POST", "DELETE")),
}
WITHOUT_PHOTOS = {
    *("GET /session", "POST /session", "DELETE /session", "GET /healthz", "GET /readyz"),
    *("POST /uploads/{id}", "GET /downloads/{id}/zip"),  # their own secrets authorize them
}
REFUSED = {
    *("POST /uploads", "POST /tokens", "POST /photos/{id}/reprocess"),
    *("POST /shares", "DELETE /shares/{id}"),
    "DELETE /photos/{id}/cover",
    *("GET /owners", "GET /owners/{owner}", "PUT /owners/{owner}", "DELETE /owners/{owner}"),
    *("GET /review", "POST /review/{id}", "GET /review/{id}/{rendition}", "GET /review/decisions"),
    "POST /photos/{id}/reports",
    *("GET /known", "POST /known", "DELETE /known", "DELETE /known/{id}"),
    *("GET /hours", "GET /queues", "POST /queues/{stage}", "GET /metrics"),
    *("GET /jobs", "POST /jobs", "GET /jobs/{id}", "POST /jobs/{id}"),
    *("GET /dead", "GET /dead/{id}", "DELETE /dead/{id}", "POST /dead/{id}/replay"),
    *("POST /dead/replay", "POST /dead/discard"),
}


@dataclass
class Platform:
    """Two owners' callers, their photos, and what Ada was told while she was the only owner."""

    operator: Caller
    ada: Caller
    other: Caller
    own: list[str] = field(default_factory=list)
    foreign: list[str] = field(default_factory=list)
    alone: dict[str, Any] = field(default_factory=dict)

    async def upload(self, caller: Caller, data: bytes, **fields: str) -> str:
        """Upload a photo and return its id once it has an outcome."""
        status, body = await caller.upload(data, **fields)
        assert status == 202, body

        async def ended() -> bool:
            document = await self.operator.json(f"/status/{body['id']}?wait=30")
            return document["status"] in ("done", "failed")

        await until(ended)
        return str(body["id"])

    def assert_nothing_foreign(self, text: str) -> None:
        for word in (PLANTED, *self.foreign):
            assert word not in text


async def ask(caller: Caller, call: str, request: Request, photo_id: str) -> tuple[int, str]:
    """Return the status and the body, in which ``{id}`` stands for the photo again."""
    query, body = (request, None) if isinstance(request, str) else request
    method, path = call.split()
    url = f"{path}?{query}".replace("{id}", photo_id).replace("{rendition}", "320")
    data = body and json.dumps(body).replace("{id}", photo_id)
    async with caller.request(method, url, data=data) as response:
        content = await response.read()
    if response.content_type == "application/zip":
        with zipfile.ZipFile(io.BytesIO(content)) as archive:
            content = repr([(name, archive.read(name)) for name in archive.namelist()]).encode()
    return response.status, content.decode("latin-1").replace(photo_id, "{id}")


def smaller_cat() -> bytes:
    out = io.BytesIO()
    with Image.open(io.BytesIO(CAT)) as image:
        image.reduce(2).save(out, "PNG")
    return out.getvalue()


@pytest.fixture(scope="module")
async def platform(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Platform]:
    folder = tmp_path_factory.mktemp("owners")
    (folder / "presets.toml").write_text(PRESETS)
    environment = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
        "PHOTO_SIGNING_SECRETS": "s" * 32,
        "PHOTO_UNDERSTANDING": "search",
        "PHOTO_TRASH_S": "3600",
    }
    async with Fleet(new_space(servers, folder)) as fleet, http_session() as http:
        api = await fleet.start_api("api,workers,search,reconcile", environment=environment)
        operator = Caller(http, api.url, OPERATOR)
        found = Platform(
            operator, *[await operator.token(each, preset="small") for each in (ADA, OTHER)]
        )
        for data in (CAT, smaller_cat()):
            found.own.append(await found.upload(found.ada, data, batch="shared"))
        await until(lambda: _finds(operator, "about=a cat", found.own))
        for call, requests in READS.items():
            found.alone[call] = [await ask(found.ada, call, r, found.own[0]) for r in requests]

        texts = dict.fromkeys(("filename", "folder", "caption", "creator"), PLANTED)
        texts |= {"batch": "shared", "taken_at": "2019-07-14"}
        coffee = (SAMPLES / "coffee-gps.jpg").read_bytes()
        member = await operator.token(OTHER, preset="members")
        for caller, data, fields in (
            (found.other, CAT, {}),
            (member, smaller_cat(), {}),
            (found.other, coffee, {"batch": PLANTED}),
            (found.other, CAT[:3000], {}),  # it fails
            (found.other, CAT, {}),
        ):
            found.foreign.append(await found.upload(caller, data, **texts | fields))
        await found.other.json(f"/photos/{found.foreign[-1]}", "DELETE", 202)
        await until(lambda: _finds(operator, "about=a cup of coffee", found.foreign[2:3]))
        yield found


async def _finds(caller: Caller, query: str, ids: list[str]) -> bool:
    async with caller.request("GET", f"/photos?{query}") as response:
        text = await response.text()
    return all(photo_id in text for photo_id in ids)


async def test_every_operation_has_decided(platform: Platform) -> None:
    paths = (await platform.ada.json("/openapi.json"))["paths"]
    described = {f"{method.upper()} {path}" for path, item in paths.items() for method in item}
    assert described - TESTED_WITH_TUS == {
        *READS,
        *CHANGES,
        *COVER,
        *TESTED_BELOW,
        *WITHOUT_PHOTOS,
        *REFUSED,
    }


@pytest.mark.parametrize("call", READS)
async def test_responses_do_not_depend_on_other_owners(platform: Platform, call: str) -> None:
    for request, alone in zip(READS[call], platform.alone[call], strict=True):
        for caller in (platform.operator, platform.other):  # they fill the caches
            await ask(caller, call, request, platform.own[0])
        assert await ask(platform.ada, call, request, platform.own[0]) == alone, request
        assert alone[0] in (200, 400, 404), alone
    assert platform.alone[call][0][0] == 200


@pytest.mark.parametrize("call", [*READS, *CHANGES, *COVER])
async def test_foreign_photos_look_like_unknown_ones(platform: Platform, call: str) -> None:
    requests = READS.get(call) or ({**CHANGES, **COVER}[call],)
    before = await platform.other.json("/photos")
    for request in (each for each in requests if "{id}" in f"{call}{each}"):
        unknown = await ask(platform.ada, call, request, new_photo_id())
        assert unknown[0] == 404 or call == "GET /photos"
        for photo_id in platform.foreign:
            assert await ask(platform.ada, call, request, photo_id) == unknown
    assert await platform.other.json("/photos") == before


async def test_foreign_photos_cannot_be_replaced(platform: Platform) -> None:
    for photo_id in (new_photo_id(), *platform.foreign):
        path, form = f"/photos/{photo_id}/original", {"file": io.BytesIO(CAT)}
        assert await platform.ada.status(path, "PUT", data=form) == 404


async def test_foreign_thumbnails_look_like_unknown_ones(platform: Platform) -> None:
    call = "GET /trash/{id}/thumbnail"
    unknown = await ask(platform.ada, call, "", new_photo_id())
    assert unknown[0] == 404
    assert (await ask(platform.other, call, "", platform.foreign[-1]))[0] == 200
    for photo_id in platform.foreign:
        assert await ask(platform.ada, call, "", photo_id) == unknown


@pytest.mark.parametrize("call", sorted(REFUSED))
async def test_other_endpoints_refuse_tokens(platform: Platform, call: str) -> None:
    call = call.replace("{owner}", ADA).replace("{stage}", "resize")
    status, text = await ask(platform.ada, call, "", platform.own[0])
    assert (status, json.loads(text)["code"]) == (403, "missing_scope")


@pytest.mark.parametrize("call", sorted(WITHOUT_PHOTOS))
async def test_public_endpoints_show_nothing(platform: Platform, call: str) -> None:
    status, text = await ask(platform.ada, call, "", platform.foreign[0])
    assert status < 500
    platform.assert_nothing_foreign(text)


async def test_operators_select_by_owner(platform: Platform) -> None:
    """Also shows that the other tests had something to hide."""
    for path in ("/photos?count=true", "/days?", "/labels?prefix=c", "/days?by=taken"):
        everybody = await platform.operator.json(path)
        selected = await platform.operator.json(f"{path}&owner=ada")
        own = await platform.ada.json(path)
        assert selected != everybody
        assert selected == own or selected["total"] == own["total"] == 2
    batches = await platform.operator.json("/batches?owner=ada")
    assert [(b["id"], b["by"], b["photos"]) for b in batches["items"]] == [
        ("shared", ["operator"], {"done": 2})
    ]
    duplicates = await platform.operator.json(f"/photos/{platform.own[0]}/duplicates")
    assert [each["id"] for each in duplicates["exact"]] == platform.foreign[:1]
    assert platform.foreign[1] in [each["id"] for each in duplicates["near"]]


async def test_prepared_download_belongs_to_its_owner(platform: Platform) -> None:
    for caller in (platform.other, platform.operator):
        body = {"photos": {"ids": platform.foreign[:1]}}
        url = (await caller.json("/downloads", "POST", 201, json=body))["url"]
        assert (await platform.ada.json(url, status=404))["code"] == "unknown_download"
        async with caller.request("GET", url) as response:
            assert response.status == 200


async def test_session_keeps_public_pictures_of_others(platform: Platform) -> None:
    public, signed = (f"/photos/{photo_id}/320" for photo_id in platform.foreign[:2])
    for caller, expected in ((platform.ada, [200, 403]), (platform.other, [200, 200])):
        browser = await caller.session()
        assert [await browser.status(path) for path in (public, signed)] == expected
    browser = await platform.ada.session()
    assert await browser.status(f"/photos/{platform.foreign[0]}/original") == 404
    assert (await browser.json("/photos?count=true"))["total"] == 2


async def test_owner_sees_the_verdict_only(platform: Platform) -> None:
    photo_id = platform.foreign[1]
    verdict = {"verdict": "approve", "by": "mallory", "reason": "harmless"}
    since = f"{utc_now():%FT%TZ}"
    await platform.operator.json(f"/review/{photo_id}", "POST", json=verdict)
    hidden = ("mallory", "harmless", '"band":"ok"', '"unsafe":{', '"worker":"', '"operator"')
    for caller, shown in ((platform.operator, hidden), (platform.other, ())):
        texts = []
        for call, request in (*((c, r[0]) for c, r in READS.items()), *[*CHANGES.items()][:-1]):
            texts.append((await ask(caller, call, request, photo_id))[1])
        for path in (f"/ws/{photo_id}", f"/ws/{photo_id}?since=0", "/ws"):
            texts += await _frames(caller, path, "photo.approved" if "since" in path else "snap")
        texts += await _frames(
            caller, f"/ws?photos=true&since={since}", '"photo":{"id":"' + photo_id
        )
        assert tuple(word for word in hidden if word in "".join(texts)) == shown
    document = await platform.other.json(f"/status/{photo_id}")
    assert (document["moderation"]["verdict"], document["creator"]) == ("approved", PLANTED)


async def _frames(caller: Caller, path: str, last: str) -> list[str]:
    async with caller.stream(path) as stream:
        return await _read_until(stream, last)


async def _read_until(stream: aiohttp.ClientWebSocketResponse, last: str) -> list[str]:
    frames = [await stream.receive_str(timeout=60)]
    while last not in frames[-1]:
        frames.append(await stream.receive_str(timeout=60))
    return frames


async def test_streams_and_uploads_stay_with_the_owner(platform: Platform) -> None:
    ada = platform.ada
    for photo_id in platform.foreign:
        with pytest.raises(aiohttp.WSServerHandshakeError, match="404"):
            await ada.stream(f"/ws/{photo_id}")
    since = f"{utc_now():%FT%H:00:00Z}"
    async with (
        platform.operator.stream("/ws?photos=true") as everybody,
        ada.stream("/ws?photos=true") as live,
        ada.stream(f"/ws?photos=true&since={since}") as replay,
    ):
        same = {"key": "same", "filename": "cat.jpg"}
        platform.foreign.append(await platform.upload(platform.other, CAT, **same))
        own = await platform.upload(ada, CAT, owner=OTHER, **same)
        assert own not in platform.foreign
        for call, request in CHANGES.items():
            assert (await ask(ada, call, request, own))[0] in (200, 201, 202)
        last = f'"photo.deleted","photo_id":"{own}"'
        assert platform.foreign[-1] in "".join(await _read_until(everybody, last))
        for stream in (live, replay):
            frames = await _read_until(stream, last)
            platform.assert_nothing_foreign("".join(frames))
            assert {json.loads(frame)["owner"] for frame in frames[1:]} == {ADA}
