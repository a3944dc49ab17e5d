"""Decide which IP addresses a webhook may reach: public ones, and networks of the operator.

This module has its own tables, because ``ipaddress``'s ``is_global`` counts multicast, NAT64 and
site-local addresses as global.
"""

from collections.abc import Sequence
from ipaddress import IPv4Address, IPv4Network, IPv6Address, IPv6Network, ip_address
from typing import Final

type Address = IPv4Address | IPv6Address
Network = IPv4Network | IPv6Network

ALL_NETWORKS: Final = (IPv4Network("0.0.0.0/0"), IPv6Network("::/0"))
"""The allowlist for the operator's caches and trace collectors, which are often private."""

# The IANA IPv4 Special-Purpose Address Registry (RFC 6890) and multicast (RFC 5771).
_IPV4_NOT_PUBLIC: Final = tuple(
    IPv4Network(network)
    for network in (
        "0.0.0.0/8",  # "this network": 0.0.0.0 reaches the local host
        "10.0.0.0/8",
        "100.64.0.0/10",  # carrier-grade NAT; clouds use it for internal services
        "127.0.0.0/8",
        "169.254.0.0/16",  # link-local, with the metadata services of clouds
        "172.16.0.0/12",
        "192.0.0.0/24",  # protocol assignments
        "192.0.2.0/24",  # documentation
        "192.88.99.0/24",  # 6to4 relays
        "192.168.0.0/16",
        "198.18.0.0/15",  # benchmarks
        "198.51.100.0/24",  # documentation
        "203.0.113.0/24",  # documentation
        "224.0.0.0/4",  # multicast
        "240.0.0.0/4",  # reserved; broadcast
    )
)

_IPV6_PUBLIC: Final = IPv6Network("2000::/3")  # all global unicast addresses
# The entries of the IANA IPv6 Special-Purpose Address Registry within that range.
_IPV6_NOT_PUBLIC: Final = tuple(
    IPv6Network(network)
    for network in (
        "2001::/23",  # protocol assignments; Teredo embeds an IPv4 address
        "2001:db8::/32",  # documentation
        "2002::/16",  # 6to4 embeds an IPv4 address
        "3fff::/20",  # documentation
    )
)

_NAT64: Final = IPv6Network("64:ff9b::/96")  # RFC 6052: the last 32 bits are an IPv4 address
_LAST_32_BITS: Final = 0xFFFF_FFFF


def may_be_reached(address: str, allowed: Sequence[Network]) -> bool:
    """Return whether *address* is public or in one of the *allowed* networks.

    Host names and other text that is not an IP address return False.
    """
    try:
        target = _embedded_ipv4(ip_address(address))
    except ValueError:
        return False
    return _is_public(target) or any(target in network for network in allowed)


def _embedded_ipv4(address: Address) -> Address:
    """Return the IPv4 address that an IPv6 address stands for, or *address* itself."""
    if isinstance(address, IPv6Address):
        if address.ipv4_mapped is not None:
            return address.ipv4_mapped
        if address in _NAT64:
            return IPv4Address(int(address) & _LAST_32_BITS)
    return address


def _is_public(address: Address) -> bool:
    if isinstance(address, IPv4Address):
        return not any(address in network for network in _IPV4_NOT_PUBLIC)
    return address in _IPV6_PUBLIC and not any(address in n for n in _IPV6_NOT_PUBLIC)
