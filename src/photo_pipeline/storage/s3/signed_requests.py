"""Send the requests that the S3 client cannot make: for versions, and for unusual keys."""

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import Final
from xml.etree.ElementTree import ParseError

from aiohttp import ClientError, ClientResponse, ClientSession, ClientTimeout, TCPConnector
from yarl import URL

from photo_pipeline.storage.s3.connection import READ_TIMEOUT, S3Folder
from photo_pipeline.storage.s3.errors import reason_in
from photo_pipeline.storage.s3.signature import Validity, sign

CONCURRENCY: Final = 8
VALID_S: Final = 900  # a signature lasts this long, because clocks may differ by some minutes
BUSY: Final = frozenset({408, 429, 500, 502, 503, 504})
FAILURES: Final = (ClientError, OSError, ValueError, ParseError)
"""Errors of a request and of parsing XML. Their messages may contain tokens."""


def open_session() -> ClientSession:
    """Return a session for S3 that honours the proxy variables in the environment."""
    timeout = ClientTimeout(total=None, sock_connect=5, sock_read=READ_TIMEOUT.total_seconds())
    return ClientSession(timeout=timeout, connector=TCPConnector(limit=CONCURRENCY), trust_env=True)


class SignedRequests:
    """Requests to the bucket of *folder*."""

    def __init__(self, folder: S3Folder) -> None:
        self._folder = folder

    async def send(
        self, http: ClientSession, method: str, key: str, query: Mapping[str, str]
    ) -> ClientResponse:
        """Return the response, which the caller releases. An empty *key* means the bucket."""
        credentials = await self._folder.credentials.get()
        validity = Validity(signed_at=datetime.now(UTC), seconds=VALID_S)
        url = sign(self._folder, credentials, key, validity, query, method=method)
        return await http.request(method, URL(url, encoded=True))


async def refusal_reason(response: ClientResponse) -> str:
    text = await response.text(errors="replace")
    return reason_in(f"status code: {response.status} {response.reason}: {text}")
