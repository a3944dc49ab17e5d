"""Replace the original of a finished photo.

The new file is a *candidate* until it has passed every stage. Its run records the results beside
those of the photo, which is served as before. One update then swaps the candidate in, together with
its verdict. So a run that fails or is cut off has nothing to undo.

Many editors write no metadata. So if the new file lacks a text, it inherits that of the old file,
unless the request says ``keep_texts=false``.
"""

from copy import replace
from datetime import datetime
from typing import Any, Final

from photo_pipeline.domain.photo import (
    DETECT,
    RESIZE,
    Candidate,
    FormerOriginal,
    OriginalFile,
    Photo,
    PhotoError,
    Replacement,
    StageError,
    StageSlot,
    TimelineEntry,
    utc_now,
)
from photo_pipeline.domain.rules import changes, verdicts
from photo_pipeline.domain.rules.changes import Change, PurgeCause
from photo_pipeline.domain.rules.runs.editing import held_as_uncovered, with_new_picture
from photo_pipeline.domain.rules.runs.reprocessing import REQUEST_TIME, rerun
from photo_pipeline.domain.values.owners import replacement_of
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import EventType, PhotoStatus, ReplacementStatus
from photo_pipeline.domain.values.texts.fields import EMBEDDED, TextLayers, embedded_layer
from photo_pipeline.domain.values.texts.licence import LICENCE_TEXTS
from photo_pipeline.errors import InvalidRequestError, PhotoPipelineError, PreservedError

_UNEDITED: Final = dict.fromkeys(("edit", "last_edit", "focal_point"))
_FILE_FIELDS: Final = {*OriginalFile.model_fields, *changes.NO_TEXTS}
_RESULT_FIELDS: Final = {"pipeline", "stages", "moderation", "found", "last_edit"}
_PENDING: Final = {"replacement.status": ReplacementStatus.PENDING}


def refusal(error: PhotoPipelineError) -> Replacement:
    reason = PhotoError(code=error.code, message=error.message)
    return Replacement(status=ReplacementStatus.REFUSED, at=utc_now(), error=reason)


def replacement_requested(photo: Photo, new: Candidate) -> Change:
    """Start the run of the candidate *new*.

    Raises PhotoDeletedError or NotFinishedError, and InvalidRequestError if *new* would only
    uncover the photo.
    """
    at = utc_now()
    without_results = replace(photo, stages=new.stages)
    start = rerun(without_results, preset=new.preset, pipeline=new.pipeline, from_stage=None, at=at)
    if photo.edit and photo.edit.cover and new.sha256 == photo.sha256:
        raise InvalidRequestError(
            "the photo already has this file, and replacing it would remove its cover; send "
            "another file, or let the back end call DELETE /photos/{id}/cover"
        )

    # The candidate gets the preset and the stages of the new run. The photo keeps its own.
    candidate = replace(new, earlier_error=photo.error).model_dump()
    candidate["preset"] = start.sets["preset"]
    candidate["stages"] = start.sets["stages"]
    sets = {
        "position": start.sets["position"],
        "finished_at": None,
        "error": None,
        "candidate": candidate,
        "replacement": {"status": ReplacementStatus.PENDING, "at": at, "run": photo.run + 1},
    }
    if REQUEST_TIME in start.sets:
        sets[REQUEST_TIME] = at
    return replace(start, sets=sets, purge=None)


def with_candidate(photo: Photo, candidate: Candidate | None = None) -> Photo:
    """Return *photo* with the file and results of *candidate*, by default of the pending one."""
    candidate = candidate or photo.pending_candidate
    if candidate is None:
        return photo
    facts = candidate.stages.get(RESIZE, StageSlot()).facts
    embedded = embedded_layer(facts, candidate.embedded)
    layers = _layers_of_file(photo)
    layers = layers.with_new_file(candidate.filename, embedded, keep=candidate.keep_texts)
    # A token's fixed texts override both files, but the token cannot change what others have sent.
    sent_names = {name for name, text in layers.sidecar.items() if text} | layers.upload.keys()
    if not LICENCE_TEXTS.isdisjoint({*sent_names, *layers.edits}):
        sent_names |= LICENCE_TEXTS
    token_texts = {
        name: text for name, text in candidate.fixed_texts.items() if name not in sent_names
    }
    layers = layers.adding(upload=token_texts).trusting(token_texts)
    # The gate judges all texts before the swap.
    text_fields = layers.stored | layers.shown | {"unchecked_texts": ()}
    return Photo.model_validate(vars(photo) | vars(candidate) | _UNEDITED | text_fields)


def _layers_of_file(photo: Photo) -> TextLayers:
    """Return the text layers of *photo*, with only what its file says in the file's layer.

    In ``photo.layers``, that layer may also contain a default for data mining.
    """
    if photo.embedded is None:
        return photo.layers
    return photo.layers.model_copy(update={EMBEDDED: photo.embedded})


def for_candidate(change: Change) -> Change:
    """Redirect the *change* of a stage to the candidate, so that the photo stays as it is."""
    if change.stage is None:
        return change
    sets = {f"candidate.{path}": value for path, value in change.sets.items()}
    sets["position"] = sets.pop("candidate.position")
    sets.pop("candidate.found", None)  # the swap computes the search terms from the facts
    increments = {f"candidate.{path}": count for path, count in change.increments.items()}
    return replace(
        change,
        slots="candidate.stages",
        sets=sets,
        increments=increments,
        expects=_PENDING,
        of_file=None,
    )


def file_fields(new: Photo, at: datetime) -> dict[str, Any]:
    """Return the stored fields that follow from the original of *new*, which it got *at*."""
    fields = {**changes.NO_TEXTS, **_UNEDITED}  # a dump omits some empty fields
    fields |= new.model_dump(include=_FILE_FIELDS)
    fields["replaced_at"] = at
    return fields


def file_since(photo: Photo) -> int:
    """Return the first revision at which *photo* had a file with its current SHA-256."""
    if photo.file_since is not None:
        return photo.file_since
    if photo.replaced_at is None:
        return 1
    # This stored photo has only the time of its replacement. The timeline has one entry
    # per revision, so the number of entries up to that time is the revision.
    return sum(entry.at <= photo.replaced_at for entry in photo.timeline)


def require_replaceable(photo: Photo) -> None:
    if photo.preserve_until:
        raise PreservedError(f"the file of photo {photo.id} cannot be replaced at present")


def after_swap(photo: Photo, at: datetime) -> Photo:
    """Return *photo* with its candidate swapped in, which voids its verdict as an edit does."""
    new = with_candidate(photo)
    new = with_new_picture(new, edit=None, focal_point=None, original_released=False, at=at)
    ends_cover = photo.candidate is not None and photo.candidate.uncovers
    still_awaits_approval = photo.held and verdicts.was_uncovered(photo)
    return held_as_uncovered(new, at) if ends_cover or still_awaits_approval else new


def with_former_originals(
    photo: Photo, *files: OriginalFile, awaits_archive: bool
) -> dict[str, Any]:
    """Return the stored field that lists the former originals of *photo*, and also *files*."""
    formers = {each.original: each for each in photo.former_originals}
    for file in files:
        former = FormerOriginal(**vars(file), awaits_archive=awaits_archive)
        formers.setdefault(file.original, former)
    return {"former_originals": [each.model_dump() for each in formers.values()]}


def candidate_swapped(
    photo: Photo, new: Photo, label: str | None, *, has_archive: bool = False, at: datetime
) -> Change:
    """Turn *photo* into *new*, the result of ``after_swap``, which has the blocklist *label*."""
    new = _with_verdict(photo, new, label, at)
    awaits_archive = has_archive and _belongs_in_archive(photo)

    sets = file_fields(new, at)
    sets |= new.model_dump(include=_RESULT_FIELDS)
    replaced_file: OriginalFile = photo  # a Photo has the fields of its original
    sets |= with_former_originals(photo, replaced_file, awaits_archive=awaits_archive)
    sets["former_checksums"] = photo.checksums
    sets["preset"] = new.preset.document()
    sets["replacement.status"] = ReplacementStatus.DONE
    sets["replacement.inherited_texts"] = list(_layers_of_file(new).inherited_fields)
    if photo.candidate and not photo.candidate.keep_texts:
        sets["texts_dropped_at"] = at
    if new.sha256 == photo.sha256:
        sets["file_since"] = file_since(photo)
    else:
        sets["file_since"] = photo.revision + 1
    # Even if the old file was served, an approval that was meant for it must not release this one.
    sets |= changes.new_picture_fields(photo)
    sets |= changes.new_picture_fields(new)

    usage = {}
    if photo.owner:
        usage[photo.owner] = replacement_of(new.bytes - photo.bytes)
    return Change(
        photo_status=PhotoStatus.PROCESSING,
        sets=sets,
        expects={"revision": photo.revision, **changes.same_preservation(photo)},
        usage=usage,
        purge=PurgeCause.TAKEDOWN,
        entry=TimelineEntry(at=at, type=EventType.PHOTO_EDITED),
    )


def _with_verdict(photo: Photo, new: Photo, label: str | None, at: datetime) -> Photo:
    """Return *new* with the verdict and the search terms that follow from its detection."""
    verdict = verdicts.on_replacement(photo, new, label, at)
    found = IndexedFacts.of(new.facts(DETECT)) if DETECT in new.pipeline else None
    return replace(new, moderation=verdict, found=found)


def _belongs_in_archive(photo: Photo) -> bool:
    """Return whether the archive gets the replaced original: not if moderation holds it."""
    had_failed = photo.candidate is not None and photo.candidate.earlier_error is not None
    return had_failed or not photo.held


def candidate_failed(error: StageError, stage: str) -> Change:
    """Mark the replacement as failed.

    Apply this change before deleting the candidate's files, so that no worker can swap them in.
    """
    reason = PhotoError(**vars(error), stage=stage)
    return Change(
        photo_status=PhotoStatus.PROCESSING,
        sets={
            "replacement.status": ReplacementStatus.FAILED,
            "replacement.error": reason.model_dump(),
        },
        expects=_PENDING,
        entry=TimelineEntry(at=utc_now(), type=EventType.STAGE_FAILED, stage=stage, error=error),
    )


def replacement_ended(error: PhotoError | None, at: datetime) -> Change:
    """End the run. With *error*, a photo that had failed before returns to that status."""
    if error is None:
        end = changes.photo_done(at=at)
    else:
        reason = StageError(**vars(error), retryable=False)
        end = changes.photo_failed(reason, error.stage or "", fingerprint=error.fingerprint, at=at)
    return replace(end, sets={**end.sets, "candidate": None})
