"""Find the S3 server and its credentials, and open clients for it."""

import atexit
import os
import sys
import time
import traceback
from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from typing import TYPE_CHECKING, Final, Self

from obstore.store import S3Store
from yarl import URL

from photo_pipeline.runtime.settings.s3_url import S3Url
from photo_pipeline.storage.blobs import checked_key
from photo_pipeline.storage.s3.credentials import CredentialSource, find_credential_source

if TYPE_CHECKING:  # the package has its types in stubs only
    from obstore.store import BackoffConfig, S3Config, S3Credential

DEFAULT_REGION: Final = "us-east-1"

READ_TIMEOUT: Final = timedelta(seconds=30)
"""How long the server may stay silent. Uploading one part must also fit into this time."""
RETRY_TIME: Final = timedelta(seconds=20)
"""How long a failed request is retried. Including the last try, that is at most 50 s, which fits
into a stage's time for reading and storing (``settings.STAGE_OVERHEAD_S``)."""
MAX_DURATION: Final = timedelta(hours=1)
"""The limit for one response: a client may read a large original slowly."""

MAX_RETRIES: Final = 100  # so many that RETRY_TIME ends first
BACKOFF: Final[BackoffConfig] = {
    "init_backoff": timedelta(milliseconds=100),
    "max_backoff": timedelta(seconds=3),
    "base": 2,
}
EXIT_POLL_INTERVAL_S: Final = 0.005


@dataclass(frozen=True, slots=True, kw_only=True)
class S3Folder:
    """A folder in a bucket; ``bucket_url`` is the URL of the bucket."""

    bucket: str
    folder: str
    bucket_url: str
    region: str
    path_style: bool
    credentials: CredentialSource

    @classmethod
    def find(cls, url: S3Url, environment: Mapping[str, str] = os.environ) -> Self:
        """Complete *url* from the standard AWS environment variables.

        Raises SettingsError without credentials. The first search for them may block.
        """
        region = (
            url.region
            or environment.get("AWS_REGION")
            or environment.get("AWS_DEFAULT_REGION")
            or DEFAULT_REGION
        )
        endpoint = (
            url.endpoint
            or environment.get("AWS_ENDPOINT_URL_S3")
            or environment.get("AWS_ENDPOINT_URL")
        )
        path_style = url.path_style
        if path_style is None:
            # Amazon's wildcard certificates do not match bucket names with dots.
            path_style = endpoint is not None or "." in url.bucket
        # Normalized, because clients sign and send the host without capitals and default port.
        server_url = str(URL(endpoint or f"https://s3.{region}.amazonaws.com")).rstrip("/")
        if path_style:
            bucket_url = f"{server_url}/{url.bucket}"
        else:
            bucket_url = server_url.replace("://", f"://{url.bucket}.", 1)
        return cls(
            bucket=url.bucket,
            folder=url.folder,
            bucket_url=bucket_url,
            region=region,
            path_style=path_style,
            credentials=find_credential_source(region, environment),
        )

    @property
    def origin(self) -> str:
        """The origin of all URLs (RFC 6454, 6.2)."""
        return str(URL(self.bucket_url).origin())

    def key(self, key: str) -> str:
        """Return the full key in the bucket for a *key* that is relative to the folder."""
        return f"{self.folder}/{checked_key(key)}" if self.folder else checked_key(key)

    def open(
        self,
        *,
        retries: timedelta = RETRY_TIME,
        timeout: timedelta = READ_TIMEOUT,
        checksums: bool = False,
    ) -> S3Store:
        """Return a client for the folder; it connects with the first request.

        With *checksums*, the client sends a checksum with every write, which some servers refuse.
        """
        endpoint = self.bucket_url
        if self.path_style:  # the client appends the bucket
            endpoint = endpoint.removesuffix(f"/{self.bucket}")
        config: S3Config = {"checksum_algorithm": "SHA256"} if checksums else {}
        return S3Store(
            self.bucket,
            config=config,
            credential_provider=self._provide_credentials,
            prefix=self.folder or None,
            # Environment variables could override the option ``endpoint``, but not this alias.
            aws_endpoint_url_s3=endpoint,
            region=self.region,
            virtual_hosted_style_request=not self.path_style,
            # The response to a bulk request lists the keys, and the client mistakes a key that
            # contains SlowDown or InternalError for an error.
            disable_bulk_delete=True,
            client_options={
                "allow_http": endpoint.startswith("http:"),
                "connect_timeout": min(timeout, timedelta(seconds=5)),
                "read_timeout": timeout,
                "timeout": MAX_DURATION,
            },
            retry_config={
                "max_retries": MAX_RETRIES if retries else 0,
                "retry_timeout": retries,
                "backoff": BACKOFF,
            },
        )

    def _provide_credentials(self) -> S3Credential:
        """The client calls this off the event loop, and again in the five minutes before expiry."""
        credentials = self.credentials.get_blocking()
        expires_at = credentials.expires_at
        return {
            "access_key_id": credentials.key_id,
            "secret_access_key": credentials.secret,
            "token": credentials.token,
            "expires_at": None if expires_at is None else datetime.fromtimestamp(expires_at, UTC),
        }


@atexit.register
def _wait_for_client_threads() -> None:
    """Let obstore's threads return from Python before the interpreter ends.

    Such a thread releases the GIL while it passes a result to the event loop. If a command ends
    before the thread gets the GIL back, the process aborts instead of returning its exit status.
    """
    while _is_passing_result():
        time.sleep(EXIT_POLL_INTERVAL_S)


def _is_passing_result() -> bool:
    for innermost in sys._current_frames().values():  # noqa: SLF001  # threading omits native threads
        for frame, _line in traceback.walk_stack(innermost):
            if frame.f_code.co_name == "call_soon_threadsafe":
                return True
    return False
