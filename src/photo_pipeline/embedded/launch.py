"""Describe how an embedded server is started, and spawn its process."""

import asyncio
import os
import re
import shutil
import signal
import subprocess
from collections.abc import Awaitable, Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path

from photo_pipeline.errors import EmbeddedServerError

MONGOD_ERROR = re.compile(r'"s":"[EF]"')  # severity error or fatal in mongod's JSON log
CANNOT_RUN = 127  # exit status of a program that is missing or lacks a library
TOOL_TIMEOUT_S = 60.0  # an Erlang VM takes one second on an idle machine
LOG_LINES = 12  # enough for RabbitMQ's boot failure with its reason
LOG_LINE_CHARACTERS = 400  # mongod writes JSON lines of any length
SYSTEM_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


@dataclass(frozen=True, slots=True)
class Launch:
    """How to start one server.

    ``folder`` is the server's working directory: an absolute path that contains ``database``.
    ``needs`` and ``processor`` name the software and the hardware that the program requires. The
    server is ready when it listens on the first of its ``ports`` and, if given, ``probe`` returns
    True.
    """

    name: str
    url: str
    command: Sequence[str]
    environment: Mapping[str, str]
    folder: Path
    database: Path
    log: Path
    needs: str
    ports: Sequence[int]
    probe: Callable[[], Awaitable[bool]] | None = None
    processor: str = "a newer processor"

    @property
    def output(self) -> Path:
        """The file with the standard output and standard error of the last start."""
        return self.folder / "output.txt"

    @property
    def pid_file(self) -> Path:
        return self.folder / "server.pid"

    @property
    def unfinished(self) -> Path:
        """A marker file that exists until the server has started successfully once."""
        return self.folder / "first-start-unfinished"


def stored_text(path: Path, create: Callable[[], str]) -> str:
    """Return the text in *path*. If the file is missing, create it, readable only by this user."""
    with suppress(FileNotFoundError):
        return path.read_text(encoding="ascii")
    # Write and rename, so that the file is complete even if this process is killed meanwhile.
    new = path.with_name(path.name + ".new")
    new.unlink(missing_ok=True)
    new.touch(mode=0o600)
    new.write_text(create(), encoding="ascii")
    new.chmod(0o400)  # Erlang requires this of its cookie
    new.replace(path)
    return path.read_text(encoding="ascii")


def base_environment(*extra_path: Path) -> dict[str, str]:
    """Return the few environment variables that a server inherits, with *extra_path* first in PATH.

    Variables meant for another broker (``RABBITMQ_*``, ``ERL_*``) would reconfigure the embedded
    broker, and the pipeline's own settings contain passwords.
    """
    kept = {name: os.environ[name] for name in ("LD_LIBRARY_PATH", "TZ") if name in os.environ}
    path = ":".join([*map(str, extra_path), os.environ.get("PATH", os.defpath), SYSTEM_PATH])
    return kept | {"PATH": path, "LANG": "C.UTF-8"}


def log_size(launch: Launch) -> int:
    try:
        return launch.log.stat().st_size
    except FileNotFoundError:
        return 0


def prepare(launch: Launch) -> int:
    """Delete the database of an unfinished first start; return the log's size.

    Raises EmbeddedServerError when the folder is not writable.
    """
    try:
        if launch.unfinished.exists():
            # The server has never run, so no data is lost. A half-created database may not open.
            shutil.rmtree(launch.database, ignore_errors=True)
        if not launch.database.exists():
            launch.unfinished.touch()
            launch.database.mkdir()
        return log_size(launch)
    except OSError as error:
        raise EmbeddedServerError(f"cannot use the data folder: {error}") from error


async def spawn(launch: Launch) -> asyncio.subprocess.Process:
    """Start the process in its own session, so that Ctrl+C does not reach it.

    Raises EmbeddedServerError when the program cannot be run.
    """
    try:
        with launch.output.open("wb") as output:
            return await asyncio.create_subprocess_exec(
                *die_with_parent(launch.command),
                env=launch.environment,
                cwd=launch.folder,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=subprocess.STDOUT,
                start_new_session=True,
            )
    except OSError as error:
        raise EmbeddedServerError(f"cannot run {launch.command[0]}: {error}") from error


async def run_tool(
    program: Path, *arguments: str, environment: Mapping[str, str], folder: Path | None = None
) -> str:
    """Run a short command of a server, and return its output.

    Raises EmbeddedServerError with that output when it fails or takes over a minute.
    """
    try:
        tool = await asyncio.create_subprocess_exec(
            program,
            *arguments,
            env=environment,
            cwd=folder,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
    except OSError as error:
        raise EmbeddedServerError(f"cannot run {program}: {error}") from error
    try:
        async with asyncio.timeout(TOOL_TIMEOUT_S):
            printed, _ = await tool.communicate()
    except TimeoutError:
        printed = b"timed out"
    finally:
        with suppress(ProcessLookupError):
            tool.kill()
    output = printed.decode(errors="replace").strip()
    if await tool.wait() != 0:
        raise EmbeddedServerError(f"{program.name} {' '.join(arguments)}: {output}")
    return output


def die_with_parent(command: Sequence[str]) -> list[str]:
    """Wrap *command* so that the kernel kills it when this process ends.

    That works even after SIGKILL. It needs ``setpriv``; without it, return *command* unchanged.
    The kernel watches the thread that spawns the process, so spawn it from the main thread.
    """
    setpriv = shutil.which("setpriv")
    return list(command) if setpriv is None else [setpriv, "--pdeathsig", "KILL", "--", *command]


def exit_problem(launch: Launch, status: int) -> str:
    """Explain why a server has ended with *status* during its start."""
    if status == CANNOT_RUN:
        return f"cannot run on this machine: it needs {launch.needs}"
    if status == -signal.SIGILL:
        return f"cannot run on this machine (illegal instruction): it needs {launch.processor}"
    return f"exited during startup with status {status}"


def failure(launch: Launch, problem: str, log_from: int) -> EmbeddedServerError:
    """Return an error that quotes the server's output, and its log from byte *log_from* on."""
    text = b""
    with suppress(OSError), launch.log.open("rb") as log:
        log.seek(log_from)
        text = log.read()
    with suppress(OSError):
        text += launch.output.read_bytes()
    lines = [line.rstrip() for line in text.decode(errors="replace").splitlines() if line.strip()]
    # RabbitMQ prints the cause last. mongod logs its clean-up afterwards, so pick its error lines.
    relevant = [line for line in lines if MONGOD_ERROR.search(line)] or lines
    quoted = [line[:LOG_LINE_CHARACTERS] for line in relevant[-LOG_LINES:]]
    return EmbeddedServerError(
        "\n  ".join([f"{launch.name} {problem}, see {launch.log}:", *quoted])
    )
