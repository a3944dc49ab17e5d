"""Convert the weights of timm's plain Vision Transformer to an ONNX model.

timm's own export needs PyTorch. The model computes in float32, so that its scores are those of its
makers. ``tests/bench/timm_parity.py`` compares the two.
"""

import math
from typing import Final

import numpy as np

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.inference.conversion.siglip import OPSETS, Operand

ARCHITECTURE: Final = "vit_tiny_patch16_384"
SIDE, PATCH = 384, 16  # pixels
HEADS: Final = 3
HEAD_WIDTH: Final = 64
LAYERS: Final = 12
WIDTH: Final = HEADS * HEAD_WIDTH


def convert(data: bytes) -> bytes:
    """Return a model from normalized pixels (1 x 3 x SIDE x SIDE) to one logit per class."""
    net = _VisionTransformer(data)
    x = net.embed_patches("pixels")
    for layer in range(LAYERS):
        x = net.attention(x, f"blocks.{layer}")
        x = net.feed_forward(x, f"blocks.{layer}")
    logits = net.classify(x)
    if net.unused:  # a variant with more layers would get wrong scores
        raise ValueError(f"{ARCHITECTURE} has no tensor {min(net.unused)}")
    return onnx.model(
        name=ARCHITECTURE,
        nodes=net.graph.nodes,
        tensors=net.graph.tensors,
        inputs=[onnx.value("pixels", [1, 3, SIDE, SIDE])],
        outputs=[onnx.value(logits, [1, "classes"])],
        opsets=OPSETS,
    )


class _VisionTransformer:
    """The layers of the model. Activations have one row per token, and no batch dimension.

    The methods add nodes to an ONNX graph. They take and return the names of node outputs, and *x*
    is the output of the previous layer.
    """

    def __init__(self, data: bytes) -> None:
        from safetensors.numpy import load  # noqa: PLC0415  # optional

        self.unused = load(data)  # the weights by name; _tensor removes each one that it uses
        self.graph = onnx.Graph()

    def embed_patches(self, pixels: str) -> str:
        op = self._op
        grid = op("Conv", pixels, *self._parameters("patch_embed.proj"), strides=[PATCH, PATCH])
        patches = op("Transpose", op("Reshape", grid, [WIDTH, -1]), perm=[1, 0])
        class_token = op("Squeeze", self._tensor("cls_token"), [0])
        positions = op("Squeeze", self._tensor("pos_embed"), [0])
        return op("Add", op("Concat", class_token, patches, axis=0), positions)

    def attention(self, x: str, block: str) -> str:
        op = self._op
        qkv = self._linear(self._norm(x, f"{block}.norm1"), f"{block}.attn.qkv")
        heads = op("Reshape", qkv, [-1, 3 * HEADS, HEAD_WIDTH])
        heads = op("Transpose", heads, perm=[1, 0, 2])
        queries, keys, values = self.graph.add_many("Split", [heads], 3, num_outputs=3)
        queries = op("Div", queries, np.float32(math.sqrt(HEAD_WIDTH)))
        scores = op("MatMul", queries, op("Transpose", keys, perm=[0, 2, 1]))
        mixed = op("MatMul", op("Softmax", scores), values)
        mixed = op("Reshape", op("Transpose", mixed, perm=[1, 0, 2]), [-1, WIDTH])
        return op("Add", x, self._linear(mixed, f"{block}.attn.proj"))

    def feed_forward(self, x: str, block: str) -> str:
        hidden = self._linear(self._norm(x, f"{block}.norm2"), f"{block}.mlp.fc1")
        hidden = self._op("com.microsoft.Gelu", hidden)
        return self._op("Add", x, self._linear(hidden, f"{block}.mlp.fc2"))

    def classify(self, x: str) -> str:
        class_token = self._op("Gather", x, [0])
        return self._linear(self._norm(class_token, "norm"), "head")

    def _norm(self, x: str, name: str) -> str:
        return self._op("LayerNormalization", x, *self._parameters(name), epsilon=1e-6)

    def _linear(self, x: str, name: str) -> str:
        return self._op("Gemm", x, *self._parameters(name), transB=1)

    def _parameters(self, name: str) -> tuple[str, str]:
        return self._tensor(f"{name}.weight"), self._tensor(f"{name}.bias")

    def _tensor(self, name: str) -> str:
        return self.graph.tensor(self.unused.pop(name))

    def _op(self, kind: str, *operands: Operand, **attributes: onnx.Attribute) -> str:
        names = [x if isinstance(x, str) else self.graph.constant(np.asarray(x)) for x in operands]
        return self.graph.add(kind, names, **attributes)
