"""Call the service from a Python application: see docs/reference/python-client.md."""

from photo_pipeline.client.client import Client
from photo_pipeline.client.errors import (
    BusyError,
    InvalidWebhookError,
    RefusedError,
    UnexpectedAnswerError,
    UnreachableError,
)
from photo_pipeline.client.responses import (
    Decided,
    Deletion,
    DownloadLink,
    Job,
    LabelCount,
    LabelCounts,
    NewShare,
    Owner,
    Page,
    ReportedPhoto,
    Token,
    Uploaded,
    UploadUrl,
)
from photo_pipeline.client.signatures import sign_url, verify_webhook
from photo_pipeline.client.sync_client import SyncClient
from photo_pipeline.domain.messages.bodies import OutcomeEvent
from photo_pipeline.domain.views.detection import Detection
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.domain.views.review_item import ReviewItem
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.domain.views.visitor import VisitorPhoto

__all__ = [  # noqa: RUF022  # grouped: calls, results, errors
    "Client", "SyncClient", "sign_url", "verify_webhook",
    "Decided", "Deletion", "Detection", "DownloadLink", "Job", "LabelCount", "LabelCounts",
    "NewShare", "OutcomeEvent", "Owner", "Page", "PhotoSummary", "ReportedPhoto", "ReviewItem",
    "StatusDocument", "Token", "Uploaded", "UploadUrl", "VisitorPhoto",
    "BusyError", "InvalidWebhookError", "RefusedError", "UnexpectedAnswerError", "UnreachableError",
]  # fmt: skip
