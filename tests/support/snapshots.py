"""Run ``backup`` and ``recover --from-backup`` with the real programs, and stop them halfway."""

import asyncio
import os
import signal
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime
from pathlib import Path
from typing import IO

import psutil

from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.tools.embedded.servers import EmbeddedServers
from support.backups import PRESETS, SIGNING_SECRET
from support.models import USUAL_NSFW_MODEL
from support.owners import KEYS
from support.programs import mongodump
from support.servers.commands import NO_UNDERSTANDING, Ended, run_command
from support.servers.processes import Space, new_space
from support.servers.template import ForkedProcess, fork_command
from support.waiting import until

RESTORE = ("recover", "--from-backup", "latest")
POLL_S = 0.005  # a program may run for only some tens of milliseconds


@dataclass(frozen=True)
class Running:
    """A command in the background, which prints to *output*."""

    process: ForkedProcess
    output: IO[bytes]

    def printed(self) -> str:
        return os.pread(self.output.fileno(), 1_000_000, 0).decode()

    async def until_printed(self, text: str) -> None:
        def has_printed() -> bool:
            assert self.process.returncode is None, self.printed()
            return text in self.printed()

        await until(has_printed, interval_s=POLL_S)

    async def program(self, *words: str) -> psutil.Process:
        """Wait for the child process whose command line has all *words*."""

        def find() -> psutil.Process | None:
            assert self.process.returncode is None, self.printed()
            with suppress(psutil.Error):
                for child in psutil.Process(self.process.pid).children():
                    names = {Path(argument).name for argument in child.cmdline()}
                    if names.issuperset(words) and "setpriv" not in names:
                        return child
            return None

        return await until(find, interval_s=POLL_S)

    async def kill(self) -> None:
        """Kill only the command itself, and wait until its programs have ended too."""
        children = psutil.Process(self.process.pid).children()
        self.process.kill()
        assert await self.process.wait() == -signal.SIGKILL
        await asyncio.to_thread(psutil.wait_procs, children, 30)


@dataclass(frozen=True)
class Server:
    """A machine with its own database, queues and storage, whose backups go to a shared place."""

    space: Space

    @classmethod
    def new(cls, servers: EmbeddedServers, folder: Path, repository: Path) -> "Server":
        folder.mkdir(exist_ok=True)
        (folder / "presets.toml").write_text(PRESETS)
        space = new_space(servers, folder)
        settings = {
            "PHOTO_API_KEYS": KEYS,
            "PHOTO_SIGNING_SECRETS": SIGNING_SECRET,
            "PHOTO_PRESETS_FILE": str(folder / "presets.toml"),
            "PHOTO_TRASH_S": "1d",
            "PHOTO_SETTINGS_FILE": str(folder / "settings.env"),
        }
        (folder / "settings.env").touch()
        (folder / "backup.env").write_text(
            f"RESTIC_REPOSITORY={repository}\nRESTIC_PASSWORD=a-word\n"
            f"RESTIC_CACHE_DIR={folder}/cache\n"
        )
        return cls(replace(space, environment={**space.environment, **settings}))

    @property
    def environment(self) -> dict[str, str]:
        path = f"{mongodump().parent}:{os.environ['PATH']}"
        return {**self.space.environment, **NO_UNDERSTANDING, **USUAL_NSFW_MODEL, "PATH": path}

    async def run(self, *arguments: str, status: int = 0, **variables: str) -> Ended:
        ended = await run_command(*arguments, environment=self.environment | variables)
        assert ended.status == status, ended.output + ended.errors
        return ended

    @asynccontextmanager
    async def running(self, *arguments: str) -> AsyncIterator[Running]:
        with tempfile.TemporaryFile() as output:
            file = output.fileno()
            process = await fork_command(arguments, self.environment, file, file)
            try:
                yield Running(process, output)
            finally:
                process.kill()
                await process.wait()

    async def set_time(self, record: str, field: str) -> None:
        """Set a time in the collection ``installation`` to long ago, instead of waiting."""
        async with open_database(self.space.environment["PHOTO_MONGO_URL"]) as database:
            long_ago = {field: datetime(2020, 1, 1, tzinfo=UTC)}
            await database["installation"].update_one({"_id": record}, {"$set": long_ago})

    async def forget_stopped_roles(self) -> None:
        await self.set_time("photo storage", "used_at")
