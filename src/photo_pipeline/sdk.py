"""The public API for your own stages and subscribers: see docs/reference/extending.md."""

from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import (
    ORIGINAL,
    Note,
    Output,
    Parameters,
    Picture,
    Stage,
    Subject,
)
from photo_pipeline.domain.values.status import EventType, PhotoStatus
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.errors import PermanentError, RetryableError, ServiceUnavailableError
from photo_pipeline.imaging.checks.receipts import make_receipt
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.imaging.encode import encode
from photo_pipeline.imaging.scale import fit, shrink
from photo_pipeline.pipeline.subscribers import ALL_EVENTS, Handle, Subscriber, Tools

__all__ = [  # noqa: RUF022  # grouped: stages, pictures, subscribers, errors
    "ORIGINAL", "Note", "Output", "Parameters", "Picture", "Stage", "Subject",
    "Encoding", "encode", "fit", "open_upright", "shrink", "Receipt", "make_receipt",
    "ALL_EVENTS", "EventType", "Handle", "OutcomeEvent", "PhotoStatus", "StatusDocument",
    "Subscriber", "Tools",
    "PermanentError", "RetryableError", "ServiceUnavailableError",
]  # fmt: skip
