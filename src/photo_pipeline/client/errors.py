"""The errors of the client, made from unsuccessful responses and failed connections."""

import json
import os
from collections.abc import Mapping, Sequence
from http import HTTPStatus
from http.client import responses
from typing import Any, Final, override
from urllib.parse import parse_qsl

import aiohttp
from aiohttp import hdrs

from photo_pipeline.errors import PermanentError, RetryableError
from photo_pipeline.runtime.http.retry_after import retry_after_s
from photo_pipeline.runtime.text.connection_errors import plain_reason

TRY_AGAIN: Final = frozenset(
    {
        HTTPStatus.TOO_MANY_REQUESTS,
        HTTPStatus.BAD_GATEWAY,
        HTTPStatus.SERVICE_UNAVAILABLE,
        HTTPStatus.GATEWAY_TIMEOUT,
    }
)
"""Statuses after which the same request may succeed later."""

REDIRECTS: Final = range(300, 400)


class UnreachableError(RetryableError):
    """The service does not respond."""

    code = "service_unreachable"

    def message_for(self, url: str) -> str:
        """Return the complete message for a user who wants to reach *url*."""
        return f"cannot reach {url}: {self.message}; start the service, or set PHOTO_URL"


class InvalidUrlError(UnreachableError):
    """The URL cannot lead to a service."""

    @override
    def message_for(self, url: str) -> str:
        """Return the message without the advice to start the service."""
        return f"cannot reach {url}: {self.message}; check --url or PHOTO_URL"


class InvalidWebhookError(PermanentError):
    """``verify_webhook`` found a wrong signature or timestamp, or a body that is not an event."""

    code = "invalid_webhook"


class UnexpectedAnswerError(PermanentError):
    """The response makes no sense, for example because the URL leads to another service."""

    code = "unexpected_answer"


class MalformedWebhookError(UnexpectedAnswerError, InvalidWebhookError):
    """``verify_webhook`` has found a correctly signed body that is not an event.

    A handler for either of its bases catches it.
    """


class RefusedError(PermanentError):
    """The service refuses the request; ``problem_code`` is the code it returned."""

    code = "refused"

    def __init__(self, problem_code: str, message: str) -> None:
        super().__init__(message)
        self.problem_code = problem_code

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        """Support pickle, which would otherwise call the class with only the message."""
        return type(self), (self.problem_code, str(self)), vars(self)


class BusyError(RefusedError):
    """A ``RefusedError`` that is worth a retry; ``retry_after_s`` is the delay, or None."""

    code = "busy"
    retryable = True

    def __init__(self, problem_code: str, message: str, retry_after_s: float | None) -> None:
        super().__init__(problem_code, message)
        self.retry_after_s = retry_after_s

    @override
    def __reduce__(self) -> tuple[Any, ...]:
        """Support pickle, like RefusedError."""
        return type(self), (self.problem_code, str(self), self.retry_after_s), vars(self)


def refusal(
    status: int, headers: Mapping[str, str], body: bytes
) -> RefusedError | UnexpectedAnswerError:
    """Return the error for an unsuccessful response (problem details: RFC 9457)."""
    location = headers.get(hdrs.LOCATION)
    if location is not None and status in REDIRECTS:
        return UnexpectedAnswerError(f"redirected to {location}: use that URL")
    code, message = _problem(status, body)
    if status == HTTPStatus.UNAUTHORIZED:
        message += "; check PHOTO_API_KEY"
    if status in TRY_AGAIN:
        return BusyError(code, message, retry_after_s(headers.get(hdrs.RETRY_AFTER)))
    return RefusedError(code, message)


def _problem(status: int, body: bytes) -> tuple[str, str]:
    phrase = responses.get(status, "unknown status")
    try:
        problem = json.loads(body)
    except ValueError:
        problem = None
    if not isinstance(problem, dict) or not isinstance(problem.get("code"), str):
        return f"http_{status}", f"{phrase} (no problem details; is this a photo pipeline?)"
    return problem["code"], str(problem.get("detail") or problem.get("title") or phrase)


def unsplit_path(method: str, path: Sequence[object]) -> RefusedError | None:
    """Return the error for a ``call`` whose *path* was written as in a URL, or None if it was not.

    Only the first segment shows that mistake, because an id may contain any character.
    """
    if not path or not {"/", "?"} & set(str(path[0])):
        return None
    written = "/".join(map(str, path))
    url_path, _, query = written.partition("?")
    segments = url_path.removeprefix("/").split("/")
    arguments = [json.dumps(each, ensure_ascii=False) for each in (method, *segments)]
    if query:
        arguments.append(f"query={json.dumps(dict(parse_qsl(query)), ensure_ascii=False)}")
    advice = f"pass each segment as an argument: call({', '.join(arguments)})"
    return RefusedError("not_found", f"no such path: {written}; {advice}")


def wait_timeout(subject: str, status: str | None, timeout_s: float | None) -> TimeoutError:
    """Return the error for a photo or job that has not finished, with its last known *status*."""
    reason = f"its last status was {status}" if status else "the service has not responded"
    return TimeoutError(f"{subject} has not finished within timeout_s={timeout_s}: {reason}")


def connection_error(error: Exception) -> UnreachableError:  # noqa: PLR0911  # one return per case
    """Return the error to raise when a request got no response, with the reason in a few words."""
    match error:
        case TimeoutError():
            return UnreachableError("no response in time")
        case aiohttp.ClientConnectorDNSError():
            return InvalidUrlError(f"unknown host {error.host}")
        case aiohttp.ClientSSLError():
            return InvalidUrlError(plain_reason(str(error)))
        case aiohttp.InvalidURL():
            return InvalidUrlError(str(error))
        case aiohttp.ClientOSError(errno=int(number)) if number > 0:
            return UnreachableError(os.strerror(number).lower())
        case aiohttp.ClientConnectorError():
            return UnreachableError(str(error.os_error))
        case _:
            return UnreachableError(str(error) or type(error).__name__)
