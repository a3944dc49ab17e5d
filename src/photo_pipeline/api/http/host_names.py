"""Recognize requests that were sent to a foreign host name (DNS rebinding).

A web page can make its own host name resolve to this machine. The browser then treats the API as
same-origin, and lets the page read everything. But it still sends the page's name in ``Host``.
"""

from dataclasses import dataclass
from typing import Final
from urllib.parse import urlsplit

from photo_pipeline.runtime.http.addresses import is_ip_address
from photo_pipeline.runtime.settings import HttpSettings

_LOCAL_SUFFIXES: Final = (".local", ".internal", ".home.arpa")
"""These are reserved, so no web site can use them (RFC 6762; ICANN, July 2024; RFC 8375)."""


@dataclass(frozen=True, slots=True)
class HostNames:
    """The API's host names. With *local*, every name that cannot be public counts too."""

    names: frozenset[str] = frozenset()
    local: bool = False

    def include(self, host: str) -> bool:
        """Return whether *host*, the value of a ``Host`` header, has a name of the API.

        An IP address cannot be rebound, and no browser sends an empty name, so both are accepted.
        """
        name = _name_in(host)
        if name in ("", "localhost") or is_ip_address(name) or name in self.names:
            return True
        is_local_name = "." not in name or name.endswith(_LOCAL_SUFFIXES)
        return name.endswith(".localhost") or (self.local and is_local_name)


def own_host_names(settings: HttpSettings, *, local: bool) -> HostNames:
    names = {name.lower() for name in settings.http_host}
    for url in (settings.public_url.text, *settings.allowed_origins):
        _, _, without_scheme = url.partition("://")
        names.add(_name_in(without_scheme))
    return HostNames(frozenset(names), local)


def _name_in(host: str) -> str:
    """Return the lower-case name in ``NAME:PORT``."""
    try:
        return (urlsplit(f"//{host.strip()}").hostname or "").removesuffix(".")
    except ValueError:
        return "."  # an invalid host must be refused, and "" would be accepted
