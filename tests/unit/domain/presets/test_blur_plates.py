"""No change of a photo's preset publishes a plate or a face that must be blurred."""

from itertools import product
from typing import Any

import pytest

from photo_pipeline.api.endpoints.pictures.stored_file import rendition_file
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.presets.combining import (
    preset_before_detection,
    preset_for_older_job,
    preset_for_owner,
    preset_in_trash,
)
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.presets.stored import stores_text
from photo_pipeline.domain.presets.visibility import allows_vector
from photo_pipeline.domain.rules.changes import Change, PurgeCause
from photo_pipeline.domain.rules.runs.reprocessing import rerun
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import InvalidPresetError
from photo_pipeline.pipeline.worker.execution.stage_runner import make_rendition, with_slot
from photo_pipeline.runtime.http.cache_policy import PRIVATE_NO_CACHE
from support.pipeline import make_photo
from support.presets import STAGES, preset_with

SERVED = {"watermark.unmarked": "served"}  # otherwise no copy of the clean 1280 is public
FACES = SERVED | {"detect.blur_faces": ["1280"]}
PLATES = SERVED | {"detect.blur_plates": ["1280"]}
BLURRING: list[dict[str, Any]] = [
    {},
    FACES,
    FACES | {"detect.blur_score": 0.8},
    PLATES,
    PLATES | {"detect.detectors": ["unsafe"], "detect.min_face": 0.5},
    PLATES | {"detect.unblurred": "signed"},
    FACES | {"detect.blur_plates": ["640"]},
    {"detect.blur_faces": ["640"]},
    {"detect.blur_plates": ["1280-watermarked"], "watermark.unmarked": "withheld"},
]


def sharp_in_public(preset: Preset) -> set[str]:
    """Ask the stages what they make, and return what a visitor can recognise in it."""
    sharp: set[str] = set()
    for stage, values in preset.stages.items():
        parameters = STAGES[stage].typed(values)
        for name in STAGES[stage].writes(parameters):
            if preset.serve == "public" and not preset.restriction(name, stage):
                sharp |= {kind for kind in ("faces", "plates") if not values.get(f"blur_{kind}")}
    return sharp


@pytest.mark.parametrize("unblurred", ["withheld", "signed"])
def test_plates_restrict_the_same_pictures_as_faces(unblurred: str) -> None:
    faces = preset_with(FACES | {"detect.unblurred": unblurred})
    plates = preset_with(PLATES | {"detect.unblurred": unblurred})

    assert (plates.withheld, plates.reserved) == (faces.withheld, faces.reserved)
    assert sharp_in_public(plates) == {"faces"}


def test_number_reaches_no_text_code_or_vector() -> None:
    stages = preset_with(PLATES | {"detect.read_text": True}).stages

    assert not stores_text(stages)
    assert not allows_vector(stages)
    assert not STAGES["detect"].typed(stages["detect"]).wanted.keys() & {"text", "codes"}


@pytest.mark.parametrize("names", [["original"], ["1280", "1280"], ["999"]])
def test_unusable_list_is_refused(names: list[str]) -> None:
    with pytest.raises(InvalidPresetError, match=r"blur_plates|999"):
        preset_with({"detect.blur_plates": names})


def test_combined_presets_keep_faces_and_plates_hidden() -> None:
    presets = [preset_with(keys | {"gate": gate}) for keys in BLURRING for gate in ("off", "hold")]
    for own, new in product(presets, repeat=2):
        allowed = sharp_in_public(own) & sharp_in_public(new)

        assert sharp_in_public(preset_for_owner(own, new)) <= allowed, (own, new)
        assert sharp_in_public(preset_in_trash(own, new)) <= allowed, (own, new)
        assert sharp_in_public(preset_for_older_job(own, new)) <= allowed, (own, new)
        assert sharp_in_public(preset_before_detection(own, new)) == sharp_in_public(new)


def reprocessed(own: dict[str, Any], new: dict[str, Any]) -> Change:
    pipeline = ("resize", "watermark", "detect")
    photo = make_photo(pipeline, preset=preset_with(own), status=PhotoStatus.DONE)
    picture = Picture(name="1280-blurred", data=b"copy", width=1, height=1, format="jpeg")
    copy = make_rendition(photo, "recipe", "detect", picture)
    photo = with_slot(photo, "detect", recipe="recipe", renditions=(copy,))
    return rerun(photo, preset=preset_with(new), pipeline=pipeline, from_stage=None, at=utc_now())


@pytest.mark.parametrize(
    ("own", "new"), [(FACES, FACES | PLATES), (FACES, PLATES), (PLATES, FACES)]
)
def test_copy_that_shows_too_much_goes_at_once(own: dict[str, Any], new: dict[str, Any]) -> None:
    change = reprocessed(own, new)

    slot = change.sets["stages"]["detect"]
    assert (slot["recipe"], len(slot["renditions"]), len(slot["discarded"])) == (None, 0, 1)
    assert change.purge is PurgeCause.TAKEDOWN


def test_copy_that_hides_enough_stays_during_the_run() -> None:
    assert reprocessed(FACES | PLATES, PLATES).sets["stages"]["detect"]["renditions"]


def test_stored_preset_survives_the_loss_of_its_parameter() -> None:
    preset = preset_with(FACES | PLATES)
    stored = preset.document()
    assert set(stored["withheld"]) > set(preset_with(FACES).document()["withheld"])
    assert Preset.model_validate(stored) == preset

    del stored["stages"]["detect"]["blur_plates"]  # stored presets may have lost it

    assert Preset.model_validate(stored) == preset


def test_other_presets_store_nothing_about_plates() -> None:
    assert "plates" not in str(preset_with(FACES).document())


def test_copy_is_not_named_after_the_upload() -> None:
    photo = make_photo(("resize", "detect"), preset=preset_with(PLATES), filename="QX4827ZK.jpg")
    picture = Picture(name="1280-blurred", data=b"copy", width=1, height=1, format="jpeg")
    copy = make_rendition(photo, "recipe", "detect", picture)
    assert "QX4827ZK" not in str(rendition_file(photo, copy, PRIVATE_NO_CACHE).headers)
