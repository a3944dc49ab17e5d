"""What only SyncClient promises. The other tests of this folder run with both clients."""

import asyncio
import inspect
import subprocess
import sys
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from unittest.mock import Mock, create_autospec

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from photo_pipeline.client import Client, PhotoSummary, SyncClient, blocking_connections
from support.paths import ROOT
from support.waiting import DEADLINE_S

METHODS = [name for name in vars(Client) if not name.startswith("_")]
THREAD_COUNT = 4

FORKING = """
import os, sys
from photo_pipeline.client import SyncClient

client = SyncClient(sys.argv[1])
print(client.call("GET", "port")["port"], flush=True)
if os.fork() == 0:
    print(client.call("GET", "port")["port"], flush=True)
    client.close()
    sys.exit()
os.wait()
print(client.call("GET", "port")["port"])
"""
TYPED = """\
from photo_pipeline.client import SyncClient

with SyncClient("localhost", timeout_s=1) as client:
    client.wait(client.upload(b"", owner="ada").id).renditions[0].url.upper()
    client.upload(b"", onwer="ada")
    client.status("1").stauts
    [photo.widht for photo in client.photos(owner="ada")]
"""


@pytest.fixture
async def url() -> AsyncIterator[str]:
    """A server that returns the client's port. ``/together`` responds only to concurrent calls."""
    barrier = asyncio.Barrier(THREAD_COUNT)

    async def respond(request: web.BaseRequest) -> web.Response:
        if request.path == "/together":
            await asyncio.wait_for(barrier.wait(), DEADLINE_S)
        return web.json_response({"port": request.transport.get_extra_info("peername")[1]})

    async with RawTestServer(respond) as server:
        yield str(server.make_url(""))


def test_has_every_method_with_its_arguments_and_documentation() -> None:
    assert {name for name in vars(SyncClient) if not name.startswith("_")} == {*METHODS, "close"}
    assert inspect.signature(SyncClient) == inspect.signature(Client)
    for name in METHODS:
        original = getattr(Client, name)
        method = getattr(SyncClient, name)
        assert (method.__name__, method.__doc__) == (name, original.__doc__)
        assert inspect.signature(method).parameters == inspect.signature(original).parameters
        assert inspect.isgeneratorfunction(method) == inspect.isasyncgenfunction(original)
    assert inspect.signature(SyncClient.photos).return_annotation == Iterator[PhotoSummary]


def test_mocks_return_no_coroutines() -> None:
    assert not inspect.iscoroutine(Mock(spec=SyncClient).upload(b""))
    mock = create_autospec(SyncClient, instance=True)
    assert not inspect.iscoroutine(mock.status("1"))
    with pytest.raises(TypeError, match="wait"):
        mock.status("1", wait=1)


async def test_threads_call_at_once_and_share_connections(url: str) -> None:
    async def ports() -> set[int]:
        calls = [asyncio.to_thread(client.call, "GET", "together") for _ in range(THREAD_COUNT)]
        return {each["port"] for each in await asyncio.gather(*calls)}

    with SyncClient(url) as client:
        first = await ports()
        assert len(first) == THREAD_COUNT
        assert await ports() == first


async def test_closed_or_idle_connection_is_replaced(url: str, monkeypatch) -> None:
    async def port() -> int:
        return (await asyncio.to_thread(client.call, "GET", "port"))["port"]

    with SyncClient(url) as client:
        first = await port()
        client.close()
        second = await port()
        monkeypatch.setattr(blocking_connections, "MAX_IDLE_S", 0)
        assert first != second != await port()


async def test_works_in_a_thread_with_a_running_event_loop(url: str) -> None:
    async def call() -> dict:
        with SyncClient(url) as client:
            return client.call("GET", "port")

    assert "port" in await asyncio.to_thread(asyncio.run, call())


@pytest.mark.slow
async def test_forked_worker_has_its_own_connection(url: str) -> None:
    command = [sys.executable, "-c", FORKING, url]
    output = await asyncio.to_thread(subprocess.check_output, command)
    parent, child, parent_again = output.split()
    assert parent == parent_again != child


@pytest.mark.slow
def test_mypy_finds_misspelt_keywords_and_attributes(tmp_path: Path) -> None:
    (tmp_path / "application.py").write_text(TYPED)
    command = [sys.executable, "-m", "mypy", tmp_path / "application.py"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    errors = [line for line in result.stdout.splitlines() if ": error:" in line]
    assert len(errors) == 3, result.stdout
    for error, name in zip(errors, ("onwer", "stauts", "widht"), strict=True):
        assert name in error
