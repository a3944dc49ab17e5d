"""Connect a command to the service, retry its calls, and read paged lists."""

import asyncio
import re
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping
from contextlib import asynccontextmanager
from typing import Any, Final

from photo_pipeline.client import (
    BusyError,
    Client,
    RefusedError,
    UnexpectedAnswerError,
    UnreachableError,
)
from photo_pipeline.client.client import MAX_PAGE_SIZE
from photo_pipeline.client.transport import base_url
from photo_pipeline.runtime.backoff import backoff_s

MAX_RETRIES: Final = 12  # they take about 40 s, enough for the service to restart
_CREDENTIALS: Final = re.compile(r"^(?P<scheme>\w+://)?.*@", re.DOTALL)
"""Matches up to the last ``@``, because the password of an invalid URL may contain anything."""

Headers = Mapping[str, str] | None
Json = dict[str, Any]


@asynccontextmanager
async def connected(url: str, headers: Headers = None) -> AsyncIterator[Client]:
    """Yield a client that sends *headers*; raise UnreachableError if *url* does not respond."""
    async with Client(url, headers=headers) as client:
        await client.ping()
        yield client


@asynccontextmanager
async def open_service(url: str, headers: Headers = None) -> AsyncIterator[Client]:
    """Yield a client for *url*, and give its errors messages that are ready to print."""
    try:
        async with connected(url, headers) as service:
            yield service
    except UnreachableError as error:
        raise UnreachableError(error.message_for(shown_url(url))) from error
    except RefusedError as error:
        raise RefusedError(error.problem_code, f"{error.problem_code}: {error.message}") from error
    except (KeyError, TypeError) as error:
        raise UnexpectedAnswerError(f"unexpected response from the service: {error!r}") from error


def shown_url(url: str) -> str:
    """Return *url* normalized and without user and password, to print it."""
    try:
        return str(base_url(url).with_user(None)).rstrip("/")
    except UnreachableError:
        return _CREDENTIALS.sub(r"\g<scheme>", url)


async def with_retries[T](call: Callable[[], Awaitable[T]]) -> T:
    """Return the result of *call*; retry while the service restarts."""
    for failures in range(1, MAX_RETRIES + 1):
        try:
            return await call()
        except UnreachableError, BusyError:
            await asyncio.sleep(backoff_s(failures))
    return await call()  # the last try may raise


async def read_pages(
    service: Client, path: str, filters: Mapping[str, str], limit: int = sys.maxsize
) -> list[Json]:
    """Return the first *limit* items of the list at *path*."""
    items: list[Json] = []
    query = {**filters, "limit": str(min(limit, MAX_PAGE_SIZE))}
    while True:
        page = await service.call("GET", path, query=query)
        items += page["items"]
        if len(items) >= limit or not page["next_cursor"]:
            return items[:limit]
        query["cursor"] = page["next_cursor"]
