"""Cut uploads resume behind real caches, which turn HEAD into GET."""

import asyncio
import json
import re
from collections.abc import AsyncIterator
from dataclasses import dataclass
from pathlib import Path

import aiohttp
import pytest
from yarl import URL

from support.node import node
from support.owners import KEYS, OPERATOR, Caller
from support.paths import ROOT
from support.servers.nginx import running_nginx
from support.servers.ports import own_ports
from support.servers.processes import Fleet
from support.servers.varnish import FASTLY_RULES, running_varnish
from support.tus import CuttingProxy, TusClient, padded_photo
from support.waiting import until

PHOTO = padded_photo(3_000_000)
TUS_JS_CLIENT = """
import { readFileSync } from "node:fs";
import { DefaultHttpStack, Upload } from "tus-js-client";

const [endpoint, token, file] = process.argv.slice(1);
const responses = [];
new Upload(readFileSync(file), {
  endpoint,
  headers: { Authorization: `Bearer ${token}` },
  chunkSize: 1e6,
  retryDelays: Array(10).fill(0),
  httpStack: new DefaultHttpStack({ rejectUnauthorized: false }), // the test's own certificate
  onAfterResponse(request, response) {
    const offset = Number(response.getHeader("Upload-Offset"));
    responses.push({ method: request.getMethod(), status: response.getStatus(), offset });
  },
  onSuccess({ lastResponse }) {
    console.log(JSON.stringify({ id: lastResponse.getHeader("Photo-Id"), responses }));
  },
  onError(error) {
    throw error;
  },
}).start();
"""


@dataclass(frozen=True)
class Site:
    """An owner's token, for the API itself and for the cache in front of it."""

    direct: Caller
    cached: Caller

    async def assert_only_photo(self, photo_id: str) -> None:
        photos = (await self.direct.json("/photos"))["items"]
        assert [photo["id"] for photo in photos] == [photo_id]
        async with self.direct.request("GET", f"/photos/{photo_id}/original") as response:
            assert await response.read() == PHOTO


def _caching_location(api_url: str) -> str:
    """Return the manual's lines for nginx, with a cache."""
    page = (ROOT / "docs/operations/proxy.md").read_text()
    location = re.findall(r"```nginx\n(.*?)```", page, flags=re.DOTALL)[0]
    location = location.replace("/photos-api/", "/").replace("http://127.0.0.1:8000", api_url)
    return location.replace("}", "proxy_cache photos; }")


@pytest.fixture(params=["nginx", "fastly"])
async def site(request: pytest.FixtureRequest, fleet: Fleet, tmp_path: Path) -> AsyncIterator[Site]:
    api = await fleet.start_api(environment={"PHOTO_API_KEYS": KEYS})
    port = next(own_ports())
    if request.param == "nginx":
        url = f"https://127.0.0.1:{port}"
        zone = f"proxy_cache_path {tmp_path}/cache keys_zone=photos:1m;"
        cache = running_nginx(tmp_path / "nginx", port, _caching_location(api.url), zone)
    else:
        url = f"http://127.0.0.1:{port}"
        ports = {"api_port": URL(api.url).port, "port": port, "purge_port": next(own_ports())}
        cache = running_varnish(tmp_path / "varnish", rules=FASTLY_RULES, **ports)
    async with cache, aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=False)) as http:
        ada = await Caller(http, api.url, OPERATOR).token("ada")
        yield Site(ada, Caller(http, url, ada.secret))


async def test_tus_js_client_finishes_a_cut_upload(site: Site, tmp_path: Path) -> None:
    file = tmp_path / "photo.jpg"
    file.write_bytes(PHOTO)
    proxy = CuttingProxy([site.cached.url], every=1_300_000, max_cuts=2)
    async with proxy.running():
        endpoint = URL(f"{proxy.url}/tus/").with_scheme(URL(site.cached.url).scheme)
        script = ("--input-type=module", "--eval", TUS_JS_CLIENT)
        output = await asyncio.to_thread(node, *script, str(endpoint), site.cached.secret, file)
    result = json.loads(output)
    await site.assert_only_photo(result["id"])
    assert proxy.cuts == 2
    assert [each["method"] for each in result["responses"]].count("POST") == 1
    heads = [each for each in result["responses"] if each["method"] == "HEAD"]
    assert {each["status"] for each in heads} == {200}
    assert heads[0]["offset"] >= 1_000_000


async def test_client_that_retries_without_head_finishes_a_cut_upload(site: Site) -> None:
    """Like TUSKit, this client repeats a request, and reads the offset from any response."""
    tus = TusClient(site.cached)
    path = await tus.create(len(PHOTO))
    chunk_bytes = 1_100_000

    async def stalling() -> AsyncIterator[bytes]:
        yield PHOTO[:200_000]
        await asyncio.Event().wait()

    cut = asyncio.create_task(tus.patch(path, 0, stalling()))
    try:
        await until(lambda: TusClient(site.direct).offset(path))
    finally:
        cut.cancel()

    statuses = []
    offset = sent_from = 0
    while offset < len(PHOTO):
        sent_from = offset
        response = await tus.patch(path, offset, PHOTO[offset : offset + chunk_bytes])
        statuses.append(response.status)
        offset = int(response.headers["Upload-Offset"])
        assert offset > sent_from
    assert (statuses[0], statuses[-1]) == (409, 204)

    repeated = await tus.patch(path, sent_from, PHOTO[sent_from:])  # as if the response was lost
    assert (repeated.status, repeated.headers["Upload-Offset"]) == (409, str(len(PHOTO)))
    await site.assert_only_photo(repeated.headers["Photo-Id"])
