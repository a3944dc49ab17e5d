"""A process that is near its file descriptor limit."""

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
async def test_stream_is_refused_near_the_fd_limit(
    limit: int, status: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda _: (limit, limit))
    app = web.Application()
    app[PUBLIC_URL] = PublicUrl()
    app.router.add_get("/ws", refuse_near_fd_limit(_stream))
    async with TestClient(TestServer(app)) as client, client.get("/ws") as response:
        assert response.status == status
        assert (response.headers.get("Connection") == "close") is (status == 503)


def test_emfile_costs_no_attempt() -> None:
    with pytest.raises(StorageDownError, match="this process has too many"), os_errors("a photo"):
        raise OSError(errno.EMFILE, "Too many open files")
