"""Manage browser sessions: browsers cannot send a key with WebSockets, EventSource or images.

The cookie contains a random token, not the key. The session ends with its key, because each request
looks up the key's current scopes.
"""

from typing import Final

from aiohttp import hdrs, web

from photo_pipeline.api.access.api_keys.keys import digest_of, make_token
from photo_pipeline.storage.mongo.access.credentials import SESSION_LIFETIME, MongoSessions

COOKIE: Final = "photo_pipeline_session"
SECURE_COOKIE: Final = f"__Host-{COOKIE}"
"""The cookie's name over HTTPS. Browsers accept it only from the host itself (RFC 6265bis,
4.1.3.2), so that no sibling subdomain can replace the session."""


async def begin_session(
    request: web.Request, response: web.Response, sessions: MongoSessions, key: bytes
) -> None:
    """Begin a session that replaces the browser's earlier session, and set its cookie.

    *key* is the SHA-256 of an API key or an owner's token. If the earlier session has the same key,
    it is renewed instead, because streams in other tabs still use it.
    """
    token, digest = make_token()
    for earlier_token in _tokens(request):
        earlier_digest = digest_of(earlier_token).hex()
        if await sessions.key_of(earlier_digest) == key.hex():
            token, digest = earlier_token, earlier_digest
        else:
            await sessions.end(earlier_digest)
    await sessions.begin(digest, key.hex())
    secure = _is_encrypted(request)
    response.set_cookie(
        SECURE_COOKIE if secure else COOKIE,
        token,
        max_age=int(SESSION_LIFETIME.total_seconds()),
        httponly=True,
        samesite="Strict",
        secure=secure,
    )


async def end_session(
    request: web.Request, response: web.Response, sessions: MongoSessions
) -> None:
    """End the session of *request*, if there is one, and remove its cookie."""
    for digest in session_digests(request):
        await sessions.end(digest)
    secure = _is_encrypted(request)
    name = SECURE_COOKIE if secure else COOKIE
    response.del_cookie(name, httponly=True, samesite="Strict", secure=secure)


async def key_of_session(request: web.Request, sessions: MongoSessions) -> bytes | None:
    """Return the SHA-256 of the key that began the session of *request*, or None."""
    for digest in session_digests(request):
        if key_digest := await sessions.key_of(digest):
            return bytes.fromhex(key_digest)
    return None


def session_digests(request: web.Request) -> list[str]:
    """Return the ids under which the sessions in the cookies of *request* would be stored."""
    return [digest_of(token).hex() for token in _tokens(request)]


def _tokens(request: web.Request) -> list[str]:
    # Always read SECURE_COOKIE: behind some proxies, a GET does not show that it used HTTPS.
    names = (SECURE_COOKIE,) if _is_encrypted(request) else (SECURE_COOKIE, COOKIE)
    return [token for name in names if (token := request.cookies.get(name))]


def _is_encrypted(request: web.Request) -> bool:
    """Return whether the browser uses HTTPS, even if a proxy terminates TLS.

    A forged header is harmless: it only changes the client's own cookie.
    """
    forwarded = request.headers.get("X-Forwarded-Proto", "").lower() == "https"
    return request.secure or forwarded or request.headers.get(hdrs.ORIGIN, "").startswith("https:")
