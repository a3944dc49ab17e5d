"""The response to a form that an HTTP library has encoded in its own way names the remedy."""

from base64 import b64encode
from typing import Any

import pytest
from aiohttp import FormData

from support.api import PHOTO, Client


async def _upload(client: Client, *fields: tuple[str, str]) -> tuple[int, Any]:
    form = FormData(fields, quote_fields=False)
    form.add_field("file", PHOTO, filename="harbour.jpg")
    async with client.post("/upload/", data=form) as response:
        return response.status, await response.json()


@pytest.mark.parametrize(
    ("names", "remedy"),
    [
        (["metadata[listing_id]"], "send 'metadata' as one JSON text"),
        (["metadata.listing_id"], "send 'metadata' as one JSON text"),
        (["keywords", "keywords"], "send 'keywords' as one text with commas"),
        (["keywords[]", "keywords[]"], "send 'keywords' as one text with commas"),
        (["keywords[0]"], "send 'keywords' as one text with commas"),
    ],
)
async def test_ignored_object_or_list_names_its_format(
    client: Client, names: list[str], remedy: str
) -> None:
    status, accepted = await _upload(client, *((name, "7") for name in names))
    assert status == 202
    (ignored,) = accepted["ignored"]
    assert remedy in ignored["reason"]


@pytest.mark.parametrize(
    ("name", "remedy"),
    [
        ("metadata[id]", "send 'metadata' as one JSON text"),
        ("focal_point[]", "send 'focal_point' as one text"),
    ],
)
async def test_refused_object_or_list_names_its_format(
    client: Client, name: str, remedy: str
) -> None:
    status, problem = await _upload(client, (name, "1"))
    assert (status, problem["code"]) == (400, "invalid_request")
    assert remedy in problem["detail"]


async def test_object_that_became_a_text_names_the_remedy(client: Client) -> None:
    status, problem = await _upload(client, ("metadata", "[object Object]"))
    assert status == 400
    assert "JSON.stringify" in problem["detail"]


@pytest.mark.parametrize(
    ("text", "remedy"),
    [
        (f"data:image/jpeg;base64,{b64encode(PHOTO).decode()}", "append a Blob"),
        (PHOTO.decode(errors="replace"), "append a Blob"),
        ("[object Object]", "append a Blob"),
        ("undefined", "append a Blob"),
        ("photos/harbour.jpg", "-F file=@photo.jpg"),
    ],
    ids=["data-url", "buffer", "object", "undefined", "path"],
)
async def test_text_instead_of_a_file_names_the_remedy(
    client: Client, text: str, remedy: str
) -> None:
    form = FormData({"file": text}, default_to_multipart=True)
    async with client.post("/upload/", data=form) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (415, "unsupported_format")
    assert remedy in problem["detail"]


@pytest.mark.parametrize(
    ("body", "cause"), [(b"", "the body is empty"), (b"--x", "the last boundary is missing")]
)
async def test_empty_body_differs_from_a_truncated_one(
    client: Client, body: bytes, cause: str
) -> None:
    headers = {"Content-Type": "multipart/form-data; boundary=x"}
    async with client.post("/upload/", data=body, headers=headers) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (400, "invalid_request")
    assert cause in problem["detail"]
