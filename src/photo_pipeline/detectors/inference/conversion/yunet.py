"""Build YuNet as ONNX from the weights inside libfacedetection, its authors' C++ library.

The weights are those of OpenCV's ``face_detection_yunet_2023mar.onnx``, rounded to three digits.
The library is read as data and never run, because its code needs AVX2, rounds scores to percent,
and is slower than onnxruntime.
"""

import struct
from typing import Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from photo_pipeline.detectors.inference.conversion import onnx

HEADS: Final = {"cls": 1, "obj": 1, "bbox": 4, "kps": 10}
"""The values per grid cell in the outputs for class score, objectness, box and landmarks."""
_SHT_DYNSYM: Final = 11  # a section type; see `man 5 elf`
_GLOBAL_OBJECT: Final = 0x11  # a symbol type
_SECTION_HEADER_BYTES: Final = 64
_SYMBOL: Final = "<IBxHQQ"  # Elf64_Sym


class _Section(NamedTuple):
    """The fields of an ELF section header that are needed here."""

    type: int
    address: int
    offset: int
    size: int
    link: int  # for a table of symbols, the number of the section with their names


def convert(library: bytes) -> bytes:
    """Return the network, from 1 x 3 x height x width (BGR, 0 to 255) to 1 x cells x values."""
    arrays = _exported_arrays(library)
    graph = onnx.Graph()

    def conv(last: str, name: str, kernel: NDArray[np.float32], **more: onnx.Attribute) -> str:
        constants = map(graph.tensor, (kernel, arrays[f"{name}_bias"]))
        pad = kernel.shape[-1] // 2
        return graph.add("Conv", [last, *constants], pads=(pad, pad, pad, pad), **more)

    def unit(last: str, name: str, *, relu: bool = True) -> str:
        """Append a pointwise and a depthwise convolution."""
        count = len(arrays[f"{name}_pw_bias"])
        last = conv(last, f"{name}_pw", arrays[f"{name}_pw_weight"].reshape(count, -1, 1, 1))
        kernel = arrays[f"{name}_dw_weight"].reshape(9, count).T.reshape(count, 1, 3, 3)
        last = conv(last, f"{name}_dw", kernel, group=count)
        return graph.add("Relu", [last]) if relu else last

    # Each filter of the stem has 3 x 3 x BGR values, padded to 32.
    stem = arrays["backbone__model0_pw_weight"].reshape(-1, 32)[:, :27].reshape(-1, 3, 3, 3)
    last = conv("input", "backbone__model0_pw", stem.transpose(0, 3, 1, 2), strides=(2, 2))
    last = unit(graph.add("Relu", [last]), "backbone__model0_dp")
    stages = []
    for number in range(1, 6):
        if number != 2:  # noqa: PLR2004  # stage 2 keeps the resolution
            last = graph.add("MaxPool", [last], kernel_shape=(2, 2), strides=(2, 2))
        last = unit(last, f"backbone__model{number}_dp1")
        last = unit(last, f"backbone__model{number}_dp2")
        stages.append(last)
    grids = [unit(last, "neck__lateral_convs__2")]
    double_size = graph.tensor(np.array([1, 1, 2, 2]))
    for level in (1, 0):
        nearest = {"coordinate_transformation_mode": "asymmetric", "nearest_mode": "floor"}
        coarser = graph.add("Resize", [grids[0], "", double_size], **nearest)
        merged = graph.add("Add", [stages[2 + level], coarser])  # stage 4, then stage 3
        grids.insert(0, unit(merged, f"neck__lateral_convs__{level}"))
    outputs = []
    for head, count in HEADS.items():
        graph.tensors.append(onnx.tensor(head, np.array([1, -1, count], np.int64)))
        for level, grid in enumerate(grids):
            last = unit(grid, f"bbox_head__multi_level_{head}__{level}", relu=False)
            last = graph.add("Transpose", [last], perm=(0, 2, 3, 1))
            last = graph.add("Reshape", [last, head])
            if count == 1:  # cls and obj are scores
                last = graph.add("Sigmoid", [last])
            outputs.append(onnx.value(last, [1, f"cells_{level}", count]))
    inputs = [onnx.value("input", [1, 3, "height", "width"])]
    return onnx.model(
        name="yunet", nodes=graph.nodes, tensors=graph.tensors, inputs=inputs, outputs=outputs
    )


def _exported_arrays(library: bytes) -> dict[str, NDArray[np.float32]]:
    """Return the exported variables of a 64-bit ELF file as floats, by name.

    This needs no ELF parser, because the file has been verified by its hash.
    """
    start, count = struct.unpack_from("<40xQ12xH", library)  # locates the section headers
    offsets = (start + _SECTION_HEADER_BYTES * i for i in range(count))
    sections = [_Section(*struct.unpack_from("<4xI8xQQQI", library, at)) for at in offsets]
    table = next(section for section in sections if section.type == _SHT_DYNSYM)
    names = library[sections[table.link].offset :]
    entries = library[table.offset : table.offset + table.size]
    arrays = {}
    for name_start, kind, number, address, length in struct.iter_unpack(_SYMBOL, entries):
        if kind == _GLOBAL_OBJECT and number:  # section 0 means that the symbol is imported
            section = sections[number]
            offset = section.offset + address - section.address
            values = np.frombuffer(library, "<f4", length // 4, offset)
            name = names[name_start : names.index(b"\0", name_start)].decode()
            arrays[name] = values
    return arrays
