"""Connect hosts in network namespaces with a bridge, and cut the network between them.

The namespaces have no names: each lasts as long as its processes, so even a killed test leaves none
behind. They have no route to any other network.
"""

import asyncio
import os
import subprocess
import sys
from asyncio.subprocess import PIPE
from collections.abc import AsyncIterator, Collection, Iterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager, contextmanager
from dataclasses import dataclass
from typing import Final

from photo_pipeline.embedded.launch import SYSTEM_PATH, die_with_parent
from support.paths import ROOT

SUBNET: Final = "192.0.2"  # reserved for examples (RFC 5737)
BRIDGE: Final = "switch"
NEW_NAMESPACE: Final = ("unshare", "--net")
PATH: Final = f"{os.environ.get('PATH', os.defpath)}:{SYSTEM_PATH}"
FILTER: Final = """
table bridge partition {{
    chain forward {{
        type filter hook forward priority 0
        {rules}
    }}
}}
"""


@dataclass(frozen=True, slots=True)
class Host:
    """A network namespace; its port of the bridge is called *name*."""

    name: str
    address: str
    pid: int  # of the process that keeps the namespace

    def command(self, *arguments: str) -> list[str]:
        """Return the command that runs *arguments* on this host until this process ends."""
        return die_with_parent(["nsenter", f"--net=/proc/{self.pid}/ns/net", *arguments])


def why_no_network() -> str | None:
    """Return why this machine allows no such network, or None. A missing program is an error."""
    trials = (
        (["true"], ""),
        (["ip", "-batch", "-"], "link add type bridge\nlink add type veth\n"),
        (["nft", "--file", "-"], FILTER.format(rules="")),
    )
    for command, text in trials:
        try:
            _run([*NEW_NAMESPACE, *command], text)
        except subprocess.CalledProcessError as error:
            if error.returncode == 127:
                raise AssertionError(error.stderr) from None
            return error.stderr.strip()
    return None


async def run_in_own_network(module: str, *arguments: str) -> int:
    """Run *module* in a new network namespace, where it can open a network; return its status.

    The test process cannot enter a namespace itself, because its threads would stay behind.
    """
    folders = (ROOT / "src", ROOT / "tests")
    process = await asyncio.create_subprocess_exec(
        *die_with_parent([*NEW_NAMESPACE, sys.executable, "-u", "-m", module, *arguments]),
        env=os.environ | {"PYTHONPATH": os.pathsep.join(map(str, folders))},
        stdin=subprocess.DEVNULL,
    )
    try:
        return await process.wait()
    finally:
        if process.returncode is None:
            process.kill()
            await process.wait()


@asynccontextmanager
async def open_network(names: Sequence[str]) -> AsyncIterator[dict[str, Host]]:
    """Create hosts with these *names*, and a bridge in the namespace of this process."""
    routes = _run(["ip", "route"])
    assert not routes, "this process needs a namespace of its own: see run_in_own_network"
    _configure(
        "link set lo up",
        f"link add name {BRIDGE} type bridge",
        f"address add {SUBNET}.1/24 dev {BRIDGE}",
        # By default a bridge takes the lowest MAC address of its ports, which changes with each.
        f"link set {BRIDGE} address 02:00:00:00:00:01 up",
    )
    async with AsyncExitStack() as stack:
        hosts = {}
        for number, name in enumerate(names, start=2):
            hosts[name] = await stack.enter_async_context(_open_host(name, f"{SUBNET}.{number}"))
        yield hosts


@asynccontextmanager
async def unconnected_host(name: str, address: str) -> AsyncIterator[Host]:
    keeper = await asyncio.create_subprocess_exec(*NEW_NAMESPACE, "cat", stdin=PIPE, stdout=PIPE)
    try:
        keeper.stdin.write(b"\n")
        await keeper.stdout.readexactly(1)  # cat runs, so the namespace exists
        yield Host(name, address, keeper.pid)
    finally:
        keeper.stdin.close()
        await keeper.wait()


@asynccontextmanager
async def _open_host(name: str, address: str) -> AsyncIterator[Host]:
    async with unconnected_host(name, address) as host:
        _configure(
            f"link add name {name} type veth peer name eth0 netns {host.pid}",
            f"link set {name} master {BRIDGE} up",
        )
        _configure(
            "link set lo up", f"address add {address}/24 dev eth0", "link set eth0 up", on=host
        )
        yield host


@contextmanager
def cut_off(*islands: Collection[Host]) -> Iterator[None]:
    """Silently drop all packets between the hosts of each island and all other hosts.

    This process still reaches every host, as a load balancer on both sides would.
    """
    rules = []
    for island in islands:
        ports = "{" + ", ".join(f'"{host.name}"' for host in island) + "}"
        # ARP still passes. Without it, senders would soon get the error "No route to host".
        rules.append(f"ether type ip iifname {ports} oifname != {ports} drop")
        rules.append(f"ether type ip iifname != {ports} oifname {ports} drop")
    _run(["nft", "--file", "-"], FILTER.format(rules="\n".join(rules)))
    try:
        yield
    finally:
        _run(["nft", "delete table bridge partition"])


def _configure(*commands: str, on: Host | None = None) -> None:
    ip = ["ip", "-batch", "-"]
    _run(on.command(*ip) if on else ip, "\n".join(commands) + "\n")


def _run(command: Sequence[str], text: str = "") -> str:
    try:
        result = subprocess.run(
            command, input=text, env={"PATH": PATH}, capture_output=True, text=True, check=True
        )
    except subprocess.CalledProcessError as error:
        error.add_note(error.stderr)
        raise
    return result.stdout
