"""Servers that accept only TLS, with certificates of a private CA."""

from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path

import pytest

from photo_pipeline.embedded.ports import free_ports
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.runtime.finding import Severity
from photo_pipeline.runtime.settings import BrokerSettings, StoreSettings
from photo_pipeline.site.check.servers import check_mongodb, check_rabbitmq
from support.paths import SAMPLES
from support.servers.processes import Fleet, new_space
from support.servers.s3 import s3_server
from support.servers.tls import Certificates, encrypted_servers, make_certificates
from support.waiting import until

PUBLIC = {"SSL_CERT_FILE": "", "SSL_CERT_DIR": "/etc/ssl/certs"}  # as in the image


@pytest.fixture(scope="module")
async def certificates(tmp_path_factory: pytest.TempPathFactory) -> Certificates:
    return await make_certificates(tmp_path_factory.mktemp("ca") / "files")


@pytest.fixture(scope="module")
async def encrypted(
    certificates: Certificates, tmp_path_factory: pytest.TempPathFactory
) -> AsyncIterator[EmbeddedServers]:
    async with encrypted_servers(tmp_path_factory.mktemp("tls"), certificates) as servers:
        yield servers


async def test_one_variable_makes_all_roles_trust_a_private_ca(
    encrypted: EmbeddedServers, certificates: Certificates, tmp_path: Path
) -> None:
    trust = PUBLIC | {"SSL_CERT_FILE": str(certificates.authority)}
    async with Fleet(new_space(encrypted, tmp_path)) as fleet:
        api = await fleet.start_api("all", environment=trust)
        photo = await fleet.upload(api, SAMPLES / "cat-small.jpg")
        assert (await fleet.outcome(api, photo))["status"] == "done"


async def test_the_same_variable_serves_s3(
    encrypted: EmbeddedServers, certificates: Certificates, tmp_path: Path
) -> None:
    (port,) = free_ports(1)
    async with s3_server(
        tmp_path / "s3",
        port_https=str(port),
        cert_file=str(certificates.folder / "tls.crt"),
        key_file=str(certificates.folder / "tls.key"),
    ) as server:
        environment = {
            **PUBLIC,
            **server.environment,
            "SSL_CERT_FILE": str(certificates.authority),
            "PHOTO_STORAGE_URL": replace(server, endpoint=f"https://127.0.0.1:{port}").new_url(),
        }
        async with Fleet(new_space(encrypted, tmp_path)) as fleet:
            api = await fleet.start_api("all", environment=environment)
            photo = await fleet.upload(api, SAMPLES / "cat-small.jpg")
            assert (await fleet.outcome(api, photo))["status"] == "done"


async def test_servers_of_an_unknown_ca_are_not_trusted(
    encrypted: EmbeddedServers, tmp_path: Path
) -> None:
    async with Fleet(new_space(encrypted, tmp_path)) as fleet:
        api = await fleet.start("api", environment=PUBLIC, ready=False)

        reason = "its certificate is from an unknown authority"

        def refuses() -> bool:
            return reason in api.log.read_text()

        async def readiness_names_the_reason() -> bool:
            async with fleet.http.get(f"{api.url}/readyz") as response:
                assert response.status == 503
                checks = (await response.json())["checks"]
            return checks["mongodb"].endswith(reason) and checks["rabbitmq"].endswith(reason)

        await until(refuses)
        await until(readiness_names_the_reason)  # a check may time out while the process starts


@pytest.mark.parametrize(
    ("host", "trusted", "reason"),
    [
        ("127.0.0.1", False, "its certificate is from an unknown authority"),
        ("localhost", True, "its certificate is for another host name"),
    ],
)
async def test_check_explains_certificates(
    encrypted: EmbeddedServers,
    certificates: Certificates,
    monkeypatch: pytest.MonkeyPatch,
    host: str,
    trusted: bool,
    reason: str,
) -> None:
    if trusted:
        monkeypatch.setenv("SSL_CERT_FILE", str(certificates.authority))
    broker = BrokerSettings(amqp_url=encrypted.amqp_url.replace("127.0.0.1", host))
    store = StoreSettings(mongo_url=encrypted.mongo_url.replace("127.0.0.1", host))
    for finding in (await check_rabbitmq(broker), await check_mongodb(store)):
        assert finding.verdict is Severity.FAILED
        assert finding.text.endswith(reason)
