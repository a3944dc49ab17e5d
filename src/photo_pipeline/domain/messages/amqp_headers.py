"""The headers of messages in RabbitMQ, in addition to the standard AMQP properties."""

from typing import Annotated, Any, Final

from pydantic import BaseModel, Field

from photo_pipeline.domain.values.trace_context import TRACEPARENT

ATTEMPT: Final = "x-attempt"
RECEIVER: Final = "x-receiver"
NOT_BEFORE: Final = "x-not-before"
ROUTING_KEYS: Final = "CC"  # RabbitMQ treats the values as additional routing keys

# The pattern is documented but not enforced, because pydantic does not support its lookahead.
_Trace = Annotated[
    str,
    Field(
        description="The trace of the message (W3C Trace Context).",
        json_schema_extra={"pattern": f"^{TRACEPARENT.pattern}$"},
    ),
]


class Headers(BaseModel, frozen=True, populate_by_name=True, extra="ignore"):
    """Headers of every message."""

    traceparent: _Trace
    tracestate: str | None = Field(
        None, description="Vendor-specific trace data, propagated from the upload."
    )

    def encode(self) -> dict[str, Any]:
        """Return the AMQP headers, omitting fields that are None."""
        return self.model_dump(by_alias=True, exclude_none=True)


class StatusHeaders(Headers):
    """Headers of a status hint."""

    others: tuple[str, ...] | None = Field(
        None, alias=ROUTING_KEYS, description="The ids of the other photos in the hint."
    )


class RepeatHeaders(Headers):
    """Headers of an event that returns to the one subscriber that failed to handle it."""

    attempt: int = Field(alias=ATTEMPT, ge=1, description="The number of the next attempt, from 1.")
    receiver: str | None = Field(
        None, alias=RECEIVER, description="The webhook that failed, as a hash of its URL."
    )
    not_before: int | None = Field(
        None,
        alias=NOT_BEFORE,
        description="When the next attempt may begin, in Unix seconds, if a receiver asks to wait "
        "for longer than its retry delay.",
    )


class DeadLetterHeaders(Headers):
    """Why a worker gave up on a message."""

    code: str = Field(alias="x-error-code", description="The stable code of the error.")
    message: str = Field(alias="x-error-message", description="The error in one sentence.")
    type: str = Field(alias="x-error-type", description="The exception's type.")
    frames: str = Field(
        alias="x-error-frames",
        description="The pipeline's own functions in the traceback, one per line, outermost first.",
    )
    traceback: str | None = Field(
        None, alias="x-error-traceback", description="The end of the traceback."
    )
    worker: str = Field(alias="x-worker", description="The process that gave up.")
    version: str = Field(alias="x-version", description="The version of the pipeline.")
    died_at: str = Field(alias="x-died-at", description="When it gave up (RFC 3339).")
    attempt: int | None = Field(None, alias=ATTEMPT, ge=1, description="The last attempt.")


class BrokerDeathHeaders(Headers):
    """Headers of a message that RabbitMQ itself gave up on, after too many deliveries."""

    queue: str = Field(
        alias="x-first-death-queue", description="The queue that dropped the message first."
    )
    reason: str = Field(
        alias="x-first-death-reason",
        description="`delivery_limit`, or `expired` if the message had been retried before.",
    )
