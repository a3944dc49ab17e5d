"""The converted SigLIP 2 matches pictures with texts, and is optional."""

from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.detectors import models
from photo_pipeline.detectors.inference import siglip
from photo_pipeline.detectors.inference.problems import ModelProblem, ModelUnavailableError
from photo_pipeline.detectors.inference.session import open_session, run
from photo_pipeline.imaging.decode.opening import open_upright
from photo_pipeline.pipeline.worker.sandbox.executor import Step, sandbox
from photo_pipeline.runtime.settings import MIB, WorkSettings
from support.fakes.executor import run_one
from support.models import change_model_settings
from support.paths import SAMPLES

pytestmark = pytest.mark.slow

DESCRIPTIONS = {
    "astronaut.jpg": ("an astronaut", "una astronauta", "宇航员"),
    "cat-small.jpg": ("the face of a cat", "un gato", "一只猫"),
    "coffee-gps.jpg": ("a cup of coffee", "una taza de café", "一杯咖啡"),
    "rocket-adobe-rgb.jpg": ("a rocket on a launch pad", "un cohete", "发射台上的火箭"),
}
MIN_MATCH = -8
"""The default of PHOTO_MIN_MATCH. The weakest match has -6, give or take 1 between processors."""
MIN_MEAN_LEAD = 7.5
"""In logits, over the next best picture. The mean is 8.3 to 9.1; a single lead varies more."""


def _picture(name: str) -> Image.Image:
    return open_upright((SAMPLES / name).read_bytes(), 640)


def test_each_description_matches_its_own_picture_best() -> None:
    pictures = np.array([siglip.picture_vector(_picture(name)) for name in DESCRIPTIONS])
    assert np.linalg.norm(pictures, axis=1) == pytest.approx(1, abs=1e-4)
    leads = []
    for own, texts in enumerate(DESCRIPTIONS.values()):
        for text in texts:
            scores = siglip.logit(pictures @ siglip.text_vector(text))
            assert scores[own] > max(MIN_MATCH, *np.delete(scores, own)), (text, scores)
            leads.append(scores[own] - np.delete(scores, own).max())
    assert np.mean(leads) > MIN_MEAN_LEAD


def test_model_gets_the_colour_channels_in_their_order() -> None:
    """The samples keep their tags even if red and blue are swapped."""
    colours = ("red", "blue")
    pictures = np.array([siglip.picture_vector(Image.new("RGB", (64, 64), c)) for c in colours])
    texts = np.array([siglip.text_vector(f"the colour {colour}") for colour in colours])
    (red, red_as_blue), (blue_as_red, blue) = siglip.logit(pictures @ texts.T)
    assert min(red - red_as_blue, blue - blue_as_red) > 2


def test_case_and_words_beyond_the_limit_are_ignored() -> None:
    assert np.array_equal(siglip.text_vector("Un CAFÉ"), siglip.text_vector("un café"))
    long = "a dog " * 40
    assert np.array_equal(siglip.text_vector(long), siglip.text_vector(long + "and a cat"))
    assert np.linalg.norm(siglip.text_vector("")) == pytest.approx(1, abs=1e-4)


def test_parts_leave_the_vector_of_the_model_file_unchanged() -> None:
    """Stored vectors come from the file alone."""
    picture = _picture("coffee-gps.jpg").resize((224, 224))
    ((expected,),) = run(open_session(models.IMAGE_MODEL.path()), np.asarray(picture))
    vectors = siglip.picture_vectors(picture)
    assert np.array_equal(vectors.whole, expected)
    assert np.linalg.norm(vectors.parts, axis=1) == pytest.approx(np.ones(100), abs=1e-4)
    assert vectors.centres.shape == (100, 2)
    assert set(vectors.part_of_patch.flat) == set(range(100))


def test_model_runs_once_per_picture() -> None:
    picture = Image.new("RGB", (1, 3000), "red")
    first = siglip.picture_vector(picture)
    assert siglip.picture_vector(picture) is first
    del picture  # the next one may get its address
    assert first @ siglip.picture_vector(_picture("cat-small.jpg")) < 0.9


@pytest.mark.usefixtures("understanding")
def test_damaged_model_is_not_loaded(tmp_path: Path) -> None:
    change_model_settings(models_dir=tmp_path)
    (tmp_path / models.IMAGE_MODEL.stored_name).write_bytes(b"damaged")
    with pytest.raises(ModelUnavailableError, match="another sha256"):
        models.IMAGE_MODEL.path()


@pytest.mark.parametrize(
    ("level", "has_folder", "reason"),
    [
        ("tags", True, None),
        ("tags", False, "not downloaded"),
        ("off", True, ModelProblem.TURNED_OFF),
    ],
)
async def test_stage_returns_a_vector_or_the_reason_within_its_memory_limit(
    level: str, has_folder: bool, reason: str | None, tmp_path: Path
) -> None:
    """The other models need 350 MiB, so SigLIP fits only because it has an allowance."""
    folder = None if has_folder else tmp_path
    settings = WorkSettings(
        understanding=level,
        unsafe_model="open-nsfw",
        models_dir=folder,
        stage_memory_bytes=384 * MIB,
    )
    async with sandbox(["detect"], settings) as pool:
        inputs = {"1280": (SAMPLES / "cat-small.jpg").read_bytes()}
        output = await run_one(pool, inputs, Step("detect", {}))
    assert output.facts["detectors"]["tags"].get("reason") == reason
    assert output.facts["colours"]
    if reason:
        assert output.vector is None
    else:
        assert np.frombuffer(output.vector, "<f2") @ siglip.text_vector("a cat") > 0.08
