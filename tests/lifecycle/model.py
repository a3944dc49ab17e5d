"""What the manual promises: who may see which pixels and texts, and what each owner is charged.

This module imports nothing from the product, so that it cannot share the product's mistakes. Where
the manual allows several results, ``Photo.allow`` lists them, and ``Photo.observe`` continues with
the one that the service has chosen. The model excuses no fault. A promise that the product does
not keep yet is a test that is expected to fail, which a comment names if it affects a rule.

Two promises compare a photo with a *twin*, which exists only here:

- A restored photo is no more public than a twin that was never deleted. So the actions ignore
  whether a photo is in the trash, and ``Photo.undeleted_twin`` gets the presets that it has missed.
- A dismissed report changes nothing. So ``Photo.unreported_twins`` get every action but the hold,
  and a dismissal gives the photo their verdict.

history.py has a third twin, for jobs that were undone. job_model.py has the promises about jobs.
"""

from collections.abc import Callable, Collection
from copy import deepcopy
from dataclasses import dataclass, field, replace
from functools import wraps
from itertools import chain, combinations, product
from typing import Any, NamedTuple

from lifecycle.history import KEY, OWNER, History, Request, now
from lifecycle.pictures import SIDE, File
from lifecycle.presets import (
    DETAILS,
    LISTED_WORD,
    PHOTOS,
    PICTURES,
    STAGE_FLAG,
    Choice,
    Gets,
    Preset,
)

VISITOR, BACK_END, MODERATOR, OPERATOR = "visitor", "back-end", "moderator", "operator"
"""Every other caller is the id of an owner, who uses a token."""

ORIGINAL, CLEAN, WATERMARKED, SIZE = "original", "size-l", "size-l-watermarked", "w16"
SECOND_SIZE = "size-m"
BLURRED = "size-l-blurred"
CROP = f"w{SIDE}-16x9.png"  # no picture is wider, so this is the largest crop of that ratio
MAX_PHOTOS, MAX_BYTES = 3, 100_000  # the quota of each owner; only a padded file exceeds the bytes
MAX_LISTED_REPORTS = 20
MAX_QUEUED = 1  # unfinished photos of an owner, while owners take turns
# ``random`` ignores the sign of a seed, so these seeds are far from those of the other files.
SPAM = File(-24_001)  # the moderator has imported its hash into the blocklist
LOOKALIKE = File(-100_010)  # only its mirror image is on the blocklist
COPIED = File(-24_003)  # several photos have it, so no moderator blocks it
MIRRORED_HASH = "bbf4d8fb0c550628"
RELEASED = frozenset({None, "passed", "approved"})
WAITING = frozenset({"review", "blocked"})
DECIDED = frozenset({"approved", "rejected"})
CREATORS = ("X", "Y")  # short enough for the watermark of a tiny picture
FIXED_CREATOR = "Z"
LICENCES = tuple(f"https://creativecommons.org/licenses/{kind}/4.0/" for kind in ("by", "by-nd"))


class Edit(NamedTuple):
    request: dict[str, Any] | None
    quadrants: str  # the colours that remain of the layout RGBY, in reading order
    region: tuple[float, ...]  # where the middle of the original's top left quadrant is
    crop_size: tuple[int, int] = (64, 36)


EDITS = {
    "none": Edit(None, "RGBY", (0.125, 0.125, 0.25, 0.25)),
    "left half": Edit({"crop": [0, 0, 0.5, 1]}, "RRBB", (0.25, 0.125, 0.5, 0.25), (32, 18)),
    "top half": Edit({"crop": [0, 0, 1, 0.5]}, "RGRG", (0.125, 0.25, 0.25, 0.5), (56, 32)),
    "rotated": Edit({"rotate": 90, "crop": None}, "BRYG", (0.625, 0.125, 0.25, 0.25)),
    "left half, rotated": Edit(
        {"rotate": 90, "crop": [0, 0, 1, 0.5]}, "BRBR", (0.625, 0.25, 0.25, 0.5), (56, 32)
    ),
    "top half, rotated": Edit(
        {"rotate": 90, "crop": [0.5, 0, 0.5, 1]}, "RRGG", (0.25, 0.125, 0.5, 0.25), (32, 18)
    ),
}
ROTATED = {"none": "rotated", "left half": "left half, rotated", "top half": "top half, rotated"}
"""What each edit that is not rotated yet becomes if a request names only the rotation."""
WHOLE = EDITS["none"].quadrants


class Report(NamedTuple):
    kind: str
    hold: bool


Reports = tuple[Report, ...]


class Decision(NamedTuple):
    """An approval or a rejection, with the state that it has replaced."""

    verdicts: frozenset[str | None]  # the possible ones, without the hold of reports
    reports: Reports  # it has closed them
    blocklisted: frozenset[File]
    new_pictures: int


class Credits(NamedTuple):
    creator: str | None
    copyright: str | None
    licence: str | None


class FormerPicture(NamedTuple):
    """What a photo showed until a replacement."""

    file: File
    edit: str
    covered: bool
    released_whole: bool


def also_for_twins(action: Callable[..., None]) -> Callable[..., None]:
    """Apply *action* to a photo, and to its twins that no report holds."""

    @wraps(action)
    def for_all(photo: Photo, *arguments: Any, **options: Any) -> None:
        twins = photo.unreported_twins()
        photo.without_hold = frozenset()  # so that the actions within this one skip the twins
        for each in (photo, *twins):
            action(each, *arguments, **options)
        photo.without_hold = frozenset().union(*(twin.possible("verdict") for twin in twins))

    return for_all


@dataclass(kw_only=True)
class Photo:
    """A photo. All its texts contain ``word``, and nothing else does."""

    id: str
    word: str
    file: File
    owner: str | None
    rules: Preset
    caption: str | None
    creator: str | None
    folder: str | None = None
    copyright: str | None = None  # from the latest file that had one
    copyright_cleared: bool = False  # by an edit, which overrides every file
    copyright_was_cleared: bool = field(default=False, compare=False)  # a restore may forget it
    drawn: str | None = None  # the creator that the watermark shows
    licence: str | None = None  # no file has one
    embedded: Credits | None = None  # in the metadata of the renditions; None if unknown
    edit: str = "none"
    covered: bool = False  # the ``region`` of its edit
    hidings: History = field(default_factory=History)
    verdict: str | None = None
    blocklisted: frozenset[File] = frozenset()  # the files that its rejections have added
    former_files: tuple[File, ...] = ()  # one for each replacement
    former_pictures: tuple[FormerPicture, ...] = ()
    lost_files: frozenset[File] = frozenset()  # the former files that no backup had
    due_in_archive: frozenset[File] = frozenset()  # the former files that were not held
    reports: Reports = ()  # the open ones
    decisions: tuple[Decision, ...] = ()  # those since the latest restore that undos can reach
    lost_decisions: bool = field(default=False, compare=False)  # a restore has left doubt about it
    closed: frozenset[Reports] = frozenset({()})  # by the decisions from before that restore
    held_before_restore: bool = field(default=False, compare=False)  # before the latest of those
    without_hold: frozenset[str | None] = frozenset()  # its possible verdicts without those reports
    evidence: File | None = None  # the file that a moderator believes to be preserved
    was_preserved: bool = False
    deletions: History = field(default_factory=History)
    uploaded_at: int = field(default=0, compare=False)  # after the hiding of a private upload
    deleted_at: int = field(default=0, compare=False)  # when it has entered the trash
    undeletions: int = field(default=0, compare=False)
    missed_preset: Preset | None = field(default=None, compare=False)  # asked for in the trash
    has_pending_run: bool = False  # it has got a preset in the trash
    undetected: bool = field(default=False, compare=False)  # in the trash, its verdict is pending
    trashed: bool = False  # it is deleted, and can be restored
    owner_may_restore: bool = False
    erased: bool = False  # while it is preserved, the erasure waits
    erased_by_owner: bool = False
    running: bool = False  # its run waits for detection; the other fields describe its outcome
    deferred: bool = False  # it waits for its owner's turn, or in an import; it is ``running`` too
    imported: bool = field(default=False, compare=False)
    was_done: bool = field(default=False, compare=False)  # so it waits for its turn in a job
    run_replaces: bool = field(default=False, compare=False)  # its latest run has a new file
    takedowns: int = 0
    new_pictures: int = field(default=0, compare=False)  # its edits and replacements
    presets: frozenset[Preset] = frozenset()  # those that it has had since its latest takedown
    moderated: bool = False  # it was held or judged at some time
    released_whole: bool = False  # it was released at some time without a crop or a cover
    former_owners: frozenset[str | None] = frozenset()  # its earlier events name them
    reprocessings: int = 0
    preset_chosen_at: int = field(default=0, compare=False)  # no older job undoes that choice
    preset_offered_at: int = field(default=0, compare=False)  # an older job may yield to that
    uploaded_with: Preset
    deep_combinations: int = 0  # how often a combined preset was combined again
    exempt: bool = field(default=False, compare=False)  # an approval may override the blocklist
    restored: bool = field(default=False, compare=False)
    gated: bool = False  # it had a gate at some time
    uncovered: bool = field(default=False, compare=False)  # a lost cover has held it at some time
    swapped: bool | None = field(default=False, compare=False)  # see ``may_approve_blindly``
    revision: int = field(default=0, compare=False)
    seen: int = field(default=0, compare=False)  # the revision that the moderator saw last
    seen_file: File | None = field(default=None, compare=False)  # the file of that revision
    replaced_unseen: bool = field(default=False, compare=False)  # it has had another file since
    allowed: dict[str, set[Any]] = field(default_factory=dict)

    def allow(self, **values: set[Any]) -> None:
        """Let each of these fields have any of several values, until it is observed."""
        self.allowed |= values

    def possible(self, name: str) -> set[Any]:
        """Return the values that a field may have. The trash hides some from ``observe``."""
        return set(self.allowed.get(name, {getattr(self, name)}))

    def observe(self, **values: Any) -> None:
        """Compare the fields with what the service reports."""
        for name, value in values.items():
            allowed = self.allowed.pop(name, {getattr(self, name)})
            assert value in allowed, f"{self.word}: {name} is {value!r}, not one of {allowed}"
            setattr(self, name, value)
        if "verdict" not in values:
            return
        alike = {each for each in self.presets if each.access == self.rules.access}
        self.presets = frozenset({self.rules, *alike})
        self.gated |= self.rules.detected is not None
        if not self.is_held:
            self.without_hold = frozenset()
        for verdict in self.without_hold or {self.verdict}:
            self.moderated |= verdict not in (None, "passed")
            self.released_whole |= verdict in (None, "passed")
            self.released_whole |= verdict == "approved" and not self.hides_parts

    def unreported_twins(self) -> list[Photo]:
        """Return what the photo could be now if its open reports had asked for no hold."""
        twins = []
        for verdict in self.without_hold:
            twin = deepcopy(self)
            twin.allowed.pop("verdict", None)
            twin.verdict, twin.reports, twin.without_hold = verdict, (), frozenset()
            twins.append(twin)
        return twins

    def undeleted_twin(self) -> Photo:
        """Return what a restored photo would be if it had never been in the trash."""
        twin = deepcopy(self)
        if self.missed_preset:
            twin.creator = self.drawn or self.creator  # a hold for other pixels would not count
            twin.reprocess(self.missed_preset)
        return twin

    @property
    def deleted(self) -> bool:
        return bool(self.deletions.standing)

    @property
    def private(self) -> bool:
        return bool(self.hidings.standing)

    @property
    def owner_may_publish(self) -> bool:
        return self.hidings.parties == {OWNER}

    @property
    def state(self) -> str:
        """What hidings and deletions have made of it, whatever its preset and verdict."""
        if not self.deleted:
            return "private" if self.private else "public"
        if not self.trashed:
            return "destroyed"
        return "private in the trash" if self.private else "in the trash"

    @property
    def preserved(self) -> bool:
        return self.evidence is not None

    @property
    def is_held(self) -> bool:
        """Whether an open report asks for a hold."""
        return any(report.hold for report in self.reports)

    @property
    def preset(self) -> str:
        return self.rules.name

    @property
    def cropped(self) -> bool:
        return set(EDITS[self.edit].quadrants) != set(WHOLE)

    @property
    def hides_parts(self) -> bool:
        return self.cropped or self.covered

    @property
    def renditions(self) -> tuple[str, ...]:
        clean = (SECOND_SIZE, CLEAN) if Gets.SECOND_SIZE in self.rules.gets else (CLEAN,)
        if self.rules.blurred:
            return (*clean, BLURRED)
        return (*clean, WATERMARKED) if self.rules.watermarked else clean

    @property
    def gone(self) -> bool:
        """Whether it is deleted for good, and its files may go."""
        return self.deleted and not self.trashed and not self.preserved

    @property
    def waits_for_review(self) -> bool:
        if self.deleted:
            return self.trashed and bool(self.reports)
        return self.verdict in WAITING or bool(self.reports)

    @property
    def kept_files(self) -> frozenset[File]:
        """The originals that the storage or the archive must have."""
        return frozenset() if self.gone else self.due_in_archive | {self.file}

    @property
    def appearance(self) -> tuple[object, ...]:
        """A value that changes only if the pixels of a rendition do."""
        rules = self.rules
        return self.file, self.edit, self.covered, rules.watermarked, rules.blurred, self.drawn

    # Who sees what

    def quadrants(self, picture: str) -> str:
        """Return what *picture* shows to those who may see it."""
        kept = WHOLE if picture == ORIGINAL else EDITS[self.edit].quadrants
        return kept.translate(str.maketrans(WHOLE, self.file.layout))

    @property
    def crops(self) -> set[tuple[tuple[int, int], str]]:
        """The sizes and corners that CROP may have, wherever the focal point is."""
        top, bottom = self.quadrants(CROP)[:2], self.quadrants(CROP)[2:]
        return {(EDITS[self.edit].crop_size, each) for each in (top * 2, top + bottom, bottom * 2)}

    @property
    def may_have_text(self) -> bool:
        """Whether the text of its sign may be stored and found."""
        is_visible = self.file.has_sign and not self.cropped and not self.deleted
        return is_visible and self.rules.reads_text

    @property
    def stage_flags(self) -> set[str]:
        """The flags of review stages. They follow the gate through every edit, file and preset."""
        has_stage = Gets.FLAGGED not in self.rules.gets
        return {f"inspect/{STAGE_FLAG}"} if has_stage else set()

    @property
    def needs_key(self) -> bool:
        """Whether all its pictures need a key, its owner's token or a signed URL."""
        return self.private or self.rules.signed

    @property
    def public(self) -> bool:
        return any(self.shows(VISITOR, name) for name in self.renditions)

    def shows_status(self, caller: str) -> bool:
        return caller in (BACK_END, OPERATOR, self.owner)

    def shows(self, caller: str, picture: str, *, signed_url: bool = False) -> bool | None:
        """Return whether *caller* gets *picture*; None if the manual allows both."""
        if picture not in (ORIGINAL, SIZE, CROP, *self.renditions):
            return False
        if caller == MODERATOR:
            return self._shows_moderator(picture)
        if self.deleted:
            return False
        is_clean = picture in (ORIGINAL, CLEAN, SECOND_SIZE)
        withheld = is_clean and self.rules.withholds_clean
        needs_key = self.needs_key or picture == ORIGINAL or (is_clean and self.rules.watermarked)
        has_key = signed_url or self.shows_status(caller)
        if self.verdict not in RELEASED or withheld or (needs_key and not has_key):
            return False
        if picture == ORIGINAL and self.hides_parts and self.verdict is not None:
            return None if self.released_whole else False
        # An owner's token finds only that owner's photos, but the pictures are public anyway.
        return True if has_key or caller == VISITOR else None

    def redirects(self, picture: str) -> bool:
        """Return whether a visitor who asks for *picture* is sent to the watermarked copy."""
        has_copy = picture == CLEAN and not self.rules.withholds_clean
        return has_copy and bool(self.shows(VISITOR, WATERMARKED))

    def _shows_moderator(self, picture: str) -> bool | None:
        if self.trashed or not self.deleted:
            return self.verdict is not None or bool(self.reports) or self.preserved
        if not self.preserved:
            return False
        return True if picture == ORIGINAL else None  # the evidence is the original

    @property
    def served_without_hold(self) -> set[str]:
        """The pictures that only the hold of a report keeps from the back end."""
        twins = self.unreported_twins()
        pictures = (ORIGINAL, *self.renditions) if twins else ()
        return {name for name in pictures if all(twin.shows(BACK_END, name) for twin in twins)}

    @property
    def may_approve_blindly(self) -> bool | None:
        """Whether an approval without a revision succeeds; None if both results are possible.

        It does not if the held photo got a new text or a new picture since its approval.
        """
        if self.verdict in RELEASED:
            return True
        return None if self.swapped is None else not self.swapped

    # Actions

    def _take_down(self) -> None:
        """Note a change that no restore of the database may undo, nor the preset that it had."""
        self.takedowns += 1
        self.presets = frozenset(self.possible("rules"))

    @also_for_twins
    def run(self) -> None:
        """Make the pictures again. An approval stays, unless the preset holds the new watermark."""
        self.embedded = Credits(self.creator, self.copyright, self.licence)
        self.run_replaces = False
        self.running = self.rules.detected is not None
        before, self.drawn = self.drawn, self.creator if self.rules.credited else None
        if self.drawn not in (None, before):
            self._swap()
            if self.verdict == "approved" and self.rules.holds_drawn(self.drawn):
                self.verdict = "review"
                self._take_down()
        if self.rules.detected is None and self.verdict in RELEASED:
            self.allow(verdict={self.verdict, None})  # without a gate, a run may drop the verdict
        self._check_blocklist()

    def change_texts(self, current: Preset, **texts: str | None) -> None:
        """Edit *texts*. The own and the *current* preset check the new ones, and hold at once."""
        changed = {name: text for name, text in texts.items() if text != getattr(self, name)}
        is_checked = Gets.WITH_WORD not in self.rules.gets & current.gets
        has_word = any(LISTED_WORD in text.split() for text in changed.values() if text)
        if is_checked and has_word:
            if (self.without_hold or {self.verdict}) & RELEASED:
                self._take_down()
            self._swap()
            self._hold()
        elif changed.keys() - {"folder"}:
            self._swap()
        elif self.swapped is False:
            self.swapped = None  # it may be a change that a text of the file stays removed
        for name, text in changed.items():
            setattr(self, name, text)
        is_embedded = Gets.METADATA in self.rules.gets and changed.keys() & set(Credits._fields)
        if is_embedded or (self.rules.credited and "creator" in changed):
            self.run()

    @also_for_twins
    def _hold(self) -> None:
        if self.verdict in RELEASED:
            self.verdict = "review"

    def end_deferral(self) -> None:
        """Let the photo have its turn. From now on, only detection can delay it."""
        self.deferred = False
        self.running = self.rules.detected is not None

    def _check_blocklist(self) -> None:
        """Hold a file that is on the blocklist, unless a moderator has decided."""
        if self.file == SPAM and self.verdict not in ("approved", "rejected"):
            unblocked = self.possible("verdict") if self.exempt else set()
            self.allow(verdict=unblocked | {"blocked"})
        elif self.file == SPAM and None in self.allowed.get("verdict", ()):
            self.allow(verdict={"approved", None, "blocked"})
        elif self.verdict == "blocked":  # another file does not release it
            self.allow(verdict=set(WAITING))
        elif self.file == LOOKALIKE and self.verdict == "passed" and self.rules.detected:
            self.allow(verdict={"review", "passed"} if self.exempt else {"review"})

    def _swap(self) -> None:
        if self.verdict not in RELEASED:
            self.swapped = True
        elif self.swapped is False:
            self.swapped = None  # the manual does not say whether a later hold looks back

    @also_for_twins
    def change_edit(self, edit: str) -> None:
        if edit == self.edit:
            return
        if not set(EDITS[edit].quadrants) <= set(EDITS[self.edit].quadrants):
            self._swap()
        self.edit = edit
        self._judge_again()

    @also_for_twins
    def change_cover(self, *, covered: bool) -> None:
        if covered == self.covered:
            return
        if not covered:
            self._swap()
        self.covered = covered
        self._judge_again(uncovers=not covered)

    @also_for_twins
    def replace(self, file: File) -> None:
        uncovers = self.covered
        self._swap()
        self.former_files += (self.file,)
        former = FormerPicture(self.file, self.edit, self.covered, self.released_whole)
        self.former_pictures += (former,)
        if self.verdict in RELEASED:
            self.due_in_archive |= {self.file}
        self.replaced_unseen |= file != self.file
        self.file, self.edit, self.covered = file, "none", False
        if file.copyright and not self.copyright_cleared:
            self.copyright = file.copyright
        self.released_whole = False
        self._judge_again(uncovers=uncovers)
        self.run_replaces = True
        if not self.possible("verdict") & RELEASED:
            self.swapped = True

    def _judge_again(self, *, uncovers: bool = False) -> None:
        self._take_down()
        self.new_pictures += 1
        self.exempt = False
        self.uncovered |= uncovers
        if self.verdict == "approved" or (uncovers and self.verdict in RELEASED):
            self.verdict = "review"
        elif self.verdict in RELEASED:
            self.verdict = self.rules.detected
        self.run()

    def _change_preset(self, preset: Preset) -> None:
        before, self.rules = self.rules, preset
        loses_something = before.gets not in preset.gets
        if loses_something:
            self.preset_chosen_at = now()
        if preset.combinations > 1:
            self.deep_combinations += 1
        begins_to_hold = self.verdict in (None, "passed") and self.rules.detected == "review"
        if begins_to_hold or loses_something or before.access != self.rules.access:
            self._take_down()
        self.reprocessings += 1

    @also_for_twins
    def take_current_preset(self, current: Preset, choice: Choice, *, by_owner: bool) -> None:
        """Take the preset of the file for an edit. An owner escapes neither it nor the own one."""
        if current == self.rules:
            return
        self.preset_offered_at = now()
        if by_owner and self.rules.is_chosen(choice):
            escaped = self.rules.gets & ~current.gets & ~DETAILS
            assert not escaped, f"visitors get {escaped} after the owner's edit of {self}"
            return
        self._change_preset(self._with_restrictions(current, choice) if by_owner else current)
        if self.verdict in (None, "passed"):
            self.verdict = self.rules.detected
        self.swapped = self.swapped or None

    def _with_restrictions(self, preset: Preset, choice: Choice) -> Preset:
        """Visitors gain no picture. Only another gate replaces a gate, and only after a verdict."""
        own = self.rules
        checks = PHOTOS if self.undetected or not preset.gate else choice.checks
        combined = preset.keeping(own, PICTURES | checks, choice)
        keeps_watermark = own.watermarked and not preset.watermarked
        changed = own.gets & ~preset.gets if self.trashed else own.gets ^ preset.gets
        if keeps_watermark and Gets.SECOND_SIZE in changed:
            # The manual lets such a photo keep its renditions, in the trash behind signed URLs.
            gets = (combined.gets & ~DETAILS) | (own.gets & DETAILS)
            return replace(combined, gets=gets & ~Gets.UNSIGNED if self.trashed else gets)
        return combined

    def reprocess(self, preset: Preset, *, is_named: bool = True) -> None:
        self._note_choice(preset, is_named=is_named)
        self._run_with(preset)

    def _note_choice(self, preset: Preset, *, is_named: bool) -> None:
        """A request that neither names nor changes the preset has chosen nothing."""
        if is_named or preset.version != self.rules.version:
            self.preset_chosen_at = now()

    @also_for_twins
    def _run_with(self, preset: Preset) -> None:
        self._change_preset(preset)
        if self.verdict not in (None, "passed"):
            self.run()
            return
        self.verdict, swapped = self.rules.detected, self.swapped
        self.run()
        self.swapped = swapped  # it enters the review queue with its new pictures

    @also_for_twins
    def complete_check(self, preset: Preset) -> None:
        """Reprocess a photo that only the preset UNCHECKED has held. That hold was no finding."""
        if self.verdict == "review" and not self.is_held:
            self.verdict = "passed"
        self.reprocess(preset)

    @also_for_twins
    def reprocess_in_trash(self, preset: Preset, choice: Choice, *, is_named: bool) -> None:
        """Take *preset*, but lose no restriction. The run waits for the restore."""
        self.missed_preset = None
        combined = self._with_restrictions(preset, choice)
        self._note_choice(combined, is_named=is_named)
        if combined == self.rules:
            return
        self._change_preset(combined)
        if self.undetected or self.verdict in (None, "passed"):
            self.verdict = self.rules.detected
        self.has_pending_run, self.swapped = True, None
        self._check_blocklist()

    @also_for_twins
    def replace_run(self, preset: Preset, choice: Choice, *, is_undetected: bool) -> None:
        """Abandon the run for one with *preset*. A photo that awaits a verdict keeps its checks."""
        self.gated |= self.rules.detected is not None  # ``observe`` has not seen the abandoned run
        rules = preset
        if self.is_held:  # the hold hides whether it awaits a verdict
            rules = preset.keeping(self.rules, choice.checks, choice)
        if is_undetected:
            rules = preset.keeping(self.rules, PHOTOS, choice)
            self.allowed.pop("verdict", None)
            self.verdict = None
        self.reprocess(rules)
        if self.file == SPAM and is_undetected:
            self.allow(verdict=set(WAITING))
        self.swapped = None

    def hide(self, *, by_owner: bool) -> None:
        request = Request(OWNER if by_owner else KEY, now())
        self.change_hidings(self.hidings.plus(request))

    def publish(self, *, by_owner: bool) -> None:
        """Undo ``hide``. A token is ignored if anybody else wants the photo hidden."""
        if self.private and (self.owner_may_publish or not by_owner):
            self.change_hidings(self.hidings.revoked(OWNER if by_owner else KEY))

    def change_hidings(self, hidings: History) -> None:
        before = self.private, self.owner_may_publish
        self.hidings = hidings
        if (self.private, self.owner_may_publish) != before:
            self._take_down()

    def transfer(self, owner: str) -> None:
        self.former_owners |= {self.owner}
        self.owner = owner
        if self.rules.credited:  # the watermark may show the owner's name
            self.run()

    def preserve(self) -> None:
        """Keep the file that the moderator saw. No owner takes evidence out of the trash."""
        self.evidence, self.was_preserved = self.seen_file, True
        if self.trashed:
            self.owner_may_restore = False

    def see(self) -> None:
        self.seen, self.seen_file, self.replaced_unseen = self.revision, self.file, False

    def has_event_for(self, report: Report) -> bool:
        """Once the list is full, only the first appeal and the first hold must have an event."""
        if len(self.reports) < MAX_LISTED_REPORTS:
            return True
        if report.hold and not self.is_held:
            return True
        is_appealed = any(each.kind == "appeal" for each in self.reports)
        return report.kind == "appeal" and not is_appealed

    def report(self, report: Report) -> None:
        if report.hold and not self.is_held:
            self.without_hold = frozenset(self.possible("verdict"))
        self.reports += (report,)
        if report.hold and self.verdict in RELEASED:
            self.verdict = "review"
            self._take_down()

    def dismiss(self) -> None:
        """Leave the photo as if it had never got its open reports."""
        if self.is_held:
            self.allow(verdict=set(self.without_hold))
            self.swapped = self.swapped and None
        self.reports = ()

    def _decide(self, verdict: str) -> None:
        """Close the reports, and note what an undo brings back. A repetition changes nothing."""
        if self.reports or self.verdict != verdict:
            verdicts = self.without_hold if self.is_held else frozenset({self.verdict})
            if (self.running or self.undetected) and not verdicts & DECIDED:
                verdicts |= {"passed"}  # it may be pending, so that a later run judges it
            decision = Decision(verdicts, self.reports, self.blocklisted, self.new_pictures)
            self.decisions += (decision,)
        self.verdict, self.reports = verdict, ()

    def approve(self) -> None:
        self._decide("approved")
        self.swapped, self.exempt = False, True
        self.blocklisted -= {self.file}

    def reject(self, *, blocklist: bool) -> None:
        if self.verdict != "rejected":
            self._take_down()
        self._decide("rejected")
        if blocklist and not self.replaced_unseen:
            self.blocklisted |= {self.file}

    @property
    def was_held_before_decision(self) -> bool:
        """Whether moderation certainly kept the photo from visitors before its latest decision."""
        if self.verdict not in DECIDED:
            return False
        if not self.decisions:
            return self.held_before_restore
        latest = self.decisions[-1]
        return not latest.verdicts & RELEASED or any(report.hold for report in latest.reports)

    def undo(self) -> None:
        """Return to the state before the latest decision."""
        blocklisted = self.blocklisted
        self.blocklisted -= {self.file}
        if self.verdict not in DECIDED:
            return
        was_approved = self.verdict == "approved"
        self.swapped = self.swapped or None
        if not self.decisions:
            self._undo_unknown_decision()
            return
        decision = self.decisions[-1]
        self.decisions = self.decisions[:-1]
        verdicts = set().union(*(self._restored(each, decision) for each in decision.verdicts))
        if verdicts == {"rejected"}:
            self._take_down()
        if "rejected" in verdicts and self.file in decision.blocklisted:
            # Only an approval has removed the entry.
            self.blocklisted = blocklisted | {self.file} if was_approved else blocklisted
        self._reopen(verdicts, {decision.reports})

    def _restored(self, verdict: str | None, decision: Decision) -> set[str | None]:
        """Return what may become of a *verdict* that the undone *decision* had replaced."""
        if verdict == "rejected":
            return {"rejected"}
        detected = self._detected_verdicts()
        if verdict in (None, "passed"):
            return detected
        held = (detected & WAITING) | {"review" if verdict == "approved" else verdict}
        if verdict == "approved" and decision.new_pictures == self.new_pictures:
            return held | {"approved"}  # unless a text has changed
        return held

    def _detected_verdicts(self) -> set[str | None]:
        if self.file == SPAM:
            return {"blocked"}
        if self.file == LOOKALIKE and self.rules.detected:
            return {"review"}
        detected = {self.rules.detected} if self.rules.detected else {None, "passed"}
        # The gate of an earlier run may have held it.
        return detected | {"review"} if self.gated or self.uncovered else detected

    def _undo_unknown_decision(self) -> None:
        """Undo a decision from before a restore, or an approval that a dismissal brought back."""
        verdicts = self._detected_verdicts() | self._held_as
        if self.lost_decisions:
            verdicts |= DECIDED
        self.held_before_restore = False
        self._reopen(verdicts, self.closed | {()})

    def _reopen(self, verdicts: set[str | None], closed: Collection[Reports]) -> None:
        """Allow *verdicts*, and reopen one of the *closed* reports, whose hold applies again."""
        self.allow(reports={each + self.reports for each in closed})
        self.without_hold = frozenset(verdicts)
        self.exempt = "approved" in verdicts
        held = {"review" if each in RELEASED else each for each in verdicts}
        holds = [any(report.hold for report in reports) for reports in self.allowed["reports"]]
        if all(holds):
            self.allow(verdict=held)
        else:
            self.allow(verdict=held | verdicts if any(holds) else verdicts)

    def end_undo(self) -> None:
        """Note the observed result of an undo. No undo reaches past an undecided state."""
        if self.verdict not in DECIDED:
            self.decisions, self.closed = (), frozenset({()})
            self.lost_decisions = self.held_before_restore = False

    def delete(self, request: Request, *, trash: bool) -> None:
        """Delete the photo. If anybody but its owner repeats that, the owner cannot restore it."""
        if not self.deleted:
            self.takedowns += 1
            self.trashed, self.owner_may_restore = trash, True
            self.deleted_at = now()
        self.deletions = self.deletions.plus(request)
        self.owner_may_restore &= request.party == OWNER

    def erase(self, *, by_owner: bool = False) -> None:
        self.delete(Request(OWNER if by_owner else KEY, now()), trash=False)
        self.trashed = False
        self.erased |= not by_owner
        self.erased_by_owner |= by_owner

    def undelete(self) -> None:
        self.change_deletions(self.deletions.revoked(KEY))

    def change_deletions(self, deletions: History) -> None:
        """Restore the deleted photo, unless somebody still wants it deleted."""
        self.deletions = deletions
        if not self.deleted:
            self._leave_trash()

    @also_for_twins
    def _leave_trash(self) -> None:
        """Take the photo out of the trash. Only the blocklist or a run may change its verdict."""
        self._take_down()
        self.trashed = False
        self.undeletions += 1
        if "creator" in self.allowed:
            self._run_after_recovery()
        elif self.has_pending_run:
            self.run()
            self.swapped = None
        self.has_pending_run = self.undetected = False
        verdicts = self.possible("verdict")
        undecided = verdicts - {"approved", "rejected"}
        if self.file == SPAM and undecided:
            unblocked = verdicts if self.exempt else verdicts - {None, "passed"}
            self.allow(verdict=unblocked | {"blocked"})
        if self.file == LOOKALIKE and undecided:
            self.allow(verdict=verdicts | {"review"})
        if self.running and not self.swapped:  # the run starts again, and may draw its watermark
            self.swapped = None

    def _run_after_recovery(self) -> None:
        """Allow the results of a run. The trash hides whether ``recover`` has asked for one."""
        verdicts = self.possible("verdict")
        if self.rules.credited:
            self.allow(drawn=self.possible("drawn") | self.possible("creator"))
            if "approved" in verdicts and any(map(self.rules.holds_drawn, self.possible("drawn"))):
                verdicts.add("review")
        else:
            self.allow(drawn={None})
        if self.rules.detected is None and verdicts & RELEASED:
            verdicts.add(None)
        self.allow(verdict=verdicts)
        self.running = self.rules.detected is not None and (self.has_pending_run or self.undetected)

    def restore(
        self, saved: Photo | None, earlier_owners: set[str | None], preset: Preset | None
    ) -> None:
        """Keep every takedown. Other changes since the backup, which has *saved*, may be lost.

        The backup names the *earlier_owners*. *preset* is that of ``recover --preset``.
        """
        self.restored, self.swapped, self.missed_preset = True, None, None
        self.owner_may_restore = False  # a key may have deleted it again since the backup
        is_unchanged = saved == self
        self._lose_decisions(saved)
        if is_unchanged or self.erased:
            return
        self.hidings = self.hidings.after_restore(saved.hidings if saved else History())
        self.deletions = self.deletions.after_restore(saved.deletions if saved else History())

        def then_or_now(name: str) -> set[Any]:
            return self.possible(name) | (saved.possible(name) if saved else {None})

        self.former_owners |= {self.owner}
        self.allow(owner={*earlier_owners, self.owner})
        if self.gone:
            return
        self.embedded = None
        # Later reports are lost. A repeated decision closes or reopens the others.
        self.allow(reports=set(self.closed))
        creators = then_or_now("creator")
        self.allow(creator=creators, drawn={None, *then_or_now("drawn"), *creators})
        self.allow(caption=then_or_now("caption") if saved else {None})
        self.allow(folder=saved.possible("folder") if saved else {None})
        self.allow(licence=saved.possible("licence") if saved else {None})
        self._restore_copyright(saved)
        self.allow(rules=self.possible("rules") | self.presets)
        self.preset_offered_at = now()
        if saved and saved.rules in self.possible("rules"):
            self.preset_chosen_at = saved.preset_chosen_at
        if saved is None:  # ``recover`` creates a document from the files
            self.reprocessings += 1
            if preset and not self.takedowns - self.deleted:
                self.allowed["rules"].add(preset)
        if self.verdict == "rejected":
            self.without_hold = frozenset({"rejected"})
            return
        # A dismissal afterwards may release only a photo that nothing but a report has held.
        released = RELEASED if (self.without_hold or self.possible("verdict")) & RELEASED else ()
        self.without_hold = frozenset({*self._held_as, *released})
        self.allow(verdict=self._verdicts_after_restore(saved))

    def _lose_decisions(self, saved: Photo | None) -> None:
        """Keep only what is certain, because ``recover`` repeats only the latest decision."""
        self.held_before_restore = self.was_held_before_decision
        self.lost_decisions = self.lost_decisions or bool(self.decisions) or self.moderated
        self.decisions = ()
        self.closed = saved.report_groups() if saved else frozenset({()})

    def report_groups(self) -> frozenset[Reports]:
        """Return each series of its reports that undos could open together."""
        groups = {()}
        closed = [decision.reports for decision in self.decisions]
        for earliest, latest in product(self.closed, self.possible("reports")):
            parts = [earliest, *closed, latest]
            for start, end in combinations(range(len(parts) + 1), 2):
                groups.add(tuple(chain(*parts[start:end])))
        return frozenset(groups)

    def _restore_copyright(self, saved: Photo | None) -> None:
        """The current file's notice applies, or else the one that the backup has."""
        self.copyright_cleared = saved is not None and saved.copyright_cleared
        if self.copyright_cleared:
            self.allow(copyright={None})
        elif self.file.copyright:
            self.allow(copyright={self.file.copyright})
        elif saved:
            self.allow(copyright=saved.possible("copyright"))
        else:  # the storage may still have a former file
            self.allow(copyright={None, *(file.copyright for file in self.former_files)})

    def keep_copyright_cleared(self) -> None:
        """Note that ``recover`` has kept a removal of the notice that the backup lacks."""
        assert self.copyright_was_cleared, f"nobody has removed the notice of {self}"
        self.copyright_cleared = True
        if not self.gone and not self.erased:
            self.allow(copyright={None})

    def _verdicts_after_restore(self, saved: Photo | None) -> set[str | None]:
        """A held photo stays held. A released one may be held if its approval is lost."""
        may_be_held = self.moderated or self.is_held or saved is None or saved.is_held
        if saved and saved.rules.gate and self.new_pictures != saved.new_pictures:
            # It has left the backup's gate, which has not passed its latest picture.
            may_be_held |= any(not preset.gate for preset in self.possible("rules"))
        verdicts = self._held_as if may_be_held else set()
        return verdicts | RELEASED if self.possible("verdict") & RELEASED else verdicts

    @property
    def _held_as(self) -> set[str | None]:
        return set(WAITING) if SPAM in (self.file, *self.former_files) else {"review"}


@dataclass(kw_only=True)
class Upload:
    """A resumable upload. *fields* are those of its photo."""

    url: str
    holder: str  # the only caller who finds it
    fields: dict[str, Any]
    offset: int
    photo: Photo | None = None
    ended: bool = False  # it was terminated, has expired, or was lost in a restore
    erased: bool = False
    restored: bool = False  # so its bytes may be lost

    @property
    def data(self) -> bytes:
        return self.fields["file"].data

    @property
    def owner(self) -> str:
        return self.fields["owner"]

    @property
    def unfinished(self) -> bool:
        return not (self.photo or self.ended or self.erased)

    def statuses(self, caller: str) -> set[int]:
        """Return the statuses that ``HEAD`` may have."""
        if caller != self.holder or self.ended or self.erased:
            return {404}
        return {404, 410} if self.photo and self.photo.deleted else {200}

    def restore(self, saved: Upload | None) -> None:
        """Return to the backup, except that an erasure stays, and so does the photo."""
        self.ended, self.restored = saved is None or saved.ended, True
        self.offset = saved.offset if saved else 0


@dataclass
class Library:
    """All photos and resumable uploads, and what the latest backup has of them."""

    photos: list[Photo] = field(default_factory=list)
    uploads: list[Upload] = field(default_factory=list)
    presets: dict[str, Preset] = field(default_factory=dict)  # as the file has them now
    backup_has_other_presets: bool = False
    files: int = 0
    takes_turns: bool = False
    unemptied: set[str | None] = field(default_factory=set)  # owners with expired, stored deletions
    banned: set[str] = field(default_factory=set)  # owners
    erased_owners: set[str] = field(default_factory=set)
    erased_since_backup: set[str] = field(default_factory=set)  # also the owners who returned
    backup: dict[str, Photo] | None = None
    saved_uploads: dict[str, Upload] = field(default_factory=dict)
    copied_owners: dict[str, str | None] = field(default_factory=dict)  # with the renditions
    absent: list[Photo] = field(default_factory=list)  # they were lost with the machine

    def new_file(self) -> File:
        self.files += 1
        return File(self.files)

    @property
    def unfinished(self) -> list[Upload]:
        return [upload for upload in self.uploads if upload.unfinished]

    @property
    def living(self) -> list[Photo]:
        return [photo for photo in self.photos if not photo.deleted]

    @property
    def deletions(self) -> list[Photo]:
        """The deleted photos, oldest deletion first."""
        deleted = [photo for photo in self.photos if photo.deleted]
        return sorted(deleted, key=lambda photo: photo.deleted_at)

    @property
    def trash(self) -> list[Photo]:
        return [photo for photo in self.deletions if photo.trashed]

    @property
    def preserved(self) -> list[Photo]:
        return [photo for photo in self.photos if photo.preserved]

    @property
    def restorable(self) -> list[Photo]:
        """The photos that are served, or that a restore could serve."""
        return self.living + self.trash

    def copies_of(self, photo: Photo) -> list[Photo]:
        return [each for each in self.restorable if each.file == photo.file and each is not photo]

    def delete(self, photo: Photo, by: str, *, trash: bool) -> None:
        party = OWNER if by == photo.owner else KEY
        photo.delete(Request(party, now()), trash=trash)

    def own_trash(self, owner: str) -> list[Photo]:
        """Return the deletions of *owner* that limit uploads. Preserved photos never do."""
        own = [each for each in self.trash if each.owner == owner and each.owner_may_restore]
        return [each for each in own if not each.was_preserved]

    def owned_by(self, owner: str) -> list[Photo]:
        return [photo for photo in self.living if photo.owner == owner]

    def charge(self, owner: str) -> dict[str, int]:
        """Quotas count all originals that are not deleted, including held ones."""
        photos = self.owned_by(owner)
        return {"photos": len(photos), "bytes": sum(len(photo.file.data) for photo in photos)}

    def used_by(self, owner: str, finishing: Upload | None = None) -> int:
        """Return how many photos count for the quota. Unfinished uploads count too."""
        uploads = [
            each for each in self.unfinished if each.owner == owner and each is not finishing
        ]
        return len(self.owned_by(owner)) + len(uploads)

    def has_room(self, owner: str, finishing: Upload | None = None) -> bool:
        return self.used_by(owner, finishing) < MAX_PHOTOS

    def trash_leaves_room(self, owner: str, photos: int, finishing: Upload | None = None) -> bool:
        """Return whether more *photos*, the owner's photos and the trash fit twice the quota."""
        stored = self.used_by(owner, finishing) + len(self.own_trash(owner))
        return stored + photos <= 2 * MAX_PHOTOS

    def add(self, *, preset: str, hidden_by: str | None, **fields: Any) -> Photo:
        rules = self.presets[preset]
        photo = Photo(
            **fields, rules=rules, uploaded_with=rules, copyright=fields["file"].copyright
        )
        if photo.owner in self.banned:  # only the back end can upload for this owner
            hidden_by = BACK_END
        if hidden_by:
            photo.hide(by_owner=hidden_by == photo.owner)
        photo.uploaded_at = now()
        photo.run()
        photo.verdict = photo.rules.detected
        unfinished = [each for each in self.owned_by(photo.owner) if each.running]
        if photo.imported or (self.takes_turns and len(unfinished) >= MAX_QUEUED):
            photo.deferred = photo.running = True
        self.photos.append(photo)
        return photo

    def erase_owner(self, owner: str, *, returns: bool) -> list[Photo]:
        """Erase the photos of *owner*, also the deleted ones, and return them."""
        photos = [photo for photo in self.photos if photo.owner == owner and not photo.erased]
        for photo in photos:
            photo.erase()
        for upload in self.uploads:
            upload.erased |= upload.owner == owner
        self.erased_since_backup.add(owner)
        for photo_id, copied_owner in self.copied_owners.items():
            if copied_owner == owner:
                self.copied_owners[photo_id] = None
        if not returns:
            self.erased_owners.add(owner)
        return photos

    def may_name(self, erased_owner: str, place: str, text: str) -> bool:
        """Return whether the manual lists this record among those that an erasure leaves."""
        if place.startswith("jobs/"):
            return True
        if not place.startswith(("archive/", "dead_letters/")):
            return False
        # No erasure finds a lost photo: test_recover_copies_the_lost_original_of_a_later_upload.
        if any(photo.id in text for photo in self.absent):
            return True
        return any(
            photo.id in text and erased_owner in photo.former_owners
            for photo in self.photos
            if photo.preserved or not photo.erased
        )

    def keeps(self, word: str) -> bool:
        """Return whether a preserved photo keeps *word*, which is its own or its owner's id."""
        return any(word in (photo.word, photo.owner) for photo in self.preserved)

    def back_up(self) -> None:
        self.backup = {photo.id: deepcopy(photo) for photo in self.photos}
        self.saved_uploads = {upload.url: deepcopy(upload) for upload in self.uploads}
        self.erased_since_backup.clear()
        self.backup_has_other_presets = False
        self.copied_owners = {}

    def restore(self, preset: str | None) -> None:
        assert self.backup is not None
        for photo in self.photos:
            saved = self.backup.get(photo.id)
            photo.restore(saved, self._earlier_owners(photo, saved), self.presets.get(preset))
        for upload in self.uploads:
            upload.restore(self.saved_uploads.get(upload.url))

    def _earlier_owners(self, photo: Photo, saved: Photo | None) -> set[str | None]:
        """Return the owners that a restore may give *photo* instead of its current owner."""
        recorded = self.copied_owners.get(photo.id, photo.owner)
        if saved is None:
            return {None if photo.gone else recorded}
        return {recorded, None if saved.owner in self.erased_since_backup else saved.owner}

    def may_lack_recorded_preset(self) -> bool:
        """Return whether a photo has had a preset since that ``recover`` may not reconstruct."""
        assert self.backup is not None
        if self.backup_has_other_presets:
            return True
        saved = {photo.id: photo.deep_combinations for photo in self.backup.values()}
        return any(photo.deep_combinations != saved.get(photo.id, 0) for photo in self.photos)

    def backup_lacks_takedown(self) -> bool:
        """Return whether the backup has a photo in a state that was taken down since."""
        assert self.backup is not None
        return any(
            (photo.erased and not saved.erased)
            or (photo.preserved and not saved.preserved)
            or (photo.takedowns != saved.takedowns and not (photo.gone and saved.deleted))
            for photo in self.photos
            if (saved := self.backup.get(photo.id))
        )
