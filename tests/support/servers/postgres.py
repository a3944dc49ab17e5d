"""Run PostgreSQL servers with pgvector on 127.0.0.1."""

import asyncio
import os
import shutil
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from uuid import uuid4

import asyncpg
import psutil

from photo_pipeline.tools.embedded.ports import is_free
from support.programs import postgres
from support.servers.ports import own_ports
from support.waiting import until

USER = "postgres"
PASSWORD = "correct-horse"  # noqa: S105
SETTINGS = ("listen_addresses=127.0.0.1", "unix_socket_directories=", "fsync=off")
IS_ROOT = os.geteuid() == 0
ACCOUNT = {"user": "nobody"} if IS_ROOT else {}  # PostgreSQL refuses to run as root


@dataclass
class Postgres:
    """One server, which can be killed and started again."""

    programs: Path
    folder: Path
    port: int
    settings: tuple[str, ...]
    process: asyncio.subprocess.Process | None = None

    def url(self, database="postgres"):
        return f"postgresql://{USER}:{PASSWORD}@127.0.0.1:{self.port}/{database}"

    async def new_database(self):
        """Return the URL of an empty database."""
        name = f"t{uuid4().hex[:10]}"
        await execute(self.url(), f"CREATE DATABASE {name}")
        return self.url(name)

    async def run(self, program, *arguments):
        process = await asyncio.create_subprocess_exec(
            *(self.programs / program, "-D", self.folder, *arguments),
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
            cwd=self.folder,
            **ACCOUNT,
        )
        output, _ = await process.communicate()
        assert process.returncode == 0, output.decode()

    async def start(self):
        settings = (*SETTINGS, *self.settings, f"port={self.port}")
        log = self.folder.with_suffix(".log")
        with log.open("ab") as output:
            self.process = await asyncio.create_subprocess_exec(
                *(self.programs / "postgres", "-D", self.folder),
                *(f"--{setting}" for setting in settings),
                stdout=output,
                stderr=output,
                cwd=self.folder,
                **ACCOUNT,
            )

        async def accepts_queries():
            assert self.process.returncode is None, log.read_text()
            with suppress(OSError, asyncpg.CannotConnectNowError):
                return await fetch_value(self.url(), "SELECT true")
            return False

        await until(accepts_queries)

    def processes(self):
        first = psutil.Process(self.process.pid)
        return [first, *first.children()]

    def suspend(self):
        psutil.Process(self.process.pid).suspend()  # so that it starts no further process
        for process in self.processes():
            with suppress(psutil.NoSuchProcess):
                process.suspend()

    def resume(self):
        for process in self.processes():
            with suppress(psutil.NoSuchProcess):  # the resumed server reaps children that exited
                process.resume()

    async def kill(self):
        """End the server at once, without a checkpoint or a word to its clients."""
        if self.process is None or self.process.returncode is not None:
            return
        self.suspend()
        _, *children = self.processes()
        for child in children:
            with suppress(psutil.NoSuchProcess):
                child.kill()
        # The first process has to remove the shared memory, and to wait for its children.
        self.process.send_signal(signal.SIGQUIT)
        self.process.send_signal(signal.SIGCONT)
        await self.process.wait()
        await until(lambda: is_free(self.port))


class PostgresServers:
    """Starts servers with their files in *folder*."""

    def __init__(self, folder):
        self.folder = folder
        self.started = []
        self.programs = postgres().parent
        if IS_ROOT:
            folder.chmod(0o755)

    async def start(self, *settings, replica_of=None):
        """Start a new server, or a streaming replica."""
        data = self.folder / f"server-{len(self.started)}"
        data.mkdir(mode=0o700)
        if IS_ROOT:
            shutil.chown(data, ACCOUNT["user"])
        server = Postgres(self.programs, data, next(own_ports()), settings)
        self.started.append(server)
        if replica_of is None:
            password_file = data.with_suffix(".password")
            password_file.write_text(PASSWORD)
            password_file.chmod(0o644)
            account = (f"--username={USER}", f"--pwfile={password_file}", "--auth=scram-sha-256")
            await server.run("initdb", "--no-sync", "--no-locale", "--encoding=UTF8", *account)
        else:
            copying = ("--write-recovery-conf", "--no-sync", "--checkpoint=fast")
            await server.run("pg_basebackup", *copying, f"--dbname={replica_of.url()}")
        await server.start()
        return server


@asynccontextmanager
async def postgres_servers() -> AsyncIterator[PostgresServers]:
    with TemporaryDirectory(prefix="photo-pipeline-postgres-") as folder:
        servers = PostgresServers(Path(folder))
        try:
            yield servers
        finally:
            await asyncio.gather(*(server.kill() for server in servers.started))


async def execute(url, statements):
    connection = await asyncpg.connect(url)
    try:
        await connection.execute(statements)
    finally:
        await connection.close()


async def fetch_value(url, query):
    connection = await asyncpg.connect(url)
    try:
        return await connection.fetchval(query)
    finally:
        await connection.close()
