"""Find free TCP ports on the loopback interface."""

import secrets
import socket
from collections.abc import Sequence
from itertools import islice
from typing import Final

LOOPBACK: Final = "127.0.0.1"

# Stay below the ephemeral range (32768 and up on Linux). An outgoing connection can take a port in
# that range at any moment, even a port that was just found free.
DEFAULT_RANGE: Final = range(20_000, 32_000)

PORTS_PER_SERVER: Final = 10
"""The size of the range from which a server picks its ports when a first port is given."""


def free_ports(count: int, first: int = 0) -> Sequence[int]:
    """Return *count* different ports that are free at the moment, from *first* on if given.

    The ports are drawn at random, so that servers started at the same time rarely collide. After a
    collision, ``start_on_free_ports`` tries again. Raises OSError when too few ports are free.
    """
    candidates = range(first, first + PORTS_PER_SERVER) if first else DEFAULT_RANGE
    shuffled = secrets.SystemRandom().sample(candidates, k=len(candidates))
    free = list(islice(filter(is_free, shuffled), count))
    if len(free) < count:
        raise OSError(f"fewer than {count} free ports between {candidates[0]} and {candidates[-1]}")
    return free


def is_free(port: int) -> bool:
    with socket.socket(socket.AF_INET, socket.SOCK_STREAM) as probe:
        # Connections of a server that has just ended remain in TIME_WAIT. They do not block the
        # next server, which sets the same option.
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            probe.bind((LOOPBACK, port))
        except OSError:
            return False
    return True
