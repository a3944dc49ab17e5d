"""Write and read ONNX files with a minimal codec for Protocol Buffers.

The first argument of ``_number``, ``_text`` and ``_bytes`` is a field number from ``onnx.proto3``
(ONNX IR version 8).

The package ``onnx`` writes the same bytes, but its import takes 20 MB, and loading SigLIP's image
model with it takes 230 MB more. Every child process of ``detect`` would pay that, because it builds
the NSFW model and SigLIP's extension whenever it starts. These cannot be built once and stored: the
folder of models may be read-only, and only files with a pinned hash are trusted there. An
operator's weights have no such hash, and the extension's bytes vary between processors.
"""

import struct
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

IR_VERSION: Final = 8
OPSETS: Final = {"": 13}
"""The version of the operator set, by domain; "" is the standard domain."""
PRODUCER: Final = "photo-pipeline"

TYPES: Final = {"float32": 1, "uint8": 2, "int8": 3, "int64": 7}  # Numbers of TensorProto.DataType.
_FLOAT, _INT, _STRING, _INTS = 1, 2, 3, 7  # AttributeProto.AttributeType
_VARINT, _BYTES, _FIXED32 = 0, 2, 5  # wire types of Protocol Buffers
_SEVEN_BITS, _MORE = 0x7F, 0x80  # the value and the continuation bit in each byte of a varint
_TYPE_BITS: Final = 3  # the key of a field is its number, followed by its wire type in these bits
_GRAPH, _INPUT, _OUTPUT, _VALUE_INFO = 7, 11, 12, 13  # fields of ModelProto and GraphProto

Attribute = int | float | str | Sequence[int]
type Dimension = int | str  # a fixed size, or the name of a variable size


class GraphNode(NamedTuple):
    """A node that was read from a model: its operator, and the names of its values."""

    kind: str
    inputs: list[str]
    outputs: list[str]


def tensor(name: str, values: NDArray[Any]) -> bytes:
    """Return a TensorProto; *values* have one of the TYPES."""
    little_endian = values.astype(values.dtype.newbyteorder("<"), copy=False)
    return (
        b"".join(_number(1, size) for size in values.shape)  # dims
        + _number(2, TYPES[values.dtype.name])
        + _text(8, name)
        + _bytes(9, np.ascontiguousarray(little_endian).tobytes())  # raw_data
    )


def node(kind: str, inputs: Iterable[str], *outputs: str, **attributes: Attribute) -> bytes:
    """Return a NodeProto of the operator *kind*, which may begin with its domain and a dot."""
    domain, _, operator = kind.rpartition(".")
    return (
        b"".join(_text(1, name) for name in inputs)
        + b"".join(_text(2, name) for name in outputs)
        + _text(4, operator)
        + b"".join(_bytes(5, _attribute(name, value)) for name, value in attributes.items())
        + (_text(7, domain) if domain else b"")
    )


def value(name: str, shape: Sequence[Dimension], kind: str = "float32") -> bytes:
    """Return a ValueInfoProto, which describes an input or output."""
    dimensions = b""
    for size in shape:
        dimension = _text(2, size) if isinstance(size, str) else _number(1, size)
        dimensions += _bytes(1, dimension)
    tensor_type = _number(1, TYPES[kind]) + _bytes(2, dimensions)
    type_proto = _bytes(1, tensor_type)
    return _text(1, name) + _bytes(2, type_proto)


def model(
    *,
    name: str,
    nodes: Iterable[bytes],
    tensors: Iterable[bytes],
    inputs: Iterable[bytes],
    outputs: Iterable[bytes],
    metadata: Mapping[str, str] | None = None,
    opsets: Mapping[str, int] = OPSETS,
) -> bytes:
    """Return a ModelProto with one graph, which is a complete ONNX file."""
    graph = (
        b"".join(_bytes(1, part) for part in nodes)
        + _text(2, name)
        + b"".join(_bytes(5, part) for part in tensors)
        + b"".join(_bytes(_INPUT, part) for part in inputs)
        + b"".join(_bytes(_OUTPUT, part) for part in outputs)
    )
    opset_entries = (_text(1, domain) + _number(2, version) for domain, version in opsets.items())
    metadata_entries = (_text(1, key) + _text(2, text) for key, text in (metadata or {}).items())
    return (
        _number(1, IR_VERSION)
        + _text(2, PRODUCER)
        + _bytes(_GRAPH, graph)
        + b"".join(_bytes(8, entry) for entry in opset_entries)
        + b"".join(_bytes(14, entry) for entry in metadata_entries)
    )


def with_input_shape(data: bytes, shape: Sequence[Dimension]) -> bytes:
    """Declare *shape* for the model's only input, and remove all other declared shapes.

    onnxruntime enforces declared shapes, even if the operators would accept any size.
    """
    graph = b""
    for field, content, encoded in _fields(_first(data, _GRAPH)):
        if field in {_INPUT, _OUTPUT}:
            name = _first(content, 1).decode()
            declaration = value(name, shape) if field == _INPUT else _text(1, name)
            graph += _bytes(field, declaration)
        elif field != _VALUE_INFO:  # shapes of intermediate values
            graph += encoded
    # Replace the graph, and copy the other fields of the model.
    return b"".join(
        _bytes(number, graph) if number == _GRAPH else encoded
        for number, _, encoded in _fields(data)
    )


def read_nodes(data: memoryview) -> list[GraphNode]:
    """Return the nodes of a model, in their order."""
    return [
        GraphNode(kind=_texts(each, 4)[0], inputs=_texts(each, 1), outputs=_texts(each, 2))
        for each in _all(_first(data, _GRAPH), 1)
    ]


def read_floats(data: memoryview, names: Collection[str]) -> dict[str, NDArray[np.float32]]:
    """Return copies of the float32 tensors *names* of a model that this module has written."""
    arrays = {}
    for each in _all(_first(data, _GRAPH), 5):
        (name,) = _texts(each, 8)
        if name in names:
            dims = (encoded for field, _, encoded in _fields(each) if field == 1)
            shape = [_read_varint(encoded, 1)[0] for encoded in dims]  # after the key's one byte
            arrays[name] = np.frombuffer(_first(each, 9), "<f4").reshape(shape).copy()
    return arrays


def extension(*, nodes: Iterable[bytes], tensors: Iterable[bytes], outputs: Iterable[str]) -> bytes:
    """Return bytes that add to the graph of a model when they are appended to its file.

    Protocol Buffers merge a message that occurs twice, and concatenate its lists.
    """
    graph = (
        b"".join(_bytes(1, part) for part in nodes)
        + b"".join(_bytes(5, part) for part in tensors)
        + b"".join(_bytes(_OUTPUT, _text(1, name)) for name in outputs)
    )
    return _bytes(_GRAPH, graph)


class Graph:
    """A graph under construction, which gives each node and tensor a unique name.

    A *prefix* keeps these names apart from those of a graph that this graph extends.
    """

    def __init__(self, prefix: str = "") -> None:
        self._prefix = prefix
        self.nodes: list[bytes] = []
        self.tensors: list[bytes] = []

    def tensor(self, values: NDArray[Any]) -> str:
        """Add *values* as a float32 constant, and return its name."""
        return self.constant(values.astype(np.float32))

    def constant(self, values: NDArray[Any]) -> str:
        """Add a constant of any of the TYPES, and return its name."""
        name = f"{self._prefix}w{len(self.tensors)}"
        self.tensors.append(tensor(name, values))
        return name

    def add(self, kind: str, inputs: Sequence[str], **attributes: Attribute) -> str:
        """Add a node of the operator *kind*, and return the name of its output."""
        name = f"{self._prefix}t{len(self.nodes)}"
        self.nodes.append(node(kind, inputs, name, **attributes))
        return name

    def add_many(
        self, kind: str, inputs: Sequence[str], count: int, **attributes: Attribute
    ) -> list[str]:
        names = [f"{self._prefix}t{len(self.nodes)}.{index}" for index in range(count)]
        self.nodes.append(node(kind, inputs, *names, **attributes))
        return names


def _fields[Encoded: (bytes, memoryview)](
    message: Encoded,
) -> Iterator[tuple[int, Encoded, Encoded]]:
    """Yield number, content and complete encoding of each field; only varints and bytes occur."""
    start = 0
    while start < len(message):
        key, key_end = _read_varint(message, start)
        field, wire_type = divmod(key, 1 << _TYPE_BITS)
        length, content_start = _read_varint(message, key_end)  # for _VARINT, the value itself
        end = content_start + (length if wire_type == _BYTES else 0)
        yield field, message[content_start:end], message[start:end]
        start = end


def _all[Encoded: (bytes, memoryview)](message: Encoded, field: int) -> Iterator[Encoded]:
    return (content for number, content, _ in _fields(message) if number == field)


def _first[Encoded: (bytes, memoryview)](message: Encoded, field: int) -> Encoded:
    return next(_all(message, field))


def _texts(message: memoryview, field: int) -> list[str]:
    return [str(content, "utf-8") for content in _all(message, field)]


def _read_varint(data: bytes | memoryview, start: int) -> tuple[int, int]:
    """Return the number at *start*, and the position after it."""
    end = next(i for i in range(start, len(data)) if data[i] < _MORE) + 1
    parts = ((byte & _SEVEN_BITS) << (7 * i) for i, byte in enumerate(data[start:end]))
    return sum(parts), end


def _attribute(name: str, value: Attribute) -> bytes:
    """Return an AttributeProto: the name, the value in the field for its type, and the type."""
    match value:
        case int():
            return _text(1, name) + _number(3, value) + _number(20, _INT)
        case float():
            float_field = _varint(2 << _TYPE_BITS | _FIXED32) + struct.pack("<f", value)  # field 2
            return _text(1, name) + float_field + _number(20, _FLOAT)
        case str():
            return _text(1, name) + _text(4, value) + _number(20, _STRING)
        case _:
            list_fields = b"".join(_number(8, each) for each in value)
            return _text(1, name) + list_fields + _number(20, _INTS)


def _number(field: int, number: int) -> bytes:
    return _varint(field << _TYPE_BITS | _VARINT) + _varint(number)


def _text(field: int, text: str) -> bytes:
    return _bytes(field, text.encode())


def _bytes(field: int, data: bytes) -> bytes:
    return _varint(field << _TYPE_BITS | _BYTES) + _varint(len(data)) + data


def _varint(number: int) -> bytes:
    """Encode a number of 0 or more, with seven bits in each byte, lowest first."""
    out = bytearray()
    while number > _SEVEN_BITS:
        out.append(number & _SEVEN_BITS | _MORE)
        number >>= 7
    return bytes([*out, number])
