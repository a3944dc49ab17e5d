"""Build YuNet as ONNX from the weights inside libfacedetection, its authors' C++ library.

This is the only source of a face model where a network refuses the hub.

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

# These are struct formats, in which "x" skips a byte that is not needed.
_FILE_HEADER: Final = "<40xQ12xH"  # Elf64_Ehdr: the offset and the number of the section headers
_SECTION_HEADER: Final = "<4xI8xQQQI"  # Elf64_Shdr: the fields of _Section
_SYMBOL: Final = "<IBxHQQ"  # Elf64_Sym: offset of the name, type, section, address, size in bytes


class _Section(NamedTuple):
    """The fields of an ELF section header that are needed here."""

    type: int
    address: int
    offset: int
    size: int
    link: int  # for a table of symbols, the number of the section with their names


def convert(library: bytes) -> bytes:
    """Return the network, from 1 x 3 x height x width (BGR, 0 to 255) to 1 x cells x values."""
    network = _YuNet(_exported_arrays(library))
    stages = network.backbone(network.stem("input"))
    grids = network.neck(stages)
    outputs = network.heads(grids)
    inputs = [onnx.value("input", [1, 3, "height", "width"])]
    graph = network.graph
    return onnx.model(
        name="yunet", nodes=graph.nodes, tensors=graph.tensors, inputs=inputs, outputs=outputs
    )


class _YuNet:
    """Adds YuNet's layers to a graph. Layers refer to each other by the names of their outputs."""

    def __init__(self, weights: dict[str, NDArray[np.float32]]) -> None:
        self._weights = weights
        self.graph = onnx.Graph()

    def stem(self, pixels: str) -> str:
        """Add the first layers, which halve the resolution."""
        # The library stores each filter as 3 x 3 x BGR = 27 values, padded to 32.
        padded = self._weights["backbone__model0_pw_weight"].reshape(-1, 32)
        channels_last = padded[:, :27].reshape(-1, 3, 3, 3)
        channels_first = channels_last.transpose(0, 3, 1, 2)
        convolved = self._conv(pixels, "backbone__model0_pw", channels_first, strides=(2, 2))
        return self._unit(self.graph.add("Relu", [convolved]), "backbone__model0_dp")

    def backbone(self, features: str) -> dict[int, str]:
        """Add the stages 1 to 5, and return their outputs by number."""
        stages = {}
        for number in range(1, 6):
            if number != 2:  # noqa: PLR2004  # stage 2 keeps the resolution
                features = self.graph.add(
                    "MaxPool", [features], kernel_shape=(2, 2), strides=(2, 2)
                )
            features = self._unit(features, f"backbone__model{number}_dp1")
            features = self._unit(features, f"backbone__model{number}_dp2")
            stages[number] = features
        return stages

    def neck(self, stages: dict[int, str]) -> list[str]:
        """Return three grids, the finest first. Each finer grid includes the coarser one."""
        double = np.array([1, 1, 2, 2])  # factors for batch, channels, height and width
        nearest = {"coordinate_transformation_mode": "asymmetric", "nearest_mode": "floor"}
        coarse = self._unit(stages[5], "neck__lateral_convs__2")
        scales = self.graph.tensor(double)

        def merge(stage: str, coarser_grid: str) -> str:
            # The empty name omits an optional input, the region of interest.
            enlarged = self.graph.add("Resize", [coarser_grid, "", scales], **nearest)
            return self.graph.add("Add", [stage, enlarged])

        medium = self._unit(merge(stages[4], coarse), "neck__lateral_convs__1")
        fine = self._unit(merge(stages[3], medium), "neck__lateral_convs__0")
        return [fine, medium, coarse]

    def heads(self, grids: list[str]) -> list[bytes]:
        """Add each of HEADS to each grid, and return the declarations of these outputs."""
        graph = self.graph
        outputs = []
        for head, values_per_cell in HEADS.items():
            shape = np.array([1, -1, values_per_cell], np.int64)
            shape_name = head  # any unique name would do for this constant
            graph.tensors.append(onnx.tensor(shape_name, shape))
            for level, grid in enumerate(grids):
                planes = self._unit(grid, f"bbox_head__multi_level_{head}__{level}", relu=False)
                channels_last = graph.add("Transpose", [planes], perm=(0, 2, 3, 1))
                cells = graph.add("Reshape", [channels_last, shape_name])
                if head in {"cls", "obj"}:  # these are scores from 0 to 1
                    cells = graph.add("Sigmoid", [cells])
                outputs.append(onnx.value(cells, [1, f"cells_{level}", values_per_cell]))
        return outputs

    def _unit(self, source: str, name: str, *, relu: bool = True) -> str:
        """Add a pointwise (pw) and a depthwise (dw) convolution."""
        channels = len(self._weights[f"{name}_pw_bias"])
        pointwise_kernel = self._weights[f"{name}_pw_weight"].reshape(channels, -1, 1, 1)
        pointwise = self._conv(source, f"{name}_pw", pointwise_kernel)
        channels_last = self._weights[f"{name}_dw_weight"].reshape(3 * 3, channels)
        depthwise_kernel = channels_last.T.reshape(channels, 1, 3, 3)
        depthwise = self._conv(pointwise, f"{name}_dw", depthwise_kernel, group=channels)
        return self.graph.add("Relu", [depthwise]) if relu else depthwise

    def _conv(
        self, source: str, name: str, kernel: NDArray[np.float32], **more: onnx.Attribute
    ) -> str:
        bias = self._weights[f"{name}_bias"]
        inputs = [source, self.graph.tensor(kernel), self.graph.tensor(bias)]
        pad = kernel.shape[-1] // 2
        return self.graph.add("Conv", inputs, pads=(pad, pad, pad, pad), **more)


def _exported_arrays(library: bytes) -> dict[str, NDArray[np.float32]]:
    """Return the exported variables of a 64-bit ELF file as floats, by name.

    This needs no ELF parser, because the file has been verified by its hash.
    """
    headers_at, section_count = struct.unpack_from(_FILE_HEADER, library)
    offsets = (headers_at + _SECTION_HEADER_BYTES * i for i in range(section_count))
    sections = [_Section(*struct.unpack_from(_SECTION_HEADER, library, at)) for at in offsets]
    table = next(section for section in sections if section.type == _SHT_DYNSYM)
    names = library[sections[table.link].offset :]
    entries = library[table.offset : table.offset + table.size]
    arrays = {}
    for name_start, kind, section_index, address, size in struct.iter_unpack(_SYMBOL, entries):
        is_imported = section_index == 0
        if kind == _GLOBAL_OBJECT and not is_imported:
            section = sections[section_index]
            offset = section.offset + address - section.address
            values = np.frombuffer(library, "<f4", count=size // 4, offset=offset)
            name = names[name_start : names.index(b"\0", name_start)].decode()
            arrays[name] = values
    return arrays
