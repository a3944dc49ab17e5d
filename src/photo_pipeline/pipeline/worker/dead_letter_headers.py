"""Describe in a dead letter's headers why the message failed."""

import traceback
from typing import Any, Final

from photo_pipeline import __version__
from photo_pipeline.domain.messages.amqp_headers import DeadLetterHeaders
from photo_pipeline.domain.messages.dead_letters.error_origin import origin_of
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.pipeline.worker.retry import stage_error

# All headers must fit well within one AMQP frame (128 KiB), at up to 4 bytes a character.
_MESSAGE_CHARACTERS: Final = 2000
_TRACEBACK_CHARACTERS: Final = 4000  # from the end of the traceback, where the cause is


def dead_letter_headers(
    error: Exception,
    *,
    worker: str,
    trace: Trace,
    attempt: int | None = None,
    with_traceback: bool = True,
) -> dict[str, Any]:
    """Return the headers of a message that failed with *error*.

    Pass ``with_traceback=False`` where errors may contain secrets: a traceback quotes the messages
    of *error* and of all its causes. The headers then still name the error's type and frames.
    """
    reason = stage_error(error)
    origin = origin_of(error)
    text = "".join(traceback.format_exception(error)) if with_traceback else None
    return DeadLetterHeaders(
        code=reason.code,
        message=reason.message[:_MESSAGE_CHARACTERS],
        type=origin.type,
        frames="\n".join(origin.frames),
        traceback=text and text[-_TRACEBACK_CHARACTERS:],
        worker=worker,
        version=__version__,
        died_at=utc_now().isoformat(),
        **trace.headers(),
        attempt=attempt,
    ).encode()
