"""Find free TCP ports on the loopback interface."""

import secrets
import socket
from collections.abc import Sequence
from itertools import islice
from typing import Final

LOOPBACK: Final = "127.0.0.1"

# Outgoing connections take their local ports from the ephemeral range (32768 and up on Linux), at
# any moment, also one that was just found free. Below it only other servers compete.
DEFAULT_RANGE: Final = range(20_000, 32_000)

CHOICE: Final = 10
"""The number of ports that a server may choose from when the first is given."""


def free_ports(count: int, first: int = 0) -> Sequence[int]:
    """Return *count* different ports that are free at the moment, from *first* on if given.

    They are drawn at random, so that servers started at the same time rarely collide. Those that
    do try other ports (``start_on_free_ports``). Raises OSError when too few are free.
    """
    candidates = range(first, first + CHOICE) if first else DEFAULT_RANGE
    drawn = secrets.SystemRandom().sample(candidates, k=len(candidates))
    free = list(islice(filter(is_free, drawn), count))
    if len(free) < count:
        raise OSError(f"no {count} free ports between {candidates[0]} and {candidates[-1]}")
    return free


def is_free(port: int) -> bool:
    """Return whether a server could listen on *port* now."""
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        # Connections of a server that has just ended remain in TIME_WAIT. They do not block the
        # next server, which sets the same option.
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((LOOPBACK, port))
        except OSError:
            return False
    return True
