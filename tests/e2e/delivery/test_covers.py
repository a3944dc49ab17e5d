"""A cover holds in a cache, in the archive, in searches and events, and through a replacement."""

import asyncio
import io
import json
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from dataclasses import dataclass
from pathlib import Path

import aiohttp
import pytest
from PIL import Image, ImageStat
from yarl import URL

from photo_pipeline.client import Client
from support.certificates import make_certificate
from support.codes import code
from support.notices import notice
from support.ocr_model import ocr_model_folder
from support.owners import KEYS, OPERATOR, Caller
from support.pictures import save
from support.servers.ports import own_ports
from support.servers.processes import Fleet
from support.servers.varnish import running_varnish
from support.waiting import until
from support.webhook_receiver import Receiver, receiving

PRESETS = """
[default]
gate = "off"
resize.sizes = [320]
watermark = false
detect = { detectors = ["codes"], read_text = true }
"""
PICTURES = ("320", "w128", "w128.webp", "w128-1x1")
SECRETS = ("harbour", "quokka")
LOWER_PART = (0, 0.2, 1, 0.8)


def _sign(text: str, code_text: str) -> bytes:
    """Return a square picture. Its LOWER_PART has *text* and a QR code."""
    picture = notice("Bakery", text, "", "", "").convert("RGB")
    picture.paste(code(code_text, scale=5), (80, 150))
    return save(picture)


def _is_covered(data: bytes) -> bool:
    with Image.open(io.BytesIO(data)) as image:
        lower_part = image.convert("L").crop((0, image.height * 0.3, image.width, image.height))
    ((darkest, brightest),) = ImageStat.Stat(lower_part).extrema
    return brightest - darkest < 8


@dataclass
class Site:
    """An API without workers behind Varnish. It signs its pictures, and has a webhook."""

    operator: Caller
    client: Client
    cache: Caller
    receiver: Receiver
    environment: dict[str, str]

    async def upload(self, data: bytes) -> str:
        uploaded = await self.client.upload(data, name="sign.png")
        assert (await self.client.wait(uploaded.id)).status == "done"
        return uploaded.id

    async def cached(self, photo_id: str, name: str) -> bytes:
        """Request a picture until Varnish has it."""

        async def hit() -> bytes | None:
            async with self.cache.request("GET", f"/photos/{photo_id}/{name}") as response:
                body = await response.read()
                return body if response.ok and response.headers["X-Cache"] == "HIT" else None

        return await until(hit)

    async def found(self, words: str) -> set[str]:
        """Return the photos that the back end finds; a visitor finds no others."""
        for_visitors = await self.client.search_as_visitor(q=words)
        ids = {photo.id async for photo in self.client.photos(q=words)}
        assert {photo.id for photo in for_visitors.items} <= ids
        return ids

    async def secrets_in_status(self, photo_id: str) -> list[str]:
        return _secrets_in(json.dumps(await self.operator.json(f"/status/{photo_id}")))


def _secrets_in(text: str) -> list[str]:
    return [secret for secret in SECRETS if secret in text.lower()]


@pytest.fixture
async def site(fleet: Fleet, tmp_path: Path) -> AsyncIterator[Site]:
    (presets := tmp_path / "presets.toml").write_text(PRESETS)
    port, purge_port = next(own_ports()), next(own_ports())
    async with AsyncExitStack() as stack:
        receiver = await stack.enter_async_context(receiving())
        http = await stack.enter_async_context(aiohttp.ClientSession())
        environment = {
            **make_certificate(tmp_path / "certificate").environment,
            "PHOTO_API_KEYS": KEYS,
            "PHOTO_PRESETS_FILE": str(presets),
            "PHOTO_OCR_MODEL": str(ocr_model_folder()),
            "PHOTO_ARCHIVE_URL": (tmp_path / "archive").as_uri(),
            "PHOTO_PURGE_URLS": f"http://127.0.0.1:{purge_port}",
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
            "PHOTO_WEBHOOK_SECRET": "whsec_c2VjcmV0IG9mIDI0IHJhbmRvbSBieXRl",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
        }
        api = await fleet.start_api("api,notify,archive,reconcile", environment=environment)
        ports = {"api_port": URL(api.url).port or 0, "port": port, "purge_port": purge_port}
        await stack.enter_async_context(running_varnish(tmp_path / "varnish", **ports))
        cache = Caller(http, f"http://127.0.0.1:{port}")
        operator = Caller(http, api.url, OPERATOR)
        yield Site(operator, Client(api.url, OPERATOR), cache, receiver, environment)


async def test_covered_text_and_code_are_gone(site: Site, fleet: Fleet, tmp_path: Path) -> None:
    client = site.client
    workers = await fleet.start("resize,detect", environment=site.environment)
    original = _sign("Harbour", "quokka")
    photo_id = await site.upload(original)
    twin_id = await site.upload(_sign("Museum", "wombat"))
    assert await site.secrets_in_status(photo_id) == list(SECRETS)
    assert await until(lambda: site.found("harbour")) == {photo_id}
    for name in PICTURES:
        assert not _is_covered(await site.cached(photo_id, name))
    await until(lambda: site.receiver.received("/hook", 2))
    await workers.terminate()
    site.receiver.calls.clear()

    # The request acts without a worker.
    for each in (photo_id, twin_id):
        assert (await client.cover(each, [LOWER_PART])).cover == [LOWER_PART]
    assert await site.secrets_in_status(photo_id) == []
    assert await site.found("harbour") == set()

    async def varnish_has_none() -> bool:
        return {await site.cache.status(f"/photos/{photo_id}/{name}") for name in PICTURES} == {409}

    await until(varnish_has_none)

    # The new pictures, facts and events depend on nothing that is covered.
    workers = await fleet.start("resize,detect", environment=site.environment)
    photo, twin = await asyncio.gather(client.wait(photo_id), client.wait(twin_id))
    for name in PICTURES:
        assert _is_covered(picture := await site.cached(photo_id, name)), name
        assert picture == await site.cached(twin_id, name), name
    assert photo.placeholder == twin.placeholder
    assert b"c2pa.drawing" in await client.picture(photo_id, "320.c2pa")
    assert await site.secrets_in_status(photo_id) == []
    assert (await site.found("harbour"), await site.found("bakery")) == (set(), {photo_id, twin_id})
    calls = await until(lambda: site.receiver.received("/hook", 2))
    assert _secrets_in("".join(call.body.decode() for call in calls)) == []

    # The archive keeps the original.
    await until(lambda: len(list(tmp_path.glob(f"archive/**/{photo_id}/*/status.json"))) == 2)
    assert original in [file.read_bytes() for file in tmp_path.glob("archive/**/sign.png")]
    assert await client.picture(photo_id, "original") == original

    # The cover lasts until a new file has passed every stage.
    await workers.terminate()
    await client.replace(photo_id, original[: len(original) // 2], name="cut.png")
    await client.replace(twin_id, original, name="sign.png")
    for method in ("POST", "DELETE"):
        body = {"regions": [[0, 0, 1, 0.2]]}
        assert await site.operator.status(f"/photos/{twin_id}/cover", method, json=body) == 409
    assert _is_covered(await client.picture(twin_id, "320"))
    await fleet.start("resize,detect", environment=site.environment)
    photo, twin = await asyncio.gather(client.wait(photo_id), client.wait(twin_id))
    assert (photo.replacement.status, photo.cover) == ("failed", [LOWER_PART])
    assert _is_covered(await client.picture(photo_id, "320"))
    assert (twin.replacement.status, twin.cover) == ("done", None)

    assert (await client.uncover(photo_id)).cover is None
    await client.wait(photo_id)
    assert await site.found("harbour") == {photo_id, twin_id}
