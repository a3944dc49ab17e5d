"""Upload URLs, used from a real web page and on several replicas."""

import asyncio
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from playwright.async_api import Page

from photo_pipeline.api.access.api_keys.keys import key_line, make_key
from photo_pipeline.api.access.caller import Scope
from support.browser import website
from support.http_contract import checking, http_contract
from support.paths import SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space

PHOTO = (SAMPLES / "cat-small.jpg").read_bytes()
KEY = make_key()

PAGE = """
<input type="file">
<script>
function follow(Source, url) {
  return new Promise(resolve => {
    const seen = [], source = new Source(api + url);
    source.onmessage = event => seen.push(JSON.parse(event.data).type);
    source.onerror = source.onclose = () => { source.close(); resolve(seen); };
  });
}
async function upload(url) {
  const form = new FormData();
  form.append("file", document.querySelector("input").files[0]);
  const response = await fetch(api + url, {method: "POST", body: form});
  return {status: response.status, body: await response.json()};
}
async function show(links) {
  const streams = [follow(EventSource, links.events), follow(WebSocket, links.stream)];
  const seen = await Promise.all(streams);
  const photo = await (await fetch(api + links.self)).json();
  const picture = new Image();
  picture.src = api + photo.renditions[0].url;
  await picture.decode();
  return {seen, status: photo.status, metadata: photo.metadata, width: picture.naturalWidth};
}
</script>
"""


@pytest.fixture
async def http() -> AsyncIterator[aiohttp.ClientSession]:
    """Yield a client that checks responses against the contract."""
    contract = http_contract(with_keys=True)
    async with aiohttp.ClientSession(trace_configs=[checking(contract)]) as http:
        yield http


@pytest.fixture
def environment() -> dict[str, str]:
    return {"PHOTO_API_KEYS": key_line("shop", [Scope.UPLOAD, Scope.READ], KEY)}


async def new_upload_url(
    http: aiohttp.ClientSession, api: RoleProcess, **body: Any
) -> dict[str, Any]:
    """Request an upload URL, as the back end of a platform does."""
    headers = {"Authorization": f"Bearer {KEY}"}
    async with http.post(f"{api.url}/uploads", json=body, headers=headers) as response:
        document: dict[str, Any] = await response.json()
        assert response.status == 201, document
        return document


async def post(
    http: aiohttp.ClientSession, upload_url: str, key: str | None = None
) -> tuple[int, str]:
    """Post a photo as a page does; return the status, and the photo's id or the problem's code."""
    form = aiohttp.FormData()
    form.add_field("file", PHOTO, filename="photo.jpg")
    headers = {"Idempotency-Key": key} if key else {}
    async with http.post(upload_url, data=form, headers=headers) as response:
        body = await response.json()
        return response.status, body.get("id") or body["code"]


async def photos(http: aiohttp.ClientSession, api: RoleProcess) -> list[str]:
    headers = {"Authorization": f"Bearer {KEY}"}
    async with http.get(f"{api.url}/photos", headers=headers) as response:
        return [each["id"] for each in (await response.json())["items"]]


async def test_a_page_uploads_and_follows_one_photo(
    fleet: Fleet,
    http: aiohttp.ClientSession,
    environment: dict[str, str],
    page: Page,
    tmp_path: Path,
) -> None:
    photo = tmp_path / "cat.jpg"
    photo.write_bytes(PHOTO)
    async with website(PAGE) as origin:
        environment["PHOTO_ALLOWED_ORIGINS"] = origin
        api = await fleet.start_api("api,workers", environment=environment)
        upload_url = await new_upload_url(http, api, metadata={"order": 7}, max_bytes=len(PHOTO))
        await page.goto(origin)
        await page.evaluate("url => { window.api = url; }", api.url)
        await page.set_input_files("input", photo)
        response = await page.evaluate("url => upload(url)", upload_url["url"])
        assert response["status"] == 202, response
        assert response["body"]["links"] == upload_url["links"]
        shown = await page.evaluate("links => show(links)", response["body"]["links"])
        assert [seen[0] for seen in shown["seen"]] == ["snapshot", "snapshot"]
        assert (shown["status"], shown["metadata"]) == ("done", {"order": 7})
        assert shown["width"] > 0
        again = await page.evaluate("url => upload(url)", upload_url["url"])
        assert (again["status"], again["body"]["code"]) == (409, "upload_address_used")
    assert await photos(http, api) == [upload_url["id"]]
    token = upload_url["url"].partition("token=")[2]
    assert token not in api.log.read_text()


async def test_an_interrupted_upload_is_repeated(
    fleet: Fleet, http: aiohttp.ClientSession, environment: dict[str, str], space: Space
) -> None:
    apis = await asyncio.gather(*(fleet.start_api(environment=environment) for _ in range(2)))
    upload_url = await new_upload_url(http, apis[0])
    first, second = (api.url + upload_url["url"] for api in apis)

    async def half() -> AsyncIterator[bytes]:
        yield b'--b\r\nContent-Disposition: form-data; name="file"; filename="photo.jpg"\r\n\r\n'
        yield PHOTO[: len(PHOTO) // 2]
        raise ConnectionError

    headers = {"Content-Type": "multipart/form-data; boundary=b", "Idempotency-Key": "k"}
    with pytest.raises((aiohttp.ClientError, ConnectionError)):
        await http.post(first, data=half(), headers=headers)
    accepted = (202, upload_url["id"])
    assert await post(http, second, key="k") == accepted
    apis[1].kill()  # for example, before the page has read the response
    assert await post(http, first, key="k") == accepted
    assert await post(http, first) == (409, "upload_address_used")
    assert await photos(http, apis[0]) == [upload_url["id"]]
    assert len(space.pictures()) == 1
