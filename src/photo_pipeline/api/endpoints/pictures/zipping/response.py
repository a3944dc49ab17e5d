"""Send a ZIP file, or a range of it, to a client that may be slow."""

from collections.abc import AsyncGenerator
from contextlib import aclosing
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.endpoints.pictures.sending import begin_stream
from photo_pipeline.api.endpoints.pictures.stored_file import content_disposition

ZIP: Final = "application/zip"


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
        chunk = await anext(chunks)  # before the headers, so that an error can still set the status
        await begin_stream(request, response)
        await response.write(chunk)
        async for chunk in chunks:
            await response.write(chunk)
    await response.write_eof()
    return response
