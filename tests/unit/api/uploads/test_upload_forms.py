"""Uploads as browsers and upload widgets send them by default."""

import io
from collections.abc import Iterable
from typing import cast

import pytest
from aiohttp import FormData, web
from aiohttp.test_utils import TestServer
from structlog.testing import capture_logs

from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading.fields import FIELD_BYTES
from photo_pipeline.api.uploading.form import MAX_PARTS
from photo_pipeline.domain.photo import RESIZE
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.values.trace_context import Trace
from support.api import PHOTO, Client
from support.pipeline import World

Part = tuple[str, str] | tuple[str, bytes, str]

FILE = ("file", PHOTO, "harbour.jpg")


def _form(parts: Iterable[Part]) -> FormData:
    form = FormData(quote_fields=False, default_to_multipart=True)
    for name, value, *filename in parts:
        form.add_field(name, value, filename=filename[0] if filename else None)
    return form


@pytest.mark.parametrize(
    "parts",
    [
        # Uppy's XHRUpload
        [("relativePath", "null"), ("name", "harbour.jpg"), ("type", "image/jpeg"), FILE],
        # FilePond sends its own data about the photo under the name of the file.
        [("filepond", "{}"), ("filepond", PHOTO, "harbour.jpg")],
        [("file", '{"crop":{"zoom":1}}'), FILE],
        # Dropzone with chunking on, for a photo of one chunk
        [
            *[("dzuuid", "5f2c7a"), ("dzchunkindex", "0"), ("dztotalfilesize", "11650")],
            *[("dzchunksize", "2000000"), ("dztotalchunkcount", "1"), ("dzchunkbyteoffset", "0")],
            FILE,
        ],
        [("files[]", PHOTO, "harbour.jpg")],  # jQuery File Upload
        # A plain form with a hidden field, a second file input that was left empty, and a button
        [("MAX_FILE_SIZE", "100000"), FILE, ("second", b"", ""), ("submit", "Upload")],
        [("csrf_token", "a" * 64), ("_charset_", "UTF-8"), ("tag", "a"), ("tag", "b"), FILE],
    ],
    ids=["uppy", "filepond", "filepond-file", "dropzone", "jquery", "html", "framework"],
)
async def test_fields_that_others_add_are_ignored(client: Client, parts: list[Part]) -> None:
    async with client.post("/upload/", data=_form(parts)) as response:
        body = await response.json()
    assert (response.status, body.get("filename")) == (202, "harbour.jpg"), body


@pytest.mark.parametrize(
    ("parts", "detail"),
    [
        ([("presett", "web"), FILE], "unknown field 'presett'; did you mean 'preset'?"),
        ([("focal-point", "0,0"), FILE], "unknown field 'focal-point'; did you mean 'focal_point'"),
        ([FILE, ("metaData", "{}")], "unknown field 'metaData'; did you mean 'metadata'?"),
        ([("photo", PHOTO, "a.jpg")], "unknown field 'photo'; send the photo as 'file'"),
        ([("photo", "x" * (FIELD_BYTES + 1))], "unknown field 'photo'; send the photo as 'file'"),
        ([("file", "{}"), ("name", "a.jpg")], "the part 'file' is missing"),
        ([FILE, ("filepond", PHOTO, "b.jpg")], "send one file per request"),
        ([("dztotalchunkcount", "3"), FILE], "send a photo in one piece"),
        ([FILE, ("resumableTotalChunks", "2")], "send a photo in one piece"),
        ([("tag", "")] * MAX_PARTS + [FILE], f"the form has more than {MAX_PARTS} parts"),
    ],
)
async def test_a_mistake_is_named(client: Client, parts: list[Part], detail: str) -> None:
    async with client.post("/upload/", data=_form(parts)) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (400, "invalid_request")
    assert problem["detail"].startswith(detail)


async def test_thousands_of_fields_name_the_limit_of_parts(client: Client) -> None:
    """Their headers also exceed the limit for bytes outside the parts, within a single read."""
    field = b'--b\r\nContent-Disposition: form-data; name="tag"\r\n\r\na\r\n'
    headers = {"Content-Type": "multipart/form-data; boundary=b"}
    async with client.post("/upload/", data=field * 3000 + b"--b--", headers=headers) as response:
        problem = await response.json()
    assert problem["detail"] == f"the form has more than {MAX_PARTS} parts"


async def test_form_texts_override_embedded_metadata(world: World, client: Client) -> None:
    texts = [("caption", "Two\r\nships"), ("keywords", "harbour, ships,"), ("creator", "Ann Lee")]
    async with client.post("/upload/", data=_form([FILE, ("headline", " "), *texts])) as response:
        photo = await world.photos.get((await response.json())["id"])
    assert (photo.headline, photo.caption) == (None, "Two ships")
    assert photo.keywords == ("harbour", "ships")
    facts = {"caption": "of the file", "headline": "of the file"}
    done = changes.stage_done(
        RESIZE,
        recipe="r",
        renditions=(),
        facts=facts,
        next_stage=None,
        attempt=1,
        worker="w",
        at=photo.created_at,
    )
    sets = done.all_sets(photo)
    assert sets["headline"] == "of the file"
    assert (sets["caption"], sets["keywords"]) == ("Two ships", ["harbour", "ships"])
    assert photo.subject.texts["creator"] == "Ann Lee"


@pytest.mark.parametrize("name", ["title", "folder", "owner", "alt_text"])
@pytest.mark.parametrize("charset", ["", "utf-8", "unknown", "base64", "shift_jis", "iso-2022-kr"])
async def test_a_field_that_is_neither_utf_8_nor_in_its_charset_is_refused(
    client: Client, name: str, charset: str
) -> None:
    content_type = f"text/plain; charset={charset}" if charset else "text/plain"
    form = FormData(quote_fields=False, default_to_multipart=True)
    form.add_field(name, io.BytesIO("Café".encode("cp1252")), content_type=content_type)
    form.add_field("file", PHOTO, filename="harbour.jpg")
    async with client.post("/upload/", data=form) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (400, "invalid_request")
    assert problem["detail"].startswith(f"field {name!r} is not UTF-8: send it as UTF-8")


@pytest.mark.parametrize("preset", [" default", "Default", '"default"', "default\n", ""])
async def test_a_preset_as_people_type_it(client: Client, preset: str) -> None:
    async with client.post("/upload/", data=_form([FILE, ("preset", preset)])) as response:
        photo_id = (await response.json())["id"]
    async with client.get(f"/status/{photo_id}") as response:
        assert (await response.json())["preset"] == "default"


@pytest.mark.mongodb
@pytest.mark.parametrize(
    ("parts", "folder"),
    [
        ([("folder", "1890\\scans"), FILE], "1890/scans"),
        ([("file", PHOTO, "1890/scans/harbour.jpg")], "1890/scans"),  # a form with webkitdirectory
        ([("relativePath", "1890/harbour.jpg"), FILE], "1890"),  # Uppy
        ([FILE, ("flowRelativePath", "1890/harbour.jpg")], "1890"),
        ([("folder", "mine"), ("file", PHOTO, "1890/harbour.jpg")], "mine"),
        ([("file", PHOTO, "C:\\Users\\anna\\harbour.jpg")], None),  # old browsers
        ([("file", PHOTO, "/home/anna/harbour.jpg")], None),
        ([("relativePath", "null"), ("folder_id", "7"), FILE], None),
    ],
)
async def test_the_folder_of_a_file(client: Client, parts: list[Part], folder: str | None) -> None:
    async with client.post("/upload/", data=_form(parts)) as response:
        body = await response.json()
    assert body["filename"] == "harbour.jpg"
    async with client.get(f"/status/{body['id']}") as response:
        assert (await response.json())["folder"] == folder
    async with client.get("/photos") as response:
        shown = (await response.json())["items"][0]
    assert (shown["folder"], shown["preset"], len(shown["preset_version"])) == (
        folder,
        "default",
        12,
    )


async def test_trace_of_the_request_is_continued(world: World, client: Client) -> None:
    parent = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"
    headers = [("traceparent", parent), ("tracestate", "rojo=1"), ("tracestate", "congo=2")]
    async with client.post("/upload/", data=_form([FILE]), headers=headers) as response:
        photo = await world.photos.get((await response.json())["id"])
    # Several headers count as one list (RFC 9110, 5.3).
    assert photo.trace == Trace(parent, "rojo=1,congo=2")


async def test_accepted_photo_is_logged_with_its_trace_id(client: Client) -> None:
    headers = {"traceparent": "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01"}
    with capture_logs() as lines:
        async with client.post("/upload/", data=_form([FILE]), headers=headers) as response:
            assert response.status == 202
    (accepted,) = (line for line in lines if line["event"] == "photo.accepted")
    assert accepted["trace_id"] == "4bf92f3577b34da6a3ce929d0e0e4736"


@pytest.mark.parametrize(
    ("value", "waits"),
    [("true", True), ("on", True), (" True\n", True), ("false", False), ("", False)],
)
async def test_background_upload_shows_what_it_waits_for(
    client: Client, world: World, value: str, waits: bool
) -> None:
    async with client.post("/upload/", data=_form([FILE, ("background", value)])) as response:
        assert response.status == 202
        photo_id = (await response.json())["id"]
    async with client.get(f"/status/{photo_id}") as response:
        status = await response.json()
    assert (status["status"], status.get("waits_for")) == (
        "queued",
        "other photos" if waits else None,
    )
    server = cast("TestServer[web.Request]", client.server)
    await server.app[SERVICES].background.drain(10)
    assert len(world.publisher.queues["first"]) == (not waits)


@pytest.mark.mongodb
@pytest.mark.parametrize("length", [1001, 20_000])
async def test_a_long_alt_text_is_refused(client: Client, length: int) -> None:
    async with client.post("/upload/", data=_form([FILE, ("alt_text", "ü" * length)])) as response:
        problem = await response.json()
    assert (response.status, problem["code"]) == (400, "field_too_large")
    assert "alt_text" in problem["detail"]
    async with client.get("/photos/?limit=200") as response:
        assert await response.json() == {"items": [], "next_cursor": None}
