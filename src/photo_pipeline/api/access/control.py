"""Identify the caller of each request, and refuse what its scopes do not allow."""

import asyncio
from collections.abc import Mapping, Sequence
from copy import replace
from dataclasses import dataclass, field
from datetime import datetime
from typing import Final

import structlog
from aiohttp import hdrs, web
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.api_keys.keys import ApiKey, Keyring, digest_of
from photo_pipeline.api.access.browser_sessions import key_of_session, session_digests
from photo_pipeline.api.access.caller import ANYBODY, UNKNOWN, Caller, Scope
from photo_pipeline.api.access.credential_polls import (
    CREDENTIAL_POLLS,
    POLL_INTERVAL_S,
    Record,
    StreamCredentials,
    wait_for_change,
)
from photo_pipeline.api.access.end_users.owner_scope import acting_for, current_owner
from photo_pipeline.api.access.end_users.owner_tokens import (
    IS_BANNED,
    TOKEN_PREFIX,
    TOKENS,
    as_banned,
    token_caller,
)
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.access.end_users.upload_urls import TOKEN, upload_url_user
from photo_pipeline.api.access.end_users.visible_fields import visible, visible_message
from photo_pipeline.api.access.keyless import KeylessAccess
from photo_pipeline.api.access.proxies import TrustedProxies
from photo_pipeline.api.access.request_log import log_actor
from photo_pipeline.api.access.rules import PUBLIC, READ, Rule, rule_of
from photo_pipeline.api.access.shares import (
    SHARES,
    has_issuer,
    share_caller,
    share_id_of,
)
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.names import SHARE_PREFIX, VISITOR
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.errors import (
    AccessError,
    InvalidSignatureError,
    MissingScopeError,
    NotAuthenticatedError,
    SignatureExpiredError,
    StoreUnavailableError,
)
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.http.problems import ERROR_DETAIL, filtering_json
from photo_pipeline.runtime.text.user_input import find_word
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.runtime.urls.signed_urls import SIGNATURE
from photo_pipeline.storage.mongo.access.credentials import MongoSessions

log = structlog.get_logger()

RECHECK_INTERVAL_S: Final = 300.0  # a stream is checked this often even if no poll shows a change
MAX_PROXY_STREAM_S: Final = 900.0  # then a user behind an authenticating proxy must reconnect
KEY_HEADER: Final = "X-API-Key"
_BEARER: Final = "bearer"
TOKEN_PREFIXES: Final = (TOKEN_PREFIX, SHARE_PREFIX)
ONLY_LISTS: Final = "the token of a share opens only GET /photos"


@dataclass(frozen=True, slots=True, kw_only=True)
class AccessControl:
    """Who may call the API. If no keys or proxies are configured, ``keyless`` decides."""

    sessions: MongoSessions
    keyring: Keyring = field(default_factory=Keyring)
    proxies: TrustedProxies = field(default_factory=TrustedProxies)
    keyless: KeylessAccess = field(default_factory=KeylessAccess)
    has_key_file: bool = False  # the API stays closed while that file has no valid key

    @property
    def enabled(self) -> bool:
        """Whether callers need a key."""
        return self.has_key_file or bool(self.keyring.keys or self.proxies.networks)

    def notice(self) -> str | None:
        """Return a warning for operators, or None."""
        if not self.enabled and self.keyless.is_behind_proxy:
            return self.keyless.notice
        return None


ACCESS: Final = web.AppKey("access", AccessControl)
_CALLER: Final = web.RequestKey("caller", Caller)
_RECEIVED_AT: Final = web.RequestKey("received_at", datetime)
_CHECKED_KEYS: Final[web.RequestKey[Sequence[ApiKey]]] = web.RequestKey("checked_keys")
_TOKEN_DIGEST: Final = web.RequestKey("token_digest", str)


def caller_of(request: web.Request) -> Caller:
    """Return the caller of a request to an endpoint that needs a scope."""
    return request[_CALLER]


def public_url_for(request: web.Request) -> PublicUrl:
    """Return the URL that makes and signs the picture URLs in the response to *request*.

    The application's own PUBLIC_URL signs nothing for a private photo, because a back end may pass
    its responses on. So an endpoint that does not call this function is safe.
    """
    public_url = request.app[PUBLIC_URL]
    if share := caller_of(request).share:
        return public_url.for_share(share.id, share.expires_at)
    if is_from_back_end(request):
        return public_url
    return public_url.signing_private()


def is_from_back_end(request: web.Request) -> bool:
    """Return whether the caller is an API key in a header, and not in a browser's session."""
    caller = caller_of(request)
    if caller is ANYBODY or caller.end_user or caller.person:
        return False
    return bool(sent_key(request.headers))


def received_at(request: web.Request) -> datetime:
    """Return when *request* arrived, which is before its credentials were checked."""
    return request[_RECEIVED_AT]


async def identify(request: web.Request) -> Caller:
    """Return who sent *request*: UNKNOWN without a key, ANYBODY if none is needed.

    Raises NotAuthenticatedError for an invalid key, and ForeignHostError if ``keyless`` refuses.
    """
    caller = await _identify(request)
    if _asks_for_visitor_view(request) and caller is not UNKNOWN:
        caller = _as_visitor(caller)
    log_actor(request, caller.actor)
    return caller


def _as_visitor(caller: Caller) -> Caller:
    if caller.share:
        return share_caller(replace(caller.share, view=VISITOR))
    return replace(caller, limits=replace(caller.limits, view=VISITOR))


def _asks_for_visitor_view(request: web.Request) -> bool:
    """Look for the term on every route, so that none can ignore it and return more."""
    for name, value in request.query.items():
        without_index, _, _ = name.partition("[")
        if find_word(without_index, ("view",)) and find_word(value, (VISITOR,)):
            return True
    return False


async def _identify(request: web.Request) -> Caller:
    access = request.app[ACCESS]
    request[_CHECKED_KEYS] = access.keyring.keys
    if not access.enabled:
        await access.keyless.check(request)
    if token := sent_token(request):
        return await authenticate(request, token)
    if not access.enabled:
        return await _caller_of_session(request) or ANYBODY
    secret = sent_key(request.headers)
    known_key = access.keyring.find(digest_of(secret)) if secret else None
    if known_key:
        return known_key.caller
    # Ask the proxy before refusing an unknown key: some proxies forward their own bearer token.
    if person := access.proxies.person(request):
        return person
    if secret:
        raise NotAuthenticatedError("the key is not valid")
    return await _caller_of_session(request) or UNKNOWN


async def authenticate(request: web.Request, secret: str) -> Caller:
    """Return the caller that has this key or token, or raise NotAuthenticatedError."""
    if secret.startswith(SHARE_PREFIX):
        if share := await find_share(request, share_id_of(secret)):
            return share_caller(share)
        raise NotAuthenticatedError("the token is not valid, or its share has ended")
    if caller := await _find_caller(request, digest_of(secret)):
        log_actor(request, caller.actor)
        return caller
    if secret.startswith(TOKEN_PREFIX):
        raise NotAuthenticatedError("the token is not valid, or has expired")
    raise NotAuthenticatedError("the key is not valid" if secret else "the request has no key")


async def find_share(request: web.Request, share_id: str) -> Share | None:
    """Return the share, or None if it is unknown or has ended in any way."""
    return if_open(request, await request.app[SHARES].find(share_id))


def if_open(request: web.Request, share: Share | None) -> Share | None:
    """Return a *share* that was just read, unless it has ended with the key that made it."""
    access = request.app[ACCESS]
    if share and access.enabled and not has_issuer(share, access.keyring):
        return None
    return share


async def _caller_of_session(request: web.Request) -> Caller | None:
    digest = await key_of_session(request, request.app[ACCESS].sessions)
    return None if digest is None else await _find_caller(request, digest)


async def _find_caller(request: web.Request, digest: bytes) -> Caller | None:
    access = request.app[ACCESS]
    if key := access.keyring.find(digest):
        return key.caller
    token = await request.app[TOKENS].find(digest.hex())
    if token is None:
        return None
    request[_TOKEN_DIGEST] = token.digest
    keyring = access.keyring if access.enabled else None
    caller = token_caller(token, keyring)
    # Ask with each request, so that the order of the ban and the token does not matter.
    if caller and await request.app[IS_BANNED](token.owner):
        return as_banned(caller)
    return caller


def sent_token(request: web.Request) -> str | None:
    """Return the token of an owner or a share from a header, or from the query of a GET.

    The query is for WebSockets, EventSource and links on other sites, which cannot set headers.
    """
    in_query = request.query.get(TOKEN, "") if request.method == hdrs.METH_GET else ""
    for sent in (sent_key(request.headers), in_query):
        if sent.startswith(TOKEN_PREFIXES):
            return sent
    return None


async def has_key_to_read(request: web.Request, owner: str | None) -> bool:
    """Return whether the caller of a public endpoint may read the photos of *owner*."""
    try:
        caller = await identify(request)
    except AccessError:
        return False
    return _may_read(caller, owner)


async def comes_from_visitor(request: web.Request, owner: str | None) -> bool:
    """Return whether a request for a picture of *owner* claims no more than a visitor gets.

    A wrong signature or an unknown key is such a claim. Its sender must get an error.
    """
    if SIGNATURE in request.query:
        return False
    try:
        caller = await identify(request)
    except NotAuthenticatedError:
        return False
    except AccessError:  # an API without keys refuses other hosts
        return True
    return not _may_read(caller, owner)


def _may_read(caller: Caller, owner: str | None) -> bool:
    has_read_key = caller is not ANYBODY and bool(caller.scopes & READ.scopes)
    return has_read_key and not caller.is_visitor and caller.owner in (None, owner)


async def wait_until_refused(request: web.Request) -> bool:
    """Wait until the caller loses access to a stream; return whether it may reconnect.

    A caller whose key or session has ended may not reconnect. A user behind a proxy must reconnect
    regularly, because only the proxy knows whether the user is still signed in.
    """
    accepted_scopes = rule_of(request).scopes
    owner = current_owner()
    ends_at = asyncio.get_running_loop().time() + MAX_PROXY_STREAM_S
    polls = request.app[CREDENTIAL_POLLS]
    polled_values: dict[Record, object] = {}
    timeout_s = RECHECK_INTERVAL_S
    caller = caller_of(request)
    while True:
        polled_values = polls.expected_values(_credentials(request)) | polled_values
        try:
            async with asyncio.timeout_at(ends_at if _is_proxy_user(caller) else None):
                await wait_for_change(polled_values, timeout_s)
        except TimeoutError:
            return True
        timeout_s = RECHECK_INTERVAL_S
        try:
            caller = await identify(request)
            is_allowed = bool(caller.scopes & accepted_scopes) and caller.owner == owner
            is_allowed &= not caller.is_visitor  # the key may have got this limit meanwhile
            if not (is_allowed or await upload_url_user(request)):
                return False
        except NotAuthenticatedError:
            return False
        except StoreUnavailableError:
            log.debug("access.unchecked")
            timeout_s = POLL_INTERVAL_S  # no poll reports the same change again


def _is_proxy_user(caller: Caller) -> bool:
    """Return whether only the proxy can end the access of *caller*; a token expires by itself."""
    return caller.person and not caller.owner


def _credentials(request: web.Request) -> StreamCredentials:
    """Return what the last check of *request* has relied on."""
    caller = caller_of(request)
    in_query = request.query.get(TOKEN, "")
    has_url_token = rule_of(request).by_token and in_query and not in_query.startswith(TOKEN_PREFIX)
    return StreamCredentials(
        keys=request[_CHECKED_KEYS],
        token=request.get(_TOKEN_DIGEST),
        issuer=caller.name if caller.owner else None,
        owner=caller.owner,
        sessions=session_digests(request),
        upload_url=request.match_info["id"] if has_url_token else None,
    )


@web.middleware
async def authorize(request: web.Request, handler: Handler) -> web.StreamResponse:
    return await authorize_by(rule_of(request), request, handler)


async def authorize_by(rule: Rule, request: web.Request, handler: Handler) -> web.StreamResponse:
    """Call *handler* if the caller has a scope that *rule* needs."""
    request[_RECEIVED_AT] = utc_now()
    is_signed = rule.by_signature and SIGNATURE in request.query
    # An invalid signature is raised below, and only if no key allows the request.
    signature_error = _signature_error(request) if is_signed else None
    has_valid_signature = is_signed and signature_error is None
    accepted_scopes = PUBLIC.scopes if has_valid_signature else rule.scopes
    # If no scope is needed, identify the caller only if it sends a token. Do not look up the
    # session, because a browser sends its cookie with every request for a picture.
    if not accepted_scopes and not (rule.for_owners and sent_token(request)):
        return await handler(request)
    caller = await identify(request)
    if caller.share and accepted_scopes:
        if not rule.for_shares:
            raise MissingScopeError(ONLY_LISTS)
        return await _call_as(caller, request, handler)
    if caller.owner and not rule.for_owners:
        raise MissingScopeError("this endpoint is not made for owners: it needs a key, not a token")
    lacks_scope = bool(accepted_scopes) and not caller.scopes & accepted_scopes
    # The token of an upload URL grants access without the scope, and overrides an owner's token.
    url_user = await upload_url_user(request) if lacks_scope or caller.owner else None
    if url_user:
        caller = _upload_url_caller(caller, url_user)
    elif lacks_scope:
        raise signature_error or _refusal(caller, accepted_scopes)
    if caller.is_visitor and accepted_scopes and not rule.for_visitors:
        raise MissingScopeError(
            f"this endpoint is not for visitors, but the key or the query has view={VISITOR}"
        )
    if rule.second_scope and rule.second_scope not in caller.scopes:
        raise _refusal(caller, frozenset({rule.second_scope}))
    return await _call_as(caller, request, handler)


def _signature_error(request: web.Request) -> InvalidSignatureError | SignatureExpiredError | None:
    """Return why the signed URL of *request* is refused, or None if its signature is valid."""
    try:
        seconds_left(request)
    except (InvalidSignatureError, SignatureExpiredError) as error:
        return error
    return None


def _upload_url_caller(caller: Caller, url_user: EndUser) -> Caller:
    """Return *caller* as the user of an upload URL; disregard an owner's token."""
    without_token = UNKNOWN if caller.owner else caller
    return replace(without_token, end_user=url_user)


async def _call_as(caller: Caller, request: web.Request, handler: Handler) -> web.StreamResponse:
    """Call *handler* for the authorized *caller*, whose name goes into every log line."""
    request[_CALLER] = caller
    log_fields = {} if caller.name is None else {"caller": caller.name}
    with structlog.contextvars.bound_contextvars(**log_fields):
        if caller.end_user is None:
            return await handler(request)
        return await call_for(caller.end_user, request, handler)


async def call_for(user: EndUser, request: web.Request, handler: Handler) -> web.StreamResponse:
    """Call *handler* for *user*, and reduce its response or its error to what *user* may see."""
    request[ERROR_DETAIL] = lambda error: visible_message(error, user)
    with acting_for(user), filtering_json(lambda model: visible(model, user)):
        return await handler(request)


def _refusal(caller: Caller, needed: frozenset[Scope]) -> AccessError:
    scopes = " or ".join(scope for scope in Scope if scope in needed)
    if caller is UNKNOWN:
        return NotAuthenticatedError(f"this request needs a key with the scope {scopes}")
    if caller.is_banned:
        return MissingScopeError(f"the owner is banned, so the token lacks the scope {scopes}")
    if caller.owner:
        return MissingScopeError(f"the token lacks the scope {scopes}")
    who = "you lack" if caller.person else f"the key {caller.name!r} lacks"
    return MissingScopeError(f"{who} the scope {scopes}")


def sent_key(headers: Mapping[str, str]) -> str:
    """Return the API key in *headers*, or "". Ignore ``Authorization`` unless it is Bearer."""
    if key := headers.get(KEY_HEADER, "").strip():
        return key
    scheme, _, credentials = headers.get(hdrs.AUTHORIZATION, "").strip().partition(" ")
    return credentials.strip() if scheme.lower() == _BEARER else ""


def seconds_left(request: web.Request) -> int:
    """Return how long the signed URL of a picture is valid.

    Raises InvalidSignatureError or SignatureExpiredError.
    """
    return request.app[PUBLIC_URL].signer.seconds_left(picture_path(request), request.query)


def picture_path(request: web.Request) -> str:
    """Return the path that the signature of a picture's URL covers."""
    match = request.match_info
    return f"/photos/{match['id']}/{match.get('rendition', ORIGINAL)}"
