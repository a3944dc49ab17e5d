"""Read a JPEG 2000."""

from typing import IO, Final

from PIL.Jpeg2KImagePlugin import Jpeg2KImageFile

from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.containers.blocks import BlockKind, tolerant
from photo_pipeline.imaging.containers.isobmff import jp2_blocks
from photo_pipeline.imaging.decode.readers.profiles import HEAD_BYTES

CODESTREAM: Final = b"\xff\x4f\xff\x51"
MAX_COLOUR_BITS: Final = 8  # per channel


def open_jpeg2000(source: IO[bytes]) -> Jpeg2KImageFile:
    """Open a JPEG 2000 with its colour profile.

    Raises UnreadableImageError for colours of more than 8 bits a channel, because Pillow converts
    them wrongly: white becomes black, and opaque pixels become transparent.
    """
    image = Jpeg2KImageFile(source)
    source.seek(0)
    head = source.read(HEAD_BYTES)
    if image.mode != "I;16" and _depth(head) > MAX_COLOUR_BITS:
        raise UnreadableImageError("JPEG 2000 in colour is supported only with 8 bits a channel")
    for block in tolerant(jp2_blocks(head)):
        if block.kind is BlockKind.ICC:
            image.info["icc_profile"] = block.data
            break
    return image


def _depth(head: bytes) -> int:
    """Return the bits of the deepest channel, from the codestream (ISO/IEC 15444-1, A.5.1)."""
    start = max(0, head.find(CODESTREAM))
    codestream = head[start:]
    channels = int.from_bytes(codestream[40:42], "big")  # Csiz
    depths = codestream[42 : 42 + 3 * channels : 3]  # Ssiz: a sign bit, then the bits minus 1
    return max(((depth & 0x7F) + 1 for depth in depths), default=0)
