"""What a process does that has nearly as many open files as it may."""

import errno
import resource

import pytest
from aiohttp import web
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.api.streaming.open_files import refuse_near_fd_limit
from photo_pipeline.errors import StorageDownError
from photo_pipeline.http.path_prefix import PUBLIC_URL
from photo_pipeline.storage.local.os_errors import os_errors
from photo_pipeline.urls.public_url import PublicUrl


async def _stream(_: web.Request) -> web.Response:
    return web.Response(text="streamed")


@pytest.mark.parametrize(("limit", "status"), [(4, 503), (resource.RLIM_INFINITY, 200)])
async def test_a_stream_gets_none_of_the_last_descriptors(
    limit: int, status: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda _: (limit, limit))
    app = web.Application()
    app[PUBLIC_URL] = PublicUrl()
    app.router.add_get("/ws", refuse_near_fd_limit(_stream))
    async with TestClient(TestServer(app)) as client, client.get("/ws") as answer:
        assert answer.status == status
        assert (answer.headers.get("Connection") == "close") is (status == 503)


def test_no_photo_loses_an_attempt_by_too_many_open_files() -> None:
    with pytest.raises(StorageDownError, match="this process has too many"), os_errors("a photo"):
        raise OSError(errno.EMFILE, "Too many open files")
