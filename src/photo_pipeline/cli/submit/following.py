"""Follow a photo to its outcome with long polls, across broken connections."""

import asyncio
from dataclasses import replace
from typing import Final

from photo_pipeline.cli.remote.connection import MAX_RETRIES
from photo_pipeline.cli.submit.progress import Phase, Progress, Report, progress_of
from photo_pipeline.client import BusyError, Client, UnreachableError
from photo_pipeline.client.client import MAX_WAIT_S
from photo_pipeline.domain.values.status import TERMINAL
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.runtime.backoff import backoff_s

MIN_WAIT_S: Final = 0.5  # long polls are this short at first and after a change, to show progress
POLL_PAUSE_S: Final = 0.5  # between requests, in case the service responds at once


async def follow(service: Client, photo_id: str, report: Report) -> StatusDocument:
    """Report the photo's progress until it has an outcome, and return its status document.

    Raises UnreachableError or BusyError after MAX_RETRIES failed retries in a row. Raises
    RefusedError or UnexpectedAnswerError if retrying cannot help.
    """
    now = asyncio.get_running_loop().time
    progress = Progress()
    failures = 0
    wait_s = MIN_WAIT_S
    while True:
        began = now()
        try:
            document = await service.status(photo_id, wait_s=wait_s)
        except UnreachableError, BusyError:
            failures += 1
            if failures > MAX_RETRIES:
                raise
            report(replace(progress, phase=Phase.RECONNECTING))
            await asyncio.sleep(backoff_s(failures))
            continue
        has_changed = document.revision > progress.revision
        wait_s = MIN_WAIT_S if has_changed else min(2 * wait_s, MAX_WAIT_S)
        progress = progress_of(document)
        failures = 0
        report(progress)
        if document.status in TERMINAL:
            return document
        await asyncio.sleep(began + POLL_PAUSE_S - now())
