"""The network between RabbitMQ, MongoDB and the service is cut and healed; ``-s`` shows how."""

from collections.abc import Awaitable, Callable
from functools import partial
from pathlib import Path

import pytest

from photo_pipeline.embedded.mongod import MONGOD
from photo_pipeline.embedded.programs import choose_program
from support.servers.cluster import find_rabbitmq_4
from support.servers.network import run_in_own_network, why_no_network

Scenario = Callable[..., Awaitable[int]]


@pytest.fixture
async def scenario(data_folder: Path) -> Scenario:
    if reason := why_no_network():
        pytest.skip(f"needs root, and network namespaces with a bridge and nftables: {reason}")
    # Install the servers now, because the scenario reaches no other network.
    await find_rabbitmq_4()
    await choose_program(MONGOD)
    module = "chaos.partitions.scenarios"
    return partial(run_in_own_network, module, str(data_folder))


@pytest.mark.timeout(1200)
async def test_cut_off_primary_loses_no_upload_and_no_takedown(scenario: Scenario) -> None:
    """An API process and a worker are cut off too. RabbitMQ has only one node."""
    assert await scenario("small") == 0


@pytest.mark.long
@pytest.mark.timeout(1200)  # it starts eleven servers and roles, which share the cores
async def test_partition_loses_no_upload_and_no_takedown(scenario: Scenario) -> None:
    assert await scenario("all-at-once") == 0


@pytest.mark.long
@pytest.mark.timeout(7200)
async def test_seeded_partitions_lose_no_upload_and_no_takedown(scenario: Scenario) -> None:
    assert await scenario(*map(str, range(1, 21))) == 0


@pytest.mark.long
@pytest.mark.timeout(1800)
async def test_api_on_the_minority_side_stops_serving(scenario: Scenario) -> None:
    assert await scenario("minority") == 0
