"""Behind a cache with Fastly's default rules, each caller gets what the API would send."""

import json
from collections.abc import AsyncIterator
from dataclasses import dataclass, replace
from typing import Any

import aiohttp
import pytest
from yarl import URL

from photo_pipeline.embedded.servers import EmbeddedServers
from support.owners import KEYS, OPERATOR, Caller
from support.paths import SAMPLES
from support.servers.ports import own_ports
from support.servers.processes import Fleet, new_space
from support.servers.varnish import FASTLY_RULES, running_varnish

PHOTO = (SAMPLES / "cat-small.jpg").read_bytes()
PRESETS = """
[plain]
resize.sizes = [320]
watermark = false
detect = false

[members]
serve = "signed"
resize.sizes = [320]
watermark = false
detect = false

[gated]
gate = "hold"
resize.sizes = [320]
watermark = false
detect.rendition = "320"
"""
EMAIL = "ada@example.org"
OPEN = {"/healthz", "/readyz", "/session"}  # they need no key, but two of them show more with one


@dataclass(frozen=True)
class Site:
    """Callers of the API through the cache."""

    visitor: Caller
    operator: Caller
    ada: Caller

    async def publish(self, preset: str) -> Any:
        """Upload a photo of Ada, and return its final status document."""
        fields = {"preset": preset, "owner": "ada", "metadata": json.dumps({"email": EMAIL})}
        _, accepted = await self.operator.upload(PHOTO, **fields)
        document = await self.operator.json(f"/status/{accepted['id']}?wait=60")
        assert document["status"] == "done"
        return document


async def view(caller: Caller, path: str, method: str = "GET") -> tuple[int, str | None, bytes]:
    async with caller.request(method, path) as response:
        return response.status, response.headers.get("X-Cache"), await response.read()


@pytest.fixture(scope="module")
async def site(
    servers: EmbeddedServers, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[Site]:
    folder = tmp_path_factory.mktemp("cdn")
    (folder / "presets.toml").write_text(PRESETS)
    environment = {
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
        "PHOTO_SIGNING_SECRETS": "s" * 32,
    }
    async with (
        Fleet(new_space(servers, folder)) as fleet,
        aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
    ):
        api = await fleet.start_api("api,workers", environment=environment)
        port, purge_port = next(own_ports()), next(own_ports())
        async with running_varnish(
            folder / "varnish",
            api_port=URL(api.url).port or 0,
            port=port,
            purge_port=purge_port,
            rules=FASTLY_RULES,
        ):
            visitor = Caller(http, f"http://127.0.0.1:{port}")
            operator = replace(visitor, secret=OPERATOR)
            yield Site(visitor, operator, await operator.token("ada"))


async def test_a_visitor_gets_nothing_that_needs_a_key(site: Site) -> None:
    photo_id = (await site.publish("members"))["id"]
    body = {"photos": {"ids": [photo_id]}}
    download = await site.operator.json("/downloads", "POST", 201, json=body)
    paths = [download["url"], f"/photos/{photo_id}/w160", f"/photos/{photo_id}/320?v=old"]
    values = {"id": photo_id, "owner": "ada", "rendition": "320"}
    for path, item in (await site.visitor.json("/openapi.json"))["paths"].items():
        if "get" in item and not path.startswith("/ws"):
            paths.append(path.format_map(values))
    callers = (site.operator, site.ada, await site.operator.session(), await site.ada.session())

    served = set()
    for path in paths:
        for caller in callers:
            status, cached, _ = await view(caller, path)
            assert cached == "MISS", path
            served |= {path} if status == 200 else set()
        status, cached, content = await view(site.visitor, path)
        assert (cached, EMAIL.encode() in content) == ("MISS", False), path
        refusals = (404,) if path.endswith("/zip") else (401, 403)  # a link needs its secret
        assert status in refusals or path in OPEN, path
        assert (await view(site.visitor, path, "HEAD"))[1] == "MISS", path
    assert served >= {*paths[:3], "/photos", "/owners/ada", f"/events/{photo_id}"}


async def test_the_link_of_an_upload_url_follows_its_photo(site: Site) -> None:
    created = await site.operator.json("/uploads", "POST", 201, json={"preset": "plain"})
    await site.visitor.upload(PHOTO, path=created["url"])
    link = created["links"]["self"]
    assert (await site.visitor.json(f"{link}&wait=60"))["status"] == "done"
    assert (await site.visitor.json(link))["status"] == "done"
    await site.operator.json(f"/photos/{created['id']}", "DELETE", 202)
    assert (await site.visitor.json(link))["status"] == "deleted"


async def test_lists_are_not_stale(site: Site) -> None:
    for caller in (site.operator, site.ada):
        await caller.json("/photos")
        photo_id = (await site.publish("plain"))["id"]
        assert (await caller.json("/photos"))["items"][0]["id"] == photo_id


async def test_a_refusal_does_not_outlive_an_approval(site: Site) -> None:
    document = await site.publish("gated")
    picture = f"/photos/{document['id']}/320"
    for verdict, status in (("reject", 403), ("approve", 200), ("reject", 403)):
        body = {"verdict": verdict, "by": "bob"}
        await site.operator.json(f"/review/{document['id']}", "POST", json=body)
        assert (await view(site.visitor, picture))[:2] == (status, "MISS")


async def test_a_missing_picture_is_served_once_it_exists(site: Site) -> None:
    created = await site.operator.json("/uploads", "POST", 201, json={"preset": "plain"})
    picture = f"/photos/{created['id']}/320"
    assert (await view(site.visitor, picture))[0] == 404
    await site.visitor.upload(PHOTO, path=created["url"])
    await site.operator.json(f"/status/{created['id']}?wait=60")
    for path, cached in ((picture, "HIT"), (f"{picture}?v=old", "MISS"), ("/docs", "MISS")):
        assert (await view(site.visitor, path))[:2] == (200, "MISS")
        assert (await view(site.visitor, path))[:2] == (200, cached)
