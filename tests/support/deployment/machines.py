"""The machines on which the manual's commands run in a container engine."""

import asyncio
import shlex
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing, contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from urllib.parse import urlsplit

from photo_pipeline.tools.embedded.ports import LOOPBACK
from support.servers.compose_stack import run
from support.servers.network import Host, unconnected_host
from support.waiting import until

FIRST_ADDRESS = "198.51.100.1"  # reserved for examples (RFC 5737)
SECOND_ADDRESS = "198.51.100.2"
WITHOUT_ADMINISTRATION = """
sudo() { case $1 in apt-get | systemctl) ;; *) "$@" ;; esac; }
crontab() { [ "$1" = -l ] || cat >../crontab; }
curl() { touch ../heartbeat; }
"""
DROP_FORWARDED = "table ip cut { chain cut { type filter hook forward priority 0; policy drop; }; }"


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


@contextmanager
def containers_cut_off(host: Host) -> Iterator[None]:
    """Silently drop all packets from and to the containers of *host*."""
    run(*host.command("nft", DROP_FORWARDED))
    try:
        yield
    finally:
        run(*host.command("nft", "delete table ip cut"))
