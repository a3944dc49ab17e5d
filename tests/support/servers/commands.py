"""Run commands of ``photo-pipeline`` without waiting for their imports."""

import asyncio
import os
import tempfile
from collections.abc import Mapping
from typing import NamedTuple

from support.servers.template import fork_command


class Ended(NamedTuple):
    """The result of a command."""

    status: int
    output: str
    errors: str


async def run_command(
    *arguments: str, environment: Mapping[str, str] | None = None, within_s: float = 120
) -> Ended:
    """Run a command in a fork, with *environment* as its only settings."""
    variables = {k: v for k, v in os.environ.items() if not k.startswith("PHOTO_")}
    with tempfile.TemporaryFile() as output, tempfile.TemporaryFile() as errors:
        files = (output.fileno(), errors.fileno())
        process = await fork_command(arguments, variables | dict(environment or {}), *files)
        try:
            status = await asyncio.wait_for(process.wait(), within_s)
        finally:
            process.kill()
        for file in (output, errors):
            file.seek(0)
        return Ended(status, output.read().decode(), errors.read().decode())
