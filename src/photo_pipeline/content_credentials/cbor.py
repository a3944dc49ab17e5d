"""Encode and decode CBOR (RFC 8949), as far as C2PA manifests use it.

Hand-written because uploads are untrusted: cbor2 resolves shared references, so a few bytes can
decode to a cyclic list. This decoder ignores tags and limits the depth.
"""

import struct
from typing import Any, Final

MAX_DEPTH: Final = 32  # Manifests are some ten levels deep.
UNSIGNED, NEGATIVE, BYTES, TEXT, ARRAY, MAP, _TAG, SIMPLE = range(8)  # The major types.
FLOATS: Final = {25: ">e", 26: ">f", 27: ">d"}  # struct formats, by the first byte's low bits
FALSE: Final = 20  # CBOR encodes false, true and null as the simple values 20, 21 and 22.
CONSTANTS: Final = (False, True, None)
ONE_BYTE, EIGHT_BYTES = 24, 27
"""The low five bits of an item's first byte give a number below 24 directly. The values 24 to 27
mean that the number follows in 1, 2, 4 or 8 bytes."""
_NUMBER_SIZES: Final = (1, 2, 4, 8)


def encode(value: Any) -> bytes:
    """Return *value* in CBOR; equal values in the same order give equal bytes."""
    match value:  # the most frequent types first
        case str():
            text = value.encode()
            encoded = _head(TEXT, len(text)) + text
        case bytes():
            encoded = _head(BYTES, len(value)) + value
        case dict():
            pairs = (encode(key) + encode(each) for key, each in value.items())
            encoded = _head(MAP, len(value)) + b"".join(pairs)
        case list():
            encoded = _head(ARRAY, len(value)) + b"".join(map(encode, value))
        case None | bool():
            encoded = _head(SIMPLE, CONSTANTS.index(value) + FALSE)
        case int():
            encoded = _head(UNSIGNED, value) if value >= 0 else _head(NEGATIVE, -1 - value)
        case _:
            raise TypeError(f"cannot encode {type(value).__name__}")
    return encoded


def _head(major: int, number: int) -> bytes:
    """Encode the *major* type in the top three bits, and *number* in as few bytes as possible."""
    if number < ONE_BYTE:
        return bytes((major << 5 | number,))
    size = next(size for size in _NUMBER_SIZES if number < 256**size)
    low_bits = ONE_BYTE + _NUMBER_SIZES.index(size)
    return bytes((major << 5 | low_bits,)) + number.to_bytes(size, "big")


def smallest_alike(number: int) -> int:
    """Return the smallest number whose encoding is as long as that of *number* (>= 0)."""
    return next(limit for limit in (1 << 32, 1 << 16, 1 << 8, ONE_BYTE, 0) if number >= limit)


def decode(data: bytes) -> Any:
    """Return the value in *data*, which is not trusted; raise ValueError if invalid."""
    try:
        value, end = _decode(data, 0, MAX_DEPTH)
    except (IndexError, struct.error, TypeError) as error:  # TypeError: a list as a key
        raise ValueError("invalid CBOR") from error
    if end != len(data):
        raise ValueError("invalid CBOR: bytes after the end")
    return value


def _decode(data: bytes, at: int, depth_left: int) -> tuple[Any, int]:
    """Return the value at offset *at*, and the offset of the next one."""
    if not depth_left:
        raise ValueError("invalid CBOR: nested too deeply")
    major = data[at] >> 5
    low_bits = data[at] & 0b11111
    if major == SIMPLE and low_bits in FLOATS:
        (value,) = struct.unpack_from(FLOATS[low_bits], data, at + 1)
        return value, at + 1 + struct.calcsize(FLOATS[low_bits])
    number, at = _number(data, at + 1, low_bits)
    if major in (UNSIGNED, NEGATIVE):
        value = -1 - number if major == NEGATIVE else number
        return value, at
    if major in (BYTES, TEXT):
        end = at + number
        if end > len(data):
            raise ValueError("invalid CBOR: truncated")
        value = data[at:end].decode() if major == TEXT else data[at:end]
        return value, end
    if major in (ARRAY, MAP):
        item_count = number if major == ARRAY else 2 * number  # a map alternates keys and values
        items = []
        for _ in range(item_count):
            item, at = _decode(data, at, depth_left - 1)
            items.append(item)
        value = items if major == ARRAY else dict(zip(items[::2], items[1::2], strict=True))
        return value, at
    if major == _TAG:  # skip the tag, such as that of a date, and return the value after it
        return _decode(data, at, depth_left - 1)
    return CONSTANTS[number - FALSE], at  # the major type is SIMPLE


def _number(data: bytes, at: int, low_bits: int) -> tuple[int, int]:
    """Return the number that the first byte's *low_bits* announce, and the offset after it."""
    if low_bits < ONE_BYTE:
        return low_bits, at
    if low_bits > EIGHT_BYTES:
        raise ValueError("invalid CBOR: C2PA allows no indefinite lengths")
    end = at + _NUMBER_SIZES[low_bits - ONE_BYTE]
    return int.from_bytes(data[at:end], "big"), end
