"""Read a PNG, also an animated one."""

from typing import IO, Any, Final, NamedTuple, override

from PIL import PngImagePlugin
from PIL.PngImagePlugin import Disposal, PngImageFile, PngStream

from photo_pipeline.imaging.containers.file_bytes import FileBytes
from photo_pipeline.imaging.containers.png import read_chunks
from photo_pipeline.imaging.decode.colour_spaces import icc_profiles
from photo_pipeline.imaging.decode.readers.profiles import HEAD_BYTES, add_profile

USUAL_GAMMA: Final = 0.45455  # 1 / 2.2, the gamma that stands for the curve of sRGB
GAMMA_TOLERANCE: Final = 0.01
MAX_EXIF_BYTES: Final = 1 << 20  # the same limit as Pillow has for text chunks
CICP_BYTES: Final = 4  # primaries, transfer function, matrix and range


class Chunks(PngStream):
    """The chunks of a PNG. Wrong checksums are ignored in ancillary chunks."""

    @override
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

    @override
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


class _ExtraChunks(NamedTuple):
    """The content of the chunks that Pillow does not read when it opens a file, or b""."""

    exif: bytes
    cicp: bytes


def open_png(source: IO[bytes]) -> PngImageFile:
    """Open a PNG; make a profile if only ``cICP``, ``cHRM`` or ``gAMA`` describe its colours."""
    image = Png(source)
    saved_position = source.tell()
    extra = _extra_chunks(FileBytes(source))
    source.seek(saved_position)
    if extra.exif:
        image.info.setdefault("exif", b"Exif\0\0" + extra.exif)
    add_profile(image, _profile(image, extra.cicp))
    return image


def _extra_chunks(data: FileBytes) -> _ExtraChunks:
    """Return the last EXIF, also if it follows the pixels, and the first ``cICP`` before them.

    Visits every chunk, so that a file with too many chunks is refused.
    """
    exif = cicp = b""
    after_pixels = False
    for kind, start, end in read_chunks(data):
        if kind == b"IDAT":
            after_pixels = True
        elif kind == b"eXIf":
            exif = data[start : min(end, start + MAX_EXIF_BYTES)]
        elif kind == b"cICP" and end - start == CICP_BYTES and not after_pixels:
            cicp = cicp or data[start:end]
    return _ExtraChunks(exif, cicp)


def _profile(image: PngImageFile, cicp: bytes) -> bytes | None:
    """Build the profile from the colour chunks, in order of precedence (PNG third edition, 4.3)."""
    if cicp:
        return icc_profiles.profile_from_cicp(primaries=cicp[0], transfer=cicp[1])
    if "icc_profile" in image.info or "srgb" in image.info:
        return None
    if "chromaticity" not in image.info and "gamma" not in image.info:
        return None
    gamma = image.info.get("gamma", USUAL_GAMMA)
    has_srgb_curve = abs(gamma - USUAL_GAMMA) < GAMMA_TOLERANCE or not gamma
    exponent = None if has_srgb_curve else 1 / gamma
    primaries = image.info.get("chromaticity", icc_profiles.PRIMARIES[icc_profiles.SRGB])
    return icc_profiles.profile_from_chromaticities(primaries, exponent)
