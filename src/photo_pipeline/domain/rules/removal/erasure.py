"""Erasure: what remains of a photo, and of the search terms of jobs."""

import re
from collections.abc import Mapping
from copy import replace
from typing import Any, Final

from photo_pipeline.domain.photo import Erasure, Photo, StageSlot, TimelineEntry
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.index_keys import TERMS
from photo_pipeline.domain.values.status import REVIEW_EVENTS, EventType
from photo_pipeline.domain.values.trace_context import trace_of
from photo_pipeline.runtime.text.user_input import find_word

ERASED: Final = "erased"
"""Replaces a text that must not be empty."""

NO_FILE: Final[Mapping[str, Any]] = {
    **dict.fromkeys(("filename", "original", "format", "content_type", "sha256"), ""),
    **dict.fromkeys(("bytes", "width", "height"), 0),
}
"""The fields about the upload in the tombstone of an erased photo."""

KEPT_FROM_OWNERS: Final = REVIEW_EVENTS | {EventType.PHOTO_DELETED, EventType.PHOTO_RESTORED}
"""The timeline entries that an owner cannot erase. They have nothing that the owner supplied."""

_HARMLESS_TERMS: Final = ("ids", "copies_of", *(name for name in TERMS if TERMS[name].harmless))
"""The value of every other term of a job may be personal data of a photo or its owner."""


def erased_photo(tombstone: Photo, erasure: Erasure) -> Photo:
    """Return *tombstone* without anything that was uploaded, detected or written about it.

    The document itself stays, so that late workers see a deleted photo and remove what they have
    written. It is built from scratch, so that future fields are erased too. A full erasure removes
    ``owner`` later, in its last step. An erasure by the owner keeps reports and decisions, and
    keeps ``owner`` so that a later full erasure can find the photo.
    """
    return Photo(
        id=tombstone.id,
        status=tombstone.status,
        revision=tombstone.revision,
        run=tombstone.run,
        erasure=erasure,
        recovered_at_revision=tombstone.recovered_at_revision,
        owner=tombstone.owner,
        was_rejected=tombstone.was_rejected and erasure.by_owner,
        **NO_FILE,
        preset=Preset(name=ERASED, stages={}),
        pipeline=tombstone.pipeline,
        stages={name: StageSlot(status=slot.status) for name, slot in tombstone.stages.items()},
        timeline=tuple(_erased_entry(entry, erasure) for entry in tombstone.timeline),
        traceparent=trace_of({}).traceparent,  # a new, unrelated trace
        created_at=tombstone.created_at,
        updated_at=tombstone.updated_at,
        finished_at=tombstone.finished_at,
        published_at=tombstone.published_at,
        tracks_publication=tombstone.tracks_publication,
    )


def _erased_entry(entry: TimelineEntry, erasure: Erasure) -> TimelineEntry:
    if erasure.by_owner and entry.type in KEPT_FROM_OWNERS:
        # The replaced verdict has findings of detection, and a hash of the picture.
        return replace(entry, replaced=None)
    return TimelineEntry(at=entry.at, type=entry.type, stage=entry.stage)


def is_harmless_term(name: str) -> bool:
    """Return whether an erasure leaves the term *name*. A stored job may have any spelling."""
    return find_word(name, _HARMLESS_TERMS) is not None


def has_personal_terms(terms: Mapping[str, Any]) -> bool:
    return erased_terms(terms) != terms


def erased_terms(terms: Mapping[str, Any]) -> dict[str, Any]:
    """Return the search terms of a job without the values that may be personal data."""
    kept = {}
    erased = {}
    for name, value in terms.items():
        if is_harmless_term(name):
            kept[name] = value
        else:
            # The name of a term may be personal too, so "metadata.email" becomes just "metadata".
            outer_name, *_ = re.split(r"[.\[]", name)
            erased[outer_name] = ERASED
    return kept | erased


def mentions(terms: object, text: str) -> bool:
    if isinstance(terms, Mapping):
        terms = list(terms.values())
    if isinstance(terms, list):
        return any(mentions(each, text) for each in terms)
    return str(terms) == text
