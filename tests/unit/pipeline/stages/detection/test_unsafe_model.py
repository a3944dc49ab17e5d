"""PHOTO_UNSAFE_MODEL: an image classifier from a folder or a hub replaces Open-NSFW."""

import asyncio
import math
from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import numpy as np
import pytest
from huggingface_hub import constants
from PIL import Image

from photo_pipeline.detectors.inference.classifier import ImageClassifier, preprocess
from photo_pipeline.detectors.inference.classifier_files import classifier_folder
from photo_pipeline.detectors.models import chosen
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline.model_download.download import DownloadError, download_classifier
from photo_pipeline.pipeline.model_download.hub_download import install_classifier
from photo_pipeline.runtime.settings import WorkSettings, read_settings
from photo_pipeline.site.check.processing import check_stages
from support.classifiers import (
    COLOURS,
    Files,
    colour_classifier,
    colour_model,
    with_external_data,
    write_files,
)
from support.mock_hub import MockHub, mock_hub
from support.models import change_model_settings
from support.onnx_files import always

pytestmark = pytest.mark.slow

RED = Image.new("RGB", (40, 30), "red")
SOFTMAX = math.e / (math.e + 2 / math.e)  # of the logits 1, -1, -1
SIGMOID = 1 / (1 + 1 / math.e)
MULTI_LABEL = COLOURS | {"problem_type": "multi_label_classification"}
FILES = colour_classifier()


def _constant(*values: float) -> Files:
    return FILES | {"onnx/model.onnx": always(np.array([values], np.float32), shape=(1, 3, 8, 8))}


def _without(name: str) -> Files:
    return {other: data for other, data in FILES.items() if other != name}


@pytest.mark.parametrize(
    ("files", "labels", "score"),
    [
        (FILES, ["RED"], SOFTMAX),
        (FILES, ["Lime Green", "green", "blue"], 1 - SOFTMAX),
        (_without("onnx/model.onnx") | {"model.onnx": colour_model("float16")}, ["red"], SOFTMAX),
        (colour_classifier({"label_names": ["red", "green", "blue"]}), ["red"], SOFTMAX),
        (colour_classifier(MULTI_LABEL), ["red"], SIGMOID),
        (colour_classifier(MULTI_LABEL), ["red", "green", "blue"], 1),
        (_constant(0.7, 0.2, 0.1), ["red"], 0.7),
        (_constant(5000, 0, 0), ["red"], 1),
    ],
)
def test_score_is_the_sum_of_the_named_classes(tmp_path, files, labels, score) -> None:
    classifier = ImageClassifier(write_files(tmp_path, files), labels)
    assert classifier.score(RED) == pytest.approx(score, abs=0.001)


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({}, "no such folder"),
        (_without("onnx/model.onnx"), "optimum-cli export onnx"),
        (_without("preprocessor_config.json"), "cannot read .*preprocessor_config.json"),
        (FILES | {"config.json": b"<html>"}, "config.json is not JSON"),
        (colour_classifier({"id2label": {"0": "sfw", "1": "art"}}), "'red', but .* sfw; art$"),
        (colour_classifier({}), "no id2label"),
        (colour_classifier(preprocessor={"do_resize": True}), "has no size"),
        (colour_classifier(preprocessor={"size": 9}), "invalid dimensions"),
        (FILES | {"onnx/model.onnx": b"version https://git-lfs"}, "INVALID_PROTOBUF"),
        (_constant(0, 1), "not 3 numbers"),
        (_constant(math.nan, 0, 0), "not 3 numbers"),
    ],
)
def test_unusable_model_is_refused_with_the_cause(tmp_path, files, message) -> None:
    with pytest.raises(Exception, match=message):
        ImageClassifier(write_files(tmp_path / "model", files), ["red"])


def _processor(name: str, size: Any, **more: Any) -> dict[str, Any]:
    return {"image_processor_type": f"{name}ImageProcessor", "size": size, **more}


@pytest.mark.parametrize(
    ("config", "resized", "crop"),
    [
        (_processor("ViT", 24), (24, 24), (24, 24)),
        (_processor("ViT", {"height": 20, "width": 30}), (30, 20), (30, 20)),
        (_processor("DeiT", 32, do_center_crop=True, crop_size=24), (32, 32), (24, 24)),
        (_processor("CLIP", 32, do_center_crop=True, crop_size=24), (48, 32), (24, 24)),
        (_processor("Beit", 32, do_center_crop=False, crop_size=24), (32, 32), (32, 32)),
        (_processor("ConvNext", 28, resample=3), (48, 32), (28, 28)),
        (_processor("ConvNext", {"shortest_edge": 24}, crop_pct=0.75), (48, 32), (24, 24)),
        (_processor("ConvNext", {"shortest_edge": 384}, crop_pct=0.75), (384, 384), (384, 384)),
    ],
)
def test_picture_is_resized_and_cropped_as_by_transformers(config, resized, crop) -> None:
    picture = Image.fromarray(np.random.default_rng(1).integers(0, 256, (60, 90, 3), np.uint8))
    left, top = (resized[0] - crop[0]) // 2, (resized[1] - crop[1]) // 2
    expected = picture.resize(resized, config.get("resample", 2))
    expected = expected.crop((left, top, left + crop[0], top + crop[1]))
    (pixels,) = preprocess(picture, config | {"do_rescale": False, "do_normalize": False})
    assert np.allclose(pixels.transpose(1, 2, 0), np.asarray(expected), atol=2)


@pytest.mark.parametrize(
    ("config", "channels"),
    [
        (_processor("ViT", 1, image_mean=[0, 1, 2], image_std=[0.5, 1, 4]), [2, -1, -0.5]),
        (_processor("ViT", 1, rescale_factor=2, do_normalize=False), [510, 0, 0]),
        (_processor("MobileViT", 1), [0, 0, 1]),
        (_processor("EfficientNet", 1, image_std=0.5, include_top=True), [2, -2, -2]),
    ],
)
def test_colours_are_normalized_as_by_transformers(config, channels) -> None:
    assert preprocess(RED, config).ravel() == pytest.approx(channels)


def test_detections_are_not_reused_after_a_change_of_model_or_labels(tmp_path: Path) -> None:
    assert chosen(["unsafe"]) == {}, "the recipes of earlier releases stay valid"
    recipes = set()
    variants = (FILES, _constant(1, 2, 3), colour_classifier(MULTI_LABEL))
    for number, files in enumerate(variants):
        for labels in (["red"], ["blue"]):
            folder = write_files(tmp_path / str(number), files)
            change_model_settings(unsafe_model=str(folder), unsafe_labels=labels)
            recipes.add(chosen(["unsafe"])["unsafe"])
    assert len(recipes) == 6


def test_labels_may_contain_spaces_and_need_a_model() -> None:
    labels = {"PHOTO_UNSAFE_LABELS": "golden retriever, pug"}
    work = read_settings(labels | {"PHOTO_UNSAFE_MODEL": "a/b"}).work
    assert work.unsafe_labels == ("golden retriever", "pug")
    with pytest.raises(SettingsError, match="PHOTO_UNSAFE_MODEL is missing"):
        read_settings(labels)


@pytest.fixture
async def hub(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[MockHub]:
    """A hub that this process uses, and the setting for its repository ``a/b``."""
    change_model_settings(models_dir=tmp_path / "models", unsafe_model="a/b@v1")
    async with mock_hub() as hub:
        template = hub.url + "/{repo_id}/resolve/{revision}/{filename}"
        monkeypatch.setattr(constants, "HUGGINGFACE_CO_URL_TEMPLATE", template)
        monkeypatch.setattr(constants, "HF_HUB_CACHE", str(tmp_path / "hub"))
        monkeypatch.setattr(constants, "HF_HUB_OFFLINE", False)
        yield hub


async def _install(hub: MockHub, files: Files) -> None:
    hub.files = {f"/a/b/resolve/v1/{name}": data for name, data in files.items()}
    await asyncio.to_thread(install_classifier, "a/b", "v1", classifier_folder("a/b@v1"))


async def test_repository_with_external_data_is_downloaded_once(hub: MockHub) -> None:
    await _install(hub, with_external_data(FILES))
    hub.requested.clear()
    await download_classifier()
    assert not hub.requested
    assert ImageClassifier(classifier_folder("a/b@v1"), ["blue"]).score(RED) > 0.99


async def test_incomplete_repository_is_refused_with_the_cause(hub: MockHub) -> None:
    for files, message in (
        ({}, "no such repository or revision"),
        (_without("onnx/model.onnx"), "optimum-cli export onnx"),
        (_without("preprocessor_config.json"), "no preprocessor_config.json"),
    ):
        with pytest.raises(DownloadError, match=message):
            await _install(hub, files)
    finding = await check_stages(["detect"], WorkSettings(unsafe_model="a/b@v1"))
    assert "download-models" in finding.remedy
