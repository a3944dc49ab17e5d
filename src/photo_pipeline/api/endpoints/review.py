"""List the photos that wait for a moderator, and record the moderator's verdict."""

import asyncio
from collections.abc import Collection
from functools import partial
from typing import Annotated, Final

import structlog
from aiohttp import web
from pydantic import BaseModel, Field, StringConstraints

from photo_pipeline import errors
from photo_pipeline.api.access.caller import Caller
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import REVIEW
from photo_pipeline.api.contract import parts
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import PhotoPageQuery, page_response, read_page
from photo_pipeline.api.http.ranges import require_match
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.review_items import review_items
from photo_pipeline.api.services.runs import changed_response
from photo_pipeline.domain.changes import Change, decision_withdrawn, photo_judged
from photo_pipeline.domain.document import StatusDocument
from photo_pipeline.domain.messages import latest_event
from photo_pipeline.domain.moderation import BY_A_PERSON, Gate, Moderation, Verdict, decided
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.removal.blocklist import Label, blocklist_entry
from photo_pipeline.domain.removal.takedowns import blocking_of, decision_time, takedowns_of
from photo_pipeline.domain.runs.editing import awaits_pictures
from photo_pipeline.domain.status import VERDICT_EVENTS, EventType, PhotoStatus
from photo_pipeline.domain.views.review_item import ReviewItem
from photo_pipeline.http.validation import BODY_BYTES, OneOf, read_body, read_query
from photo_pipeline.outbox import send_verdicts
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist, find_label
from photo_pipeline.storage.photos import update_photo
from photo_pipeline.takedowns import try_to_record

log = structlog.get_logger()

MAX_BY: Final = 100  # a name or an e-mail address
MAX_REASON: Final = 500  # only a few sentences, because the status document contains the reason

UNDECIDED: Final = "undecided"
"""The verdict that withdraws an approval or a rejection."""


class ReviewBody(BaseModel, frozen=True, extra="forbid"):
    """A verdict, who gives it, and why."""

    verdict: Annotated[str, OneOf(("approve", "reject", UNDECIDED))]
    by: (
        Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=MAX_BY)]
        | None
    ) = Field(None, description="Who decides; required unless the API knows the caller.")
    reason: str | None = Field(None, max_length=MAX_REASON, description="The moderator's reason.")
    known: Label | None = Field(
        None,
        description="With `reject`: also add this picture to the blocklist, with this label, such "
        "as `spam`.",
    )


class ReviewPage(BaseModel):
    """A page of the review list, oldest first; ``next_cursor`` leads to the next page."""

    items: list[ReviewItem] = Field(description="The photos of this page.")
    next_cursor: str | None = Field(description="Null on the last page.")
    reject_reasons: list[str] = Field(
        description="The suggested reasons for a rejection; if empty, the web UI uses its own."
    )


@Endpoint("GET /review", REVIEW, parts.PHOTOS)
async def list_review(request: web.Request) -> web.Response:
    """List photos under review."""
    query = read_query(request, PhotoPageQuery)
    services = request.app[SERVICES]
    read = partial(services.all_stores.photos.waiting_for_review, query.cursor)
    shown, cursor = await read_page(read, query.limit, lambda photo: photo.id)
    page = ReviewPage(
        items=await review_items(request, shown),
        next_cursor=cursor,
        reject_reasons=list(services.settings.http.reject_reasons),
    )
    return page_response(request, "/review", page, cursor)


@Endpoint("POST /review/{id}", REVIEW, parts.PHOTOS)
async def review_photo(request: web.Request) -> web.Response:
    """Approve or reject a photo."""
    body = await read_body(request, ReviewBody)
    if body.known and body.verdict != "reject":
        raise errors.InvalidRequestError("invalid request body: known: only for reject")
    by = _reviewer(caller_of(request), body.by)
    services, photo_id = request.app[SERVICES], request.match_info["id"]

    async def decide(photo: Photo) -> list[Change]:
        _require_seen(request, photo.existing(), body)
        if photo.replaced_at and (body.known or body.verdict != "reject"):  # as for `entry` below
            await _detach_old_entry(photo, services)
        change = await _change(photo, body, by, services.stores.blocklist)
        return [change] if change else []

    result = await update_photo(services.stores.photos, photo_id, decide)
    photo = result.photo
    if result.applied and photo.moderation:
        log.info("photo.judged", photo_id=photo_id, verdict=photo.moderation.verdict, by=by)
        services.background.spawn(f"verdict {photo_id}", _publish(services, photo))
    # Update the blocklist after the verdict, so that a refused request does not change the list. Do
    # so even for a repeated verdict, because the earlier request may have failed before this step.
    entry = None
    if body.known:
        entry = blocklist_entry(photo, label=body.known, by=by, at=decision_time(photo))
        await services.stores.blocklist.put([entry])
    elif body.verdict != "reject":  # without a rejection, the picture leaves the blocklist
        await services.stores.blocklist.remove(photo.id)
    await try_to_record(takedowns_of(photo, entry), services.blobs)
    return changed_response(request, photo)


async def _detach_old_entry(photo: Photo, services: Services) -> None:
    """Give the blocklist entry of a replaced picture its own id, so that no verdict changes it."""
    blocklist = services.stores.blocklist
    entry = (await blocklist.entries([photo.id])).get(photo.id)
    if entry and entry.sha256 != photo.sha256:
        detached = entry.model_copy(update={"id": f"{photo.id}-{entry.sort_key[-12:]}"})
        await blocklist.put([detached])
        await try_to_record([blocking_of(detached)], services.blobs)
        await blocklist.remove(photo.id)


async def _change(
    photo: Photo, body: ReviewBody, by: str, blocklist: MongoBlocklist
) -> Change | None:
    """Return the change that applies the verdict in *body*, or None if nothing would change."""
    if body.verdict != "reject":
        _require_verdict(photo)
    moderation, at = photo.moderation or Moderation(gate=Gate.OFF), decision_time(photo)
    if body.verdict == UNDECIDED:
        if moderation.verdict not in BY_A_PERSON:
            return None
        label = await find_label(photo, partial(blocklist.label_of, ignore=photo.id))
        return decision_withdrawn(photo, by=by, reason=body.reason, blocklist_label=label, at=at)
    approve = body.verdict == "approve"
    if moderation.verdict is (Verdict.APPROVED if approve else Verdict.REJECTED):
        return None
    verdict = decided(moderation, approve=approve, by=by, reason=body.reason, at=at)
    return photo_judged(photo, verdict, at=at)


def _require_seen(request: web.Request, photo: Photo, body: ReviewBody) -> None:
    """Raise PreconditionFailedError if the moderator may have missed a change that matters."""
    if body.verdict == "reject":  # only a newer verdict blocks a rejection, never an owner's edit
        since = _latest_revision(photo, VERDICT_EVENTS)
        if body.known and photo.replaced_at:  # but no unseen file may enter the blocklist
            since = max(since, sum(each.at <= photo.replaced_at for each in photo.timeline))
        require_match(request, photo, since=since)
        return
    require_match(request, photo)
    approved_at = _latest_revision(photo, {EventType.PHOTO_APPROVED})
    # swapped_after is the last revision before the held photo got a picture with new content.
    picture_changed = photo.held and (photo.swapped_after or 0) >= approved_at
    if body.verdict == "approve" and picture_changed and request.if_match is None:
        raise errors.PreconditionFailedError(
            "the picture was changed while the photo was held: look at it again, and send its "
            "revision in If-Match"
        )


def _latest_revision(photo: Photo, types: Collection[EventType]) -> int:
    """Return the revision of the latest change of one of these *types*, or 1 if there is none."""
    entries = enumerate(photo.timeline, start=1)
    return max((revision for revision, entry in entries if entry.type in types), default=1)


def _reviewer(caller: Caller, by: str | None) -> str:
    """Return the moderator's name, such as ``ada (backend)`` if the key backend acts for ada."""
    if caller.name is None:
        if by is None:
            raise errors.InvalidRequestError("invalid request body: by: is missing")
        return by
    return caller.name if by is None or caller.person else f"{by} ({caller.name})"


def _require_verdict(photo: Photo) -> None:
    """Raise NotModeratedError if *photo* has no verdict that a moderator could overrule."""
    if photo.moderation is None:
        raise errors.NotModeratedError(f"preset {photo.preset.name!r} of the photo has no gate")
    if photo.moderation.verdict is Verdict.PENDING and photo.status is not PhotoStatus.DONE:
        raise errors.NotModeratedError(f"the photo is {photo.status}; review it after detection")
    if awaits_pictures(photo):
        raise errors.NotModeratedError("the photo was edited; review it when it has pictures")


async def _publish(services: Services, photo: Photo) -> None:
    publisher = services.publisher
    await asyncio.gather(
        publisher.status(latest_event(photo), trace=photo.trace),
        send_verdicts(photo, services.all_stores.photos, publisher),
    )


API_DOCS[list_review] = EndpointDoc(
    "Return a page of the photos that wait for a moderator, oldest first. Their preset has a "
    "`gate`, and detection flagged them (`review`), blocked them (`blocked`), or could not check "
    "them. To get the next page, pass `next_cursor` as `cursor`.",
    query=PhotoPageQuery,
    responses={200: parts.documented_page(ReviewPage, "/review", "listReview")},
)
API_DOCS[review_photo] = EndpointDoc(
    "Give a verdict on a photo. Any photo can be rejected, with or without a `gate`, even while it "
    "is processed or after it has failed; from then on only its status document is served. A photo "
    "that has a verdict can be approved, and is then served. The verdict also applies to the "
    "current run and later ones, and can be changed at any time; `undecided` withdraws it, and the "
    "verdict of detection applies again.\n\n"
    "With `If-Match`, the verdict is only given if the photo still has that revision. A rejection "
    "is only refused if another moderator has decided since, or with `known` if the file was "
    "replaced. An approval needs `If-Match` if the held photo got a picture that shows something "
    "new: another file, a wider crop, or another text or logo in its watermark.\n\n"
    "A picture that is rejected with a label in `known` is added to the blocklist: copies get "
    "the verdict `blocked` and the reason `known picture: …`, and similar photos `review`, until "
    "the rejection is withdrawn or the rejected photo is approved.\n\n"
    "The timeline records who decided and why. A changed verdict is published as an outcome "
    "event: `photo.approved`, `photo.rejected` or `photo.undecided`. Repeating a verdict changes "
    "nothing and publishes nothing.",
    parameters=(parts.ID, parts.IF_MATCH),
    body=parts.json_body(
        ReviewBody,
        BODY_BYTES,
        approve={"verdict": "approve", "by": "ada", "reason": "a statue"},
        reject={"verdict": "reject", "by": "ada"},
        reject_and_block={"verdict": "reject", "known": "spam", "by": "ada"},
        undo={"verdict": "undecided", "by": "ada"},
    ),
    responses={
        200: Response("The status document with the new verdict.", StatusDocument, parts.NO_CACHE)
    },
    errors=(errors.PhotoDeletedError, errors.NotModeratedError, errors.PreconditionFailedError),
)
