"""Find the ports that another program has taken, before Compose replaces a container."""

import json
import re
import sys
from collections.abc import Iterator
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address
from pathlib import Path
from typing import Final

from photo_pipeline.errors import SettingsError
from photo_pipeline.tools.site.clone import SETTINGS

SOCKET_TABLES: Final = (Path("/proc/net/tcp"), Path("/proc/net/tcp6"))
"""An ordinary user cannot try to bind port 80. The script gives this process the host's network."""
_LISTENING: Final = "0A"
_WORD_DIGITS: Final = 8
_ANY_ADDRESS: Final = "0.0.0.0"  # noqa: S104  # Docker's default
_PUBLISHED: Final = re.compile(r":(\d+)(?:-(\d+))?->")
_REMEDIES: Final = {
    ("api", 8000): f"set API_PORT in {SETTINGS} to a free port",
    ("rabbitmq", 15672): f"set MANAGEMENT_PORT in {SETTINGS} to a free port",
    ("varnish", 8080): f"set CACHE_PORT in {SETTINGS} to a free port",
    ("caddy", 80): "remove caddy from SITE_OPTIONS, and see docs/operations/proxy.md",
    ("caddy", 443): "remove caddy from SITE_OPTIONS, and see docs/operations/proxy.md",
}


@dataclass(frozen=True, slots=True)
class _Listener:
    address: IPv4Address | IPv6Address
    port: int


def refuse_taken_ports(configuration: str, own_ports: str) -> None:
    """Raise SettingsError for a port in Compose's *configuration* that is in use.

    *own_ports* is what ``docker compose ps`` prints of the ports that the site already has.
    """
    own: set[int] = set()
    for first, last in _PUBLISHED.findall(own_ports):
        own.update(range(int(first), int(last or first) + 1))
    for name, service in json.loads(configuration)["services"].items():
        for port in service.get("ports", ()):
            published = str(port.get("published", ""))
            if not published.isdecimal() or int(published) in own or port["protocol"] != "tcp":
                continue
            if is_taken(int(published), port.get("host_ip", _ANY_ADDRESS)):
                remedy = _REMEDIES.get((name, port["target"]), "use another machine")
                raise SettingsError(
                    f"{name} needs port {published}, which another program uses; stop that "
                    f"program, or {remedy}"
                )


def is_taken(port: int, address: str = _ANY_ADDRESS) -> bool:
    wanted = ip_address(address)
    others = (each.address for each in _listeners() if each.port == port)
    return any(wanted.is_unspecified or other.is_unspecified or other == wanted for other in others)


def _listeners() -> Iterator[_Listener]:
    for table in SOCKET_TABLES:
        rows = table.read_text().splitlines()[1:] if table.exists() else []
        for row in rows:
            _, local, _, state, *_ = row.split()
            if state == _LISTENING:
                address, port = local.split(":")
                yield _Listener(_parse_address(address), int(port, 16))


def _parse_address(digits: str) -> IPv4Address | IPv6Address:
    """The kernel prints each group of four bytes as a number, in the processor's byte order."""
    words = (digits[start : start + _WORD_DIGITS] for start in range(0, len(digits), _WORD_DIGITS))
    return ip_address(b"".join(int(word, 16).to_bytes(4, sys.byteorder) for word in words))
