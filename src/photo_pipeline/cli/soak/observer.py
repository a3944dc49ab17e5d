"""Watch the database, the queues and the photo storage from outside, without the API."""

import asyncio
from contextlib import suppress
from datetime import timedelta
from itertools import groupby
from typing import Final

from photo_pipeline.cli.soak.load import Load
from photo_pipeline.cli.soak.pipeline import NAME, RunningPipeline
from photo_pipeline.cli.soak.stored_files import scan
from photo_pipeline.cli.soak.verdict import Evidence
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import UNFINISHED
from photo_pipeline.errors import RetryableError
from photo_pipeline.pipeline.broker.queue_counts import count_messages
from photo_pipeline.storage.inventory import all_photos
from photo_pipeline.storage.photos import Selection

POLL_S: Final = 1.0
MAX_DURATION_S: Final = 3600.0  # the test fails after this time, even if there is still progress
MAX_JOBS: Final = 100  # more than one, because each retried request may have started a job
READ_TRIES: Final = 30  # enough for a server that has just been restarted


async def wait_until_finished(pipeline: RunningPipeline, load: Load, patience_s: float) -> bool:
    """Wait until every photo has its outcome and all queues are empty.

    Return False after *patience_s* seconds without a new outcome, and after MAX_DURATION_S.
    """
    loop = asyncio.get_running_loop()
    received = pipeline.received
    final_deadline = loop.time() + MAX_DURATION_S
    progress_deadline = loop.time() + patience_s
    outcomes_seen = received.outcomes
    while loop.time() < min(progress_deadline, final_deadline):
        with suppress(RetryableError):
            if await _is_finished(pipeline, load):
                return True
        if received.outcomes != outcomes_seen:
            progress_deadline = loop.time() + patience_s
            outcomes_seen = received.outcomes
        await asyncio.sleep(POLL_S)
    return False


async def _is_finished(pipeline: RunningPipeline, load: Load) -> bool:
    all_have_outcomes = load.accepted.keys() <= pipeline.received.events.keys()
    if not all_have_outcomes:
        return False
    if await pipeline.jobs.to_do():
        return False
    unfinished_photos = await pipeline.photos.page(Selection(statuses=UNFINISHED), 1)
    if unfinished_photos:
        return False
    messages = await _messages(pipeline)
    return not any(messages.values())


async def stop_in_order(pipeline: RunningPipeline, load: Load, patience_s: float) -> None:
    """Stop the roles from the API to the subscribers, and let the queues empty after each role.

    A queue's count omits the messages that consumers have. So a worker may still have a redelivered
    message, and publish its result while it stops. The next role must be there to receive it.
    """
    roles_in_order = groupby(pipeline.fleet.values(), key=lambda process: process.roles)
    for _, replicas in roles_in_order:
        await asyncio.gather(*(process.stop() for process in replicas))
        if not await wait_until_finished(pipeline, load, patience_s):
            return


async def _messages(pipeline: RunningPipeline) -> dict[str, int]:
    """Return the number of messages in each queue, including the dead letter queue."""
    queues = [queue.name for queue in pipeline.topology.queues]
    counts = await count_messages(pipeline.link, queues)
    return {name: count.ready for name, count in counts.items()}


async def read_evidence(pipeline: RunningPipeline, load: Load, planned: int) -> Evidence:
    """Read everything that is stored; call it after all roles have stopped.

    Raises a RetryableError if a server does not respond.
    """
    for _ in range(READ_TRIES):  # wait until the test's own outcome queue is empty
        with suppress(RetryableError):
            messages = await _messages(pipeline)
            if not messages[NAME]:
                break
        await asyncio.sleep(POLL_S)
    photos = {photo.id: photo async for page in all_photos(pipeline.photos) for photo in page}
    later = utc_now() + timedelta(seconds=1)  # so that even the newest unsent message counts
    return Evidence(
        planned=planned,
        accepted=load.accepted,
        photos=photos,
        events=pipeline.received.events,
        malformed=pipeline.received.malformed,
        files=await scan(pipeline.blobs, photos, load.accepted),
        pending_outbox={photo.id async for photo in pipeline.photos.pending_outbox(later)},
        messages=await _messages(pipeline),
        jobs=await pipeline.jobs.page(None, MAX_JOBS),
    )
