"""Build EfficientNet-Lite0 as ONNX from the weights of timm, the PyTorch image models.

Tan and Le, "EfficientNet: rethinking model scaling for convolutional neural networks" (2019),
in the Lite variant: no squeeze-and-excite, ReLU6 instead of swish.

Throughout this module, ``features`` is the name of the previous layer's output in the graph.
"""

from collections.abc import Mapping
from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.inference.conversion.onnx import Graph

SIDE: Final = 224  # Width and height of the input in pixels.
CLASSES: Final = 1000
INPUT, OUTPUT = "input", "probabilities"

EPSILON: Final = 1e-5  # Batch normalisation uses this epsilon, as in training.
STEM_STRIDE: Final = 2
STAGE_STRIDES: Final = (1, 2, 2, 2, 1, 2, 1)  # for the first block of each stage

type Weights = Mapping[str, NDArray[Any]]


def convert(data: bytes) -> bytes:
    from safetensors.numpy import load  # noqa: PLC0415  # optional

    return to_onnx(load(data))


def to_onnx(weights: Weights) -> bytes:
    """Return the network, from N x 3 x 224 x 224 to N x 1000 probabilities.

    The input is RGB, normalised by ImageNet's mean and standard deviation. Batch normalisation is
    folded into the convolutions. The result has the same bytes on every machine, because IEEE 754
    defines exactly how individual sums, products, quotients and roots are rounded.
    """
    network = _EfficientNet(weights)
    graph = network.graph
    features = network.convolution(INPUT, "conv_stem", "bn1", stride=STEM_STRIDE)
    for stage, stride in enumerate(STAGE_STRIDES):
        features = _stage(network, features, f"blocks.{stage}", stride)
    features = network.convolution(features, "conv_head", "bn2")
    features = graph.add("GlobalAveragePool", [features])
    features = graph.add("Flatten", [features], axis=1)
    dense = [graph.tensor(weights[f"classifier.{part}"]) for part in ("weight", "bias")]
    features = graph.add("Gemm", [features, *dense], transB=1)
    graph.nodes.append(onnx.node("Softmax", [features], OUTPUT, axis=1))
    return onnx.model(
        name="efficientnet_lite0",
        nodes=graph.nodes,
        tensors=graph.tensors,
        inputs=[onnx.value(INPUT, ["N", 3, SIDE, SIDE])],
        outputs=[onnx.value(OUTPUT, ["N", CLASSES])],
    )


def _stage(network: _EfficientNet, features: str, name: str, stride: int) -> str:
    """Append the blocks of a stage; all but the first have a residual connection."""
    number = 0
    while f"{name}.{number}.conv_dw.weight" in network.weights:
        if number == 0:
            features = _block(network, features, f"{name}.{number}", stride)
        else:
            output = _block(network, features, f"{name}.{number}", stride=1)
            features = network.graph.add("Add", [features, output])
        number += 1
    return features


def _block(network: _EfficientNet, features: str, name: str, stride: int) -> str:
    """Append one block: expansion (not in the first stage), depthwise convolution, projection."""
    norms = iter(f"{name}.bn{number}" for number in (1, 2, 3))
    # timm names the projection "conv_pwl" if "conv_pw" is the expansion.
    expands = f"{name}.conv_pwl.weight" in network.weights
    if expands:
        features = network.convolution(features, f"{name}.conv_pw", next(norms))
    features = network.convolution(
        features, f"{name}.conv_dw", next(norms), stride=stride, depthwise=True
    )
    project = f"{name}.conv_pwl" if expands else f"{name}.conv_pw"
    return network.convolution(features, project, next(norms), relu=False)


class _EfficientNet:
    def __init__(self, weights: Weights) -> None:
        self.weights = weights
        self.graph = Graph()
        self._relu6 = [self.graph.tensor(np.array(bound, np.float32)) for bound in (0, 6)]

    def convolution(
        self,
        features: str,
        kernel: str,
        norm: str,
        *,
        stride: int = 1,
        depthwise: bool = False,
        relu: bool = True,
    ) -> str:
        """Append the layers *kernel* and *norm* to *features*, as a single convolution."""
        values = self.weights[f"{kernel}.weight"]
        channels, _, height, width = values.shape
        pad = height // 2
        gain, shift, mean, variance = (
            self.weights[f"{norm}.{part}"]
            for part in ("weight", "bias", "running_mean", "running_var")
        )
        scale = gain / np.sqrt(variance + np.float32(EPSILON))
        output = self.graph.add(
            "Conv",
            [
                features,
                self.graph.tensor(values * scale[:, None, None, None]),
                self.graph.tensor(shift - mean * scale),
            ],
            kernel_shape=(height, width),
            strides=(stride, stride),
            group=channels if depthwise else 1,
            pads=(pad, pad, pad, pad),
        )
        return self.graph.add("Clip", [output, *self._relu6]) if relu else output
