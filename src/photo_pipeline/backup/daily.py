"""Repeat the backup every day: ``photo-pipeline backup --daily``."""

import asyncio
import re
import sys
from collections.abc import Mapping, Sequence
from contextlib import suppress
from datetime import UTC, datetime, time, timedelta
from typing import Final, Never

from photo_pipeline.backup.programs import ProgramResult, show
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.embedded.launch import die_with_parent
from photo_pipeline.runtime.lifecycle import run_until, stop_on_signals

CLOCK_INTERVAL_S: Final = 30.0  # one long sleep would miss a suspension, or a corrected clock

_TIME: Final = re.compile(r"(?P<hour>[01]?\d|2[0-3]):(?P<minute>[0-5]\d)")


def parse_time_of_day(text: str) -> time:
    found = _TIME.fullmatch(text.strip())
    if found is None:
        raise ValueError("must be a time of day in UTC, such as 03:17")
    return time(int(found["hour"]), int(found["minute"]))


async def back_up_daily(at: time, options: Sequence[str], environment: Mapping[str, str]) -> None:
    """Run ``backup`` with *options* every day, until SIGINT or SIGTERM.

    There is no backup at the start, because a site that was just restored may still need repairs.
    """
    with stop_on_signals() as stop:
        await run_until(stop, _repeat(at, options, environment))


async def _repeat(at: time, options: Sequence[str], environment: Mapping[str, str]) -> Never:
    while True:
        due = _next_time(at, utc_now())
        show(f"the next backup begins at {due:%F %R} UTC")
        await _wait_until(due)
        if problem := await _run_backup(options, environment):
            show(f"error: the backup of {due:%F %R} UTC has failed: {problem}")
        else:
            show(f"the backup of {due:%F %R} UTC is complete")


def _next_time(at: time, now: datetime) -> datetime:
    today = datetime.combine(now.date(), at, UTC)
    return today if today > now else today + timedelta(days=1)


async def _wait_until(due: datetime) -> None:
    while (remaining_s := (due - utc_now()).total_seconds()) > 0:  # noqa: ASYNC110
        await asyncio.sleep(min(remaining_s, CLOCK_INTERVAL_S))


async def _run_backup(options: Sequence[str], environment: Mapping[str, str]) -> str | None:
    """Return why the backup has failed, or None.

    A new process reads the site's files anew, and not even its crash ends the schedule.
    """
    command = [sys.executable, "-P", "-m", "photo_pipeline", "backup", *options]
    try:
        # In its own session, Ctrl+C does not stop it a second time while it cleans up.
        process = await asyncio.create_subprocess_exec(
            *die_with_parent(command), env=environment, start_new_session=True
        )
    except OSError as error:
        return str(error)
    try:
        status = await process.wait()
    finally:
        with suppress(ProcessLookupError):  # it has ended
            process.terminate()
        await process.wait()
    return ProgramResult(status, errors=()).reason if status else None
