"""Encode and decode CBOR (RFC 8949), as far as C2PA manifests use it.

Hand-written because uploads are untrusted: cbor2 resolves shared references, so a few bytes can
decode to a cyclic list. This decoder ignores tags and limits the depth.
"""

import struct
from typing import Any, Final

MAX_DEPTH: Final = 32  # Manifests are some ten levels deep.
BYTES, TEXT, ARRAY, MAP, _TAG, SIMPLE = range(2, 8)
"""Major types (RFC 8949, 3.1), after those of positive and negative integers."""
FLOATS: Final = {25: ">e", 26: ">f", 27: ">d"}
FALSE: Final = 20
CONSTANTS: Final = (False, True, None)  # The simple values, starting at FALSE.
ONE_BYTE, EIGHT_BYTES = 24, 27
"""Smaller numbers are part of the head; the others follow it in 1, 2, 4 or 8 bytes."""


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
            encoded = _head(0, value) if value >= 0 else _head(1, -1 - value)
        case _:
            raise TypeError(f"cannot encode {type(value).__name__}")
    return encoded


def _head(major: int, number: int) -> bytes:
    if number < ONE_BYTE:
        return bytes((major << 5 | number,))
    power = next(power for power in range(4) if number < 1 << (8 << power))
    return bytes((major << 5 | ONE_BYTE + power,)) + number.to_bytes(1 << power, "big")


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


def _decode(data: bytes, at: int, depth: int) -> tuple[Any, int]:
    """Return the value at offset *at*, and the offset of the next one."""
    if not depth:
        raise ValueError("invalid CBOR: nested too deeply")
    major, small = data[at] >> 5, data[at] & 31
    if major == SIMPLE and small in FLOATS:
        (value,) = struct.unpack_from(FLOATS[small], data, at + 1)
        return value, at + 1 + struct.calcsize(FLOATS[small])
    number, at = _number(data, at + 1, small)
    match major:
        case 0 | 1:
            return (-1 - number if major else number), at
        case 2 | 3:
            if at + number > len(data):
                raise ValueError("invalid CBOR: truncated")
            text = data[at : at + number]
            return (text.decode() if major == TEXT else text), at + number
        case 4 | 5:
            items = []
            for _ in range(number if major == ARRAY else 2 * number):
                item, at = _decode(data, at, depth - 1)
                items.append(item)
            return (
                items if major == ARRAY else dict(zip(items[::2], items[1::2], strict=True))
            ), at
        case 6:  # a tag, such as that of a date
            return _decode(data, at, depth - 1)
        case _:
            return CONSTANTS[number - FALSE], at


def _number(data: bytes, at: int, small: int) -> tuple[int, int]:
    """Return the number of a head that begins with *small*, and the offset after it."""
    if small < ONE_BYTE:
        return small, at
    if small > EIGHT_BYTES:
        raise ValueError("invalid CBOR: C2PA allows no indefinite lengths")
    end = at + (1 << (small - ONE_BYTE))
    return int.from_bytes(data[at:end], "big"), end
