"""The ONNX codec writes what the reference implementation writes."""

import numpy as np
import pytest

from photo_pipeline.detectors.inference.conversion import onnx as codec


@pytest.mark.slow
def test_model_has_the_bytes_of_the_onnx_package() -> None:
    from onnx import TensorProto, helper, numpy_helper  # noqa: PLC0415  # slow to import

    weights = {name: np.arange(300).reshape(3, 100).astype(name) for name in codec.TYPES}
    attributes = {"alpha": 1.702, "axes": (0, 300), "axis": 1, "mode": "floor"}  # onnx sorts them
    written = codec.model(
        name="net",
        nodes=[codec.node("com.example.Op", ["x", ""], "y", **attributes)],
        tensors=[codec.tensor(name, values) for name, values in weights.items()],
        inputs=[codec.value("x", ["N", 224], "uint8")],
        outputs=[codec.value("y", [1])],
        metadata={"names": "bee"},
    )

    graph = helper.make_graph(
        [helper.make_node("Op", ["x", ""], ["y"], domain="com.example", **attributes)],
        "net",
        [helper.make_tensor_value_info("x", TensorProto.UINT8, ["N", 224])],
        [helper.make_tensor_value_info("y", TensorProto.FLOAT, [1])],
        [numpy_helper.from_array(values, name) for name, values in weights.items()],
    )
    expected = helper.make_model(
        graph,
        ir_version=codec.IR_VERSION,
        producer_name=codec.PRODUCER,
        opset_imports=[helper.make_opsetid(*each) for each in codec.OPSETS.items()],
    )
    helper.set_model_props(expected, {"names": "bee"})
    assert written == expected.SerializeToString()
