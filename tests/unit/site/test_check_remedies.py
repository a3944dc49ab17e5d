"""``photo-pipeline check`` finds the remedy for a server's error from the driver's error."""

from contextlib import nullcontext
from datetime import timedelta
from unittest.mock import AsyncMock

import pytest
from pymongo.errors import OperationFailure, WriteError, WTimeoutError

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.pipeline.broker.connection import amqp_errors
from photo_pipeline.pipeline.broker.inspection import BrokerState
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.runtime.finding import failed, ok
from photo_pipeline.runtime.settings import BrokerSettings, StoreSettings, read_settings
from photo_pipeline.site.check import running, servers
from photo_pipeline.site.check.running import running_findings
from photo_pipeline.storage.mongo.client import mongo_errors, open_database
from photo_pipeline.storage.mongo.events.purges import MongoPurges, PurgeBacklog
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses
from photo_pipeline.storage.mongo.photos import MongoPhotos
from support.pipeline import make_photo
from support.servers.shared_database import separate_database


@pytest.mark.parametrize(
    ("driver_error", "remedy", "lasting"),
    [
        ("ACCESS_REFUSED - Login was refused using PLAIN", "change them in PHOTO_AMQP_URL", False),
        ("one of ['Connection.OpenOk']", "add_vhost", False),
        ("ACCESS_REFUSED - configure access to queue refused", "set_permissions", False),
        ("PRECONDITION_FAILED - inequivalent arg", "PHOTO_TOPOLOGY_PREFIX", True),
        ("certificate verify failed: self-signed certificate", "SSL_CERT_FILE", True),
        ("certificate verify failed: Hostname mismatch", "correct the host", True),
        ("certificate verify failed: certificate has expired", "renew", True),
        ("[Errno 111] Connect call failed", "start RabbitMQ", False),
        ("[SSL: WRONG_VERSION_NUMBER] wrong version number", "turn on TLS in RabbitMQ", False),
        ("[Errno 104] Connection reset by peer", "correct the port or TLS", False),
        ("NOT_ALLOWED - queue limit is reached", "correct that in RabbitMQ", False),
    ],
)
async def test_rabbitmq_error_has_its_remedy(
    monkeypatch: pytest.MonkeyPatch, driver_error: str, remedy: str, lasting: bool
) -> None:
    async def fail(*_: object) -> None:
        with amqp_errors():
            raise ConnectionError(driver_error)

    monkeypatch.setattr(servers, "inspect_broker", fail)

    finding = await servers.check_rabbitmq(BrokerSettings())

    assert remedy in finding.remedy
    assert finding.lasting is lasting


async def test_silent_rabbitmq_is_to_be_started(monkeypatch: pytest.MonkeyPatch) -> None:
    async def time_out(*_: object) -> None:
        with amqp_errors():
            raise TimeoutError

    monkeypatch.setattr(servers, "inspect_broker", time_out)

    finding = await servers.check_rabbitmq(BrokerSettings())

    assert finding.remedy.startswith("start RabbitMQ")


async def test_old_rabbitmq_says_how_to_replace_an_embedded_one(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    old_server = BrokerState(version="3.10.8", missing=0)
    monkeypatch.setattr(servers, "inspect_broker", AsyncMock(return_value=old_server))

    finding = await servers.check_rabbitmq(BrokerSettings())

    assert finding.remedy.startswith("upgrade to 4.2 or newer; with make run")
    assert "remove the system's package rabbitmq-server" in finding.remedy


@pytest.mark.parametrize(
    ("driver_error", "remedy", "lasting"),
    [
        ("Authentication failed.", "authSource", False),
        ("Command update requires authentication", "add a user and password", True),
        ("not authorized on photos to execute command", "readWrite", False),
        ("db:27017: [Errno 111] Connection refused", "start MongoDB", False),
        ("No servers found yet, Timeout: 5s", "start MongoDB", False),
        ("db:27017: connection closed", "correct the port or TLS", False),
        ('No replica set members match selector "Primary()", [Errno 111]', "no primary", False),
        ('No replica set members available for replica set name "rs1"', "replicaSet", False),
        ("waiting for replication timed out", "correct that in MongoDB", False),
        ("you are over your space quota", "correct that in MongoDB", False),
    ],
)
async def test_mongodb_error_has_its_remedy(
    monkeypatch: pytest.MonkeyPatch, closed_port: int, driver_error: str, remedy: str, lasting: bool
) -> None:
    async def fail(_: object) -> None:
        with mongo_errors():
            raise OperationFailure(driver_error)

    monkeypatch.setattr(servers, "inspect_database", fail)
    settings = StoreSettings(mongo_url=f"mongodb://127.0.0.1:{closed_port}/photos")

    finding = await servers.check_mongodb(settings)

    assert remedy in finding.remedy
    assert finding.lasting is lasting


@pytest.mark.parametrize(
    ("error", "is_unsupported"),
    [
        (OperationFailure("Failed to parse update: field must be of BSON type object"), True),
        (WriteError("Feature not supported: $$NOW"), True),
        (WTimeoutError("waiting for replication timed out"), False),
    ],
)
async def test_server_without_pipeline_updates_fails(
    monkeypatch: pytest.MonkeyPatch, error: Exception, is_unsupported: bool
) -> None:
    async def update_one(_: object, update: object) -> None:
        if isinstance(update, list) and "$$NOW" in str(update):
            raise error

    database = AsyncMock()
    database.__getitem__.return_value = AsyncMock(update_one=update_one)
    database.command.return_value = {"version": "8.0.0"}
    monkeypatch.setattr(servers, "open_database", lambda _: nullcontext(database))

    finding = await servers.check_mongodb(StoreSettings())

    assert str(error) in finding.text
    assert ("DocumentDB" in finding.remedy) is is_unsupported
    assert finding.lasting is is_unsupported


async def test_error_of_rabbitmq_is_not_repeated_for_each_consumer() -> None:
    error = "rabbitmq:5672: wrong user or password"
    own = {"MongoDB": ok(""), "RabbitMQ": failed(error, "restart it")}
    reasons = {"resize consumer": f"not connected to RabbitMQ at {error}", "webhooks": "401"}
    with separate_database() as url:
        async with open_database(url) as database:
            await MongoHealthReports(database).record("worker-1", reasons)
        findings = await running_findings(read_settings({"PHOTO_MONGO_URL": url}), own)
    assert list(findings) == ["running: webhooks"]


@pytest.mark.parametrize(
    ("ready", "is_paused", "failing", "expected"),
    [
        (3, False, {}, ["running: detect"]),
        (0, False, {}, []),
        (3, True, {}, []),
        (3, False, {"models": "downloading"}, ["running: models"]),
    ],
)
async def test_stage_without_a_worker_is_named_while_photos_wait(
    monkeypatch: pytest.MonkeyPatch, ready: int, failing: dict, expected: list, *, is_paused: bool
) -> None:
    counts = {
        "resize": QueueCount(ready=9, consumers=1),
        "detect": QueueCount(ready=ready, consumers=0),
    }
    monkeypatch.setattr(running, "count_existing", AsyncMock(return_value=counts))
    with separate_database() as url:
        async with open_database(url) as database:
            await MongoHealthReports(database).record("worker-1", failing)
            if is_paused:
                await MongoStagePauses(database).pause("detect")
        own = {"MongoDB": ok(""), "RabbitMQ": ok("")}
        findings = await running_findings(read_settings({"PHOTO_MONGO_URL": url}), own)
    assert list(findings) == expected


@pytest.mark.parametrize(
    ("minutes", "expected"), [(1, []), (6, ["a cache may still serve 1 photo: 403"])]
)
async def test_late_purges_are_named(
    monkeypatch: pytest.MonkeyPatch, minutes: int, expected: list[str]
) -> None:
    backlog = PurgeBacklog(pending=1, oldest=utc_now() - timedelta(minutes=minutes), error="403")
    monkeypatch.setattr(MongoPurges, "backlog", AsyncMock(return_value=backlog))
    own = {"MongoDB": ok(""), "RabbitMQ": failed("not asked", "")}
    with separate_database() as url:
        findings = await running_findings(read_settings({"PHOTO_MONGO_URL": url}), own)
    assert [finding.text for finding in findings.values()] == expected


async def test_unfinished_migrations_are_named() -> None:
    own = {"MongoDB": ok(""), "RabbitMQ": failed("not asked", "")}
    with separate_database() as url:
        async with open_database(url) as database:
            await MongoPhotos(database).insert(make_photo())
        findings = await running_findings(read_settings({"PHOTO_MONGO_URL": url}), own)
    assert "times of publication" in findings["running: migrations"].text
