"""Pass a visitor's report or an owner's appeal to the moderators."""

from typing import Annotated, Final

import structlog
from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import OPERATE, REVIEW, Rule
from photo_pipeline.api.contract import parts
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.preserving import PreserveUntil, extend_preservation
from photo_pipeline.api.services.runs import Ignored, changed_response, ignored_fields
from photo_pipeline.domain.photo import Report
from photo_pipeline.domain.rules.removal.trash import as_if_restored
from photo_pipeline.domain.rules.reports import MAX_HOLDS_EVER, MAX_LISTED, MAX_LISTED_EVER
from photo_pipeline.domain.values.status import ReportKind
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.runtime.http.validation import OneOf, read_body
from photo_pipeline.storage.operations.reporting import (
    add_report,
    ineffective_fields,
    require_appealable,
)

log = structlog.get_logger()

MAX_REASON: Final = 2000  # some paragraphs; a status document has many reports
MAX_REFERENCE: Final = 200
BODY_BYTES: Final = 32_000  # JSON may need 12 bytes for a character


class ReportBody(BaseModel, frozen=True, extra="forbid"):
    """Why a moderator should look at a photo."""

    kind: Annotated[str, OneOf(ReportKind)] = Field(
        default=ReportKind.REPORT.value,
        description="`appeal`: the owner disputes that it is not served.",
    )
    reason: str | None = Field(
        default=None,
        max_length=MAX_REASON,
        description="Plain text for moderators. No owner sees it.",
    )
    reference: str | None = Field(
        default=None,
        max_length=MAX_REFERENCE,
        coerce_numbers_to_str=True,
        description="Your id for the report, such as a ticket number. If the photo has ever had a "
        "report with this reference, no report is added.",
    )
    hold: bool = Field(
        default=False, description="`true`: do not serve the photo until a moderator has decided."
    )
    preserve_until: PreserveUntil | None = Field(
        default=None,
        description="Keep the reported file until this time, or until the end of this day in UTC, "
        "even if its owner deletes the photo. It cannot be replaced meanwhile. A longer "
        "preservation stays.",
    )


class Reported(StatusDocument, frozen=True):
    """The status document after a report."""

    ignored: Ignored = ()


@Endpoint("POST /photos/{id}/reports", Rule(REVIEW.scopes | OPERATE.scopes), parts.PHOTOS)
async def report_photo(request: web.Request) -> web.Response:
    """Report a photo, or appeal against its verdict."""
    body = await read_body(request, ReportBody, limit=BODY_BYTES)
    services = request.app[SERVICES]
    photos = services.all_stores.photos
    report = Report(kind=ReportKind(body.kind), reference=body.reference or None, hold=body.hold)
    actor = caller_of(request).actor
    photo_id = request.match_info["id"]
    if body.preserve_until:  # first, because an owner who notices the hold may erase the photo
        photo = as_if_restored(await photos.get(photo_id)).existing()
        require_appealable(photo, report)
        await extend_preservation(photo, body.preserve_until, actor.name, services)
    result = await add_report(photos, photo_id, report, reason=body.reason, actor=actor)
    if result.applied:
        log.info("photo.reported", photo_id=photo_id, kind=report.kind, hold=report.hold)
        services.publish(result.photo)
    ignored = ineffective_fields(as_if_restored(result.photo), report)
    return changed_response(request, result.photo, Reported, ignored=ignored_fields(ignored))


API_DOCS[report_photo] = EndpointDoc(
    "Put a photo into the review queue. Your back end calls this for a visitor's report or an "
    "owner's appeal. The photo stays as public as it is, unless `hold` gives it the verdict "
    "`review`. The next approval, rejection or dismissal closes all its reports. A photo in the "
    "trash can be reported too.\n\n"
    f"Each of the first {MAX_LISTED} open reports is listed in `reports`, and published as the "
    "event `photo.reported`. Further ones only increase `report_count`, with two exceptions that "
    "also have an event: the first open appeal, and the first open report with `hold`. Once a "
    f"photo has had {MAX_LISTED_EVER} listed reports, only that `hold` is listed, without its "
    f"reason, and after {MAX_HOLDS_EVER} it is ignored.\n\n"
    "`ignored` names a `hold` or a `kind` that had no effect, for example because the `reference` "
    "was used before.",
    parameters=(parts.ID,),
    body=parts.json_body(
        ReportBody,
        BODY_BYTES,
        report={"reason": "This is my child", "reference": "ticket-4711"},
        report_and_hold={"reason": "Shows a passport", "hold": True},
        appeal={"kind": "appeal", "reason": "It is a statue"},
    ),
    responses={200: Response("The status document.", Reported, parts.NO_CACHE)},
    errors=(errors.PhotoDeletedError, errors.NotAppealableError),
)
