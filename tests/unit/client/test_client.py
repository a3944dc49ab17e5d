"""Both clients against the API with fake stores."""

import asyncio
import io
import json
import pickle
import subprocess
import sys
from datetime import date
from pathlib import Path
from tempfile import SpooledTemporaryFile
from types import SimpleNamespace
from unittest.mock import AsyncMock
from uuid import UUID, uuid4

import pytest
from aiohttp import web
from starlette.datastructures import UploadFile
from werkzeug.datastructures import FileStorage

from photo_pipeline.api.contract.openapi.document import openapi_document
from photo_pipeline.api.endpoints import all_endpoints
from photo_pipeline.client import Client, RefusedError, UnreachableError, arguments
from photo_pipeline.client import client as client_module
from photo_pipeline.client.arguments import query_of
from photo_pipeline.client.files import open_file
from support.api import PHOTO, api_over
from support.pipeline import World

pytestmark = pytest.mark.slow_variants


@pytest.fixture
async def client(aiohttp_server, new_client) -> Client:
    server = await aiohttp_server(api_over(World(mongodb=True)))
    return new_client(str(server.make_url("")))


@pytest.mark.slow
def test_import_loads_neither_pillow_nor_a_driver() -> None:
    program = "import sys, photo_pipeline.client; print(*sys.modules)"
    loaded = subprocess.check_output([sys.executable, "-c", program], text=True).split()
    heavy = {"PIL", "numpy", "motor", "pymongo", "bson", "aio_pika", "aiormq", "obstore", "rich"}
    assert "aiohttp" in loaded
    assert not heavy.intersection(loaded)


def test_api_knows_every_keyword_argument() -> None:
    document = json.loads(openapi_document(all_endpoints()))
    paths, schemas = document["paths"], document["components"]["schemas"]
    form = paths["/upload/"]["post"]["requestBody"]["content"]["multipart/form-data"]["schema"]
    for keywords, known in (
        (arguments.Terms, [each["name"] for each in paths["/photos"]["get"]["parameters"]]),
        (arguments.UploadFields, form["properties"]),
        (arguments.UploadUrlFields, schemas["UploadAddressBody"]["properties"]),
        (arguments.FixedFields, schemas["TokenBody"]["properties"]),
        (arguments.Changes, schemas["Edits"]["properties"]),
        (arguments.OwnerSettings, schemas["OwnerBody"]["properties"]),
    ):
        assert {name.removesuffix("_") for name in keywords.__annotations__} <= set(known)


async def test_token_fixes_fields(aiohttp_server, new_client) -> None:
    url = str((await aiohttp_server(api_over(World(mongodb=True)))).make_url(""))
    token = await new_client(url).create_token("ada", creator="Ada", metadata={"user": 7})
    user = new_client(url, key=token.token)
    with pytest.warns(UserWarning, match="'creator' had no effect: the token decides"):
        uploaded = await user.upload(PHOTO, creator="Grace")
    photo = await user.status(uploaded.id)
    assert (photo.creator, photo.metadata) == ("Ada", {"user": 7})


async def test_upload_sends_python_values(client: Client) -> None:
    uploaded = await client.upload(
        PHOTO,
        name="at 1.00\u202fPM\r\n.jpg",
        focal_point=(0.5, 0.25),
        keywords=["Paris, France"],
        metadata={"day": date(2026, 1, 2), "n": 7},
        background=False,
    )
    photo = await client.status(uploaded.id)
    assert not uploaded.ignored
    assert photo.filename.split() == ["at", "1.00", "PM\ufffd\ufffd.jpg"]
    assert photo.focal_point == (0.5, 0.25)
    assert photo.keywords == ["Paris, France"]
    assert photo.metadata == {"day": "2026-01-02", "n": 7}
    assert await client.picture(photo.id, "original") == PHOTO


async def test_idempotency_key_repeats_no_upload(client: Client, tmp_path: Path) -> None:
    (file := tmp_path / "cat.jpg").write_bytes(PHOTO)
    first = await client.upload(file, idempotency_key="a")
    second = await client.upload(str(file), idempotency_key="a")
    assert (second.id, first.repeated, second.repeated) == (first.id, False, True)


@pytest.mark.parametrize(
    ("wrap", "name"),
    [
        (lambda file: file, "cat.jpg"),
        (lambda file: UploadFile(file, filename="mine.jpg"), "mine.jpg"),
        (lambda file: FileStorage(file, "mine.jpg", name="field"), "mine.jpg"),
        (lambda file: web.FileField("field", "mine.jpg", file, "image/jpeg", {}), "mine.jpg"),
    ],
    ids=["open", "starlette", "flask", "aiohttp"],
)
async def test_file_object_is_sent_whole_and_stays_open(
    client: Client, tmp_path: Path, wrap, name: str
) -> None:
    with (tmp_path / "cat.jpg").open("w+b") as file:
        file.write(PHOTO)  # neither flushed nor rewound
        first = await client.upload(wrap(file), idempotency_key="a")
        file.seek(20)  # as after a look at the header
        assert (await client.upload(wrap(file), idempotency_key="a")).id == first.id
        assert not file.closed
    assert (await client.status(first.id)).filename == name
    assert await client.picture(first.id, "original") == PHOTO


async def test_upload_takes_buffers_and_streams(client: Client) -> None:
    with SpooledTemporaryFile() as spooled:
        spooled.write(PHOTO)
        for file in (
            bytearray(PHOTO),
            memoryview(PHOTO),
            io.BytesIO(PHOTO),
            spooled,
            SimpleNamespace(read=io.BytesIO(PHOTO).read),  # cannot seek
        ):
            photo = await client.status((await client.upload(file)).id)
            assert photo.filename == "photo"
            assert await client.picture(photo.id, "original") == PHOTO


async def test_upload_explains_unusable_files(client: Client) -> None:
    with pytest.raises(TypeError, match="text mode"):
        await client.upload(io.StringIO("text"))
    for file in (None, asyncio.StreamReader()):
        with pytest.raises(TypeError, match="a path, bytes or a file object"):
            await client.upload(file)


@pytest.mark.parametrize("owner", [0, 42, uuid4()], ids=["zero", "integer", "uuid"])
async def test_ids_may_be_integers_or_uuids(client: Client, owner: int | UUID) -> None:
    photo_id = UUID((await client.upload(PHOTO)).id)
    assert (await client.set_owner(owner, name="Ada")).owner == str(owner)
    assert (await client.update(photo_id, owner=owner)).owner == str(owner)
    assert (await client.status(photo_id)).owner == str(owner)
    assert len((await client.search(owner=owner, id=[photo_id])).items) == 1
    await client.create_token(owner)
    await client.create_upload_url(owner=owner)


async def test_none_is_no_id(client: Client) -> None:
    with pytest.raises(TypeError, match="not None"):
        await client.erase_owner(None)


async def test_photos_follows_the_pages(client: Client, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(client_module, "MAX_PAGE_SIZE", 2)
    async with client:
        ids = [(await client.upload(PHOTO, metadata={"a": {"b": n < 3}})).id for n in range(4)]
        found = [each.id async for each in client.photos(metadata={"a": {"b": True}})]
        page = await client.search(limit=1, count=True, from_=date(2020, 1, 1))
    assert found == ids[2::-1]
    assert (len(page.items), page.total) == (1, 4)


@pytest.mark.slow
async def test_cached_pages_are_read_in_another_process(aiohttp_server) -> None:
    world = World(mongodb=True)
    client = Client(str((await aiohttp_server(api_over(world))).make_url("")))
    photo_id = (await client.upload(PHOTO)).id
    await world.run()
    cached = pickle.dumps([await client.search(), await client.search_as_visitor()])
    program = "import pickle, sys; print(*(p.items[0].id for p in pickle.load(sys.stdin.buffer)))"
    command = [sys.executable, "-c", program]
    output = await asyncio.to_thread(subprocess.check_output, command, input=cached)
    assert output.decode().split() == [photo_id, photo_id]


@pytest.mark.parametrize("terms", [{"owner": None}, {"id": []}, {"metadata": {"user": None}}])
def test_term_without_a_value_does_not_select_all(terms: dict) -> None:
    with pytest.raises(ValueError, match="needs a value"):
        list(query_of(terms))


@pytest.mark.parametrize(
    ("path", "arguments"),
    [
        (["/owners/u-1042"], '"owners", "u-1042"'),
        (["/owners", "u-1042"], '"owners", "u-1042"'),
        (["photos?q=red+boat"], '"photos", query={"q": "red boat"}'),
    ],
)
async def test_path_in_one_piece_shows_the_right_call(
    client: Client, path: list[str], arguments: str
) -> None:
    with pytest.raises(RefusedError) as unknown:
        await client.call("GET", "nothing", "a/b")
    with pytest.raises(RefusedError) as unsplit:
        await client.call("GET", *path)
    assert unknown.value.message == "no such path: /nothing/a%2Fb"
    assert unsplit.value.message.endswith(f': call("GET", {arguments})')
    assert unsplit.value.problem_code == unknown.value.problem_code


async def test_timeout_names_the_photo_and_its_status(client: Client, monkeypatch) -> None:
    photo_id = (await client.upload(PHOTO)).id
    queued = await client.status(photo_id)
    monkeypatch.setattr(Client, "status", status := AsyncMock(return_value=queued))
    with pytest.raises(TimeoutError, match=f"photo {photo_id} has not .* last status was queued"):
        await client.wait(photo_id, timeout_s=0.02)
    assert status.call_args.kwargs["wait_s"] < 0.02  # else no response would arrive in time


async def test_update_and_delete(client: Client) -> None:
    photo_id = (await client.upload(PHOTO, caption="old")).id
    changed = await client.update(photo_id, caption=None, alt_text="A cat")
    assert (changed.caption, changed.alt_text) == (None, "A cat")
    with pytest.raises(TimeoutError):
        await client.wait(photo_id, timeout_s=0)
    assert (await client.delete(photo_id)).restorable_until is not None
    assert (await client.wait(photo_id)).status == "deleted"
    with pytest.raises(RefusedError) as refused:
        await client.picture(photo_id, "original")
    assert refused.value.problem_code == "photo_deleted"


@pytest.mark.parametrize("owner", ["a/b?c#d", "..", "zoë, 100%"])
async def test_owner_stays_one_path_segment(aiohttp_server, new_client, owner: str) -> None:
    async def echo(request: web.Request) -> web.Response:
        assert request.headers["Authorization"] == "Bearer secret"
        return web.json_response({"owner": request.match_info["owner"], "photos": 0, "bytes": 0})

    app = web.Application()
    app.router.add_get("/prefix/owners/{owner}", echo)
    client = new_client(str((await aiohttp_server(app)).make_url("/prefix/")), "secret\n")
    assert (await client.owner(owner)).owner == owner


async def test_global_client_works_in_any_event_loop(client: Client) -> None:
    for _ in range(2):
        assert (await asyncio.to_thread(asyncio.run, client.search())).items == []


async def test_stopped_service_is_unreachable(new_client, closed_port: int) -> None:
    with pytest.raises(UnreachableError, match="connection refused"):
        await new_client(f"127.0.0.1:{closed_port}").search()


def test_folder_is_refused_by_its_name(tmp_path):
    with pytest.raises(IsADirectoryError) as caught:
        open_file(tmp_path)
    assert caught.value.filename == str(tmp_path)
