"""Read a bucket that another program has filled.

S3 permits any key, but the S3 client treats keys as paths: it ends a listing at ``//``, ``/./`` or
a control character, and drops a leading slash. So listings and such keys bypass the client.
botocore's client could list them, but it blocks, and takes 24 MB.
"""

import asyncio
import re
import time
from collections.abc import AsyncIterator, Iterator, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextlib import asynccontextmanager
from dataclasses import replace
from http import HTTPStatus
from itertools import count
from typing import Final
from urllib.parse import unquote_plus
from xml.etree import ElementTree as ET

import obstore
from aiohttp import ClientConnectorError, ClientResponse

from photo_pipeline.errors import BlobUnavailableError, MissingBlobError, StorageDownError
from photo_pipeline.runtime.backoff import backoff_s
from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.runtime.text.connection_errors import plain_reason
from photo_pipeline.storage.blobs import CHUNK_BYTES
from photo_pipeline.storage.s3 import signed_requests
from photo_pipeline.storage.s3.connection import RETRY_TIME, S3Folder
from photo_pipeline.storage.s3.errors import s3_errors

_NEXT: Final = "{*}NextContinuationToken"
# Matches a leading, trailing or double slash, the segments "." and "..", and control characters.
_UNUSUAL_KEY: Final = re.compile(r"^/|/$|//|(^|/)\.\.?(/|$)|[\x00-\x1f\x7f]")


class S3Bucket:
    """The bucket of *url*."""

    def __init__(self, url: S3Url) -> None:
        bucket = S3Folder.find(replace(url, folder=""))
        self._store = bucket.open()
        self._requests = signed_requests.SignedRequests(bucket)

    def keys(self, folder: str) -> Iterator[str]:
        prefix = f"{folder}/" if folder else ""
        # Ask for URL-encoded keys, because XML cannot contain all control characters.
        query = {"list-type": "2", "encoding-type": "url", "prefix": prefix}
        while True:
            with ThreadPoolExecutor(1) as thread:  # the caller may have a running event loop
                page = thread.submit(asyncio.run, self._page(folder, query)).result()
            keys = (key.text or "" for key in page.iterfind("{*}Contents/{*}Key"))
            if page.findtext("{*}EncodingType"):
                yield from map(unquote_plus, keys)
            else:
                yield from keys
            if not (token := page.findtext(_NEXT)):
                return
            query["continuation-token"] = token

    async def _page(self, folder: str, query: Mapping[str, str]) -> ET.Element:
        """Return a page of the listing; retry for as long as the S3 client would."""
        what = f"the folder {folder!r}"
        deadline = time.monotonic() + RETRY_TIME.total_seconds()
        tries = count(1)
        while True:
            try:
                async with self._get("", query, what) as response:
                    return _parse_page(await response.read(), what)
            except StorageDownError:
                if time.monotonic() > deadline:
                    raise
            await asyncio.sleep(backoff_s(next(tries)))

    async def stream(self, key: str) -> AsyncIterator[bytes]:
        if _UNUSUAL_KEY.search(key):
            async with self._get(key, {}, key) as response:
                async for data in response.content.iter_chunked(CHUNK_BYTES):
                    yield data
            return
        with s3_errors(key):
            found = await obstore.get_async(self._store, key)
            async for chunk in found.stream(CHUNK_BYTES):
                yield bytes(chunk)

    @asynccontextmanager
    async def _get(
        self, key: str, query: Mapping[str, str], what: str
    ) -> AsyncIterator[ClientResponse]:
        """Yield a successful response; raise StorageDownError if another try may help."""
        try:
            async with (
                signed_requests.open_session() as http,
                await self._requests.send(http, "GET", key, query) as response,
            ):
                if response.status == HTTPStatus.OK:
                    yield response
                    return
                reason = await signed_requests.refusal_reason(response)
        except ClientConnectorError as error:
            raise StorageDownError(f"S3: {plain_reason(str(error.os_error))} on {what}") from None
        except signed_requests.FAILURES as error:
            raise StorageDownError(f"S3: {type(error).__name__} on {what}") from None
        if reason == "NoSuchKey":
            raise MissingBlobError(f"{what} is missing")
        is_busy = response.status in signed_requests.BUSY
        error_class = StorageDownError if is_busy else BlobUnavailableError
        raise error_class(f"S3: {reason} on {what}")


def _parse_page(body: bytes, what: str) -> ET.Element:
    """Parse a page of a listing. An invalid response must not be mistaken for the last page."""
    page = ET.fromstring(body)  # noqa: S314  # from the user's own server
    lacks_token = page.findtext("{*}IsTruncated") == "true" and not page.findtext(_NEXT)
    if lacks_token or not page.tag.endswith("ListBucketResult"):
        raise BlobUnavailableError(f"S3: invalid response on {what}")
    return page
