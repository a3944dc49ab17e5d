"""Read a PNG, also an animated one."""

import io
import struct
from typing import IO, Any, Final

from PIL import PngImagePlugin
from PIL.PngImagePlugin import Disposal, PngImageFile, PngStream

from photo_pipeline.imaging.containers.chunks import CHUNK_HEAD, PNG_CHECKSUM_BYTES, PNG_FIRST_CHUNK
from photo_pipeline.imaging.decode.colour_spaces import icc_profiles
from photo_pipeline.imaging.decode.readers.profiles import HEAD_BYTES, add_profile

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
    """A PNG whose frames are cleared to its transparent colour. Pillow clears them to zero."""

    def seek(self, frame: int) -> None:
        if frame < self.tell():
            super().seek(min(frame, 0))
        while self.tell() < frame:
            self._clear_frame()
            super().seek(self.tell() + 1)

    def _clear_frame(self) -> None:
        """Dispose of the current frame in Pillow's place, if it is to be cleared."""
        is_last = self.tell() == self.n_frames - 1
        if is_last or self.dispose_op != Disposal.OP_BACKGROUND:
            return
        self.load()
        self.paste(self._transparent_value(), self.info["bbox"])
        self.dispose_op = Disposal.OP_NONE

    def _transparent_value(self) -> Any:
        """Return the transparent colour or palette index, or 0 if the file has none."""
        if "transparency" in self.info:
            return self.info["transparency"]
        palette = self.getpalette("RGBA") or []
        alphas = palette[3::4]
        return alphas.index(0) if 0 in alphas else 0


def open_png(source: IO[bytes]) -> PngImageFile:
    """Open a PNG; make a profile if only ``cICP``, ``cHRM`` or ``gAMA`` describe its colours."""
    image = Png(source)
    if exif := _exif(source):
        image.info.setdefault("exif", b"Exif\0\0" + exif)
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
