"""Identify the caller of each request, and refuse what its scopes do not allow."""

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Final

import structlog
from aiohttp import hdrs, web
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.browser_sessions import key_of_session
from photo_pipeline.api.access.caller import ANYBODY, UNKNOWN, Caller, Scope
from photo_pipeline.api.access.keyless import KeylessAccess
from photo_pipeline.api.access.keys import Keyring, digest_of
from photo_pipeline.api.access.proxies import TrustedProxies
from photo_pipeline.api.access.rules import PUBLIC, READ, rule_of
from photo_pipeline.api.access.signatures import seconds_left
from photo_pipeline.api.access.upload_tokens import may_follow
from photo_pipeline.errors import (
    AccessError,
    InvalidSignatureError,
    MissingScopeError,
    NotAuthenticatedError,
    SignatureExpiredError,
    StoreUnavailableError,
)
from photo_pipeline.storage.interfaces import Sessions
from photo_pipeline.urls.signed_urls import SIGNATURE

log = structlog.get_logger()

RECHECK_INTERVAL_S: Final = 30.0  # how long a stream can outlive its key
MAX_PROXY_STREAM_S: Final = 900.0  # for a user that a proxy has authenticated
KEY_HEADER: Final = "X-API-Key"
_BEARER: Final = "bearer"


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessControl:
    """Who may call the API; without keys and proxies, *keyless* decides.

    ``notice`` returns what operators should know about the active defaults.
    """

    sessions: Sessions
    keyring: Keyring = field(default_factory=Keyring)
    proxies: TrustedProxies = field(default_factory=TrustedProxies)
    keyless: KeylessAccess = field(default_factory=KeylessAccess)
    notice: Callable[[], str | None] = lambda: None

    @property
    def enabled(self) -> bool:
        """Whether callers need a key."""
        return bool(self.keyring.keys or self.proxies.networks)


ACCESS: Final = web.AppKey("access", AccessControl)
_CALLER: Final = web.RequestKey("caller", Caller)
_BY_TOKEN: Final = web.RequestKey("by_token", bool)


def caller_of(request: web.Request) -> Caller:
    """Return the caller of a request to an endpoint that needs a scope."""
    return request[_CALLER]


def follows_by_token(request: web.Request) -> bool:
    """Return whether only the token of an upload URL allows *request*."""
    return _BY_TOKEN in request


async def identify(request: web.Request) -> Caller:
    """Return who sent *request*: UNKNOWN without a key, ANYBODY if none is needed.

    Raises NotAuthenticatedError if the key is not valid, and ForeignHostError.
    """
    access = request.app[ACCESS]
    if not access.enabled:
        access.keyless.check(request)
        return ANYBODY
    sent = sent_key(request.headers)
    if sent and (key := access.keyring.find(digest_of(sent))):
        return key.caller
    # After the key: some proxies pass a token of their own on, as if it were one.
    if person := access.proxies.person(request):
        return person
    if sent:
        raise NotAuthenticatedError("the key is not valid")
    key = await key_of_session(request, access.sessions, access.keyring)
    return UNKNOWN if key is None else key.caller


async def has_key_to_read(request: web.Request) -> bool:
    """Return whether a key, session or proxy grants the scope ``read``, on a public endpoint."""
    try:
        caller = await identify(request)
    except AccessError:
        return False
    return caller is not ANYBODY and bool(caller.scopes & READ.scopes)


async def wait_until_refused(request: web.Request) -> bool:
    """Wait until the caller loses access to a stream; return whether it may reconnect.

    It may not if its key or session has ended. Only the proxy knows whether a user is still signed
    in, and it checks that on the next request.
    """
    needed = rule_of(request).scopes
    loop = asyncio.get_running_loop()
    ends_at = loop.time() + MAX_PROXY_STREAM_S
    while True:
        await asyncio.sleep(RECHECK_INTERVAL_S)
        try:
            caller = await identify(request)
            if not (caller.scopes & needed or await may_follow(request)):
                return False
            if caller.person and loop.time() > ends_at:
                return True
        except NotAuthenticatedError:
            return False
        except StoreUnavailableError:
            log.debug("access.unchecked")  # the next check decides


@web.middleware
async def authorize(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Call *handler* if the caller has a scope that the endpoint needs."""
    rule = rule_of(request)
    needed, refused = rule.scopes, None
    if rule.by_signature and SIGNATURE in request.query:
        try:
            seconds_left(request)
            needed = PUBLIC.scopes
        except (InvalidSignatureError, SignatureExpiredError) as error:
            refused = error  # unless a key allows the request
    if not needed:
        return await handler(request)
    caller = await identify(request)
    if not caller.scopes & needed:
        if refused:
            raise refused
        if not await may_follow(request):
            raise _refusal(caller, needed)
        request[_BY_TOKEN] = True
    request[_CALLER] = caller
    if caller.name is None:
        return await handler(request)
    with structlog.contextvars.bound_contextvars(caller=caller.name):
        return await handler(request)


def _refusal(caller: Caller, needed: frozenset[Scope]) -> AccessError:
    scopes = " or ".join(scope for scope in Scope if scope in needed)
    if caller is UNKNOWN:
        return NotAuthenticatedError(f"this request needs a key with the scope {scopes}")
    who = "you lack" if caller.person else f"the key {caller.name!r} lacks"
    return MissingScopeError(f"{who} the scope {scopes}")


def sent_key(headers: Mapping[str, str]) -> str:
    """Return the key in the headers; other auth schemes are meant for a proxy."""
    if key := headers.get(KEY_HEADER, "").strip():
        return key
    scheme, _, credentials = headers.get(hdrs.AUTHORIZATION, "").strip().partition(" ")
    return credentials.strip() if scheme.lower() == _BEARER else ""
