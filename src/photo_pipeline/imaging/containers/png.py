"""Walk through the chunks of a PNG, and read its metadata blocks (third edition, 5.3)."""

import struct
import zlib
from collections.abc import Iterator
from typing import Final

from photo_pipeline.imaging.containers.blocks import Block, BlockKind, BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import Data

SIGNATURE: Final = b"\x89PNG\r\n\x1a\n"
CHUNK_HEAD: Final = struct.Struct(">I4s")  # length and type
CHECKSUM_BYTES: Final = 4
COLOUR_TYPE_AT: Final = 25  # in the first chunk, IHDR
PALETTE: Final = 3  # a colour type
PICTURE: Final = frozenset({b"IHDR", b"PLTE", b"tRNS", b"IDAT", b"acTL", b"fcTL", b"fdAT", b"IEND"})
RESOLUTION: Final = b"pHYs"
RESOLUTION_BYTES: Final = 9  # At this size, it counts as a part of the picture, like a JPEG's JFIF.
CREDENTIALS: Final = b"caBX"
KINDS: Final[dict[bytes, BlockKind]] = {
    b"iCCP": BlockKind.ICC,
    b"tIME": BlockKind.TIME,
    CREDENTIALS: BlockKind.CREDENTIALS,
    **dict.fromkeys(
        (b"gAMA", b"cHRM", b"sRGB", b"cICP", b"mDCV", b"cLLI", b"bKGD", b"hIST", b"pHYs", b"sBIT"),
        BlockKind.TECHNICAL,
    ),
}

TEXTS: Final = frozenset({b"tEXt", b"zTXt", b"iTXt"})
MAX_TEXT_BYTES: Final = 1 << 20  # Limit of a compressed text, after decompression.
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


def read_chunks(data: Data) -> Iterator[tuple[bytes, int, int]]:
    """Yield each chunk's type, and the start and end of its content, up to and including IEND.

    The last chunk may be truncated, because a PNG can be decoded without its last bytes. The
    chunks are not counted: each takes one read, and ``LimitedReads`` limits those of an upload.
    """
    file_size = len(data)
    at = len(SIGNATURE)
    while (start := at + CHUNK_HEAD.size) <= file_size:
        length, kind = CHUNK_HEAD.unpack(data[at:start])
        end = start + length
        yield kind, start, end
        if kind == b"IEND":
            return
        at = end + CHECKSUM_BYTES


def png_blocks(data: bytes) -> Iterator[Block]:
    """Yield the blocks of a PNG; raise BrokenContainerError if it is truncated."""
    for kind, start, end in read_chunks(data):
        chunk_end = end + CHECKSUM_BYTES
        if chunk_end > len(data):
            break
        if kind == b"IEND":
            if trailing := data[start:end] + data[chunk_end:]:  # IEND must be empty, and the last
                yield Block(BlockKind.TRAILING, trailing)
            return
        is_resolution = kind == RESOLUTION and end - start == RESOLUTION_BYTES
        if kind not in PICTURE and not is_resolution:
            yield _block(kind, data[start:end])
    raise BrokenContainerError("the file is truncated")


def has_palette(data: bytes) -> bool:
    """Return whether *data* is a PNG with a palette."""
    first_chunk_kind = data[12:16]
    return first_chunk_kind == b"IHDR" and data[COLOUR_TYPE_AT] == PALETTE


def _block(kind: bytes, payload: bytes) -> Block:
    if kind in TEXTS:
        return _text(kind, payload)
    if kind == b"eXIf":  # some programs keep the prefix that EXIF has in a JPEG
        return Block(BlockKind.EXIF, payload.removeprefix(b"Exif\0\0"))
    if kind in KINDS:
        return Block(KINDS[kind], payload)
    return Block(BlockKind.UNKNOWN, payload, name=kind.decode("latin-1"))


def _text(kind: bytes, payload: bytes) -> Block:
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
