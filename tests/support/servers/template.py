"""Fork processes of the service from one process that has imported it.

Imports and models take most of the CPU time of a start. Run as a script, this module is the
template: it reads requests from the socket on its standard input and reports how each fork has
ended.

A fork has a socket to the template as well, for its sandbox and its text model.

Processes that use SigLIP are forks of a second template, which is a fork of the first. So the large
models are loaded once, and take no address space from other processes.
"""

import asyncio
import atexit
import ctypes
import gc
import json
import os
import select
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Mapping, Sequence
from datetime import timedelta
from importlib import import_module
from pathlib import Path
from unittest.mock import patch

from photo_pipeline.pipeline.worker.sandbox.process import CHILD_ENVIRONMENT
from support.paths import ROOT

REQUEST_BYTES = 1024 * 1024
COMMAND = "photo_pipeline.cli"
CHILD = "photo_pipeline.pipeline.worker.sandbox.child"
TEXT_MODEL = "photo_pipeline.search.text_model_child"
SIGLIP_TEMPLATE = "siglip"
"""Requested in place of a module."""
RESTORE_WATCH = "TEST_RESTORE_WATCH_S"
"""A variable that replaces the time for which a forked restore watches the storage."""
MIN_FILE_AGE = "TEST_MIN_FILE_AGE_S"
"""A variable that replaces the age below which a forked command ignores a stored file."""
PR_SET_PDEATHSIG = 1  # prctl(2)
SYS_PIDFD_OPEN = 434  # the same on x86-64 and ARM
MODULES = (
    COMMAND,
    CHILD,
    TEXT_MODEL,
    "photo_pipeline.runtime.log",
    f"{COMMAND}.commands",
    f"{COMMAND}.process_setup",
    "uvloop",
    *(f"photo_pipeline.roles.{name}" for name in ("api", "consumers", "reconcile", "subscribers")),
    "photo_pipeline.pipeline.worker.sandbox.executor",
    "photo_pipeline.backup.run",
    "photo_pipeline.backup.recovery.run",
    "photo_pipeline.backup.verify.run",
    "photo_pipeline.site.check.run",
    "photo_pipeline.backup.restore",
    "photo_pipeline.cli.remote.dead_letters.commands",
    "photo_pipeline.cli.submit.command",
)


class ForkedProcess:
    """A fork of the template, with the part of asyncio's ``Process`` that is used."""

    stdin: asyncio.StreamWriter | None = None
    stdout: asyncio.StreamReader | None = None

    def __init__(self, pid: int) -> None:
        self.pid = pid
        self._ended: asyncio.Future[int] = asyncio.get_running_loop().create_future()

    @property
    def returncode(self) -> int | None:
        return self._ended.result() if self._ended.done() else None

    def send_signal(self, number: int) -> None:
        if not self._ended.done():
            os.kill(self.pid, number)

    def kill(self) -> None:
        self.send_signal(signal.SIGKILL)

    async def wait(self) -> int:
        return await asyncio.shield(self._ended)

    def end(self, status: int) -> None:
        self._ended.set_result(status)


class Forks:
    """The forks that this process has requested through *channel* from *template*."""

    def __init__(
        self, channel: socket.socket, template: subprocess.Popen[bytes] | None = None
    ) -> None:
        self._channel = channel
        self._template = template
        self._running: dict[int, ForkedProcess] = {}
        self._loop = asyncio.get_running_loop()
        self._loop.add_reader(channel, self._on_message)
        # None means that the template has ended.
        self._started: asyncio.Queue[ForkedProcess | None] = asyncio.Queue()
        self._one_at_a_time = asyncio.Lock()

    async def start(
        self,
        module: str,
        arguments: Sequence[str],
        environment: Mapping[str, str],
        files: Sequence[int],
        folder: Path | None = None,
    ) -> ForkedProcess:
        """Run ``main`` of *module*; *files* are its standard input, output and error."""
        working_folder = str((folder or Path()).absolute())
        request = json.dumps([module, arguments, dict(environment), working_folder]).encode()
        async with self._one_at_a_time:
            socket.send_fds(self._channel, [request], files)
            process = await self._started.get()
        if process is None:
            raise ConnectionError("the template has ended; its error is in the captured output")
        return process

    def close(self) -> None:
        """End the template, which kills its forks, and wait for it."""
        self._loop.remove_reader(self._channel)
        self._channel.close()
        if self._template:  # the first template waits for the second
            self._template.wait()

    def _on_message(self) -> None:
        try:
            message = self._channel.recv(REQUEST_BYTES)
        except ConnectionError:
            message = b""
        if not message:
            self._loop.remove_reader(self._channel)
            self._started.put_nowait(None)
            while self._running:  # the kernel kills the forks of an ended template
                self._running.popitem()[1].end(-signal.SIGKILL)
            return
        pid, status = json.loads(message)
        if status is None:
            self._running[pid] = ForkedProcess(pid)
            self._started.put_nowait(self._running[pid])
        else:
            self._running.pop(pid).end(status)


_forks: dict[asyncio.AbstractEventLoop, Forks] = {}
_siglip_forks: dict[asyncio.AbstractEventLoop, asyncio.Task[Forks]] = {}


async def fork_command(
    arguments: Sequence[str],
    environment: Mapping[str, str],
    output: int,
    errors: int,
    *,
    folder: Path | None = None,
) -> ForkedProcess:
    """Run ``photo-pipeline`` with *arguments* in a fork; the template starts with the first one.

    *output* and *errors* are descriptors, and *folder* is the working folder.
    """
    loop = asyncio.get_running_loop()
    if loop not in _forks:
        _forks[loop] = _start_template()
    forks = _forks[loop]
    if environment.get("PHOTO_UNDERSTANDING") in {"tags", "search"}:
        if loop not in _siglip_forks:
            _siglip_forks[loop] = loop.create_task(_start_siglip_template(forks))
        forks = await asyncio.shield(_siglip_forks[loop])
    with Path(os.devnull).open("rb") as nothing:
        files = (nothing.fileno(), output, errors)
        return await forks.start(COMMAND, arguments, environment, files, folder)


def end_templates() -> None:
    """End the templates that ``fork_command`` has started."""
    while _siglip_forks:
        _siglip_forks.popitem()[1].result().close()
    while _forks:
        _forks.popitem()[1].close()


def _start_template() -> Forks:
    channel, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    folders = (ROOT / "src", ROOT / "tests")
    template = subprocess.Popen(
        [sys.executable, __file__],
        stdin=theirs,
        # Libraries read CHILD_ENVIRONMENT at the start of a process, which is too late in a fork.
        env=os.environ | CHILD_ENVIRONMENT | {"PYTHONPATH": os.pathsep.join(map(str, folders))},
    )
    theirs.close()
    return Forks(channel, template)


async def _start_siglip_template(first: Forks) -> Forks:
    channel, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
    with theirs:
        await first.start(SIGLIP_TEMPLATE, (), {}, (theirs.fileno(), 1, 2))
    return Forks(channel)


class Template:
    """The process that forks for each request, and ends with the test process.

    Each connection to *listener* is a further channel for requests.
    """

    def __init__(self, channel: socket.socket, listener: socket.socket | None = None) -> None:
        self._first = channel
        self._listeners = [listener] if listener else []
        self._running: dict[socket.socket, dict[int, int]] = {channel: {}}
        """The forks of each channel: pid by descriptor."""

    def wait(self) -> str:
        """Return in each fork, with the module that it should run."""
        while True:
            forks = {fork: channel for channel, forks in self._running.items() for fork in forks}
            for ready in select.select([*self._running, *forks, *self._listeners], [], [])[0]:
                if ready in forks:
                    self._report(forks[ready], ready)
                elif ready in self._listeners:
                    channel, _ = ready.accept()
                    self._running[channel] = {}
                elif ready in self._running and (module := self._serve(ready)):
                    return module

    def _report(self, channel: socket.socket, fork: int) -> None:
        if channel in self._running:  # otherwise it has just ended
            pid = self._running[channel].pop(fork)
            os.close(fork)
            status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
            send(channel, [pid, status])

    def _serve(self, channel: socket.socket) -> str | None:
        try:
            request, files, _, _ = socket.recv_fds(channel, REQUEST_BYTES, 3)
        except ConnectionError:
            request = b""
        if not request:
            self._end(channel)
            return None
        own, theirs = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        if (pid := os.fork()) == 0:
            own.close()
            for listener in self._listeners:
                listener.close()
            for other, forks in self._running.items():
                other.close()
                for fork in forks:
                    os.close(fork)
            return become(request, files, theirs)
        theirs.close()
        for file in files:
            os.close(file)
        self._running[channel][open_process(pid)] = pid
        self._running[own] = {}
        send(channel, [pid, None])
        return None

    def _end(self, channel: socket.socket) -> None:
        """End the forks of a process that has ended, as the kernel ends those of a sandbox."""
        channel.close()
        for fork, pid in self._running.pop(channel).items():
            os.kill(pid, signal.SIGKILL)
            os.waitpid(pid, 0)
            os.close(fork)
        if channel is self._first:
            raise SystemExit


def open_process(pid: int) -> int:
    """Do what ``os.pidfd_open`` does, which the Python of conda-forge lacks."""
    descriptor = ctypes.CDLL(None, use_errno=True).syscall(SYS_PIDFD_OPEN, pid, 0)
    if descriptor < 0:
        raise OSError(ctypes.get_errno(), "pidfd_open has failed")
    return descriptor


def send(channel: socket.socket, message: Sequence[int | None]) -> None:
    try:
        channel.send(json.dumps(message).encode())
    except ConnectionError:
        return  # the process that asked has ended: its channel is readable


def become(request: bytes, files: Sequence[int], channel: socket.socket) -> str:
    """Replace what the fork has from the template by what was requested; return the module."""
    for standard, file in enumerate(files):
        os.dup2(file, standard)
        os.close(file)
    module, sys.argv[1:], environment, folder = json.loads(request)
    ctypes.CDLL(None).prctl(PR_SET_PDEATHSIG, signal.SIGKILL)  # the second template is killed
    if module != SIGLIP_TEMPLATE:
        os.environ.clear()
        os.environ.update(environment)
        os.chdir(folder)
        tempfile.tempdir = None  # read TMPDIR again
    if module == COMMAND:
        fork_children(channel)
        replace_delays(environment)
    else:
        channel.close()
    return module


def replace_delays(environment: Mapping[str, str]) -> None:
    """Apply RESTORE_WATCH and MIN_FILE_AGE. A patch fails if its constant has moved."""
    from photo_pipeline.backup import running_site  # noqa: PLC0415  # only the template needs it
    from photo_pipeline.storage import inventory  # noqa: PLC0415

    if RESTORE_WATCH in environment:
        patch.object(running_site, "WATCH_S", float(environment[RESTORE_WATCH])).start()
    if MIN_FILE_AGE in environment:
        min_age = timedelta(seconds=float(environment[MIN_FILE_AGE]))
        patch.object(inventory, "MIN_AGE", min_age).start()


def fork_children(channel: socket.socket) -> None:
    """Let this process fork its sandbox and its text model, instead of starting them."""
    start, forks = asyncio.create_subprocess_exec, []

    async def start_or_fork(program, *arguments, **options):
        is_text_model = arguments[:3] == ("-P", "-m", TEXT_MODEL)
        if arguments[:2] != ("-m", CHILD) and not is_text_model:
            return await start(program, *arguments, **options)
        if not forks:
            forks.append(Forks(channel))
        if is_text_model:
            return await fork_text_model(forks[0], arguments[3:])
        return await forks[0].start(CHILD, arguments[2:], options["env"], (options["stdin"], 1, 2))

    asyncio.create_subprocess_exec = start_or_fork


async def fork_text_model(forks: Forks, arguments: Sequence[str]) -> ForkedProcess:
    own, theirs = socket.socketpair()
    with theirs:
        files = (theirs.fileno(), theirs.fileno(), 2)
        process = await forks.start(TEXT_MODEL, arguments, os.environ, files)
    process.stdout, process.stdin = await asyncio.open_connection(sock=own)
    return process


class QuickExit:
    """Once *status* is a number, the process exits without freeing its modules.

    Freeing them takes longer than most commands do. Python still waits for threads, and runs the
    exit handlers that were registered later, so create this before the imports.
    """

    def __init__(self) -> None:
        self.status: object = None
        atexit.register(self._exit)

    def _exit(self) -> None:
        if isinstance(self.status, int):
            sys.stdout.flush()
            sys.stderr.flush()
            os._exit(self.status)


def serve_forks(listener: socket.socket | None = None) -> str:
    """Serve the socket on standard input; return in each fork, with the module to run."""
    gc.collect()
    gc.freeze()  # so that a collection in a fork copies no pages
    return Template(socket.socket(fileno=os.dup(0)), listener).wait()


def main() -> int:
    quick_exit = QuickExit()
    from support.servers import warming  # noqa: PLC0415  # only the template needs its imports

    for name in MODULES:
        import_module(name)
    warming.import_stages_and_subscribers()
    _models = warming.warm_up()
    if (module := serve_forks()) == SIGLIP_TEMPLATE:
        _models += warming.load_siglip()
        module = serve_forks()
    warming.forget_models_unless_usual(sys.argv[1:], is_text_model=module == TEXT_MODEL)
    status = sys.modules[module].main()
    if module == COMMAND:
        quick_exit.status = status
    return status


if __name__ == "__main__":
    raise SystemExit(main())
