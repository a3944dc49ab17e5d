"""Call the service over HTTP, without retries."""

import asyncio
import errno
import hashlib
import json
import os
import stat
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import dataclass
from http import HTTPStatus
from io import BufferedReader
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

import aiohttp
from aiohttp import hdrs
from pydantic import ValidationError
from yarl import URL

from photo_pipeline.domain.document import StatusDocument
from photo_pipeline.tools.client.console import printable
from photo_pipeline.tools.client.errors import (
    InvalidUrlError,
    RefusedError,
    UnexpectedAnswerError,
    UnreachableError,
    connection_error,
    refusal,
)

CONNECT_S: Final = 10.0
RESPONSE_S: Final = 60.0  # after the whole request is sent
MIN_BYTES_PER_S: Final = 16 * 1024  # a slower upload counts as stuck
MAX_CALL_S: Final = 120.0  # the replay of hundreds of photos, or the dry run of a slow stage
CHUNK_BYTES: Final = 1024 * 1024
REPLAYED: Final = "Idempotency-Replayed"


@dataclass(frozen=True, slots=True)
class Uploaded:
    """An accepted upload, its idempotency key and duration.

    ``repeated``: an earlier upload with the same key has created the photo. ``ignored``: the
    form fields that the service could not use, each with the reason.
    """

    photo_id: str
    key: str
    seconds: float = 0
    repeated: bool = False
    ignored: tuple[tuple[str, str], ...] = ()


@dataclass(frozen=True, slots=True)
class Service:
    """A service and one pool of connections to it.

    Every method raises UnreachableError when the service does not respond, BusyError when it asks
    for a retry, RefusedError when it refuses the request, and UnexpectedAnswerError when
    the response makes no sense.
    """

    base: URL
    session: aiohttp.ClientSession

    async def ping(self) -> None:
        """Check that the service responds, with whatever status."""
        url = self.base / "healthz"
        async with (
            _translate_errors(),
            asyncio.timeout(CONNECT_S),
            self.session.get(url, allow_redirects=False),
        ):
            pass

    async def upload(
        self,
        path: Path,
        *,
        idempotency_key: str,
        fields: Mapping[str, str] | None = None,
        name: str | None = None,
    ) -> Uploaded:
        """Upload the file at *path* as *name* with the form *fields*; may also raise OSError."""
        with _open(path) as file:  # not in a thread: a cancelled call would leave it open
            async with _translate_errors():
                return await self._send(file, name or path.name, fields or {}, idempotency_key)

    async def _send(
        self, file: BufferedReader, name: str, fields: Mapping[str, str], key: str
    ) -> Uploaded:
        # Browsers do not percent-encode names (RFC 7578, 5.1.3), and servers do not decode them.
        form = aiohttp.FormData(quote_fields=False)
        for field, value in fields.items():
            form.add_field(field, value)
        form.add_field("file", file, filename=printable(name))
        limit_s = RESPONSE_S + os.fstat(file.fileno()).st_size / MIN_BYTES_PER_S
        async with (
            asyncio.timeout(limit_s),
            self.session.post(
                self.base / "upload" / "",
                data=form,
                headers={"Idempotency-Key": f'"{key}"'},  # the draft requires a quoted string
                allow_redirects=False,  # most redirects would turn the POST into a GET
            ) as response,
        ):
            match await _object(response, HTTPStatus.ACCEPTED):
                case {"id": str(photo_id), **rest}:
                    ignored = tuple((i["field"], i["reason"]) for i in rest.get("ignored", ()))
                    repeated = REPLAYED in response.headers
                    return Uploaded(photo_id, key, repeated=repeated, ignored=ignored)
                case _:
                    raise UnexpectedAnswerError("the response to the upload has no photo id")

    async def download(self, url: str, sha256: str, target: Path) -> None:
        """Write the file at *url* of a status document to *target*, complete or not at all.

        May also raise OSError, and UnexpectedAnswerError if its hash is not *sha256*.
        """
        part = target.with_name(f".{target.name}.part")
        received = hashlib.sha256()
        try:
            async with (
                _translate_errors(),
                self.session.get(self._reachable(url)) as response,
            ):
                if response.status != HTTPStatus.OK:
                    raise refusal(response.status, response.headers, await response.read())
                with part.open("wb") as file:
                    async for chunk in response.content.iter_chunked(CHUNK_BYTES):
                        received.update(chunk)
                        await asyncio.to_thread(file.write, chunk)
            if received.hexdigest() != sha256:
                raise UnexpectedAnswerError(f"{url} does not match its SHA-256")
            part.replace(target)
        finally:
            part.unlink(missing_ok=True)

    def _reachable(self, url: str) -> URL:
        """Return *url* on the host of this service; its public one may be out of reach."""
        parsed = URL(url)
        if parsed.absolute:
            return self.base.join(parsed.relative())
        return URL(f"{self.base}".rstrip("/") + url)

    async def status(self, photo_id: str, *, wait_s: float = 0) -> StatusDocument:
        """Return the status document; wait up to *wait_s* for the outcome."""
        url = (self.base / "status" / photo_id).with_query(wait=f"{wait_s:g}")
        async with (
            _translate_errors(),
            asyncio.timeout(wait_s + CONNECT_S),
            self.session.get(url) as response,
        ):
            return parse_document(await _object(response, HTTPStatus.OK))

    async def call(
        self,
        method: str,
        *path: str,
        query: Mapping[str, str] | None = None,
        body: Mapping[str, object] | None = None,
    ) -> dict[str, Any]:
        """Send any other request and return the JSON object in the response."""
        url = self.base.joinpath(*(quote(part, safe="") for part in path), encoded=True)
        async with (
            _translate_errors(),
            asyncio.timeout(MAX_CALL_S),
            self.session.request(
                method, url.with_query(query), json=body, allow_redirects=False
            ) as response,
        ):
            return await _object(response, HTTPStatus.OK, HTTPStatus.ACCEPTED)


@asynccontextmanager
async def connected(url: str, headers: Mapping[str, str] | None = None) -> AsyncIterator[Service]:
    """Yield the service at *url*; send *headers* with every request.

    Raises UnreachableError when it does not respond.
    """
    timeout = aiohttp.ClientTimeout(total=None, sock_connect=CONNECT_S, sock_read=RESPONSE_S)
    # No limit here, because a long poll must never block an upload. The caller limits both.
    connector = aiohttp.TCPConnector(limit=0)
    async with aiohttp.ClientSession(
        timeout=timeout,
        connector=connector,
        headers=headers,
        requote_redirect_url=False,  # a redirect to S3 is signed
    ) as session:
        service = Service(base_url(url), session)
        await service.ping()
        yield service


@asynccontextmanager
async def open_service(
    url: str, headers: Mapping[str, str] | None = None
) -> AsyncIterator[Service]:
    """Yield the service at *url*; turn its errors into complete messages."""
    try:
        async with connected(url, headers) as service:
            yield service
    except UnreachableError as error:
        raise UnreachableError(error.message_for(shown_url(url))) from error
    except RefusedError as error:
        raise RefusedError(error.problem_code, f"{error.problem_code}: {error.message}") from error
    except (KeyError, TypeError) as error:
        raise UnexpectedAnswerError(f"unexpected response from the service: {error!r}") from error


def base_url(url: str) -> URL:
    """Parse the URL of a service; the scheme defaults to http."""
    text = url if "://" in url else f"http://{url}"
    try:
        parsed = URL(text.rstrip("/"))
    except ValueError as error:
        raise InvalidUrlError(f"not an HTTP URL ({error})") from error
    if parsed.scheme not in {"http", "https"} or not parsed.host:
        raise InvalidUrlError("not an HTTP URL")
    return parsed.with_query(None).with_fragment(None)


def shown_url(url: str) -> str:
    """Return *url* normalized and without user and password, to print it."""
    try:
        return str(base_url(url).with_user(None)).rstrip("/")
    except UnreachableError:
        return url


def parse_document(content: object) -> StatusDocument:
    """Validate a status document."""
    try:
        return StatusDocument.model_validate(content)
    except ValidationError as error:
        first = error.errors(include_url=False)[0]
        location = ".".join(map(str, first["loc"]))
        raise UnexpectedAnswerError(f"status document, {location}: {first['msg']}") from error


def checksum(path: Path) -> str:
    """Return the SHA-256 of the file at *path*; raise OSError if it cannot be read."""
    with _open(path) as file:
        return hashlib.file_digest(file, "sha256").hexdigest()


def _open(path: Path) -> BufferedReader:
    mode = path.stat().st_mode
    if not (stat.S_ISREG(mode) or stat.S_ISDIR(mode)):  # opening a pipe may block for ever
        raise OSError(errno.EINVAL, "not a regular file")
    # From a descriptor, because aiohttp would send the file's name, and cannot encode every name.
    return os.fdopen(os.open(path, os.O_RDONLY | os.O_CLOEXEC), "rb")


async def _object(response: aiohttp.ClientResponse, *expected: HTTPStatus) -> dict[str, Any]:
    """Return the JSON object of an *expected* response, or raise its error."""
    body = await response.read()
    if response.status not in expected:
        raise refusal(response.status, response.headers, body)
    try:
        content = json.loads(body)
    except ValueError as error:
        kind = response.headers.get(hdrs.CONTENT_TYPE, "no content type")
        raise UnexpectedAnswerError(f"JSON expected, got {kind}") from error
    if not isinstance(content, dict):
        raise UnexpectedAnswerError("JSON object expected")
    return content


@asynccontextmanager
async def _translate_errors() -> AsyncIterator[None]:
    try:
        yield
    except (aiohttp.ClientError, TimeoutError) as error:
        raise connection_error(error) from error
