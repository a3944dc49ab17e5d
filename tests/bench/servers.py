"""Run the embedded servers for a benchmark that counts RabbitMQ's CPU time."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final

from photo_pipeline.embedded.servers import EmbeddedServers, embedded_servers

ERLANG_ARGUMENTS: Final = "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"


@asynccontextmanager
async def bench_servers(folder: Path) -> AsyncIterator[EmbeddedServers]:
    """Run both servers, with a RabbitMQ that does no busy waiting, as in Compose and Kubernetes.

    Busy waiting shortens the embedded broker's start, but makes each message cost more.
    """
    async with embedded_servers(folder) as servers:
        broker = servers.rabbitmq
        await broker.stop()
        environment = dict(broker.launch.environment)
        environment[ERLANG_ARGUMENTS] += " +sbwtdio none"  # the last value takes precedence
        broker.launch = replace(broker.launch, environment=environment)
        await broker.start()
        yield servers
