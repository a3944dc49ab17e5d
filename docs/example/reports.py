"""Pass reports and appeals to the moderators. A public site also limits reports per visitor."""

from typing import Annotated
from uuid import UUID

from common import UNAVAILABLE, User, photos, show_message
from fastapi import APIRouter, Form, Request, Response

from photo_pipeline.client import OutcomeEvent, RefusedError

REFUSALS = {
    "unknown_photo": UNAVAILABLE,
    "photo_deleted": UNAVAILABLE,
    "invalid_request": (400, "This request is not valid."),
    "not_appealable": (409, "This photo is not rejected, so there is nothing to appeal."),
}

router = APIRouter()

Reason = Annotated[str, Form(max_length=2000)]


@router.post("/photos/{photo_id}/report")
async def report(
    request: Request, photo_id: UUID, reason: Reason, form_id: Annotated[UUID, Form()]
) -> Response:
    """Pass a report on, once per form. It has no ``hold``, or anybody could hide any photo."""
    await photos.report(photo_id, reason, reference=f"report-{form_id}")
    return show_message(request, 200, "Thank you. A moderator will look at this photo.")


@router.post("/photos/{photo_id}/appeal")
async def appeal(request: Request, user: User, photo_id: UUID, reason: Reason) -> Response:
    """Pass an appeal on, once per decision. The key may appeal for anybody, so check the owner."""
    photo = await photos.status(photo_id)
    if user is None or photo.owner != user.id:
        return show_message(request, *UNAVAILABLE)
    decided_at = photo.moderation and photo.moderation.at
    photo = await photos.report(photo_id, reason, kind="appeal", reference=f"appeal-{decided_at}")
    if not photo.report_count:  # a moderator has dismissed the appeal against this decision
        return show_message(request, 409, "You have already appealed against this decision.")
    return show_message(request, 200, "A moderator will look at your photo again.")


def notice(event: OutcomeEvent) -> str | None:
    """Return the owner's notice of *event*. Owners learn only of reports with a hold."""
    name = event.photo.filename
    reports = event.reports or ()
    has_hold = any(report.hold for report in reports)
    if event.type == "photo.edited":
        return None
    if event.type == "photo.reported":
        return f"{name}: held for review" if has_hold else None
    if event.type != "photo.dismissed":
        return f"{name}: {event.type.removeprefix('photo.')}"
    if any(report.kind == "appeal" for report in reports):
        return f"{name}: appeal dismissed"
    return f"{name}: review ended" if has_hold else None


def show_refusal(request: Request, error: RefusedError) -> Response:
    """Explain a refusal in the site's own words, because its message is meant for developers."""
    if error.problem_code not in REFUSALS:
        raise error
    return show_message(request, *REFUSALS[error.problem_code])
