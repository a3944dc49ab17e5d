"""Run an embedded RabbitMQ and MongoDB that accept only TLS, with certificates of a private CA."""

import asyncio
import functools
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from photo_pipeline.embedded import mongod, rabbitmq_node
from photo_pipeline.embedded.launch import Launch
from photo_pipeline.embedded.ports import LOOPBACK, is_free
from photo_pipeline.embedded.process import Server, start_on_free_ports
from photo_pipeline.embedded.rabbitmq import RabbitMQ
from photo_pipeline.embedded.servers import EmbeddedServers, find_binaries

CERTIFICATES: Final = f"""
set -e
openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 \
  -subj "/CN=A private CA" -addext keyUsage=keyCertSign -keyout ca.key -out ca.crt
openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes \
  -subj "/CN=server" -keyout tls.key -out tls.csr
printf 'subjectAltName=IP:{LOOPBACK}' > names
openssl x509 -req -in tls.csr -CA ca.crt -CAkey ca.key -CAcreateserial -days 2 \
  -extfile names -out tls.crt
cat tls.crt tls.key > tls.pem
"""


@dataclass(frozen=True, slots=True)
class Certificates:
    """The files of a CA and of one server, in one folder."""

    folder: Path

    @property
    def authority(self) -> Path:
        """The certificate that clients must trust."""
        return self.folder / "ca.crt"


async def make_certificates(folder: Path) -> Certificates:
    """Create a CA and a certificate for 127.0.0.1."""
    folder.mkdir(parents=True)
    process = await asyncio.create_subprocess_exec(
        *("sh", "-c", CERTIFICATES),
        cwd=folder,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    output, _ = await process.communicate()
    assert process.returncode == 0, output.decode()
    return Certificates(folder)


@asynccontextmanager
async def encrypted_servers(
    folder: Path, certificates: Certificates
) -> AsyncIterator[EmbeddedServers]:
    """Run both servers with all their files in *folder*."""
    binaries = await find_binaries()
    mongo = await start_on_free_ports(
        Server, 1, functools.partial(_mongod, binaries.mongod, folder / "mongod", certificates)
    )
    try:
        plan = functools.partial(_rabbitmq, binaries.rabbitmq, folder / "rabbitmq", certificates)
        rabbitmq = await start_on_free_ports(RabbitMQ, rabbitmq_node.PORTS, plan)
        try:
            yield EmbeddedServers(rabbitmq.url, mongo.url, rabbitmq, mongo)
        finally:
            await rabbitmq.stop()
    finally:
        await mongo.stop()


def _mongod(binary: Path, folder: Path, certificates: Certificates, ports: Sequence[int]) -> Launch:
    launch = mongod.plan(binary, folder, ports)
    options = {
        "--tlsMode": "requireTLS",
        "--tlsCertificateKeyFile": str(certificates.folder / "tls.pem"),
        "--tlsCAFile": str(certificates.authority),
    }
    arguments = [part for option in options.items() for part in option]
    return replace(
        launch,
        url=f"{launch.url}&tls=true",
        command=[*launch.command, *arguments, "--tlsAllowConnectionsWithoutCertificates"],
    )


def _rabbitmq(
    scripts: Path, folder: Path, certificates: Certificates, ports: Sequence[int]
) -> Launch:
    launch = rabbitmq_node.plan(scripts, folder, ports)
    configuration = folder / "conf/rabbitmq.conf"
    text = configuration.read_text().replace("listeners.tcp.1", "listeners.ssl.1")
    text += f"""listeners.tcp = none
ssl_options.cacertfile = {certificates.authority}
ssl_options.certfile = {certificates.folder}/tls.crt
ssl_options.keyfile = {certificates.folder}/tls.key
"""
    configuration.write_text(text)
    return replace(
        launch,
        url=launch.url.replace("amqp://", "amqps://"),
        probe=functools.partial(_accepts_connections, ports[0]),
    )


async def _accepts_connections(port: int) -> bool:
    return not is_free(port)
