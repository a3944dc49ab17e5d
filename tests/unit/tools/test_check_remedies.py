"""``photo-pipeline check`` finds the remedy for a server's error from the driver's error."""

import pytest
from pymongo.errors import OperationFailure

from photo_pipeline.broker.connection import amqp_errors
from photo_pipeline.settings import BrokerSettings, StoreSettings
from photo_pipeline.storage.mongo.client import mongo_errors
from photo_pipeline.tools.check import servers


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
        ("anything else", "start RabbitMQ", False),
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


@pytest.mark.parametrize(
    ("driver_error", "remedy", "lasting"),
    [
        ("Authentication failed.", "authSource", False),
        ("Command update requires authentication", "add a user and password", True),
        ("not authorized on photos to execute command", "readWrite", False),
        ("anything else", "start MongoDB", False),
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
