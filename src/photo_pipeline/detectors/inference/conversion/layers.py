"""Build the layers that transformers share, in float32 or with int8 arithmetic.

onnxruntime's own quantizer ruins such models. In some layers, a few tokens exceed 1000 while the
rest stay near 2, so a common scale would round the rest to 0. Those layers get a scale per token.
"""

from typing import Any, Final

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.detectors.inference.conversion import onnx
from photo_pipeline.detectors.inference.session import Array

MAX_WEIGHT: Final = 63
"""Weights have 7 bits. With 8 bits, the 16-bit sums of x86 CPUs without VNNI would overflow."""
MAX_ACTIVATION: Final = 127
ZERO_POINT: Final = np.uint8(128)
MAX_NEGATIVE_GELU: Final = np.float32(0.17)
"""GELU never falls below -0.17, so its largest magnitude is at most its maximum or this value."""
OPSETS: Final = {"": 18, "com.microsoft": 1}

Operand = str | NDArray[Any] | np.generic | list[int]  # the name of a node's output, or a constant


def quantize(rows: Array, limit: int) -> tuple[NDArray[np.int8], Array]:
    """Return *rows* as integers up to *limit*, and each row's step: the value of the integer 1."""
    steps = np.maximum(np.abs(rows).max(axis=1), np.float32(1e-12)) / np.float32(limit)
    return np.rint(rows / steps[:, None]).astype(np.int8), steps


class Layers:
    """A model under construction. Activations have one row per token, and no batch dimension.

    The methods add nodes to an ONNX graph. They take and return the names of node outputs, and *x*
    is the output of the previous layer.
    """

    def __init__(self, graph: onnx.Graph | None = None) -> None:
        self._graph = graph or onnx.Graph()

    def op(self, kind: str, *operands: Operand, **attributes: onnx.Attribute) -> str:
        return self._graph.add(kind, self._names(operands), **attributes)

    def exact(self, x: Operand, weight: Array, bias: Array) -> str:
        """Add a linear layer in float32, without quantization."""
        return self.op("Gemm", x, weight, bias, transB=1)

    def _names(self, operands: tuple[Operand, ...]) -> list[str]:
        return [x if isinstance(x, str) else self._graph.constant(np.asarray(x)) for x in operands]

    def _int8(self, x: str, weight: Array, bias: Array) -> str:
        """Add a linear layer with one scale for all activations."""
        values, steps = quantize(weight, MAX_WEIGHT)
        # The empty name omits an optional input, the zero point of the weights.
        return self.op("com.microsoft.DynamicQuantizeMatMul", x, values.T, steps, "", bias)

    def _int8_per_token(
        self, x: str, weight: Array, bias: Array, *, after_gelu: bool = False
    ) -> str:
        """Add a linear layer that quantizes each token with a scale of its own."""
        op = self.op
        one = np.float32(1)
        values, steps = quantize(weight, MAX_WEIGHT)
        magnitudes = x if after_gelu else op("Abs", x)
        peaks = op("ReduceMax", magnitudes, [1])
        scales = op("Div", op("Max", peaks, MAX_NEGATIVE_GELU), np.float32(MAX_ACTIVATION))
        scaled = op("Mul", x, op("Reciprocal", scales))
        levels = op("QuantizeLinear", scaled, one, ZERO_POINT)
        sums = op("com.microsoft.MatMulIntegerToFloat", levels, values.T, one, steps, ZERO_POINT)
        return op("Add", op("Mul", sums, scales), bias)
