"""Record a moderator's verdict on a photo.

The same request can add the picture to the blocklist (``known``), reject its copies (``copies``),
and *preserve* the photo. A preserved photo keeps its files as evidence, even if it is deleted.
"""

from collections.abc import Collection, Mapping
from copy import replace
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
from photo_pipeline.api.http.revisions import names_revision, require_match
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.copies import start_rejecting_copies
from photo_pipeline.api.services.preserving import PreserveUntil, preserve
from photo_pipeline.api.services.runs import Ignored, changed_response, ignored_fields
from photo_pipeline.domain.photo import Photo, Removal, Replaced
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.removal.blocklist import BlocklistEntry, Label, blocklist_entry
from photo_pipeline.domain.rules.removal.recovery_records import (
    blocking_of,
    decision_time,
    recovery_records_of,
    unblocking_of,
)
from photo_pipeline.domain.rules.removal.trash import as_if_restored
from photo_pipeline.domain.rules.reports import last_undone_decision, open_reports
from photo_pipeline.domain.rules.review_changes import (
    decision_undone,
    photo_judged,
    reports_dismissed,
)
from photo_pipeline.domain.rules.runs.editing import awaits_pictures
from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.domain.rules.runs.replacing import file_since
from photo_pipeline.domain.values.moderation import BY_A_PERSON, Gate, Moderation, Verdict
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType, PhotoStatus
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.runtime.http.validation import OneOf, read_body
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.operations.blocklist_matching import find_label
from photo_pipeline.storage.operations.recovery_records import try_to_record
from photo_pipeline.storage.photos import update_even_in_trash

log = structlog.get_logger()

MAX_BY: Final = 100  # a name or an e-mail address
MAX_REASON: Final = 500  # only a few sentences, because the status document contains the reason

MAX_STATEMENT: Final = 2000
BODY_BYTES: Final = 32_000  # JSON may need 12 bytes for a character

UNDECIDED: Final = "undecided"
"""The verdict that undoes the latest approval or rejection."""
DISMISS: Final = "dismiss"
"""The verdict that closes the reports, and decides nothing about the photo."""

_UNSEEN_FILE: Final = "the file was replaced after the revision in If-Match; look at the new one"


class ReviewBody(BaseModel, frozen=True, extra="forbid"):
    """A verdict, who gives it, and why."""

    verdict: Annotated[str, OneOf(("approve", "reject", DISMISS, UNDECIDED))] | None = Field(
        default=None, description="Required, unless the request only changes `preserve_until`."
    )
    by: (
        Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=MAX_BY)]
        | None
    ) = Field(default=None, description="Who decides; required unless the API knows the caller.")
    reason: str | None = Field(
        default=None, max_length=MAX_REASON, description="End users never see it."
    )
    statement: str | None = Field(
        default=None,
        max_length=MAX_STATEMENT,
        description="Plain text for the owner, who sees it as `moderation.statement`.",
    )
    known: Label | None = Field(
        default=None,
        description="With `reject`: also add this picture to the blocklist, with this label, such "
        "as `spam`.",
    )
    copies: bool = Field(
        default=False,
        description="With `reject`: a job also rejects all photos with the same SHA-256, with this "
        "reason and statement, and reports similar photos.",
    )
    preserve_until: PreserveUntil | None = Field(
        default=None,
        description="Keep the original until this time, or until the end of this day in UTC. Null "
        "ends a preservation. Without this field, it stays as it is.",
    )

    @property
    def preserves(self) -> bool:
        """Whether the request begins, changes or ends a preservation."""
        return "preserve_until" in self.model_fields_set

    @property
    def ends_rejection(self) -> bool:
        """Whether the verdict can end a rejection, so that the picture leaves the blocklist."""
        return self.verdict in ("approve", UNDECIDED)

    def given(self, *names: str) -> list[str]:
        """Return the fields among *names* that have a value."""
        return [name for name in names if getattr(self, name)]

    def check(self) -> None:
        """Raise InvalidRequestError if the fields do not fit the verdict."""
        if self.verdict is None and not self.preserves:
            raise errors.InvalidRequestError("invalid request body: verdict: is missing")
        options = self.given("known", "copies")
        if options and self.verdict != "reject":
            raise errors.InvalidRequestError(f"invalid request body: {options[0]}: only for reject")
        if self.statement and self.verdict not in ("approve", "reject"):
            raise errors.InvalidRequestError(
                "invalid request body: statement: only for approve and reject"
            )


class Reviewed(StatusDocument, frozen=True):
    """The status document after a decision."""

    job: str | None = Field(
        default=None,
        description="With `copies`: the id of the job.",
        exclude_if=is_none,
    )
    ignored: Ignored = ()


@Endpoint("POST /review/{id}", REVIEW, parts.PHOTOS)
async def review_photo(request: web.Request) -> web.Response:
    """Approve, reject or preserve a photo."""
    body = await read_body(request, ReviewBody, limit=BODY_BYTES)
    body.check()
    services = request.app[SERVICES]
    caller = caller_of(request)
    by = _reviewer(caller, body.by)
    photo = await services.stores.photos.get(request.match_info["id"])
    # A photo that cannot be restored takes no verdict. Preserve it anyway instead of refusing the
    # request, because its owner may have deleted it to destroy the evidence.
    if body.preserves and (body.verdict is None or photo.removal is Removal.RETAINED):
        photo = await _preserve_seen_file(request, photo, body, by)
        unused = body.given("verdict", "statement", "known", "copies")
        ignored = _unseen(request, photo, body) | dict.fromkeys(unused, "the photo was deleted")
        if body.preserve_until and "preserve_until" not in ignored and photo.trash:
            # No verdict holds the evidence back, so its owner could publish it by a restore.
            await services.all_stores.photos.retention.withdraw_from_owner(photo)
        return _response(request, photo, ignored=ignored)
    stored_photo = await _give_verdict(request, body, by)
    photo = as_if_restored(stored_photo)
    # Handle the blocklist and the copies after the verdict, so that a refused request changes
    # neither. Do so even for a repeated verdict: the earlier request may have failed halfway.
    ignored = _unseen(request, photo, body)
    entry = await _update_blocklist(photo, body, by, services, may_add="known" not in ignored)
    await try_to_record(recovery_records_of(stored_photo, entry), services.blobs)
    job = None
    if body.copies and "copies" not in ignored:
        job = await start_rejecting_copies(photo, services.all_stores, caller.actor, by)
    return _response(request, stored_photo, job=job, ignored=ignored)


def _unseen(request: web.Request, photo: Photo, body: ReviewBody) -> dict[str, str]:
    """Return the options to ignore because the file was replaced after the moderator saw it."""
    if _has_seen_file(request, photo):
        return {}
    return dict.fromkeys(body.given("known", "copies", "preserve_until"), _UNSEEN_FILE)


async def _preserve_seen_file(
    request: web.Request, photo: Photo, body: ReviewBody, by: str
) -> Photo:
    if not body.preserves or "preserve_until" in _unseen(request, photo, body):
        return photo
    return await preserve(photo, body.preserve_until, by, request.app[SERVICES])


async def _give_verdict(request: web.Request, body: ReviewBody, by: str) -> Photo:
    services = request.app[SERVICES]
    photos = services.all_stores.photos
    photo_id = request.match_info["id"]
    actor = replace(caller_of(request).actor, name=by)

    async def decide(photo: Photo) -> list[Change]:
        # This runs again if the photo changes meanwhile, so each of its writes is safe to repeat.
        _require_current_revision(request, photo.existing(), body)
        adds_to_blocklist = body.known and _has_seen_file(request, photo)
        if photo.replaced_at and (adds_to_blocklist or body.ends_rejection):
            await _detach_old_entry(photo, services)
        if body.verdict == UNDECIDED and request.if_match is None and last_undone_decision(photo):
            return []  # a client that repeats its request must not undo a further decision
        change = await _verdict_change(photo, body, by, services.stores.blocklist)
        # Preserve before the verdict is stored, because the owner may then erase the photo at once.
        await _preserve_seen_file(request, photo, body, by)
        if change is None and body.verdict != UNDECIDED and photo.report_count:
            await photos.counted_reports.close(photo)
        return [change.made_by(actor)] if change else []

    result = await update_even_in_trash(photos, photo_id, decide)
    if not result.applied:  # read the photo again, because decide() may have changed it
        return await photos.get(photo_id)
    moderation = as_if_restored(result.photo).moderation
    log.info("photo.judged", photo_id=photo_id, verdict=moderation and moderation.verdict, by=by)
    services.publish(result.photo)
    return result.photo


async def _update_blocklist(
    photo: Photo, body: ReviewBody, by: str, services: Services, *, may_add: bool
) -> BlocklistEntry | None:
    """Add the picture to the blocklist, or remove it; return the entry that was added."""
    blocklist = services.stores.blocklist
    label = body.known if may_add else None
    is_rejected = photo.moderation is not None and photo.moderation.verdict is Verdict.REJECTED
    if body.ends_rejection and not is_rejected:
        await blocklist.remove(photo.id)
    elif body.verdict == UNDECIDED:
        label = await _undo_blocklist_change(photo, services)
    if label is None:
        return None
    entry = blocklist_entry(photo, label=label, by=by, at=decision_time(photo))
    await blocklist.put([entry])
    return entry


async def _undo_blocklist_change(photo: Photo, services: Services) -> str | None:
    """Undo what the undone decision did to the blocklist, for a *photo* that stays rejected.

    Remove an entry that a repeated rejection has added. Return the label of an entry that an
    approval has removed.
    """
    undone = last_undone_decision(photo)
    if undone is None or undone.entry.replaced is None:
        return None
    label = undone.entry.replaced.blocklist_label
    if undone.entry.type is EventType.PHOTO_APPROVED:
        return label
    if label is None and await services.stores.blocklist.remove(photo.id):
        await try_to_record([unblocking_of(photo.id)], services.blobs)
    return None


def _response(
    request: web.Request, photo: Photo, *, job: StoredJob | None = None, ignored: Mapping[str, str]
) -> web.Response:
    job_id = str(job.id) if job else None
    return changed_response(request, photo, Reviewed, job=job_id, ignored=ignored_fields(ignored))


async def _detach_old_entry(photo: Photo, services: Services) -> None:
    """Move the blocklist entry of the photo's former file to an id of its own.

    An entry normally has the id of its photo. So a verdict on the new file would otherwise
    overwrite or remove the entry that blocks the former file.
    """
    blocklist = services.stores.blocklist
    entries = await blocklist.entries([photo.id])
    entry = entries.get(photo.id)
    if entry and entry.sha256 != photo.sha256:
        unique_suffix = entry.sort_key[-12:]  # the last group of digits of a UUID
        own_id = f"{photo.id}-{unique_suffix}"
        detached = replace(entry, id=own_id)
        await blocklist.put([detached])
        await try_to_record([blocking_of(detached)], services.blobs)
        await blocklist.remove(photo.id)


async def _verdict_change(
    photo: Photo, body: ReviewBody, by: str, blocklist: MongoBlocklist
) -> Change | None:
    """Return the change for the verdict in *body*, or None if it needs no timeline entry."""
    at = decision_time(photo)
    # Reports that were only counted are also closed without an entry, which bounds the timeline.
    has_listed_reports = bool(open_reports(photo).entries)
    if body.verdict == DISMISS:
        dismissal = reports_dismissed(photo, by=by, reason=body.reason, at=at)
        return dismissal if has_listed_reports else None
    if body.ends_rejection:
        _require_verdict(photo)
    moderation = photo.moderation or Moderation(gate=Gate.OFF)
    if body.verdict == UNDECIDED:
        if moderation.verdict not in BY_A_PERSON:
            return None
        label = await find_label(photo, partial(blocklist.label_of, ignore=photo.id))
        return decision_undone(photo, by=by, reason=body.reason, blocklist_label=label, at=at)
    approve = body.verdict == "approve"
    decision = verdicts.on_decision(
        moderation, approve=approve, by=by, reason=body.reason, statement=body.statement, at=at
    )
    same_verdict = decision.verdict == moderation.verdict
    same_statement = decision.statement == moderation.statement
    if same_verdict and same_statement and not has_listed_reports:
        return None
    own_entry = (await blocklist.entries([photo.id])).get(photo.id)
    replaced = Replaced(
        moderation=verdicts.replaced_by_decision(photo, at),
        blocklist_label=own_entry.label if own_entry else None,
    )
    return photo_judged(photo, decision, replaced=replaced, at=at)


def _require_current_revision(request: web.Request, photo: Photo, body: ReviewBody) -> None:
    """Raise PreconditionFailedError if the moderator may have missed a change that matters."""
    if body.verdict == "reject":  # only a newer verdict blocks a rejection, never an owner's edit
        require_match(request, photo, since=_latest_revision(photo, VERDICT_EVENTS))
        return
    require_match(request, photo)
    approval_revision = _latest_revision(photo, {EventType.PHOTO_APPROVED})
    # swapped_after is the last revision before the held photo got a new text or picture.
    has_changed = photo.held and (photo.swapped_after or 0) >= approval_revision
    if body.verdict == "approve" and has_changed and request.if_match is None:
        raise errors.PreconditionFailedError(
            "the picture or a text was changed while the photo was held: look at it again, and "
            "send its revision in If-Match"
        )


def _has_seen_file(request: web.Request, photo: Photo) -> bool:
    """Return whether ``If-Match`` is missing, or names a revision with the current file."""
    revisions_with_this_file = range(file_since(photo), photo.revision + 1)
    return names_revision(request, revisions_with_this_file)


def _latest_revision(photo: Photo, types: Collection[EventType]) -> int:
    """Return the revision of the latest change of one of these *types*, or 1 if there is none."""
    entries = enumerate(photo.timeline, start=1)
    return max((revision for revision, entry in entries if entry.type in types), default=1)


def _reviewer(caller: Caller, by: str | None) -> str:
    """Return the moderator's name: ``ada (backend)`` if a key named "backend" acts for "ada"."""
    if caller.name is None:
        if by is None:
            raise errors.InvalidRequestError("invalid request body: by: is missing")
        return by
    if by is None or caller.person:
        return caller.name
    return f"{by} ({caller.name})"


def _require_verdict(photo: Photo) -> None:
    """Raise NotModeratedError if *photo* has no verdict that a moderator could overrule."""
    if photo.moderation is None and not photo.report_count:
        raise errors.NotModeratedError(f"preset {photo.preset.name!r} of the photo has no gate")
    is_pending = photo.moderation and photo.moderation.verdict is Verdict.PENDING
    if is_pending and photo.status is not PhotoStatus.DONE:
        raise errors.NotModeratedError(f"the photo is {photo.status}; review it after detection")
    if awaits_pictures(photo):
        raise errors.NotModeratedError("the photo was edited; review it when it has pictures")


API_DOCS[review_photo] = EndpointDoc(
    "Give a verdict on a photo. Any photo can be rejected, with or without a `gate`, even while it "
    "is processed or after it has failed; from then on only its status document is served. A photo "
    "with a verdict or a report can be approved, and is then served. The verdict applies to the "
    "current run and later ones, and can be changed at any time.\n\n"
    "`undecided` undoes the latest decision. The photo returns to the decision or the hold that it "
    "had before, or else to the verdict of detection. An earlier approval does not return if the "
    "photo has changed since; it then waits for review. The undo closes no report, and reopens "
    "those that the decision has closed. Directly after an undo, another one needs `If-Match`; "
    "without it, the request counts as a repetition.\n\n"
    "`dismiss` closes the open reports and appeals, lifts their hold, and changes nothing else. "
    "Use it for a false report, because an approval also exempts the photo from the blocklist.\n\n"
    "A photo in the trash takes every verdict, which applies when it is restored.\n\n"
    "With `If-Match`, the verdict is only given if the photo still has that revision. A rejection "
    "is only refused if another moderator has decided since. If the photo has another file by "
    "then, it is rejected too, but `known`, `copies` and `preserve_until` are listed in "
    "`ignored`. "
    "An approval needs `If-Match` if the held photo got another text, or a picture that shows "
    "something new: another file, a wider crop, or another text or logo in its watermark.\n\n"
    "A picture that is rejected with a label in `known` is added to the blocklist: copies get "
    "the verdict `blocked` and the reason `known picture: …`, and similar photos `review`, until "
    "the rejection is withdrawn or the rejected photo is approved.\n\n"
    "The timeline records who decided and why. A changed verdict is published as an outcome "
    "event: `photo.approved`, `photo.rejected`, `photo.undecided` or `photo.dismissed`. An "
    "undo that restores an earlier decision has the event of that decision. An "
    "approval, a rejection and a dismissal close the open reports, and the event lists them. "
    "Repeating a verdict changes nothing and publishes nothing, "
    "unless it closes reports or has a new `statement`.\n\n"
    "Until `preserve_until`, the file cannot be replaced. A deletion or an erasure hides the "
    "photo, but `GET /review/{id}/original` still returns it. A deleted photo can be "
    "preserved while it has its files. If the request has no verdict, its owner can then no longer "
    "restore it. If the photo cannot be restored at all, all other fields are listed in `ignored`.",
    parameters=(parts.ID, parts.IF_MATCH),
    body=parts.json_body(
        ReviewBody,
        BODY_BYTES,
        approve={"verdict": "approve", "by": "ada", "reason": "a statue"},
        reject={"verdict": "reject", "by": "ada"},
        reject_and_block={"verdict": "reject", "known": "spam", "by": "ada"},
        reject_with_copies_and_preserve={
            "verdict": "reject",
            "statement": "This photo breaks rule 4.",
            "copies": True,
            "preserve_until": "2099-12-31T00:00:00Z",
            "by": "ada",
        },
        dismiss_the_reports={"verdict": "dismiss", "by": "ada"},
        undo={"verdict": "undecided", "by": "ada"},
    ),
    responses={
        200: Response("The status document with the new verdict.", Reviewed, parts.NO_CACHE)
    },
    errors=(errors.PhotoDeletedError, errors.NotModeratedError, errors.PreconditionFailedError),
)
