"""Choose ports for role processes, which do not retry with another."""

import os
import random
from collections.abc import Iterator
from functools import cache
from itertools import cycle

from photo_pipeline.embedded.ports import is_free

# Above port 10080, which browsers refuse; below those of embedded servers and outgoing connections.
FIRST_PORT = 11_000
PORTS = 1000  # per test process, so that no two choose the same
PROCESSES = 9
WORKER = "PYTEST_XDIST_WORKER"  # gw0, gw1 … when tests run in parallel


@cache
def own_ports() -> Iterator[int]:
    """Return the free ports of this test process in random order, the same iterator for all."""
    first = FIRST_PORT + int(os.environ.get(WORKER, "gw0").removeprefix("gw")) % PROCESSES * PORTS
    return filter(is_free, cycle(random.sample(range(first, first + PORTS), PORTS)))
