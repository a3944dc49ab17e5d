"""Run PostgreSQL servers with pgvector, and PgBouncer, on 127.0.0.1."""

import asyncio
import os
import shutil
import signal
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory
from uuid import uuid4

import asyncpg
import psutil

from photo_pipeline.embedded.ports import is_free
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
    max_file_bytes: int | None = None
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
        limit = ("prlimit", f"--fsize={self.max_file_bytes}") if self.max_file_bytes else ()
        with log.open("ab") as output:
            self.process = await asyncio.create_subprocess_exec(
                *limit,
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

    async def start(self, *settings, replica_of=None, max_file_bytes=None):
        """Start a new server, or a streaming replica."""
        data = self.folder / f"server-{len(self.started)}"
        data.mkdir(mode=0o700)
        if IS_ROOT:
            shutil.chown(data, ACCOUNT["user"])
        server = Postgres(self.programs, data, next(own_ports()), settings, max_file_bytes)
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


@asynccontextmanager
async def pgbouncer(server: Postgres, *, ignored_parameters=()) -> AsyncIterator[int]:
    """Run PgBouncer in session mode in front of *server*, and yield its port."""
    port = next(own_ports())
    users = server.folder.with_name(f"pgbouncer-{port}.users")
    users.write_text(f'"{USER}" "{PASSWORD}"\n')
    config = users.with_suffix(".ini")
    config.write_text(
        f"[databases]\n* = host=127.0.0.1 port={server.port}\n"
        f"[pgbouncer]\nlisten_addr = 127.0.0.1\nlisten_port = {port}\nunix_socket_dir =\n"
        f"auth_type = scram-sha-256\nauth_file = {users}\npool_mode = session\n"
        f"ignore_startup_parameters = {','.join(ignored_parameters)}\n"
    )
    for file in (users, config):
        file.chmod(0o644)
    program = shutil.which("pgbouncer") or "/usr/sbin/pgbouncer"
    process = await asyncio.create_subprocess_exec(program, "--quiet", config, **ACCOUNT)

    async def accepts_queries():
        assert process.returncode is None
        with suppress(OSError):
            return await fetch_value(replace(server, port=port).url(), "SELECT true")
        return False

    try:
        await until(accepts_queries)
        yield port
    finally:
        with suppress(ProcessLookupError):
            process.kill()
        await process.wait()
