"""Test that embedded servers keep their data, are closed to others and leave no process behind."""

import asyncio
import json
import os
import re
import shutil
import socket
import stat
import sys
import sysconfig
import tempfile
from asyncio.subprocess import DEVNULL, PIPE, Process
from collections.abc import AsyncIterator, Iterator, Mapping, Sequence
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Protocol

import aio_pika
import psutil
import pytest
from aio_pika.exceptions import AMQPError
from motor.motor_asyncio import AsyncIOMotorClient
from pymongo.errors import OperationFailure

import photo_pipeline
from photo_pipeline.embedded import mongod, ports, process, rabbitmq, rabbitmq_node
from photo_pipeline.embedded.programs import choose_program
from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers
from photo_pipeline.errors import EmbeddedServerError
from support.waiting import DEADLINE_S, until

PYTHONPATH = f"{Path(photo_pipeline.__file__).parents[1]}:{sysconfig.get_path('purelib')}"
START_S = 90.0  # longer than the launcher lets a server stall, so that its error comes first
QUEUE = "kept"

# Runs the servers until standard input ends, and prints their pids and URLs.
HOLDER = """
import asyncio, json, pathlib, sys
from photo_pipeline.embedded.servers import embedded_servers

async def main():
    async with embedded_servers(pathlib.Path(sys.argv[1])) as servers:
        pids = servers.rabbitmq.pid, servers.mongod.pid
        print(json.dumps([pids, servers.amqp_url, servers.mongo_url]), flush=True)
        await asyncio.to_thread(sys.stdin.read)

asyncio.run(main())
"""


class Urls(Protocol):
    """The URLs of both servers."""

    @property
    def amqp_url(self) -> str: ...
    @property
    def mongo_url(self) -> str: ...


@dataclass(frozen=True, slots=True)
class Held:
    """Servers started by another process."""

    holder: Process
    pids: list[int]
    amqp_url: str
    mongo_url: str


@pytest.fixture(scope="module")
async def data(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Return a folder with a name that breaks careless shell scripts and Erlang."""
    return tmp_path_factory.mktemp("embedded") / "private dätä"


@pytest.fixture(scope="module")
async def running(data: Path) -> AsyncIterator[EmbeddedServers]:
    async with embedded_servers(data) as servers:
        yield servers


async def test_both_servers_serve(running: EmbeddedServers) -> None:
    await put(running, "served")
    assert await found(running) == ("served", "served")


async def test_everything_listens_on_loopback_only(running: EmbeddedServers) -> None:
    listening = [
        connection.laddr.ip
        for pid in (running.rabbitmq.pid, running.mongod.pid)
        for connection in psutil.Process(pid).net_connections("inet")
        if connection.status == psutil.CONN_LISTEN
    ]
    assert len(listening) == 3  # AMQP, Erlang distribution, MongoDB
    assert set(listening) == {"127.0.0.1"}


async def test_other_users_of_the_machine_can_read_nothing(
    running: EmbeddedServers, data: Path
) -> None:
    assert stat.S_IMODE(data.stat().st_mode) == 0o700
    (credentials,) = re.findall("//(.*)@", running.mongo_url)
    stranger = AsyncIOMotorClient(running.mongo_url.replace(f"{credentials}@", ""))
    with pytest.raises(OperationFailure, match="requires authentication"):
        await stranger.photo_pipeline.photos.count_documents({})
    with pytest.raises(OperationFailure, match="requires authentication"):
        await stranger.admin.command("createUser", "second", pwd="second", roles=["root"])  # noqa: S106
    stranger.close()


async def test_rabbitmqctl_responds_and_leaves_no_epmd(
    running: EmbeddedServers, data: Path
) -> None:
    before = at_work_in(data)
    assert "photo_pipeline" in await running.rabbitmq.rabbitmqctl("list_users")
    with pytest.raises(EmbeddedServerError, match=r"rabbitmqctl --quiet nonsense: .*nonsense"):
        await running.rabbitmq.rabbitmqctl("nonsense")
    assert at_work_in(data) == before


async def test_servers_restart_in_place_with_their_data(running: EmbeddedServers) -> None:
    await put(running, "before")
    # The clean stop comes first: it persists the new queue, which a kill soon after its
    # declaration would lose.
    await running.rabbitmq.stop()
    await running.mongod.stop()
    with pytest.raises(EmbeddedServerError, match="not running"):
        _ = running.rabbitmq.pid
    await asyncio.gather(running.rabbitmq.start(), running.mongod.start())
    assert await found(running) == ("before", "before")

    await put(running, "after")
    killed = [psutil.Process(running.rabbitmq.pid), psutil.Process(running.mongod.pid)]
    await asyncio.gather(running.rabbitmq.kill(), running.mongod.kill())
    assert not any(server.is_running() for server in killed)
    await asyncio.gather(running.rabbitmq.start(), running.mongod.start())
    assert await found(running) == ("after", "after")


async def test_a_suspended_server_stops_without_being_killed(
    running: EmbeddedServers, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process, "STOP_TIMEOUT_S", 3600)
    psutil.Process(running.mongod.pid).suspend()
    async with asyncio.timeout(DEADLINE_S):
        await running.mongod.stop()
    await running.mongod.start()


async def test_a_folder_in_use_is_refused(running: EmbeddedServers, data: Path) -> None:
    del running
    with pytest.raises(EmbeddedServerError, match=f"in use by process {os.getpid()}") as caught:
        async with embedded_servers(data):
            pytest.fail("two launchers on one folder")
    assert "\n" not in str(caught.value)


async def test_two_pairs_of_servers_are_independent(
    running: EmbeddedServers, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    await put(running, "first")
    monkeypatch.chdir(tmp_path)

    async def use_and_fail() -> None:
        # The path is relative, while the servers work in folders of their own.
        async with embedded_servers(Path("second")) as second:
            await put(second, "second")
            assert await found(running) == ("first", "first")
            assert await found(second) == ("second", "second")
            raise ZeroDivisionError

    with pytest.raises(ZeroDivisionError):
        await use_and_fail()
    assert at_work_in(tmp_path) == set()
    await put(running, "still there")
    assert await found(running) == ("still there", "still there")


@pytest.mark.parametrize("broken", ["mongod", "rabbitmq"])
async def test_a_failed_start_leaves_nothing_running(
    broken: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    data, fakes = tmp_path / "data", tmp_path / "fakes"
    if broken == "mongod":
        # Ends while RabbitMQ boots.
        script(
            fakes / "mongod",
            '[ "$1" != --version ] || exit',
            "until [ -s ../rabbitmq/server.pid ]; do sleep 0.05; done",
        )
        monkeypatch.setenv("PATH", f"{fakes}:{os.environ['PATH']}")
    else:
        # Ends after mongod has served, which is when its first start is finished.
        script(
            fakes / "rabbitmq-server",
            "until [ -s ../mongod/server.pid ]; do sleep 0.05; done",
            "while [ -e ../mongod/first-start-unfinished ]; do sleep 0.05; done",
        )
        script(fakes / "rabbitmq-env")
        monkeypatch.setattr(rabbitmq, "PACKAGE_FOLDER", fakes)
    with pytest.raises(
        EmbeddedServerError, match=r"(?s)exited during startup with status 3, .*no luck today"
    ):
        async with asyncio.timeout(START_S), embedded_servers(data):
            pytest.fail("served without a server")
    assert (data / "rabbitmq/output.txt").exists()
    assert (data / "mongod/output.txt").exists()
    assert at_work_in(data) == set()


async def test_a_cancelled_start_leaves_nothing_running(tmp_path: Path) -> None:
    async def run() -> None:
        async with embedded_servers(tmp_path):
            pytest.fail("a start that takes no time")

    def both_run() -> bool:
        names = {name for _, name in at_work_in(tmp_path)}
        return {"beam.smp", "mongod"} <= names

    start = asyncio.create_task(run())
    await until(both_run, within_s=START_S, interval_s=0)
    start.cancel()
    with pytest.raises(asyncio.CancelledError):
        await start

    def none_runs() -> bool:
        return not at_work_in(tmp_path)

    await until(none_runs)  # Erlang's helper processes exit a moment later


@pytest.mark.parametrize(("machine", "pinned"), [("x86_64", True), ("aarch64", False)])
async def test_each_platform_gets_an_existing_build(
    machine: str, pinned: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def install(_program: str, _package: str, build: str) -> Path:
        return Path(build)

    monkeypatch.setattr(mongod, "install_program", install)
    monkeypatch.setattr("shutil.which", lambda _: None)
    monkeypatch.setattr("platform.machine", lambda: machine)
    assert ("sha256" in str(await choose_program(mongod.MONGOD))) is pinned


async def test_a_taken_port_is_replaced(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    with socket.create_server(("127.0.0.1", 0)) as winner:
        taken = winner.getsockname()[1]
        draws = iter([[taken], ports.free_ports(1)])
        monkeypatch.setattr(ports, "free_ports", lambda *_: next(draws))
        binary = await choose_program(mongod.MONGOD)
        assert binary is not None
        server = await mongod.start_mongod(binary, tmp_path)
        assert str(taken) not in server.url
        await server.stop()
    assert at_work_in(tmp_path) == set()


async def test_a_server_without_progress_is_killed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process, "PROGRESS_INTERVAL_S", 0.125)
    monkeypatch.setattr(process, "MAX_STALLED_S", 0.5)
    script(tmp_path / "mongod", "exec sleep 1000")
    with pytest.raises(EmbeddedServerError, match=r"no progress for 0.5 s, see .*mongod\.log"):
        await mongod.start_mongod(tmp_path / "mongod", tmp_path / "data")
    assert at_work_in(tmp_path) == set()


async def test_a_server_gets_more_time_while_its_log_grows(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(process, "PROGRESS_INTERVAL_S", 0.125)
    monkeypatch.setattr(process, "MAX_STALLED_S", 0.5)
    monkeypatch.setattr(process, "MAX_START_S", 1)
    script(tmp_path / "mongod", "exec sleep 1000")
    start = asyncio.create_task(mongod.start_mongod(tmp_path / "mongod", tmp_path))
    # The test writes the log itself, because a busy machine might not run the script in time.
    with (tmp_path / "mongod.log").open("ab", buffering=0) as log:
        while not start.done():
            log.write(b"recovering\n")
            await asyncio.sleep(0.02)
    with pytest.raises(EmbeddedServerError, match=r"(?s)did not start within 1 s.*recovering"):
        await start
    assert "mongod is still starting after 0.75 s\n" in capsys.readouterr().err
    assert at_work_in(tmp_path) == set()


async def test_a_server_that_spins_gets_more_time_but_is_killed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(process, "PROGRESS_INTERVAL_S", 0.5)
    monkeypatch.setattr(process, "MIN_PROGRESS_CPU_S", 0.01)
    monkeypatch.setattr(process, "MAX_STALLED_S", 4)
    monkeypatch.setattr(process, "MAX_START_S", 6)
    script(tmp_path / "mongod", "(while :; do :; done)")  # in a child of the server
    with pytest.raises(EmbeddedServerError, match="did not start within 6 s"):
        await mongod.start_mongod(tmp_path / "mongod", tmp_path / "data")
    await until(lambda: nothing_in(tmp_path))


async def test_missing_servers_are_named_in_one_line(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))
    monkeypatch.delenv("RABBITMQ_HOME", raising=False)
    monkeypatch.setattr(rabbitmq, "PACKAGE_FOLDER", tmp_path)
    monkeypatch.setattr(rabbitmq, "OTHER_FOLDERS", ())
    monkeypatch.setitem(sys.modules, "rattler", None)
    with pytest.raises(EmbeddedServerError) as caught:
        async with embedded_servers(tmp_path / "data"):
            pytest.fail("nothing to run")
    output = str(caught.value)
    assert "rabbitmq-server and mongod" in output
    assert "pip install '.[embedded]' in the clone" in output
    assert "compose" in output
    assert "\n" not in output


async def test_the_error_of_a_binary_that_cannot_run_names_its_libraries(tmp_path: Path) -> None:
    script(tmp_path / "mongod", "echo 'libcurl.so.4: cannot open shared object file'; exit 127")
    with pytest.raises(EmbeddedServerError, match=r"(?s)needs .*libcurl4.*libcurl\.so\.4"):
        await mongod.start_mongod(tmp_path / "mongod", tmp_path / "data")


async def test_an_illegal_instruction_names_the_processor(tmp_path: Path) -> None:
    script(tmp_path / "mongod", "ulimit -c 0; kill -ILL $$")
    with pytest.raises(EmbeddedServerError, match=r"illegal instruction.*AVX.*ARMv8\.2-A"):
        await mongod.start_mongod(tmp_path / "mongod", tmp_path / "data")


async def test_an_unusable_folder_is_reported(tmp_path: Path) -> None:
    script(tmp_path / "file")
    with pytest.raises(EmbeddedServerError, match="cannot use the data folder"):
        async with embedded_servers(tmp_path / "file"):
            pytest.fail("a file is no folder")


async def test_a_wrapper_on_the_path_is_ignored(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    script(tmp_path / "wrapper/rabbitmq-server")
    script(tmp_path / "home/sbin/rabbitmq-server")
    script(tmp_path / "home/sbin/rabbitmq-env")
    monkeypatch.setattr(rabbitmq, "PACKAGE_FOLDER", tmp_path / "nothing")
    monkeypatch.setattr(rabbitmq, "OTHER_FOLDERS", ())
    monkeypatch.setenv("PATH", str(tmp_path / "wrapper"))
    monkeypatch.delenv("RABBITMQ_HOME", raising=False)
    assert rabbitmq.find_rabbitmq() is None
    monkeypatch.setenv("RABBITMQ_HOME", str(tmp_path / "home"))
    assert rabbitmq.find_rabbitmq() == tmp_path / "home/sbin"


async def test_servers_of_a_normal_user_die_with_their_parent(open_folder: Path) -> None:
    """They need no privileges, not even to be installed, and die even if the parent is killed."""
    uid, folder = open_folder.stat().st_uid, open_folder / "data"
    path = "/usr/sbin:/usr/bin:/sbin:/bin"
    environment = {"XDG_CACHE_HOME": str(open_folder / "cache"), "PATH": path}
    async with held(folder, command=await python_of(uid), environment=environment) as servers:
        assert {psutil.Process(pid).uids().effective for pid in servers.pids} == {uid}
        # In sessions of their own: ^C in the terminal of the parent does not reach them.
        assert [os.getsid(pid) for pid in servers.pids] == servers.pids
        servers.holder.kill()
        await servers.holder.wait()
        await until(lambda: nothing_in(folder))
    assert {path.name for path in folder.iterdir()} == {".lock", "mongod", "rabbitmq"}
    # Closed to other users: they hold the password and all data.
    assert stat.S_IMODE((folder / "rabbitmq").stat().st_mode) == 0o700
    assert stat.S_IMODE((folder / "mongod").stat().st_mode) == 0o700


async def test_the_next_run_finds_the_data_and_ends_orphaned_servers(
    tmp_path: Path,
) -> None:
    # Without setpriv on PATH nothing ties the servers to their parent.
    async with held(tmp_path, environment={"PATH": str(tmp_path)}) as last:
        await put(last, "last")
        last.holder.kill()
        await last.holder.wait()
        assert all(psutil.pid_exists(pid) for pid in last.pids)
        async with embedded_servers(tmp_path) as servers:
            assert not any(psutil.pid_exists(pid) for pid in last.pids)
            assert servers.amqp_url != last.amqp_url
            assert await found(servers) == ("last", "last")
    assert at_work_in(tmp_path) == set()


@pytest.mark.parametrize("by_earlier_release", [False, pytest.param(True, marks=pytest.mark.long)])
async def test_a_moved_folder_opens_with_its_data_under_any_name(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, by_earlier_release: bool
) -> None:
    first, moved = tmp_path / "first place", tmp_path / "李" / "Anna's Übersicht"
    with monkeypatch.context() as patch:
        if by_earlier_release:  # which gave RabbitMQ the real path
            patch.setattr(rabbitmq_node, "PLAIN_DATABASE", first / "rabbitmq/mnesia")
        async with embedded_servers(first) as servers:
            await put(servers, "moved")
    moved.parent.mkdir()
    first.rename(moved)
    log = moved / "rabbitmq/log/rabbitmq.log"
    log.unlink()
    async with embedded_servers(moved) as servers:
        assert await found(servers) == ("moved", "moved")
    assert "badarg" not in log.read_text()  # how Erlang fails on a path beyond Latin-1


@pytest.mark.long
async def test_a_folder_keeps_its_servers_when_the_system_gets_others(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    data = tmp_path / "data"
    system = tmp_path / "system/sbin"
    monkeypatch.setenv("PATH", str(system))
    monkeypatch.delenv("RABBITMQ_HOME", raising=False)
    monkeypatch.setattr(rabbitmq, "PACKAGE_FOLDER", system)
    monkeypatch.setattr(rabbitmq, "OTHER_FOLDERS", ())
    async with embedded_servers(data) as servers:
        await put(servers, "kept")
    assert (data / "rabbitmq/series").read_text() == "4.2\n"
    assert (data / "mongod/series").read_text() == "7.0\n"

    for record in data.glob("*/series"):  # earlier releases left only the logs
        record.unlink()
    script(system / "mongod", "echo db version v8.3.7; exit")
    script(system / "rabbitmq-server")
    script(system / "rabbitmq-env")
    async with embedded_servers(data) as servers:
        assert await found(servers) == ("kept", "kept")


async def test_other_processes_find_the_servers(tmp_path: Path) -> None:
    environment = {**os.environ, "PYTHONPATH": PYTHONPATH, "PHOTO_EMBEDDED_PORT": "23000"}
    data = tmp_path / "private data"
    command = (sys.executable, "-m", "photo_pipeline")
    running = await asyncio.create_subprocess_exec(
        *(*command, "--role", "monitor", "--embedded", "--data", str(data)),
        env=environment,
        stdout=PIPE,
        stderr=DEVNULL,
    )
    try:
        assert running.stdout is not None
        assert await asyncio.wait_for(running.stdout.readline(), START_S) == b"ready\n"
        file = data / "servers.env"
        assert len(re.findall(r"127\.0\.0\.1:230[01]\d/", file.read_text())) == 2
        assert stat.S_IMODE(file.stat().st_mode) == 0o600
        verify = await asyncio.create_subprocess_exec(
            *("sh", "-c", '. "$0"; exec "$@"', str(file), *command, "verify", "--quick"),
            env=environment,
            stdout=PIPE,
            stderr=PIPE,
        )
        _, output = await asyncio.wait_for(verify.communicate(), START_S)
        assert (verify.returncode, output) == (
            2,
            b"nothing was checked: there are no finished photos\n",
        )
    finally:
        running.terminate()
        assert await asyncio.wait_for(running.wait(), START_S) == 0
    assert not file.exists()


async def test_process_exits_with_its_server(tmp_path: Path) -> None:
    running = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "photo_pipeline"),
        *("--role", "monitor", "--embedded", "--data", str(tmp_path)),
        env={**os.environ, "PYTHONPATH": PYTHONPATH},
        stdout=PIPE,
        stderr=PIPE,
    )
    try:
        assert running.stdout is not None
        assert await asyncio.wait_for(running.stdout.readline(), START_S) == b"ready\n"
        broker = psutil.Process(int((tmp_path / "rabbitmq/server.pid").read_text()))
        psutil.Process(int((tmp_path / "mongod/server.pid").read_text())).kill()
        _, errors = await asyncio.wait_for(running.communicate(), START_S)
    finally:
        with suppress(ProcessLookupError):
            running.kill()
    assert running.returncode == 1
    assert f"was killed by signal 9, see {tmp_path}/mongod/" in errors.decode()
    assert not broker.is_running()


# -- helpers -------------------------------------------------------------------------------


async def put(servers: Urls, text: str) -> None:
    """Store *text* as a persistent message in a quorum queue and as a document."""
    async with await aio_pika.connect(servers.amqp_url, timeout=DEADLINE_S) as connection:
        channel = await connection.channel()
        await channel.declare_queue(
            QUEUE, durable=True, arguments={"x-queue-type": "quorum"}, timeout=DEADLINE_S
        )
        message = aio_pika.Message(text.encode(), delivery_mode=aio_pika.DeliveryMode.PERSISTENT)
        await channel.default_exchange.publish(message, routing_key=QUEUE, timeout=DEADLINE_S)
    client: AsyncIOMotorClient[Mapping[str, Any]] = AsyncIOMotorClient(
        servers.mongo_url, timeoutMS=DEADLINE_S * 1000
    )
    collection = client.get_default_database().get_collection("kept")
    await collection.replace_one({"_id": 1}, {"text": text}, upsert=True)
    await client.admin.command("fsync")  # a standalone server acknowledges before it is on disk
    client.close()


async def found(servers: Urls) -> tuple[str, str]:
    """Take the message and read the document."""

    # After a restart it takes a while until a queue has a leader.
    async def message() -> str | None:
        with suppress(AMQPError, TimeoutError, ConnectionError):
            async with await aio_pika.connect(servers.amqp_url, timeout=DEADLINE_S) as connection:
                channel = await connection.channel()
                queue = await channel.get_queue(QUEUE, ensure=False)
                if (got := await queue.get(timeout=2, fail=False)) is not None:
                    await got.ack()
                    return got.body.decode()
        return None

    client: AsyncIOMotorClient[Mapping[str, Any]] = AsyncIOMotorClient(
        servers.mongo_url, timeoutMS=DEADLINE_S * 1000
    )
    document = await client.get_default_database().get_collection("kept").find_one({"_id": 1})
    client.close()
    assert document is not None
    return await until(message) or "", document["text"]


def at_work_in(folder: Path) -> set[tuple[int, str]]:
    """Return pid and name of all processes with *folder* as working directory or in HOME.

    HOME finds daemons that have changed their directory, such as epmd.
    """
    return {
        (process.pid, process.info["name"])
        for process in psutil.process_iter(["name", "cwd", "environ", "status"])
        if process.info["status"] != psutil.STATUS_ZOMBIE
        and process.pid != os.getpid()
        and (
            Path(process.info["cwd"] or "/").is_relative_to(folder)
            or str(folder) in (process.info["environ"] or {}).get("HOME", "")
        )
    }


def nothing_in(folder: Path) -> bool:
    return not at_work_in(folder)


def script(path: Path, *lines: str) -> None:
    """Write a shell script with *lines* that fails at its end."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text("\n".join(["#!/bin/sh", *lines, "echo no luck today >&2", "exit 3", ""]))
    path.chmod(0o755)


@asynccontextmanager
async def held(
    data: Path,
    *,
    command: Sequence[str] = (sys.executable,),
    environment: Mapping[str, str] | None = None,
) -> AsyncIterator[Held]:
    """Run the servers in another process, and kill it afterwards."""
    holder = await asyncio.create_subprocess_exec(
        *(*command, "-c", HOLDER, str(data)),
        env={**os.environ, "PYTHONPATH": PYTHONPATH, **(environment or {})},
        stdin=PIPE,
        stdout=PIPE,
    )
    assert holder.stdout is not None
    try:
        line = await asyncio.wait_for(holder.stdout.readline(), START_S)
        yield Held(holder, *json.loads(line))
    finally:
        with suppress(ProcessLookupError):
            holder.kill()
        await holder.wait()


@pytest.fixture
def open_folder() -> Iterator[Path]:
    """Create a normal user's folder outside pytest's, which is closed to others."""
    folder = Path(tempfile.mkdtemp(prefix="embedded-"))
    if os.geteuid() == 0:
        shutil.chown(folder, "nobody")
    yield folder
    shutil.rmtree(folder)


async def python_of(uid: int) -> list[str]:
    """Return a command that runs Python as user *uid*; skip if it cannot read our source."""
    if uid == os.geteuid():
        return [sys.executable]
    become = ["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "--"]
    for interpreter in (sys.executable, "/usr/bin/python3"):
        check = await asyncio.create_subprocess_exec(
            *(*become, interpreter, "-c", "import photo_pipeline.embedded.servers"),
            env={**os.environ, "PYTHONPATH": PYTHONPATH},
            stderr=DEVNULL,
        )
        if await check.wait() == 0:
            return [*become, interpreter]
    pytest.skip("another user can read neither our interpreter nor our source")
