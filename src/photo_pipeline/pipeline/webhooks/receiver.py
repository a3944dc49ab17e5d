"""The state of a receiver: no calls after 410 Gone, few while it hangs, and its health check."""

import time
from collections.abc import AsyncIterator, Iterable
from contextlib import asynccontextmanager
from typing import Final

import structlog

from photo_pipeline.errors import (
    WebhookFailedError,
    WebhookGoneError,
    WebhookRefusedError,
    WebhookTimeoutError,
)
from photo_pipeline.pipeline.webhooks.sender import without_response_body

log = structlog.get_logger()

GONE_S: Final = 3600.0
"""How long to stop calling a receiver after a 410. Standard Webhooks asks to disable the receiver,
but only the operator can do that permanently, and the 410 may have been a mistake."""

MAX_CALLS: Final = 20
"""The limit of concurrent calls to one receiver, so that a burst of events does not overload it.
The prefetch of the receiver's queue enforces this limit."""

MAX_TIMEOUTS: Final = 5
"""After this many consecutive timeouts, one event at a time probes whether the receiver responds
again. The others go straight to their retry, whose delays grow."""

MAX_FAILURES: Final = 5
"""After this many consecutive failed calls, the health check fails until a call succeeds."""

_REMEDY: Final = (
    "repair the receiver, or correct PHOTO_WEBHOOK_URLS and PHOTO_WEBHOOK_SECRET; "
    "then replay any dead letters of notify"
)


class Receiver:
    """The state of one receiver after its recent calls; *place* is its URL for messages."""

    def __init__(self, place: str) -> None:
        self._place = place
        self._timeouts = 0
        self._probing = False
        self._gone_until = 0.0
        self._failures = 0
        self._latest_error = ""

    @property
    def problem(self) -> str | None:
        """Why the calls keep failing, without any secret of the URL; None if they do not."""
        if time.monotonic() < self._gone_until:  # no further calls are made that could fail
            return f"{self._place} returned 410, so it gets no calls for an hour or until a restart"
        if self._failures >= MAX_FAILURES:
            return f"{self._latest_error} ({self._failures} failed calls in a row)"
        return None

    @asynccontextmanager
    async def calling(self) -> AsyncIterator[None]:
        """Wrap one call, and update the receiver's state from its result.

        Raises WebhookGoneError or WebhookTimeoutError before the call if it would be useless.
        """
        self._check()
        is_probe = self._hangs
        self._probing = is_probe  # _check refuses other calls until the probe ends
        responded = True
        try:
            yield
        except (WebhookFailedError, WebhookRefusedError) as error:
            responded = not isinstance(error, WebhookTimeoutError)
            self._failures += 1
            self._latest_error = without_response_body(error.message)
            if isinstance(error, WebhookGoneError):
                self._stop_calls()
            raise
        else:
            self._failures = 0
        finally:
            self._timeouts = 0 if responded else self._timeouts + 1
            if is_probe:
                self._probing = False

    @property
    def _hangs(self) -> bool:
        return self._timeouts >= MAX_TIMEOUTS

    def _check(self) -> None:
        if time.monotonic() < self._gone_until:
            raise WebhookGoneError(f"{self._place} has returned 410 Gone within the last hour")
        if self._hangs and self._probing:
            raise WebhookTimeoutError(f"{self._place}: no response in time to the latest calls")

    def _stop_calls(self) -> None:
        if time.monotonic() >= self._gone_until:  # log only the first of concurrent 410s
            remedy = "remove its URL from PHOTO_WEBHOOK_URLS, or repair it and restart notify"
            log.error("webhook.gone", receiver=self._place, remedy=remedy)
        self._gone_until = time.monotonic() + GONE_S


async def check_receivers(receivers: Iterable[Receiver]) -> None:
    """Raise WebhookFailedError, with the remedy, if calls to any of *receivers* keep failing."""
    problems = [problem for receiver in receivers if (problem := receiver.problem)]
    if problems:
        raise WebhookFailedError("; ".join([*problems, _REMEDY]))
