"""A tiny classifier for the guide "Add your own check"."""

import numpy as np

from photo_pipeline.detectors.inference.conversion import onnx

TABBY_CAT = 281


def redness_model() -> bytes:
    """Return a model that takes every reddish picture, such as the sample, for a cat."""
    weights = np.zeros((3, 1000), np.float32)
    weights[:, TABBY_CAT] = (100, 0, -100)
    return onnx.model(
        name="redness",
        nodes=[
            onnx.node("ReduceMean", ["pixels"], "means", axes=(2, 3), keepdims=0),
            onnx.node("MatMul", ["means", "weights"], "logits"),
        ],
        tensors=[onnx.tensor("weights", weights)],
        inputs=[onnx.value("pixels", [1, 3, 224, 224])],
        outputs=[onnx.value("logits", [1, 1000])],
    )
