"""Send a stored file: whole, in part, or as a redirect to the storage."""

from contextlib import aclosing
from dataclasses import replace
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline import errors
from photo_pipeline.api.endpoints.pictures.stored_file import UNKNOWN_SIZE, StoredFile
from photo_pipeline.api.http.ranges import ByteRange, not_modified, requested_part
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.values.provenance import tdm_headers
from photo_pipeline.runtime.http.cache_policy import with_policy
from photo_pipeline.storage.blobs import PictureLinks, stored_size

_FETCH_MODE: Final = "Sec-Fetch-Mode"

RESERVED_RENDITION: Final = "Reserved-Rendition"
IGNORED_PARAMETERS: Final = "Ignored-Parameters"
_TRANSFORMATIONS: Final = (
    "w",
    "h",
    "width",
    "height",
    "size",
    "resize",
    "dpr",
    "fit",
    "crop",
    "rotate",
    "flip",
    "q",
    "quality",
    "fm",
    "format",
    "auto",
    "blur",
    "watermark",
)
"""Query parameters with which image CDNs transform a picture. Here they have no effect. Refusing
them would break pages that show such URLs."""


async def send_file(request: web.Request, file: StoredFile) -> web.StreamResponse:
    """Respond to *request* with *file*, or raise MissingBlobError.

    Reading the file from the storage also verifies its size. A 304 or a redirect does not read the
    file, and so does not detect a missing rendition.
    """
    services = request.app[SERVICES]
    if not_modified(request, file.sha256):
        headers = {hdrs.ETAG: f'"{file.sha256}"', **file.vary}
        return with_policy(web.Response(status=304, headers=headers), file.cache)
    # The links are set if clients are redirected to the storage.
    storage_links = services.picture_links if file.may_redirect else None
    is_head = request.method == hdrs.METH_HEAD
    is_unverified = file.size == UNKNOWN_SIZE  # an on-demand size that may not exist yet
    # HEAD never reads the file, so look it up now. Also look up an unverified file before a
    # redirect, which does not read it either, and before a range, which needs the file's size.
    if is_head or (is_unverified and (storage_links or hdrs.RANGE in request.headers)):
        size = await stored_size(services.blobs, file.key)
        file = replace(file, size=_checked_size(file, size))
    part = requested_part(request, file.sha256, file.size)
    info_headers = {
        **tdm_headers(file.data_mining, services.settings.http.tdm_policy_url),
        **_ignored_parameters(request),
    }
    if file.reserved_rendition:
        info_headers[RESERVED_RENDITION] = file.reserved_rendition
    if storage_links is not None and not is_head:
        redirect = await _redirect(request, file, storage_links)
        redirect.headers.update(info_headers)
        return redirect
    headers = file.headers | info_headers
    if is_head:
        headers[hdrs.CONTENT_LENGTH] = str(file.size)
        return with_policy(web.Response(headers=headers), file.cache)
    return await _send(request, file, part, headers)


def _ignored_parameters(request: web.Request) -> dict[str, str]:
    sent = {name.lower() for name in request.query}
    ignored = [name for name in _TRANSFORMATIONS if name in sent]
    return {IGNORED_PARAMETERS: ", ".join(ignored)} if ignored else {}


async def _redirect(request: web.Request, file: StoredFile, links: PictureLinks) -> web.Response:
    """Redirect the client to the storage, where it repeats its request with the same range.

    CORS requests get a URL of their own. A web page may first show a picture and later fetch it.
    The browser would then reuse its cached response from S3, which lacks the CORS headers.
    """
    link = await links.link(
        file.key,
        content_type=file.content_type,
        disposition=file.disposition,
        cache_control=file.cache.header,
        # Browsers send Sec-Fetch-Mode only over HTTPS, and omit Origin in same-origin requests.
        cors=request.headers.get(_FETCH_MODE) == "cors" or hdrs.ORIGIN in request.headers,
    )
    # No ETag: a browser would apply a 304 to its cached redirect, whose URL has expired.
    headers: dict[str, str] = {
        hdrs.LOCATION: link.url,
        hdrs.VARY: ", ".join((_FETCH_MODE, hdrs.ORIGIN, *file.vary.values())),
        **file.link,
    }
    policy = file.cache.at_most(link.max_age_s)
    return with_policy(web.Response(status=302, headers=headers), policy)


async def _send(
    request: web.Request, file: StoredFile, part: ByteRange, headers: dict[str, str]
) -> web.StreamResponse:
    status = 206 if part.partial else 200
    stop = part.stop if part.partial else None
    async with aclosing(request.app[SERVICES].blobs.fetch(file.key, part.start, stop)) as chunks:
        # Read before sending the status line, so that a missing file still gives a 404.
        chunk, file_size = await anext(chunks)
        _checked_size(file, file_size)
        if part.partial:
            headers[hdrs.CONTENT_RANGE] = f"bytes {part.start}-{part.stop - 1}/{file_size}"
        body_length = (stop or file_size) - part.start
        if len(chunk) == body_length:
            # The body is complete, and a plain Response saves a system call.
            return with_policy(web.Response(status=status, body=chunk, headers=headers), file.cache)
        response = with_policy(web.StreamResponse(status=status, headers=headers), file.cache)
        response.content_length = body_length
        await begin_stream(request, response)
        await response.write(chunk)
        async for chunk, _ in chunks:
            await response.write(chunk)
    await response.write_eof()
    return response


async def begin_stream(request: web.Request, response: web.StreamResponse) -> None:
    """Send the headers. Make each write wait for its last byte, so that it keeps only one chunk."""
    if request.transport:
        request.transport.set_write_buffer_limits(high=0)
    await response.prepare(request)


def _checked_size(file: StoredFile, size: int | None) -> int:
    """Return the *size* that the storage reports; raise MissingBlobError if it is unexpected."""
    if size is None or file.size not in (size, UNKNOWN_SIZE):
        raise errors.MissingBlobError(f"{file.key} is missing")
    return size
