"""A process that is near its file descriptor limit."""

import errno
import resource

import pytest
from aiohttp.test_utils import TestClient, TestServer

from photo_pipeline.errors import StorageDownError
from photo_pipeline.storage.local.os_errors import os_errors
from support.api import api_over
from support.pipeline import World


@pytest.mark.parametrize("path", ["/ws", "/ws/unknown", "/events/unknown"])
@pytest.mark.parametrize("limit", [4, resource.RLIM_INFINITY])
async def test_stream_is_refused_near_the_fd_limit(
    path: str, limit: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(resource, "getrlimit", lambda _: (limit, limit))
    is_refused = limit == 4
    async with TestClient(TestServer(api_over(World()))) as client:
        async with client.get(f"{path}?since=never") as response:
            assert response.status == (503 if is_refused else 400)
            assert (response.headers.get("Connection") == "close") is is_refused
        async with client.get("/status/unknown?wait=1") as response:
            assert response.status == 404


def test_emfile_costs_no_attempt() -> None:
    with pytest.raises(StorageDownError, match="this process has too many"), os_errors("a photo"):
        raise OSError(errno.EMFILE, "Too many open files")
