"""Send a ZIP file, or a range of it, to a client that may be slow."""

import asyncio
from collections.abc import AsyncGenerator, Awaitable
from contextlib import aclosing
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.endpoints.pictures.stored_file import content_disposition

ZIP: Final = "application/zip"
MAX_STALL_S: Final = 120.0
"""The time limit for each chunk (up to 1 MiB). A stalled client keeps buffers and an open file."""


def zip_headers(filename: str) -> dict[str, str]:
    return {
        hdrs.CONTENT_TYPE: ZIP,
        hdrs.CONTENT_DISPOSITION: content_disposition("attachment", filename),
        "X-Accel-Buffering": "no",  # otherwise nginx buffers up to a gigabyte on its disk
    }


async def send_chunks(
    request: web.Request, response: web.StreamResponse, chunks: AsyncGenerator[bytes]
) -> web.StreamResponse:
    """Send *response* with *chunks* as its body. There must be at least one chunk."""
    async with aclosing(chunks):
        first = await anext(chunks)  # before the headers, so that an error can still set the status
        await response.prepare(request)
        await _unless_stalled(response.write(first))
        async for chunk in chunks:
            await _unless_stalled(response.write(chunk))
    await _unless_stalled(response.write_eof())
    return response


async def _unless_stalled(write: Awaitable[None]) -> None:
    """Await *write*; raise ConnectionError if the client has left or stopped reading."""
    try:
        async with asyncio.timeout(MAX_STALL_S):
            await write
    except TimeoutError:
        raise ConnectionAbortedError("the client has stopped reading") from None
