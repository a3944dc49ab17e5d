"""Decide whether and how a photo can be reprocessed."""

from collections.abc import Mapping, Sequence
from copy import replace
from datetime import datetime
from typing import Final

from pydantic import BaseModel

from photo_pipeline.domain.photo import DETECT, Candidate, Photo, TimelineEntry
from photo_pipeline.domain.presets.combining import (
    preset_before_detection,
    preset_for_older_job,
    preset_in_trash,
)
from photo_pipeline.domain.presets.preset import VERSION, Preset
from photo_pipeline.domain.presets.restrictions import Stricter, added_restrictions
from photo_pipeline.domain.presets.stored import (
    blur_lists,
    review_stages,
    with_legacy_defaults,
)
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.rules.changes import Change, PurgeCause, photo_requeued
from photo_pipeline.domain.rules.runs.job import StoredJob
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import (
    TERMINAL,
    UNFINISHED,
    EventType,
    PhotoStatus,
    StageStatus,
)
from photo_pipeline.errors import NotFinishedError, StageNotReusableError, UnknownStageError
from photo_pipeline.runtime.text.user_input import parse_word

REQUEST_TIME: Final = "preset_requested_at"
_CANDIDATE_PRESET: Final = "candidate.preset"


def stage_named(name: str, pipeline: Sequence[str]) -> str:
    try:
        return parse_word(name, pipeline)
    except ValueError:
        names = ", ".join(pipeline)
        raise UnknownStageError(f"unknown stage {name!r}; known stages: {names}") from None


class PlannedPreset(BaseModel, frozen=True):
    """A preset with its stages. If ``problem`` is set, the preset cannot be used."""

    preset: Preset
    pipeline: tuple[str, ...]
    problem: str | None = None

    def combined_as(self, preset: Preset) -> PlannedPreset:
        """Return the plan for *preset*, which is this preset with the restrictions of another."""
        has_same_stages = preset.stages.keys() == self.preset.stages.keys()
        pipeline = self.pipeline if has_same_stages else tuple(preset.stages)
        return PlannedPreset(preset=preset, pipeline=pipeline, problem=self.problem)


class RerunPlan(BaseModel, frozen=True):
    """The presets for reprocessing: ``to`` for all photos, or else ``presets`` by name.

    The API makes the plan when a job begins, because other processes have no presets file. A stored
    plan with ``to`` may have no ``presets``.
    """

    to: PlannedPreset | None = None
    presets: Mapping[str, PlannedPreset] = {}

    def for_photo(self, photo: Photo) -> PlannedPreset:
        """Return the preset for *photo*. If that preset was removed, use the photo's own copy."""
        own = PlannedPreset(preset=photo.preset, pipeline=photo.pipeline)
        return self.to or self.presets.get(photo.preset.name, own)


def require_finished(photo: Photo) -> None:
    if photo.existing().status not in TERMINAL:
        raise NotFinishedError(f"photo {photo.id} is {photo.status}; wait for its outcome")


def rerun(
    photo: Photo,
    *,
    preset: Preset,
    pipeline: Sequence[str],
    from_stage: str | None,
    blocklist_label: str | None = None,
    at: datetime,
) -> Change:
    """Return the change that starts another run of *photo* with *preset*.

    With a *blocklist_label*, the photo is held. The run starts at *from_stage*, by default the
    first. Earlier stages must be done and have the same parameters in the new preset. Raises
    PhotoDeletedError, NotFinishedError, UnknownStageError or StageNotReusableError.
    """
    require_finished(photo)
    start = stage_named(from_stage or pipeline[0], pipeline)
    start_index = list(pipeline).index(start)
    for name in pipeline[:start_index]:
        slot = photo.stages.get(name)
        if slot is None or slot.status is not StageStatus.DONE:
            raise StageNotReusableError(f"stage {name} is not done: start the run there")
        preset = _keeping_legacy_defaults(preset, photo.preset, name)
        if _changes_stage(photo, preset, name):
            raise StageNotReusableError(
                f"preset {preset.name!r} changes stage {name}: start the run there"
            )
    photo = _without_revealing_copies(photo, preset)
    change = photo_requeued(
        _without_untraceable(photo, preset, pipeline),
        preset=preset,
        pipeline=pipeline,
        from_stage=start,
        blocklist_label=blocklist_label,
        at=at,
    )
    if added_restrictions(preset, photo.preset):  # an older job may have a looser version of it
        return with_request_time(change, at)
    return change


def redraw(photo: Photo, blocklist_label: str | None, at: datetime) -> Change:
    """Return the change that makes the pictures of a finished *photo* anew, with its new texts.

    The photo keeps its preset, so it also keeps its verdict; ``new_content.py`` has the exceptions.
    """
    change = rerun(
        photo,
        preset=photo.preset,
        pipeline=photo.pipeline,
        from_stage=None,
        blocklist_label=blocklist_label,
        at=at,
    )
    return replace(change, only_redraws=True)


def with_request_time(change: Change, at: datetime) -> Change:
    """Note that a request from the time *at* has chosen the preset that *change* sets."""
    return replace(change, sets={**change.sets, REQUEST_TIME: at})


def as_requested(
    photo: Photo, changes: Sequence[Change], at: datetime, *, names_preset: bool
) -> list[Change]:
    """Return the *changes* of a request to reprocess, with its time *at* if it chooses a preset.

    A request that names a preset has chosen it, even if it has no changes. A request that names
    none, and leaves the photo's preset as it is, has chosen nothing, and so overtakes no job.
    """
    if not names_preset and not any(_sets_other_preset(photo, each) for each in changes):
        return list(changes)
    # A later request keeps its time, because a third job may lie between the two.
    latest = max(at, photo.preset_requested_at or at)
    if not changes:
        entry = TimelineEntry(at=at, type=EventType.PHOTO_EDITED)
        changes = [Change(photo_status=photo.status, entry=entry, silent=True)]
    return [with_request_time(change, latest) for change in changes]


def _sets_other_preset(photo: Photo, change: Change) -> bool:
    if _CANDIDATE_PRESET in change.sets:
        return True
    return bool(change.sets["preset"][VERSION] != photo.preset.version)


def plan_of_job(photo: Photo, plan: RerunPlan, created_at: datetime) -> PlannedPreset | None:
    """Return the preset that a job gives *photo*, or None if the job must skip it.

    The later request wins, so a job that another request has overtaken can only add restrictions.
    """
    planned = plan.for_photo(photo)
    if photo.preset_requested_at is None or photo.preset_requested_at <= created_at:
        return planned
    candidate = interrupted_candidate(photo) if photo.trash else None
    own = (candidate or photo).preset
    in_file = plan.presets[own.name].preset if own.name in plan.presets else None
    preset = preset_for_older_job(own, planned.preset, own_in_file=in_file)
    return planned.combined_as(preset) if added_restrictions(preset, own) else None


def plan_of_first_run(photo: Photo, job: StoredJob, plan: RerunPlan) -> PlannedPreset | None:
    """Return the preset that *job* will give *photo*, if the photo's first run must obey it.

    A job changes a photo only once in this way, so that two jobs cannot take turns for ever.
    """
    if any(entry.job == job.id for entry in photo.timeline):
        return None
    planned = plan_of_job(photo, plan, job.created_at)
    if planned is None or planned.problem or not _can_start_at(photo, planned, job.from_stage):
        return None
    return planned if added_restrictions(planned.preset, photo.preset) else None


def is_in_first_run(photo: Photo) -> bool:
    """Return whether *photo* is being processed, and has never been done."""
    was_done = any(entry.type is EventType.PHOTO_DONE for entry in photo.timeline)
    return _has_replaceable_run(photo) and not was_done


def _can_start_at(photo: Photo, planned: PlannedPreset, stage: str | None) -> bool:
    """Return whether ``rerun`` will accept *stage* once the current run has done all its stages."""
    if stage is None:
        return True
    if stage not in planned.pipeline:
        return False
    skipped = planned.pipeline[: planned.pipeline.index(stage)]
    is_changed = any(_changes_stage(photo, planned.preset, name) for name in skipped)
    return set(skipped) <= set(photo.pipeline) and not is_changed


def made_by_job(job: StoredJob, photo: Photo, changes: Sequence[Change]) -> list[Change]:
    """Return the *changes* by which *job* reprocesses *photo*, with the job's name and time."""
    requested = as_requested(photo, changes, job.created_at, names_preset=job.to is not None)
    return [each.made_by(job.actor) for each in requested]


def must_replace_run(photo: Photo, preset: Preset) -> bool:
    """Return whether a run with *preset* must not wait for the end of the current run.

    A stricter preset cannot wait, because the queues may be long.
    """
    added = added_restrictions(preset, photo.preset, ignore=Stricter.RENDITIONS | Stricter.CONTENT)
    return _has_replaceable_run(photo) and bool(added)


def _has_replaceable_run(photo: Photo) -> bool:
    # Only the run of a pending replacement can finish that replacement.
    return photo.status in UNFINISHED and photo.pending_candidate is None


def rerun_at_once(
    photo: Photo,
    planned: PlannedPreset,
    *,
    from_stage: str | None,
    blocklist_label: str | None,
    at: datetime,
) -> Change:
    """Replace the run in progress, so that the photo ends as if the request had come after it."""
    planned = planned.combined_as(_with_pending_checks(photo, planned.preset))
    requested = stage_named(from_stage or planned.pipeline[0], planned.pipeline)
    start = next(
        name
        for name in planned.pipeline
        if name == requested or not _is_reusable(photo, planned.preset, name)
    )
    change = rerun(
        as_finished(photo),
        preset=planned.preset,
        pipeline=planned.pipeline,
        from_stage=start,
        blocklist_label=blocklist_label,
        at=at,
    )
    return replacing_run(photo, change)


def _with_pending_checks(photo: Photo, preset: Preset) -> Preset:
    if verdicts.is_pending(photo):
        return preset_before_detection(photo.preset, preset)
    return preset


def _is_reusable(photo: Photo, preset: Preset, stage: str) -> bool:
    is_done = stage in photo.stages and photo.stages[stage].status is StageStatus.DONE
    return is_done and not _changes_stage(photo, preset, stage)


def _changes_stage(photo: Photo, preset: Preset, stage: str) -> bool:
    """Return whether *preset* gives *stage* other parameters, or possibly another picture."""
    if preset.stages.get(stage) != photo.preset.stages.get(stage):
        return True
    # A stage that was no review stage may have seen the original without the photo's edit.
    was_listed = stage in review_stages(photo.preset.stages)
    is_listed = stage in review_stages(preset.stages)
    return photo.edit is not None and is_listed and not was_listed


def plan_in_trash(photo: Photo, planned: PlannedPreset) -> PlannedPreset:
    """Return the *planned* preset with the restrictions that a photo from ``undeleted`` keeps."""
    preset = _with_pending_checks(photo, planned.preset)
    return planned.combined_as(preset_in_trash(photo.preset, preset))


def rerun_in_trash(
    photo: Photo, planned: PlannedPreset, blocklist_label: str | None, *, at: datetime
) -> list[Change]:
    """Give a photo from ``undeleted`` a preset, with its own restrictions; none if it has that.

    The run waits for the restore. A stricter preset drops an interrupted replacement.
    """
    candidate = interrupted_candidate(photo)
    if candidate and not added_restrictions(planned.preset, photo.preset, ignore=Stricter.CONTENT):
        return _new_preset_of_candidate(photo, candidate, planned, at)
    planned = plan_in_trash(photo, planned)
    if is_same_preset(planned.preset, photo.preset):
        return []
    change = rerun(
        as_finished(_with_outdated_results(photo, planned)),
        preset=planned.preset,
        pipeline=planned.pipeline,
        from_stage=None,
        blocklist_label=blocklist_label,
        at=at,
    )
    return [replace(replacing_run(photo, change), purge=PurgeCause.TAKEDOWN)]


def is_same_preset(first: Preset, second: Preset) -> bool:
    return (first.name, first.version) == (second.name, second.version)


def interrupted_candidate(photo: Photo) -> Candidate | None:
    """Return the new file of a photo from ``undeleted``, if the deletion interrupted its run."""
    # The deletion has incremented the run, so compare with the run before.
    return replace(photo, run=photo.run - 1).pending_candidate


def _new_preset_of_candidate(
    photo: Photo, candidate: Candidate, planned: PlannedPreset, at: datetime
) -> list[Change]:
    preset = preset_before_detection(candidate.preset, planned.preset)
    planned = planned.combined_as(preset_in_trash(candidate.preset, preset))
    if is_same_preset(planned.preset, candidate.preset):
        return []
    sets = {
        _CANDIDATE_PRESET: planned.preset.document(),
        "candidate.pipeline": list(planned.pipeline),
    }
    entry = TimelineEntry(at=at, type=EventType.PHOTO_EDITED)
    return [Change(photo_status=photo.status, sets=sets, entry=entry)]


def _with_outdated_results(photo: Photo, planned: PlannedPreset) -> Photo:
    """Drop the recipes from the first stage with new parameters on.

    The trash still shows these renditions, but a restore serves none that lacks its recipe.
    """
    stages = dict(photo.stages)
    is_outdated = False
    for name in planned.pipeline:
        is_outdated |= planned.preset.stages.get(name) != photo.preset.stages.get(name)
        if is_outdated and name in stages:
            stages[name] = replace(stages[name], recipe=None)
    return replace(photo, stages=stages)


def as_finished(photo: Photo) -> Photo:
    """Return *photo* as ``rerun`` requires it. Pass the resulting change to ``replacing_run``."""
    return replace(photo, status=PhotoStatus.DONE)


def replacing_run(photo: Photo, change: Change) -> Change:
    """Let *change* start its run even if *photo* has one in progress, which then has no outcome."""
    sets = {**change.sets, "background": False} if photo.background else change.sets
    return replace(change, sets=sets, replaces_run=True)


def _keeping_legacy_defaults(preset: Preset, own: Preset, stage: str) -> Preset:
    """Keep the photo's *own* parameters of a skipped *stage* if only defaults have changed.

    The operator has changed nothing, so there is no reason to refuse the run. The photo still
    counts as outdated.
    """
    before = own.stages.get(stage)
    if before == preset.stages.get(stage):
        return preset
    if before not in (stages.get(stage) for stages in with_legacy_defaults(preset.stages)):
        return preset
    return preset.changed(stages={**preset.stages, stage: before})


def _without_revealing_copies(photo: Photo, preset: Preset) -> Photo:
    """Discard the blurred copies if *preset* hides more, such as plates besides faces.

    The new copies have the same names, so *preset* cannot withhold the old ones while the photo
    waits for its run. Later stages may have made their renditions from the old copies.
    """
    hides_more = blur_lists(preset.stages) - blur_lists(photo.preset.stages)
    has_copies = DETECT in photo.stages and photo.stages[DETECT].renditions
    if not hides_more or not has_copies:
        return photo
    stages = dict(photo.stages)
    for name in photo.pipeline[photo.pipeline.index(DETECT) :]:
        slot = stages[name]
        keys = [key for each in slot.renditions for key in each.files]
        emptied = {"recipe": None, "renditions": (), "discarded": (*slot.discarded, *keys)}
        stages[name] = slot.model_copy(update=emptied)
    return replace(photo, stages=stages)


def _without_untraceable(photo: Photo, preset: Preset, pipeline: Sequence[str]) -> Photo:
    """Drop the renditions that may have been made from a picture that *preset* restricts.

    Old renditions are served until the new run replaces them. But if a stage from a package gets
    new parameters, *preset* no longer says which pictures that stage and later ones had read. Their
    renditions then stay only if the stage has the strictest restriction in *preset*.
    """
    strictest = max(map(preset.restriction, preset.withheld), default=0)
    stages = dict(photo.stages)
    sources_unknown = False
    package_stages = [name for name in pipeline if name not in PIPELINE and name in stages]
    for name in package_stages:
        sources_unknown |= preset.stages.get(name) != photo.preset.stages.get(name)
        stage_restriction = preset.restriction(picture="", stage=name)  # no particular picture
        if sources_unknown and stage_restriction < strictest:
            stages[name] = replace(stages[name], recipe=None, renditions=())
    return replace(photo, stages=stages)
