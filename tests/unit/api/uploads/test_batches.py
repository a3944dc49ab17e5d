"""Photos that are uploaded together."""

from typing import Any

import pytest
from aiohttp import FormData

from support.api import PHOTO, Client
from support.pipeline import World


async def _upload(client: Client, url: str = "/upload/", **fields: str) -> tuple[int, Any]:
    form = FormData()
    form.add_field("file", PHOTO, filename="harbour.jpg")
    for name, value in fields.items():
        form.add_field(name, value)
    async with client.post(url, data=form) as response:
        return response.status, await response.json()


async def _get(client: Client, path: str) -> Any:
    async with client.get(path) as response:
        assert response.status == 200, await response.text()
        return await response.json()


@pytest.mark.mongodb
async def test_a_batch_is_kept_and_found(client: Client, world: World) -> None:
    for batch in ("cafe\u0301, 7", " café, 7 ", "other", ""):
        assert (await _upload(client, batch=batch))[0] == 202
    await _upload(client)
    found = await _get(client, "/photos?batch=caf%C3%A9,+7")
    assert [item["batch"] for item in found["items"]] == ["café, 7"] * 2
    document = await _get(client, f"/status/{found['items'][0]['id']}")
    assert document["batch"] == "café, 7"
    every = await _get(client, "/photos?batch=other&batch=caf%C3%A9,+7&count=true")
    assert every["total"] == 3
    page = await _get(client, "/batches?limit=1")
    assert (page["items"][0]["id"], page["items"][0]["photos"]) == ("other", {"queued": 1})
    page = await _get(client, f"/batches?cursor={page['next_cursor']}")
    assert [(item["id"], item["photos"]) for item in page["items"]] == [("café, 7", {"queued": 2})]
    one = await _get(client, "/batches?id=other&id=unknown")
    assert [item["id"] for item in one["items"]] == ["other"]


@pytest.mark.parametrize("batch", ["a" * 65, "a\nb"])
async def test_an_upload_url_with_an_invalid_batch_is_refused(client: Client, batch: str) -> None:
    async with client.post("/uploads", json={"batch": batch}) as response:
        assert response.status == 400


async def test_upload_url_determines_the_batch(client: Client) -> None:
    for given, kept in ((" order-7", "order-7"), (None, None)):
        async with client.post("/uploads", json={"batch": given}) as response:
            created = await response.json()
        status, photo = await _upload(client, created["url"], batch="of another form")
        assert status == 202
        assert (await _get(client, f"/status/{photo['id']}"))["batch"] == kept
