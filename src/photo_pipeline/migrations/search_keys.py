"""Re-index photos after an upgrade, and after a change of PHOTO_ALLOWED_LABELS."""

import asyncio
from collections.abc import Awaitable, Callable
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.search.label_rules import allowed_labels
from photo_pipeline.runtime.lifecycle import wait_for_stop
from photo_pipeline.storage.mongo.search_keys import MongoSearchKeys

INTERVAL_S: Final = 5.0
"""The interval is short, because some searches are refused while a photo has outdated keys. A
round that finds nothing costs only three lookups."""
PAUSE_S: Final = 0.05
"""Pausing after each batch leaves MongoDB time for uploads. A million photos take half an hour."""

COMPARE_INTERVAL_S: Final = 60.0
"""How often the keys of changed photos are checked. A photo changes several times while it is
processed, so with a long interval it is usually read only once."""


def reindex_task(keys: MongoSearchKeys) -> Callable[[asyncio.Event], Awaitable[int]]:
    """Return the periodic task that adds missing search keys, and corrects outdated ones."""
    checked_until = utc_now()  # the next check covers the later changes

    async def renew(stop: asyncio.Event) -> int:
        nonlocal checked_until
        total_updated = 0
        now = utc_now()
        # A worker without PHOTO_ALLOWED_LABELS indexes new photos without the allowed labels.
        if allowed_labels() and (now - checked_until).total_seconds() >= COMPARE_INTERVAL_S:
            total_updated = await keys.correct_since(checked_until)
            checked_until = now
        while not stop.is_set():
            updated_in_batch = await _update_next_batch(keys)
            if updated_in_batch is None:  # no batch is left
                break
            total_updated += updated_in_batch
            await wait_for_stop(stop, PAUSE_S)
        return total_updated

    return renew


async def _update_next_batch(keys: MongoSearchKeys) -> int | None:
    """Return how many photos of the next batch were updated, or None if no batch is left."""
    added = await keys.add_missing()
    if added > 0:
        return added
    # No keys are missing, so continue the scan that follows a change of the allowed labels.
    return await keys.apply_allowed_labels()
