"""The changes by which ``recover`` applies a recovery record to a database from a backup.

The restore of a photo from the trash is in ``domain/rules/removal/trash.py``.
"""

from collections.abc import Sequence
from copy import replace
from datetime import datetime
from typing import Final

from photo_pipeline.domain.photo import (
    Candidate,
    OriginalFile,
    Photo,
    Replaced,
    Trash,
    created_at,
    utc_now,
)
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import (
    Change,
    PurgeCause,
)
from photo_pipeline.domain.rules.privacy import (
    Privacy,
    hiding_claims,
    implied_claims,
    privacy_changes,
    requested_claims,
    with_claims,
)
from photo_pipeline.domain.rules.removal.erasure import ERASED, NO_FILE
from photo_pipeline.domain.rules.removal.recovery_records import (
    RecoveryRecord,
    RecoveryRecordDetails,
    RecoveryRecordKind,
    claims_of_deletion,
    decision_time,
    keeps_in_trash,
    lacks_text_removal,
)
from photo_pipeline.domain.rules.removal.trash import as_if_restored, photo_restored, photo_trashed
from photo_pipeline.domain.rules.review_changes import decisions_withdrawn, photo_judged
from photo_pipeline.domain.rules.runs.editing import (
    held_as_uncovered,
    moved_focal_point,
    run_edited,
    with_new_picture,
)
from photo_pipeline.domain.rules.runs.new_photo import new_photo
from photo_pipeline.domain.rules.runs.replacing import (
    file_fields,
    file_since,
    with_candidate,
    with_former_originals,
)
from photo_pipeline.domain.rules.runs.reprocessing import (
    PlannedPreset,
    as_finished,
    is_same_preset,
    replacing_run,
    rerun,
    with_request_time,
)
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.moderation import (
    Verdict,
    blocklist_label_of,
    needs_moderator,
)
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.trace_context import trace_of

MODERATOR: Final = "recover"
REASON: Final = "repeated after a restore"
"""Records store neither the moderator nor the reason, so these constants stand in."""
HELD: Final = "held before the database was restored"
UNKNOWN_PRESET: Final = (
    "the preset {!r} that it had before the database was restored is unknown or has changed; "
    "reprocess the photo before you approve it"
)


def becomes_public(photo: Photo) -> bool:
    """Return whether visitors get *photo*, at the latest when its run has ended well."""
    if photo.status is PhotoStatus.DELETED or photo.private or photo.preset.serve is Serve.SIGNED:
        return False
    moderation = photo.moderation
    return moderation is None or moderation.released or moderation.verdict is Verdict.PENDING


def hold_reason(photo: Photo) -> str | None:
    """Return why *photo* waits for a moderator, also in the trash; None if it does not."""
    photo = as_if_restored(photo)
    moderation = photo.moderation
    if photo.status is PhotoStatus.DELETED or moderation is None or not needs_moderator(moderation):
        return None
    return moderation.reason or HELD


def repeated_verdict(photo: Photo, record: RecoveryRecord, blocklist_label: str | None) -> Change:
    if record.kind is RecoveryRecordKind.UNDECIDED:
        return decisions_withdrawn(
            photo, by=MODERATOR, reason=REASON, blocklist_label=blocklist_label, at=record.at
        )
    approve = record.kind is RecoveryRecordKind.APPROVED
    is_same = photo.moderation is not None and photo.moderation.verdict == record.kind.value
    reason = None if is_same else REASON  # None keeps the moderator's reason
    verdict = verdicts.on_decision(
        photo.moderation, approve=approve, by=MODERATOR, reason=reason, at=record.at
    )
    replaced = Replaced(moderation=verdicts.replaced_by_recovery(photo, record.at))
    return photo_judged(photo, verdict, replaced=replaced, at=record.at)


def repeated_edit(
    photo: Photo, record: RecoveryRecord, blocklist_label: str | None, *, at: datetime
) -> Change:
    """Return the change that gives *photo* the edit of *record*, and starts another run.

    Unlike an edit through the API, this also replaces a run that was in progress at the time of the
    backup.
    """
    edit = record.details.edit
    released = record.details.original_released
    finished = as_finished(photo)
    point = moved_focal_point(photo, edit)
    edited = with_new_picture(finished, edit, point, original_released=released, at=record.at)
    if record.details.uncovered:
        edited = held_as_uncovered(edited, record.at)
    change = run_edited(
        finished,
        edited,
        preset=photo.preset,
        pipeline=photo.pipeline,
        blocklist_label=blocklist_label,
        at=at,
    )
    return replacing_run(photo, change)


def repeated_restriction(
    photo: Photo, record: RecoveryRecord, planned: PlannedPreset | None, blocklist_label: str | None
) -> list[Change]:
    """Return the changes that give *photo* the privacy, the preset and the hold of *record*.

    *planned* is the recorded preset. If that is unknown, the photo keeps its own and is held.
    """
    details = record.details
    claims = details.claims or hiding_claims(photo)
    if details.claims is None and details.private is not None:
        claims = implied_claims(Privacy(details.private, details.private_by_owner), record.at)
    changes = privacy_changes(photo, claims, at=record.at)
    run = _restricting_run(with_claims(photo, claims), record, planned, blocklist_label)
    return [*changes, run] if run else changes


def _restricting_run(
    photo: Photo, record: RecoveryRecord, planned: PlannedPreset | None, blocklist_label: str | None
) -> Change | None:
    """Return the run that gives *photo* the recorded preset and hold; None if it has both."""
    details = record.details
    at = utc_now()
    own = PlannedPreset(preset=photo.preset, pipeline=photo.pipeline)
    required_verdict = details.held_as
    reason = HELD
    if planned is None and not photo.preset.matches_version(details.preset_version):
        required_verdict = required_verdict or Verdict.REVIEW
        reason = UNKNOWN_PRESET.format(details.preset)
    planned = planned or own
    moderation = verdicts.on_recovery(
        photo.moderation,
        required_verdict,
        blocklist_label,
        beyond_reports=details.held_beyond_reports,
        reason=reason,
        at=at,
    )
    if is_same_preset(photo.preset, planned.preset) and moderation == photo.moderation:
        return None
    change = rerun(
        replace(as_finished(photo), moderation=moderation),
        preset=planned.preset,
        pipeline=planned.pipeline,
        from_stage=None,
        blocklist_label=blocklist_label,
        at=at,
    )
    if not is_same_preset(photo.preset, planned.preset):
        change = with_request_time(change, record.at)
    sets = {**change.sets, "taken_down_at": record.at}
    return replacing_run(photo, replace(change, sets=sets, purge=PurgeCause.TAKEDOWN))


def repeated_restore(tombstone: Photo, record: RecoveryRecord, label: str | None) -> list[Change]:
    """Return the changes that take a photo out of the trash, whatever its date and the quota."""
    return [replace(each, usage={}) for each in photo_restored(tombstone, label, at=record.at)]


def repeated_deletion(photo: Photo, record: RecoveryRecord) -> Change:
    """Return the deletion of *record*.

    The deletion keeps its original time, so that it needs no second record.
    """
    until = record.details.restorable_until
    trash = Trash(until=until) if until and keeps_in_trash(record) else None
    deletion = photo_trashed(photo, trash, at=record.at, claims=claims_of_deletion(record))
    deletion = deletion.made_by(Actor(name=MODERATOR))
    # The changes that the photo got in the trash are repeated before its deletion.
    has_later_takedown = photo.taken_down_at is not None and photo.taken_down_at > record.at
    return keeping_takedown_time(photo, deletion) if has_later_takedown else deletion


def keeping_takedown_time(photo: Photo, change: Change) -> Change:
    """Return *change*, but without updating ``taken_down_at``.

    A later time would make ``lacks_restriction`` conclude that a recorded restriction has already
    been repeated.
    """
    return replace(change, sets={**change.sets, "taken_down_at": photo.taken_down_at})


def repeated_replacement(
    photo: Photo,
    record: RecoveryRecord,
    file: OriginalFile,
    blocklist_label: str | None,
    *,
    formers: Sequence[OriginalFile] = (),
    has_archive: bool = False,
    at: datetime,
) -> Change:
    """Return the change that gives *photo* its new *file*, and removes the old pictures at once.

    *formers* are the originals that it had between the backup and *file*.
    """
    stages = {name: replace(slot, facts={}) for name, slot in photo.stages.items()}
    unprocessed = {"stages": stages, "embedded": {}}
    keep_texts = not lacks_text_removal(photo, record)
    fields = vars(photo) | vars(file) | unprocessed | {"keep_texts": keep_texts}
    candidate = Candidate.model_validate(fields)
    with_new_file = with_candidate(photo, candidate)
    label = blocklist_label or blocklist_label_of(photo.moderation)  # a blocked photo stays held
    change = repeated_edit(with_new_file, record, label, at=at)
    sets = file_fields(with_new_file, record.at) | dict.fromkeys(("candidate", "replacement"))
    replaced_files = [each for each in (photo, *formers) if each.original != file.original]
    # The backup does not tell whether a held file was approved before it was replaced.
    sets |= with_former_originals(photo, *replaced_files, awaits_archive=has_archive)
    sets["former_checksums"] = photo.checksums
    sets |= {"file_since": photo.revision + 1, "swapped_after": photo.revision}
    if not keep_texts:
        sets["texts_dropped_at"] = record.details.texts_dropped_at
    return replace(change, sets={**sets, **change.sets})


def lost_replacement(
    photo: Photo, record: RecoveryRecord, blocklist_label: str | None
) -> list[Change]:
    """Return the changes for a photo whose new file is lost: it keeps its file, but is private.

    Somebody may have replaced the picture to withdraw it. The photo also gets its own edit again,
    with today's time, so that the edits and approvals of the lost file no longer apply.
    """
    at = decision_time(photo)
    without_candidate = dict.fromkeys(("candidate", "replacement"))
    photo = photo.model_copy(update=without_candidate)
    claims = requested_claims(photo, private=True, by_owner=False, at=at)
    details = RecoveryRecordDetails(edit=photo.edit)
    own_edit = RecoveryRecord(
        subject=photo.id, kind=RecoveryRecordKind.EDITED, at=at, details=details
    )
    run = repeated_edit(with_claims(photo, claims), own_edit, blocklist_label, at=at)
    sets = {"replaced_at": record.at, "file_since": file_since(photo), **without_candidate}
    return [*privacy_changes(photo, claims, at=at), replace(run, sets={**run.sets, **sets})]


def placeholder(photo_id: str) -> Photo:
    """Return an empty photo that stands in for a deleted photo that the backup lacks.

    Deleting it purges caches, lets the archive remove its copies, and prevents reuse of the id.
    """
    photo = new_photo(
        id=photo_id,
        **NO_FILE,
        preset=Preset(name=ERASED, stages={}),
        pipeline=PIPELINE,
        trace=trace_of({}),
        background=True,  # so that no run starts before the deletion
    )
    return recreated(photo)


def recreated(photo: Photo) -> Photo:
    """Mark a new status document as the substitute for a lost one, and date it by its id.

    A private photo counts as private since that date, so that all its recovery records are later.
    """
    fields = {
        "created_at": created_at(photo.id),
        "recovered_at_revision": 0,
        "hidden_by": None,
        "taken_down_at": None,
    }
    return photo.model_copy(update=fields)
