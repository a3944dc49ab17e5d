"""Accept users that a trusted proxy has authenticated, as with single sign-on."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field
from ipaddress import IPv4Network, IPv6Address, IPv6Network, ip_address
from typing import Final

from aiohttp import web

from photo_pipeline.api.access.caller import Caller, Scope, parse_scopes

MAX_NAME_LENGTH: Final = 100  # the same limit as for a reviewer's name in a request body
EVERYONE: Final = "*"  # the group to which every user belongs

_ENTRY_END: Final = re.compile(r"[;\n]")
_BETWEEN_GROUPS: Final = re.compile(r"[,;|]")


@dataclass(frozen=True, slots=True, kw_only=True)
class TrustedProxies:
    """The networks of the proxies, their headers, and the scopes of each user group."""

    networks: tuple[IPv4Network | IPv6Network, ...] = ()
    user_header: str = ""
    groups_header: str = ""
    scopes: Mapping[str, frozenset[Scope]] = field(default_factory=dict)

    def person(self, request: web.Request) -> Caller | None:
        """Return the person who sent *request*, if a trusted proxy names one."""
        if not self.networks or not self._trusts(request.remote):
            return None
        name = _only_value(request, self.user_header)
        if not name:
            return None
        groups = _BETWEEN_GROUPS.split(_only_value(request, self.groups_header))
        scopes: set[Scope] = set()
        for group in (EVERYONE, *groups):
            scopes.update(self.scopes.get(group.strip(), ()))
        return Caller(name[:MAX_NAME_LENGTH], frozenset(scopes), person=True)

    def _trusts(self, remote: str | None) -> bool:
        try:
            address = ip_address(remote or "")
        except ValueError:  # a Unix socket has no IP address
            return False
        if isinstance(address, IPv6Address) and address.ipv4_mapped:
            address = address.ipv4_mapped  # a dual-stack socket reports IPv4 as ::ffff:a.b.c.d
        return any(address in network for network in self.networks)


def _only_value(request: web.Request, header: str) -> str:
    """Return the value of *header*, or "" if it is missing or repeated.

    A repeated header is not trusted: the proxy may have appended its value to a forged one.
    """
    values = request.headers.getall(header, ())
    if len(values) != 1:
        return ""
    # aiohttp turns invalid UTF-8 into surrogates, which cannot be stored. Replace them.
    return values[0].encode(errors="surrogateescape").decode(errors="replace").strip()


def parse_group_scopes(text: str) -> dict[str, frozenset[Scope]]:
    """Parse ``GROUP=SCOPE[,SCOPE]`` entries, separated by ";" or newlines, or raise ValueError."""
    groups: dict[str, frozenset[Scope]] = {}
    for entry in _ENTRY_END.split(text):
        if not entry.strip():
            continue
        group, separator, scopes = entry.strip().rpartition("=")  # a group name may contain "="
        if not (separator and group.strip()):
            raise ValueError("must have the form GROUP=SCOPE[,SCOPE]; GROUP=SCOPE[,SCOPE]")
        groups[group.strip()] = parse_scopes(scopes)
    return groups
