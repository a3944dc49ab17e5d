"""Build JSON responses, and problem details (RFC 9457) for errors."""

import http
import json
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Final

import structlog
from aiohttp import hdrs, http_exceptions, web
from multidict import istr
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.runtime.http.path_prefix import public_path

log = structlog.get_logger()

PROBLEM_JSON: Final = "application/problem+json"
CLIENT_GONE: Final = 499

_CONFIDENTIAL: Final = (
    errors.StoreUnavailableError,
    errors.BlobUnavailableError,
    errors.MissingBlobError,
)
"""The messages of these errors name servers and files, so clients get a generic text instead."""
ERROR_DETAIL: Final[web.RequestKey[Callable[[errors.PhotoPipelineError], str]]] = web.RequestKey(
    "error_detail"
)
"""Stores a function that words an error's ``detail`` for callers who may not see every message."""

Headers = Mapping[str, str] | Mapping[istr, str]
ModelFilter = Callable[[BaseModel], BaseModel]

_MODEL_FILTER: Final = ContextVar[ModelFilter | None]("model_filter", default=None)


class Problem(BaseModel):
    """A problem detail (RFC 9457)."""

    type: str = Field(default="about:blank", description="Always `about:blank`; see `code`.")
    title: str = Field(description="The name of the HTTP status.")
    status: int = Field(description="The HTTP status.")
    code: str = Field(description="The stable code of the error, for programs.")
    detail: str | None = Field(
        default=None, description="An explanation for people. Its wording may change."
    )
    instance: str | None = Field(default=None, description="The path of the request.")


def problem_of(request: web.Request, error: Exception) -> web.Response:
    """Return the response for a handler's *error*. An unexpected error is logged, and gives 500."""
    detail: str | None = None
    headers: Headers = {}
    match error:
        case errors.PhotoPipelineError():
            status = error.http_status
            code = error.code
            detail = _detail(request, error)
            if isinstance(error, errors.RetryableError):
                headers = {hdrs.RETRY_AFTER: str(error.retry_after_s)}
            if isinstance(error, errors.RangeNotSatisfiableError):
                headers = {hdrs.CONTENT_RANGE: f"bytes */{error.size}"}
            if isinstance(error, errors.AccessError):
                headers = {hdrs.WWW_AUTHENTICATE: error.challenge}
        case web.HTTPException():
            status = error.status
            code = error.reason.lower().replace(" ", "_")
            detail = _explain(request, error)
            kept = (hdrs.ALLOW, hdrs.RETRY_AFTER)
            headers = {name: value for name, value in error.headers.items() if name in kept}
        case ConnectionError():
            status = CLIENT_GONE  # for the log, as in nginx
            code = "client_gone"
        case http_exceptions.HttpProcessingError():
            # aiohttp raises it for a malformed part while a handler reads the body.
            status = 400
            code = "invalid_request"
            detail = error.message
        case _:
            log.error("http.unforeseen", path=request.path, exc_info=error)
            status = 500
            code = "internal"
            detail = "See the log of the server."
    title = "Client Closed Request" if status == CLIENT_GONE else http.HTTPStatus(status).phrase
    problem = Problem(
        title=title, status=status, code=code, detail=detail, instance=public_path(request)
    )
    body = _with_line_end(problem.model_dump_json(exclude_none=True)).encode()
    return web.Response(status=status, body=body, content_type=PROBLEM_JSON, headers=headers)


def _detail(request: web.Request, error: errors.PhotoPipelineError) -> str:
    detail = request[ERROR_DETAIL](error) if ERROR_DETAIL in request else error.message
    if isinstance(error, _CONFIDENTIAL) and not isinstance(error, errors.StorageReserveError):
        detail = error.meaning()
    if detail != error.message:  # the client does not get the real message, so log it
        log.info("http.unavailable", code=error.code, error=error.message)
    # The message may quote a header. aiohttp turns invalid UTF-8 into surrogates, which Pydantic
    # cannot serialize.
    return detail.encode(errors="replace").decode()


def _explain(request: web.Request, error: web.HTTPException) -> str | None:
    match error:
        case web.HTTPNotFound():
            return f"no such path: {public_path(request)}"
        case web.HTTPMethodNotAllowed():
            allowed = ", ".join(sorted(error.allowed_methods))
            return f"{error.method} is not supported here; use {allowed}"
        case _:
            return error.text


def json_response(
    body: str | BaseModel | Mapping[str, object],
    *,
    status: int = 200,
    headers: Headers | None = None,
) -> web.Response:
    match body:
        case BaseModel():
            model_filter = _MODEL_FILTER.get()
            model = model_filter(body) if model_filter else body
            text = model.model_dump_json()
        case str():
            text = body
        case _:
            text = json.dumps(body)
    return web.Response(
        status=status, text=_with_line_end(text), content_type="application/json", headers=headers
    )


@contextmanager
def filtering_json(model_filter: ModelFilter) -> Iterator[None]:
    """Make ``json_response`` apply *model_filter*, in the block and in the tasks that it starts."""
    previous = _MODEL_FILTER.set(model_filter)
    try:
        yield
    finally:
        _MODEL_FILTER.reset(previous)


def _with_line_end(text: str) -> str:
    """Add a newline, so that the shell's prompt does not follow the output of curl directly."""
    return f"{text}\n"
