"""The queries for the review queue, and for the list of decisions."""

from collections.abc import Sequence
from typing import Final

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.rules.reports import ReviewCause
from photo_pipeline.domain.values.moderation import WAITING
from photo_pipeline.domain.values.status import ReportKind
from photo_pipeline.storage.mongo.client import Document
from photo_pipeline.storage.mongo.queries.photo_indexes import REPORTED
from photo_pipeline.storage.mongo.retention import PRESERVED_UNTIL, REPORTED_IN_TRASH, UNTIL
from photo_pipeline.storage.photos import DecisionSelection

HELD: Final[Document] = {"moderation.verdict": {"$in": list(WAITING)}}
ONLY_REPORTED: Final[Document] = {
    **REPORTED,
    "report_kinds": {"$in": list(ReportKind)},
    "moderation.verdict": {"$nin": list(WAITING)},
}

MODERATION: Final = "moderation"
MODERATION_IN_TRASH: Final = "trash.fields.moderation"


def waiting_for(cause: ReviewCause) -> Document:
    """Return the query for the photos with *cause*, as ``causes_of`` defines it."""
    if cause is not ReviewCause.DETECTION:
        return {**REPORTED, "report_kinds": cause}
    only_by_report = {"moderation.held_by_report": True, "moderation.blocklist_label": None}
    return {**HELD, "$nor": [only_by_report]}


def reported_in_trash(causes: Sequence[ReviewCause]) -> Document:
    """Return the query for the restorable photos that have an open report with these *causes*."""
    return {
        **REPORTED_IN_TRASH,
        f"{SAVED_FIELDS}.report_kinds": {"$in": list(causes)},
        # With $gt, MongoDB might choose the index of this date, and read the whole trash.
        UNTIL: {"$not": {"$lte": utc_now()}},
    }


def decisions(selection: DecisionSelection, field: str) -> Document:
    """Return the query for moderators' decisions in *field*: MODERATION or MODERATION_IN_TRASH.

    A deleted photo matches only while it can be restored, or is preserved as evidence.
    """
    matching: Document = {
        f"{field}.verdict": {"$in": list(selection.verdicts)},
        f"{field}.by": selection.by or {"$gt": ""},  # by default, any moderator
    }
    if field == MODERATION_IN_TRASH:
        in_future = {"$gt": utc_now()}
        matching["$and"] = [{"$or": [{UNTIL: in_future}, {PRESERVED_UNTIL: in_future}]}]
    if selection.owner is not None:
        matching["owner"] = selection.owner
    if selection.photo_id is not None:
        matching["_id"] = selection.photo_id
    if selection.before is not None:  # continue after the previous page; the id breaks ties
        at, photo_id = selection.before
        matching[f"{field}.at"] = {"$lte": at}
        matching["$or"] = [{f"{field}.at": {"$lt": at}}, {"_id": {"$lt": photo_id}}]
    return matching
