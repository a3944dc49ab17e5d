"""A backup of a busy site and the loss of the machine, as actions of the machine.

The database is dumped first. The folders of the storage follow one by one, with other steps in
between. The machine is lost when the last folder has been copied, so no takedown is lost. The
archive is on another machine, and stays.
"""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import NamedTuple

from hypothesis import strategies as st
from hypothesis.stateful import precondition, rule

from lifecycle import backup_model
from lifecycle.drawing import photos, presets, rarely, recovery_presets
from lifecycle.model import BACK_END, OPERATOR, Photo
from lifecycle.pictures import File
from support.tus import VERSION

FOLDERS = ("originals", "renditions", "takedowns")  # in the order in which they are copied
CHANGES = ("upload", "upload", "replace", "replace", "edit", "transfer")


class Delay(NamedTuple):
    """What precedes the copy of a folder: random steps, and then changes that few steps make."""

    steps: int
    changes: Sequence[str] = ()
    number: int = 0  # picks the photo or the owner
    preset: str = "public"


class BackupPlan(NamedTuple):
    """The course of a backup, and the options of the ``recover`` that follows it."""

    delays: Sequence[Delay]  # one for each folder
    archives: bool = False  # otherwise the role pauses, and only the backup can have a new file
    preset: str | None = None
    from_backup: bool = False


changes = st.lists(st.sampled_from(CHANGES), min_size=1, max_size=2)
delay = st.builds(Delay, st.sampled_from((1, 2, 4)), changes, photos, presets)
delays = st.tuples(delay, delay, delay)
backup_plans = st.builds(BackupPlan, delays, rarely, recovery_presets, st.booleans())


@dataclass
class BusyBackup:
    """A backup in progress."""

    plan: BackupPlan
    copied_at: int  # the step of the latest copy
    copied: int = 0  # how many folders it has


class BackupActions:
    """The part of ``PhotoLife`` that copies the storage during other actions, and loses it."""

    busy_backup: BusyBackup | None = None
    losses = 0

    @precondition(lambda self: self.library.living and not self.busy_backup)
    @rule(plan=backup_plans)
    def back_up_while_busy(self, plan: BackupPlan) -> None:
        """Begin a backup, which ``continue_backup`` ends with the loss of the machine."""
        self.back_up(delete=True)
        if not plan.archives and "archive" not in self.service.paused:
            self.service.pause("archive")
        self.busy_backup = BusyBackup(plan, copied_at=self.steps)

    def continue_backup(self) -> None:
        """Copy the next folder if its time has come."""
        backup = self.busy_backup
        if backup is None:
            return
        folder = FOLDERS[backup.copied]
        delay = backup.plan.delays[backup.copied]
        if self.steps <= backup.copied_at + delay.steps:
            return
        for change in delay.changes:
            self.change_meanwhile(change, delay)
        backup.copied += 1
        backup.copied_at = self.steps
        if backup.copied < len(FOLDERS):
            self.copy_folder(folder)
        else:
            self.lose_machine(preset=backup.plan.preset, from_backup=backup.plan.from_backup)

    def change_meanwhile(self, change: str, delay: Delay) -> None:
        if change == "upload" or not self.library.living:
            self.upload(owner=delay.number % 2, with_token=True, preset=delay.preset)
        elif change == "replace":
            self.replace(number=delay.number, caller="owner", kind="new")
        elif change == "edit":
            self.edit(number=delay.number, caller="owner", edit="left half")
        else:
            self.transfer(number=delay.number)

    def copy_folder(self, folder: str) -> None:
        self.service.back_up_folder(folder)
        if folder == "renditions":
            self.library.copied_owners = {photo.id: photo.owner for photo in self.library.photos}

    def lose_machine(self, *, preset: str | None = None, from_backup: bool = False) -> None:
        """Copy the last folder, lose the database and the storage, and restore the backup."""
        self.busy_backup = None
        self.end_runs()
        if self.receiver.down:  # the test's RabbitMQ would keep the webhooks of absent photos
            self.receiver_comes_back(after_all_retries=False)
        if self.library.may_lack_recorded_preset():  # ``recover`` would hold that photo
            return
        pending = set(self.check.stale())
        with self.service.stopped():
            self.copy_folder(FOLDERS[-1])
            self.service.lose_storage()
            self.service.restore()
            absent = self.forget_absent_photos()
            withdrawn = [each for each in self.library.photos if self.lose_files(each)]
            status, output = self.service.recover(preset, from_backup=from_backup)
            assert status == 0, output

        self.restore_model(output, preset, withdrawn)
        for photo in withdrawn:
            assert f"{photo.id}: made private" in output, f"{output!r} omits {photo}"
            backup_model.withdraw(photo)
            pending |= {url for url in self.cache.entries if photo.id in url}
        for photo in absent:
            self.check_absence(photo)
        self.check_recovery(output, pending & set(self.cache.entries))
        self.library.backup = None  # it has other files than the site now
        self.losses += 1

    def forget_absent_photos(self) -> list[Photo]:
        library = self.library
        absent = []
        for photo in list(library.photos):
            copied = self.check.files_in(self.service.storage, photo)
            if backup_model.is_absent(photo, library, copied):
                backup_model.forget(photo, library)
                absent.append(photo)
                self.erasing.discard(photo.word)
                # Nothing that is left names the photo, so only time removes it from the cache.
                self.cache.expire(photo.id)
        return absent

    def lose_files(self, photo: Photo) -> bool:
        kept: set[File] = self.check.files_in(self.service.storage, photo)
        kept |= self.check.files_in(self.service.archive, photo)
        return backup_model.lose_files(photo, kept)

    def check_absence(self, photo: Photo) -> None:
        """Check that nobody gets *photo*, and end the resumable upload that it came from."""
        response = self.service.request(OPERATOR, "GET", f"/status/{photo.id}")
        is_absent = response.status == 404 or response.json()["status"] == "deleted"
        assert is_absent, f"{photo.word} has no original, but is {response.body!r}"
        assert not self.check.pictures_for(BACK_END, photo), f"the absent {photo} is served"
        for upload in self.library.uploads:
            if upload.photo is photo:
                if upload.holder in self.service.keys:
                    self.service.request(upload.holder, "DELETE", upload.url, headers=VERSION)
                upload.photo, upload.ended = None, True
