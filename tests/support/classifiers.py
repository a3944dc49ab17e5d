"""Build image classifiers in the layout of Hugging Face, with harmless classes."""

import json
from pathlib import Path
from typing import Any, Final
from unittest.mock import patch

import numpy as np

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.labels import NAMES
from photo_pipeline.detectors.models import LABEL_MODEL

COLOURS: Final = {"id2label": {"0": "Red", "1": "green, lime green", "2": "blue"}}
FLOAT16: Final = 10  # in TensorProto.DataType

Files = dict[str, bytes]


def colour_model(kind: str = "float32") -> bytes:
    """Return a model whose logits are the means of its three input channels."""
    with patch.dict(onnx.TYPES, float16=FLOAT16):
        return onnx.model(
            name="colours",
            nodes=[onnx.node("ReduceMean", ["pixel_values"], "logits", axes=(2, 3), keepdims=0)],
            tensors=[],
            inputs=[onnx.value("pixel_values", ["N", 3, 8, 8], kind)],
            outputs=[onnx.value("logits", ["N", 3], kind)],
        )


def colour_classifier(config: Any = COLOURS, preprocessor: Any = None) -> Files:
    """Return the files of a classifier whose logits are 1 and -1 for pure colours."""
    return {
        "onnx/model.onnx": colour_model(),
        "config.json": json.dumps(config).encode(),
        "preprocessor_config.json": json.dumps(preprocessor or {"size": 8}).encode(),
    }


def imagenet_classifier() -> Files:
    """Return the files of a trained classifier, EfficientNet-Lite0. It returns probabilities."""
    preprocessor = {
        "size": {"shortest_edge": 224},
        "crop_pct": 0.875,
        "resample": 3,
        "image_mean": [0.485, 0.456, 0.406],
        "image_std": [0.229, 0.224, 0.225],
    }
    files = colour_classifier({"id2label": dict(enumerate(NAMES))}, preprocessor)
    return files | {"onnx/model.onnx": LABEL_MODEL.read()}


def with_external_data(files: Files) -> Files:
    """Replace the model by one with the constant logits 0, 0, 9, which are in a second file."""
    location = onnx._text(1, "location") + onnx._text(2, "model.onnx_data")
    dimensions_and_type = onnx._number(1, 3) + onnx._number(2, onnx.TYPES["float32"])
    external = onnx._bytes(13, location) + onnx._number(14, 1)
    model = onnx.model(
        name="external",
        nodes=[onnx.node("Identity", ["weights"], "logits")],
        tensors=[dimensions_and_type + onnx._text(8, "weights") + external],
        inputs=[onnx.value("pixel_values", [1, 3, 8, 8])],
        outputs=[onnx.value("logits", [3])],
    )
    weights = np.array([0, 0, 9], "<f4").tobytes()
    return files | {"onnx/model.onnx": model, "onnx/model.onnx_data": weights}


def write_files(folder: Path, files: Files) -> Path:
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)
    return folder
