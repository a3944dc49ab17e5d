"""Run commands of ``photo-pipeline`` without waiting for their imports."""

import asyncio
import json
import os
import shlex
import sys
import tempfile
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager, closing
from pathlib import Path
from typing import NamedTuple

from support.models import USUAL_NSFW_MODEL
from support.servers.template import fork_command

NO_UNDERSTANDING = {"PHOTO_UNDERSTANDING": "off"}
"""Otherwise each child process of ``verify`` loads SigLIP, which no check uses."""

_CLIENT = """
import json, os, socket, sys
with socket.socket(socket.AF_UNIX) as server:
    server.connect(sys.argv[1])
    server.sendall(json.dumps([sys.argv[2:], dict(os.environ), os.getcwd()]).encode())
    server.shutdown(socket.SHUT_WR)
    status, output, errors = json.load(server.makefile())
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
    within_s: float = 120,
) -> Ended:
    """Run a command in a fork, with *environment* as its only settings."""
    variables = {k: v for k, v in os.environ.items() if not k.startswith("PHOTO_")}
    variables |= USUAL_NSFW_MODEL
    variables |= environment or {}
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        files = (output.fileno(), errors.fileno())
        process = await fork_command(arguments, variables, *files, folder=Path(folder))
        try:
            status = await asyncio.wait_for(process.wait(), within_s)
        finally:
            process.kill()
        for file in (output, errors):
            file.seek(0)
        return Ended(status, output.read().decode(), errors.read().decode())


@asynccontextmanager
async def forking_functions(within_s: float = 120) -> AsyncIterator[str]:
    """Yield bash functions that replace the program ``photo-pipeline`` by ``run_command``.

    A command gets no standard input, and its output appears when it has ended.
    """

    async def serve(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            arguments, environment, folder = json.loads(await reader.read())
            ended = await run_command(
                *arguments, environment=environment, folder=folder, within_s=within_s
            )
            writer.write(json.dumps(ended).encode())

    with tempfile.TemporaryDirectory() as private:  # tmp_path may be too long for a socket
        path = f"{private}/commands"
        client = shlex.join([sys.executable, "-ISc", _CLIENT, path])
        async with await asyncio.start_unix_server(serve, path):
            names = ("photo-pipeline", ".venv/bin/photo-pipeline")
            yield "".join(f'{name}() {{ {client} "$@"; }}\n' for name in names)
