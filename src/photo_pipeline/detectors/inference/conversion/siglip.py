"""Convert the weights of SigLIP 2 (base, patch 16, 224 px) to ONNX models with int8 arithmetic.

Each function takes a byte range of ``model.safetensors``, in which float32 tensors follow each
other in the order of their names. The conversion uses only exactly rounded arithmetic, so its
result is the same on every processor.
"""

import math
from collections import defaultdict
from typing import Final, override

import numpy as np

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.inference.conversion.encoder import (
    HEAD_WIDTH,
    HEADS,
    LAYERS,
    WIDTH,
    Encoder,
    encoder_shapes,
    layer_shapes,
    mlp_shapes,
    unpack,
)
from photo_pipeline.detectors.inference.conversion.layers import OPSETS, Operand, quantize

SIDE, PATCH = 224, 16  # pixels
PATCHES: Final = (SIDE // PATCH) ** 2
TEXT_TOKENS: Final = 64
MERGED_TOKENS: Final = 8
"""Each layer of the image model averages this many pairs of similar tokens (Token Merging, Bolya
et al. 2023). That saves a fifth of the time; with more, search gets measurably worse."""
TOKEN_ROW: Final = np.dtype([("step", "<f4"), ("values", "i1", WIDTH)])
"""A row of the token table. The embedding is ``step * values``."""
POSITIONS_BYTES: Final = TEXT_TOKENS * WIDTH * 4
TABLE_BATCH: Final = 1000  # rows that are converted at once


def convert_image_model(data: memoryview) -> bytes:
    """Return a model that turns RGB bytes (SIDE x SIDE x 3) into a unit vector."""
    shapes = {
        **layer_shapes("embeddings.patch_embedding", WIDTH, 3, PATCH, PATCH),
        "embeddings.position_embedding.weight": (PATCHES, WIDTH),
        **encoder_shapes(),
        "head.attention.in_proj_bias": (3 * WIDTH,),
        "head.attention.in_proj_weight": (3 * WIDTH, WIDTH),
        **layer_shapes("head.attention.out_proj", WIDTH, WIDTH),
        **layer_shapes("head.layernorm", WIDTH),
        **mlp_shapes("head.mlp"),
        "head.probe": (1, WIDTH),
        **layer_shapes("post_layernorm", WIDTH),
    }
    net = _Network(unpack(data, shapes))
    x = net.embed_patches("pixels")
    sizes: Operand = np.ones((PATCHES, 1), np.float32)  # how many patches each token stands for
    for layer in range(LAYERS):
        name = f"encoder.layers.{layer}"
        x, keys = net.attention(x, name, sizes)
        x, sizes = net.merge(x, sizes, keys, PATCHES - layer * MERGED_TOKENS)
        x = net.feed_forward(x, name)
    x = net.pool(net.norm(x, "post_layernorm"), sizes)
    return net.model("siglip2-image", onnx.value("pixels", [SIDE, SIDE, 3], "uint8"), x)


def parts_extension(image_model: memoryview) -> bytes:
    """Return an ``onnx.extension`` that makes the converted *image_model* describe its tokens too.

    The further outputs are a unit vector for each of the last tokens, and then two outputs for each
    layer's merge: the ranking of the even tokens, and the partner of each even token. The extension
    derives from the converted file, so that installations keep that file and its hash.
    """
    nodes = defaultdict(list)
    for node in onnx.read_nodes(image_model):
        nodes[node.kind].append(node)
    # The file has no layer names. These nodes are the last of their kinds, from `_Network.pool`.
    *_, post_norm, head_norm = nodes["LayerNormalization"]
    *_, out, fc1, fc2 = nodes["Gemm"]
    *_, to_value = nodes["MatMul"]
    *_, add_value_bias, _residual = nodes["Add"]
    stored_names = {"value.weight": to_value.inputs[0], "value.bias": add_value_bias.inputs[1]}
    for layer, node in {"out": out, "norm": head_norm, "fc1": fc1, "fc2": fc2}.items():
        _, stored_names[f"{layer}.weight"], stored_names[f"{layer}.bias"] = node.inputs
    stored = onnx.read_floats(image_model, stored_names.values())

    graph = onnx.Graph(prefix="parts.")
    net = _Network({name: stored[each] for name, each in stored_names.items()}, graph=graph)
    outputs = [net.op("LpNormalization", net.pool_each(post_norm.outputs[0]))]
    for ranking, partners in zip(nodes["TopK"], nodes["ArgMax"], strict=True):
        outputs += [ranking.outputs[1], partners.outputs[0]]
    return onnx.extension(nodes=graph.nodes, tensors=graph.tensors, outputs=outputs)


def convert_text_model(data: memoryview) -> bytes:
    """Return a model that turns the embeddings of TEXT_TOKENS tokens into a unit vector."""
    shapes = (
        encoder_shapes()
        | layer_shapes("final_layer_norm", WIDTH)
        | layer_shapes("head", WIDTH, WIDTH)
    )
    net = _Network(unpack(data, shapes), always_per_token=True)
    x = "embeddings"
    for layer in range(LAYERS):
        name = f"encoder.layers.{layer}"
        x, _keys = net.attention(x, name)
        x = net.feed_forward(x, name)
    last_token = net.norm(net.op("Gather", x, [TEXT_TOKENS - 1]), "final_layer_norm")
    inputs = onnx.value("embeddings", [TEXT_TOKENS, WIDTH])
    return net.model("siglip2-text", inputs, net.exact(last_token, *net.parameters("head")))


def convert_token_table(data: memoryview) -> bytes:
    """Return the position embeddings as they are, followed by a TOKEN_ROW for each token.

    The table is not part of the text model, so that it can be memory-mapped: a process uses few of
    its 256,000 rows.
    """
    embeddings = np.frombuffer(data, "<f4", offset=POSITIONS_BYTES).reshape(-1, WIDTH)
    table = np.empty(len(embeddings), TOKEN_ROW)
    for start in range(0, len(table), TABLE_BATCH):
        rows = table[start : start + TABLE_BATCH]
        batch = embeddings[start : start + TABLE_BATCH]
        rows["values"], rows["step"] = quantize(batch, limit=127)
    return b"".join((data[:POSITIONS_BYTES], table.data))


class _Network(Encoder):
    """The layers of both models."""

    epsilon = 1e-6

    def model(self, name: str, inputs: bytes, result: str) -> bytes:
        unit = self.op("LpNormalization", result)
        return onnx.model(
            name=name,
            nodes=self._graph.nodes,
            tensors=self._graph.tensors,
            inputs=[inputs],
            outputs=[onnx.value(unit, [1, WIDTH])],
            opsets=OPSETS,
        )

    def embed_patches(self, pixels: str) -> str:
        op = self.op
        across = SIDE // PATCH
        grid = op("Reshape", pixels, [across, PATCH, across, PATCH * 3])
        patches = op("Reshape", op("Transpose", grid, perm=[0, 2, 1, 3]), [PATCHES, -1])
        levels = op("Cast", patches, to=onnx.TYPES["float32"])
        x = op("Sub", op("Div", levels, np.float32(127.5)), np.float32(1))  # from -1 to 1
        kernel, bias = self.parameters("embeddings.patch_embedding")
        positions = self._weights["embeddings.position_embedding.weight"]
        return self.exact(x, kernel.transpose(0, 2, 3, 1).reshape(WIDTH, -1), positions + bias)

    def merge(self, x: str, sizes: Operand, keys: str, tokens: int) -> tuple[str, str]:
        """Pair each even token with its most similar odd token, and merge the best pairs.

        *sizes* counts the patches that each token stands for. Returns the new *x* and *sizes*.
        """
        op = self.op
        half = tokens // 2
        even = list(range(0, tokens, 2))
        odd = list(range(1, tokens, 2))
        unit_keys = op("LpNormalization", op("ReduceMean", keys, [0], keepdims=0))
        cosines = op("Gemm", op("Gather", unit_keys, even), op("Gather", unit_keys, odd), transB=1)
        # Rank the even tokens by their similarity to their partners, the most similar first.
        best_cosines = op("ReduceMax", cosines, [1], keepdims=0)
        _, order = self._graph.add_many("TopK", self._names((best_cosines, [half])), 2)
        merged_indexes = op("Slice", order, [0], [MERGED_TOKENS])
        kept_indexes = op("Slice", order, [MERGED_TOKENS], [half])
        partners = op("Gather", op("ArgMax", cosines, axis=1), merged_indexes)

        def add_up(rows: Operand) -> str:
            """Add each merged even row to its odd partner, and keep the other rows."""
            even_rows = op("Gather", rows, even)
            rows_to_add = op("Gather", even_rows, merged_indexes)
            sums = op("ScatterND", op("Gather", rows, odd), partners, rows_to_add, reduction="add")
            return op("Concat", op("Gather", even_rows, kept_indexes), sums, axis=0)

        new_sizes = add_up(sizes)
        weighted_sums = add_up(op("Mul", x, sizes))
        return op("Div", weighted_sums, new_sizes), new_sizes

    def pool(self, x: str, sizes: Operand) -> str:
        """Add the head, in which one learned query attends to all tokens.

        With a single query it is cheaper to project the query and the result than all tokens.
        The bias of the keys adds the same value to all scores, so it has no effect.
        """
        op = self.op
        name = "head.attention"
        by_head = (HEADS, HEAD_WIDTH, WIDTH)
        to_query, to_key, to_value = np.split(self._weights[f"{name}.in_proj_weight"], 3)
        query_bias, _, value_bias = np.split(self._weights[f"{name}.in_proj_bias"], 3)
        query = self.exact(self._weights["head.probe"], to_query, query_bias)
        query = op("Reshape", op("Div", query, np.float32(math.sqrt(HEAD_WIDTH))), [HEADS, 1, -1])
        probes = op("Reshape", op("MatMul", query, to_key.reshape(by_head)), [HEADS, WIDTH])
        scores = op("Gemm", probes, x, transB=1)
        mixed = op("MatMul", self._softmax(scores, sizes), x)
        values = op("MatMul", to_value.reshape(by_head), op("Reshape", mixed, [HEADS, WIDTH, 1]))
        x = op("Add", op("Reshape", values, [1, WIDTH]), value_bias)
        x = self.exact(x, *self.parameters(f"{name}.out_proj"))
        hidden = self.exact(self.norm(x, "head.layernorm"), *self.parameters("head.mlp.fc1"))
        output = self.exact(self._gelu(hidden), *self.parameters("head.mlp.fc2"))
        return op("Add", x, output)

    def pool_each(self, x: str) -> str:
        """Add the head for each token alone, which makes the tokens comparable with texts.

        Attention over a single token returns that token's value, so it is one linear layer.
        """
        to_value, value_bias = self.parameters("value")
        out, out_bias = self.parameters("out")
        weight = out @ to_value.reshape(WIDTH, WIDTH)
        x = self._int8_per_token(x, weight, out @ value_bias + out_bias)
        hidden = self._gelu(self._int8(self.norm(x, "norm"), *self.parameters("fc1")))
        output = self._int8_per_token(hidden, *self.parameters("fc2"), after_gelu=True)
        return self.op("Add", x, output)

    @override
    def _gelu(self, x: str) -> str:
        return self.op("com.microsoft.FastGelu", x)
