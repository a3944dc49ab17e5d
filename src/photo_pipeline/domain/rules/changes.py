"""Every change to a status document, as a value.

The store applies each change as one conditional update. So the rules of the state machine stay
out of the store and its fakes.

A *run* is one pass of a photo through its stages. A *slot* is the part of the document with one
stage's status and results. The *outbox* marks messages that must still be published. Each new
verdict comes from ``verdicts.py``.
"""

import json
from collections.abc import Mapping, Sequence
from copy import replace
from dataclasses import dataclass, field
from datetime import datetime
from enum import Enum, auto
from functools import partial
from typing import Any, Final

from photo_pipeline.domain.photo import (
    DETECT,
    RESIZE,
    Photo,
    PhotoError,
    Position,
    Rendition,
    StageError,
    StageSlot,
    TimelineEntry,
)
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.restrictions import Stricter, added_restrictions
from photo_pipeline.domain.presets.stored import stores_text
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.published_texts import flagged_names, new_text_flags
from photo_pipeline.domain.rules.reports import Reports
from photo_pipeline.domain.values.actor import Actor
from photo_pipeline.domain.values.claims import Claims
from photo_pipeline.domain.values.facts.detect import TEXT
from photo_pipeline.domain.values.moderation import (
    WAITING,
    Flag,
    Moderation,
    Verdict,
)
from photo_pipeline.domain.values.owners import UsageChange, usage_changes
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.stage import KEYWORDS
from photo_pipeline.domain.values.status import (
    NOT_DELETED,
    PHOTO_TRANSITIONS,
    STAGE_TRANSITIONS,
    WITHOUT_STATUS,
    EventType,
    PhotoStatus,
    StageStatus,
    sources,
)
from photo_pipeline.domain.values.texts.fields import (
    EDITABLE,
    EDITABLE_DETAILS,
    EMBEDDED,
    SEPARATOR,
    TextLayers,
    Texts,
    embedded_layer,
)

NO_TEXTS: Final[Mapping[str, Any]] = {
    **TextLayers().shown,
    **TextLayers().stored,
    EMBEDDED: None,
    "unchecked_texts": None,
}


class PurgeCause(Enum):
    """Why caches must drop the pictures of a photo.

    TAKEDOWN marks every takedown, as docs/start/concepts.md defines it. Its purge is sent first,
    and the photo storage gets a recovery record of it. The few other changes that need both, such
    as a restore from the trash, have this mark too.
    """

    TAKEDOWN = auto()
    NEW_PICTURES = auto()


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """A transition of a photo, or of one of its stages, with its timeline entry.

    ``sets``, ``increments`` and ``expects`` are keyed by dotted field path. The change is legal
    only if the document has the values in ``expects``.
    """

    photo_status: PhotoStatus
    entry: TimelineEntry
    stage: str | None = None
    stage_status: StageStatus | None = None
    slots: str = "stages"  # the path of the field that has the status of the stage
    sets: Mapping[str, Any] = field(default_factory=dict)
    increments: Mapping[str, int] = field(default_factory=dict)
    fills_outbox: bool = False  # the update records a pending message or deletion of files
    expects: Mapping[str, Any] = field(default_factory=dict)
    usage: Mapping[str, UsageChange] = field(default_factory=dict)  # by owner; quotas apply
    # The facts of `resize`, if that stage has just read the file. They include its embedded texts.
    of_file: Mapping[str, Any] | None = None
    purge: PurgeCause | None = None  # the same update records a pending purge
    replaces_run: bool = False  # it starts a run, and need not wait for the end of the current one
    only_redraws: bool = False  # its run only brings changed texts into the pictures
    silent: bool = False  # clients cannot see it, so it gets no revision and no timeline entry

    @property
    def may_need_record(self) -> bool:
        """Whether the photo may need a new recovery record after this change."""
        return self.purge is PurgeCause.TAKEDOWN or self.silent or "hidden_by" in self.sets

    def all_sets(self, photo: Photo | None) -> dict[str, Any]:
        """Return every field that the update sets.

        Besides ``sets``, a takedown records its time. A change with ``of_file`` also sets the texts
        that clients see, which combine the file's own texts with those that *photo* already has.
        """
        sets = dict(self.sets)
        if self.purge is PurgeCause.TAKEDOWN:
            sets.setdefault("taken_down_at", self.entry.at)
        if self.of_file is None:
            return sets
        embedded = embedded_layer(self.of_file, photo.embedded if photo else None)
        earlier_layers = photo.layers if photo else TextLayers()
        layers = replace(earlier_layers, embedded=embedded)
        return {**sets, **layers.shown}

    def made_by(self, actor: Actor) -> Change:
        """Return this change with *actor* in its timeline entry."""
        return replace(self, entry=self.entry.model_copy(update=actor.entry_fields))

    @property
    def allowed_photo_statuses(self) -> tuple[PhotoStatus, ...]:
        if self.entry.type in WITHOUT_STATUS:
            return (self.photo_status,)
        if self.entry.type is EventType.PHOTO_RESTORED:
            return (PhotoStatus.DELETED,)
        if self.replaces_run:
            return NOT_DELETED
        return sources(PHOTO_TRANSITIONS, self.photo_status)

    @property
    def allowed_stage_statuses(self) -> tuple[StageStatus, ...]:
        if self.stage_status is None:
            return ()
        return sources(STAGE_TRANSITIONS, self.stage_status)


def stage_started(
    stage: str, *, attempt: int, worker: str, at: datetime, redelivered: bool = False
) -> Change:
    """Start an attempt. The worker records this before the work, so that crashes are counted.

    ``unended`` counts attempts that never ended. Only a redelivered message increments the count,
    because only then may the previous consumer have crashed.
    """
    sets = _slot(stage, started_at=at, finished_at=None, worker=worker, error=None)
    increments = _slot(stage, attempts=1)
    if redelivered:
        increments |= _slot(stage, unended=1)
    else:
        sets |= _slot(stage, unended=1)
    return Change(
        photo_status=PhotoStatus.PROCESSING,
        stage=stage,
        stage_status=StageStatus.RUNNING,
        sets=sets | _position(stage, StageStatus.RUNNING, at),
        increments=increments,
        entry=TimelineEntry(
            at=at, type=EventType.STAGE_STARTED, stage=stage, attempt=attempt, worker=worker
        ),
    )


def stage_done(
    stage: str,
    *,
    recipe: str | None,
    renditions: Sequence[Rendition],
    facts: Mapping[str, Any],
    next_stage: str | None,
    moderation: Moderation | None = None,
    moves: bool = False,
    blocklist_label: str | None = None,
    first_run: bool = False,
    reports: Reports | None = None,
    text_flags: Sequence[Flag] = (),
    picture_texts_version: int = 0,
    attempt: int,
    worker: str,
    at: datetime,
) -> Change:
    """Record the results of a stage, and that the photo now waits for *next_stage*.

    *moderation* is the verdict so far. Detection updates it, and the change is legal only while the
    photo still has that verdict. *moves* is ``Photo.shows_frames``. *blocklist_label* is the label
    of a matching blocklist entry. *reports* are the photo's open reports, and *text_flags* the
    flags of its texts. *picture_texts_version* is that of the photo as the stage has read it.
    """
    sets = _slot(
        stage,
        finished_at=at,
        unended=0,
        worker=worker,
        error=None,
        recipe=recipe,
        renditions=[r.model_dump(mode="python") for r in renditions],
        # The embedded texts get a field of their own, below.
        facts={name: fact for name, fact in facts.items() if (stage, name) != (RESIZE, EMBEDDED)},
    )
    if picture_texts_version:
        sets |= _slot(stage, picture_texts_version=picture_texts_version)
    expects: dict[str, Any] = {}
    purge = None
    if stage == RESIZE and EMBEDDED in facts:
        sets[EMBEDDED] = facts[EMBEDDED]
    if stage == DETECT:
        sets["found"] = IndexedFacts.of(facts).model_dump(mode="python")
        if moderation is not None or blocklist_label is not None:
            reports = reports or Reports()
            new_moderation = verdicts.on_detection(
                moderation,
                facts,
                blocklist_label,
                moves=moves,
                first_run=first_run,
                has_open_hold=reports.ask_to_hold,
                flags=text_flags,
                at=at,
            )
            sets["moderation"] = dump_moderation(new_moderation)
            expects = same_verdict(moderation)
            if verdicts.detection_takes_down(moderation, new_moderation):
                purge = PurgeCause.TAKEDOWN
    if next_stage is None:  # keep a position, because the worker may crash before ``photo_done``
        sets |= _position(stage, StageStatus.DONE, at)
    else:
        sets |= _position(next_stage, StageStatus.PENDING, at) | _slot(next_stage, queued_at=at)
    return Change(
        photo_status=PhotoStatus.PROCESSING,
        stage=stage,
        stage_status=StageStatus.DONE,
        sets=sets,
        of_file=facts if stage == RESIZE else None,
        expects=expects,
        purge=purge,
        entry=TimelineEntry(
            at=at, type=EventType.STAGE_DONE, stage=stage, attempt=attempt, worker=worker
        ),
    )


def new_picture_fields(photo: Photo) -> dict[str, int]:
    """Return the fields to set when *photo* gets a new picture or a new text.

    For a photo under review, ``swapped_after`` keeps moderators from approving it unseen.
    """
    verdict = photo.moderation and photo.moderation.verdict
    is_under_review = verdict in (*WAITING, Verdict.REJECTED) or bool(photo.report_count)
    return {"swapped_after": photo.revision} if is_under_review else {}


def dump_moderation(moderation: Moderation | None) -> dict[str, Any] | None:
    return moderation.model_dump(mode="python") if moderation else None


def _attempt_failed(
    status: StageStatus, stage: str, *, error: StageError, attempt: int, worker: str, at: datetime
) -> Change:
    sets = _slot(stage, finished_at=at, unended=0, error=error.model_dump(mode="python"))
    return Change(
        photo_status=PhotoStatus.PROCESSING,
        stage=stage,
        stage_status=status,
        sets=sets | _position(stage, status, at),
        entry=TimelineEntry(
            at=at,
            type=EventType(f"stage.{status}"),
            stage=stage,
            attempt=attempt,
            worker=worker,
            error=error,
        ),
    )


stage_retrying = partial(_attempt_failed, StageStatus.RETRYING)
stage_failed = partial(_attempt_failed, StageStatus.FAILED)


def photo_done(*, at: datetime, run: int = 1) -> Change:
    return Change(
        photo_status=PhotoStatus.DONE,
        sets={"finished_at": at, "position": None},
        purge=_purge_after(run),
        entry=TimelineEntry(at=at, type=EventType.PHOTO_DONE),
    )


def _purge_after(run: int) -> PurgeCause | None:
    return PurgeCause.NEW_PICTURES if run > 1 else None  # a first run replaces no picture


def photo_failed(
    error: StageError, stage: str, *, fingerprint: str | None = None, at: datetime, run: int = 1
) -> Change:
    """Record that the photo failed, with the *error* of the failed *stage*."""
    photo_error = PhotoError(
        code=error.code, message=error.message, stage=stage, fingerprint=fingerprint
    )
    return Change(
        photo_status=PhotoStatus.FAILED,
        sets={
            "finished_at": at,
            "error": photo_error.model_dump(mode="python"),
            **_position(stage, StageStatus.FAILED, at),
        },
        purge=_purge_after(run),
        entry=TimelineEntry(at=at, type=EventType.PHOTO_FAILED, stage=stage, error=error),
    )


def photo_requeued(
    photo: Photo,
    *,
    preset: Preset,
    pipeline: Sequence[str],
    from_stage: str,
    blocklist_label: str | None = None,
    at: datetime,
) -> Change:
    """Start another run at *from_stage*; earlier stages are not repeated.

    *blocklist_label* is the label of a matching blocklist entry. The results of repeated stages
    stay until new results replace them.

    The change requires the revision of *photo*, so that it can neither overwrite a moderator's
    concurrent decision, nor miss that the photo has become private.
    """
    start_index = list(pipeline).index(from_stage)
    reused_slots = {name: photo.stages[name] for name in pipeline[:start_index]}
    repeated_slots = {}
    for name in pipeline[start_index:]:
        old = photo.stages.get(name, StageSlot())
        repeated_slots[name] = StageSlot(
            recipe=old.recipe, renditions=old.renditions, facts=old.facts, discarded=old.discarded
        )
    search_terms: dict[str, Any] = {}
    if DETECT not in pipeline:
        search_terms["found"] = None
    if DETECT in repeated_slots and photo.detection.text and not stores_text(preset.stages):
        # A preset that blurs stores no OCR text. Remove the text now, as the run may fail.
        repeated_slots[DETECT] = _without_text(repeated_slots[DETECT])
        if photo.found:  # None if an edit has already removed the search terms
            search_terms["found"] = photo.found.model_dump(exclude={"text"})
    repeated_slots[from_stage] = replace(repeated_slots[from_stage], queued_at=at)
    moderation = verdicts.on_run(
        photo, preset, blocklist_label, reuses_detection=DETECT in reused_slots, at=at
    )
    is_stricter = bool(added_restrictions(preset, photo.preset))
    widens_access = Stricter.ACCESS in added_restrictions(photo.preset, preset)
    begins_to_hold = verdicts.begins_to_hold(photo.moderation, moderation)
    is_takedown = is_stricter or widens_access or begins_to_hold
    slots = reused_slots | repeated_slots
    is_restricted = is_stricter and preset.name != photo.preset.name
    restriction = {"was_restricted": True} if is_restricted else {}
    return Change(
        photo_status=PhotoStatus.QUEUED,
        sets={
            "preset": preset.document(),
            "pipeline": list(pipeline),
            "stages": {name: slot.model_dump(mode="python") for name, slot in slots.items()},
            "finished_at": None,
            "error": None,
            "moderation": dump_moderation(moderation),
            **search_terms,
            **restriction,
            **_position(from_stage, StageStatus.PENDING, at),
        },
        increments={"run": 1},
        fills_outbox=True,
        expects={"revision": photo.revision},
        purge=PurgeCause.TAKEDOWN if is_takedown else None,
        entry=TimelineEntry(at=at, type=EventType.PHOTO_QUEUED),
    )


def _without_text(slot: StageSlot) -> StageSlot:
    facts = {name: fact for name, fact in slot.facts.items() if name != TEXT}
    return StageSlot(renditions=slot.renditions, facts=facts)  # no recipe, so it is not reused


def same_verdict(moderation: Moderation | None) -> dict[str, Any]:
    """Return the precondition that protects a moderator's concurrent decision."""
    return {
        "moderation.verdict": moderation and moderation.verdict,
        "moderation.at": moderation and moderation.at,
        "moderation.version": moderation and moderation.version,
    }


def same_texts(photo: Photo) -> dict[str, Any]:
    """Return the precondition that nobody has changed a text of the photo meanwhile."""
    return {"texts_version": photo.texts_version or None}


def same_picture_texts(photo: Photo) -> dict[str, Any]:
    """Return the precondition that no text that the pictures contain has changed meanwhile."""
    return {"picture_texts_version": photo.picture_texts_version or None}


def same_preservation(photo: Photo) -> dict[str, Any]:
    """Return the precondition that no moderator has changed the photo's preservation meanwhile.

    Expecting the revision is not enough, because a preservation does not increment it.
    """
    return {"preservation.at": photo.preservation and photo.preservation.at}


def same_claims(photo: Photo) -> dict[str, Any]:
    """Return the precondition that neither the photo nor its claims have changed meanwhile."""
    return {"revision": photo.revision, "claims_version": photo.claims_version or None}


def claims_noted(photo: Photo, sets: Mapping[str, Any], before: Claims, after: Claims) -> Change:
    """Store the *sets* of new claims, which leave *photo* as hidden or deleted as it was."""
    sets = {**sets, "claims_version": photo.claims_version + 1}
    if after.changed_at != before.changed_at:  # so that ``reconcile`` checks the recovery record
        sets["updated_at"] = max(photo.updated_at, after.changed_at)
    return Change(
        photo_status=photo.status,
        sets=sets,
        expects=same_claims(photo),
        silent=True,
        entry=TimelineEntry(at=after.changed_at, type=EventType.PHOTO_EDITED),
    )


def photo_deleted(photo: Photo, *, at: datetime) -> Change:
    """Leave a tombstone: name, size and checksum of the upload, and the timeline.

    Metadata, renditions and facts are removed. A new run number makes later updates of workers
    fail.
    """
    is_rejected = photo.moderation is not None and photo.moderation.verdict is Verdict.REJECTED
    cleared_fields: dict[str, Any] = {"was_rejected": True} if is_rejected else {}
    for stage in photo.pipeline:
        cleared_fields |= _slot(stage, recipe=None, renditions=[], facts={})
    if photo.last_edit:
        cleared_fields |= {
            "last_edit.earlier_fingerprint": None,
            "last_edit.unedited_fingerprint": None,
        }
    if photo.replacement:
        cleared_fields |= {"candidate": None, "replacement": None}
    if photo.former_originals:
        cleared_fields["former_originals"] = []
    if photo.background:
        cleared_fields["background"] = False
    if photo.before_hold:
        cleared_fields["before_hold"] = None
    return Change(
        photo_status=PhotoStatus.DELETED,
        sets={
            **cleared_fields,
            "metadata": {},
            "focal_point": None,
            "edit": None,
            "folder": None,
            "uploaded_by": None,
            **NO_TEXTS,  # always, because a concurrent edit may add texts
            "moderation": None,
            "found": None,
            **Reports().stored,
            "finished_at": at,
            "position": None,
        },
        increments={"run": 1},
        fills_outbox=True,
        expects={"owner": photo.owner, "original": photo.original, **same_preservation(photo)},
        usage=usage_changes(photo.bytes, photo.owner, None),
        purge=PurgeCause.TAKEDOWN,
        entry=TimelineEntry(at=at, type=EventType.PHOTO_DELETED),
    )


def photo_edited(
    photo: Photo,
    edits: Mapping[str, Any],
    *,
    current_preset: Preset | None = None,
    by: str | None = None,
    by_key: bool = False,
    at: datetime,
) -> Change:
    """Change texts or the metadata of *photo*, whatever its status is.

    *edits* has new values for ``metadata``, ``folder``, ``owner`` and the EDITABLE fields. New
    texts must pass the checks of the photo's preset, and of its *current_preset*. *by_key* is false
    for an end user's edit.
    """
    sets = _edited_fields(photo, edits) | _edited_layers(photo, edits, by_key=by_key).stored
    if edits.get("folder", photo.folder) != photo.folder:
        sets["was_moved"] = True
    return _edited(photo, sets, current_preset, by=by, at=at)


def has_edits(photo: Photo, edits: Mapping[str, Any], *, by_key: bool = False) -> bool:
    """Return whether *photo* already has these *edits*, so that applying them changes nothing."""
    new_values = _edited_fields(photo, edits)
    current_values = {name: getattr(photo, name) for name in new_values}
    # Compare as JSON, so that 1 differs from True.
    same_values = json.dumps(current_values) == json.dumps(new_values)
    return same_values and _edited_layers(photo, edits, by_key=by_key) == photo.layers


def _edited_fields(photo: Photo, edits: Mapping[str, Any]) -> dict[str, Any]:
    """Return *edits* as fields of the status document, which has some texts in ``details``."""
    fields = {name: value for name, value in edits.items() if name not in EDITABLE_DETAILS}
    if any(name in edits for name in EDITABLE_DETAILS):
        fields["details"] = _edited_layers(photo, edits).shown["details"]
    return fields


def _edited_layers(photo: Photo, edits: Mapping[str, Any], *, by_key: bool = False) -> TextLayers:
    texts = {name: edits[name] or "" for name in EDITABLE if name in edits}
    if KEYWORDS in texts:
        texts[KEYWORDS] = SEPARATOR.join(texts[KEYWORDS])
    layers = photo.layers.adding(edits=texts)
    return layers.trusting(texts) if by_key else layers


def texts_replaced(
    photo: Photo,
    layers: TextLayers,
    *,
    current_preset: Preset | None = None,
    by: str | None,
    at: datetime,
) -> Change:
    """Replace the text *layers* of *photo*, like ``photo_edited``."""
    return _edited(photo, {**layers.stored, **layers.shown}, current_preset, by=by, at=at)


def metadata_read(photo: Photo, embedded: Texts, *, at: datetime) -> Change:
    """Record the *embedded* texts of the original, without another run."""
    file_texts = embedded_layer(photo.facts(RESIZE), embedded)
    layers = photo.layers.model_copy(update={EMBEDDED: file_texts})
    return _edited(
        photo, {**layers.stored, **layers.shown, EMBEDDED: embedded}, None, by=None, at=at
    )


def after_edit(photo: Photo, sets: Mapping[str, Any]) -> Photo:
    """Return *photo* with the *sets* of an edit, as further changes in that update must see it."""
    return Photo(**{**vars(photo), **sets})


def _edited(
    photo: Photo,
    sets: dict[str, Any],
    current_preset: Preset | None,
    *,
    by: str | None,
    at: datetime,
) -> Change:
    edited = after_edit(photo, sets)
    # Compare as JSON, so that 1 differs from True.
    differs = edited.model_dump_json(include=set(sets)) != photo.model_dump_json(include=set(sets))
    if edited.layers != photo.layers:
        sets = {**sets, "texts_version": photo.texts_version + 1, **new_picture_fields(photo)}
    if photo.unchecked_texts:
        sets = {**sets, "unchecked_texts": flagged_names(edited, photo.unchecked_texts)}
    moderation = photo.moderation
    if flags := new_text_flags(photo, edited, filter(None, (photo.preset, current_preset))):
        moderation = verdicts.on_flagged_texts(photo.moderation, flags, at)
        # A dismissal of the reports must not bring back an approval of the former texts.
        sets = {**sets, "moderation": dump_moderation(moderation), "before_hold": None}
    is_takedown = verdicts.detection_takes_down(photo.moderation, moderation)
    published_as = EventType.PHOTO_EDITED if differs else None
    return Change(
        photo_status=photo.status,
        sets=sets,
        expects={"revision": photo.revision},
        usage=usage_changes(photo.bytes, photo.owner, edited.owner),
        fills_outbox=differs,
        purge=PurgeCause.TAKEDOWN if is_takedown else None,
        entry=TimelineEntry(at=at, type=EventType.PHOTO_EDITED, by=by, published_as=published_as),
    )


def _slot(stage: str, **fields: Any) -> dict[str, Any]:
    return {f"stages.{stage}.{name}": value for name, value in fields.items()}


def _position(stage: str, status: StageStatus, since: datetime) -> dict[str, Any]:
    return {"position": Position(stage=stage, status=status, since=since).model_dump()}
