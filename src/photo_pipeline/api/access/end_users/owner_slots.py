"""Limit the concurrent requests of one end user, so that enough capacity is left for others."""

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Final

from aiohttp import web
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.access.rules import call_of
from photo_pipeline.api.http.opening_queue import release_permit
from photo_pipeline.errors import OverloadedError


@dataclass(frozen=True, slots=True)
class Limit:
    """How many requests of a kind one user may have running, and how many more may wait."""

    name: str
    running: int
    waiting: int = 0


FEEDS: Final = Limit("streams of all photos", 20)  # a web page needs only one
STREAMS: Final = Limit("streams and downloads", 100)  # a web page may open one per upload
POLLS: Final = Limit("status requests", 100, waiting=1000)
SEARCHES: Final = Limit("searches", 4, waiting=1000)
SIZES: Final = Limit("new sizes", 4, waiting=100)  # applied where on-demand sizes are made

LIMITS: Final[Mapping[str, Limit]] = {
    "GET /ws": FEEDS,
    **dict.fromkeys(("GET /ws/{id}", "GET /events/{id}"), STREAMS),
    **dict.fromkeys(("POST /photos/download", "GET /downloads/{id}"), STREAMS),
    **dict.fromkeys(("GET /status/{id}", "GET /photos/{id}"), POLLS),
    **dict.fromkeys(("HEAD /tus/{id}", "GET /tus/{id}"), POLLS),
    **dict.fromkeys(("GET /photos", "GET /days", "GET /labels", "GET /batches"), SEARCHES),
    **dict.fromkeys(("GET /photos/{id}/similar", "GET /photos/{id}/duplicates"), SEARCHES),
    **dict.fromkeys(("GET /counts", "POST /downloads"), SEARCHES),
}


class OwnerSlots:
    """The requests in progress, by limit and user. Idle users take no memory."""

    def __init__(self) -> None:
        self._request_counts = Counter[tuple[Limit, str]]()
        self._semaphores: dict[tuple[Limit, str], asyncio.Semaphore] = {}

    @asynccontextmanager
    async def hold(self, limit: Limit, user: str | None) -> AsyncIterator[None]:
        """Wait for a slot of *user*, or raise OverloadedError. Without a user, never wait."""
        if user is None:
            yield
            return
        key = limit, user
        if self._request_counts[key] >= limit.running + limit.waiting:
            raise OverloadedError(f"too many {limit.name} of one user (limit {limit.running})")
        self._request_counts[key] += 1
        try:
            semaphore = self._semaphores.setdefault(key, asyncio.Semaphore(limit.running))
            if semaphore.locked():
                release_permit()  # a long poll that waits here must not hold up the user's streams
            async with semaphore:
                yield
        finally:
            self._request_counts[key] -= 1
            if not self._request_counts[key]:
                del self._request_counts[key]
                del self._semaphores[key]


OWNER_SLOTS: Final = web.AppKey("owner_slots", OwnerSlots)


@web.middleware
async def limit_end_users(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Apply LIMITS to each owner and to each upload URL. This must run after ``authorize``."""
    user = current_end_user()
    if user is None:
        return await handler(request)
    limit = LIMITS.get(call_of(request))
    if limit is None:
        return await handler(request)
    user_id = user.owner or request.match_info["id"]  # an upload URL has the id of its photo
    async with request.app[OWNER_SLOTS].hold(limit, user_id):
        return await handler(request)
