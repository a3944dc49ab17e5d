"""Bring changed texts into the pictures that contain them, in a watermark or as metadata.

A new owner counts as a changed text if the watermark may show an owner's name or logo.

An edit only counts such a change in ``picture_texts_version``, and starts a run if the photo has
none. Otherwise the worker decides at the end of the run whether another must follow
(``pipeline/worker/run_end.py``). So no edit has to wait, and several edits share one run.
"""

from dataclasses import replace
from typing import Any, Final

from photo_pipeline.api.services import Services
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.changes import Change, after_edit
from photo_pipeline.domain.rules.removal.recovery_records import decision_time
from photo_pipeline.domain.rules.runs.replacing import with_candidate
from photo_pipeline.domain.rules.runs.reprocessing import redraw
from photo_pipeline.domain.values.stage import ALT_TEXT, Parameters, Stage, Subject
from photo_pipeline.domain.values.status import TERMINAL
from photo_pipeline.domain.values.texts.fields import EMBEDDED, GROUPS, TAKEN_AT
from photo_pipeline.storage.operations.attribution import subject_for
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold

TEXT_EDITS_MEAN: Final = (
    "A new text that visitors can read must pass `review_text` and `review_words`, of the photo's "
    "version of its preset and of the current one. Otherwise the text is stored, and the photo "
    "waits for a moderator, even if it was approved.\n\n"
    "If the pictures contain a changed text, in the watermark or as metadata, a run makes them "
    "anew with the photo's version of its preset. That run follows the current one, if necessary, "
    "and does not count against the daily limit. The photo keeps its pictures and its verdict "
    "meanwhile. A new text in the watermark must pass the same lists. With `detect.review = 0` or "
    "a review stage, it also ends an approval, and a passed photo waits for detection."
)

_UNREAD_TEXTS: Final = {**dict.fromkeys(GROUPS, "unknown"), TAKEN_AT: "1000-01-01T00:00:00"}
"""These stand in for the texts of a file that is still being read, which an edit may remove."""


async def with_picture_texts(edit: Change, photo: Photo, services: Services) -> Change:
    """Return *edit*, which also outdates the pictures of *photo* if they contain a changed text."""
    if not await _changes_pictures(edit, photo, services):
        return edit
    version = photo.picture_texts_version + 1
    return replace(edit, sets={**edit.sets, "picture_texts_version": version})


async def _changes_pictures(edit: Change, photo: Photo, services: Services) -> bool:
    """Return whether *edit* gives a stage other parameters for the pictures of *photo*."""
    edited = after_edit(photo, edit.sets)
    if (edited.layers, edited.owner) == (photo.layers, photo.owner) and "metadata" not in edit.sets:
        return False
    if photo.pending_candidate:  # the new file may have another preset
        candidates = with_candidate(photo), with_candidate(edited)
        if await _have_other_pictures(*candidates, services):
            return True
    return await _have_other_pictures(photo, edited, services)


async def _have_other_pictures(photo: Photo, edited: Photo, services: Services) -> bool:
    if not services.plans.has_stages_of(photo):  # its run would never end
        return False
    if edited.owner != photo.owner and services.plans.draws_attribution(photo.preset):
        return True  # they may show a name or logo that the former owner has changed since
    for stage, parameters in services.plans.picture_stages(photo):
        before = await _subject(stage, parameters, photo, services)
        after = await _subject(stage, parameters, edited, services)
        if stage.for_photo(parameters, before) != stage.for_photo(parameters, after):
            return True
    return False


async def _subject(
    stage: Stage[Any], parameters: Parameters, photo: Photo, services: Services
) -> Subject:
    """Return what *stage* knows of *photo*, with only the texts that apply.

    So an edit that repeats the file's text, or clears a text that it lacks, changes no picture.
    """
    if photo.embedded is None:
        photo = photo.model_copy(update={EMBEDDED: _UNREAD_TEXTS})
    subject = await subject_for(stage, parameters, photo, services.all_stores.owners)
    texts = photo.layers.resolved
    return replace(
        subject,
        texts=texts,
        alt_text=texts.get(ALT_TEXT),
        taken_at=texts.get(TAKEN_AT),
        sidecar={},
        inherited={},
    )


async def redraw_change(edited: Photo, services: Services) -> Change | None:
    """Return the change that starts a run for outdated pictures; None while the photo is busy."""
    if edited.status not in TERMINAL or not edited.has_outdated_pictures:
        return None
    label = await label_to_hold(edited, services.stores.blocklist)
    return redraw(edited, label, decision_time(edited))
