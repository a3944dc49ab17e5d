"""Decide what web pages of other origins may do (Fetch standard, CORS protocol).

A browser keeps a page from reading a cross-origin response, but still sends the request. So a form
or a plain POST could change state, and a page can even read from a WebSocket. The API refuses both,
unless the operator has allowed the origin. Other clients send no ``Origin`` and are not restricted.
aiohttp-cors only sets the headers of responses, and refuses neither.
"""

from collections.abc import Collection
from dataclasses import dataclass
from typing import Final

import structlog
from aiohttp import hdrs, web
from aiohttp.typedefs import Handler

from photo_pipeline.errors import ForeignOriginError
from photo_pipeline.runtime.http.cache_policy import TAG_HEADERS
from photo_pipeline.runtime.http.middleware import REQUEST_ID

log = structlog.get_logger()

EXPOSED_HEADERS: Final = (
    hdrs.ACCEPT_RANGES,
    hdrs.ALLOW,
    hdrs.CONTENT_DISPOSITION,
    hdrs.CONTENT_RANGE,
    hdrs.ETAG,
    "Idempotency-Replayed",
    hdrs.LINK,
    hdrs.LOCATION,
    hdrs.RETRY_AFTER,
    hdrs.WWW_AUTHENTICATE,
    "tdm-policy",
    "tdm-reservation",
    hdrs.VARY,
    REQUEST_ID,
    "Ignored-Parameters",
    "Reserved-Rendition",
    "Ambiguous-Word",
    *TAG_HEADERS,
    "Tus-Resumable",
    "Tus-Version",
    "Tus-Extension",
    "Tus-Max-Size",
    "Photo-Id",
    "Upload-Offset",
    "Upload-Length",
    "Upload-Expires",
    "Upload-Metadata",
)
"""Headers of the API that a page may read, besides those that every page may read."""

METHODS: Final = "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS"
PREFLIGHT_MAX_AGE_S: Final = 7200  # the longest that Chromium caches a preflight

SAFE_METHODS: Final = frozenset({hdrs.METH_GET, hdrs.METH_HEAD, hdrs.METH_OPTIONS})
_DEFAULT_PORTS: Final = {"http": ":80", "https": ":443"}
_FETCH_SITE: Final = "Sec-Fetch-Site"
_ANY_ORIGIN: Final = web.RequestKey("any_origin", bool)


def allow_any_origin(request: web.Request) -> None:
    """Let pages of every origin read the response, without cookies.

    The response is then the same for all, so that one copy in a cache serves every page.
    """
    request[_ANY_ORIGIN] = True


@dataclass(frozen=True, slots=True)
class CrossOriginRules:
    """The origins whose pages may use the API: the *allowed* ones, and its own *public* origin."""

    allowed: Collection[str] = ()
    public: str = ""

    @web.middleware
    async def check(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Handle preflights; raise ForeignOriginError for what a foreign page must not do."""
        origin = request.headers.get(hdrs.ORIGIN)
        is_preflight = (
            request.method == hdrs.METH_OPTIONS
            and hdrs.ACCESS_CONTROL_REQUEST_METHOD in request.headers
        )
        if is_preflight and origin in self.allowed:
            return _preflight_response(request)
        is_websocket = request.headers.get(hdrs.UPGRADE, "").lower() == "websocket"
        only_reads = request.method in SAFE_METHODS and not (is_preflight or is_websocket)
        if origin is None or only_reads or origin in self.allowed or self._is_own(request, origin):
            return await handler(request)
        # Log it too, because a browser does not show why a WebSocket was refused.
        log.info("http.foreign_origin", origin=origin, path=request.path)
        raise ForeignOriginError(
            f"pages of {origin} may not do this: PHOTO_ALLOWED_ORIGINS does not list this origin, "
            "and PHOTO_PUBLIC_URL is not there"
        )

    async def set_headers(self, request: web.Request, response: web.StreamResponse) -> None:
        """Set the CORS headers of *response*, for errors and streams too."""
        headers = response.headers
        if request.get(_ANY_ORIGIN):
            headers[hdrs.ACCESS_CONTROL_ALLOW_ORIGIN] = "*"
            headers[hdrs.ACCESS_CONTROL_EXPOSE_HEADERS] = ", ".join(EXPOSED_HEADERS)
            return
        if not self.allowed:
            return
        vary = headers.get(hdrs.VARY)
        headers[hdrs.VARY] = f"{vary}, {hdrs.ORIGIN}" if vary else hdrs.ORIGIN
        origin = request.headers.get(hdrs.ORIGIN)
        if origin is None or origin not in self.allowed:
            return
        headers[hdrs.ACCESS_CONTROL_ALLOW_ORIGIN] = origin
        headers[hdrs.ACCESS_CONTROL_ALLOW_CREDENTIALS] = "true"
        headers[hdrs.ACCESS_CONTROL_EXPOSE_HEADERS] = ", ".join(EXPOSED_HEADERS)

    def _is_own(self, request: web.Request, origin: str) -> bool:
        """Return whether the page comes from the API's own origin.

        ``Sec-Fetch-Site`` is correct even behind a proxy that replaces ``Host``, but browsers omit
        it for WebSockets and over plain HTTP. No page can forge either header.
        """
        if origin == self.public or request.headers.get(_FETCH_SITE) == "same-origin":
            return True
        scheme, _, host = origin.lower().partition("://")
        port = _DEFAULT_PORTS.get(scheme, "")
        host_header = request.headers.get(hdrs.HOST, "").lower()
        return bool(host) and host.removesuffix(port) == host_header.removesuffix(port)


def _preflight_response(request: web.Request) -> web.Response:
    headers = {
        hdrs.ACCESS_CONTROL_ALLOW_METHODS: METHODS,
        hdrs.ACCESS_CONTROL_MAX_AGE: str(PREFLIGHT_MAX_AGE_S),
        hdrs.VARY: hdrs.ACCESS_CONTROL_REQUEST_HEADERS,
    }
    if wanted := request.headers.get(hdrs.ACCESS_CONTROL_REQUEST_HEADERS):
        headers[hdrs.ACCESS_CONTROL_ALLOW_HEADERS] = wanted
    return web.Response(status=204, headers=headers)
