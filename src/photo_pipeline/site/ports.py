"""Find the ports that another program has taken, before Compose replaces a container."""

import json
import re
from ipaddress import ip_address
from typing import Final

import psutil

from photo_pipeline.errors import SettingsError
from photo_pipeline.site.clone import SETTINGS

_ANY_ADDRESS: Final = "0.0.0.0"  # noqa: S104  # Docker's default
_PUBLISHED: Final = re.compile(r":(\d+)(?:-(\d+))?->")
_REMEDIES: Final = {
    ("api", 8000): f"set API_PORT in {SETTINGS} to a free port",
    ("rabbitmq", 15672): f"set MANAGEMENT_PORT in {SETTINGS} to a free port",
    ("varnish", 8080): f"set CACHE_PORT in {SETTINGS} to a free port",
    ("caddy", 80): "remove caddy from SITE_OPTIONS, and see docs/operations/proxy.md",
    ("caddy", 443): "remove caddy from SITE_OPTIONS, and see docs/operations/proxy.md",
}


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
    """Look for a listener, because an ordinary user cannot try to bind port 80.

    The script gives this process the host's network.
    """
    wanted = ip_address(address)
    for connection in psutil.net_connections("tcp"):
        local = connection.laddr
        if connection.status != psutil.CONN_LISTEN or not local or local.port != port:
            continue
        other = ip_address(local.ip)
        if wanted.is_unspecified or other.is_unspecified or other == wanted:
            return True
    return False
