"""The trash: a deleted photo keeps its files until a date, and can be restored until then.

A photo in the trash is an ordinary tombstone, so nothing can serve or find it by mistake. Its field
``trash`` has the values that the deletion has removed. A preserved photo keeps that field and its
files even if it cannot be restored.

While a photo can be restored, it is still a photo for whoever restricts it. Such a change is
computed as for any photo, and ``change_in_trash`` stores it with those values.
"""

from copy import replace
from datetime import datetime, timedelta
from typing import Any, Final

from photo_pipeline.domain.photo import (
    CLOSED,
    Photo,
    Removal,
    Rendition,
    StageSlot,
    TimelineEntry,
    Trash,
    utc_now,
)
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import (
    Change,
    PurgeCause,
    photo_deleted,
    photo_requeued,
    same_claims,
    same_preservation,
)
from photo_pipeline.domain.rules.removal.deletion_claims import NO_CLAIMS, claim_fields
from photo_pipeline.domain.rules.removal.owners_trash import entering_trash, leaving_trash
from photo_pipeline.domain.rules.runs.replacing import replacement_requested, with_candidate
from photo_pipeline.domain.rules.runs.reprocessing import interrupted_candidate
from photo_pipeline.domain.values.claims import Claims
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.owners import usage_changes
from photo_pipeline.domain.values.status import TERMINAL, EventType, PhotoStatus, StageStatus
from photo_pipeline.errors import PhotoDeletedError

_STATUS: Final = "status"
SAVED_FIELDS: Final = "trash.fields"
_OF_TOMBSTONE: Final = (
    "private",
    "private_by_owner",
    "hidden_by",
    "claims_version",
    "taken_down_at",
    "updated_at",
    "user_changes",
    "user_runs",
)
"""A change in the trash sets these fields in the tombstone itself."""


def new_trash(trash_s: float, *, by_owner: bool = False) -> Trash | None:
    """Return the trash for a photo that is deleted now, or None if deletions are final."""
    if not trash_s:
        return None
    until = utc_now() + timedelta(milliseconds=round(trash_s * 1000))  # MongoDB's resolution
    return Trash(until=until, by_owner=by_owner)


def photo_trashed(
    photo: Photo, trash: Trash | None, *, at: datetime, claims: Claims | None = None
) -> Change:
    """Delete *photo*, and keep in *trash* every field that the deletion changes.

    Without *trash*, the deletion is final. *claims* say who wants it.
    """
    deletion = photo_deleted(photo, at=at)
    if claims is not None:
        # The trash saves the empty values of these fields, so a restore by any release clears them.
        deletion = replace(deletion, sets={**deletion.sets, **claim_fields(claims)})
    if trash is None:
        if photo.preserve_until is None:
            return deletion
        trash = Trash(until=CLOSED)
    # The deletion sets dotted paths. Save the whole top-level field of each path.
    names = {_STATUS, *(path.partition(".")[0] for path in deletion.sets)}
    dump = photo.model_dump(mode="python", include=names)
    # A dump omits the fields that have their default.
    saved_fields = {name: dump.get(name, getattr(photo, name)) for name in sorted(names)}
    if photo.replacement:  # a dump omits its run
        saved_fields["replacement"]["run"] = photo.replacement.run
    filled_trash = replace(trash, fields=saved_fields)
    return replace(
        deletion,
        sets={**deletion.sets, "trash": filled_trash.model_dump(mode="python")},
        expects={"revision": photo.revision, **same_preservation(photo)},
        usage=entering_trash(photo, trash, deletion.usage),
    )


def undeleted(tombstone: Photo) -> Photo:
    """Return a photo in the trash as it was before its deletion, and any other photo as it is."""
    if tombstone.trash is None:
        return tombstone
    return Photo(**{**vars(tombstone), **tombstone.trash.fields})


def as_if_restored(photo: Photo) -> Photo:
    """Return a photo that can be restored as it would be then, and any other photo as it is."""
    return undeleted(photo) if photo.removal is Removal.RESTORABLE else photo


def thumbnail_of(restored: Photo) -> Rendition | None:
    """Return the smallest rendition that anybody may see of *restored*; see ``as_if_restored``."""
    shown = (each for each in restored.renditions if not restored.withholds(each.name, each.stage))
    return min(shown, key=lambda each: (each.width * each.height, each.bytes), default=None)


def change_in_trash(tombstone: Photo, change: Change) -> Change:
    """Redirect a *change* of ``undeleted(tombstone)`` to the values that a restore brings back.

    A run that the change starts waits for the restore, which resumes every unfinished photo.
    """
    sets: dict[str, Any] = {_STATUS: change.photo_status, **change.sets}
    increments = dict(change.increments)
    entry = change.entry
    fills_outbox = change.fills_outbox
    if increments.pop("run", None):
        sets["candidate"] = None  # an interrupted replacement would bring back the old preset
        entry = replace(entry, type=EventType.PHOTO_EDITED)
        fills_outbox = False
    stored_sets = {_path_in_trash(path): value for path, value in sets.items()}
    if "moderation" in sets:
        moderation = sets["moderation"]
        stored_sets["was_rejected"] = bool(moderation) and moderation["verdict"] == Verdict.REJECTED
    return Change(
        photo_status=PhotoStatus.DELETED,
        sets=stored_sets,
        increments={_path_in_trash(path): count for path, count in increments.items()},
        # Emptying the trash keeps the revision, but changes the date.
        expects={**same_claims(tombstone), "trash.until": tombstone.restorable_until},
        fills_outbox=fills_outbox,
        purge=change.purge,
        silent=change.silent,
        entry=entry,
    )


def _path_in_trash(path: str) -> str:
    return path if path in _OF_TOMBSTONE else f"{SAVED_FIELDS}.{path}"


def require_restorable(tombstone: Photo, *, by_owner: bool) -> None:
    """Raise PhotoDeletedError unless the photo can be restored now."""
    if tombstone.removal is not Removal.RESTORABLE:
        raise PhotoDeletedError(f"photo {tombstone.id} was deleted, and is not in the trash")
    if by_owner and not (tombstone.trash and tombstone.trash.by_owner):
        raise PhotoDeletedError(
            f"photo {tombstone.id} was deleted by somebody else, so its owner cannot restore it"
        )


def photo_restored(
    tombstone: Photo, blocklist_label: str | None, *, at: datetime, lacks_renditions: bool = False
) -> list[Change]:
    """Take a photo out of the trash. If the deletion had interrupted a run, start it again.

    *blocklist_label* is the label of a matching blocklist entry. If the photo *lacks_renditions*,
    it is processed from the first stage, unless it has failed.
    """
    photo = undeleted(tombstone)
    sets = dict(tombstone.trash.fields if tombstone.trash else {})
    del sets[_STATUS]
    sets |= {"trash": None, "was_rejected": False, **NO_CLAIMS}
    moderation = verdicts.on_restore(photo, blocklist_label, at)
    if moderation and moderation != photo.moderation:
        photo = replace(photo, moderation=moderation)
        sets["moderation"] = moderation.model_dump(mode="python")
    restoration = Change(
        photo_status=photo.status,
        sets=sets,
        fills_outbox=True,
        # Emptying the trash changes `trash.until` before it removes any file. So expecting the
        # same date ensures that the files still exist.
        expects={
            **same_claims(tombstone),
            **same_preservation(tombstone),
            "trash.until": tombstone.restorable_until,
            "trash.by_owner": tombstone.trash and tombstone.trash.by_owner,  # it has no revision
        },
        usage=leaving_trash(tombstone, usage_changes(photo.bytes, None, photo.owner)),
        purge=PurgeCause.TAKEDOWN,  # the blocklist may hold it, and caches may have kept a 410
        entry=TimelineEntry(at=at, type=EventType.PHOTO_RESTORED),
    )
    is_incomplete = lacks_renditions and photo.status is PhotoStatus.DONE
    if photo.background or (photo.status in TERMINAL and not is_incomplete):
        return [restoration]
    # A run can start only from a finished photo.
    restoration_as_done = replace(restoration, photo_status=PhotoStatus.DONE)
    resumed = _resumed(photo, blocklist_label, at, from_start=lacks_renditions)
    new_run = replace(resumed, expects={})
    return [restoration_as_done, new_run]


def _resumed(
    photo: Photo, blocklist_label: str | None, at: datetime, *, from_start: bool
) -> Change:
    """Return the change that starts the interrupted run of *photo* again."""
    if candidate := interrupted_candidate(photo):
        before = {"status": PhotoStatus.DONE, "error": candidate.earlier_error}
        without_results = {
            "stages": {name: StageSlot() for name in candidate.pipeline},
            "decoder_version": with_candidate(photo, candidate).decoded_as,
            "embedded": None,
            "vector": None,
        }
        unprocessed = candidate.model_copy(update=without_results)
        return replacement_requested(photo.model_copy(update=before), unprocessed)
    to_do = [
        name
        for name in photo.pipeline
        if from_start or photo.stages[name].status is not StageStatus.DONE
    ]
    run = photo_requeued(
        _without_outdated_renditions(photo),
        preset=photo.preset,
        pipeline=photo.pipeline,
        from_stage=to_do[0] if to_do else photo.pipeline[-1],
        blocklist_label=blocklist_label,
        at=at,
    )
    return replace(run, sets={**run.sets, "candidate": None})


def _without_outdated_renditions(photo: Photo) -> Photo:
    """Drop the renditions that a new preset would have replaced by now, but for the deletion."""
    stages = dict(photo.stages)
    for name, slot in photo.stages.items():
        if slot.recipe is None and slot.status is not StageStatus.DONE:
            stages[name] = replace(slot, renditions=())
    return replace(photo, stages=stages)
