"""Check and name the addresses that a process listens on.

The host ``::`` means all addresses of IPv6 and IPv4.
"""

import errno
import socket
from ipaddress import ip_address
from typing import Final
from urllib.parse import urlsplit

_REACHABLE_AS_LOCALHOST: Final = ("127.0.0.1", "0.0.0.0", "::", "::1")  # noqa: S104


def each_address(hosts: tuple[str, ...]) -> list[str]:
    addresses = list(hosts)
    if "::" in addresses:  # a separate IPv4 socket, so that client addresses are not mapped to IPv6
        addresses.append("0.0.0.0")  # noqa: S104  # "::" includes all IPv4 addresses
    return list(dict.fromkeys(addresses))


def local_url(hosts: tuple[str, ...], port: int) -> str:
    """Return the URL at which this machine reaches a server on *hosts* and *port*."""
    addresses = each_address(hosts)
    name = addresses[0]
    if any(each in _REACHABLE_AS_LOCALHOST for each in addresses):
        name = "localhost"
    elif ":" in name:  # IPv6
        name = f"[{name}]"
    return f"http://{name}:{port}"


def is_loopback(hosts: tuple[str, ...]) -> bool:
    """Return whether only this machine reaches a server on *hosts*."""
    return all(
        ip_address(each).is_loopback if is_ip_address(each) else each == "localhost"
        for each in each_address(hosts)
    )


def leads_to_other_machine(url: str) -> bool:
    """Return whether *url* is known, and not only for clients on this machine."""
    host = urlsplit(url).hostname
    return host is not None and not is_loopback((host,))


def is_ip_address(host: str) -> bool:
    try:
        ip_address(host)
    except ValueError:
        return False
    return True


def check_port(hosts: tuple[str, ...], port: int, setting: str) -> None:
    """Raise OSError, which names *setting*, if no server can listen on *port*."""
    for each in each_address(hosts):
        _check_port(each, port, setting)


def _check_port(host: str, port: int, setting: str) -> None:
    try:
        candidates = socket.getaddrinfo(
            host, port, type=socket.SOCK_STREAM, flags=socket.AI_PASSIVE
        )
        family, kind, protocol, _, address = candidates[0]
        with socket.socket(family, kind, protocol) as probe:
            # Like a real server, ignore connections that a previous one left in TIME_WAIT.
            probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            probe.bind(address)
    except OSError as error:
        if error.errno == errno.EADDRINUSE:
            raise OSError(f"port {port} is in use: set {setting}") from error
        where = f"port {port} of {host}"
        raise OSError(
            f"cannot listen on {where}: {error.strerror}: set "
            f"{setting.replace('PORT', 'HOST')} or {setting}"
        ) from error
