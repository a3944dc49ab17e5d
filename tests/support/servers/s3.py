"""Run a local S3 server, and inspect what it has stored."""

import json
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlencode
from uuid import uuid4

import obstore
from obstore.exceptions import BaseError
from obstore.store import S3Store

from photo_pipeline.embedded import seaweedfs
from photo_pipeline.embedded.launch import Launch
from photo_pipeline.embedded.process import Server, start_on_free_ports
from photo_pipeline.embedded.seaweedfs import BUCKET, CREDENTIALS
from support.waiting import until

if TYPE_CHECKING:  # benchmarks run without what it imports
    from support.servers.processes import Space

START_TIMEOUT_S = 150  # alone it takes 15
REGION = "us-east-1"
BACKUP_BUCKET = "backups"
BACKUP_KEY = {"AWS_ACCESS_KEY_ID": "backups", "AWS_SECRET_ACCESS_KEY": "only-for-backups"}
"""A second access key, which reaches only BACKUP_BUCKET."""


@dataclass(frozen=True, slots=True)
class S3Server:
    """A running server with one bucket; ``environment`` has the credentials for it."""

    endpoint: str
    server: Server

    @property
    def environment(self) -> dict[str, str]:
        """Variables for processes that use the server."""
        return dict(CREDENTIALS)

    def url(self, prefix: str = "") -> str:
        """Return a value for PHOTO_STORAGE_URL."""
        options = {"endpoint": self.endpoint, "region": REGION, "path_style": "true"}
        return f"s3://{BUCKET}/{prefix}?{urlencode(options)}"

    def space(self, space: Space) -> Space:
        """Return *space* with its photos on this server."""
        folder = uuid4().hex
        environment = self.environment | {"PHOTO_STORAGE_URL": self.url(folder)}
        return replace(
            space, environment={**space.environment, **environment}, objects=self.store(folder)
        )

    def new_url(self) -> str:
        """Return the URL of a folder that no other test uses."""
        return self.url(uuid4().hex)

    def store(self, prefix: str = "", bucket: str = BUCKET) -> S3Store:
        """Return a separate client, to inspect what the pipeline has stored."""
        return S3Store(
            bucket,
            prefix=prefix or None,
            endpoint=self.endpoint,
            region=REGION,
            access_key_id=CREDENTIALS["AWS_ACCESS_KEY_ID"],
            secret_access_key=CREDENTIALS["AWS_SECRET_ACCESS_KEY"],
            client_options={"allow_http": True, "timeout": "2s"},
            retry_config={"max_retries": 0},
        )

    async def restart_with(
        self, secret: str = CREDENTIALS["AWS_SECRET_ACCESS_KEY"], *, actions: str = "Admin"
    ) -> None:
        """Restart the server so that it accepts only *secret* for the key in ``environment``.

        *actions* are what it allows, such as ``Read,List``.
        """
        await self.server.kill()
        configuration = self.server.launch.folder / "s3.json"
        content = json.loads(configuration.read_text())
        identity = content["identities"][0]
        identity["credentials"][0]["secretKey"] = secret
        identity["actions"] = actions.split(",")
        configuration.write_text(json.dumps(content))
        await self.server.start()

    async def writable(self, bucket: str = BUCKET) -> bool:
        """Return whether the server accepts writes, which it does 15 s after its start."""
        try:
            for name in ("first", "second"):  # the server accepts the very first one at once
                await obstore.put_async(self.store("started", bucket), name, b"byte")
        except BaseError:
            return False
        return True


def _add_backup_key(configuration: Path) -> None:
    key, secret = BACKUP_KEY.values()
    credentials = [{"accessKey": key, "secretKey": secret}]
    identity = {"name": key, "credentials": credentials, "actions": [f"Admin:{BACKUP_BUCKET}"]}
    content = json.loads(configuration.read_text())
    content["identities"].append(identity)
    configuration.write_text(json.dumps(content))


@asynccontextmanager
async def s3_server(folder: Path, **more: str) -> AsyncIterator[S3Server]:
    """Run a server with all its files in *folder*.

    *more* are options of the S3 service, such as ``cert_file``.
    """
    binary = await seaweedfs.find_weed()
    assert binary is not None, "weed is missing: install the extra embedded"
    options = [f"-s3.{name.replace('_', '.')}={value}" for name, value in more.items()]

    def plan(ports: Sequence[int]) -> Launch:
        launch = seaweedfs.plan(binary, folder, ports)
        _add_backup_key(folder / "s3.json")
        return replace(launch, command=[*launch.command, *options])

    server = await start_on_free_ports(Server, seaweedfs.PORTS, plan)
    try:
        running = S3Server(server.url.partition("endpoint=")[2], server)
        await until(running.writable, within_s=START_TIMEOUT_S)
        yield running
    finally:
        await server.kill()
