"""Read a PNG, also an animated one."""

import io
import struct
from typing import IO, Final

from PIL import PngImagePlugin
from PIL.PngImagePlugin import PngImageFile, PngStream

from photo_pipeline.imaging.containers.chunks import CHUNK_HEAD, PNG_CHECKSUM_BYTES, PNG_FIRST_CHUNK
from photo_pipeline.imaging.decode.colour_spaces import icc_profiles
from photo_pipeline.imaging.decode.readers.profiles import HEAD_BYTES, add_profile

GREY_FACTORS: Final = {"L;2": 85, "L;4": 17}
"""The factor that scales 2-bit or 4-bit greys to 8 bits, by Pillow's raw mode."""
USUAL_GAMMA: Final = 0.45455  # 1 / 2.2, the gamma that stands for the curve of sRGB
GAMMA_TOLERANCE: Final = 0.01
MAX_EXIF_BYTES: Final = 1 << 20  # the same limit as Pillow has for text chunks


class Chunks(PngStream):
    """The chunks of a PNG. Wrong checksums are ignored in ancillary chunks."""

    def crc(self, cid: bytes, data: bytes) -> None:
        """Check critical chunks, whose names begin with a capital (PNG third edition, 5.4)."""
        if cid[:1].isupper():
            super().crc(cid, data)
        else:
            self.crc_skip(cid, data)


PngImagePlugin.PngStream = Chunks  # type: ignore[misc]  # used by ``PngImageFile``
# Pillow's limit for one compressed chunk is too low. Its limit for all text chunks still applies.
PngImagePlugin.MAX_TEXT_CHUNK = HEAD_BYTES


class Png(PngImageFile):
    """A PNG that supports the APNG disposal method "restore the previous picture"."""

    def load_end(self) -> None:
        """Keep a copy of the previous picture, because Pillow draws the frame into it."""
        below = self._prev_im.copy() if self.is_animated and self._prev_im else None
        super().load_end()
        self._prev_im = below


def open_png(source: IO[bytes]) -> PngImageFile:
    """Open a PNG, and make a profile if only ``cICP``, ``cHRM`` or ``gAMA`` describe its colours.

    A transparent grey of 2 or 4 bits is converted to 8 bits, like the pixels.
    """
    image = Png(source)
    if exif := _exif(source):
        image.info.setdefault("exif", b"Exif\0\0" + exif)
    factor = GREY_FACTORS.get(str(image.tile[0].args)) if image.tile else None
    if factor and "transparency" in image.info:
        image.info["transparency"] *= factor
    add_profile(image, _profile(image, source))
    return image


def _exif(source: IO[bytes]) -> bytes | None:
    """Return the last EXIF of a PNG, also if it follows the pixels; keep the file's position.

    Visits every chunk, so that a file with too many chunks is refused.
    """
    saved_position = source.tell()
    exif = None
    source.seek(PNG_FIRST_CHUNK)
    while True:
        head = source.read(CHUNK_HEAD)
        if len(head) < CHUNK_HEAD:
            break
        length, kind = struct.unpack(">I4s", head)
        if kind == b"IEND":
            break
        if kind == b"eXIf":
            exif = source.read(min(length, MAX_EXIF_BYTES))
            length -= len(exif)
        source.seek(length + PNG_CHECKSUM_BYTES, io.SEEK_CUR)
    source.seek(saved_position)
    return exif


def _profile(image: PngImageFile, source: IO[bytes]) -> bytes | None:
    """Build the profile from the colour chunks, in order of precedence (PNG third edition, 4.3)."""
    saved_position = source.tell()
    source.seek(0)
    head = source.read(min(saved_position, HEAD_BYTES))
    _, cicp_header, codes = head.partition(b"\0\0\0\4cICP")  # the chunk's length (4) and type
    source.seek(saved_position)
    if cicp_header:
        return icc_profiles.profile_from_cicp(primaries=codes[0], transfer=codes[1])
    if "icc_profile" in image.info or "srgb" in image.info:
        return None
    if "chromaticity" not in image.info and "gamma" not in image.info:
        return None
    gamma = image.info.get("gamma", USUAL_GAMMA)
    has_srgb_curve = abs(gamma - USUAL_GAMMA) < GAMMA_TOLERANCE or not gamma
    exponent = None if has_srgb_curve else 1 / gamma
    primaries = image.info.get("chromaticity", icc_profiles.PRIMARIES[icc_profiles.SRGB])
    return icc_profiles.profile_from_chromaticities(primaries, exponent)
