"""What the manual promises about jobs. Like model.py, this imports nothing from the product.

- No job undoes a hiding or a deletion that came after its creation, or destroys what an earlier
  request restores.
- A job that was undone changes nothing, even if it was sent twice. No undo lifts a later ban.
- After a job that a later request to reprocess has overtaken, visitors get what both allow.
  A photo that this request has moved to a signed preset keeps that preset's name.
- A photo that has never been done shows visitors nothing that its running job is to take away.

Jobs run side by side. So ``outcomes`` lets them reach a photo in every order that is allowed, and
the machine continues with the outcome that the service has chosen.
"""

from collections import Counter
from collections.abc import Iterator, Sequence
from copy import deepcopy
from dataclasses import dataclass, field, replace
from itertools import combinations, permutations
from typing import Any, NamedTuple

from lifecycle.history import KEY, History, Request, now
from lifecycle.model import Library, Photo
from lifecycle.presets import Choice, Gets, Preset

OPPOSITES = {"hide": "unhide", "unhide": "hide", "delete": "restore", "restore": "delete"}
UNDO_TERMS = {"hide": "hidden_by_job", "delete": "deleted_by_job"}
TRASH_ACTIONS = ("restore", "empty_trash")
NEED_CONSENT = ("unhide", "restore", "empty_trash", "delete", "reprocess")
"""These actions can publish or destroy, so the jobs of a backup wait for the operator."""

IN_ORDER = {("hide", "unhide"), ("delete", "restore"), ("restore", "empty_trash")}
"""If two running jobs were created in one of these orders, they act in that order."""


def needs_confirmation(action: str, terms: dict[str, Any], preset: str) -> bool:
    """Return whether the service accepts this job only if it is paused."""
    if action in ("unhide", "restore"):
        return terms.keys().isdisjoint({"ids", *UNDO_TERMS.values()})
    if action == "reprocess":
        return bool(preset) and terms.keys().isdisjoint({"ids", "preset"})
    return not terms


class Selected(NamedTuple):
    """The state of a photo when a job selected it."""

    in_trash: bool
    undeletions: int


@dataclass(kw_only=True, eq=False)
class Job:
    id: str
    action: str
    terms: dict[str, Any]
    selected: dict[str, Selected]  # by photo id
    has_trash: bool  # when it was created
    presets: dict[str, Preset]  # as the file had them then
    preset: str = ""  # the target of a reprocessing; by default, the photo's own
    choices: dict[str, Choice] = field(default_factory=dict)  # by photo id, once it has ended
    undoes: Job | None = None
    undone_times: frozenset[int] = frozenset()  # of the undone job and its repetitions
    unfinished_before: tuple[Job, ...] = ()  # when it was created
    banned: set[str] = field(default_factory=set)  # the library's set, which changes
    paused: bool = False
    at: int = field(default_factory=now)
    series: int = 0  # the time of the first job with this action and these terms

    @property
    def request(self) -> Request:
        return Request(self.id, self.at, series=self.series)

    def counts_apart(self, photo: Photo) -> bool:
        """Return whether the job counts *photo* only in ``in_trash``."""
        if self.action in TRASH_ACTIONS:
            return False
        return self.selected[photo.id].in_trash

    def history_of(self, photo: Photo) -> History:
        return photo.hidings if self.action in ("hide", "unhide") else photo.deletions

    def is_in_force_for(self, photo: Photo) -> bool:
        return any(request.at == self.at for request in self.history_of(photo).standing)

    def revoke(self, history: History) -> History:
        if self.undoes:
            return history.without(self.undone_times)
        return history.revoked(self.id, self.at)


@dataclass
class Jobs:
    """All jobs, and which of them the latest backup has as unfinished."""

    library: Library
    created: list[Job] = field(default_factory=list)
    lost: set[Job] = field(default_factory=set)  # a restored backup lacks them
    unfinished: list[Job] = field(default_factory=list)
    bans: list[tuple[str, int]] = field(default_factory=list)  # the owner, and the time
    saved_at: int = 0
    saved: dict[Job, bool] = field(default_factory=dict)  # whether each was paused

    @property
    def running(self) -> list[Job]:
        return [job for job in self.unfinished if not job.paused]

    @property
    def paused(self) -> list[Job]:
        return [job for job in self.unfinished if job.paused]

    @property
    def paused_and_undone(self) -> list[Job]:
        """The paused jobs that a running undo must stop, so that nobody can resume them."""
        undos = [job for job in self.running if job.undoes not in self.lost]
        return [job for job in self.paused if any(job.at in undo.undone_times for undo in undos)]

    @property
    def undoable(self) -> list[Job]:
        """The jobs that hide or delete a photo, or that will."""
        photos = self.library.restorable
        histories = [each for photo in photos for each in (photo.hidings, photo.deletions)]
        requests = [request for history in histories for request in history.standing]
        times = {job.at for job in self.unfinished} | {request.at for request in requests}
        times -= {request.at for request in requests if request.may_be_lost}
        return [job for job in self.created if job.action in UNDO_TERMS and job.at in times]

    def removed_by(self, job: Job) -> list[Photo]:
        """Return the photos that *job* keeps hidden, or in the trash."""
        return [photo for photo in self.library.restorable if job.is_in_force_for(photo)]

    def photos_of(self, *jobs: Job) -> list[Photo]:
        ids = {photo_id for job in jobs for photo_id in job.selected}
        return [photo for photo in self.library.photos if photo.id in ids]

    def sendings_of(self, job: Job) -> frozenset[int]:
        """Return the times of *job* and of its repetitions so far."""
        series = [each for each in self.created if each.series == job.series]
        return frozenset(each.at for each in series if each.at >= job.at)

    def add(self, job: Job) -> None:
        """Add a new job. It repeats an earlier one only if the database still has that one."""
        known = [each for each in self.created if each not in self.lost]
        alike = [each for each in known if (each.action, each.terms) == (job.action, job.terms)]
        erased = {photo.id for photo in self.library.photos if photo.erased}
        alike = [each for each in alike if erased.isdisjoint(each.selected)]
        for owner, banned_at in self.bans:
            if owner == job.terms.get("owner"):
                alike = [each for each in alike if each.at > banned_at]
        job.series = alike[0].series if alike else job.at
        job.unfinished_before = tuple(self.unfinished)
        self.created.append(job)
        self.unfinished.append(job)

    def back_up(self) -> None:
        self.saved_at = now()
        self.saved = {job: job.paused for job in self.unfinished}

    def restore(self) -> None:
        """Return to the jobs of the backup. None of them publishes or destroys without consent."""
        self.lost |= {job for job in self.created if job.at > self.saved_at}
        self.bans = [(owner, at) for owner, at in self.bans if at < self.saved_at]
        self.unfinished = list(self.saved)
        for job, was_paused in self.saved.items():
            job.paused = was_paused or job.action in NEED_CONSENT


class Outcome(NamedTuple):
    """A photo after some jobs, and what it adds to their counts."""

    photo: Photo
    counts: Counter[tuple[str, str]]  # by the job's id and the name of the count
    lacked_room: bool = False  # a restore has failed, which only a full quota allows


class Step(NamedTuple):
    """What one job does with one photo."""

    photo: Photo
    counts: Sequence[str]
    lacked_room: bool = False


def outcomes(photo: Photo, running: list[Job], paused: list[Job]) -> Iterator[Outcome]:
    """Yield all that the *running* jobs may make of *photo*, which stays unchanged."""
    selecting = [job for job in running if photo.id in job.selected]
    undone = {job.undoes for job in running}
    for order in filter(_is_allowed, permutations(selecting)):
        reached = [Outcome(photo, Counter())]
        for job in order:
            further = [each for outcome in reached for each in _continued(outcome, job, paused)]
            # An undo stops its job, which may not have reached the photo by then.
            reached = reached + further if job in undone else further
        yield from reached


def _is_allowed(order: Sequence[Job]) -> bool:
    for index, job in enumerate(order):
        for follower in order[index + 1 :]:
            if follower.at < job.at and (follower.action, job.action) in IN_ORDER:
                return False
    return True


def _continued(outcome: Outcome, job: Job, paused: list[Job]) -> Iterator[Outcome]:
    for step in _steps(job, outcome.photo, paused):
        names = () if job.counts_apart(step.photo) else step.counts
        counts = outcome.counts + Counter((job.id, name) for name in names)
        yield Outcome(step.photo, counts, outcome.lacked_room or step.lacked_room)


def _steps(job: Job, photo: Photo, paused: list[Job]) -> Iterator[Step]:
    if job.action == "delete":
        yield _delete(job, deepcopy(photo))
    elif job.action == "restore":
        yield from _restore(job, photo)
    elif job.action == "empty_trash":
        yield from _empty(job, photo, paused)
    elif photo.deleted and not photo.trashed:
        yield Step(photo, ["skipped"])
    elif job.action == "hide":
        yield _hide(job, deepcopy(photo))
    elif job.action == "unhide" and photo.owner in job.banned and not job.undoes:
        yield Step(photo, _kept({"ban"}) if photo.private else ["done"])
    elif job.action == "unhide":
        for history in photo.hidings.variants():
            yield _unhide(job, deepcopy(photo), history)
    else:
        yield from _reprocess(job, photo)


def _kept(parties: set[str]) -> list[str]:
    return ["skipped", "kept", *(f"kept by {party}" for party in parties)]


def _hide(job: Job, photo: Photo) -> Step:
    photo.change_hidings(photo.hidings.plus(job.request))
    return Step(photo, ["done"])


def _unhide(job: Job, photo: Photo, history: History) -> Step:
    photo.change_hidings(job.revoke(history))
    return Step(photo, _kept(photo.hidings.parties) if photo.private else ["done"])


def _delete(job: Job, photo: Photo) -> Step:
    photo.delete(job.request, trash=job.has_trash)
    return Step(photo, ["done"])


def _restore(job: Job, photo: Photo) -> Iterator[Step]:
    if not photo.deleted:
        yield Step(photo, ["done"])
        return
    if photo.erased:  # once the erasure is carried out, nothing says who else has deleted it
        yield Step(photo, _kept({KEY}))
    for history in photo.deletions.variants():
        remaining = job.revoke(history)
        if not remaining.standing:
            yield Step(photo, ["failed"], lacked_room=photo.trashed)
        if remaining.standing or photo.trashed:
            changed = deepcopy(photo)
            changed.change_deletions(remaining)
            yield Step(changed, _kept(remaining.parties) if changed.deleted else ["done"])


def _empty(job: Job, photo: Photo, paused: list[Job]) -> Iterator[Step]:
    if not photo.deleted or photo.undeletions > job.selected[photo.id].undeletions:
        yield Step(photo, ["skipped"])
        return
    earlier = [each for each in job.unfinished_before if each.action == "restore"]
    restores = [each for each in earlier if photo.trashed and photo.id in each.selected]
    waiting = {each.id for each in restores if each in paused}
    may_have_failed = [each.id for each in restores if each not in paused]
    for count in range(len(may_have_failed) + 1):
        for failed in combinations(may_have_failed, count):
            if parties := waiting.union(failed):
                yield Step(photo, _kept(parties))
    if not waiting:
        emptied = deepcopy(photo)
        emptied.trashed = False
        yield Step(emptied, ["skipped" if photo.preserved else "done"])


def _reprocess(job: Job, photo: Photo) -> Iterator[Step]:
    preset = job.presets[job.preset or photo.preset]
    choice = job.choices[photo.id]
    is_overtaken = photo.preset_chosen_at > job.at
    has_yielded = photo.preset_offered_at > job.at and not preset.is_chosen(choice)
    may_skip = is_overtaken or photo.preset_offered_at > job.at
    if may_skip and photo.rules.is_chosen(choice) and photo.rules.gets in preset.gets:
        yield Step(photo, ["skipped"])
    if is_overtaken or has_yielded:
        is_signed = photo.rules.signed and job.presets[photo.preset].signed
        name = photo.preset if is_signed and not preset.signed else preset.name
        preset = replace(preset.keeping(photo.rules, ~Gets.NOTHING, choice), name=name)
    changed = deepcopy(photo)
    if photo.trashed:
        changed.reprocess_in_trash(preset, choice, is_named=bool(job.preset))
        yield Step(changed, ["skipped"])
    else:
        changed.reprocess(preset, is_named=bool(job.preset))
        yield Step(changed, ["done"])


def end_first_run(photo: Photo, job: Job, choice: Choice) -> None:
    """Let *photo* end its first run before *job* has reached it."""
    preset = job.presets[job.preset or photo.preset]
    takes_away = photo.rules.gets not in preset.gets
    # Other checks may count as stricter, even if they hold none of the machine's photos.
    has_other_checks = preset.gate and not photo.rules.is_chosen(choice)
    if job.paused or not (takes_away or has_other_checks):
        return
    photo.allowed.pop("verdict", None)  # that of the run which never ends
    photo.replace_run(preset, choice, is_undetected=photo.rules.gate)
    photo.preset_chosen_at = job.at
