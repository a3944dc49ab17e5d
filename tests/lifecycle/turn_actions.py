"""What can happen to a photo while it waits for its owner's turn, or in an import.

The promise: a deferred photo is an ordinary photo that has no picture yet. It counts against the
quota, obeys every request, and finishes once ``reconcile`` runs, unless it is deleted by then.
An import that is repeated brings back no photo that was taken down.
"""

from collections.abc import Sequence
from hashlib import sha256

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from lifecycle.drawing import at_most_every, owners, photos, presets, rarely
from lifecycle.job_actions import has_no_job
from lifecycle.job_model import Job, end_first_run
from lifecycle.model import BACK_END, MAX_PHOTOS, MAX_QUEUED, OPERATOR, Photo

requests = st.sampled_from(("hide", "delete", "delete", "undelete", "transfer", "erase"))
places = st.sampled_from(("import", "import", "turn", "queue"))  # where a new photo waits


def is_taken_down(photo: Photo) -> bool:
    is_hidden = any(request.at > photo.uploaded_at for request in photo.hidings.standing)
    is_moved = photo.folder is not None  # no upload has a folder
    is_rejected = photo.verdict == "rejected"
    return photo.deleted or is_hidden or is_moved or is_rejected or photo.hides_parts


class TurnActions:
    """A part of ``PhotoLife``."""

    @rule(
        owner=owners,
        preset=presets,
        resumable=st.booleans(),
        requests=st.lists(requests, min_size=1, max_size=4),
    )
    @at_most_every(15)
    def upload_out_of_turn(
        self, owner: int, preset: str, resumable: bool, requests: Sequence[str]
    ) -> None:
        """Upload a photo behind an unfinished one, and send *requests* while it is deferred."""
        if photo := self.defer(owner, preset, resumable=resumable):
            self.send_before_turn(photo, requests)

    @rule(owner=owners, preset=presets, requests=st.lists(requests, min_size=1, max_size=4))
    @at_most_every(15)
    def import_photo(self, owner: int, preset: str, requests: Sequence[str]) -> None:
        """Upload a photo in the background, and send *requests* before it starts."""
        if photo := self.begin_import(owner, preset):
            self.send_before_turn(photo, requests)

    @precondition(lambda self: any(map(is_taken_down, self.library.photos)))
    @rule(number=photos, preset=presets, replaces=st.booleans())
    @at_most_every(6)
    def repeat_import(self, number: int, preset: str, replaces: bool) -> None:
        """Let ``submit`` import the file of a photo that was taken down, from another folder."""
        candidates = list(filter(is_taken_down, self.library.photos))
        photo = candidates[number % len(candidates)]
        status = self.service.call(OPERATOR, "GET", f"/status/{photo.id}")
        # An erasure leaves no hash, and neither does the deletion of a photo that a backup lacks.
        if photo.erased or status["sha256"] != sha256(photo.file.data).hexdigest():
            return
        fields = {"owner": status["owner"], "folder": "Copy", "preset": preset}
        exit_status, output = self.service.submit(
            status["filename"], photo.file.data, fields=fields, replaces=replaces
        )
        assert (exit_status, "left out" in output) == (0, True), f"{photo}: {output}"
        self.check.accounts()

    @has_no_job
    @rule(owner=owners, own=presets, preset=presets, place=places, paused=rarely, in_trash=rarely)
    @at_most_every(8)
    def correct_new_photo(
        self,
        owner: int,
        own: str,
        preset: str,
        place: str,
        paused: bool = False,
        in_trash: bool = False,
    ) -> None:
        """Create a job for a photo that waits for its first run, and let that run end first."""
        photo = self.keep_waiting(owner, own, place)
        if photo is None:
            return
        in_trash &= self.service.has_trash
        if in_trash:
            self.send_deletion(photo, BACK_END)
        job = self.create_job("reprocess", {"ids": [photo.id]}, preset=preset, paused=paused)
        if in_trash:
            self.send_undeletion(photo, BACK_END)
        self.finish_before_job(photo, job)
        self.resume("reconcile")
        if paused:
            self.change_job(job, "running")
        self.follow_jobs()

    def keep_waiting(self, owner: int, preset: str, place: str) -> Photo | None:
        """Return a new photo, the only unfinished one, or None. ``reconcile`` is then paused."""
        if place == "import":
            return self.begin_import(owner, preset)
        if place == "turn":
            photo = self.defer(owner, preset)
            self.resume("detect")
            return photo
        self.end_runs()
        if not self.make_room(self.owners[owner], 1):
            return None
        self.service.pause("reconcile")
        self.service.pause("detect")
        has_detection = self.library.presets[preset].gate
        self.upload(owner, with_token=True, preset=preset if has_detection else "screened")
        return self.library.photos[-1]

    def finish_before_job(self, photo: Photo, job: Job) -> None:
        with self.service.starving_jobs():
            self.service.resume("reconcile" if photo.deferred else "detect")
            self.check.wait_for_outcome(photo)
            photo.end_deferral()
            end_first_run(photo, job, self.service.choice_for(photo.id))
            self.check.photo(photo, thoroughly=True)

    def begin_import(self, owner: int, preset: str) -> Photo | None:
        """Return a new background upload, or None if unfinished uploads use up the quota."""
        self.end_runs()
        if not self.make_room(self.owners[owner], 1):
            return None
        self.service.pause("reconcile")
        self.upload(owner, with_token=False, preset=preset, background=True)
        return self.library.photos[-1]

    def send_before_turn(self, photo: Photo, requests: Sequence[str]) -> None:
        for request in requests:
            if request == "erase":
                self.erase_deferred(photo)
                return
            self.send_while_deferred(photo, request)
            self.check.public_list()
        self.give_turn(photo)

    def defer(self, owner: int, preset: str, *, resumable: bool = False) -> Photo | None:
        """Return a new deferred photo, or None if unfinished uploads use up the owner's quota."""
        self.end_runs()
        if not self.make_room(self.owners[owner], MAX_QUEUED + 1):
            return None
        self.service.set_turns(on=True)
        self.library.takes_turns = True
        self.service.pause("reconcile")
        self.service.pause("detect")
        for _ in range(MAX_QUEUED):
            self.upload(owner, with_token=True, preset="screened")
        if resumable:
            self.begin_upload(owner=owner, with_token=True, preset=preset, size=0)
            self.continue_upload(number=-1, finishes=True)
        else:
            self.upload(owner, with_token=True, preset=preset)
        # The other actions expect that only ``detect`` delays a photo.
        self.service.set_turns(on=False)
        self.library.takes_turns = False
        photo = self.library.photos[-1]
        assert photo.deferred
        return photo

    def make_room(self, owner: str, photos: int) -> bool:
        while self.library.used_by(owner) + photos > MAX_PHOTOS:
            owned = self.library.owned_by(owner)
            if not owned:
                return False
            self.send_deletion(owned[0], BACK_END)
        self.empty_expired(owner)
        while not self.library.trash_leaves_room(owner, photos):
            self.send_deletion(self.library.own_trash(owner)[0], BACK_END)
        return True

    def send_while_deferred(self, photo: Photo, request: str) -> None:
        match request:
            case "hide":
                self.send_hiding(photo, "owner")
            case "delete":
                self.send_deletion(photo, "owner")
            case "undelete":
                self.send_undeletion(photo, "owner")
            case "transfer":
                self.transfer_deferred(photo)

    def transfer_deferred(self, photo: Photo) -> None:
        owner = self.name_caller("stranger", photo)
        outcome = 200 if self.library.has_room(owner) else 403
        if self.send(OPERATOR, "PATCH", "/photos/{}", photo, outcome, owner=owner):
            photo.transfer(owner)
        self.check.photo(photo)
        self.check.accounts()

    def erase_deferred(self, photo: Photo) -> None:
        self.expect_deletions([photo])
        deleted = self.service.call(OPERATOR, "DELETE", f"/photos/{photo.id}?erase=true")
        photo.erase()
        photo.end_deferral()
        self.resume("archive", "reconcile")
        self.follow_erasure(deleted["job"], [photo])

    def give_turn(self, photo: Photo) -> None:
        """Resume ``reconcile``. A photo in the trash gets its turn when it is restored."""
        self.resume("detect")  # the owner's earlier photos finish
        if photo.trashed:
            self.resume("reconcile")
            self.check.photo(photo)
            photo.end_deferral()
            self.send_undeletion(photo, BACK_END)
            if photo.trashed:  # its owner has no room
                self.end_time_in_trash(photo)
        else:
            photo.end_deferral()
            self.resume("reconcile")
        self.check.photo(photo, thoroughly=True)
