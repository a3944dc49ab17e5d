"""Add request id, problem details, metrics and a log line to every request."""

import time
from typing import Final
from uuid import uuid4

import structlog
from aiohttp import hdrs, web
from aiohttp.typedefs import Handler

from photo_pipeline.runtime.http.cache_policy import make_private_by_default
from photo_pipeline.runtime.http.problems import problem_of
from photo_pipeline.runtime.metrics import Metrics

log = structlog.get_logger()

REQUEST_ID: Final = "X-Request-ID"
_QUIET: Final = frozenset({"/healthz", "/readyz", "/metrics"})  # requested every few seconds
_ID: Final = web.RequestKey("id", str)
_RESPONSE_STARTED: Final = web.RequestKey("responding", bool)

_SECURITY_HEADERS: Final = {
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "cross-origin",  # so that other sites can embed the pictures
}

METRICS: Final = web.AppKey("metrics", Metrics)
LOG_FIELDS: Final = web.RequestKey("log_fields", dict[str, object])
"""Further fields for the request's log line."""


@web.middleware
async def observe(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Turn errors into problem details, count the request and log it."""
    request_id = request.headers.get(REQUEST_ID, "")[:64] or uuid4().hex
    request[_ID] = request_id
    started = time.perf_counter()
    with structlog.contextvars.bound_contextvars(request_id=request_id):
        try:
            response = await handler(request)
        except web.HTTPRedirection as redirect:
            headers = {hdrs.LOCATION: redirect.headers[hdrs.LOCATION]}
            response = web.Response(status=redirect.status, headers=headers)
        except Exception as error:  # noqa: BLE001  # becomes a problem response
            response = problem_of(request, error)
            if request.get(_RESPONSE_STARTED) and request.transport is not None:
                # Abort, or the client would read the error as part of the body it is receiving.
                log.warning("http.cut", path=request.path, error=str(error) or repr(error))
                request.transport.abort()
        _record(request, response, time.perf_counter() - started)
    return response


def _record(request: web.Request, response: web.StreamResponse, seconds: float) -> None:
    # Label by route pattern, not by path, because each label value creates a time series.
    resource = request.match_info.route.resource
    route = "unknown"
    if resource is not None:
        route = resource.canonical.rstrip("/") or "/"
    metrics = request.app[METRICS]
    metrics.http_requests.labels(request.method, route, response.status).inc()
    if not isinstance(response, web.WebSocketResponse):
        metrics.http_seconds.labels(request.method, route).observe(seconds)
    write = log.debug if request.path in _QUIET else log.info
    ms = round(seconds * 1000, 1)
    write(
        "http.request",
        method=request.method,
        path=request.path,
        status=response.status,
        ms=ms,
        **request.get(LOG_FIELDS, {}),
    )


async def set_common_headers(request: web.Request, response: web.StreamResponse) -> None:
    """Set headers just before a response is sent, files and streams included."""
    request[_RESPONSE_STARTED] = True
    if _ID in request:  # aiohttp refuses an unknown Expect header before any middleware runs
        response.headers[REQUEST_ID] = request[_ID]
    make_private_by_default(response)
    for name, value in _SECURITY_HEADERS.items():
        response.headers.setdefault(name, value)
