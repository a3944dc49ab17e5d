"""Run an image classifier that was exported from transformers as ONNX, or timm's ViT.

This module repeats the few preprocessing steps of those libraries, which are large dependencies.
"""

import json
import re
from collections.abc import Collection, Mapping
from pathlib import Path
from textwrap import shorten
from typing import Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray
from PIL import Image

from photo_pipeline.detectors.inference.classifier_files import (
    CONFIG,
    NO_ONNX,
    PREPROCESSOR,
    onnx_files,
)
from photo_pipeline.detectors.inference.conversion import vit
from photo_pipeline.detectors.inference.session import Array, open_session, run
from photo_pipeline.imaging.scale import BICUBIC, shrink
from photo_pipeline.runtime.text.user_input import read_text

KEEPS_ASPECT_RATIO: Final = re.compile(r"Bit|CLIP|ConvNext|Levit|Mobile|PoolFormer")
"""Image processors for which a single number as ``size`` is the shortest edge, not a square."""
MIN_UNCROPPED_SIDE: Final = 384  # from this size on, ConvNext's processor ignores ``crop_pct``
MAX_LISTED_CLASSES: Final = 600  # characters


class ImageClassifier:
    """The model in *folder*, and its classes named *labels*. Raises errors of any type."""

    def __init__(self, folder: Path, labels: Collection[str]) -> None:
        files = onnx_files(folder)
        if not files:
            raise ValueError(NO_ONNX if folder.is_dir() else "no such folder, or not downloaded")
        config = _read_json(folder / CONFIG)
        self._preprocessor = _read_json(folder / PREPROCESSOR)
        # transformers stores the class names in id2label, and timm in label_names.
        names = config.get("id2label") or dict(enumerate(config.get("label_names", ())))
        self._class_count = len(names)
        self._indexes = list({index for label in labels for index in _find_class(label, names)})
        self._multi_label = config.get("problem_type") == "multi_label_classification"
        self._session = open_session(files[0])
        self.score(Image.new("RGB", (64, 48), "grey"))  # fail now, not with the first photo

    def score(self, picture: Image.Image) -> float:
        """Return the sum of the probabilities of the classes, at most 1."""
        takes_float16 = self._session.get_inputs()[0].type == "tensor(float16)"
        pixels = preprocess(picture, self._preprocessor).astype("f2" if takes_float16 else "f4")
        values = run(self._session, pixels)[0].astype(np.float64).ravel()
        _check_output(values, self._class_count)
        probabilities = self._as_probabilities(values)
        return min(float(probabilities[self._indexes].sum()), 1.0)

    def _as_probabilities(self, values: NDArray[np.float64]) -> NDArray[np.float64]:
        """Convert the model's output if it consists of logits; some exports do that themselves."""
        # Probabilities add up to 1, unless the model scores each class independently.
        independent = self._multi_label or len(values) == 1
        are_probabilities = (
            self._session.get_outputs()[0].name != "logits"
            and 0 <= values.min() <= values.max() <= 1
            and (independent or np.isclose(values.sum(), 1, atol=0.01))
        )
        if are_probabilities:
            return values
        # Apply the sigmoid or the softmax, without overflow.
        log_total = np.logaddexp(0, values) if independent else np.logaddexp.reduce(values)
        probabilities: NDArray[np.float64] = np.exp(values - log_total)
        return probabilities


class Prediction(NamedTuple):
    """The sum of the probabilities of the classes, and what the model computed it from."""

    probability: float
    logits: Array
    features: Array


class TimmClassifier:
    """A model of Marqo's architecture, and its classes named *labels*. Raises any error."""

    def __init__(
        self, weights: Path, config_file: Path, labels: Collection[str], *, int8: bool = False
    ) -> None:
        config = _read_json(config_file)
        if config.get("architecture") != vit.ARCHITECTURE:
            raise ValueError(f"it is not timm's {vit.ARCHITECTURE}, and {NO_ONNX}")
        names = dict(enumerate(config.get("label_names", ())))
        self._class_count = len(names)
        self._indexes = list({index for label in labels for index in _find_class(label, names)})
        self._mean = np.array(config["pretrained_cfg"]["mean"], np.float32).reshape(-1, 1, 1)
        self._deviation = np.array(config["pretrained_cfg"]["std"], np.float32).reshape(-1, 1, 1)
        model = vit.convert(weights.read_bytes(), int8=int8)
        self._session = open_session(model, own_memory=False)  # both versions share the heap

    def preprocess(self, picture: Image.Image) -> Array:
        """Squeeze *picture* into a square. A centre crop would leave its edges unchecked."""
        square = shrink(picture, (vit.SIDE, vit.SIDE), by=BICUBIC)
        planes = np.array([[np.asarray(band) for band in square.split()]], np.float32)
        return np.asarray((planes / 255 - self._mean) / self._deviation, np.float32)

    def predict(self, pixels: Array) -> Prediction:
        logits, features = (output.ravel() for output in run(self._session, pixels))
        _check_output(logits, self._class_count)
        probabilities = np.exp(logits - np.logaddexp.reduce(logits))
        return Prediction(float(probabilities[self._indexes].sum()), logits, features)


def _check_output(values: NDArray[Any], class_count: int) -> None:
    if len(values) != class_count or not np.isfinite(values).all():  # NaN would pass a gate
        raise ValueError(f"the model's output is not {class_count} numbers, one per class")


def _read_json(path: Path) -> Any:
    try:
        return json.loads(read_text(path))
    except json.JSONDecodeError as error:
        raise ValueError(f"{path} is not JSON: {error}") from None


def _find_class(label: str, names: Mapping[Any, str]) -> list[int]:
    """Return the indexes of the classes named *label*. A name may list synonyms: "tabby, cat"."""
    synonyms = {int(i): re.split(r"\s*,\s*", name.strip().casefold()) for i, name in names.items()}
    indexes = [index for index in synonyms if label.casefold() in synonyms[index]]
    if indexes:
        return indexes
    classes = shorten("; ".join(names.values()), MAX_LISTED_CLASSES) or "none (no id2label)"
    raise ValueError(f"PHOTO_UNSAFE_LABELS names {label!r}, but its classes are: {classes}")


def preprocess(picture: Image.Image, config: Mapping[str, Any]) -> Array:
    """Return an RGB picture as 1 x 3 x height x width, as preprocessor_config.json describes."""
    processor = config.get("image_processor_type") or config.get("feature_extractor_type", "")
    pixels = np.asarray(_resize(picture, config, processor), np.float32)
    if config.get("do_rescale", True):
        factor = config.get("rescale_factor", 1 / 255)
        pixels = pixels * factor - config.get("rescale_offset", 0)
    is_mobile_vit = processor.startswith("MobileViT")
    if config.get("do_normalize", not is_mobile_vit):
        pixels = (pixels - config.get("image_mean", 0.5)) / config.get("image_std", 0.5)
    if config.get("include_top"):  # EfficientNet divides twice
        pixels = pixels / config["image_std"]
    if config.get("do_flip_channel_order", is_mobile_vit):
        pixels = pixels[..., ::-1]
    return np.ascontiguousarray(pixels.transpose(2, 0, 1)[None], np.float32)


def _resize(picture: Image.Image, config: Mapping[str, Any], processor: str) -> Image.Image:
    """Resize and crop in one step, because a thin strip could fill the memory once resized."""
    size = config.get("size")
    if not size:
        raise ValueError(f"{PREPROCESSOR} has no size")
    crop_size = config.get("crop_size") if config.get("do_center_crop") else None
    crop_width, crop_height = _sides(crop_size or size)
    if processor.startswith("ConvNext") and crop_width >= MIN_UNCROPPED_SIDE:
        resized_width, resized_height = crop_width, crop_height
    else:
        resized_width, resized_height = _size_before_crop(picture, config, processor)
    # Centre the crop in that size, and map its corners back to the pixels of *picture*.
    left = (resized_width - crop_width) // 2
    top = (resized_height - crop_height) // 2
    corners = np.array([(left, top), (left + crop_width, top + crop_height)])
    (x0, y0), (x1, y1) = corners * picture.size / (resized_width, resized_height)
    kernel = config.get("resample", Image.Resampling.BILINEAR)
    return picture.resize((crop_width, crop_height), kernel, (x0, y0, x1, y1))


def _size_before_crop(
    picture: Image.Image, config: Mapping[str, Any], processor: str
) -> tuple[int, int]:
    """Return the width and height to which transformers would resize *picture* before it crops."""
    size = config["size"]
    default_share = 0.875 if processor.startswith(("ConvNext", "Levit")) else 1
    crop_share = config.get("crop_pct") or default_share
    width, height = (int(side / crop_share) for side in _sides(size))
    if isinstance(size, int):
        is_shortest_edge = bool(KEEPS_ASPECT_RATIO.match(processor))
    else:
        is_shortest_edge = "width" not in size
    if not is_shortest_edge:
        return width, height
    new_edge = width
    old_edge = min(picture.size)
    return picture.width * new_edge // old_edge, picture.height * new_edge // old_edge


def _sides(size: int | Mapping[str, int]) -> tuple[int, int]:
    if isinstance(size, int):
        return size, size
    return (size["width"], size["height"]) if "width" in size else _sides(size["shortest_edge"])
