"""The operator's jobs, as actions of the machine.

A job waits while it is paused, or while ``reconcile`` is. Other requests and jobs can then come
between its creation and its work.
"""

from typing import Any

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from lifecycle.drawing import (
    at_most_every,
    editions,
    owners,
    photos,
    presets,
    presets_or_own,
    rarely,
)
from lifecycle.job_model import (
    OPPOSITES,
    TRASH_ACTIONS,
    UNDO_TERMS,
    Job,
    Selected,
    needs_confirmation,
)
from lifecycle.model import BACK_END, OPERATOR, Photo
from lifecycle.presets import EDITED, EDITIONS

MAX_UNFINISHED = 4  # the model tries every order of the jobs

job_numbers = st.sampled_from(range(4))  # 0 is the latest job
job_actions = st.sampled_from(("hide", "unhide", "delete", "restore", "empty_trash"))
INTERFERENCES = ("owner", BACK_END, "opposite", "repeat", "undo", "undo latest", "empty", "back up")
interferences = st.lists(st.sampled_from(INTERFERENCES), min_size=1, max_size=3)

may_add_job = precondition(lambda self: self.has_room_for_job)
has_no_job = precondition(lambda self: not self.jobs.unfinished)


class JobActions:
    """The part of ``PhotoLife`` that creates and follows jobs."""

    @property
    def reprocessing(self) -> Job | None:
        """The unfinished job that needs workers. The model has it only as the single job."""
        return next((job for job in self.jobs.unfinished if job.action == "reprocess"), None)

    @property
    def has_room_for_job(self) -> bool:
        return not self.reprocessing and len(self.jobs.unfinished) < MAX_UNFINISHED

    # Single jobs

    @has_no_job
    @precondition(lambda self: self.library.living)
    @rule(number=photos, preset=presets)
    @at_most_every(4)
    def reprocess_by_job(self, number: int, preset: str) -> None:
        """Start a job. If the photo is in a run, ``reconcile`` pauses while it waits for that."""
        photo = self.pick(number % 5, may_run=True)
        # A job starts no photo while others are queued. For first runs, see ``correct_new_photo``.
        running = [each for each in self.library.photos if each.running]
        if running != [photo] or self.has_stale_message or not photo.was_done:
            self.resume("detect")
        job = self.create_job("reprocess", {"ids": [photo.id]}, preset=preset)
        if photo.running and "reconcile" not in self.service.paused:

            def has_begun() -> None:
                # A repeated message may wait for ``detect``, and then the job must wait too.
                stages = self.service.call(OPERATOR, "GET", "/queues")["stages"]
                is_queued = any(each["ready"] for each in stages if each["stage"] == "detect")
                assert is_queued or self.service.job_has_begun(job.id), stages

            self.service.eventually(has_begun)
            self.service.pause("reconcile")
        self.follow_jobs()

    @has_no_job
    @precondition(lambda self: self.library.restorable)
    @rule(owner=owners | st.none(), preset=presets_or_own)
    @at_most_every(8)
    def reprocess_owner(self, owner: int | None, preset: str) -> None:
        """Reprocess the photos of an owner, or else all photos."""
        self.resume("detect")
        self.end_interrupted_runs(self.library.trash)
        terms = {} if owner is None else {"owner": self.owners[owner]}
        self.start_job("reprocess", terms, preset=preset)

    @may_add_job
    @precondition(lambda self: self.library.living)
    @rule(number=photos)
    @at_most_every(10)
    def delete_by_job(self, number: int) -> None:
        photo = self.pick(number % 5, may_run=True)
        self.start_job("delete", {"ids": [photo.id]})

    @may_add_job
    @precondition(lambda self: self.library.trash)
    @rule(number=photos)
    @at_most_every(5)
    def undelete_by_job(self, number: int) -> None:
        self.start_job("restore", {"ids": [self.pick_trashed(number).id]})

    @may_add_job
    @precondition(lambda self: self.library.living)
    @rule(number=photos, action=st.sampled_from(("hide", "unhide")))
    @at_most_every(6)
    def switch_by_job(self, number: int, action: str) -> None:
        hides = action == "hide"
        photo = self.pick(number % 5, may_run=True) if hides else self.pick_private(number)
        self.start_job(action, {"ids": [photo.id]})

    @may_add_job
    @precondition(lambda self: self.library.restorable)
    @rule(owner=owners, action=st.sampled_from(("delete", "delete", "hide", "unhide")))
    @at_most_every(8)
    def restrict_owner(self, owner: int, action: str) -> None:
        self.start_job(action, {"owner": self.owners[owner]})

    @may_add_job
    @precondition(lambda self: self.library.trash)
    @rule(owner=owners, action=st.sampled_from(("restore", "restore", "empty_trash")))
    @at_most_every(8)
    def clear_trash(self, owner: int, action: str) -> None:
        self.start_job(action, {"owner": self.owners[owner]})

    # Jobs that refer to other jobs

    @may_add_job
    @precondition(lambda self: self.jobs.undoable)
    @rule(number=job_numbers)
    @at_most_every(5)
    def repeat_job(self, number: int) -> None:
        self.send_again(self.pick_undoable(number))

    @may_add_job
    @precondition(lambda self: self.jobs.undoable)
    @rule(number=job_numbers)
    @at_most_every(3)
    def undo_job(self, number: int) -> None:
        self.send_undo(self.pick_undoable(number))

    @may_add_job
    @precondition(lambda self: self.jobs.undoable)
    @rule(number=job_numbers)
    @at_most_every(10)
    def ban_after_job(self, number: int) -> None:
        """Ban the owner of a job with the same terms, and let the owner upload again."""
        job = self.pick_undoable(number)
        owner = job.terms.get("owner")
        if owner not in self.owners:
            return
        self.ban(owner)
        self.send_again(job)
        self.lift_ban(owner)

    @precondition(lambda self: self.jobs.paused)
    @rule(number=job_numbers, resumes=st.booleans())
    def decide_on_job(self, number: int, resumes: bool) -> None:
        """Resume a paused job, or stop it."""
        paused = self.jobs.paused[::-1]
        self.change_job(paused[number % len(paused)], "running" if resumes else "stopped")

    def change_job(self, job: Job, state: str) -> None:
        self.service.call(OPERATOR, "POST", f"/jobs/{job.id}", json={"state": state})
        job.paused = state == "paused"
        if state == "stopped":
            self.jobs.unfinished.remove(job)
        self.follow_jobs()

    def pick_undoable(self, number: int) -> Job:
        candidates = self.jobs.undoable[::-1]
        return candidates[number % len(candidates)]

    def send_again(self, job: Job) -> None:
        if job.undoes:
            self.send_undo(job.undoes)
        elif job.terms.get("owner") not in self.library.erased_owners:
            self.start_job(job.action, job.terms)

    def send_undo(self, job: Job) -> None:
        self.start_job(OPPOSITES[job.action], {UNDO_TERMS[job.action]: job.id}, undoes=job)

    # Jobs that overlap

    @has_no_job
    @precondition(lambda self: self.library.living)
    @rule(number=photos, older=presets, later=editions | presets, in_trash=rarely)
    @at_most_every(5)
    def overtake_job(self, number: int, older: str, later: str, in_trash: bool = False) -> None:
        """Reprocess a photo before an older job reaches it, if possible with the edited file."""
        self.end_runs()
        photo = self.pick(number % 5)
        job = self.create_job("reprocess", {"ids": [photo.id]}, preset=older, paused=True)
        if older == EDITED and later in EDITIONS and self.may_edit_presets:
            self.edit_presets_file(later)
            later = EDITED
        self.send_reprocessing(photo, "" if later == photo.preset else later)
        if in_trash:
            self.send_deletion(photo, BACK_END)
        self.change_job(job, "running")
        if in_trash:
            self.send_undeletion(photo, BACK_END)

    @precondition(lambda self: self.library.living and not self.jobs.running)
    @may_add_job
    @rule(number=photos, action=job_actions, meanwhile=interferences, paused=rarely)
    def interfere_with_job(
        self, number: int, action: str, meanwhile: list[str], paused: bool = False
    ) -> None:
        """Let other requests come between the creation of a job and its work.

        If a backup is among them, restore it afterwards.
        """
        photo = self.pick(number % 5, may_run=True)
        self.resume("reconcile")
        terms = {"owner": photo.owner} if photo.owner in self.owners else {"ids": [photo.id]}
        if action == "unhide":
            self.start_job("hide", terms)
        elif action in TRASH_ACTIONS:
            self.start_job("delete", terms)
        self.service.pause("reconcile")
        job = self.create_job(action, terms, paused=paused)
        for interference in meanwhile:
            self.interfere(job, photo, interference)
        self.resume("reconcile")
        if "back up" in meanwhile:
            self.restore()

    def interfere(self, job: Job, photo: Photo, interference: str) -> None:
        if interference == "back up":
            self.back_up(delete=True)
        elif interference in ("owner", BACK_END):
            self.contradict(job, photo, caller=interference)
        elif not self.has_room_for_job:
            return
        elif interference == "repeat":
            self.send_again(job)
        elif interference == "empty":
            self.start_job("empty_trash", job.terms)
        elif interference == "opposite":
            self.start_job(OPPOSITES.get(job.action, "restore"), job.terms)
        elif self.jobs.undoable:
            is_undoable = interference == "undo" and job in self.jobs.undoable
            self.send_undo(job if is_undoable else self.pick_undoable(0))

    def contradict(self, job: Job, photo: Photo, caller: str) -> None:
        """Hide or delete *photo* anew, which *job* and its undo must respect."""
        if job.action in ("hide", "unhide"):
            self.send_hiding(photo, caller)
            return
        if photo.trashed and caller == BACK_END:
            self.send_undeletion(photo, caller)
        self.send_deletion(photo, caller)

    # Creating and following jobs

    def start_job(self, action: str, terms: dict[str, Any], **options: Any) -> Job:
        job = self.create_job(action, terms, **options)
        self.follow_jobs()
        return job

    def create_job(
        self,
        action: str,
        terms: dict[str, Any],
        *,
        preset: str = "",
        undoes: Job | None = None,
        paused: bool = False,
    ) -> Job:
        matches = self.photos_to_undo(undoes) if undoes else self.matching_photos(action, terms)
        wanted = {"action": action, "photos": terms, "state": "paused" if paused else "running"}
        if preset:
            wanted["to"] = preset
        if not paused and needs_confirmation(action, terms, preset):
            created = self.confirm_job(wanted)
        else:
            created = self.service.call(OPERATOR, "POST", "/jobs", json=wanted)
        job = Job(
            id=created["id"],
            action=action,
            terms=terms,
            selected={photo.id: Selected(photo.trashed, photo.undeletions) for photo in matches},
            has_trash=self.service.has_trash,
            presets=dict(self.library.presets),
            preset=preset,
            undoes=undoes,
            undone_times=self.jobs.sendings_of(undoes) if undoes else frozenset(),
            banned=self.library.banned,
            paused=paused,
        )
        if undoes in self.jobs.unfinished:  # the undo counts all photos of that job in its total
            job.selected = {
                id_: each._replace(in_trash=False) for id_, each in job.selected.items()
            }
        self.jobs.add(job)
        if created["finished_at"] and not matches:
            self.jobs.unfinished.remove(job)
        return job

    def confirm_job(self, wanted: dict[str, Any]) -> dict[str, Any]:
        """Start a job that the service refuses at first, and return it as it was created."""
        response = self.service.request(OPERATOR, "POST", "/jobs", json=wanted)
        assert response.status == 400, f"{wanted} needs no confirmation: {response}"
        created = self.service.call(OPERATOR, "POST", "/jobs", json=wanted | {"state": "paused"})
        if not created["finished_at"]:
            self.service.call(OPERATOR, "POST", f"/jobs/{created['id']}", json={"state": "running"})
        return created

    def matching_photos(self, action: str, terms: dict[str, Any]) -> list[Photo]:
        candidates = self.library.trash if action in TRASH_ACTIONS else self.library.restorable
        if action == "restore":  # it waits for the running deletions
            deletions = [job for job in self.jobs.running if job.action == "delete"]
            candidates += [each for each in self.jobs.photos_of(*deletions) if not each.deleted]
        if not terms:
            return candidates
        if "ids" in terms:
            return [photo for photo in candidates if photo.id in terms["ids"]]
        return [photo for photo in candidates if photo.owner == terms["owner"]]

    def photos_to_undo(self, job: Job) -> list[Photo]:
        if job in self.jobs.unfinished:
            return self.jobs.photos_of(job)
        return self.jobs.removed_by(job)

    def follow_jobs(self) -> None:
        """Unless ``reconcile`` is paused, wait for the running jobs, and check their photos."""
        running = self.jobs.running
        if not running or "reconcile" in self.service.paused:
            return
        for photo in self.check_jobs.follow():
            self.check.photo(photo)
        self.check_jobs.are_paused()
        self.check.accounts()
        if any(job.action == "empty_trash" for job in running):
            self.service.eventually(self.check.stored_data)
