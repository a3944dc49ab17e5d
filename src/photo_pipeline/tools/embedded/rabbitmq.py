"""Find, start, stop and inspect an embedded RabbitMQ."""

import asyncio
import functools
import os
import shutil
from contextlib import suppress
from pathlib import Path

from photo_pipeline.errors import EmbeddedServerError
from photo_pipeline.tools.embedded.process import Server, start_on_free_ports
from photo_pipeline.tools.embedded.rabbitmq_node import PORTS, plan

RABBITMQCTL_TIMEOUT_S = 60.0  # each call starts an Erlang VM: one second on an idle machine
# Packages put the real scripts here. Debian puts a wrapper on PATH, which switches to the user
# rabbitmq or refuses to run.
PACKAGE_FOLDER = Path("/usr/lib/rabbitmq/bin")
OTHER_FOLDERS = (
    "/opt/rabbitmq/sbin",
    "/opt/homebrew/opt/rabbitmq/sbin",
    "/usr/local/opt/rabbitmq/sbin",
)


class RabbitMQ(Server):
    """An embedded broker.

    ``stop`` keeps durable queues and persistent messages. ``kill`` may lose quorum queues that were
    declared within the last second.
    """

    async def rabbitmqctl(self, *arguments: str) -> str:
        """Run ``rabbitmqctl --quiet`` with *arguments* and return its output.

        Raises EmbeddedServerError with that output when it fails or takes over a minute.
        """
        program = Path(self.launch.command[0]).with_name("rabbitmqctl")
        command = [str(program), "--quiet", *arguments]
        tool = await asyncio.create_subprocess_exec(
            *command,
            env=self.launch.environment,
            cwd=self.launch.folder,
            stdin=asyncio.subprocess.DEVNULL,
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        try:
            async with asyncio.timeout(RABBITMQCTL_TIMEOUT_S):
                printed, _ = await tool.communicate()
        except TimeoutError:
            printed = b"timed out"
        finally:
            with suppress(ProcessLookupError):
                tool.kill()
        output = printed.decode(errors="replace").strip()
        if await tool.wait() != 0:
            raise EmbeddedServerError(f"rabbitmqctl {' '.join(arguments)}: {output}")
        return output


def find_rabbitmq() -> Path | None:
    """Return the folder of RabbitMQ's own scripts."""
    folders = [PACKAGE_FOLDER]
    if home := os.environ.get("RABBITMQ_HOME"):
        folders.append(Path(home) / "sbin")
    if on_path := shutil.which("rabbitmq-server"):
        folders.append(Path(on_path).resolve().parent)
    folders.extend(map(Path, OTHER_FOLDERS))
    # The real script reads the file rabbitmq-env beside it; a wrapper has none.
    for folder in folders:
        is_real = (folder / "rabbitmq-env").is_file()
        if is_real and os.access(folder / "rabbitmq-server", os.X_OK):
            return folder
    return None


async def start_rabbitmq(scripts: Path, folder: Path, first_port: int = 0) -> RabbitMQ:
    """Start a broker with all its files in *folder*, on ports from *first_port* on if given.

    Raises EmbeddedServerError when it does not start.
    """
    return await start_on_free_ports(
        RabbitMQ, PORTS, functools.partial(plan, scripts, folder), first_port
    )
