"""Convert the weights of timm's plain Vision Transformer to an ONNX model.

timm's own export needs PyTorch. In float32, the model's scores are those of its makers;
``tests/bench/timm_parity.py`` compares the two. With int8 arithmetic, they are estimates.
"""

import math
from typing import Final

import numpy as np

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.inference.conversion.layers import OPSETS, Layers
from photo_pipeline.detectors.inference.session import Array

ARCHITECTURE: Final = "vit_tiny_patch16_384"
SIDE, PATCH = 384, 16  # pixels
HEADS: Final = 3
HEAD_WIDTH: Final = 64
LAYERS: Final = 12
WIDTH: Final = HEADS * HEAD_WIDTH
CLASS_TOKEN: Final = 0  # its row


def convert(data: bytes, *, int8: bool = False) -> bytes:
    """Return a model of normalized pixels (1 x 3 x SIDE x SIDE).

    Its outputs are one logit per class, and the features from which they are computed.
    """
    net = _VisionTransformer(data, int8=int8)
    x = net.embed_patches("pixels")
    for layer in range(LAYERS):
        # The head reads only the class token, so the last layer computes no other token.
        x = net.attention(x, f"blocks.{layer}", only_class_token=layer == LAYERS - 1)
        x = net.feed_forward(x, f"blocks.{layer}")
    return net.model(x)


class _VisionTransformer(Layers):
    def __init__(self, data: bytes, *, int8: bool) -> None:
        from safetensors.numpy import load  # noqa: PLC0415  # optional

        super().__init__()
        self._unused = load(data)  # the weights by name; _take removes each one that it returns
        self._is_int8 = int8
        self._project = self._int8 if int8 else self.exact

    def embed_patches(self, pixels: str) -> str:
        op = self.op
        # timm's convolution, as a linear layer over patches: onnxruntime runs that faster.
        across = SIDE // PATCH
        grid = op("Reshape", pixels, [3, across, PATCH, across, PATCH])
        rows = op("Reshape", op("Transpose", grid, perm=[1, 3, 0, 2, 4]), [across**2, -1])
        kernel, bias = self._parameters("patch_embed.proj")
        patches = self.exact(rows, kernel.reshape(WIDTH, -1), bias)
        tokens = op("Concat", self._take("cls_token")[0], patches, axis=0)
        return op("Add", tokens, self._take("pos_embed")[0])

    def attention(self, x: str, block: str, *, only_class_token: bool) -> str:
        op = self.op
        weight, bias = self._parameters(f"{block}.attn.qkv")
        for tensor in (weight, bias):  # scale the queries in advance
            tensor[:WIDTH] /= math.sqrt(HEAD_WIDTH)
        qkv = self._project(self._norm(x, f"{block}.norm1"), weight, bias)
        heads = op("Reshape", qkv, [-1, 3 * HEADS, HEAD_WIDTH])
        heads = op("Transpose", heads, perm=[1, 0, 2])
        queries, keys, values = self._graph.add_many("Split", [heads], 3, num_outputs=3)
        if only_class_token:
            queries = op("Gather", queries, [CLASS_TOKEN], axis=1)
            x = op("Gather", x, [CLASS_TOKEN])
        scores = op("MatMul", queries, op("Transpose", keys, perm=[0, 2, 1]))
        mixed = op("MatMul", op("Softmax", scores), values)
        mixed = op("Reshape", op("Transpose", mixed, perm=[1, 0, 2]), [-1, WIDTH])
        return op("Add", x, self._project(mixed, *self._parameters(f"{block}.attn.proj")))

    def feed_forward(self, x: str, block: str) -> str:
        normalized = self._norm(x, f"{block}.norm2")
        hidden = self._project(normalized, *self._parameters(f"{block}.mlp.fc1"))
        hidden = self.op("com.microsoft.Gelu", hidden)
        weight, bias = self._parameters(f"{block}.mlp.fc2")
        if self._is_int8:
            return self.op("Add", x, self._int8_per_token(hidden, weight, bias, after_gelu=True))
        return self.op("Add", x, self.exact(hidden, weight, bias))

    def model(self, class_token: str) -> bytes:
        """Add the head, and return the ONNX file."""
        features = self._norm(class_token, "norm")
        logits = self.exact(features, *self._parameters("head"))
        if self._unused:  # a variant with more layers would get wrong scores
            raise ValueError(f"{ARCHITECTURE} has no tensor {min(self._unused)}")
        return onnx.model(
            name=ARCHITECTURE,
            nodes=self._graph.nodes,
            tensors=self._graph.tensors,
            inputs=[onnx.value("pixels", [1, 3, SIDE, SIDE])],
            outputs=[onnx.value(logits, [1, "classes"]), onnx.value(features, [1, WIDTH])],
            opsets=OPSETS,
        )

    def _norm(self, x: str, name: str) -> str:
        return self.op("LayerNormalization", x, *self._parameters(name), epsilon=1e-6)

    def _parameters(self, name: str) -> tuple[Array, Array]:
        return self._take(f"{name}.weight"), self._take(f"{name}.bias")

    def _take(self, name: str) -> Array:
        tensor: Array = self._unused.pop(name).astype(np.float32)
        return tensor
