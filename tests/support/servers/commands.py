"""Run commands of ``photo-pipeline`` without waiting for their imports."""

import asyncio
import json
import os
import shlex
import sys
import tempfile
import traceback
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, closing, suppress
from pathlib import Path
from typing import NamedTuple

from photo_pipeline.runtime.lifecycle import cancel_all
from support.models import USUAL_NSFW_MODEL
from support.servers.template import ForkedProcess, fork_command

NO_UNDERSTANDING = {"PHOTO_UNDERSTANDING": "off"}
"""Otherwise each child process of ``verify`` loads SigLIP, which no check uses."""
REPORT_INTERVAL_S = 60.0  # pytest-timeout ends a test without naming the command that hangs
MAX_REPORTED_BYTES = 4000  # of each stream
NOT_RUN = 126  # the shell's status for a program that it cannot run

_CLIENT = """
import json, os, socket, sys
with socket.socket(socket.AF_UNIX) as server:
    server.connect(sys.argv[1])
    server.sendall(json.dumps([sys.argv[2:], dict(os.environ), os.getcwd()]).encode())
    server.shutdown(socket.SHUT_WR)
    response = server.makefile().read()
if not response:
    sys.exit(f"photo-pipeline {sys.argv[2:]} was killed")
status, output, errors = json.loads(response)
sys.stderr.write(errors)
sys.stdout.write(output)
sys.exit(status)
"""


class Ended(NamedTuple):
    """The result of a command."""

    status: int
    output: str
    errors: str


async def run_command(
    *arguments: str,
    environment: Mapping[str, str] | None = None,
    folder: str = ".",
    within_s: float | None = None,
) -> Ended:
    """Run a command in a fork, with *environment* as its only settings.

    Without *within_s*, only the test's own timeout limits the command. The command and its output
    are printed, so that pytest shows them with any failure of the test.
    """
    variables = {k: v for k, v in os.environ.items() if not k.startswith("PHOTO_")}
    variables |= USUAL_NSFW_MODEL
    variables |= environment or {}
    command = shlex.join(["photo-pipeline", *arguments])
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        files = (output.fileno(), errors.fileno())

        def describe(state: str) -> str:
            printed = b"".join(_read(file)[-MAX_REPORTED_BYTES:] for file in files)
            return f"--- {command}: {state}\n{printed.decode(errors='replace')}\n"

        process = await fork_command(arguments, variables, *files, folder=Path(folder))
        try:
            async with asyncio.timeout(within_s):
                while not await _ends_within(process, REPORT_INTERVAL_S):
                    sys.stderr.write(describe("still running"))
        except TimeoutError:
            raise AssertionError(describe(f"killed after {within_s} s")) from None
        finally:
            process.kill()
        status = await process.wait()
        sys.stderr.write(describe(f"status {status}"))
        return Ended(status, _read(output.fileno()).decode(), _read(errors.fileno()).decode())


async def _ends_within(process: ForkedProcess, seconds: float) -> bool:
    with suppress(TimeoutError):
        async with asyncio.timeout(seconds):
            await process.wait()
    return process.returncode is not None


def _read(file: int) -> bytes:
    """Read all of *file* without moving its position, which a running command shares."""
    return os.pread(file, os.fstat(file).st_size, 0)


@asynccontextmanager
async def forking_functions() -> AsyncIterator[str]:
    """Yield bash functions that replace the program ``photo-pipeline`` by ``run_command``.

    A command gets no standard input, and its output appears when it has ended. If the block fails,
    the commands that still run are killed.
    """
    serving: list[asyncio.Task[None]] = []

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            arguments, environment, folder = json.loads(await reader.read())
            try:
                ended = await run_command(*arguments, environment=environment, folder=folder)
            except Exception:  # noqa: BLE001  # the shell reports it
                ended = Ended(NOT_RUN, "", traceback.format_exc())
            writer.write(json.dumps(ended).encode())

    def accept(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        serving.append(asyncio.create_task(serve(reader, writer)))

    with tempfile.TemporaryDirectory() as private:  # tmp_path may be too long for a socket
        path = f"{private}/commands"
        client = shlex.join([sys.executable, "-ISc", _CLIENT, path])
        async with await asyncio.start_unix_server(accept, path):
            names = ("photo-pipeline", ".venv/bin/photo-pipeline")
            try:
                yield "".join(f'{name}() {{ {client} "$@"; }}\n' for name in names)
            except BaseException:
                await cancel_all(*serving)
                raise
