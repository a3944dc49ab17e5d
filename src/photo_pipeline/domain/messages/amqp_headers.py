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
        default=None, description="Vendor-specific trace data, propagated from the upload."
    )

    def encode(self) -> dict[str, Any]:
        """Return the AMQP headers, omitting fields that are None."""
        return self.model_dump(by_alias=True, exclude_none=True)


class StatusHeaders(Headers, frozen=True):
    """Headers of a status hint."""

    others: Annotated[
        tuple[str, ...] | None,
        Field(alias=ROUTING_KEYS, description="The ids of the other photos in the hint."),
    ] = None


class RepeatHeaders(Headers, frozen=True):
    """Headers of an event that returns to the one subscriber that failed to handle it."""

    attempt: Annotated[
        int, Field(alias=ATTEMPT, ge=1, description="The number of the next attempt, from 1.")
    ]
    receiver: Annotated[
        str | None,
        Field(alias=RECEIVER, description="The webhook that failed, as a hash of its URL."),
    ] = None
    not_before: Annotated[
        int | None,
        Field(
            alias=NOT_BEFORE,
            description="When the next attempt may begin, in Unix seconds, if a receiver asks "
            "to wait for longer than its retry delay.",
        ),
    ] = None


class DeadLetterHeaders(Headers, frozen=True):
    """Why a worker gave up on a message."""

    code: Annotated[str, Field(alias="x-error-code", description="The stable code of the error.")]
    message: Annotated[
        str, Field(alias="x-error-message", description="The error in one sentence.")
    ]
    type: Annotated[str, Field(alias="x-error-type", description="The exception's type.")]
    frames: Annotated[
        str,
        Field(
            alias="x-error-frames",
            description="The pipeline's own functions in the traceback, one per line, "
            "outermost first.",
        ),
    ]
    traceback: Annotated[
        str | None, Field(alias="x-error-traceback", description="The end of the traceback.")
    ] = None
    worker: Annotated[str, Field(alias="x-worker", description="The process that gave up.")]
    version: Annotated[str, Field(alias="x-version", description="The version of the pipeline.")]
    died_at: Annotated[str, Field(alias="x-died-at", description="When it gave up (RFC 3339).")]
    attempt: Annotated[int | None, Field(alias=ATTEMPT, ge=1, description="The last attempt.")] = (
        None
    )


class BrokerDeathHeaders(Headers, frozen=True):
    """Headers of a message that RabbitMQ itself gave up on, after too many deliveries."""

    queue: Annotated[
        str,
        Field(alias="x-first-death-queue", description="The queue that dropped the message first."),
    ]
    reason: Annotated[
        str,
        Field(
            alias="x-first-death-reason",
            description="`delivery_limit`, or `expired` if the message had been retried before.",
        ),
    ]
