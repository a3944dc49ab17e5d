"""Run real role processes, as an operator would."""

import asyncio
import io
import json
import os
import re
import signal
import sys
import time
from asyncio.subprocess import DEVNULL, Process
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path
from types import TracebackType
from typing import Any, Protocol, Self
from uuid import uuid4

import aiohttp
import psutil
from obstore.store import S3Store

from photo_pipeline.embedded.ports import LOOPBACK
from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.pipeline.worker.sandbox.process import START_TIMEOUT_S
from photo_pipeline.storage.blobs import IDENTITIES, RECOVERY_RECORDS
from photo_pipeline.storage.identity.generation import FOLDER as GENERATIONS
from support.http_contract import checking, http_contract
from support.models import USUAL_NSFW_MODEL
from support.paths import ROOT
from support.readiness import PROBE_INTERVAL_S, ReadinessReport
from support.servers.cluster import EmbeddedCluster
from support.servers.hosted_cluster import HostedCluster
from support.servers.network import Host
from support.servers.ports import own_ports
from support.servers.stored_files import StoredObject, files_in, objects_in
from support.servers.template import ForkedProcess, fork_command
from support.waiting import DEADLINE_S, until

DEBUG = {"PHOTO_LOG_LEVEL": "debug"}
NO_TRASH = {"PHOTO_TRASH_S": "0"}  # a deletion removes the files at once
NO_GATE = {"PHOTO_PRESETS_FILE": str(Path(__file__).with_name("no_gate.toml"))}
READ_AFTER_IMPORTS = ("PHOTO_", "AWS_", "HF_", "SSL_CERT_", "XDG_CACHE_HOME", "no_proxy")
"""A fork can have its own values of these variables. Only aiohttp reads SSL_CERT_… on import, so a
test of webhooks with a private CA needs a process that is not forked."""
MAX_QUOTED_LOG_CHARS = 4000
BROKER_FAILURE = re.compile(r'^(?=.*"event": "broker\.)(?=.*"level": "warning")', re.MULTILINE)
NO_BROKER_CHECKS = frozenset(
    {
        *("start-up", "mongodb", "storage", "uploads", "subscribers", "backup", "listeners"),
        *("models", "fallback model", "keys file", "presets file", "indexes", "webhooks"),
    }
)


@dataclass(frozen=True, slots=True, kw_only=True)
class Space:
    """Queues, database, storage and settings of one test.

    Photos are in the folder ``storage``, or in ``objects`` if these are given.
    """

    name: str
    storage: Path
    environment: Mapping[str, str]
    objects: S3Store | None = None

    @classmethod
    def on(
        cls, servers: EmbeddedServers | EmbeddedCluster | HostedCluster, *, name: str, storage: Path
    ) -> Space:
        base_url, _, query = servers.mongo_url.partition("?")
        database = f"{base_url.rsplit('/', 1)[0]}/{name}"
        return cls(
            name=name,
            storage=storage,
            environment={
                "PHOTO_AMQP_URL": servers.amqp_url,
                "PHOTO_MONGO_URL": f"{database}?{query}" if query else database,
                "PHOTO_STORAGE_URL": storage.as_uri(),
                "PHOTO_TOPOLOGY_PREFIX": f"{name}.",
                "PHOTO_RETRY_DELAYS_S": "0.2,0.4,0.8",
                "PHOTO_WEBHOOK_RETRY_DELAYS_S": "0.2,0.4,0.8",
                "PHOTO_LOG_FORMAT": "json",
                "PHOTO_HTTP_PORT": "0",
            },
        )

    @property
    def prefix(self) -> str:
        """The prefix of all queues and exchanges."""
        return self.environment["PHOTO_TOPOLOGY_PREFIX"]

    def files(self) -> list[Path | StoredObject]:
        """Every file of photos in the storage, temporary ones included."""
        of_site = {GENERATIONS, IDENTITIES, RECOVERY_RECORDS}
        return [path for path in self._all_files() if of_site.isdisjoint(path.parts)]

    def pictures(self) -> list[Path | StoredObject]:
        """The ``files`` except upload records."""
        return [path for path in self.files() if path.name != "upload.json"]

    def recovery_records(self) -> list[Path | StoredObject]:
        """The recovery records."""
        files = (path for path in self._all_files() if RECOVERY_RECORDS in path.parts)
        return [path for path in files if path.parts[-2] != "count"]

    def _all_files(self) -> list[Path | StoredObject]:
        if self.objects is None:
            return files_in(self.storage)
        return objects_in(self.objects, self.storage)


def new_space(servers: EmbeddedServers, folder: Path) -> Space:
    """Return a new, empty space with its files below *folder*."""
    return Space.on(servers, name=f"t{uuid4().hex[:10]}", storage=folder / "photos")


@dataclass(frozen=True, slots=True)
class RoleProcess:
    """A running ``python -m photo_pipeline --role …``."""

    process: Process | ForkedProcess
    url: str  # of its API, or of its probe port
    log: Path
    roles: str = ""

    @property
    def pid(self) -> int:
        return self.process.pid

    def sandbox(self) -> list[psutil.Process]:
        """Return the child processes of its sandbox, which it logs with the settings DEBUG."""
        lines = [line for line in self.log.read_text().splitlines() if '"child.started"' in line]
        assert lines, "the process has logged no child process"
        return [psutil.Process(json.loads(line)["child_pid"]) for line in lines]

    def kill(self) -> None:
        """Kill it as the kernel's out-of-memory killer would."""
        self.process.kill()

    async def terminate(self) -> int:
        """Ask it to stop; return its exit status."""
        self.process.send_signal(signal.SIGTERM)
        return await asyncio.wait_for(self.process.wait(), DEADLINE_S)


def _url(host: Host | None, port: int) -> str:
    return f"http://{host.address if host else LOOPBACK}:{port}"


class Served(Protocol):
    """Anything with the URL of an API."""

    @property
    def url(self) -> str: ...


class Fleet:
    """The role processes of one test, and an HTTP client for them.

    A process without a presets file or settings file gets NO_GATE, except with *default_gate*.
    """

    def __init__(self, space: Space, *, default_gate: bool = False) -> None:
        self._space = space
        self._default_gate = default_gate
        self._processes: list[RoleProcess] = []
        self._ports = own_ports()
        # The OpenAPI document must describe every response that a test gets.
        self.http = aiohttp.ClientSession(trace_configs=[checking(http_contract())])

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        await self.http.close()
        for role in self._processes:
            if role.process.returncode is None:
                with suppress(ProcessLookupError):
                    role.process.kill()
                await role.process.wait()
        if kind is not None:
            for role in self._processes:
                sys.stderr.write(
                    f"--- {role.log}\n{role.log.read_text()[-MAX_QUOTED_LOG_CHARS:]}\n"
                )

    async def start(
        self,
        roles: str,
        *,
        environment: Mapping[str, str] | None = None,
        source: Path = ROOT / "src",
        folder: Path | None = None,
        ready: bool = True,
        forked: bool = True,
        host: Host | None = None,
    ) -> RoleProcess:
        """Start a process with *roles* and wait until it is ready.

        *folder* is its home, temporary and working folder. Only a process that is not *forked* is
        the parent of its sandbox. A process on another *host* is never forked.
        """
        port = next(self._ports)
        log = self._space.storage.parent / f"{roles.replace(',', '-')}-{port}.log"
        log.parent.mkdir(parents=True, exist_ok=True)
        changes = {**self._space.environment, **(environment or {})}
        if not self._default_gate and "PHOTO_SETTINGS_FILE" not in changes:
            changes = NO_GATE | changes
        if host:
            changes |= {"PHOTO_HEALTH_HOST": host.address, "PHOTO_HTTP_HOST": host.address}
        variables = {
            **{k: v for k, v in os.environ.items() if not k.startswith("PHOTO_")},
            "PYTHONPATH": str(source),
            "PYTHONDONTWRITEBYTECODE": "",  # so that a copy of the source is compiled only once
            "PHOTO_HEALTH_PORT": str(port),
            # It doubles the CPU time of a photo. A release that is being pinned stores tags.
            **({"PHOTO_UNDERSTANDING": "off"} if source == ROOT / "src" else {}),
            **USUAL_NSFW_MODEL,
            **({"HOME": str(folder), "TMPDIR": str(folder)} if folder else {}),
            **changes,
        }
        as_usual = forked and source == ROOT / "src" and host is None
        with log.open("wb") as output:
            if as_usual and all(name.startswith(READ_AFTER_IMPORTS) for name in changes):
                command, file = ("--role", roles), output.fileno()
                process = await fork_command(command, variables, file, file, folder=folder)
            else:  # what the process imports, or how, may differ
                command = (sys.executable, "-m", "photo_pipeline", "--role", roles)
                process = await asyncio.create_subprocess_exec(
                    *(host.command(*command) if host else command),
                    env=variables,
                    cwd=folder,
                    stdin=DEVNULL,
                    stdout=output,
                    stderr=output,
                )
        role = RoleProcess(process, _url(host, port), log, roles)
        self._processes.append(role)
        if ready:
            await self.until_ready(role)
        return role

    async def start_api(self, roles: str = "api", **more: Any) -> RoleProcess:
        """Start a process that serves the API; its ``url`` is the API's.

        It is ready without RabbitMQ too, but most tests need the connection.
        """
        port = next(self._ports)
        environment = {"PHOTO_HTTP_PORT": str(port), **more.pop("environment", {})}
        role = await self.start(roles, environment=environment, **more)
        if more.get("ready", True):
            await self._until_connected_or_refused(role)
        return replace(role, url=_url(more.get("host"), port))

    async def until_ready(
        self, role: RoleProcess, *, ready: bool = True, within_s: float = START_TIMEOUT_S
    ) -> None:
        """Wait until the readiness probe returns the expected status.

        By default, a start has as much time as the product gives its models.
        """
        state = "ready" if ready else "unready"
        await self._until(role, state, lambda found: found.is_ready is ready, within_s)

    async def until_connected(
        self, role: RoleProcess, *, connected: bool = True, within_s: float = DEADLINE_S
    ) -> None:
        """Wait until the process has, or has lost, all its connections to RabbitMQ."""

        def is_reached(found: ReadinessReport) -> bool:
            of_broker = found.checks.keys() - NO_BROKER_CHECKS
            return {found.checks[name] == "ok" for name in of_broker} == {connected}

        await self._until(role, "connected" if connected else "disconnected", is_reached, within_s)

    async def _until_connected_or_refused(self, role: RoleProcess) -> None:
        """Wait for RabbitMQ, until the process warns of it: it may be down on purpose."""

        def is_settled(found: ReadinessReport) -> bool:
            is_connecting = "not connected to RabbitMQ" in " ".join(found.checks.values())
            return not is_connecting or bool(BROKER_FAILURE.search(role.log.read_text()))

        await self._until(role, "connected", is_settled, DEADLINE_S)

    async def _until(
        self,
        role: RoleProcess,
        state: str,
        is_reached: Callable[[ReadinessReport], bool],
        within_s: float,
    ) -> None:
        """Probe *role* until it has reached *state*. Fail at once if its process ends."""
        deadline = time.monotonic() + within_s
        while True:
            if (status := role.process.returncode) is not None:
                log = role.log.read_text()[-MAX_QUOTED_LOG_CHARS:]
                raise AssertionError(f"--role {role.roles} ended with {status}: {log}")
            found = await self._probe(role)
            if is_reached(found):
                return
            if time.monotonic() > deadline:
                problem = f"--role {role.roles} is not {state} within {within_s:g} s"
                raise AssertionError(f"{problem}; failing checks: {found.failures}")
            await asyncio.sleep(PROBE_INTERVAL_S)

    async def _probe(self, role: RoleProcess) -> ReadinessReport:
        try:
            async with self.http.get(f"{role.url}/readyz") as response:
                body = await response.json()
        except aiohttp.ClientError as error:
            return ReadinessReport(
                status=503, checks={"start-up": f"no response: {error}"}, expires={}
            )
        return ReadinessReport(response.status, body.get("checks", {}), expires={})

    async def upload(self, api: Served, path: Path, **fields: str) -> str:
        """Upload a file and return the photo's id."""
        form = aiohttp.FormData()
        form.add_field("file", io.BytesIO(path.read_bytes()), filename=path.name)
        for name, value in fields.items():
            form.add_field(name, value)
        async with self.http.post(f"{api.url}/upload/", data=form) as response:
            body = await response.json()
            assert response.status == 202, body
            return str(body["id"])

    async def status(self, api: Served, photo_id: str, wait_s: float = 0) -> dict[str, Any]:
        """Return the status document."""
        async with self.http.get(
            f"{api.url}/status/{photo_id}", params={"wait": wait_s}
        ) as response:
            document: dict[str, Any] = await response.json()
            assert response.status == 200, document
            return document

    async def outcome(
        self, api: Served, photo_id: str, within_s: float = DEADLINE_S
    ) -> dict[str, Any]:
        """Wait for the outcome of a photo and return its status document."""

        async def ended() -> dict[str, Any] | None:
            document = await self.status(api, photo_id, wait_s=5)
            return document if document["status"] in ("done", "failed") else None

        document = await until(ended, within_s=within_s)
        assert document is not None
        return document

    async def outcomes(
        self, api: Served, ids: Sequence[str], within_s: float = DEADLINE_S
    ) -> list[dict[str, Any]]:
        """Wait for all outcomes and return the status documents."""
        return await asyncio.gather(*(self.outcome(api, i, within_s) for i in ids))
