"""Run ``backup`` and ``recover --from-backup`` with the real programs, and stop them halfway."""

import asyncio
import json
import os
import shutil
import signal
import tempfile
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import IO

import psutil

from photo_pipeline.embedded.servers import EmbeddedServers
from photo_pipeline.runtime.settings.settings_file import parse_settings_file
from photo_pipeline.storage.mongo.client import open_database
from support.backups import PRESETS, SIGNING_SECRET
from support.models import USUAL_NSFW_MODEL
from support.owners import KEYS
from support.programs import mongodump
from support.restic_keys import weaken_key
from support.servers.commands import NO_UNDERSTANDING, Ended, run_command
from support.servers.processes import Space, new_space
from support.servers.s3 import S3Server
from support.servers.template import RESTORE_WATCH, ForkedProcess, fork_command
from support.waiting import until

RESTORE = ("recover", "--from-backup", "latest")
DATA_BACKUP = ("restic", "backup", "--host=photo-pipeline")  # not that of the site's files
RESTIC = "set -a; . site/backup.env; restic"
POLL_S = 0.005  # a program may run for only some tens of milliseconds
_STARTED_AT = datetime.now(UTC)


def file_versions(folder: Path) -> dict[Path, int]:
    """Return when each file and folder last changed. A short-lived lock changes its folder."""
    return {path: path.stat().st_mtime_ns for path in folder.rglob("*")}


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
    """A machine with its own database, queues and storage, whose backups go to a shared place.

    Its restores look for a running site only once, unless it *is_patient*, as a real one is.
    """

    space: Space
    is_patient: bool = False

    @classmethod
    def new(cls, servers: EmbeddedServers, folder: Path, repository: Path) -> Server:
        site = folder / "site"
        site.mkdir(parents=True)
        (site / "presets.toml").write_text(PRESETS)
        space = new_space(servers, folder)
        settings = {
            "PHOTO_API_KEYS": KEYS,
            "PHOTO_SIGNING_SECRETS": SIGNING_SECRET,
            "PHOTO_PRESETS_FILE": str(site / "presets.toml"),
            "PHOTO_TRASH_S": "1d",
            "PHOTO_SETTINGS_FILE": str(site / "settings.env"),
        }
        (site / "settings.env").touch()
        (site / "backup.env").write_text(
            f"RESTIC_REPOSITORY={repository}\nRESTIC_PASSWORD=a-word\n"
            f"RESTIC_CACHE_DIR='{folder}/cache'\n"
        )
        return cls(replace(space, environment={**space.environment, **settings}))

    def with_photos_in(self, s3: S3Server, prefix: str) -> Server:
        settings = {"PHOTO_STORAGE_URL": s3.url(prefix), "TMPDIR": str(self.folder)}
        environment = {**self.space.environment, **s3.environment, **settings}
        return Server(replace(self.space, environment=environment, objects=s3.store(prefix)))

    @property
    def folder(self) -> Path:
        return self.space.storage.parent

    @property
    def environment(self) -> dict[str, str]:
        path = f"{mongodump().parent}:{os.environ['PATH']}"
        variables = {**self.space.environment, **NO_UNDERSTANDING, **USUAL_NSFW_MODEL, "PATH": path}
        return variables if self.is_patient else variables | {RESTORE_WATCH: "0"}

    def _environment_for(self, arguments: tuple[str, ...]) -> dict[str, str]:
        """Keep a bucket's copy out of the user's cache folder, whose models other commands need."""
        own_cache = {"XDG_CACHE_HOME": str(self.folder / "user-cache")}
        return self.environment | (own_cache if arguments[0] == "backup" else {})

    async def run(self, *arguments: str, status: int = 0, **variables: str) -> Ended:
        environment = self._environment_for(arguments) | variables
        ended = await run_command(*arguments, environment=environment)
        assert ended.status == status, f"status {ended.status}: {ended.output}{ended.errors}"
        return ended

    async def shell(self, commands: str) -> str:
        """Run *commands* beside the folder ``site``, and return their output."""
        shell = await asyncio.create_subprocess_exec(
            *("bash", "-euo", "pipefail", "-c", commands),
            cwd=self.folder,
            env={"PATH": os.environ["PATH"], "HOME": str(self.folder)},
            stdout=asyncio.subprocess.PIPE,
        )
        output, _ = await asyncio.wait_for(shell.communicate(), 120)
        assert shell.returncode == 0, output
        return output.decode()

    async def create_cheap_repository(self) -> None:
        """Create the repository with a key that saves each call of restic half a second."""
        await self.shell(f"{RESTIC} init")
        variables = parse_settings_file((self.folder / "site/backup.env").read_text())
        master_key = await self.shell(f"{RESTIC} cat masterkey --quiet")
        weaken_key(Path(variables["RESTIC_REPOSITORY"]), variables["RESTIC_PASSWORD"], master_key)

    def with_restic(self, script: str) -> dict[str, str]:
        """Return the variables with which *script* replaces the program, which is ``$restic``."""
        program = self.folder / "programs/restic"
        program.parent.mkdir(exist_ok=True)
        program.write_text(f"#!/bin/sh\nrestic={shutil.which('restic')}\n{script}\n")
        program.chmod(0o755)
        return {"PATH": f"{program.parent}:{self.environment['PATH']}"}

    def days_ago(self, days: int) -> dict[str, str]:
        """Return the variables with which restic dates its snapshots back."""
        at = _STARTED_AT - timedelta(days=days)
        dated = f'[ "$1" != backup ] || set -- "$@" --time "{at:%F %T}"'
        return self.with_restic(f'{dated}\nTZ=UTC exec "$restic" "$@"')

    async def backup_finding(self) -> dict[str, str]:
        """Return what ``check`` says of the backup."""
        public = {"PHOTO_PUBLIC_URL": "https://photos.example"}
        ended = await self.run("check", "--role", "api", "--json", **public)
        return json.loads(ended.output)["checks"]["backup"]

    @asynccontextmanager
    async def running(self, *arguments: str) -> AsyncIterator[Running]:
        with tempfile.TemporaryFile() as output:
            file = output.fileno()
            process = await fork_command(arguments, self._environment_for(arguments), file, file)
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

    async def make_heartbeat_due(self) -> None:
        await self.set_time("storage heartbeat", "at")

    async def forget_stopped_roles(self) -> None:
        await self.set_time("photo storage", "used_at")
