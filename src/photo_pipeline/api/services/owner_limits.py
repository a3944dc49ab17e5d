"""Limit the runs that end users start each day, and the changes that they make to a photo.

A run is one pass of a photo through the stages, as after an upload or an edit of the picture.
A run that only brings changed texts into the pictures counts as a change, not as a run.
Requests with an API key are neither counted nor refused, so no user can lock out the back end.
"""

import asyncio
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Final, Self

from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.services import Services
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.privacy import hides
from photo_pipeline.domain.values.owners import daily_counter
from photo_pipeline.errors import DailyLimitError, EditLimitError, StoreUnavailableError
from photo_pipeline.storage.photos import Applied, update_even_in_trash, update_photo
from photo_pipeline.storage.stores import ScopedStores

MAX_CHANGES_PER_PHOTO: Final = 500
"""Each change adds an entry to the photo's timeline. Old entries cannot be dropped, because the
position of an entry is its revision number."""
MAX_RUNS_PER_PHOTO: Final = 50  # each run adds an archived copy, a recovery record and a purge
BUSY_INTERVAL_S: Final = 0.05
MAX_BUSY_S: Final = 30.0  # an upload keeps its quota reservation for at most this long


@dataclass(slots=True)
class DailyRun:
    """A run that counts against the ``max_per_day`` of *owner*, if there is one.

    Leaving the ``async with`` block undoes ``count()``, unless the caller has set ``started``.
    """

    services: Services
    owner: str | None
    started: bool = False
    _counted: bool = False

    async def __aenter__(self) -> Self:
        return self

    async def __aexit__(self, *_: object) -> None:
        if self._counted and not self.started:
            with suppress(StoreUnavailableError):
                await self.services.stores.upload_counts.undo_add(self._counter)

    async def check(self) -> None:
        """Raise DailyLimitError if the owner has used up today's runs."""
        counts = self.services.stores.upload_counts
        limit = await self.limit()
        if limit is not None and await counts.today(self._counter) >= limit:
            raise _used_up(limit)

    async def count(self) -> None:
        """Count the run, or raise DailyLimitError. Further calls do nothing."""
        if self._counted:
            return
        limit = await self.limit()
        if limit is None:
            return
        counts = self.services.stores.upload_counts
        if limit == 0 or not await counts.add(self._counter, limit):
            raise _used_up(limit)
        self._counted = True

    @property
    def _counter(self) -> str:
        return daily_counter(self.owner or "")

    async def limit(self) -> int | None:
        """Return the owner's own daily limit, or else the default. None means no limit."""
        if self.owner is None:
            return None
        limit = await self.services.stores.owners.max_per_day(self.owner)
        return self.services.settings.http.owner_max_per_day if limit is None else limit


async def wait_for_uploads(owner: str, stores: ScopedStores) -> None:
    """Wait for the uploads that are being stored for *owner*, so that a later job includes them."""
    with suppress(TimeoutError):
        async with asyncio.timeout(MAX_BUSY_S):
            while await stores.owners.busy(owner):  # noqa: ASYNC110  # polls other processes
                await asyncio.sleep(BUSY_INTERVAL_S)


def _used_up(limit: int) -> DailyLimitError:
    return DailyLimitError.until_midnight(f"the owner's limit of {limit} uploads and edits")


async def update_within_limits(
    services: Services,
    photo_id: str,
    decide: Callable[[Photo], Awaitable[Sequence[Change]]],
    *,
    even_in_trash: bool = False,
) -> Applied:
    """Call ``update_photo``, and count the changes of a token against its owner's limits.

    Raises EditLimitError and DailyLimitError, besides the errors of ``update_photo``.
    """
    daily_run = DailyRun(services, current_owner())
    starts_run = False

    async def decide_and_count(photo: Photo) -> Sequence[Change]:
        nonlocal starts_run
        changes = await decide(photo)
        # No limit may refuse hiding. It cannot be repeated without publishing, which is counted.
        if daily_run.owner is None or all(map(hides, changes)):
            return changes
        starts_run = any("run" in each.increments and not each.only_redraws for each in changes)
        if photo.user_changes >= MAX_CHANGES_PER_PHOTO:
            raise EditLimitError(
                f"the limit of {MAX_CHANGES_PER_PHOTO} changes of this photo is reached"
            )
        if starts_run:
            if photo.user_runs >= MAX_RUNS_PER_PHOTO:
                raise EditLimitError(
                    f"the limit of {MAX_RUNS_PER_PHOTO} edits of this picture is reached"
                )
            await daily_run.count()
        # Store the counts with the first change, and only if the photo is still as it was read.
        first_change, *other_changes = changes
        user_runs = photo.user_runs + (1 if starts_run else 0)
        counts = {"user_changes": photo.user_changes + 1, "user_runs": user_runs}
        expects = {**first_change.expects, "revision": photo.revision}
        with_counts = replace(first_change, sets={**first_change.sets, **counts}, expects=expects)
        return [with_counts, *other_changes]

    update = update_even_in_trash if even_in_trash else update_photo
    async with daily_run:
        result = await update(services.stores.photos, photo_id, decide_and_count)
        daily_run.started = result.applied and starts_run
    return result
