"""Several API processes on one port: PHOTO_API_PROCESSES."""

import asyncio
import json
import os
import signal
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack
from pathlib import Path
from typing import Any

import aiohttp
import psutil
import pytest
from prometheus_client.parser import text_string_to_metric_families

from photo_pipeline.embedded.ports import is_free
from photo_pipeline.roles import api_processes, run_roles
from photo_pipeline.runtime.settings import read_settings
from support.paths import SAMPLES
from support.servers.ports import own_ports
from support.servers.processes import Fleet, RoleProcess, Space
from support.waiting import until

TWO = {"PHOTO_API_PROCESSES": "2"}
CONNECTIONS = 40  # so many that each process gets some


def _logged(role: RoleProcess, event: str) -> list[dict[str, Any]]:
    lines = role.log.read_text().split("\n")[:-1]
    return [entry for entry in map(json.loads, lines) if entry["event"] == event]


def _child(role: RoleProcess) -> int:
    return int(_logged(role, "api.process_ready")[-1]["pid"])


def _is_running(pid: int) -> bool:
    try:
        return ") Z " not in Path(f"/proc/{pid}/stat").read_text()
    except FileNotFoundError, ProcessLookupError:
        return False


async def _requests_by_process(url: str, route: str) -> dict[str, float]:
    query = {"name[]": "photo_http_requests_total"}
    async with aiohttp.request("GET", f"{url}/metrics", params=query) as response:
        (family,) = text_string_to_metric_families(await response.text())
    return {s.labels["process"]: s.value for s in family.samples if s.labels["route"] == route}


async def _connect(url: str, stack: AsyncExitStack, number: int) -> aiohttp.ClientSession:
    """Return a session with a connection of its own, whose first request has *number* as id."""
    session = await stack.enter_async_context(aiohttp.ClientSession(url))
    async with session.get("/presets", headers={"X-Request-ID": str(number)}) as response:
        assert await response.json()
    return session


async def test_processes_share_the_port_and_stop_together(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    url_file = tmp_path / "mongo-url"
    url_file.write_text(space.environment["PHOTO_MONGO_URL"])
    from_file = {"PHOTO_MONGO_URL": "", "PHOTO_MONGO_URL_FILE": str(url_file)}
    parent = await fleet.start("api,monitor", environment=TWO | from_file)
    (port,) = {entry["port"] for entry in _logged(parent, "api.listening")}  # chosen by the system
    url, killed = f"http://127.0.0.1:{port}", _child(parent)

    os.kill(killed, signal.SIGKILL)

    async def is_replaced() -> bool:
        if _logged(parent, "api.process_ended"):
            async with aiohttp.request("GET", f"{url}/healthz") as response:
                assert response.status == 200
        return _child(parent) != killed

    await until(is_replaced)
    child = _child(parent)
    second = await fleet.start("api", environment=TWO | {"PHOTO_HTTP_PORT": str(port)}, ready=False)
    assert await second.process.wait() == 1
    assert f"port {port} is in use" in second.log.read_text()

    async with AsyncExitStack() as stack:
        sessions = await asyncio.gather(*(_connect(url, stack, n) for n in range(CONNECTIONS)))
        for each in (url, parent.url):
            counts = await _requests_by_process(each, "/presets")
            assert (counts.keys(), sum(counts.values())) == ({"0", "1"}, CONNECTIONS)
        requests = (e for e in _logged(parent, "http.request") if e["path"] == "/presets")
        to_child = next(sessions[int(e["request_id"])] for e in requests if "process" in e)
        async with to_child.get("/metrics") as response:
            assert 'process_resident_memory_bytes{process="0"}' in await response.text()

        def is_closed() -> bool:
            return is_free(port)

        async def slow_photo() -> AsyncIterator[bytes]:
            data = (SAMPLES / "cat-small.jpg").read_bytes()
            yield data[:1000]
            parent.process.send_signal(signal.SIGTERM)
            await until(is_closed)
            yield data[1000:]

        form = aiohttp.FormData()
        form.add_field("file", slow_photo(), filename="cat.jpg")
        async with to_child.post("/upload/", data=form, expect100=True) as response:
            assert response.status == 202
    assert await asyncio.wait_for(parent.process.wait(), 60) == 0
    assert not _is_running(child)
    assert len(_logged(parent, "api.process_ended")) == 1
    assert [e.get("process") for e in _logged(parent, "http.request") if e["status"] == 202] == [1]


async def test_a_hung_child_is_replaced(space: Space, monkeypatch: pytest.MonkeyPatch) -> None:
    port, stop = next(own_ports()), asyncio.Event()
    settings = read_settings({**space.environment, **TWO, "PHOTO_HTTP_PORT": str(port)})
    ping, responding = api_processes._ping, asyncio.Queue[int]()

    async def recording_ping(child: asyncio.subprocess.Process) -> bool:
        if has_responded := await ping(child):
            responding.put_nowait(child.pid)
        return has_responded

    monkeypatch.setattr(api_processes, "_ping", recording_ping)
    running = asyncio.create_task(run_roles(["api"], settings, stop))
    try:
        hung = psutil.Process(await asyncio.wait_for(responding.get(), 120))
        hung.suspend()

        def has_ended() -> bool:
            return not _is_running(hung.pid)

        with monkeypatch.context() as patch:  # the healthy replacement gets the usual patience
            patch.setattr(api_processes, "PING_INTERVAL_S", 0.01)
            await until(has_ended)
        async with asyncio.timeout(120):
            while await responding.get() == hung.pid:
                pass
            for _ in range(CONNECTIONS):
                async with aiohttp.request("GET", f"http://127.0.0.1:{port}/healthz") as response:
                    assert response.status == 200
    finally:
        stop.set()
        await running


@pytest.mark.long
async def test_a_suspended_parent_keeps_its_healthy_child(fleet: Fleet) -> None:
    parent = await fleet.start_api(environment=TWO)
    child = _child(parent)
    patience_s = api_processes.PING_INTERVAL_S * api_processes.MAX_SILENT_INTERVALS
    # As when a machine sleeps during a ping, and the parent wakes up first.
    for pid, number, then_wait_s in (
        (child, signal.SIGSTOP, 3),
        (parent.process.pid, signal.SIGSTOP, patience_s + 1),
        (parent.process.pid, signal.SIGCONT, 3),
        (child, signal.SIGCONT, patience_s + 1),
    ):
        os.kill(pid, number)
        await asyncio.sleep(then_wait_s)
    assert _is_running(child)
    assert not _logged(parent, "api.process_hung")


async def test_children_end_when_the_parent_is_killed(fleet: Fleet) -> None:
    parent = await fleet.start_api(environment=TWO)
    child = _child(parent)
    parent.kill()

    def has_ended() -> bool:
        return not _is_running(child)

    await until(has_ended)


async def test_a_child_that_cannot_start_fails_the_parent(
    space: Space, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sys.executable", "/bin/false")
    port = next(own_ports())
    settings = read_settings({**space.environment, **TWO, "PHOTO_HTTP_PORT": str(port)})
    with pytest.raises(OSError, match="API process 1 ended with exit status 1"):
        await run_roles(["api"], settings, asyncio.Event())
    assert is_free(port)
