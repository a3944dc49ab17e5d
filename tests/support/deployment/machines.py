"""The machines on which the manual's commands run in a container engine."""

import asyncio
import os
import re
import shlex
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urlsplit
from uuid import uuid4

from photo_pipeline.embedded.ports import LOOPBACK
from support.models import DEFAULT_NSFW_MODEL
from support.servers.compose_stack import run
from support.servers.network import Host, unconnected_host
from support.waiting import until

# SERVERS_ADDRESS must be private. These two are ours only while second_machine runs.
FIRST_ADDRESS = "10.213.7.1"
SECOND_ADDRESS = "10.213.7.2"
WITHOUT_ADMINISTRATION = """
sudo() { case $1 in apt-get | systemctl) ;; *) "$@" ;; esac; }
crontab() { [ "$1" = -l ] || cat >../crontab; }
curl() { touch ../heartbeat; }
"""
DROP_FORWARDED = "table ip cut { chain cut { type filter hook forward priority 0; policy drop; }; }"


@dataclass
class Machine:
    """A clone with an engine; *own_values* replace the examples in commands."""

    checkout: Path
    environment: dict[str, str]
    own_values: dict[str, str]

    async def shell(self, commands: str, *answers: str) -> str:
        """Run *commands*, which must succeed, with a line of input for each answer."""
        for printed, own in self.own_values.items():
            commands = commands.replace(printed, own)
        script = f"{WITHOUT_ADMINISTRATION}cd {shlex.quote(str(self.checkout))}\n{commands}"
        stdin = "".join(f"{answer}\n" for answer in answers)
        return await asyncio.to_thread(
            run, "sh", "-ec", script, environment=self.environment, stdin=stdin
        )

    async def refusal(self, command: str) -> str:
        """Run *command*, which must fail, and return its messages."""
        return await self.shell(f"! {command.strip()} 2>&1")

    async def choose_ports(self, api: int, management: int) -> None:
        await self.shell(f"printf '%s\\n' API_PORT={api} MANAGEMENT_PORT={management} >>.env")

    async def running_services(self) -> set[str]:
        return set((await self.shell("docker compose ps --services --status running")).split())


def new_project() -> dict[str, str]:
    """Return the environment for a Compose project that no other site has."""
    name = f"compose-check-{uuid4().hex[:8]}"
    return {**os.environ, **DEFAULT_NSFW_MODEL, "COMPOSE_PROJECT_NAME": name}


def printed_keys(output: str) -> dict[str, str]:
    """Return the API keys of a new site by name."""
    return dict(re.findall(r"^  (\w+) +(photo_\S+)", output, flags=re.MULTILINE))


@asynccontextmanager
async def reachable_at(address: str, url: str) -> AsyncIterator[str]:
    """Forward a port of this machine's *address* to *url* on loopback; yield address and port."""
    port = urlsplit(url).port

    async def copy(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer), suppress(ConnectionError):
            while data := await reader.read(2**16):
                writer.write(data)
                await writer.drain()

    async def forward(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        server_reader, server_writer = await asyncio.open_connection(LOOPBACK, port)
        await asyncio.gather(copy(reader, server_writer), copy(server_reader, writer))

    async with await asyncio.start_server(forward, address) as server:
        yield f"{address}:{server.sockets[0].getsockname()[1]}"


@asynccontextmanager
async def second_machine() -> AsyncIterator[tuple[Host, str]]:
    """Run another Docker engine, which reaches only this machine; yield it with its DOCKER_HOST."""
    routes = run("ip", "route", "show", "match", FIRST_ADDRESS).splitlines()
    assert all(route.startswith("default") for route in routes), f"{FIRST_ADDRESS} is in use"
    async with unconnected_host("photo-second", SECOND_ADDRESS) as host:
        run(*shlex.split(f"ip link add {host.name} type veth peer name eth0 netns {host.pid}"))
        run("ip", "address", "add", f"{FIRST_ADDRESS}/30", "dev", host.name)
        run("ip", "link", "set", host.name, "up")
        run(*host.command("ip", "address", "add", f"{SECOND_ADDRESS}/30", "dev", "eth0"))
        run(*host.command("ip", "link", "set", "eth0", "up"))
        run(*host.command("ip", "link", "set", "lo", "up"))
        with TemporaryDirectory() as folder:  # a short path, for the sockets
            socket = Path(folder, "docker.sock")
            command = host.command(
                "dockerd",
                f"--host=unix://{socket}",
                f"--data-root={folder}/data",
                f"--exec-root={folder}/exec",
                f"--pidfile={folder}/pid",
                f"--containerd-namespace={host.name}",
                "--log-level=error",
            )
            engine = await asyncio.create_subprocess_exec(*command)
            try:
                await until(socket.exists)
                yield host, f"unix://{socket}"
            finally:
                engine.terminate()
                await engine.wait()
                # A container in the host's network leaves this mount behind.
                if os.path.ismount(namespace := f"{folder}/exec/netns/default"):
                    run("umount", namespace)


@contextmanager
def containers_cut_off(host: Host) -> Iterator[None]:
    """Silently drop all packets from and to the containers of *host*."""
    run(*host.command("nft", DROP_FORWARDED))
    try:
        yield
    finally:
        run(*host.command("nft", "delete table ip cut"))
