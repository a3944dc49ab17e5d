"""Keep the credentials of this process, and renew temporary ones before they expire.

botocore could renew them too, but it would block the request that happens to come first.
"""

import asyncio
import math
import threading
from collections.abc import Mapping
from concurrent.futures import Future
from dataclasses import dataclass, field
from functools import cache
from time import time
from typing import Final

import structlog

from photo_pipeline.errors import SettingsError, StorageDownError

log = structlog.get_logger()

_WEB_IDENTITY: Final = {"AWS_WEB_IDENTITY_TOKEN_FILE", "AWS_ROLE_ARN"}
_ECS_TASK: Final = {"AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"}
_POD_IDENTITY: Final = {
    "AWS_CONTAINER_CREDENTIALS_FULL_URI",
    "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE",
}

RENEWAL_MARGIN_S: Final = 900  # longer than a presigned URL is valid
RETRY_INTERVAL_S: Final = 2
MIN_LIFETIME_S: Final = 5  # a request must reach S3 before its credentials expire


@dataclass(frozen=True, slots=True, kw_only=True)
class S3Credentials:
    """Credentials for S3; ``expires_at`` is a Unix time, or None if no expiry is known."""

    key_id: str
    secret: str = field(repr=False)
    token: str | None = field(default=None, repr=False)
    expires_at: int | None = None

    @property
    def lifetime_s(self) -> float:
        return math.inf if self.expires_at is None else self.expires_at - time()


class CredentialSource:
    """Supplies all threads with credentials, and renews them in a thread of its own.

    A caller waits only if there are no valid credentials, and may then get StorageDownError.
    """

    def __init__(self, region: str, variables: Mapping[str, str]) -> None:
        self._region = region
        self._variables = variables
        names = variables.keys()
        self._has_web_identity = names >= _WEB_IDENTITY
        self._has_container_role = names >= _ECS_TASK or names >= _POD_IDENTITY
        self._latest = _access_key(variables)
        self._renew_at = math.inf if self._latest else time()
        self._failure = ""
        self._renewal: Future[None] = Future()
        self._renewal.set_result(None)
        self._lock = threading.Lock()

    def require(self) -> None:
        """Raise SettingsError unless variables name credentials, or a blocking search succeeds."""
        if self._latest:
            return
        if self._has_web_identity or self._has_container_role:
            return  # an outage of their services must not prevent the start
        try:
            self.get_blocking()
        except StorageDownError:
            raise SettingsError(
                "photos in S3 need credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, "
                f"or use an AWS profile or an IAM role ({self._failure or 'expired'})"
            ) from None

    async def get(self) -> S3Credentials:
        renewal = self._renew_if_due()
        if credentials := self._usable():
            return credentials
        await asyncio.wrap_future(renewal)
        return self._renewed()

    def get_blocking(self) -> S3Credentials:
        renewal = self._renew_if_due()
        if credentials := self._usable():
            return credentials
        renewal.result()
        return self._renewed()

    def _usable(self) -> S3Credentials | None:
        latest = self._latest
        return latest if latest and latest.lifetime_s > MIN_LIFETIME_S else None

    def _renewed(self) -> S3Credentials:
        if credentials := self._usable():
            return credentials
        raise StorageDownError(f"S3: no credentials ({self._failure or 'expired'})")

    def _renew_if_due(self) -> Future[None]:
        """Return the latest renewal, which may have ended."""
        with self._lock:
            if self._renewal.done() and time() >= self._renew_at:
                renewal: Future[None] = Future()
                renewal.set_running_or_notify_cancel()  # so that no waiting caller can cancel it
                threading.Thread(target=self._renew, args=(renewal,), daemon=True).start()
                self._renewal = renewal
            return self._renewal

    def _renew(self, renewal: Future[None]) -> None:
        try:
            self._load()
        finally:
            self._renew_at = time() + self._renewal_delay_s()
            renewal.set_result(None)

    def _renewal_delay_s(self) -> float:
        if self._failure or self._latest is None:
            return RETRY_INTERVAL_S
        lifetime_s = self._latest.lifetime_s
        return max(lifetime_s - RENEWAL_MARGIN_S, lifetime_s / 2, RETRY_INTERVAL_S)

    def _load(self) -> None:
        # A process with an access key saves the time and memory of importing botocore's clients.
        from photo_pipeline.storage.s3 import providers  # noqa: PLC0415

        try:
            # The variables override all profiles, unlike in botocore's own order.
            if self._has_web_identity:
                loaded = providers.load_web_identity(self._region, self._variables)
            elif self._has_container_role:
                loaded = providers.load_container_role(self._variables)
            else:
                loaded = providers.load_default_chain(self._region)
        except Exception as error:  # noqa: BLE001  # botocore also raises built-in errors
            reason = providers.failure_reason(error)
            if self._latest and reason != self._failure:
                log.warning("storage.credentials_not_renewed", reason=reason)
            self._failure = reason
            return
        expires_at = None if loaded.lifetime_s is None else int(time()) + loaded.lifetime_s
        self._latest = S3Credentials(
            key_id=loaded.key_id, secret=loaded.secret, token=loaded.token, expires_at=expires_at
        )
        self._failure = ""


def find_credential_source(region: str, environment: Mapping[str, str]) -> CredentialSource:
    """Return the source that all clients of this process share, or raise SettingsError.

    The first call may block for some seconds.
    """
    variables = frozenset(
        (name, value) for name, value in environment.items() if name.startswith("AWS_") and value
    )
    source = _shared_source(region, variables)
    source.require()
    return source


@cache
def _shared_source(region: str, variables: frozenset[tuple[str, str]]) -> CredentialSource:
    return CredentialSource(region, dict(variables))


def _access_key(variables: Mapping[str, str]) -> S3Credentials | None:
    key_id = variables.get("AWS_ACCESS_KEY_ID")
    secret = variables.get("AWS_SECRET_ACCESS_KEY")
    if not key_id or not secret:
        return None
    return S3Credentials(key_id=key_id, secret=secret, token=variables.get("AWS_SESSION_TOKEN"))
