"""The stores of the tests refuse a change whose path is no field of ``Photo``."""

from dataclasses import replace

import pytest

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.changes import photo_deleted
from support.change_paths import is_path
from support.pipeline import World, make_photo


@pytest.mark.parametrize(
    ("path", "misspelled"),
    [
        ("finished_at", "finish_at"),
        ("stages.resize.recipe", "stages.resize.receipe"),
        ("stages.detect.facts.anything", "stages.detect.fact.anything"),
        ("candidate.stages.resize.status", "candidate.found"),
        ("moderation.verdict", "moderation.verdict.name"),
        ("trash.fields.last_edit.at", "trash.fields.last_edit.time"),
    ],
)
def test_misspelled_path_is_found(path: str, misspelled: str) -> None:
    assert is_path(path)
    assert not is_path(misspelled)


@pytest.mark.parametrize("mongodb", [False, pytest.param(True, marks=pytest.mark.mongodb)])
@pytest.mark.parametrize("part", ["sets", "increments", "expects"])
async def test_store_fails_the_test(part: str, mongodb: bool) -> None:
    photos, photo = World(mongodb=mongodb).photos, make_photo()
    await photos.insert(photo)
    change = replace(photo_deleted(photo, at=utc_now()), **{part: {"runs": 1}})
    with pytest.raises(pytest.fail.Exception, match="uses runs"):
        await photos.apply(photo.id, photo.run, change)
