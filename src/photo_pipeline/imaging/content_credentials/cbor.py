"""Encode and decode CBOR (RFC 8949) with cbor2, within limits that suit untrusted uploads."""

import io
from collections import defaultdict
from typing import Any, Final

import cbor2

MAX_DEPTH: Final = 32  # Manifests are some ten levels deep.
MAX_BYTES_WITH_ANY_KEYS: Final = 4096
"""In longer data, the keys of maps must be strings, as they are in C2PA's assertions. Arrays as
keys can be forged to have equal hashes, and a megabyte of them would take a minute."""


def encode(value: Any) -> bytes:
    """Return *value* in CBOR; equal values in the same order give equal bytes."""
    return cbor2.dumps(value)


def smallest_alike(number: int) -> int:
    """Return the smallest number whose encoding is as long as that of *number* (>= 0)."""
    return next(limit for limit in (1 << 32, 1 << 16, 1 << 8, 24, 0) if number >= limit)


def decode(data: bytes) -> Any:
    """Return the value in *data*, without its tags; raise ValueError if invalid."""
    file = io.BytesIO(data)
    decoder = cbor2.CBORDecoder(
        file,
        # Otherwise, cbor2 would compile regular expressions, and build cyclic lists from tags.
        semantic_decoders=defaultdict(lambda: _ignore_tag),
        max_depth=MAX_DEPTH - 1,  # cbor2 does not count the innermost value
        strict_hashable_types=len(data) > MAX_BYTES_WITH_ANY_KEYS,
    )
    try:
        value = decoder.decode()
    except cbor2.CBORDecodeError as error:
        raise ValueError(f"invalid CBOR: {error}") from error
    if file.tell() != len(data):
        raise ValueError("invalid CBOR: bytes after the end")
    return value


def _ignore_tag(value: Any, _is_key: bool) -> Any:  # noqa: FBT001  # cbor2's signature
    return value
