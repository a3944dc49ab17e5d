"""Read the size and orientation of a JPEG XL (ISO/IEC 18181-1, annex D)."""

from typing import IO, Final

from photo_pipeline.imaging.containers.blocks import BrokenContainerError
from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.jpeg_xl import CODESTREAM, codestream_head
from photo_pipeline.imaging.decode.headers.without_pixels import WithoutPixels
from photo_pipeline.imaging.decode.orientation import UPRIGHT

HEADER_BYTES: Final = 12
SIDE_BITS: Final = (9, 13, 18, 30)  # The bits of a side's length; a 2-bit field selects one.
RATIOS: Final = ((1, 1), (12, 10), (4, 3), (3, 2), (16, 9), (5, 4), (2, 1))  # codes 1 to 7


def read_jpeg_xl(source: IO[bytes]) -> WithoutPixels:
    """Open a JPEG XL without its pixels. Only the codestream's orientation counts, not EXIF's."""
    head = codestream_head(FileBytes(source), HEADER_BYTES)
    if len(head) < HEADER_BYTES or not head.startswith(CODESTREAM):
        raise BrokenContainerError("no codestream")
    bits = int.from_bytes(head[len(CODESTREAM) :], "little")

    def take(count: int) -> int:
        """Consume the next *count* bits of the header, which are the lowest in ``bits``."""
        nonlocal bits
        bits, value = divmod(bits, 1 << count)
        return value

    is_multiple_of_8 = take(1)

    def side() -> int:
        if is_multiple_of_8:
            return 8 * (take(5) + 1)
        side_bits = SIDE_BITS[take(2)]
        return take(side_bits) + 1

    height = side()
    if ratio := take(3):
        numerator, denominator = RATIOS[ratio - 1]
        width = height * numerator // denominator
    else:
        width = side()
    all_default = take(1)
    has_orientation = not all_default and take(1)  # the flag extra_fields
    orientation = take(3) + 1 if has_orientation else UPRIGHT
    image = WithoutPixels((width, height))
    image.set_orientation(orientation)
    return image
