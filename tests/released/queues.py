"""Describe what the installed package declares on RabbitMQ, one fact in each line."""

import json
from collections.abc import Iterator

from photo_pipeline.pipeline.broker.topology import Names, build_topology
from photo_pipeline.runtime.settings import read_settings


def queue_lines() -> Iterator[str]:
    """Yield the exchanges, queues and bindings of the default settings."""
    retry_delays_s = read_settings({}).broker.retry_delays_s
    topology = build_topology(Names(), retry_delays_s=retry_delays_s)
    for exchange in topology.exchanges:
        yield f"exchange {exchange.name} {exchange.kind}"
    for queue in topology.queues:
        yield f"queue {queue.name} {json.dumps(dict(queue.arguments), sort_keys=True)}"
        for binding in queue.bindings:
            yield f"queue {queue.name} bound to {binding.exchange} by {binding.key!r}"
