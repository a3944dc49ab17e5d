"""Both clients leave the application's files as they found them."""

import asyncio
import io
import threading
import time
from collections.abc import AsyncIterator
from copy import deepcopy
from dataclasses import dataclass, field
from types import SimpleNamespace

import pytest
from aiohttp import ClientSession, web
from aiohttp.test_utils import RawTestServer
from werkzeug.datastructures import FileStorage

from photo_pipeline.client import Client, RefusedError, UnreachableError
from support.waiting import DEADLINE_S, until

CONTENT = b"the bytes of a photo"


@pytest.fixture
def received() -> list[tuple[str, bytes]]:
    return []


@pytest.fixture
async def url(received: list) -> AsyncIterator[str]:
    """A server that records each file, and refuses ``refused.jpg``."""

    async def respond(request: web.BaseRequest) -> web.Response:
        part = await (await request.multipart()).next()
        received.append((part.filename, await part.read()))
        if part.filename == "refused.jpg":
            return web.json_response({"code": "quota_exceeded"}, status=403)
        return web.json_response({"id": "1"}, status=202)

    async with RawTestServer(respond) as server:
        yield str(server.make_url(""))


@dataclass
class Storage:
    """Has the same content under every name."""

    opened: list[io.BytesIO] = field(default_factory=list)

    def open(self, name: str, mode: str) -> io.BytesIO:
        self.opened.append(io.BytesIO(CONTENT))
        return self.opened[-1]


@dataclass
class FieldFile:
    """Stands for Django's class. tests/e2e/manual/test_client_installation.py uses the real one."""

    name: str = "photos/cat.jpg"
    storage: Storage = field(default_factory=Storage)
    _file: io.BytesIO | None = None
    _committed: bool = True

    @property
    def file(self) -> io.BytesIO:
        self._file = self._file or self.storage.open(self.name, "rb")
        return self._file

    @property
    def closed(self) -> bool:
        return self._file is None or self._file.closed


def closed_stream() -> io.BytesIO:
    with io.BytesIO() as stream:
        return stream


async def test_flask_saves_its_own_copy_after_an_upload(new_client, url: str, received) -> None:
    upload = FileStorage(io.BytesIO(CONTENT), "cat.jpg")
    await new_client(url).upload(upload)
    copy = io.BytesIO()
    upload.save(copy)
    assert (copy.getvalue(), received) == (CONTENT, [("cat.jpg", CONTENT)])


async def test_position_is_restored_after_any_result(
    new_client, url: str, closed_port: int, received
) -> None:
    file = io.BytesIO(CONTENT)
    file.seek(4)
    await new_client(url).replace("1", file)
    assert (file.tell(), received) == (4, [("photo", CONTENT)])
    with pytest.raises(RefusedError):
        await new_client(url).upload(file, name="refused.jpg")
    assert file.tell() == 4
    with pytest.raises(UnreachableError):
        await new_client(f"127.0.0.1:{closed_port}").upload(file)
    assert file.tell() == 4


async def test_read_in_progress_does_not_move_the_file_of_a_cancelled_upload(url: str) -> None:
    is_reading = threading.Event()
    is_cancelled = threading.Event()
    has_read = threading.Event()

    class SlowFile(io.BytesIO):
        def read(self, size: int = -1) -> bytes:
            is_reading.set()
            is_cancelled.wait(DEADLINE_S)
            time.sleep(0.1)  # a client that does not wait for this read seeks meanwhile
            chunk = super().read(size)
            has_read.set()
            return chunk

    file = SlowFile(CONTENT)
    upload = asyncio.create_task(Client(url).upload(file))
    await until(is_reading.is_set)
    upload.cancel()
    is_cancelled.set()
    with pytest.raises(asyncio.CancelledError):
        await upload
    await until(has_read.is_set)
    assert file.tell() == 0


async def test_stream_that_tells_but_cannot_seek_is_sent(new_client, url: str, received) -> None:
    download = io.BytesIO(CONTENT)
    await new_client(url).upload(SimpleNamespace(read=download.read, tell=download.tell))
    assert received == [("photo", CONTENT)]


async def test_recorder_can_copy_the_form(url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    forms = []
    request = ClientSession.request

    def record(*arguments: object, **options: object) -> object:
        forms.append(deepcopy(options["data"]))
        return request(*arguments, **options)

    monkeypatch.setattr(ClientSession, "request", record)
    await Client(url).upload(CONTENT)
    assert CONTENT in await forms[0]().as_bytes()


async def test_saved_field_is_not_left_open_and_stays_readable(
    new_client, url: str, received
) -> None:
    image = FieldFile()
    await new_client(url).upload(image)
    with pytest.raises(RefusedError):
        await new_client(url).upload(image, name="refused.jpg")
    assert received[0] == ("cat.jpg", CONTENT)
    assert [each.closed for each in image.storage.opened] == [True, True]
    assert image.file.read() == CONTENT


async def test_saved_field_is_sent_after_it_was_closed(new_client, url: str, received) -> None:
    await new_client(url).upload(FieldFile(_file=closed_stream()))
    assert received == [("cat.jpg", CONTENT)]


@pytest.mark.parametrize("is_saved", [True, False])
async def test_open_field_sends_its_own_stream(new_client, url: str, received, is_saved) -> None:
    image = FieldFile(_file=io.BytesIO(b"new"), _committed=is_saved)
    await new_client(url).upload(image)
    assert (image.file.read(), received) == (b"new", [("cat.jpg", b"new")])


async def test_unsaved_field_never_sends_the_stored_file_of_that_name(
    new_client, url: str, received
) -> None:
    image = FieldFile(_file=closed_stream(), _committed=False)
    with pytest.raises(ValueError, match="closed file"):
        await new_client(url).upload(image)
    assert (image.storage.opened, received) == ([], [])
