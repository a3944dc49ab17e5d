"""The examples of the client's reference page, run as printed against the API with fake stores."""

import asyncio
import io
from collections.abc import AsyncIterator
from typing import Any

import pytest
from werkzeug.datastructures import FileStorage

from support.api import PHOTO, api_over
from support.manual import blocks, page, section
from support.paths import ROOT
from support.pipeline import World

pytestmark = pytest.mark.slow

PAGE = page("reference/python-client")
PROGRAM, *_, ITERATING = blocks("python", section(PAGE, "Flask, Django and other synchronous code"))
(CALLS,) = blocks("python", section(PAGE, "Other endpoints"))


@pytest.fixture
async def url(aiohttp_server) -> AsyncIterator[str]:
    """The URL of a service that processes its uploads."""
    world = World(mongodb=True)

    async def work() -> None:
        while True:
            await world.run()
            await asyncio.sleep(0.01)

    server = await aiohttp_server(api_over(world))
    worker = asyncio.create_task(work())
    yield str(server.make_url(""))
    worker.cancel()


@pytest.fixture
async def program(url: str, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[dict[str, Any]]:
    """The names of ``photo_service.py``, after it has run as a script."""
    monkeypatch.chdir(ROOT)
    monkeypatch.delenv("PHOTO_API_KEY", raising=False)
    monkeypatch.setenv("PHOTO_URL", url)
    names: dict[str, Any] = {"__name__": "__main__"}
    await asyncio.to_thread(exec, PROGRAM, names)
    with names["client"]:
        yield names


async def test_threads_share_the_synchronous_client(
    capsys: pytest.CaptureFixture[str], program: dict[str, Any], url: str
) -> None:
    assert "'status': 'done'" in capsys.readouterr().out
    uploads = [FileStorage(io.BytesIO(PHOTO), "cat.jpg") for _ in range(2)]  # as Flask passes them
    views = [asyncio.to_thread(program["add_photo"], each, "ada") for each in uploads]
    for photo in await asyncio.gather(*views):
        assert photo["status"] == "done"
        assert photo["urls"]["one"].startswith(f"{url}/photos/{photo['id']}/one")
    await asyncio.to_thread(exec, ITERATING, program)
    assert capsys.readouterr().out == "3\n"


async def test_call_requests_other_endpoints(program: dict[str, Any]) -> None:
    await asyncio.to_thread(exec, CALLS, program)
    assert program["batches"]["items"] == []
    assert (program["job"]["state"], program["job"]["total"]) == ("running", 1)
