"""Convert the image part of OWL-ViT (base, patch 32) to ONNX models.

In ``model.safetensors``, the text model lies between the heads and the image encoder. So these two
are separate downloads and models. As for SigLIP, the result is the same on every processor.
"""

from typing import Final, override

import numpy as np

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.inference.conversion.encoder import (
    LAYERS,
    WIDTH,
    Encoder,
    encoder_shapes,
    layer_shapes,
    unpack,
)
from photo_pipeline.detectors.inference.conversion.layers import OPSETS

SIDE, PATCH = 768, 32  # pixels
ACROSS: Final = SIDE // PATCH
PATCHES: Final = ACROSS**2  # the model proposes one box for each
DIMENSIONS: Final = 512  # of the vectors of boxes and phrases
MEAN: Final = np.array([0.48145466, 0.4578275, 0.40821073], np.float32) * 255
DEVIATION: Final = np.array([0.26862954, 0.26130258, 0.27577711], np.float32) * 255


def convert_encoder(data: memoryview) -> bytes:
    """Return an int8 model that turns RGB bytes (SIDE x SIDE x 3) into features of each patch."""
    shapes = {
        "embeddings.class_embedding": (1, WIDTH),
        "embeddings.patch_embedding.weight": (WIDTH, 3 * PATCH * PATCH),
        "embeddings.position_embedding.weight": (1 + PATCHES, WIDTH),
        **encoder_shapes(),
        **layer_shapes("post_layernorm", WIDTH),
        **layer_shapes("pre_layernorm", WIDTH),
    }
    net = _OwlNetwork(unpack(data, shapes), always_per_token=True)
    x = net.norm(net.embed_patches("pixels"), "pre_layernorm")
    for layer in range(LAYERS):
        name = f"encoder.layers.{layer}"
        x, _keys = net.attention(x, name)
        x = net.feed_forward(x, name)
    x = net.norm(x, "post_layernorm")
    class_token = net.op("Slice", x, [0], [1])
    patches = net.op("Slice", x, [1], [1 + PATCHES])
    features = net.op("Mul", patches, class_token)
    pixels = onnx.value("pixels", [SIDE, SIDE, 3], "uint8")
    return net.model("owlvit-encoder", pixels, {features: WIDTH})


def convert_heads(data: memoryview) -> bytes:
    """Return a model that turns the features of each patch into a box, a vector and a bias.

    A box is x and y of its centre, width and height, in fractions of the picture. Its logit for a
    phrase is the dot product of both vectors, plus the bias.
    """
    shapes = {
        **layer_shapes("box_head.dense0", WIDTH, WIDTH),
        **layer_shapes("box_head.dense1", WIDTH, WIDTH),
        **layer_shapes("box_head.dense2", 4, WIDTH),
        **layer_shapes("class_head.dense0", DIMENSIONS, WIDTH),
        **layer_shapes("class_head.logit_scale", 1, WIDTH),
        **layer_shapes("class_head.logit_shift", 1, WIDTH),
        **layer_shapes("layer_norm", WIDTH),
    }
    net = _OwlNetwork(unpack(data, shapes))
    x = net.norm("features", "layer_norm")
    boxes = net.box_head(x)
    vectors, biases = net.class_head(x)
    features = onnx.value("features", [PATCHES, WIDTH])
    return net.model("owlvit-heads", features, {boxes: 4, vectors: DIMENSIONS, biases: 1})


class _OwlNetwork(Encoder):
    epsilon = 1e-5

    def model(self, name: str, inputs: bytes, output_widths: dict[str, int]) -> bytes:
        return onnx.model(
            name=name,
            nodes=self._graph.nodes,
            tensors=self._graph.tensors,
            inputs=[inputs],
            outputs=[onnx.value(each, [PATCHES, width]) for each, width in output_widths.items()],
            opsets=OPSETS,
        )

    def embed_patches(self, pixels: str) -> str:
        op = self.op
        levels = op("Cast", pixels, to=onnx.TYPES["float32"])
        normalized = op("Div", op("Sub", levels, MEAN), DEVIATION)
        grid = op("Reshape", normalized, [ACROSS, PATCH, ACROSS, PATCH, 3])
        rows = op("Reshape", op("Transpose", grid, perm=[0, 2, 4, 1, 3]), [PATCHES, -1])
        positions = self._weights["embeddings.position_embedding.weight"]
        class_token = self._weights["embeddings.class_embedding"] + positions[:1]
        kernel = self._weights["embeddings.patch_embedding.weight"]
        return op("Concat", class_token, self.exact(rows, kernel, positions[1:]), axis=0)

    def box_head(self, x: str) -> str:
        """Add the layers that move and stretch the square of each patch to its box."""
        op = self.op
        for layer in ("box_head.dense0", "box_head.dense1"):
            x = op("com.microsoft.Gelu", self._dense(x, layer))
        steps = range(1, ACROSS + 1)
        squares = np.array([(column, row, 1, 1) for row in steps for column in steps]) / ACROSS
        odds = (squares + 1e-4) / (1 - squares + 1e-4)
        logits = op("Log", odds.astype(np.float32))  # NumPy's logarithm varies between processors
        return op("Sigmoid", op("Add", self._dense(x, "box_head.dense2"), logits))

    def class_head(self, x: str) -> tuple[str, str]:
        op = self.op
        unit_vectors = op("LpNormalization", self._dense(x, "class_head.dense0"))
        shifts = self._dense(x, "class_head.logit_shift")
        raw_scales = self._dense(x, "class_head.logit_scale")
        scales = op("Add", op("Elu", raw_scales), np.float32(1))
        return op("Mul", unit_vectors, scales), op("Mul", shifts, scales)

    def _dense(self, x: str, name: str) -> str:
        return self.exact(x, *self.parameters(name))

    @override
    def _gelu(self, x: str) -> str:
        return self.op("com.microsoft.QuickGelu", x, alpha=1.702)
