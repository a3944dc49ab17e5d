"""Flag photos with an image classifier."""

import hashlib
import os
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

from photo_pipeline.sdk import Output, Parameters, Stage, open_upright

MODEL = Path(__file__).with_name("classifier.onnx")
SIZE = (224, 224)
MEAN = (0.485, 0.456, 0.406)
DEVIATION = (0.229, 0.224, 0.225)


class ClassifierParameters(Parameters):
    """The keys of the table ``classifier`` in a preset."""

    classes: dict[str, list[int]]  # for each flag, the indexes of its classes
    threshold: float = 0.5
    rendition: str = "640"


@cache
def load_model() -> Any:
    os.environ["ORT_DISABLE_TELEMETRY"] = "1"  # before the import
    import onnxruntime

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    return onnxruntime.InferenceSession(MODEL, options)


@cache
def model_hash() -> str:
    return hashlib.sha256(MODEL.read_bytes()).hexdigest()


def classify(inputs: Mapping[str, bytes], parameters: ClassifierParameters) -> Output:
    import numpy as np

    image = open_upright(inputs[parameters.rendition])
    image = image.convert("RGB").resize(SIZE)  # a crop would hide the edges
    pixels = (np.asarray(image) / 255 - MEAN) / DEVIATION
    batch = pixels.transpose(2, 0, 1)[np.newaxis].astype(np.float32)
    logits = load_model().run(None, {"pixels": batch})[0][0]
    weights = np.exp(logits - logits.max())
    probabilities = weights / weights.sum()
    flags = []
    for flag, indexes in parameters.classes.items():
        if probabilities[indexes].sum() >= parameters.threshold:
            flags.append(flag)
    return Output(flags=tuple(flags))


STAGE = Stage(
    version=1,
    parameters=ClassifierParameters,
    transform=classify,
    reads=lambda parameters: (parameters.rendition,),
    warm=load_model,  # runs before the sandbox closes
    ingredients=lambda _: {"model": model_hash()},  # a new model reuses no results
)
