"""Download photos from their URLs, so that the service itself never requests foreign URLs."""

import asyncio
import re
import tempfile
import warnings
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import cache, partial
from http import HTTPStatus
from pathlib import Path, PurePosixPath
from typing import IO, Final, NamedTuple

import aiohttp
from aiohttp import hdrs
from yarl import URL

from photo_pipeline import __version__
from photo_pipeline.cli.submit.progress import Phase, Progress, Report
from photo_pipeline.cli.submit.sources.folders import open_source_bucket
from photo_pipeline.cli.submit.sources.host_pauses import MAX_PAUSE_S, HostPauses
from photo_pipeline.cli.submit.sources.skipping import SUFFIXES
from photo_pipeline.cli.submit.sources.source import Source
from photo_pipeline.client.client import CHUNK_BYTES
from photo_pipeline.client.errors import REDIRECTS, TRY_AGAIN, connection_error
from photo_pipeline.client.transport import CONNECT_S, RESPONSE_S
from photo_pipeline.errors import MissingBlobError, PermanentError, PhotoPipelineError
from photo_pipeline.runtime.http.request_urls import basic_credentials, request_url
from photo_pipeline.runtime.http.retry_after import retry_after_s
from photo_pipeline.runtime.settings import MIB
from photo_pipeline.runtime.settings.s3_url import S3Url

MAX_BYTES: Final = 100 * MIB  # the service's default limit
PAUSE_S: Final = 2.0
MAX_PAUSES: Final = 8  # per URL; after a pause, other downloads may use up the rate limit again
MAX_REDIRECTS: Final = 10
MAX_HEADER_BYTES: Final = 128 * 1024  # cookies and security policies exceed aiohttp's 8190
_MIN_SERVER_ERROR: Final = 500
_HTML_TYPES: Final = ("text/html", "application/xhtml+xml")
_FILE_NAME: Final = re.compile(r'\bfilename\s*=\s*"?([^";]+)', re.IGNORECASE)


class FetchError(PermanentError):
    """The URL has no photo. With ``wait_s``, a retry after that delay may succeed."""

    code = "no_photo_at_address"

    def __init__(self, message: str, wait_s: float | None = None) -> None:
        super().__init__(message)
        self.wait_s = wait_s


class LocalFile(NamedTuple):
    """A local file, and the file name of its photo.

    A photo that is already stored may have one of the ``other_names``.
    """

    path: Path
    name: str
    other_names: Sequence[str] = ()


class Fetcher:
    """Fetches photos over HTTP, and from buckets in S3."""

    def __init__(self, http: aiohttp.ClientSession) -> None:
        self._http = http
        self._bucket = cache(open_source_bucket)
        self._pauses = HostPauses()

    @asynccontextmanager
    async def fetched(
        self, source: Source, report: Report = lambda _: None
    ) -> AsyncIterator[LocalFile]:
        """Yield the file of *source* (temporary for a URL) and its name, or raise FetchError."""
        if isinstance(source.location, Path):
            yield LocalFile(source.location, source.filename or source.location.name)
            return
        is_s3 = source.location.startswith("s3:")
        fetch = self._fetch_object if is_s3 else partial(self._fetch_http, report=report)
        with tempfile.NamedTemporaryFile(prefix="photo-pipeline-") as file:
            try:
                names = await fetch(source.location, file)
            except FetchError as error:
                if error.wait_s is None:
                    raise
                await asyncio.sleep(error.wait_s)
                file.seek(0)
                file.truncate(0)
                names = await fetch(source.location, file)  # the second and last try
            file.flush()
            name, *other_names = [source.filename] if source.filename else names
            yield LocalFile(Path(file.name), name, other_names)

    async def _fetch_http(self, url: str, file: IO[bytes], report: Report) -> Sequence[str]:
        """Write the response of a web server to *file*; return the names of the photo."""
        try:
            async with await self._follow_redirects(request_url(url), report) as response:
                if response.status != HTTPStatus.OK:
                    wait_s = PAUSE_S if _is_temporary(response) else None
                    raise FetchError(f"{response.status} {response.reason}", wait_s)
                if response.content_type in _HTML_TYPES:
                    raise FetchError("the URL returns a web page, not a photo")
                await _write(response.content.iter_chunked(CHUNK_BYTES), file)
                return _with_extension_first(_file_names(response), request_url(url).name)
        except (aiohttp.ClientError, TimeoutError) as error:
            raise FetchError(connection_error(error).message, PAUSE_S) from error
        except ValueError as error:
            raise FetchError(str(error)) from error

    async def _follow_redirects(self, url: URL, report: Report) -> aiohttp.ClientResponse:
        """Follow redirects by hand: aiohttp alters the escapes in ``Location``, or adds none."""
        credentials = None
        for _ in range(MAX_REDIRECTS):
            credentials = basic_credentials(url) or credentials
            response = await self._get(_with_credentials(url, credentials), report)
            if response.status not in REDIRECTS or hdrs.LOCATION not in response.headers:
                return response
            response.release()
            url = request_url(response.headers[hdrs.LOCATION], response.url)
            if url.origin() != response.url.origin():
                credentials = None
        raise FetchError("too many redirects")

    async def _get(self, url: URL, report: Report) -> aiohttp.ClientResponse:
        """Request *url* when its host is not paused, and again after each ``Retry-After``."""
        host = url.host_port_subcomponent or ""
        for _ in range(MAX_PAUSES):
            if not await self._pauses.wait(host):
                raise FetchError(f"{host} asks for a pause of more than {MAX_PAUSE_S:.0f} s")
            report(Progress(phase=Phase.UPLOADING))
            response = await self._http.get(url, allow_redirects=False)
            pause_s = retry_after_s(response.headers.get(hdrs.RETRY_AFTER))
            if not (pause_s and _is_temporary(response)):
                return response
            response.release()
            self._pauses.add(host, pause_s)
            notice = f"{host} asks for a pause of {pause_s:.0f} s"
            report(Progress(phase=Phase.THROTTLED, notice=notice))
        raise FetchError(f"{host} has asked for a pause {MAX_PAUSES} times")

    async def _fetch_object(self, source_url: str, file: IO[bytes]) -> Sequence[str]:
        """Write an S3 object to *file*; return the names of the photo."""
        try:
            not_found_errors = []
            # Try the object key percent-decoded, then as written. The key is in ``url.folder``.
            for url in S3Url.parse_source(source_url):
                try:
                    bucket = self._bucket(replace(url, folder=""))
                    await _write(bucket.stream(url.folder), file)
                except MissingBlobError as error:
                    not_found_errors.append(error)
                else:
                    return [PurePosixPath(url.folder).name]
        except ValueError as error:
            raise FetchError(f"the URL {error}") from error
        except PhotoPipelineError as error:
            raise FetchError(error.message, PAUSE_S if error.retryable else None) from error
        raise FetchError(not_found_errors[0].message)


def _is_temporary(response: aiohttp.ClientResponse) -> bool:
    return response.status in TRY_AGAIN or response.status >= _MIN_SERVER_ERROR


def _with_credentials(url: URL, credentials: bytes | None) -> URL:
    """Put *credentials* into *url* as Latin-1 text, which aiohttp encodes back to these bytes."""
    if credentials is None:
        return url
    user, _, password = credentials.decode("latin-1").partition(":")
    return url.with_user(user).with_password(password)


def _file_names(response: aiohttp.ClientResponse) -> Sequence[str]:
    """Return the file name of the photo, followed by any other name that it may be stored with."""
    with warnings.catch_warnings(action="ignore"):  # aiohttp warns about each invalid header
        disposition = response.content_disposition
    if disposition and disposition.filename:
        return [disposition.filename]
    # Old sites do not quote names with spaces or brackets. Browsers accept that.
    unquoted = _FILE_NAME.findall(response.headers.get(hdrs.CONTENT_DISPOSITION, ""))
    return [*filter(None, map(str.strip, unquoted)), response.url.name or "photo"]


def _with_extension_first(names: Sequence[str], requested: str) -> Sequence[str]:
    """Put the *requested* name first if a redirect has led to a name without image extension."""
    extensions = tuple(SUFFIXES)
    if requested.lower().endswith(extensions) and not names[0].lower().endswith(extensions):
        return [requested, *names]
    return names


async def _write(chunks: AsyncIterator[bytes], file: IO[bytes]) -> None:
    size = 0
    async for chunk in chunks:
        size += len(chunk)
        if size > MAX_BYTES:
            raise FetchError(f"larger than {MAX_BYTES // MIB} MiB")
        await asyncio.to_thread(file.write, chunk)
    if not size:
        raise FetchError("the response is empty", PAUSE_S)


@asynccontextmanager
async def open_fetcher() -> AsyncIterator[Fetcher]:
    """Yield a fetcher. It uses the environment's proxy, and never sends the API key."""
    timeout = aiohttp.ClientTimeout(total=None, sock_connect=CONNECT_S, sock_read=RESPONSE_S)
    async with aiohttp.ClientSession(
        timeout=timeout,
        trust_env=True,
        max_field_size=MAX_HEADER_BYTES,
        cookie_jar=aiohttp.DummyCookieJar(),
        headers={"User-Agent": f"photo-pipeline/{__version__}"},
    ) as http:
        yield Fetcher(http)
