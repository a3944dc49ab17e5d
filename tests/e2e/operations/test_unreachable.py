"""What operators and others learn while a role cannot use its servers."""

from pathlib import Path
from typing import Any

import pytest

from photo_pipeline.errors import StoreUnavailableError
from support.readiness import until_readiness
from support.servers.processes import Fleet, RoleProcess, Space


async def _reason(fleet: Fleet, role: RoleProcess, check: str, cause: str) -> str:
    """Wait until *check* fails because of *cause*; return the whole reason."""
    readiness = await until_readiness(
        fleet.http, role.url, lambda found: found.reports(check, cause)
    )
    return readiness.checks[check]


@pytest.mark.parametrize(
    ("old", "new", "reason"),
    [
        ("@", "wrong@", "wrong user or password"),
        ("/", "/nowhere", "the virtual host does not exist, or the user may not use it"),
    ],
)
async def test_readiness_names_the_reason_without_the_password(
    fleet: Fleet, space: Space, old: str, new: str, reason: str
) -> None:
    start, _, end = space.environment["PHOTO_AMQP_URL"].rpartition(old)
    url = f"{start}{new}{end}"
    credentials, _, address = url.rpartition("@")
    host = address.partition("/")[0]
    role = await fleet.start("monitor", environment={"PHOTO_AMQP_URL": url}, ready=False)
    found = await _reason(fleet, role, "rabbitmq", reason)
    assert found == f"not connected to RabbitMQ at {host}: {reason}"
    log = role.log.read_text()
    assert reason in log
    assert credentials.rpartition(":")[2] not in log


async def test_a_role_reads_changed_urls_from_their_files(
    fleet: Fleet, space: Space, tmp_path: Path, closed_port: int
) -> None:
    amqp, mongo = tmp_path / "amqp-url", tmp_path / "mongo-url"
    start, _, host = space.environment["PHOTO_AMQP_URL"].rpartition("@")
    amqp.write_text(f"{start}-before@{host}")
    mongo.write_text(f"mongodb://127.0.0.1:{closed_port}/photos")
    environment = {
        "PHOTO_AMQP_URL": "",
        "PHOTO_AMQP_URL_FILE": str(amqp),
        "PHOTO_MONGO_URL": "",
        "PHOTO_MONGO_URL_FILE": str(mongo),
    }
    role = await fleet.start("monitor", environment=environment, ready=False)
    await _reason(fleet, role, "rabbitmq", "wrong user or password")
    await _reason(fleet, role, "mongodb", "connection refused")
    amqp.write_text(space.environment["PHOTO_AMQP_URL"])
    mongo.write_text(space.environment["PHOTO_MONGO_URL"])
    await fleet.until_ready(role)


async def test_only_operators_learn_where_the_database_is(fleet: Fleet, closed_port: int) -> None:
    environment = {"PHOTO_MONGO_URL": f"mongodb://127.0.0.1:{closed_port}/photos"}
    api = await fleet.start_api(environment=environment, ready=False)
    reason = await _reason(fleet, api, "mongodb", "connection refused")
    assert reason == f"MongoDB: 127.0.0.1:{closed_port}: connection refused"
    async with fleet.http.get(f"{api.url}/photos/any/640") as response:
        problem: dict[str, Any] = await response.json()
    assert problem["code"] == "store_unavailable"
    assert problem["detail"] == StoreUnavailableError.meaning()
    assert reason in api.log.read_text()
