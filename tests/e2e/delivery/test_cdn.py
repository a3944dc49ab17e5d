"""Real roles purge caches, such as Varnish with the configuration in ``deploy/varnish``."""

import asyncio
from collections import deque
from collections.abc import AsyncIterator
from dataclasses import dataclass
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any
from uuid import uuid4

import aiohttp
import pytest
from aiohttp import web
from yarl import URL

from support.guides import reading_guides
from support.manual import page
from support.owners import Caller
from support.paths import SAMPLES
from support.servers.ports import own_ports
from support.servers.processes import Fleet
from support.servers.varnish import copy_configuration, running_varnish
from support.tus import TusClient
from support.waiting import until
from support.webhook_receiver import receiving

PHOTO = SAMPLES / "cat-small.jpg"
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
"""
CHROME = "image/avif,image/webp,image/apng,image/svg+xml,image/*,*/*;q=0.8"
FIREFOX = "image/avif,image/webp,image/png,image/svg+xml,image/*;q=0.8,*/*;q=0.5"
DOWNLOADS = {
    "download=Se%C3%B1al%20%E6%B5%B7": "Señal 海.jpg",
    "download": "photo-320.jpg",
    "d%6Fwnload=Ada": "Ada.jpg",  # Varnish does not recognise this one
}


@dataclass(frozen=True)
class Cache:
    url: str
    purge_url: str
    http: aiohttp.ClientSession

    async def view(self, path: str, **headers: str) -> tuple[int, str | None]:
        async with self.http.get(URL(self.url + path, encoded=True), headers=headers) as response:
            await response.read()
            return response.status, response.headers.get("X-Cache")

    async def fill(self, path: str, **headers: str) -> None:
        async def is_cached() -> bool:  # a size that is not ready in time is not cached
            return await self.view(path, **headers) == (200, "HIT")

        await until(is_cached)

    async def until_status(self, status: int, path: str) -> None:
        async def has_it() -> bool:
            return (await self.view(path))[0] == status

        await until(has_it)


@pytest.fixture
async def cache() -> AsyncIterator[Cache]:
    async with aiohttp.ClientSession() as http:
        yield Cache(*(f"http://127.0.0.1:{next(own_ports())}" for _ in range(2)), http)


async def test_pictures_are_cached_until_they_are_withdrawn(
    fleet: Fleet, cache: Cache, tmp_path: Path
) -> None:
    (tmp_path / "presets.toml").write_text(PRESETS)
    environment = {
        "PHOTO_PRESETS_FILE": str(tmp_path / "presets.toml"),
        "PHOTO_PURGE_URLS": cache.purge_url,
        "PHOTO_GATED_MAX_AGE_S": "3600",
        "PHOTO_SIGNING_SECRETS": "a-secret-of-this-test",
    }
    api = await fleet.start_api("api,workers,notify,reconcile", environment=environment)

    async def publish(preset: str) -> tuple[str, str]:
        photo_id = await fleet.upload(cache, PHOTO, preset=preset)
        return photo_id, (await fleet.outcome(cache, photo_id))["renditions"][0]["url"]

    async def call(method: str, path: str, body: Any = None) -> None:
        async with fleet.http.request(method, cache.url + path, json=body) as response:
            assert response.ok, await response.text()

    api_port, port, purge_port = (
        URL(url).port or 0 for url in (api.url, cache.url, cache.purge_url)
    )
    async with running_varnish(
        tmp_path / "varnish", api_port=api_port, port=port, purge_port=purge_port
    ):
        presets = ("plain", "plain", "plain", "plain", "plain", "gated", "members")
        photos = await asyncio.gather(*map(publish, presets))
        kept, deleted, erased, edited, reserved, rejected, signed = photos
        for _, url in photos[:-1]:
            assert [await cache.view(url) for _ in range(2)] == [(200, "MISS"), (200, "HIT")]
        assert [await cache.view(signed[1]) for _ in range(2)] == [(200, "MISS")] * 2
        assert await cache.view(kept[1], Cookie="a=b", Range="bytes=0-9") == (206, "HIT")
        async with cache.http.ws_connect(f"{cache.url}/ws/{kept[0]}") as stream:
            assert kept[0] in await stream.receive_str()
        await TusClient(Caller(cache.http, cache.url)).resume_after_a_cut()
        await _browsers_share_their_formats(cache, f"/photos/{deleted[0]}/w160")
        await _each_visitor_gets_its_own_name(cache, [deleted[1], rejected[1], signed[1]])
        spellings = (f"/photos/%30{deleted[0][1:]}/320", f"/photos/{deleted[0]}/320/?a=b")
        for path in spellings * 2:
            assert await cache.view(path) in {(200, "MISS"), (200, None)}  # None: piped

        await call("DELETE", f"/photos/{deleted[0]}")
        await call("DELETE", f"/photos/{erased[0]}?erase=true")
        await call("POST", f"/review/{rejected[0]}", {"verdict": "reject", "by": "ada"})
        await call("POST", f"/photos/{reserved[0]}/reprocess", {"preset": "members"})
        await call("PATCH", f"/photos/{edited[0]}", {"edit": {"rotate": 90}})
        for status, (_, url) in ((410, deleted), (410, erased), (403, rejected), (403, reserved)):
            await cache.until_status(status, url)
            for parameter in DOWNLOADS:
                assert (await cache.view(f"{url}&{parameter}"))[0] == status
        for path in (*spellings, f"/photos/{deleted[0]}/w160"):
            for accept in (CHROME, "image/webp", "*/*"):
                assert (await cache.view(path, Accept=accept))[0] == 410

        async def is_replaced() -> bool:
            return await cache.view(edited[1]) == (200, "MISS")

        await until(is_replaced)
        await _only_the_purge_port_purges(cache, *kept)

        api.kill()
        await api.process.wait()
        assert await cache.view(kept[1]) == (200, "HIT")
        assert (await cache.view(deleted[1]))[0] == 503


async def test_a_failed_purge_is_retried_beside_webhooks(fleet: Fleet) -> None:
    async with receiving() as receiver:
        receiver.responses["/purge"] = deque([web.Response(status=429)])
        environment = {
            "PHOTO_PURGE_URLS": f"{receiver.url}/purge",
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
            "PHOTO_WEBHOOK_SECRET": "a-secret-of-this-test",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
        }
        api = await fleet.start_api("api,notify", environment=environment)
        photo_id = await fleet.upload(api, PHOTO)
        await fleet.http.delete(f"{api.url}/photos/{photo_id}", raise_for_status=True)
        calls = await until(partial(receiver.received, "/purge", 2))
        assert {call.headers["Surrogate-Key"] for call in calls} == {photo_id}
        assert len(await until(partial(receiver.received, "/hook"))) == 1


async def test_the_guide(fleet: Fleet, tmp_path: Path) -> None:
    await fleet.start("workers")
    (tmp_path / "reader").mkdir()
    async with reading_guides(fleet, tmp_path / "reader") as reader:
        copy_configuration(reader.folder / "deploy/varnish", URL(reader.url).port or 0)
        text = page("guides/cdn").replace(":8080", ":3000")
        before, after = text.replace(":6092", f":{next(own_ports())}").split("A moment later")
        await reader.follow(before)

        async def is_purged() -> bool:
            async with aiohttp.request("GET", reader.variables["URL"]) as response:
                return response.status == 410

        await until(is_purged)
        await reader.follow(after)


async def _browsers_share_their_formats(cache: Cache, path: str) -> None:
    for accept, expected in ((CHROME, "avif"), ("image/webp,*/*", "webp"), ("*/*", "jpeg")):
        await cache.fill(path, Accept=accept)
        async with cache.http.get(cache.url + path, headers={"Accept": accept}) as response:
            assert response.content_type == f"image/{expected}"
    assert await cache.view(path, Accept=FIREFOX) == (200, "HIT")
    for accept, expected in (("image/avif;q=0, image/webp", "webp"), ("image/png", "png")):

        async def has_format(accept: str = accept, expected: str = expected) -> bool:
            async with cache.http.get(cache.url + path, headers={"Accept": accept}) as response:
                return response.content_type == f"image/{expected}"

        await until(has_format)


async def _each_visitor_gets_its_own_name(cache: Cache, paths: list[str]) -> None:
    for path, (parameter, name) in product(paths * 2, DOWNLOADS.items()):
        async with cache.http.get(URL(f"{cache.url}{path}&{parameter}", encoded=True)) as response:
            assert response.headers.get("X-Cache") != "HIT"
            assert response.content_disposition.type == "attachment"
            assert response.content_disposition.filename == name
        async with cache.http.get(cache.url + path) as response:
            assert response.content_disposition.type == "inline"
            assert response.content_disposition.filename == "photo-320.jpg"


async def _only_the_purge_port_purges(cache: Cache, photo_id: str, path: str) -> None:
    async def purge(url: str, tag: str, source: str = "127.0.0.1") -> int:
        connector = aiohttp.TCPConnector(local_addr=(source, 0))
        async with aiohttp.request(
            "POST", url, headers={"Surrogate-Key": tag}, connector=connector
        ) as response:
            status = response.status
        await connector.close()
        return status

    assert await purge(cache.url, photo_id) == 405
    assert await purge(cache.purge_url, photo_id, source="127.0.0.2") == 403
    assert await purge(cache.purge_url, f"{photo_id}|.*") == 400
    async with cache.http.post(cache.purge_url, headers={"Surrogate-Key": "a"}) as response:
        assert (response.status, response.headers["Purge-Batch"]) == (200, "100")
    others = [str(uuid4()) for _ in range(99)]
    assert await purge(cache.purge_url, " ".join([*others, photo_id[:-1]])) == 200
    assert await cache.view(path) == (200, "HIT")
    assert await purge(cache.purge_url, " ".join([*others, photo_id])) == 200
    assert await cache.view(path) == (200, "MISS")
