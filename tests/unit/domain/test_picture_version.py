"""``picture_version`` changes with the pictures of a photo, and with nothing else."""

from typing import Any

import pytest

from photo_pipeline.domain.photo import DETECT, Photo, StageSlot, utc_now
from photo_pipeline.domain.values.moderation import Gate, Moderation, Verdict
from photo_pipeline.domain.views.document import picture_version, status_document
from photo_pipeline.domain.views.summary import summary
from support.pipeline import World, resizable_photo


@pytest.fixture
async def photo() -> Photo:
    return await resizable_photo(World())


def detected(photo: Photo, **facts: Any) -> dict[str, Any]:
    return {"stages": {**photo.stages, DETECT: StageSlot(facts=facts)}}


def test_version_changes_with_any_picture(photo: Photo) -> None:
    slot = photo.stages["first"]
    remade = tuple(each.model_copy(update={"sha256": "f" * 64}) for each in slot.renditions)
    changes = [
        {},
        {"sha256": "f" * 64},
        {"focal_point": (0.1, 0.2)},
        {"stages": {**photo.stages, "first": slot.model_copy(update={"renditions": remade})}},
        {"preset": photo.preset.model_copy(update={"withheld": ("one",)})},
        detected(photo, faces=[{"box": [0, 0, 0.1, 0.1]}]),
    ]
    versions = {picture_version(photo.model_copy(update=each)) for each in changes}
    assert len(versions) == len(changes)


def test_version_ignores_texts_verdicts_and_runs(photo: Photo) -> None:
    held = Moderation(gate=Gate.HOLD, verdict=Verdict.REJECTED, at=utc_now())
    for change in ({"caption": "A"}, {"moderation": held}, {"run": 2, "revision": 99}):
        assert picture_version(photo.model_copy(update=change)) == picture_version(photo)


def test_list_item_suffices_for_a_gallery_with_credits(photo: Photo) -> None:
    texts = {"creator": "Ada", "copyright": "© Ada", "keywords": ("a",), "focal_point": (0.1, 0.2)}
    tags = [{"name": "dog", "score": 0.9}, {"name": "beach", "score": 0.6}]
    photo = photo.model_copy(update=texts | detected(photo, tags=tags))
    item, fields = summary(photo), {*texts, "picture_version"}
    assert item.model_dump(include=fields) == status_document(photo).model_dump(include=fields)
    assert (item.creator, item.tags) == ("Ada", ["dog", "beach"])
