"""The actors of a photo's life, and their actions.

An action sends its request, changes the model, and names the photo to check. Arguments are plain
values, so that the steps that Hypothesis prints can be pasted into a test.
"""

import sys
from collections.abc import Callable, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from itertools import count
from typing import Any
from urllib.parse import urlsplit

import aiohttp
from hypothesis import assume
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, initialize, invariant, precondition, rule

from lifecycle.backup_actions import BackupActions, BackupPlan, backup_plans
from lifecycle.checks import COMPLAINT, REASON, STATEMENT, Checks
from lifecycle.drawing import (
    at_most_every,
    editions,
    owners,
    photos,
    presets,
    presets_or_own,
    rarely,
    recovery_presets,
)
from lifecycle.history import now
from lifecycle.job_actions import JobActions
from lifecycle.job_checks import JobChecks
from lifecycle.job_model import Job, Jobs
from lifecycle.mistake_actions import MistakeActions
from lifecycle.model import (
    BACK_END,
    CLEAN,
    COPIED,
    CREATORS,
    EDITS,
    FIXED_CREATOR,
    LICENCES,
    LOOKALIKE,
    MAX_BYTES,
    MAX_PHOTOS,
    MIRRORED_HASH,
    MODERATOR,
    OPERATOR,
    ROTATED,
    SIZE,
    SPAM,
    VISITOR,
    Library,
    Photo,
    Report,
    Upload,
)
from lifecycle.outside import Response
from lifecycle.pictures import File
from lifecycle.presets import EDITED, EDITIONS, LISTED_WORD, STRICTEST, Gets, presets_of_file
from lifecycle.service import ATTEMPTS, Service
from lifecycle.share_actions import ShareActions
from lifecycle.share_model import Share
from lifecycle.turn_actions import TurnActions
from photo_pipeline.backup.recovery.skipping import Period
from support.tus import BYTES, VERSION, metadata

callers = st.sampled_from(("owner", "owner", BACK_END, "stranger"))
creators = st.sampled_from(CREATORS)
licences = st.sampled_from((*LICENCES, None))
good_files = st.sampled_from(("new", "new", "new", "same", "spam", "lookalike", "copied"))
bad_files = st.sampled_from(("truncated", "truncated", "text", "padded"))
sizes = st.sampled_from((0, 100))
gates = st.sampled_from(("screened", "moderated"))
presets_during_run = st.sampled_from(
    ("signed", "watermarked", "proofs", "gated", "gated", "bare", STRICTEST)
)
skipped_deletions = st.sampled_from((None, "period", "job", "job"))
report_kinds = st.sampled_from(("report", "report", "appeal"))
FAR_FUTURE = "2099-01-01T00:00:00Z"
ROLES = ("detect", "archive", "reconcile")  # those that can be paused

has_photos = precondition(lambda self: self.library.living)
has_uploads = precondition(lambda self: self.library.unfinished)
has_trash = precondition(lambda self: self.library.trash)

_serial = count()


def new_word(kind: str) -> str:
    """Return a word that occurs nowhere yet, not even in the late events of an earlier example."""
    return f"{kind}{next(_serial)}x"


def file_name(word: str) -> str:
    return f"size-chart-{word}.png"  # resembles the folders of on-demand sizes


class PhotoLife(
    BackupActions, JobActions, MistakeActions, ShareActions, TurnActions, RuleBasedStateMachine
):
    """A library with two owners, from its first upload on."""

    def __init__(self, service: Service) -> None:
        super().__init__()
        service.reset()
        self.service, self.library = service, Library()
        self.cache, self.receiver = service.cache, service.receiver
        self.owners = [new_word("ada"), new_word("bob")]
        self.check = Checks(service, self.library, self.owners)
        self.jobs = Jobs(self.library)
        self.check_jobs = JobChecks(self.check, self.jobs)
        self.shares: list[Share] = []
        self.erasing: set[str] = set()  # the words of unfinished erasures
        self.recovery_output = ""  # of the latest ``recover``
        self.token_requests: dict[str, dict[str, object]] = {}  # by owner
        self.fixed: set[str] = set()  # the owners whose tokens fix the creator
        self.confined: set[str] = set()  # the owners whose tokens fix ``private``
        self.has_stale_message = False  # of a replaced run; it waits for ``detect``
        self.recovery_preset: str | None = None  # of an earlier restore of the latest backup
        self.steps, self.finished = 0, False
        self.next_steps: dict[object, int] = {}  # see ``at_most_every``
        for owner in self.owners:
            self.sign_in(owner)
        self.block_spam()
        self.edit_presets_file(EDITIONS[0])

    def pick(self, number: int, *, may_run: bool = False) -> Photo:
        """Return a photo that is not deleted; for the highest number, any recent one.

        Unless the action is for a photo that *may_run*, let the photo's run end first.
        """
        candidates = self.library.living if number < 5 else self.library.photos[-3:]
        candidates = candidates or self.library.photos
        photo = candidates[number % len(candidates)]
        if photo.running and not photo.deleted and not may_run:
            self.resume("detect")
        return photo

    def pick_trashed(self, number: int) -> Photo:
        return self.library.trash[number % len(self.library.trash)]

    def pick_restorable(self, number: int, in_trash: bool) -> Photo:
        """Return a photo without a run for an action that also reaches the trash."""
        finished = [photo for photo in self.library.trash if not photo.running]
        if in_trash and finished:
            return finished[number % len(finished)]
        photo = self.pick(number)
        self.end_interrupted_runs([photo])
        return photo

    def name_caller(self, caller: str, photo: Photo) -> str:
        if caller == "stranger":
            return next(owner for owner in self.owners if owner != photo.owner)
        if caller == "owner":
            return photo.owner if photo.owner in self.owners else BACK_END
        return caller

    def send(
        self,
        caller: str,
        method: str,
        url: str,
        photo: Photo,
        *outcomes: int,
        revision: int | str = 0,
        reaches_trash: bool = False,
        form: aiohttp.FormData | None = None,
        **body: Any,
    ) -> bool:
        """Send a request about *photo*; return whether it has succeeded.

        *outcomes* are the statuses that its owner may get, by default only those of a success.
        """
        headers = {"If-Match": f'"{revision}"'} if revision else {}
        url = url.format(photo.id)
        content = {"data": form} if form else {"json": body or None}
        response = self.service.request(caller, method, url, headers=headers, **content)
        if caller in self.owners and caller != photo.owner:
            expected = {404}
        elif photo.erased and caller in self.owners:
            expected = {202, 404, 410}  # it has no owner once the erasure has finished
        elif photo.deleted and not (photo.trashed and reaches_trash):
            expected = {202} if method == "DELETE" else {410}
        else:
            expected = set(outcomes) or {200, 202}
        assert response.status in expected, f"{caller}: {method} {url}: {response}; {photo}"
        return response.status < 300

    @initialize(first=presets, second=presets, plan=st.none() | backup_plans)
    def begin(self, first: str, second: str, plan: BackupPlan | None = None) -> None:
        assume(first != second)  # also skips the first example of Hypothesis, which only repeats
        self.upload(owner=0, with_token=True, preset=first)
        self.upload(owner=1, with_token=True, preset=second)
        if plan:  # few lives would otherwise be long enough for a whole backup
            self.back_up_while_busy(plan)

    @invariant()
    def after_each_step(self) -> None:
        self.steps += 1
        self.continue_backup()
        self.check.originals_exist()
        self.check.public_list()
        self.check_shares()
        self.check.webhooks()
        self.check.log()

    # The back end and the owners

    def sign_in(self, owner: str, **fixed: object) -> None:
        quota = {"max_photos": MAX_PHOTOS, "max_bytes": MAX_BYTES}
        self.service.call(OPERATOR, "PUT", f"/owners/{owner}", json=quota)
        wanted = {"owner": owner, "scopes": ["upload", "read", "edit"], **fixed}
        self.token_requests[owner] = wanted
        # A preset without a gate lets the token replace the file of any photo.
        self.service.keys[owner] = self.new_token(owner, "public")
        self.fixed = self.fixed | {owner} if "creator" in fixed else self.fixed - {owner}
        self.confined = self.confined | {owner} if "private" in fixed else self.confined - {owner}

    def new_token(self, owner: str, preset: str) -> str:
        wanted = self.token_requests[owner] | {"preset": preset}
        return self.service.call(BACK_END, "POST", "/tokens", json=wanted)["token"]

    def uploader(self, caller: str, preset: str) -> str:
        """Return who sends an upload of *caller*: an owner needs a token with its *preset*."""
        if caller not in self.owners:
            return caller
        name = f"{caller} with {preset}"
        self.service.keys[name] = self.new_token(caller, preset)
        return name

    @rule(owner=owners)
    @at_most_every(20)
    def fix_creator(self, owner: int) -> None:
        self.sign_in(self.owners[owner], creator=FIXED_CREATOR)

    @rule(owner=owners, confines=st.booleans())
    @at_most_every(20)
    def renew_token(self, owner: int, confines: bool) -> None:
        """Give the owner a token that fixes nothing, or one that *confines* to private uploads."""
        self.sign_in(self.owners[owner], **({"private": True} if confines else {}))

    @rule(owner=owners, with_token=st.booleans(), preset=presets, copied=rarely, private=rarely)
    def upload(
        self,
        owner: int,
        with_token: bool,
        preset: str,
        copied: bool = False,
        private: bool = False,
        background: bool = False,
    ) -> None:
        caller, texts, fields = self.describe_upload(owner, with_token, preset, private)
        if copied:
            fields["file"] = COPIED
        if background:
            texts["background"] = "true"
            fields["imported"] = True
        form = aiohttp.FormData(texts)
        form.add_field("file", fields["file"].data, filename=file_name(fields["word"]))
        is_allowed = self.may_upload(fields["owner"]) and caller not in self.library.banned
        response = self.service.request(
            self.uploader(caller, preset), "POST", "/upload/", data=form
        )
        assert response.status == (202 if is_allowed else 403), response
        if response.status == 202:
            self.add_photo(response.json()["id"], fields)
        self.check.accounts()

    def may_upload(self, owner: str, finishing: Upload | None = None) -> bool:
        self.empty_expired(owner)
        library = self.library
        return library.has_room(owner, finishing) and library.trash_leaves_room(owner, 1, finishing)

    def empty_expired(self, owner: str) -> None:
        """Let ``reconcile`` remove the expired deletions of *owner*, which count until then."""
        if owner in self.library.unemptied:
            self.library.unemptied.remove(owner)
            self.resume("reconcile")
            self.settle()

    def describe_upload(
        self, owner: int, with_token: bool, preset: str, private: bool
    ) -> tuple[str, dict[str, str], dict[str, Any]]:
        """Return the caller, the form that it sends, and the fields of the photo in the model."""
        word, name = new_word("photo"), self.owners[owner]
        caller = name if with_token else BACK_END
        form = {"owner": name, "preset": preset, "caption": f"{word} as uploaded"}
        creator = FIXED_CREATOR if caller in self.fixed else CREATORS[0]
        fields = form | {"creator": creator, "word": word, "file": self.library.new_file()}
        fields["hidden_by"] = caller if private else None
        if caller in self.confined:
            fields["hidden_by"] = BACK_END
        return caller, form | {"creator": CREATORS[0], "private": str(private).lower()}, fields

    def add_photo(self, photo_id: str, fields: dict[str, Any]) -> Photo:
        photo = self.library.add(id=photo_id, **fields)
        document = self.check.photo(photo)
        assert not (photo.private and document["published_at"]), f"the draft {photo} is published"
        self.check.awaits_detection(photo)
        photo.see()
        return photo

    @has_photos
    @rule(
        number=photos,
        caller=callers,
        edit=st.sampled_from(list(EDITS)),
        hides=rarely,
        only_rotates=rarely,
    )
    def edit(
        self,
        number: int,
        caller: str,
        edit: str = "rotated",
        hides: bool = False,
        only_rotates: bool = False,
    ) -> None:
        """Send an *edit*. A request that *only_rotates* names no crop, and so keeps it."""
        photo = self.pick(number)
        request = EDITS[edit].request
        if only_rotates:
            request, edit = {"rotate": 90}, ROTATED.get(photo.edit, photo.edit)
        caller = self.name_caller(caller, photo)
        switch = {"private": True} if hides else {}
        if self.send(caller, "PATCH", "/photos/{}", photo, edit=request, **switch):
            if hides:
                photo.hide(by_owner=self.is_free_choice(caller))
            if edit != photo.edit:
                self.give_current_preset(photo, caller)
            photo.change_edit(edit)
        self.check.photo(photo)
        self.check.awaits_detection(photo)

    @has_photos
    @rule(number=photos, caller=callers | st.just(MODERATOR), undoes=rarely)
    def cover(self, number: int, caller: str, undoes: bool = False) -> None:
        """Cover a region, unless the operator *undoes* the cover of an earlier step."""
        photo = self.pick(number)
        url = "/photos/{}/cover"
        if undoes and not photo.deleted:
            succeeds = self.send(OPERATOR, "DELETE", url, photo)
        else:
            caller = self.name_caller(caller, photo)
            succeeds = self.send(caller, "POST", url, photo, regions=[EDITS[photo.edit].region])
        if succeeds and photo.covered == undoes:
            current = self.library.presets[photo.preset]
            # Like an owner's edit, a cover never gives up a restriction, whoever asks for it.
            photo.take_current_preset(current, self.service.choice_for(photo.id), by_owner=True)
            photo.change_cover(covered=not undoes)
        self.check.photo(photo)
        self.check.awaits_detection(photo)

    @has_photos
    @rule(number=photos, caller=callers | st.just(OPERATOR), kind=good_files)
    def replace(self, number: int, caller: str, kind: str, keep_texts: bool = True) -> None:
        photo = self.pick(number)
        files = {"same": photo.file, "spam": SPAM, "copied": COPIED}
        # Only one photo gets this file, because rejecting that photo would block the others.
        all_photos = self.library.photos + self.library.absent
        if not any(LOOKALIKE in (each.file, *each.former_files) for each in all_photos):
            files["lookalike"] = LOOKALIKE
        file = files.get(kind) or self.library.new_file()
        if self.busy_backup and file in (photo.file, *photo.former_files):
            file = self.library.new_file()  # only its content shows whether the backup has a file
        outdated = self.check.stored_pictures(photo) if file != photo.file else set()
        outdated -= {each.data for each in (*photo.former_files, photo.file)}  # see ``settle``
        only_uncovers = photo.covered and file == photo.file
        outcome = 409 if photo.preserved else 400 if only_uncovers else 202
        fields = {} if keep_texts else {"keep_texts": "false"}
        if not self.send_file(caller, photo, file.data, outcome, **fields):
            self.check.photo(photo)
            return
        if self.name_caller(caller, photo) in self.fixed:
            photo.creator = photo.creator or FIXED_CREATOR  # it cannot change what others have sent
        if not keep_texts:
            photo.copyright = None
        self.give_current_preset(photo, self.name_caller(caller, photo))
        photo.replace(file)
        document = self.check.photo(photo)
        if photo.running:
            return
        assert (document["replacement"]["status"], document["focal_point"]) == ("done", None)
        assert not outdated & self.check.stored_pictures(photo), "an old picture remains"
        self.settle()
        self.check.accounts()

    @has_photos
    @rule(number=photos, caller=st.sampled_from(("owner", OPERATOR)), kind=bad_files)
    def replace_in_vain(self, number: int, caller: str, kind: str) -> None:
        """Send a file that is refused, or whose run fails. The model stays as it is."""
        photo, data = self.pick(number), File(-2).data
        if photo.deleted or photo.preserved or photo.owner not in self.owners:
            return
        data, status, result, code = {
            "text": (b"no picture" * 9, 415, "refused", "unsupported_format"),
            "padded": (data + bytes(MAX_BYTES), 403, "refused", "quota_exceeded"),
            "truncated": (data[: len(data) // 2], 202, "failed", "unreadable_image"),
        }[kind]
        self.send_file(caller, photo, data, status)
        photo.preset_offered_at = now()
        replacement = self.check.photo(photo)["replacement"]
        assert (replacement["status"], replacement["error"]["code"]) == (result, code)
        assert data not in self.check.stored_pictures(photo), "the file remains"
        self.check.accounts()

    def give_current_preset(self, photo: Photo, caller: str) -> None:
        current = self.library.presets[photo.preset]
        choice = self.service.choice_for(photo.id)
        photo.take_current_preset(current, choice, by_owner=caller in self.owners)

    def send_file(
        self, caller: str, photo: Photo, data: bytes, outcome: int, **fields: str
    ) -> bool:
        form = aiohttp.FormData(fields)
        form.add_field("file", data, filename=file_name(photo.word))
        caller = self.name_caller(caller, photo)
        return self.send(caller, "PUT", "/photos/{}/original", photo, outcome, form=form)

    @has_photos
    @rule(number=photos, caller=callers, remove=st.booleans(), is_listed=st.booleans())
    def change_texts(self, number: int, caller: str, remove: bool, is_listed: bool = False) -> None:
        """Remove texts, or send a new caption, perhaps with a word that *is_listed* in a preset."""
        photo = self.pick(number)
        if remove:
            texts = {"caption": None, "folder": None, "copyright": None}
        else:
            word = new_word("text")
            caption = f"{photo.word} {LISTED_WORD if is_listed else 'with'} {word}"
            texts = {"caption": caption, "folder": f"{photo.word}/{word}"}
        caller, revision = self.name_caller(caller, photo), photo.revision
        if self.send(caller, "PATCH", "/photos/{}", photo, **texts):
            self.send(caller, "PATCH", "/photos/{}", photo, **texts)  # an impatient user
            photo.change_texts(self.library.presets[photo.preset], **texts)
            photo.copyright_cleared |= remove
            photo.copyright_was_cleared |= remove
        timeline = self.check.photo(photo)["timeline"]
        edits = [each for each in timeline[revision:] if each["type"] == "photo.edited"]
        assert photo.deleted or len(edits) <= 1, "a repeated change was recorded"

    @has_photos
    @rule(number=photos, caller=callers, creator=creators, moves_focus=st.booleans())
    def sign(
        self,
        number: int,
        caller: str,
        creator: str,
        moves_focus: bool = False,
        may_run: bool = False,
    ) -> None:
        """Change the creator, which pictures may contain. A new focal point always starts a run."""
        photo = self.pick(number, may_run=may_run)
        caller = self.name_caller(caller, photo)
        focus = {"focal_point": [0.25, next(_serial) % 997 / 1000]} if moves_focus else {}
        was_public = photo.public and not photo.running
        if self.send(caller, "PATCH", "/photos/{}", photo, creator=creator, **focus):
            current = self.library.presets[photo.preset]
            if moves_focus:
                self.give_current_preset(photo, caller)
            if caller not in self.fixed:
                photo.change_texts(current, creator=creator)
            if moves_focus:
                photo.run()
        if was_public and photo.public and not moves_focus:
            self.check.stays_public(photo)
        self.check.photo(photo)

    @has_photos
    @rule(number=photos, caller=callers, licence=licences)
    @at_most_every(4)
    def choose_licence(self, number: int, caller: str, licence: str | None) -> None:
        photo = self.pick(number)
        if self.send(
            self.name_caller(caller, photo), "PATCH", "/photos/{}", photo, licence=licence
        ):
            photo.change_texts(self.library.presets[photo.preset], licence=licence)
        self.check.photo(photo)

    @has_photos
    @rule(number=photos)
    @at_most_every(10)
    def erase_with_token(self, number: int) -> None:
        self.resume("archive", "reconcile")
        self.send_token_erasure(self.pick(number, may_run=True))

    def send_token_erasure(self, photo: Photo) -> None:
        """Erase what the owner supplied, also in the archive. The moderator's records stay."""
        if photo.owner not in self.owners or photo.erased:
            return

        def has_reason() -> bool:
            return REASON in str(self.service.call(BACK_END, "GET", f"/status/{photo.id}"))

        had_reason = has_reason()
        self.expect_deletions([photo])
        deleted = self.service.call(photo.owner, "DELETE", f"/photos/{photo.id}?erase=true")
        photo.erase(by_owner=True)
        self.follow_erasure(deleted["job"], [])
        self.settle()
        self.check.photo(photo)
        self.check.blocklist()
        assert has_reason() == had_reason, "the owner has erased the moderator's reason"

    # Private photos

    @has_photos
    @rule(number=photos, caller=callers, in_trash=rarely)
    @at_most_every(3)
    def hide(self, number: int, caller: str, in_trash: bool = False) -> None:
        if in_trash and self.library.trash:
            photo = self.pick_trashed(number)
        else:
            photo = self.pick(number, may_run=True)
        self.send_hiding(photo, caller)

    def is_free_choice(self, caller: str) -> bool:
        """A token that fixes ``private`` hides a photo in the name of the back end."""
        return caller != BACK_END and caller not in self.confined

    def send_hiding(self, photo: Photo, caller: str) -> None:
        caller = self.name_caller(caller, photo)
        if self.send(caller, "PATCH", "/photos/{}", photo, reaches_trash=True, private=True):
            photo.hide(by_owner=self.is_free_choice(caller))
        self.check.photo(photo)

    @has_photos
    @rule(number=photos, caller=callers)
    def publish(self, number: int, caller: str) -> None:
        photo = self.pick_private(number)
        caller = self.name_caller(caller, photo)
        is_accepted = self.send(
            caller, "PATCH", "/photos/{}", photo, reaches_trash=True, private=False
        )
        if is_accepted and caller not in self.confined:
            photo.publish(by_owner=caller != BACK_END)
        self.check.photo(photo)

    def pick_private(self, number: int) -> Photo:
        """Return a private photo, also of the trash, or else any that is not deleted."""
        private = [each for each in self.library.restorable if each.private]
        candidates = private or self.library.living
        return candidates[number % len(candidates)]

    # The trash

    @has_photos
    @rule(number=photos, caller=callers)
    @at_most_every(3)
    def delete(self, number: int, caller: str) -> None:
        self.send_deletion(self.pick(number, may_run=True), caller)

    @has_trash
    @rule(number=photos, caller=callers)
    @at_most_every(10)
    def delete_again(self, number: int, caller: str) -> None:
        self.send_deletion(self.pick_trashed(number), caller)

    def send_deletion(self, photo: Photo, caller: str) -> None:
        caller = self.name_caller(caller, photo)
        if self.send(caller, "DELETE", "/photos/{}", photo):
            self.expect_deletions([photo])
            self.library.delete(photo, caller, trash=self.service.has_trash)
        self.check.photo(photo)
        self.check.accounts()
        self.settle()

    @has_trash
    @rule(number=photos, caller=callers)
    def undelete(self, number: int, caller: str) -> None:
        self.send_undeletion(self.pick_trashed(number), caller)

    @has_photos
    @rule(number=photos, caller=callers)
    @at_most_every(10)
    def undelete_any(self, number: int, caller: str) -> None:
        """Restore a photo that may not be in the trash."""
        self.send_undeletion(self.library.photos[number % len(self.library.photos)], caller)

    def send_undeletion(self, photo: Photo, caller: str) -> None:
        caller, revision = self.name_caller(caller, photo), photo.revision
        outcome = 202
        if photo.trashed and caller != BACK_END and not photo.owner_may_restore:
            outcome = 410
        elif photo.trashed and not self.has_room_for(photo):
            outcome = 403
        url = "/photos/{}/restore"
        restores = self.send(caller, "POST", url, photo, outcome, reaches_trash=True)
        restores &= photo.trashed
        if restores:
            self.check.expect_event(photo, "photo.restored")
            photo.undelete()
        was_running = photo.running
        self.check.photo(photo)
        self.check.accounts()
        assert restores or was_running or photo.revision == revision, f"{photo} has changed"

    def has_room_for(self, photo: Photo) -> bool:
        return photo.owner is None or self.library.has_room(photo.owner)

    @has_trash
    @rule(number=photos)
    @at_most_every(8)
    def expire(self, number: int) -> None:
        self.end_time_in_trash(self.pick_trashed(number))

    def end_time_in_trash(self, photo: Photo) -> None:
        self.service.expire_trash(photo.id)
        photo.trashed = False
        if photo.owner_may_restore and "reconcile" in self.service.paused:
            self.library.unemptied.add(photo.owner)
        self.send_undeletion(photo, BACK_END)
        self.settle()

    @precondition(lambda self: self.service.has_trash)
    @rule(owner=owners)
    @at_most_every(60)
    def fill_trash(self, owner: int) -> None:
        """Upload and delete with a token, until an upload is refused."""
        name = self.owners[owner]
        while self.may_upload(name) and name not in self.library.banned:
            self.upload(owner, with_token=True, preset="public")
            self.send_deletion(self.library.photos[-1], "owner")
        self.upload(owner, with_token=True, preset="public")

    @has_trash
    @rule(number=photos)
    @at_most_every(15)
    def empty_with_token(self, number: int) -> None:
        self.resume("archive", "reconcile")
        self.send_token_erasure(self.pick_trashed(number))

    @rule()
    @at_most_every(25)
    def switch_trash(self) -> None:
        """Turn the trash off or on. Photos that are in the trash stay there."""
        self.service.set_trash(on=not self.service.has_trash)

    # Resumable uploads

    @rule(owner=owners, with_token=st.booleans(), preset=presets, size=sizes, private=rarely)
    @at_most_every(4)
    def begin_upload(
        self, owner: int, with_token: bool, preset: str, size: int, private: bool = False
    ) -> None:
        """Create a resumable upload, with the first *size* bytes."""
        caller, form, fields = self.describe_upload(owner, with_token, preset, private)
        data = fields["file"].data
        headers = VERSION | BYTES | {"Upload-Length": str(len(data))}
        headers["Upload-Metadata"] = metadata(filename=file_name(fields["word"]), **form)
        is_allowed = self.may_upload(form["owner"])
        sender = self.uploader(caller, preset)
        response = self.service.request(sender, "POST", "/tus/", headers=headers, data=data[:size])
        assert response.status == (201 if is_allowed else 403), response
        if response.status == 201:
            url = urlsplit(response.headers["Location"]).path
            self.library.uploads.append(Upload(url=url, holder=caller, fields=fields, offset=size))
            self.check.upload(self.library.uploads[-1])
        self.check.accounts()

    def pick_upload(self, number: int) -> Upload:
        """Return an unfinished upload, after the other callers have tried to change it."""
        upload = self.library.unfinished[number % len(self.library.unfinished)]
        for caller in {BACK_END, *self.owners} - {upload.holder}:
            assert self.append(caller, upload, len(upload.data)).status == 404
            assert self.service.request(caller, "DELETE", upload.url, headers=VERSION).status == 404
        return upload

    def append(self, caller: str, upload: Upload, end: int) -> Response:
        headers = VERSION | BYTES | {"Upload-Offset": str(upload.offset)}
        data = upload.data[upload.offset : end]
        sender = self.uploader(caller, upload.fields["preset"])
        return self.service.request(sender, "PATCH", upload.url, headers=headers, data=data)

    @has_uploads
    @rule(number=photos, finishes=st.sampled_from((True, True, False)))
    def continue_upload(self, number: int, finishes: bool) -> None:
        upload = self.pick_upload(number)
        end = len(upload.data) if finishes else (upload.offset + len(upload.data)) // 2
        # A restore can undo a transfer, and so leave the owner no room.
        refused = finishes and not self.may_upload(upload.owner, finishing=upload)
        response = self.append(upload.holder, upload, end)
        if response.status == 409 and upload.restored:  # backups omit the bytes
            upload.offset = 0
            self.check.upload(upload)
            response = self.append(upload.holder, upload, end)
        assert response.status == (403 if refused else 204), f"{response}; {upload}"
        if finishes and not refused:
            if upload.holder in self.fixed:  # the token of the last byte decides
                upload.fields = upload.fields | {"creator": FIXED_CREATOR}
            if upload.holder in self.confined:
                upload.fields = upload.fields | {"hidden_by": BACK_END}
            upload.photo = self.add_photo(response.headers["Photo-Id"], upload.fields)
            assert self.append(upload.holder, upload, end).status == 409  # an impatient client
        upload.offset, upload.ended = end, refused
        self.check.upload(upload)
        self.check.accounts()

    @has_uploads
    @rule(number=photos)
    @at_most_every(10)
    def terminate_upload(self, number: int) -> None:
        upload = self.pick_upload(number)
        response = self.service.request(upload.holder, "DELETE", upload.url, headers=VERSION)
        assert response.status == 204, response
        upload.ended = True
        self.check.upload(upload)

    @has_uploads
    @rule()
    @at_most_every(15)
    def abandon_uploads(self) -> None:
        self.resume("reconcile")
        self.service.expire_uploads()
        for upload in self.library.uploads:
            upload.ended = True
            self.check.upload(upload)

    # The moderator

    def block_spam(self) -> None:
        pictures = [{"sha256": SPAM.sha256}, {"hash": MIRRORED_HASH}]
        hashes = {"label": "imported", "pictures": pictures}
        self.service.call(MODERATOR, "POST", "/known", json=hashes)

    def judge(self, photo: Photo, verdict: str, *outcomes: int, **more: Any) -> bool:
        has_verdict = photo.verdict is not None and not photo.undetected
        if not has_verdict and not photo.reports and verdict in ("approve", "undecided"):
            outcomes, more = (409,), {}
        body = {"verdict": verdict, "reason": REASON, **more}
        url = "/review/{}"
        may_await_picture = photo.new_pictures and (photo.has_pending_run or photo.restored)
        if verdict in ("approve", "undecided") and photo.trashed and may_await_picture:
            # The run that makes its new picture waits for the restore.
            outcomes = (*outcomes, 409) if outcomes else (200, 409)
        return self.send(MODERATOR, "POST", url, photo, *outcomes, reaches_trash=True, **body)

    def look(self, photo: Photo) -> None:
        """Check *photo* after a decision. The moderator has then seen its current revision."""
        self.check.photo(photo)
        self.check.blocklist()
        self.check.review_queue()
        photo.see()

    @has_photos
    @rule(number=photos, sends=st.sampled_from(("no revision", "seen", "current")), in_trash=rarely)
    def approve(self, number: int, sends: str = "no revision", in_trash: bool = False) -> None:
        photo = self.pick_restorable(number, in_trash)
        served = self.check.pictures_for(BACK_END, photo) | photo.served_without_hold
        revision = {"seen": photo.seen, "current": photo.revision}.get(sends, 0)
        succeeds = revision == photo.revision if revision else photo.may_approve_blindly
        outcomes = {True: (200,), False: (412,), None: (200, 412)}[succeeds]
        if self.judge(photo, "approve", *outcomes, revision=revision):
            photo.approve()
            withheld = served - self.check.pictures_for(BACK_END, photo)
            assert not withheld, f"an approval withholds {withheld} of {photo}"
        self.look(photo)

    @has_photos
    @rule(number=photos, blocklist=st.booleans(), in_trash=rarely)
    def reject(self, number: int, blocklist: bool, in_trash: bool = False) -> None:
        """Reject the revision that the moderator saw last. Only the blocklist needs its file."""
        photo = self.pick_restorable(number, in_trash)
        if not photo.seen:  # it was uploaded while a stage was paused
            photo.see()
        label = "spam" if blocklist and photo.file != COPIED else None
        if self.judge(photo, "reject", revision=photo.seen, known=label, statement=STATEMENT):
            photo.reject(blocklist=label is not None)
        self.look(photo)

    @has_photos
    @rule(number=photos)
    @at_most_every(6)
    def reject_with_copies(self, number: int) -> None:
        """Reject a photo that has copies, if there is one."""
        self.end_runs()
        library = self.library
        candidates = [each for each in library.restorable if library.copies_of(each)]
        candidates = candidates or library.living
        if not candidates:  # a job has deleted the last photo
            return
        photo = candidates[number % len(candidates)]
        body = {"verdict": "reject", "reason": REASON, "statement": STATEMENT, "copies": True}
        reviewed = self.service.call(MODERATOR, "POST", f"/review/{photo.id}", json=body)
        copies = [each for each in library.copies_of(photo) if each.verdict != "rejected"]
        job = self.check_jobs.wait_for(reviewed["job"])
        assert (job["done"], job["failed"]) == (sum(not each.deleted for each in copies), 0), job
        for each in (photo, *copies):
            each.reject(blocklist=False)
        for each in (photo, *copies):
            self.look(each)

    @has_photos
    @rule(number=photos, in_trash=rarely)
    def undo(self, number: int, in_trash: bool = False) -> None:
        """Undo one decision. That publishes no photo that was held before this decision."""
        photo = self.pick_restorable(number, in_trash)
        was_held = photo.was_held_before_decision
        # With If-Match, an undo that follows another one is no repetition.
        if not self.judge(photo, "undecided", revision="*"):
            self.look(photo)
            return
        published = was_held and self.check.pictures_for(VISITOR, photo)
        assert not published, f"an undo has published {published} of {photo}"
        photo.undo()
        if photo.restored and photo.file != SPAM:  # the backup decides what an undo brings back
            entries = self.service.call(MODERATOR, "GET", "/known?limit=200")["items"]
            is_listed = any(entry["photo_id"] == photo.id == entry["id"] for entry in entries)
            if is_listed and "rejected" in photo.possible("verdict"):
                photo.blocklisted |= {photo.file}
            elif len(photo.possible("verdict")) > 1:
                photo.blocklisted -= {photo.file}
        self.look(photo)
        photo.end_undo()

    @precondition(lambda self: any(photo.reports for photo in self.library.restorable))
    @rule(number=photos)
    def dismiss(self, number: int) -> None:
        """Dismiss the reports of a photo, whatever has happened to it since."""
        reported = [photo for photo in self.library.restorable if photo.reports]
        photo = reported[number % len(reported)]
        if photo.running:
            self.end_runs()
        self.send_dismissal(photo)

    def send_dismissal(self, photo: Photo) -> None:
        if self.judge(photo, "dismiss"):
            photo.dismiss()
        self.look(photo)

    @has_photos
    @rule(number=photos, hold=st.booleans())
    @at_most_every(15)
    def report_falsely(self, number: int, hold: bool) -> None:
        """Report a photo, and dismiss that at once. No caller may notice a difference."""
        photo = self.pick_restorable(number, in_trash=False)
        if photo.reports:
            return
        before = self.check.views(photo)
        self.send_report(photo, "report", hold)
        self.send_dismissal(photo)
        changed = dict(self.check.views(photo).items() - before.items())
        assert not changed, f"a dismissed report has changed {changed}"

    @has_photos
    @rule(number=photos, kind=report_kinds, hold=st.booleans(), in_trash=rarely)
    def report(self, number: int, kind: str, hold: bool, in_trash: bool = False) -> None:
        self.send_report(self.pick_restorable(number, in_trash), kind, hold)

    def send_report(self, photo: Photo, kind: str, hold: bool) -> None:
        """Pass on a report twice, as a back end does that gets no response."""
        reason = f"{COMPLAINT}-{photo.word}"
        body = {"kind": kind, "hold": hold, "reason": reason, "reference": new_word(COMPLAINT)}
        url = f"/photos/{photo.id}/reports"
        assert self.service.request(self.owners[0], "POST", url, json=body).status == 403
        may_appeal = photo.verdict in ("rejected", "blocked")
        outcome = 200 if kind == "report" or may_appeal else 409
        if self.send(OPERATOR, "POST", url, photo, outcome, reaches_trash=True, **body):
            self.send(MODERATOR, "POST", url, photo, reaches_trash=True, **body)
            report = Report(kind, hold)
            if photo.has_event_for(report):
                self.check.expect_event(photo, "photo.reported")
            photo.report(report)
        self.check.photo(photo)
        self.check.review_queue()
        if photo.owner in self.owners:
            self.check.requests(photo, [(photo.owner, f"/status/{photo.id}")])

    @rule(number=photos, looks_first=st.booleans())
    @at_most_every(6)
    def preserve(self, number: int, looks_first: bool = True) -> None:
        """Preserve the file that the moderator saw last, also in the trash."""
        candidates = [each for each in self.library.photos if not each.gone and not each.running]
        if not candidates:
            return
        photo = candidates[number % len(candidates)]
        if not photo.seen:  # it was uploaded while a stage was paused
            self.look(photo)
        elif looks_first:
            photo.see()
        reviewed = self.set_preservation(photo, FAR_FUTURE, {"If-Match": f'"{photo.seen}"'})
        if "preserve_until" in [each["field"] for each in reviewed.get("ignored", ())]:
            assert photo.replaced_unseen, f"the file that was seen is not preserved: {reviewed}"
        else:
            photo.preserve()
        self.check.photo(photo)
        if photo.preserved:
            self.check.evidence(photo)

    @precondition(lambda self: self.library.preserved)
    @rule(number=photos, expires=st.booleans())
    @at_most_every(12)
    def end_preservation(self, number: int, expires: bool) -> None:
        """End a preservation, or let it expire. A deletion or an erasure then takes full effect."""
        self.resume("archive", "reconcile")
        photo = self.library.preserved[number % len(self.library.preserved)]
        self.check.evidence(photo)
        if expires:
            self.service.expire_preservation(photo.id)
        else:
            self.set_preservation(photo, None, {})
        photo.evidence = None

        def is_erased() -> None:
            assert photo.word not in str(self.service.call(BACK_END, "GET", f"/status/{photo.id}"))

        if photo.erased:
            self.service.eventually(is_erased)
        self.finish_erasures()
        self.settle()
        self.check.photo(photo, thoroughly=True)

    def set_preservation(self, photo: Photo, until: str | None, headers: dict[str, str]) -> Any:
        url, body = f"/review/{photo.id}", {"preserve_until": until}
        return self.service.call(MODERATOR, "POST", url, json=body, headers=headers)

    # The operator

    @property
    def may_edit_presets(self) -> bool:
        """The model does not say which version a backup or an upload in progress gets."""
        presets_in_use = {upload.fields["preset"] for upload in self.library.unfinished}
        return not self.busy_backup and EDITED not in presets_in_use

    @precondition(lambda self: self.may_edit_presets)
    @rule(edition=editions)
    @at_most_every(12)
    def change_preset(self, edition: str) -> None:
        self.edit_presets_file(edition)

    def edit_presets_file(self, edition: str) -> None:
        """Change the preset EDITED. Its photos and the existing jobs keep their version."""
        self.library.presets = presets_of_file(edition, self.service.edit_presets(edition))
        self.library.backup_has_other_presets = True
        for job in self.jobs.created:  # ``recover`` can no longer reconstruct that version
            job.presets[EDITED] = replace(job.presets[EDITED], combinations=2)

    @has_photos
    @rule(number=photos, preset=presets_or_own, in_trash=rarely)
    def reprocess(self, number: int, preset: str, in_trash: bool = False) -> None:
        self.send_reprocessing(self.pick_restorable(number, in_trash), preset)

    def send_reprocessing(self, photo: Photo, preset: str = "") -> None:
        """Ask for *preset*, or by default for the current version of the photo's own."""
        url = "/photos/{}/reprocess"
        body = {"preset": preset} if preset else {}
        wanted = self.library.presets[preset or photo.preset]
        outcomes = (202, 410) if photo.trashed else (202,)
        accepted = self.send(OPERATOR, "POST", url, photo, *outcomes, reaches_trash=True, **body)
        if photo.trashed and accepted:
            choice = self.service.choice_for(photo.id)
            photo.reprocess_in_trash(wanted, choice, is_named=bool(preset))
        elif photo.trashed:
            photo.missed_preset = wanted
        elif accepted:
            photo.reprocess(wanted, is_named=bool(preset))
        self.check.photo(photo)

    def complete_check(self, number: int) -> None:
        """Give a photo with the preset UNCHECKED a gate whose checks can run."""
        photo = self.pick(number)
        self.send(OPERATOR, "POST", "/photos/{}/reprocess", photo, 202, preset="screened")
        photo.complete_check(self.library.presets["screened"])
        self.check.photo(photo, thoroughly=True)

    @has_photos
    @rule(number=photos, preset=presets_during_run, gate=gates)
    @at_most_every(10)
    def reprocess_during_run(self, number: int, preset: str, gate: str = "screened") -> None:
        """Ask for *preset* while the photo waits for detection. Hiding a picture cannot wait."""
        photo = self.pick(number % 5, may_run=True)
        if not photo.running:
            if "detect" not in self.service.paused:
                self.service.pause("detect")
            self.reprocess(number % 5, gate)

        def waits_for_detection() -> dict[str, Any]:
            document = self.service.call(BACK_END, "GET", f"/status/{photo.id}")
            others = [each for each in document["stages"] if each["name"] != "detect"]
            assert photo.run_replaces or all(each["status"] == "done" for each in others), document
            return document

        moderation = self.service.eventually(waits_for_detection)["moderation"] or {}
        wanted = self.library.presets[preset]
        hides_picture = photo.rules.access not in wanted.access
        outcomes = (202,) if hides_picture else (202, 409)
        if photo.run_replaces:
            outcomes = (409,)
        if self.send(OPERATOR, "POST", "/photos/{}/reprocess", photo, *outcomes, preset=preset):
            choice = self.service.choice_for(photo.id)
            photo.replace_run(wanted, choice, is_undetected=moderation.get("verdict") == "pending")
            self.has_stale_message = True
            response = self.service.request(VISITOR, "GET", f"/photos/{photo.id}/{CLEAN}")
            assert response.status != 200 or not hides_picture, f"{photo} is public until its run"
        self.check.photo(photo)

    @has_photos
    @rule(number=photos)
    def transfer(self, number: int) -> None:
        """Transfer a photo. The new owner must not get a file that the former owner has sent."""
        photo = self.pick(number, may_run=True)
        if photo.running and not photo.run_replaces:
            self.resume("detect")
        owner = self.name_caller("stranger", photo)
        outcome = 200 if self.library.has_room(owner) else 403
        if photo.running:
            outcome = 409
        if self.send(OPERATOR, "PATCH", "/photos/{}", photo, outcome, owner=owner):
            photo.transfer(owner)
        self.check.photo(photo)
        self.check.accounts()

    @rule(number=photos)
    @at_most_every(10)
    def erase_photo(self, number: int) -> None:
        self.resume("archive", "reconcile")
        photo = self.pick(number, may_run=True)
        self.expect_deletions([photo])
        deleted = self.service.call(OPERATOR, "DELETE", f"/photos/{photo.id}?erase=true")
        photo.erase()
        self.follow_erasure(deleted["job"], [photo])

    @rule(owner=owners, returns=st.booleans())
    @at_most_every(15)
    def erase_owner(self, owner: int, returns: bool) -> None:
        """Erase an owner. The next user has a new id, unless the owner *returns*."""
        self.resume("archive", "reconcile")
        name, keys = self.owners[owner], self.service.keys
        self.expect_deletions(self.library.owned_by(name))
        job = self.service.call(OPERATOR, "DELETE", f"/owners/{name}")
        self.end_shares(name)
        self.check.revoked.append(revoked := new_word(f"{name}-revoked"))
        keys[revoked] = keys.pop(name)
        self.check.tokens()
        erased = self.library.erase_owner(name, returns=returns)
        uploads = [upload for upload in self.library.uploads if upload.owner == name]
        without_photo = {upload.fields["word"] for upload in uploads if not upload.photo}
        self.erasing |= without_photo - {photo.word for photo in self.library.absent}
        if not returns:
            self.erasing.add(name)
            self.owners[owner] = new_word(name[:3])
        self.sign_in(self.owners[owner])
        self.follow_erasure(job["id"], erased)
        for upload in uploads:
            self.check.upload(upload)

    def expect_deletions(self, deleted: list[Photo]) -> None:
        for photo in deleted:
            if not photo.deleted:
                self.check.expect_event(photo, "photo.deleted")

    def follow_erasure(self, job_id: str, erased: list[Photo]) -> None:
        def waits_only_for_cache() -> dict[str, Any]:
            job = self.service.call(OPERATOR, "GET", f"/jobs/{job_id}")
            if not job["finished_at"]:
                assert self.cache.down, job
                assert job.get("purges_owed"), job
                assert not job["left"], job
            return job

        job = self.service.eventually(waits_only_for_cache)
        if job["finished_at"] and not job["failed"]:
            stale = self.check.stale().values()
            cached = [photo.word for photo in stale if photo in erased and not photo.preserved]
            assert not cached, f"the erasure has succeeded, but the cache still serves {cached}"
        else:
            assert self.cache.down, job
        assert job.get("preserved", 0) >= sum(photo.preserved for photo in erased), job
        self.erasing |= {photo.word for photo in erased}
        self.finish_erasures()
        for photo in erased:
            self.check.photo(photo)
        self.service.eventually(self.check.accounts)

    def finish_erasures(self) -> None:
        if self.cache.down:
            return
        words = {word for word in self.erasing if not self.library.keeps(word)}
        if words:
            self.resume("archive", "reconcile")
        if "reconcile" in self.service.paused:
            return
        self.service.eventually(self.check.erasures_have_succeeded)
        self.erasing -= words
        for word in words:
            self.check.erased_at.setdefault(word, self.receiver.now())
        # The archive may be copying a photo during its erasure, and removes that copy afterwards.
        self.service.eventually(self.check.stored_data)

    @has_photos
    @precondition(lambda self: not self.busy_backup)
    @rule(delete=st.booleans())
    @at_most_every(12)
    def back_up(self, delete: bool) -> None:
        """Make a backup. Jobs keep waiting, unless they need workers."""
        if self.jobs.running and not self.reprocessing:
            self.resume("detect")
            self.end_interrupted_runs(self.library.trash)
        else:
            self.end_runs()
        self.service.back_up(delete=delete)
        self.library.back_up()
        self.jobs.back_up()
        self.check.feed.back_up()
        self.busy_backup = self.recovery_preset = None

    def end_runs(self) -> None:
        """End the running jobs and all runs, because the model has only their outcomes."""
        self.resume("detect", "reconcile")
        self.end_interrupted_runs(self.library.trash)

    def end_interrupted_runs(self, candidates: list[Photo]) -> None:
        for photo in candidates:
            if photo.trashed and photo.running:
                self.end_time_in_trash(photo)

    @precondition(lambda self: self.library.backup is not None and not self.busy_backup)
    @rule(
        starts_early=rarely,
        skips=skipped_deletions,
        loses=st.none() | photos,
        preset=recovery_presets,
    )
    @at_most_every(8)
    def restore(
        self,
        starts_early: bool = False,
        skips: str | None = None,
        loses: int | None = None,
        preset: str | None = STRICTEST,
    ) -> None:
        """Restore the backup. The operator may start the roles before running ``recover``.

        *skips* says how ``recover`` selects mistaken deletions. *loses* picks an archived photo
        whose original is missing afterwards. *preset* is for the photos that the backup lacks.
        """
        self.end_runs()
        if self.library.may_lack_recorded_preset():  # ``recover`` would hold that photo
            self.back_up(delete=True)
        # No record has the preset that ``recover`` gave a photo, so the operator repeats it.
        preset = self.recovery_preset = self.recovery_preset or preset
        lacks_takedown = self.library.backup_lacks_takedown()
        mistake, options = self.choose_mistake(skips)
        with self.service.stopped():
            self.service.restore()
            missed = lacks_takedown and self.service.verify()[0] == 0
            lost = None if loses is None else self.lose_archived_original(loses)
            if starts_early and lacks_takedown:
                with self.service.started_too_early():
                    self.check.serves_nothing()
            status, output = self.service.recover(preset, **options)
            assert status == 0, output
        is_repaired = not lost or self.check.original_is_in(self.service.storage, lost)
        assert is_repaired, f"recover has not copied the original of {lost} from the archive"
        pending = set(self.check.stale())
        self.restore_model(output, preset)
        self.leave_out(mistake)
        self.check_recovery(output, pending, may_stop_deletions=mistake is not None)
        assert not missed, "verify has not reported the missing takedowns"

    def restore_model(
        self, output: str, preset: str | None, withdrawn: Sequence[Photo] = ()
    ) -> None:
        """Return to the backup. Only *preset* may hide a photo that is not *withdrawn*."""
        self.check.tokens()
        self.check.unreported.clear()  # the backup lacks later dead letters
        for owner in self.owners:  # later tokens and quotas are lost
            self.sign_in(owner)
        self.end_shares(*self.owners)
        self.library.restore(preset)
        self.jobs.restore()
        self.check.feed.restore()
        self.recovery_output = output
        for photo in self.library.photos:
            if self.service.has_blank_copyright(photo.id):
                photo.keep_copyright_cleared()
            if photo not in withdrawn and f"{photo.id}: made private" in output:
                may_show_more = photo.gated or Gets.METADATA not in photo.uploaded_with.gets
                may_be_hidden = preset and may_show_more and photo.id not in self.library.backup
                assert may_be_hidden, f"{output!r} hides {photo}"
                photo.hide(by_owner=False)

    def check_recovery(
        self, output: str, pending: set[str], *, may_stop_deletions: bool = False
    ) -> None:
        """Check the service after ``recover``. The cache must not keep the *pending* URLs."""
        self.check_jobs.after_restore(may_stop_deletions=may_stop_deletions)
        self.check.after_restore(pending)
        self.check_jobs.pauses_are_printed(output)
        self.check.publications_are_printed(output)
        self.finish_erasures()
        # An erasure that waits in the backup starts again, and is reported until its job has run.
        self.service.eventually(self.check.verify_passes)

    def choose_mistake(self, skips: str | None) -> tuple[Photo | Job | None, dict[str, Any]]:
        """Return the photo or the job whose deletion is left out, and the options for that."""
        library = self.library
        if skips == "period" and library.trash:
            return library.trash[0], {"skip_deletions": self.period_of_deletion(library.trash[0])}
        for job in self.jobs.undoable if skips == "job" else ():
            deleted = [photo for photo in library.deletions if job.is_in_force_for(photo)]
            is_restorable = all(photo.trashed for photo in deleted)  # the model forgets the others
            if job.action == "delete" and deleted and is_restorable:
                return job, {"skip_jobs": [int(job.id)]}
        return None, {}

    def leave_out(self, mistake: Photo | Job | None) -> None:
        if isinstance(mistake, Photo):
            mistake.undelete()
        elif mistake:
            for photo in self.jobs.removed_by(mistake):
                photo.change_deletions(photo.deletions.without(self.jobs.sendings_of(mistake)))

    def lose_archived_original(self, number: int) -> Photo | None:
        # For later photos, see test_recover_copies_the_lost_original_of_a_later_upload.
        saved = self.library.backup or {}
        kept = [photo for photo in self.library.photos if photo.id in saved and not photo.gone]
        archived = [each for each in kept if self.check.original_is_in(self.service.archive, each)]
        if not archived:
            return None
        photo = archived[number % len(archived)]
        self.service.lose_original(photo.id)
        return photo

    def period_of_deletion(self, photo: Photo) -> Period:
        document = self.service.call(BACK_END, "GET", f"/status/{photo.id}")
        deleted_at = datetime.fromisoformat(document["finished_at"])
        return Period(deleted_at, deleted_at + timedelta(milliseconds=1))

    # Roles

    @precondition(lambda self: len(self.service.paused) < len(ROLES))
    @rule(number=photos)
    @at_most_every(3)
    def pause_role(self, number: int) -> None:
        running = [role for role in ROLES if role not in self.service.paused]
        self.service.pause(running[number % len(running)])

    @precondition(lambda self: self.service.paused)
    @rule(number=photos)
    @at_most_every(6)
    def resume_role(self, number: int) -> None:
        paused = sorted(self.service.paused)
        self.resume(paused[number % len(paused)])

    def resume(self, *roles: str) -> None:
        """Let those of *roles* continue that are paused, and check what they have caught up on."""
        if "reconcile" in roles and self.reprocessing:
            roles = ("detect", *roles)
            self.end_interrupted_runs(self.jobs.photos_of(self.reprocessing))
        for role in [role for role in ROLES if role in roles and role in self.service.paused]:
            self.service.resume(role)
            if role == "detect":
                self.has_stale_message = False
                for photo in self.library.living:
                    if photo.running:
                        self.check.photo(photo)
            self.follow_jobs()
            self.settle()

    def settle(self) -> None:
        """Wait until the running roles have removed and archived what they should."""
        if "reconcile" not in self.service.paused:
            self.service.eventually(self.check.stored_data)
            if "archive" not in self.service.paused:
                self.service.eventually(self.check.archive_is_complete)

    # The visitor

    @has_photos
    @rule(number=photos)
    @at_most_every(5)
    def visit(self, number: int) -> None:
        """Request an on-demand size, and let all other callers look too."""
        photo = self.pick(number)
        self.check.requests(photo, [(VISITOR, f"/photos/{photo.id}/{SIZE}")])
        self.check.photo(photo, thoroughly=True)

    # The cache and the webhook receiver

    @precondition(lambda self: not self.cache.down)
    @rule()
    @at_most_every(10)
    def cache_goes_down(self) -> None:
        self.cache.down = True
        self.cache.refused.clear()

    @precondition(lambda self: self.cache.down)
    @rule(after_all_retries=st.booleans())
    def cache_comes_back(self, after_all_retries: bool) -> None:
        def has_refused_all_attempts() -> None:
            for photo in self.check.stale().values():
                assert self.cache.refused[photo.id] >= ATTEMPTS, f"no purge of {photo.word} is owed"

        if after_all_retries:
            self.service.eventually(has_refused_all_attempts)
        self.cache.down = False
        self.replay_until(self.check.cache_is_purged)
        self.finish_erasures()

    @precondition(lambda self: not self.receiver.down)
    @rule()
    @at_most_every(10)
    def receiver_goes_down(self) -> None:
        self.resume("reconcile")  # it records the dead letters
        self.replay_until(self.check.events_are_reported)
        self.receiver.hang()

    @precondition(lambda self: self.receiver.down)
    @rule(after_all_retries=st.booleans())
    def receiver_comes_back(self, after_all_retries: bool) -> None:
        def has_refused_all_attempts() -> None:
            for photo_id in self.check.unreported:
                assert len(self.check.attempts_to_report(photo_id)) >= ATTEMPTS, photo_id

        self.resume("reconcile")
        if after_all_retries:
            self.receiver.fail()
            self.service.eventually(has_refused_all_attempts)
        self.receiver.come_back()
        self.check.webhooks()
        self.replay_until(self.check.events_are_reported)

    def replay_until(self, check: Callable[[], None]) -> None:
        """Replay dead letters, as the operator does after an outage, until *check* passes."""

        def replay_and_check() -> None:
            self.service.call(OPERATOR, "POST", "/dead/replay")
            check()

        self.service.eventually(replay_and_check)

    def finish(self) -> None:
        """End all outages, and check everything once more."""
        self.resume(*ROLES)
        if self.cache.down:
            self.cache_comes_back(after_all_retries=False)
        self.receiver_comes_back(after_all_retries=False)
        self.check.everything()
        self.check_shares()
        self.check.originals_exist()
        self.settle()
        # Otherwise RabbitMQ would keep these messages during all later examples.
        for group in self.service.call(OPERATOR, "GET", "/dead")["groups"]:
            selected = {"fingerprint": group["fingerprint"]}
            self.service.call(OPERATOR, "POST", "/dead/discard", json=selected)
        self.finished = True

    def teardown(self) -> None:
        if not isinstance(sys.exception(), Exception):  # Hypothesis calls this after failures too
            self.resume(*ROLES)
            self.service.eventually(self.check.verify_passes)
            self.finish()
