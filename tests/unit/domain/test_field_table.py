"""Somebody has decided for each field of ``Photo`` whether a tombstone keeps it."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import (
    Candidate,
    FormerOriginal,
    Photo,
    Position,
    Replacement,
    StageSlot,
    utc_now,
)
from photo_pipeline.domain.rules.removal.trash import new_trash, photo_trashed, undeleted
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.values.pictures.edit import LastEdit, PhotoEdit
from photo_pipeline.domain.values.provenance import Origin
from photo_pipeline.domain.values.search.terms import IndexedFacts
from photo_pipeline.domain.values.status import ReplacementStatus, ReportKind, StageStatus
from photo_pipeline.domain.values.texts.camera import Camera
from photo_pipeline.domain.values.texts.fields import TextLayers
from support.pipeline import STAGES, World, make_photo

WORD = "quokka"
NOW = utc_now()
OTHER_FILE = vars(make_photo(filename=f"{WORD}.jpg"))

CLEARED: dict[str, Any] = {
    "folder": WORD,
    "uploaded_by": WORD,
    "background": True,
    "position": Position(stage="first", status=StageStatus.PENDING, since=NOW),
    "found": IndexedFacts(tags=[WORD]),
    "edit": PhotoEdit(flip=True),
    "focal_point": (0.25, 0.75),
    "metadata": {"pet": WORD},
    "alt_text": WORD,
    "title": WORD,
    "headline": WORD,
    "caption": WORD,
    "keywords": (WORD,),
    "creator": WORD,
    "copyright": WORD,
    "taken_at": "2019-07-14",
    "rating": 4,
    "camera": Camera(make=WORD),
    "details": {"credit": WORD},
    "origin": Origin(source_type=None, ai=True, told_by="xmp"),
    "data_mining": "prohibited",
    "embedded": {"title": WORD},
    "text_layers": TextLayers(edits={"title": WORD}),
    "texts": {"title": WORD},
    "unchecked_texts": ("credit",),
    "candidate": Candidate(**OTHER_FILE),
    "replacement": Replacement(status=ReplacementStatus.PENDING, at=NOW, run=1),
    "former_originals": (FormerOriginal(**OTHER_FILE, awaits_archive=True),),
    "moderation": Moderation(gate=Gate.HOLD, verdict=Verdict.REVIEW),
    "before_hold": Moderation(gate=Gate.HOLD, verdict=Verdict.PASSED),
    "report_count": 1,
    "report_kinds": (ReportKind.REPORT,),
}
"""A deletion resets these fields to their defaults. Each has an example of another value."""

REDUCED: dict[str, Any] = {
    "stages": {name: StageSlot(recipe=WORD, facts={"text": WORD}) for name in STAGES},
    "last_edit": LastEdit(
        at=NOW,
        revision=1,
        original_size=(1, 1),
        earlier_fingerprint=WORD,
        unedited_fingerprint=WORD,
    ),
}
"""A deletion removes the parts of these fields that have WORD in the example."""

KEPT = (
    # They identify the upload.
    *("id", "listed_as", "filename", "original", "format", "content_type", "bytes", "sha256"),
    *("width", "height", "decoder_version", "former_checksums"),
    # Events and erasures find the photo by them.
    *("owner", "batch"),
    # The history
    *("revision", "timeline", "created_at", "updated_at", "finished_at", "replaced_at"),
    *("file_since", "texts_dropped_at", "swapped_after", "recovered_at_revision"),
    *("published_at", "tracks_publication"),
    *("texts_version", "picture_texts_version", "was_moved", "was_restricted"),
    # The last run
    *("status", "deferred", "run", "preset", "preset_requested_at", "pipeline", "error"),
    *("traceparent", "tracestate", "owed_since"),
    # A deletion must not reset these counts.
    *("user_changes", "user_runs", "counted_references", "was_rejected"),
    # They can change in the trash.
    *("private", "private_by_owner", "hidden_by", "claims_version", "taken_down_at"),
    # The deletion itself
    *("deleted_by", "deletion_job", "deleted_again_at", "trash", "preservation", "erasure"),
)
"""A tombstone has these fields until an erasure."""


async def deleted(world: World, *, trash_s: float) -> Photo:
    """Return the tombstone of a photo that had all examples."""
    photo = make_photo().model_copy(update=CLEARED | REDUCED)
    await world.photos.insert(photo)
    deletion = photo_trashed(photo, new_trash(trash_s), at=NOW)
    return (await world.photos.apply(photo.id, photo.run, deletion)).photo


def test_every_field_has_one_row() -> None:
    assert sorted(Photo.model_fields) == sorted([*CLEARED, *REDUCED, *KEPT]), (
        "Decide whether a deleted photo keeps the field. If it can hold something that a user has "
        "written or shown, clear it in `photo_deleted` and add it to CLEARED. Else add it to KEPT."
    )


@pytest.mark.mongodb
async def test_deletion_clears_its_fields(world: World) -> None:
    tombstone = await deleted(world, trash_s=0)

    for name, example in CLEARED.items():
        default = Photo.model_fields[name].get_default(call_default_factory=True)
        assert example != default, f"{name} needs another example"
        assert getattr(tombstone, name) == default, f"`photo_deleted` must clear {name}"
    document = await world.photos.database["photos"].find_one()
    assert WORD not in str(document)  # this includes the search keys


@pytest.mark.mongodb
async def test_trash_saves_what_a_deletion_clears(world: World) -> None:
    restored = undeleted(await deleted(world, trash_s=3600))

    examples = CLEARED | REDUCED
    assert {name: getattr(restored, name) for name in examples} == examples
