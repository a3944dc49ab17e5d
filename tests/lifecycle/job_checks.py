"""Compare finished jobs with the outcomes that the model allows."""

from collections import Counter
from collections.abc import Sequence
from itertools import product
from typing import Any, NamedTuple
from urllib.parse import urlencode

from lifecycle.checks import Checks
from lifecycle.job_model import Job, Jobs, Outcome, outcomes
from lifecycle.model import BACK_END, MAX_PHOTOS, OPERATOR, Photo

RESULTS = ("done", "failed", "skipped", "kept")


class JobChecks:
    """The promises about jobs, as assertions about the running service."""

    def __init__(self, check: Checks, jobs: Jobs) -> None:
        self.check, self.jobs = check, jobs
        self.service, self.library = check.service, check.library

    def document(self, job_id: str) -> dict[str, Any]:
        return self.service.call(OPERATOR, "GET", f"/jobs/{job_id}")

    def wait_for(self, job_id: str) -> dict[str, Any]:
        def has_ended() -> dict[str, Any]:
            document = self.document(job_id)
            assert document["finished_at"], document
            return document

        return self.service.eventually(has_ended)

    def follow(self) -> list[Photo]:
        """Wait for the running jobs, apply them to the model, and return their photos."""
        running = self.jobs.running
        for job in running:
            self.wait_for(job.id)
        # A stopped job still counts the photos that it has begun, and its undo waits for that.
        documents = {job: self.document(job.id) for job in running}
        undone = self.jobs.paused_and_undone
        for job in undone:
            assert self.document(job.id)["state"] == "stopped", f"job {job.id} can still run"
        ended = running + undone
        self.jobs.unfinished = [job for job in self.jobs.unfinished if job not in ended]

        for job in running:
            if job.action == "reprocess":
                job.choices = {each: self.service.choice_for(each) for each in job.selected}
        photos = self.jobs.photos_of(*running)
        candidates = [self._matching_outcomes(photo, documents) for photo in photos]
        for job, document in documents.items():
            self._selection(job, document)
        chosen = self._choose(photos, candidates, documents)
        for photo, outcome, others in zip(photos, chosen, candidates, strict=True):
            self._adopt(photo, outcome.photo)
            # A job that an undo stops may have reached a photo without having counted it.
            if len({each.photo.owner_may_restore for each in others}) > 1 and photo.trashed:
                photo.allow(owner_may_restore={True, False})
        return photos

    def _matching_outcomes(self, photo: Photo, documents: dict[Job, Any]) -> list[Outcome]:
        """Return the outcomes that leave *photo* as the service has it, the likeliest first."""
        allowed = list(outcomes(photo, list(documents), self.jobs.paused))
        if not self._may_lack_room(photo):
            allowed = [each for each in allowed if not each.lacked_room]
        document = self.service.call(BACK_END, "GET", f"/status/{photo.id}")
        state = self._observed_state(document)
        matching = [each for each in allowed if each.photo.state == state]
        states = {each.photo.state for each in allowed}
        jobs = ", ".join(f"{job.id} ({job.action} {job.terms})" for job in documents)
        assert matching, f"{photo.word} is {state}, not {states}, after the jobs {jobs}; {photo}"

        # A photo that is restored and deleted, in either order, looks like an untouched one.
        undeletions = photo.undeletions + _count_restores(document, list(documents.values()))
        # A restore that a deletion has overtaken removes earlier claims, but a failed one does not.
        deletions = [job for job in documents if job.action == "delete"]
        alone = [job for job in deletions if self._is_in_trash(photo.id, deleted_by_job=job.id)]

        def unlikeliness(outcome: Outcome) -> tuple[bool, bool, int]:
            after = outcome.photo
            parties = after.deletions.parties if after.trashed else set()
            alone_after = [job for job in deletions if parties == {job.id}]
            return after.undeletions != undeletions, alone_after != alone, after.takedowns

        return sorted(matching, key=unlikeliness)

    def _may_lack_room(self, photo: Photo) -> bool:
        if photo.owner is None:
            return False
        others = [each for each in self.library.trash if each is not photo]
        restorable = sum(each.owner == photo.owner for each in others)
        return self.library.used_by(photo.owner) + restorable >= MAX_PHOTOS

    def _observed_state(self, document: dict[str, Any]) -> str:
        """Return what ``Photo.state`` is for the service."""
        if document["status"] != "deleted":
            return "private" if document["private"] else "public"
        if not self._is_in_trash(document["id"]):
            return "destroyed"
        return "private in the trash" if document["private"] else "in the trash"

    def _is_in_trash(self, photo_id: str, **terms: str) -> bool:
        url = f"/photos?restorable=true&{urlencode({'id': photo_id, **terms})}"
        return bool(self.service.call(BACK_END, "GET", url)["items"])

    def _selection(self, job: Job, document: dict[str, Any]) -> None:
        photos = self.jobs.photos_of(job)
        apart = sum(job.counts_apart(photo) for photo in photos)
        counted = document["total"], document["in_trash"]
        assert counted == (len(photos) - apart, apart), f"{document} does not select {job}"

    def _choose(
        self, photos: list[Photo], candidates: list[list[Outcome]], documents: dict[Job, Any]
    ) -> Sequence[Outcome]:
        """Return an outcome for each photo, such that the counts and the quotas are right."""
        reported: Counter[tuple[str, str]] = Counter()
        for document in documents.values():
            reported += _read_counts(document)
        distinct = [_with_distinct_counts(each) for each in candidates]
        deletions = [job for job in documents if job.action == "delete"]
        for chosen in product(*distinct):
            counts = sum((outcome.counts for outcome in chosen), Counter())
            if counts == reported and self._respects_quotas(photos, chosen, deletions):
                return chosen
        allowed = [[dict(outcome.counts) for outcome in each] for each in distinct]
        raise AssertionError(f"{list(documents.values())} do not count {allowed} for {photos}")

    def _respects_quotas(
        self, photos: list[Photo], chosen: Sequence[Outcome], deletions: list[Job]
    ) -> bool:
        """A restore fails only if the quota is full. It may choose which photos get the room.

        It reserves the room first, also for a photo that one of the running *deletions* then keeps.
        """
        for owner in {photo.owner for photo in photos if photo.owner}:
            pairs = zip(photos, chosen, strict=True)
            owned = [(photo, outcome) for photo, outcome in pairs if photo.owner == owner]
            lacked_room = any(outcome.lacked_room for _, outcome in owned)
            changes = [_change(photo, outcome.photo) for photo, outcome in owned]
            used = self.library.used_by(owner)
            most_used = used + sum(change.was_deleted and change.restored for change in changes)
            most_used += sum(_is_kept_by(deletions, outcome) for _, outcome in owned)
            if lacked_room and most_used < MAX_PHOTOS:
                return False
            added = sum(change.was_deleted - change.is_deleted for change in changes)
            has_grown = any(change.was_deleted and not change.is_deleted for change in changes)
            if has_grown and used + added > MAX_PHOTOS:
                return False
        return True

    def _adopt(self, photo: Photo, outcome: Photo) -> None:
        change = _change(photo, outcome)
        if change.restored or change.was_deleted != change.is_deleted:
            event = "photo.deleted" if change.is_deleted else "photo.restored"
            self.check.expect_event(photo, event)
        vars(photo).update(vars(outcome))

    def after_restore(self, *, may_stop_deletions: bool) -> None:
        """Follow the jobs of the backup that need no consent, and check that the others wait."""
        for job in self.jobs.paused:
            is_stopped = self.document(job.id)["state"] == "stopped"
            if is_stopped and may_stop_deletions and job.action == "delete":
                self.jobs.unfinished.remove(job)
        self.are_paused()
        self.follow()

    def pauses_are_printed(self, output: str) -> None:
        """Check that the *output* of ``recover`` names the jobs that it has paused."""
        for job in self.jobs.paused:
            if not self.jobs.saved[job]:
                assert f"job {job.id} ({job.action}): paused" in output, output

    def are_paused(self) -> None:
        for job in self.jobs.paused:
            document = self.document(job.id)
            assert document["state"] == "paused", f"nobody has resumed {document}"


class _Change(NamedTuple):
    was_deleted: bool
    is_deleted: bool
    restored: bool  # perhaps only for a moment


def _change(before: Photo, after: Photo) -> _Change:
    return _Change(before.deleted, after.deleted, after.undeletions > before.undeletions)


def _is_kept_by(jobs: list[Job], outcome: Outcome) -> bool:
    names = {name for _, name in outcome.counts}
    return any(f"kept by {job.id}" in names for job in jobs)


def _count_restores(photo: dict[str, Any], jobs: list[dict[str, Any]]) -> int:
    """Return how often the timeline of *photo* says that one of the *jobs* has restored it."""
    ids = {job["id"] for job in jobs}
    restores = [each for each in photo["timeline"] if each["type"] == "photo.restored"]
    return sum(each.get("job") in ids for each in restores)


def _read_counts(document: dict[str, Any]) -> Counter[tuple[str, str]]:
    counts = {name: document.get(name, 0) for name in RESULTS}
    for party, count in document.get("kept_by", {}).items():
        counts[f"kept by {party}"] = count
    return Counter({(document["id"], name): count for name, count in counts.items()})


def _with_distinct_counts(candidates: list[Outcome]) -> list[Outcome]:
    """Drop the outcomes that no response can distinguish from a likelier one."""
    distinct: dict[object, Outcome] = {}
    for outcome in candidates:
        distinct.setdefault((frozenset(outcome.counts.items()), outcome.lacked_room), outcome)
    return list(distinct.values())
