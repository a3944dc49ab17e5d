"""Run the programs that do the work of a backup, and show their progress."""

import asyncio
import signal
import subprocess
import sys
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import IO, Final, NamedTuple

from photo_pipeline.embedded.launch import die_with_parent
from photo_pipeline.runtime.text.user_input import printable

PROGRESS_INTERVAL_S: Final = 5
STOP_TIMEOUT_S: Final = 10.0  # in this time, restic removes its lock from the repository
MAX_LINE_BYTES: Final = 64 * 1024 * 1024  # restic prints all snapshots in one line
QUOTED_LINES: Final = 6

type OnLine = Callable[[str], None]


class ProgramResult(NamedTuple):
    """The exit status of a program, and the lines of its standard error."""

    status: int
    errors: Sequence[str]

    @property
    def reason(self) -> str:
        """The end of the program's errors, for a message."""
        if self.status < 0:
            return f"it was killed with {signal.Signals(-self.status).name}"
        return "\n".join(self.errors[-QUOTED_LINES:]) or f"exit status {self.status}"


def show(progress: str) -> None:
    """Print a line of *progress* to standard error, so that standard output has only the result."""
    print(printable(progress), file=sys.stderr, flush=True)  # noqa: T201


def format_size(size: int) -> str:
    return f"{size / 1e9:,.1f} GB" if size >= 1e9 else f"{size / 1e6:,.1f} MB"  # noqa: PLR2004


async def run_program(
    command: Sequence[str],
    *,
    environment: Mapping[str, str] | None = None,
    folder: Path | None = None,
    text: str = "",
    output: IO[bytes] | None = None,
    on_output: OnLine = lambda _: None,
    on_error: OnLine = lambda _: None,
) -> ProgramResult:
    """Run *command* with *text* as its input, and pass each line that it prints to a callback.

    The file *output* gets the standard output instead of *on_output*. The program ends with this
    process, so that a repeated command does not compete with it.
    """
    process = await asyncio.create_subprocess_exec(
        *die_with_parent(command),
        env=environment,
        cwd=folder,
        stdin=subprocess.PIPE,
        stdout=output or subprocess.PIPE,
        stderr=subprocess.PIPE,
        limit=MAX_LINE_BYTES,
    )
    assert process.stdin and process.stderr  # noqa: S101, PT018  # pipes
    errors: list[str] = []

    def keep_error(line: str) -> None:
        errors.append(line)
        on_error(line)

    try:
        process.stdin.write(text.encode())
        process.stdin.close()
        await asyncio.gather(_read(process.stdout, on_output), _read(process.stderr, keep_error))
        return ProgramResult(await process.wait(), errors)
    finally:
        await _stop(process)


async def _read(stream: asyncio.StreamReader | None, on_line: OnLine) -> None:
    if stream is None:
        return
    async for data in stream:
        if line := data.decode(errors="replace").strip():
            on_line(line)


async def _stop(process: asyncio.subprocess.Process) -> None:
    with suppress(ProcessLookupError):  # it has ended
        process.send_signal(signal.SIGINT)
        try:
            await asyncio.wait_for(process.wait(), STOP_TIMEOUT_S)
        except TimeoutError:
            process.kill()
            await process.wait()
