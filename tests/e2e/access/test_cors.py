"""A web page of an allowed or a disallowed origin, in a real browser."""

from collections.abc import AsyncIterator
from typing import Any

import pytest
from playwright.async_api import Page

from support.browser import website
from support.paths import SAMPLES
from support.servers.processes import Fleet

PHOTO = (SAMPLES / "cat-small.jpg").read_bytes()

UPLOAD = """api => new Promise(resolve => {
  const form = new FormData();
  form.append("file", new Blob([new Uint8Array(photo)]), "cat.jpg");
  const request = new XMLHttpRequest();
  const progress = [];
  request.upload.onprogress = event => progress.push(event.loaded / event.total);
  request.onloadend = () => resolve({
    status: request.status,
    progress: progress.at(-1),
    location: request.getResponseHeader("Location"),
    text: request.responseText,
  });
  request.open("POST", `${api}/upload/`);
  request.setRequestHeader("Idempotency-Key", "1");
  request.send(form);
})"""

FORM = """async api => {
  const form = new FormData();
  form.append("file", new Blob([new Uint8Array(photo)]), "cat.jpg");
  return (await fetch(`${api}/upload/`, {method: "POST", body: form, mode: "no-cors"})).type;
}"""

EVENTS = """url => new Promise(resolve => {
  const seen = [];
  const source = new EventSource(url);
  source.onmessage = event => seen.push(JSON.parse(event.data).type);
  source.onerror = () => { source.close(); resolve(seen); };
})"""

FRAMES = """url => new Promise(resolve => {
  const seen = [];
  const socket = new WebSocket(url);
  socket.onmessage = event => seen.push(JSON.parse(event.data).type);
  socket.onclose = () => resolve(seen);
})"""

CANVAS = """async url => {
  const image = new Image();
  Object.assign(image, {crossOrigin: "anonymous", src: url});
  await image.decode();
  const canvas = document.createElement("canvas");
  canvas.getContext("2d").drawImage(image, 0, 0);
  return canvas.toDataURL().length > 100;
}"""


@pytest.fixture
async def page(page: Page) -> AsyncIterator[Page]:
    """Open a page of another origin, which knows a photo."""
    html = f"<script>const photo = {[*PHOTO]}</script>"
    async with website(html) as origin:
        await page.goto(origin)
        yield page


async def _stored(fleet: Fleet, url: str) -> list[Any]:
    async with fleet.http.get(f"{url}/photos") as response:
        return [*(await response.json())["items"]]


async def test_an_allowed_page_uploads_and_follows(fleet: Fleet, page: Page) -> None:
    origin = page.url.rstrip("/")
    # As people type it.
    api = await fleet.start_api(
        "api,workers", environment={"PHOTO_ALLOWED_ORIGINS": f"{origin.upper()}/, http://a.example"}
    )
    response = await page.evaluate(UPLOAD, api.url)
    assert (response["status"], response["progress"]) == (202, 1), response
    photo_id = response["location"].removeprefix("/status/")
    assert photo_id in response["text"]
    for follow, path in ((EVENTS, "events"), (FRAMES, "ws")):
        seen = await page.evaluate(follow, f"{api.url}/{path}/{photo_id}")
        assert seen[0] == "snapshot"
    document = await fleet.status(api, photo_id, wait_s=30)
    assert document["status"] == "done"
    assert await page.evaluate(CANVAS, api.url + document["renditions"][0]["url"])


async def test_any_other_page_sees_renditions_only(fleet: Fleet, page: Page) -> None:
    api = await fleet.start_api("api,workers")
    assert (await page.evaluate(UPLOAD, api.url))["status"] == 0
    assert await page.evaluate(FORM, api.url) == "opaque"  # the browser has sent this one
    assert await _stored(fleet, api.url) == []
    photo_id = await fleet.upload(api, SAMPLES / "cat-small.jpg")
    document = await fleet.status(api, photo_id, wait_s=30)
    for follow, path in (
        (EVENTS, f"events/{photo_id}"),
        (FRAMES, f"ws/{photo_id}"),
        (FRAMES, "ws"),
    ):
        assert await page.evaluate(follow, f"{api.url}/{path}") == []
    assert await page.evaluate(CANVAS, api.url + document["renditions"][0]["url"])
