"""Build the transformer encoder of the size "base", which SigLIP 2 and OWL-ViT share."""

import math
from abc import ABC, abstractmethod
from collections.abc import Mapping
from typing import ClassVar, Final

import numpy as np

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.inference.conversion.layers import Layers, Operand
from photo_pipeline.detectors.inference.session import Array

WIDTH: Final = 768
HIDDEN: Final = 3072
HEADS: Final = 12
HEAD_WIDTH: Final = 64
LAYERS: Final = 12

type Shapes = dict[str, tuple[int, ...]]


def layer_shapes(name: str, *shape: int) -> Shapes:
    return {f"{name}.weight": shape, f"{name}.bias": shape[:1]}


def mlp_shapes(name: str) -> Shapes:
    return layer_shapes(f"{name}.fc1", HIDDEN, WIDTH) | layer_shapes(f"{name}.fc2", WIDTH, HIDDEN)


def encoder_shapes() -> Shapes:
    shapes: Shapes = {}
    for name in (f"encoder.layers.{layer}" for layer in range(LAYERS)):
        shapes |= layer_shapes(f"{name}.layer_norm1", WIDTH) | layer_shapes(
            f"{name}.layer_norm2", WIDTH
        )
        shapes |= mlp_shapes(f"{name}.mlp")
        for part in ("q", "k", "v", "out"):
            shapes |= layer_shapes(f"{name}.self_attn.{part}_proj", WIDTH, WIDTH)
    return shapes


def unpack(data: memoryview, shapes: Shapes) -> dict[str, Array]:
    """Split *data*, in which float32 tensors follow each other in the order of their names."""
    names = sorted(shapes)
    ends = np.cumsum([math.prod(shapes[name]) for name in names])
    parts = np.split(np.frombuffer(data, "<f4"), ends[:-1])
    return {name: part.reshape(shapes[name]) for name, part in zip(names, parts, strict=True)}


class Encoder(Layers, ABC):
    """The layers of an encoder whose *weights* have the names that Transformers gives them."""

    epsilon: ClassVar[float]  # of the layer normalization

    def __init__(
        self,
        weights: Mapping[str, Array],
        *,
        always_per_token: bool = False,
        graph: onnx.Graph | None = None,
    ) -> None:
        super().__init__(graph)
        self._weights = weights
        self._project = self._int8_per_token if always_per_token else self._int8

    def parameters(self, name: str) -> tuple[Array, Array]:
        return self._weights[f"{name}.weight"], self._weights[f"{name}.bias"]

    def norm(self, x: str, name: str) -> str:
        return self.op("LayerNormalization", x, *self.parameters(name), epsilon=self.epsilon)

    def attention(self, x: str, layer: str, sizes: Operand | None = None) -> tuple[str, str]:
        """Return *x* after self-attention, and the keys of each head."""
        op = self.op
        name = f"{layer}.self_attn"
        # Join the projections of queries, keys and values, and scale the queries in advance.
        projections = [self.parameters(f"{name}.{part}_proj") for part in ("q", "k", "v")]
        weight, bias = (
            np.concatenate([q / np.float32(math.sqrt(HEAD_WIDTH)), k, v])
            for q, k, v in zip(*projections, strict=True)
        )
        qkv = self._project(self.norm(x, f"{layer}.layer_norm1"), weight, bias)
        heads = op("Reshape", qkv, [-1, 3 * HEADS, HEAD_WIDTH])
        heads = op("Transpose", heads, perm=[1, 0, 2])
        queries, keys, values = self._graph.add_many("Split", [heads], 3, num_outputs=3)
        scores = op("MatMul", queries, op("Transpose", keys, perm=[0, 2, 1]))
        mixed = op("MatMul", self._softmax(scores, sizes), values)
        mixed = op("Reshape", op("Transpose", mixed, perm=[1, 0, 2]), [-1, WIDTH])
        attended = self._project(mixed, *self.parameters(f"{name}.out_proj"))
        return op("Add", x, attended), keys

    def feed_forward(self, x: str, layer: str) -> str:
        normalized = self.norm(x, f"{layer}.layer_norm2")
        hidden = self._gelu(self._project(normalized, *self.parameters(f"{layer}.mlp.fc1")))
        weight, bias = self.parameters(f"{layer}.mlp.fc2")
        return self.op("Add", x, self._int8_per_token(hidden, weight, bias, after_gelu=True))

    @abstractmethod
    def _gelu(self, x: str) -> str:
        """Add the approximation of GELU with which the model was trained."""

    def _softmax(self, scores: str, sizes: Operand | None) -> str:
        """Add a softmax in which each token is weighted by its number of patches."""
        if sizes is not None:
            scores = self.op("Add", scores, self.op("Reshape", self.op("Log", sizes), [-1]))
        return self.op("Softmax", scores)
