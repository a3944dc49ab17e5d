"""Reports and appeals, as moderators and receivers of events see them."""

from collections.abc import Sequence
from datetime import datetime
from typing import Final

from pydantic import BaseModel, Field

from photo_pipeline.domain.photo import TimelineEntry
from photo_pipeline.domain.rules.reports import MAX_LISTED
from photo_pipeline.domain.values.status import ReportKind

REPORTS_MEANS: Final = f"The first {MAX_LISTED} open reports and appeals, oldest first."
REPORT_COUNT_MEANS: Final = "The number of open reports and appeals."
PRESERVE_UNTIL_MEANS: Final = (
    "Until when a moderator has preserved the original. Missing if it is not preserved."
)


class ReportDocument(BaseModel, frozen=True, extra="ignore"):
    """A report or an appeal. Its texts may be a stranger's, so escape them in HTML."""

    kind: ReportKind = Field(description="`report` or `appeal`.")
    reason: str | None = Field(description="Why a moderator should look at the photo.")
    reference: str | None = Field(description="Your id for the report.")
    hold: bool = Field(description="Whether the report has asked to hold the photo.")
    by: str | None = Field(description="The key or person that has passed the report on.")
    at: datetime = Field(description="When the report arrived.")


def report_documents(entries: Sequence[TimelineEntry]) -> list[ReportDocument]:
    return [
        ReportDocument(**vars(entry.report), reason=entry.reason, by=entry.by, at=entry.at)
        for entry in entries[:MAX_LISTED]
        if entry.report
    ]
