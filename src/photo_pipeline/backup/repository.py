"""Use a repository of restic, which does the encryption, the history and the remote storage.

This works with restic 0.14, which Debian 12 has, and with newer releases.
"""

import asyncio
import hashlib
import json
import math
import os
import re
import shutil
import tempfile
import time
from collections.abc import AsyncIterator, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from itertools import takewhile
from pathlib import Path
from typing import IO, Any, Final, override

from pydantic import BaseModel, TypeAdapter

from photo_pipeline.backup.programs import (
    PROGRESS_INTERVAL_S,
    OnLine,
    ProgramResult,
    format_size,
    run_program,
    show,
)
from photo_pipeline.errors import (
    BackupError,
    MissingProgramError,
    MissingRepositoryError,
    reading_setting,
)
from photo_pipeline.runtime.settings.restic import (
    BACKUP_FILE,
    REPOSITORY,
    absolute_repository,
    restic_environment,
)
from photo_pipeline.runtime.text.user_input import read_text
from photo_pipeline.storage.blobs import ORIGINALS
from photo_pipeline.storage.identity.generation import Generation

HOST: Final = "photo-pipeline"  # fixed, because each container has another name
SITE_HOST: Final = "photo-pipeline-site"  # of the snapshots with the site's own files
LATEST: Final = "latest"
OPEN_TIMEOUT_S: Final = 120.0  # restic would try to reach an unavailable server for 15 minutes
CHECK_TIMEOUT_S: Final = 30.0  # the same limit while somebody waits at a terminal
UNREAD_FILES: Final = 3  # the exit status of a backup that could not read some files
MAX_PASSES: Final = 3  # of a backup that keeps missing an original
MAX_OVERLAP: Final = timedelta(days=1)  # after a move, the old server may make one more backup
LOCK_RETRY_INTERVAL_S: Final = 10.0
CHECKED_SAMPLE: Final = "200M"
"""How much data a check reads. restic turns this into a number of random files, whose sizes differ,
so it is well below the limit of 500 MB."""
LET_USER_READ: Final = "run the command as the user of the roles, and let that user read every file"

_STORAGE_TAG: Final = "storage="
_GENERATION_TAG: Final = "generation="
_NO_PHOTOS_TAG: Final = "photos=none"
_NOT_REMOVED: Final = "unable to remove"  # restic may print this, and end with status 0
_LOCKED: Final = "repository is already locked"
_RETRY: Final = "retrying after"
_RETRY_PREFIX: Final = re.compile(rf".*{_RETRY} \S+ ")
_SUBPROCESS_PREFIXES: Final = ("subprocess ", "rclone: ")
"""restic puts these before each line of ssh and of rclone, such as a server's banner."""
_STACK_FRAME: Final = re.compile(r"^.+\n\s*\S+\.(go|s):\d+$", re.MULTILINE)  # function, and file
_CREDENTIALS: Final = re.compile(r"(?<=://).*@|[,?].*")  # in a URL, or in the options of rclone
_NO_REPOSITORY: Final = "Is there a repository at the following location?"
_WRONG_PASSWORD: Final = "wrong password"  # noqa: S105  # a part of restic's message
_NO_BUCKET: Final = "bucket does not exist"
_REFUSED_KEY: Final = re.compile(
    r"access key|access denied|request signature|signature validation|key '.*' is not valid"
    r"|no credentials| unauthorized| forbidden",
    re.IGNORECASE,
)
"""The responses of S3 services to a wrong key. restic prints only their text, and no code."""
_NO_CONNECTION: Final = re.compile(r"dial tcp|x509: |tls: ")
_MACHINE_VARIABLES: Final = re.compile(r"PATH|HOME|TMPDIR|SSL_CERT_\w+|(?i:\w+_proxy)")


class BackupSnapshot(BaseModel, frozen=True):
    """One backup in the repository."""

    id: str
    short_id: str
    time: datetime
    tags: tuple[str, ...] = ()
    paths: tuple[Path, ...] = ()  # the folder that restic has read

    @property
    def storage_id(self) -> str | None:
        """The id of the installation that made this backup."""
        return self._value_of(_STORAGE_TAG)

    @property
    def generation(self) -> Generation | None:
        """The generation of its database; a stored snapshot may have none."""
        return Generation.parse(self._value_of(_GENERATION_TAG) or "")

    def _value_of(self, prefix: str) -> str | None:
        tags = (tag for tag in self.tags if tag.startswith(prefix))
        return next((tag.removeprefix(prefix) for tag in tags), None)

    @property
    def has_photos(self) -> bool:
        return _NO_PHOTOS_TAG not in self.tags

    @property
    def is_of_bucket(self) -> bool:
        """Whether the site's photos were in a bucket. Its copy is named by the storage id."""
        return not self.has_photos or any(path.name == self.storage_id for path in self.paths)

    @override
    def __str__(self) -> str:
        return f"{self.short_id} from {self.time.astimezone(UTC):%F %T} UTC"


def latest_snapshot(snapshots: Sequence[BackupSnapshot]) -> BackupSnapshot:
    """Return the newest snapshot of the latest generation; *snapshots* are sorted by time.

    A superseded server may have a later one, because of its clock or a backup that was paused.
    """
    # A snapshot without a generation is from a rollback, and makes the earlier ones obsolete.
    newest_first = takewhile(lambda each: each.generation, reversed(snapshots))
    return max(newest_first, key=_generation_number, default=snapshots[-1])


def _generation_number(snapshot: BackupSnapshot) -> int:
    return snapshot.generation.number if snapshot.generation else 0


def with_photos(snapshots: Sequence[BackupSnapshot], storage_id: str) -> list[BackupSnapshot]:
    """Return this installation's snapshots that have photos, the newest first."""
    found = [each for each in snapshots if each.has_photos and each.storage_id == storage_id]
    return found[::-1]


def superseding_snapshot(
    snapshots: Sequence[BackupSnapshot], own: Generation
) -> BackupSnapshot | None:
    """Return the latest snapshot if it is from a restore that supersedes the generation *own*."""
    if not snapshots:
        return None
    latest = latest_snapshot(snapshots)
    return latest if latest.generation and latest.generation.supersedes(own) else None


def rival_snapshot(snapshots: Sequence[BackupSnapshot]) -> BackupSnapshot | None:
    """Return the newest snapshot of a superseded server, if that server has kept running.

    Either it or the server of the latest snapshot may then be the live site.
    """
    if not snapshots:
        return None
    latest = latest_snapshot(snapshots)
    first = next(each for each in snapshots if each.generation == latest.generation)
    earlier = [each for each in snapshots if _generation_number(each) < _generation_number(latest)]
    if earlier and earlier[-1].time - first.time > MAX_OVERLAP:
        return earlier[-1]
    return None


@dataclass(frozen=True, slots=True)
class BackupSummary:
    """The id of a new snapshot, the size of its files, and how much of that was new."""

    snapshot_id: str
    files: int
    total_bytes: int
    added_bytes: int
    vanished: Sequence[Path]  # removed after restic had listed them
    unreadable: Sequence[Path] = ()  # files and folders that the snapshot lacks


@dataclass(frozen=True, slots=True)
class Repository:
    """The repository that *environment* names. The methods raise BackupError."""

    program: str
    environment: Mapping[str, str]
    options: Sequence[str] = ()
    open_timeout_s: float = OPEN_TIMEOUT_S
    lock_timeout_s: float = 0.0  # how long a new snapshot waits for another command's lock

    @classmethod
    def from_environment(cls) -> Repository:
        """Raise a SetupError if restic or one of its settings is missing."""
        return cls._from_variables(os.environ)

    @classmethod
    def from_backup_env(cls, backup_env: Mapping[str, str]) -> Repository:
        """Return the repository that *backup_env* alone opens, for a short look without a cache."""
        names = filter(_MACHINE_VARIABLES.fullmatch, os.environ)
        of_machine = {name: os.environ[name] for name in names}
        repository = cls._from_variables({**of_machine, **backup_env})
        return replace(repository, options=("--no-cache",), open_timeout_s=CHECK_TIMEOUT_S)

    @classmethod
    def _from_variables(cls, variables: Mapping[str, str]) -> Repository:
        environment = restic_environment(variables)
        program = shutil.which("restic")
        if program is None:
            raise MissingProgramError("restic is not installed; on Debian: apt-get install restic")
        progress = {"RESTIC_PROGRESS_FPS": str(1 / PROGRESS_INTERVAL_S)}
        return cls(str(Path(program).absolute()), environment | progress)

    @property
    def location(self) -> str:
        return self.environment.get(REPOSITORY) or self.environment[f"{REPOSITORY}_FILE"]

    @property
    def folder(self) -> Path | None:
        """The repository's folder, if it is on this machine."""
        url = self._url
        return Path(url).resolve() if url.startswith("/") else None

    @property
    def name(self) -> str:
        """Names the repository for people, without any password."""
        return self._url if self.folder else _CREDENTIALS.sub("", self._url)

    @property
    def _url(self) -> str:
        if REPOSITORY in self.environment:
            return self.location
        with reading_setting(f"{REPOSITORY}_FILE"):
            return absolute_repository(read_text(Path(self.location)).strip())

    @property
    def location_hash(self) -> str:
        """Identifies the repository without its URL, which may contain a password."""
        return hashlib.sha256(self.location.rstrip("/").encode()).hexdigest()

    async def snapshots(self, host: str = HOST) -> list[BackupSnapshot]:
        """Return the snapshots of *host*, oldest first. Every command opens the repository so.

        Raises MissingRepositoryError if there is no repository.
        """
        problem = f"no response in {self.open_timeout_s:.0f} s"
        cause: BackupError | None = None  # counts only if restic fails

        def on_error(line: str) -> None:
            nonlocal problem, cause
            if not _is_own(line):
                return
            text = _parse(line).get("message", line).partition("\n")[0]
            reason = _RETRY_PREFIX.sub("", text)
            if _RETRY in line:
                # Since 0.17, restic also retries requests that can never succeed.
                if refusal := self._refusal(reason):
                    raise refusal
                problem = reason
                _show_retry(line)
            elif _NO_CONNECTION.search(reason):
                cause = cause or self._unreachable(reason)
            else:
                cause = cause or self._refusal(reason)

        arguments = ("--no-lock", "--json", f"--host={host}")
        try:
            async with asyncio.timeout(self.open_timeout_s):
                lines = await self._run("snapshots", *arguments, on_error=on_error)
        except TimeoutError:
            raise cause or self._unreachable(problem) from None
        except BackupError as error:
            raise cause or error from None
        snapshots = TypeAdapter(list[BackupSnapshot] | None).validate_json(lines[-1]) or []
        return sorted(snapshots, key=lambda snapshot: snapshot.time)

    def _unreachable(self, reason: str) -> BackupError:
        return BackupError(
            f"restic cannot reach {self.name} ({reason}); "
            f"check the network, and {REPOSITORY} in {BACKUP_FILE}"
        )

    def _refusal(self, reason: str) -> BackupError | None:
        """Return the error for a wrong key or a missing bucket, if *reason* names one."""
        if _REFUSED_KEY.search(reason):
            return self._refused_key(reason)
        if _NO_BUCKET in reason:
            return MissingRepositoryError(f"restic finds no repository: {reason}")
        return None

    def _refused_key(self, reason: str) -> BackupError:
        return BackupError(
            f"{self.name} refuses the access key ({reason}); check the bucket's name and its key "
            f"in {BACKUP_FILE}: for S3, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
        )

    async def create(self) -> None:
        await self._run("init")

    async def unlock(self, ended_host: str) -> None:
        """Remove the locks of backups that were killed; the previous one ran on *ended_host*.

        restic by itself takes the lock of another host for stale only after 30 minutes.
        """
        lock_ids = await self._run("list", "locks", "--no-lock", "--quiet")
        if not lock_ids:
            return
        hosts = set()
        for lock_id in lock_ids:
            lines = await self._run("cat", "lock", lock_id, "--no-lock", "--quiet")
            hosts.add(json.loads("".join(lines))["hostname"])
        was_another_container = hosts == {ended_host} and ended_host != os.uname().nodename
        await self._run("unlock", *(["--remove-all"] if was_another_container else []))

    async def back_up(
        self,
        folder: Path,
        *,
        excluded: Sequence[str],
        database: str,
        storage_id: str,
        has_photos: bool = True,
        generation: Generation | None = None,
    ) -> BackupSummary:
        """Make a snapshot of *folder*, without the files and folders with the *excluded* names.

        restic reads in the order of names. So it reads the originals before their upload records,
        and the recovery records last.
        """
        options = [f"--host={HOST}", f"--tag={database}", f"--tag={_STORAGE_TAG}{storage_id}"]
        if generation:
            options.append(f"--tag={_GENERATION_TAG}{generation}")
        if not has_photos:
            options.append(f"--tag={_NO_PHOTOS_TAG}")
        for _ in range(MAX_PASSES):
            summary = await self._back_up(folder, options, [folder / name for name in excluded])
            if not any(_is_replaced_original(path, folder) for path in summary.vanished):
                return summary
            # restic has listed the photo's folder too early, and may have neither of its files.
            show("  an original was replaced meanwhile; copying what has changed")
        raise BackupError("the backup is incomplete, because originals kept changing; repeat it")

    async def back_up_site(self, folder: Path, *, excluded: Sequence[Path]) -> BackupSummary:
        """Make a snapshot of the site's *folder*, which ``snapshots`` does not list."""
        summary = await self._back_up(folder, [f"--host={SITE_HOST}", "--exclude-caches"], excluded)
        if unreadable := summary.unreadable:
            raise BackupError(
                f"the backup is incomplete: restic cannot read {unreadable[0]} "
                f"({len(unreadable)} in all); {LET_USER_READ}"
            )
        return summary

    async def _back_up(
        self, folder: Path, options: Sequence[str], excluded: Sequence[Path]
    ) -> BackupSummary:
        exclusions = [f"--exclude={_escaped(path)}" for path in excluded]
        summary: dict[str, Any] = {}

        def on_output(line: str) -> None:
            message = _parse(line)
            if message.get("message_type") == "summary":
                summary.update(message)
            elif message.get("message_type") == "status" and message.get("seconds_elapsed"):
                done = format_size(message.get("bytes_done", 0))
                show(f"  {done} of {format_size(message.get('total_bytes', 0))}")

        command = [self.program, "backup", "--json", *options, *exclusions, "."]
        environment = {**self.environment, "PWD": str(folder)}
        deadline = time.monotonic() + self.lock_timeout_s  # restic 0.14 lacks --retry-lock
        while True:
            result = await run_program(
                command, environment=environment, folder=folder, on_output=on_output
            )
            is_locked = result.status and any(_LOCKED in line for line in result.errors)
            if not is_locked or time.monotonic() >= deadline:
                break
            show("  waiting for another command's lock on the repository")
            await asyncio.sleep(LOCK_RETRY_INTERVAL_S)
        unread = []
        if result.status == UNREAD_FILES:
            unread = _unread_files(result, folder)
        elif result.status:
            raise _failure("backup", result)
        vanished = set(filter(_has_vanished, unread))
        return BackupSummary(
            snapshot_id=summary["snapshot_id"][:8],
            files=summary["total_files_processed"],
            total_bytes=summary["total_bytes_processed"],
            added_bytes=summary["data_added"],
            vanished=sorted(vanished),
            unreadable=sorted(set(unread) - vanished),
        )

    async def check(self) -> None:
        """Check the structure, and a sample of the data. A backup alone trusts restic's index."""
        sample = f"--read-data-subset={CHECKED_SAMPLE}"
        await self._run("check", "--no-lock", "--with-cache", sample)

    async def forget(self, keep_s: float, hosts: Sequence[str], kept: Collection[str] = ()) -> None:
        """Remove each host's snapshots that are *keep_s* older than its latest, and their data.

        The snapshots with the ids *kept* stay.
        """
        hours = math.ceil(keep_s / 3600)
        selection = [
            *(f"--host={host}" for host in hosts),
            "--group-by=host",  # otherwise the snapshots of a former folder would stay for ever
            f"--keep-within={hours}h",
        ]
        if kept:  # restic could spare a tag, but a new tag changes the id that the operator knows
            lines = await self._run("forget", *selection, "--dry-run", "--json")
            expired = [each for group in json.loads(lines[-1]) for each in group["remove"] or ()]
            selection = [each["id"] for each in expired if each["id"] not in kept]
        if selection:
            # Without --max-unused=0, erased photos could stay in the repository.
            await self._run("forget", *selection, "--prune", "--max-unused=0")

    async def index_ids(self) -> set[str]:
        """Return the ids of the index files, which change whenever data is added or pruned."""
        return set(await self._run("list", "index", "--no-lock", "--quiet"))

    async def restored_bytes(self, snapshot: BackupSnapshot) -> int:
        lines = await self._run("stats", "--no-lock", "--json", snapshot.id)
        return int(json.loads(lines[-1])["total_size"])

    async def file_bytes(self, snapshot: BackupSnapshot, name: str) -> int:
        """Return the size of a file at the top of *snapshot*; 0 if it has no such file."""
        lines = await self._run("ls", "--no-lock", "--json", snapshot.id, "/")
        return sum(node.get("size", 0) for node in map(_parse, lines) if node.get("name") == name)

    async def files(self, snapshot: BackupSnapshot) -> AsyncIterator[tuple[str, int]]:
        """Yield the relative path and the size of each file of *snapshot*, folder by folder."""
        with tempfile.TemporaryFile() as listing:  # it may be too large for memory
            await self._run("ls", "--no-lock", "--json", snapshot.id, output=listing)
            listing.seek(0)
            for line in listing:
                node = _parse(line.decode())
                if node.get("type") == "file":
                    yield node["path"].removeprefix("/"), node.get("size", 0)

    async def restore(self, snapshot: BackupSnapshot, target: Path, filters: Sequence[str]) -> None:
        """Write the files of *snapshot* that pass restic's *filters* into *target*."""
        # Without a lock, so that the lock of a lost machine does not delay its restore.
        await self._run("restore", "--no-lock", f"--target={target}", *filters, snapshot.id)

    async def restore_files(
        self, snapshot: BackupSnapshot, target: Path, paths: Iterable[str]
    ) -> None:
        """Write those of the relative *paths* that *snapshot* has into *target*."""
        filters = [f"--include={_escaped(Path('/', path))}" for path in paths]
        await self.restore(snapshot, target, filters)

    async def write_tar(self, snapshot: BackupSnapshot, file: IO[bytes]) -> None:
        """Write all files of *snapshot* to *file*, as a tar archive."""
        await self._run("dump", "--no-lock", "--quiet", snapshot.id, "/", output=file)

    async def _run(
        self,
        command: str,
        *arguments: str,
        output: IO[bytes] | None = None,
        on_error: OnLine | None = None,
    ) -> list[str]:
        """Return the lines that restic prints, unless they go to *output*."""
        lines: list[str] = []
        result = await run_program(
            [self.program, command, *self.options, *arguments],
            environment=self.environment,
            output=output,
            on_output=lines.append,
            on_error=on_error or _show_retry,
        )
        if result.status or any(_NOT_REMOVED in line for line in _own_errors(result)):
            raise _failure(command, result)
        return lines


async def check_repository(backup_env: Mapping[str, str]) -> bool:
    """Return whether the repository of *backup_env* exists, and write nothing.

    Raises BackupError if its server is unreachable, or if the access key or the password is wrong.
    """
    try:
        await Repository.from_backup_env(backup_env).snapshots()
    except MissingRepositoryError:
        return False
    return True


def _is_own(line: str) -> bool:
    """Return whether restic itself has written this *line* of its standard error."""
    return not line.startswith(_SUBPROCESS_PREFIXES)


def _own_errors(result: ProgramResult) -> list[str]:
    return [line for line in result.errors if _is_own(line)]


def _show_retry(line: str) -> None:
    if _RETRY in line:
        show(f"  {line}")


def _parse(line: str) -> dict[str, Any]:
    """Return a JSON message of restic; empty if *line* is plain text."""
    try:
        return dict(json.loads(line[line.index("{") :]))
    except ValueError:
        return {}


def _escaped(path: Path) -> str:
    """Return the pattern that matches only *path*."""
    return "".join(f"\\{letter}" if letter in "\\*?[" else letter for letter in str(path))


def _failure(command: str, result: ProgramResult) -> BackupError:
    reason = _reason(result.status, result.errors)  # ssh may explain why it cannot connect
    own_reason = _reason(result.status, _own_errors(result))
    if _WRONG_PASSWORD in own_reason:
        return BackupError(
            "RESTIC_PASSWORD is not the password of the repository; "
            f"use the {BACKUP_FILE} that made its backups, or name another repository"
        )
    if _NO_REPOSITORY in own_reason:
        return MissingRepositoryError(f"restic finds no repository: {reason}")
    return BackupError(f"restic {command} failed: {reason}")


def _reason(status: int, errors: Sequence[str]) -> str:
    """Return the end of restic's *errors*, without retries and stack traces."""
    text = "\n".join(_parse(line).get("message", line) for line in errors)
    lines = _STACK_FRAME.sub("", text).splitlines()
    return ProgramResult(status, [line for line in lines if line and _RETRY not in line]).reason


def _unread_files(result: ProgramResult, folder: Path) -> list[Path]:
    """Return the files that restic could not read; raise BackupError if it names none."""
    messages = map(_parse, _own_errors(result))
    unread = [each["item"] for each in messages if each.get("message_type") == "error"]
    if not unread:
        raise _failure("backup", result)
    return [folder / item for item in unread]


def _is_replaced_original(vanished: Path, folder: Path) -> bool:
    """Return whether *vanished* was an original of a photo that still has one."""
    for parent in vanished.parents:
        if parent.parent.parent == folder / ORIGINALS:  # originals/<shard>/<photo id>
            return any(names for _, _, names in os.walk(parent))
    return False


def _has_vanished(path: Path) -> bool:
    try:
        path.lstat()
    except OSError as error:
        return isinstance(error, FileNotFoundError)
    return False
