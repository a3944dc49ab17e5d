"""The middleware that admits streams and long polls, a few at a time."""

import asyncio
from collections.abc import Hashable
from enum import Enum, auto
from typing import Final, NamedTuple

from aiohttp import web
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.browser_sessions import session_digests
from photo_pipeline.api.access.control import ACCESS, sent_key, sent_token
from photo_pipeline.api.access.end_users.upload_urls import TOKEN
from photo_pipeline.api.endpoints.photos.status import get_photo, get_status, long_poll_deadline
from photo_pipeline.api.endpoints.streams.server_sent_events import stream_events
from photo_pipeline.api.endpoints.streams.websocket import stream_all, stream_status
from photo_pipeline.api.http.opening_queue import OPENING_QUEUE, OpeningPermit
from photo_pipeline.api.streaming.open_files import is_near_fd_limit, refuse_stream

_STREAMS: Final = frozenset(each.handler for each in (stream_all, stream_status, stream_events))
_STATUS_REQUESTS: Final = frozenset(each.handler for each in (get_status, get_photo))


class _CredentialKind(Enum):
    TOKEN = auto()
    KEY = auto()
    PROXY_USER = auto()
    SESSION = auto()
    ADDRESS = auto()


class _Credential(NamedTuple):
    kind: _CredentialKind
    value: Hashable


@web.middleware
async def queue_listeners(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Let a stream or a long poll wait for its permit to open.

    This must run before ``authorize``: its lookups are a part of the load, and a token may be
    revoked during the wait.
    """
    endpoint = request.match_info.handler
    if endpoint in _STREAMS:
        if is_near_fd_limit(request):
            return refuse_stream(request)
        return await _call_with_permit(request, handler, deadline=None)
    if endpoint in _STATUS_REQUESTS and (deadline := long_poll_deadline(request)):
        return await _call_with_permit(request, handler, deadline)
    return await handler(request)


async def _call_with_permit(
    request: web.Request, handler: Handler, deadline: float | None
) -> web.StreamResponse:
    """Call *handler* when *request* has its permit, or at the *deadline* without a slot."""
    queue = request.app[OPENING_QUEUE]
    credential = _credential(request)
    try:
        async with asyncio.timeout_at(deadline):
            permit = await queue.wait_for_permit(group=credential.kind, caller=credential)
    except TimeoutError:
        permit = OpeningPermit()
    with permit:
        # Skip a client that has given up, or its retries would keep the queue from shrinking.
        if request.transport is None:
            raise ConnectionResetError
        return await handler(request)


def _credential(request: web.Request) -> _Credential:
    """Return what distinguishes the caller from others, without checking it."""
    if token := sent_token(request) or request.query.get(TOKEN):
        return _Credential(_CredentialKind.TOKEN, token)
    if person := request.app[ACCESS].proxies.person(request):
        return _Credential(_CredentialKind.PROXY_USER, person.name)
    if key := sent_key(request.headers):
        return _Credential(_CredentialKind.KEY, key)
    if sessions := session_digests(request):
        return _Credential(_CredentialKind.SESSION, tuple(sessions))
    return _Credential(_CredentialKind.ADDRESS, request.remote)
