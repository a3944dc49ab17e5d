"""Add the effects of detection to an attempt: the photo's vector and its moderation verdict.

``detect`` changes the verdict, and so does a stage whose pictures show something new
(``new_content.py``). ``detect`` also judges the photo's texts, outside its recipe. While these
stages run, a moderator may decide, or a client may change a text. The worker's update then fails,
and the worker computes the verdict again.
"""

from collections.abc import Callable, Sequence
from copy import replace
from dataclasses import dataclass, field
from typing import Final, NamedTuple, Self

from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.rules import new_content
from photo_pipeline.domain.rules.changes import Change, after_edit, same_texts
from photo_pipeline.domain.rules.published_texts import drawn_text_flags, text_flags
from photo_pipeline.domain.rules.reports import open_reports
from photo_pipeline.domain.rules.vectors import VECTOR_BYTES, expects_vector
from photo_pipeline.domain.values.moderation import Moderation
from photo_pipeline.domain.values.pictures.personal_watermark import new_texts
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.errors import UnexpectedError
from photo_pipeline.imaging.watermark.lettering import typed_and_drawn
from photo_pipeline.pipeline.worker.execution.stage_runner import Results, with_slot
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from photo_pipeline.storage.vectors import Vectors, lacking_vectors

_VERDICTS: Final = frozenset({"moderation", "before_hold"})


class _FinishedStage(NamedTuple):
    name: str
    results: Results
    make_change: Callable[..., Change]  # builds the change that ends the stage


class _VerdictInputs(NamedTuple):
    """What a verdict depends on, and others may change during a run."""

    moderation: Moderation | None
    before_hold: Moderation | None
    report_count: int
    texts_version: int

    @classmethod
    def of(cls, photo: Photo) -> Self:
        return cls(photo.moderation, photo.before_hold, photo.report_count, photo.texts_version)


@dataclass(slots=True)
class PendingDetection:
    """The verdicts that one attempt has computed, but not yet recorded."""

    vectors: Vectors
    blocklist: MongoBlocklist
    _finished_stages: list[_FinishedStage] = field(default_factory=list)  # that affect the verdict
    _judged: _VerdictInputs | None = None  # what the update expects to find
    _final_changes: dict[str | None, Change] = field(default_factory=dict)  # by stage

    async def prepare(self, photo: Photo) -> Photo:
        """Return *photo* as its stages should see it: if its vector is lost, detection runs again.

        An edit or blurred faces can make the old vector invalid. It is removed now, because the run
        may fail before detection.
        """
        if photo.run > 1 and not expects_vector(photo):
            await self.vectors.remove(photo.id, photo.run - 1)  # keeps a vector from this run
        if await lacking_vectors([photo], self.vectors):
            return with_slot(photo, DETECT, recipe=None)  # prevents the reuse of the old results
        return photo

    async def store_and_match(self, stage: str, results: Results) -> str | None:
        """After ``detect``, store the vector and return the label of a matching blocklist entry."""
        if stage != DETECT:
            return None
        await store_vector(results, self.vectors)
        return await label_to_hold(results.photo, self.blocklist)

    def add_stage(
        self,
        stage: str,
        results: Results,
        make_change: Callable[..., Change],
        blocklist_label: str | None,
    ) -> None:
        """Compute the verdict after *stage*; *make_change* builds the change that ends it."""
        earlier = results.earlier
        if stage == DETECT or (earlier and new_content.has_other_content(results.photo, earlier)):
            self._finished_stages.append(_FinishedStage(stage, results, make_change))
            self._judge(results.photo, blocklist_label)

    async def judge_again(self, stored: Photo) -> bool:
        """If *stored* has got a verdict, a report or a text meanwhile, judge it and return True."""
        if not self._finished_stages or self._judged == _VerdictInputs.of(stored):
            return False
        results = self._finished_stages[-1].results
        decision = {"moderation": stored.moderation, "timeline": stored.timeline}
        photo = results.photo.model_copy(update=decision)
        self._judge(stored, await label_to_hold(photo, self.blocklist))
        return True

    def _judge(self, before: Photo, blocklist_label: str | None) -> None:
        """Build the change that ends each finished stage, starting from the verdict of *before*.

        Each stage sees the verdict of the stage before it.
        """
        judged = before
        reports = open_reports(before)
        self._judged = _VerdictInputs.of(before)
        verdict_is_set = False
        for stage, results, make_change in self._finished_stages:
            if stage == DETECT:
                # The results have the texts of the file, and *before* has those of clients.
                flags = text_flags(replace(before, stages=results.photo.stages))
                change = make_change(
                    moderation=judged.moderation,
                    blocklist_label=blocklist_label,
                    reports=reports,
                    text_flags=flags,
                )
            else:
                change = _with_content_verdict(make_change(), results, judged)
            # All changes form one update. Only the first change that sets a verdict can expect the
            # stored verdict; later changes build on a verdict that is not stored yet.
            if verdict_is_set:
                change = replace(change, expects={})
            if "moderation" in change.sets:
                change = replace(change, expects={**change.expects, **same_texts(before)})
                verdict_is_set = True
                verdict_sets = {name: change.sets[name] for name in _VERDICTS & change.sets.keys()}
                judged = after_edit(judged, verdict_sets)
            self._final_changes[stage] = change

    def with_verdicts(self, changes: Sequence[Change]) -> list[Change]:
        """Return *changes*, with the verdict added to each change that ends a judged stage."""
        result = []
        for change in changes:
            ends_stage = change.stage_status is StageStatus.DONE
            result.append(self._final_changes.get(change.stage, change) if ends_stage else change)
        return result

    def clear(self) -> None:
        self._finished_stages = []
        self._final_changes = {}


def _with_content_verdict(done: Change, results: Results, judged: Photo) -> Change:
    """Extend *done* with the verdict on what the *results* add, starting from that of *judged*."""
    photo = results.photo.model_copy(update={name: getattr(judged, name) for name in _VERDICTS})
    earlier = results.earlier or photo
    texts = new_texts(earlier.watermarking, photo.watermarking)
    flags = drawn_text_flags(typed_and_drawn(texts), photo.preset)
    return new_content.with_verdict(done, photo, earlier, flags)


async def store_vector(results: Results, vectors: Vectors) -> None:
    """Store or remove the vector, before the *results* of detection are recorded."""
    photo = results.photo
    vector = results.vector
    if results.reused:
        return
    if vector is not None and expects_vector(photo):
        # Check the length, because the vector comes from a process that decodes untrusted files.
        if len(vector) != VECTOR_BYTES:
            raise UnexpectedError(f"a vector of {len(vector)} bytes")
        await vectors.put(photo.id, photo.run, vector, recipe=photo.stages[DETECT].recipe)
    elif photo.run > 1:
        await vectors.remove(photo.id, photo.run)
