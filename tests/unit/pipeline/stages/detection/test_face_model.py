"""YuNet comes from the hub, or from PHOTO_MODELS_DIR."""

import asyncio
import hashlib
import os
import sys
from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from pathlib import Path

import numpy as np
import pytest
from PIL import Image

from photo_pipeline.detectors import faces, faces_to_blur, models
from photo_pipeline.detectors.inference.nsfw_files import OPEN_NSFW_MODEL
from photo_pipeline.detectors.inference.session import open_session, run
from photo_pipeline.detectors.models import FACE_MODEL
from photo_pipeline.detectors.registry import run_detectors
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.errors import BlurUnavailableError
from photo_pipeline.pipeline.stages import detect, resize
from photo_pipeline.pipeline.worker.sandbox.executor import Step, sandbox
from photo_pipeline.runtime.cache_folder import cache_folder
from photo_pipeline.runtime.settings import WorkSettings
from photo_pipeline.site.check.processing import check_stages
from support.face_model import hub_face_file
from support.fakes.executor import run_one
from support.mock_hub import FACES, mock_hub
from support.models import change_model_settings
from support.paths import SAMPLES
from support.pipeline import World, make_photo, tiny_stage

PHOTO = SAMPLES / "astronaut.jpg"
CROP = {"renditions": [{"name": "share", "width": 400, "height": 150, "fit": "fill"}]}
NOT_DOWNLOADED = "not downloaded: photo-pipeline download-models"


def _forget_model() -> None:
    models.face_model_sha256.cache_clear()
    faces._read.cache_clear()


@pytest.fixture
def folder(tmp_path: Path) -> Iterator[Path]:
    """An empty folder of models, which this process uses."""
    path = tmp_path / "models"
    path.mkdir()
    change_model_settings(models_dir=path)
    _forget_model()
    yield path
    _forget_model()


def _ingredients() -> tuple[str | None, str | None]:
    _forget_model()
    return (
        resize.STAGE.ingredients(resize.ResizeParameters.model_validate(CROP)).get("faces"),
        detect.STAGE.ingredients(detect.DetectParameters()).get("faces"),
    )


async def _download_models(environment: dict[str, str]) -> tuple[int | None, str]:
    process = await asyncio.create_subprocess_exec(
        *(sys.executable, "-m", "photo_pipeline", "download-models"),
        env=os.environ | {"PHOTO_UNDERSTANDING": "off"} | environment,
        stdout=asyncio.subprocess.PIPE,
        stderr=asyncio.subprocess.STDOUT,
    )
    output, _ = await process.communicate()
    return process.returncode, output.decode()


def test_hub_file_has_a_fixed_size_until_it_is_converted() -> None:
    original = hub_face_file()
    assert hashlib.sha256(original).hexdigest() == FACE_MODEL.sha256
    converted = FACE_MODEL.convert(original)
    assert hashlib.sha256(converted).hexdigest() == FACE_MODEL.converted_sha256
    fixed, free = open_session(original), open_session(converted, one_shape=False)
    assert fixed.get_inputs()[0].shape == [1, 3, 640, 640]
    pixels = np.random.default_rng(1).random((1, 3, 640, 640), np.float32) * 255
    for expected, found in zip(run(fixed, pixels), run(free, pixels), strict=True):
        assert np.allclose(found, expected, atol=1e-4)
    assert run(free, pixels[:, :, :32, :96])[0].shape == (1, 4 * 12, 1)


def test_only_an_intact_file_changes_recipes(folder: Path) -> None:
    (folder / FACE_MODEL.file).write_bytes(hub_face_file()[:-1])
    assert _ingredients() == (None, None)
    (folder / FACE_MODEL.file).write_bytes(hub_face_file())
    assert len({*_ingredients(), None}) == 3


@pytest.mark.parametrize(
    ("content", "reason"), [(None, NOT_DOWNLOADED), (b"damaged", "model has another sha256")]
)
def test_without_a_model_faces_do_not_run_and_blurring_fails(
    content: bytes | None, reason: str, folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    if content:
        (folder / FACE_MODEL.file).write_bytes(content)
    fresh = replace(faces.FACES, load=partial(faces._load))  # each function is called only once
    picture = Image.new("RGB", (64, 48))
    reports = run_detectors(picture, {"faces": {"score": 0.9}}, (fresh,)).reports
    assert reports == {"faces": {"status": "not_run", "reason": reason}}
    assert models.missing()["faces"] == reason
    assert _ingredients() == (None, None)
    monkeypatch.setattr(faces_to_blur, "THOROUGH_FACES", fresh)
    with pytest.raises(BlurUnavailableError, match=reason):
        faces_to_blur.faces_to_hide(picture, 0.6)


def test_resize_asks_for_the_download_if_there_is_no_model(folder: Path) -> None:
    assert resize.STAGE.missing() == {"faces": NOT_DOWNLOADED}
    FACE_MODEL.install(hub_face_file())
    assert resize.STAGE.missing() == {}


@pytest.mark.slow
async def test_check_names_blurring_if_there_is_no_model(folder: Path) -> None:
    finding = await check_stages(["resize"], WorkSettings(models_dir=folder))
    assert "blur_faces" in finding.text
    assert finding.remedy == "photo-pipeline download-models"


async def test_crops_are_not_reused_if_the_model_arrived_while_they_were_made() -> None:
    stage = replace(
        tiny_stage(ORIGINAL, "one"),
        ingredients=lambda _: {"faces": "arrived"} if world.executor.runs["resize"] else {},
    )
    world, photo = World(stages={"resize": stage}), make_photo(["resize"])
    await world.accept(photo)
    await world.run()
    world.requeue(photo.id)
    await world.run()
    assert world.executor.runs == {"resize": 2}


@pytest.mark.slow
async def test_confined_resize_crops_with_the_model_in_the_folder(folder: Path) -> None:
    """The stage opens the model at its first crop, when it can no longer read the folder."""
    (folder / FACE_MODEL.file).write_bytes(hub_face_file())
    inputs = {ORIGINAL: PHOTO.read_bytes()}
    async with sandbox(["resize"], WorkSettings(models_dir=folder)) as pool:
        pictures = (await run_one(pool, inputs, Step("resize", CROP))).pictures
    parameters = resize.ResizeParameters.model_validate(CROP)
    assert [p.data for p in pictures] == [
        p.data for p in resize.resize(inputs, parameters).pictures
    ]


@pytest.mark.slow
async def test_download_fills_the_folder_with_all_models(folder: Path, tmp_path: Path) -> None:
    async with mock_hub() as hub:
        environment = hub.environment(tmp_path) | {"PHOTO_MODELS_DIR": str(folder)}
        status, output = await _download_models(environment)
    assert status == 0, output
    assert not (tmp_path / "cache").exists()
    assert (folder / OPEN_NSFW_MODEL.file).is_file()
    async with sandbox(["detect"], WorkSettings(models_dir=folder)) as pool:
        step = Step("detect", {"blur_faces": ["1280"]})
        facts = (await run_one(pool, {"1280": PHOTO.read_bytes()}, step)).facts
    assert {facts["detectors"][name]["status"] for name in ("labels", "faces", "unsafe")} == {"run"}
    assert facts["detectors"]["faces"]["model_sha256"] == FACE_MODEL.sha256
    assert (len(facts["faces"]), facts["blurred"]) == (1, {"1280": 1})


@pytest.mark.slow
async def test_wrong_hub_file_is_refused(folder: Path, tmp_path: Path) -> None:
    labels = models.LABEL_MODEL.stored_name  # converting it again would take a second
    (folder / labels).symlink_to(cache_folder() / labels)
    async with mock_hub() as hub:
        hub.files[FACES] = b"something else"
        environment = hub.environment(tmp_path) | {"PHOTO_MODELS_DIR": str(folder)}
        status, output = await _download_models(environment)
    assert status == 1
    assert "model has another sha256" in output
    assert models.missing()["faces"] == NOT_DOWNLOADED
