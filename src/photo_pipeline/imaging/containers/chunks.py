"""Read the metadata blocks of PNG, WebP and GIF files."""

import struct
import zlib
from collections.abc import Iterator
from typing import Final

from photo_pipeline.imaging.containers.blocks import (
    Block,
    BlockKind,
    BrokenContainerError,
    check_depth,
)

MAX_TEXT_BYTES: Final = 1 << 20  # Limit of a compressed text, after decompression.
MAX_WEBP_CHUNKS: Final = 100_000
XMP_KEYWORD: Final = "XML:com.adobe.xmp"
RAW_PROFILES: Final = {
    "Raw profile type exif": BlockKind.EXIF,
    "Raw profile type APP1": BlockKind.EXIF,
    "Raw profile type xmp": BlockKind.XMP,
    "Raw profile type iptc": BlockKind.PHOTOSHOP,
    "Raw profile type 8bim": BlockKind.PHOTOSHOP,
}
"""Keywords of texts that contain a block in hexadecimal, as ImageMagick and ExifTool write them."""
IPTC_DATASET: Final = b"\x1c"  # the first byte of each dataset

CHUNK_HEAD: Final = 8
"""A chunk begins with two fields of 4 bytes: length and type in PNG, type and length in WebP."""

PNG_FIRST_CHUNK: Final = 8  # the offset after the signature
PNG_CHECKSUM_BYTES: Final = 4
PNG_COLOUR_TYPE_AT: Final = 25  # in the first chunk, IHDR
PNG_PALETTE: Final = 3  # a colour type
PNG_PICTURE: Final = frozenset(
    {b"IHDR", b"PLTE", b"tRNS", b"IDAT", b"acTL", b"fcTL", b"fdAT", b"IEND"}
)
PNG_KINDS: Final[dict[bytes, BlockKind]] = {
    b"iCCP": BlockKind.ICC,
    b"tIME": BlockKind.TIME,
    b"caBX": BlockKind.CREDENTIALS,
    **dict.fromkeys(
        (b"gAMA", b"cHRM", b"sRGB", b"cICP", b"mDCV", b"cLLI", b"bKGD", b"hIST", b"pHYs", b"sBIT"),
        BlockKind.TECHNICAL,
    ),
}

WEBP_FIRST_CHUNK: Final = 12  # the offset after "RIFF", the file size and "WEBP"
WEBP_PICTURE: Final = frozenset({b"VP8X", b"VP8 ", b"VP8L", b"ALPH", b"ANIM"})
WEBP_FRAME_HEAD: Final = 16  # position, size, duration and flags of an ANMF, before its chunks
WEBP_KINDS: Final = {
    b"EXIF": BlockKind.EXIF,
    b"XMP ": BlockKind.XMP,
    b"ICCP": BlockKind.ICC,
    b"C2PA": BlockKind.CREDENTIALS,
}

GIF_XMP: Final = b"!\xff\x0bXMP DataXMP"
GIF_CREDENTIALS: Final = b"!\xff\x0bC2PA_GIF\1\0\0"
GIF_XMP_END: Final = b"\1\xff\xfe\xfd"
"""The first bytes of the fixed trailer that follows the XMP packet in a GIF."""


def png_blocks(data: bytes) -> Iterator[Block]:
    """Yield the blocks of a PNG (third edition, 5.3)."""
    at = PNG_FIRST_CHUNK
    while True:
        (length,) = struct.unpack_from(">I", data, at)
        start = at + CHUNK_HEAD
        kind = data[at + 4 : start]
        payload = data[start : start + length]
        at = start + length + PNG_CHECKSUM_BYTES
        if at > len(data):
            raise BrokenContainerError("a chunk is truncated")
        if kind in {b"tEXt", b"zTXt", b"iTXt"}:
            yield _png_text(kind, payload)
        elif kind == b"eXIf":  # some programs keep the prefix that EXIF has in a JPEG
            yield Block(BlockKind.EXIF, payload.removeprefix(b"Exif\0\0"))
        elif kind in PNG_KINDS:
            yield Block(PNG_KINDS[kind], payload)
        elif kind not in PNG_PICTURE:
            yield Block(BlockKind.UNKNOWN, payload, name=kind.decode("latin-1"))
        if kind == b"IEND":
            break
    if payload or at < len(data):  # bytes inside IEND, which must be empty, or after it
        yield Block(BlockKind.TRAILING, payload + data[at:])


def _png_text(kind: bytes, payload: bytes) -> Block:
    key, _, rest = payload.partition(b"\0")
    compressed = kind == b"zTXt"
    if compressed:
        rest = rest[1:]  # skip the compression method
    elif kind == b"iTXt":
        compressed = rest[:1] == b"\1"
        _language, _, rest = rest[2:].partition(b"\0")  # after the compression flag and method
        _translated_keyword, _, rest = rest.partition(b"\0")
    if compressed:
        try:
            rest = zlib.decompressobj().decompress(rest, MAX_TEXT_BYTES)
        except zlib.error:
            return Block(BlockKind.UNKNOWN, payload, name="damage")
    name = key.decode("latin-1")
    if name == XMP_KEYWORD:
        return Block(BlockKind.XMP, rest)
    if name in RAW_PROFILES:
        return _raw_profile(RAW_PROFILES[name], rest)
    return Block(BlockKind.TEXT, rest, name=name)


def _raw_profile(kind: BlockKind, text: bytes) -> Block:
    """Decode the hexadecimal block after three header lines: an empty line, a name, a length."""
    try:
        _empty, _name, _length, digits = text.decode("latin-1").split("\n", 3)
        data = bytes.fromhex(digits)
    except ValueError:
        return Block(BlockKind.UNKNOWN, text, name="damage")
    if kind is BlockKind.PHOTOSHOP and data.startswith(IPTC_DATASET):  # without image resources
        return Block(BlockKind.IPTC, data)
    return Block(kind, data.removeprefix(b"Exif\0\0"))


def webp_blocks(data: bytes) -> Iterator[Block]:
    """Yield the blocks of a WebP (RFC 9649, 2.7)."""
    end = CHUNK_HEAD + int.from_bytes(data[4:8], "little")  # the whole file is a chunk, "RIFF"
    if end > len(data):
        raise BrokenContainerError("the file is truncated")
    yield from _riff(data, WEBP_FIRST_CHUNK, end)
    if end < len(data):
        yield Block(BlockKind.TRAILING, data[end:])


def is_lossless_webp(data: bytes) -> bool:
    at = WEBP_FIRST_CHUNK
    while data[at : at + 4] in {b"VP8X", b"ICCP"}:  # before the pixels (RFC 9649, 2.7)
        length = int.from_bytes(data[at + 4 : at + 8], "little")
        at += CHUNK_HEAD + length + length % 2  # RIFF pads chunks to an even size
    return data[at : at + 4] == b"VP8L"


def has_palette(data: bytes) -> bool:
    """Return whether *data* is a PNG with a palette."""
    first_chunk_kind = data[12:16]
    return first_chunk_kind == b"IHDR" and data[PNG_COLOUR_TYPE_AT] == PNG_PALETTE


def _riff(data: bytes, at: int, end: int, depth: int = 1) -> Iterator[Block]:
    check_depth(depth)
    for _ in range(MAX_WEBP_CHUNKS):
        if at >= end:
            return
        kind = data[at : at + 4]
        (length,) = struct.unpack_from("<I", data, at + 4)
        start = at + CHUNK_HEAD
        at = start + length + length % 2  # RIFF pads chunks to an even size
        if start + length > end:
            raise BrokenContainerError("a chunk is truncated")
        if kind == b"ANMF":
            yield from _riff(data, start + WEBP_FRAME_HEAD, start + length, depth + 1)
        elif kind in WEBP_KINDS:
            payload = data[start : start + length]
            yield Block(WEBP_KINDS[kind], payload.removeprefix(b"Exif\0\0"))
        elif kind not in WEBP_PICTURE:
            name = kind.decode("latin-1")
            yield Block(BlockKind.UNKNOWN, data[start : start + length], name=name)
    raise BrokenContainerError("too many chunks")


def gif_blocks(data: bytes) -> Iterator[Block]:
    """Yield XMP and Content Credentials of a GIF, found by their signatures."""
    start = data.find(GIF_XMP)
    if start >= 0:  # XMP is stored in one piece, not in sub-blocks
        start += len(GIF_XMP)
        yield Block(BlockKind.XMP, data[start : data.find(GIF_XMP_END, start)])
    start = data.find(GIF_CREDENTIALS)
    if start >= 0:
        at = start + len(GIF_CREDENTIALS)
        parts = []
        while length := data[at]:  # each sub-block starts with its length
            parts.append(data[at + 1 : at + 1 + length])
            at += 1 + length
        yield Block(BlockKind.CREDENTIALS, b"".join(parts))
