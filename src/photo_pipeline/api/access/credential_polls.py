"""Notice when the credentials of an open stream change, with reads that all streams share.

This module has no rule about access. A change only makes ``wait_until_refused`` identify the caller
again. If ``identify`` begins to read another kind of record, poll that record here too.
"""

import asyncio
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from functools import partial
from typing import Any, Final

from aiohttp import web

from photo_pipeline.api.access.api_keys.keys import ApiKey, Keyring
from photo_pipeline.runtime.poller import SharedPoller
from photo_pipeline.storage.mongo.access.credentials import MongoSessions
from photo_pipeline.storage.stores import Stores

POLL_INTERVAL_S: Final = 2.0  # how long a stream can outlive its credentials

Record = tuple[SharedPoller[Any], str]
"""A record with credentials: the poller for its kind, and its id."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StreamCredentials:
    """What the access of a stream depends on. The token and the sessions are hashes."""

    keys: Sequence[ApiKey]  # all API keys at the time of the check
    token: str | None
    issuer: str | None  # the name of the key that made the token
    owner: str | None
    sessions: Sequence[str]
    upload_url: str | None  # the id of its photo


class CredentialPolls:
    """A poller for each kind of record that decides about access."""

    def __init__(self, keyring: Keyring, sessions: MongoSessions, stores: Stores) -> None:
        self._keyring = keyring
        self._keys = SharedPoller(self._read_keys, POLL_INTERVAL_S)
        self._tokens = SharedPoller(stores.tokens.existing, POLL_INTERVAL_S)
        self._sessions = SharedPoller(sessions.existing, POLL_INTERVAL_S)
        self._upload_urls = SharedPoller(stores.upload_urls.existing, POLL_INTERVAL_S)
        self._daily_limits = SharedPoller(stores.owners.daily_limits, POLL_INTERVAL_S)

    def expected_values(self, credentials: StreamCredentials) -> dict[Record, object]:
        """Return the records of *credentials*, each with the value that needs no new check."""
        issuer = credentials.issuer or ""
        values: dict[Record, object] = {(self._keys, issuer): _keys_for(issuer, credentials.keys)}
        if credentials.token:
            values[self._tokens, credentials.token] = True
        if credentials.owner:
            values[self._daily_limits, credentials.owner] = None  # a ban is a daily limit
        if credentials.upload_url:
            values[self._upload_urls, credentials.upload_url] = True
        for session in credentials.sessions:
            values[self._sessions, session] = True
        return values

    async def _read_keys(self, issuers: Sequence[str]) -> Mapping[str, Sequence[ApiKey]]:
        return {issuer: _keys_for(issuer, self._keyring.keys) for issuer in issuers}


CREDENTIAL_POLLS: Final = web.AppKey("credential_polls", CredentialPolls)


def _keys_for(issuer: str, keys: Sequence[ApiKey]) -> Sequence[ApiKey]:
    """Return the keys named *issuer*, or else all. So another key's change rechecks no token."""
    return [key for key in keys if key.name == issuer] or keys


async def wait_for_change(values: dict[Record, object], timeout_s: float) -> None:
    """Wait until a record differs from *values*, or for *timeout_s*; update *values*."""
    changed = asyncio.Event()

    def compare(record: Record, value: object) -> None:
        if value != values[record]:
            changed.set()
        values[record] = value

    with ExitStack() as stack, suppress(TimeoutError):
        for record in values:
            poller, id_ = record
            stack.enter_context(poller.watching(id_, partial(compare, record)))
        async with asyncio.timeout(timeout_s):
            await changed.wait()
