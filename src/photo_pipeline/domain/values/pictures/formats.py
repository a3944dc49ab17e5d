"""The image formats that the pipeline supports, and names for files of other kinds."""

import re
from collections.abc import Iterable
from dataclasses import dataclass
from typing import Final

from photo_pipeline.runtime.text.user_input import find_word, parse_word


@dataclass(frozen=True, slots=True, kw_only=True)
class ImageFormat:
    """An image format."""

    title: str  # the display name
    pillow: str  # the name in Pillow
    content_type: str
    suffixes: tuple[str, ...]  # file extensions; output files get the first
    signature: bytes  # a regular expression for the start of a file
    written: bool = False  # whether it is an output format
    max_side: int = (1 << 31) - 1  # in pixels; the default is PNG's limit
    extra: str = ""  # the pip extra that installs an optional decoder
    module: str = ""  # the module of that decoder

    @property
    def extension(self) -> str:
        return self.suffixes[0]


_BRAND: Final = rb".{4}ftyp(?:%s|.{8}(?:.{4})*?%s)"
"""Matches a ``ftyp`` box with a given major or compatible brand (ISO/IEC 14496-12, 4.3)."""


def _brand(pattern: bytes) -> bytes:
    return _BRAND % (pattern, pattern)


# Sources: WHATWG "MIME Sniffing", TIFF 6.0, BigTIFF, ISO/IEC 23008-12 and ISO/IEC 15444-1. The
# signature of BMP includes the size of its header, because any text may begin with "BM".
FORMATS: Final[dict[str, ImageFormat]] = {
    "jpeg": ImageFormat(
        title="JPEG",
        pillow="JPEG",
        content_type="image/jpeg",
        suffixes=("jpg", "jpeg", "jpe", "jfif", "jif", "mpo"),
        signature=rb"\xff\xd8\xff",
        written=True,
        max_side=65_500,  # libjpeg's limit; the format allows 65535
    ),
    "png": ImageFormat(
        title="PNG",
        pillow="PNG",
        content_type="image/png",
        suffixes=("png", "apng"),
        signature=rb"\x89PNG\r\n\x1a\n",
        written=True,
    ),
    "webp": ImageFormat(
        title="WebP",
        pillow="WEBP",
        content_type="image/webp",
        suffixes=("webp",),
        signature=rb"RIFF.{4}WEBP",
        written=True,
        max_side=16_383,
    ),
    "gif": ImageFormat(
        title="GIF",
        pillow="GIF",
        content_type="image/gif",
        suffixes=("gif",),
        signature=rb"GIF8[79]a",
    ),
    "tiff": ImageFormat(
        title="TIFF",
        pillow="TIFF",
        content_type="image/tiff",
        suffixes=("tif", "tiff", "btf"),
        signature=rb"II(?:\x2a\0|\x2b\0\x08\0\0\0)|MM(?:\0\x2a|\0\x2b\0\x08\0\0)",
    ),
    "bmp": ImageFormat(
        title="BMP",
        pillow="BMP",
        content_type="image/bmp",
        suffixes=("bmp", "dib"),
        signature=rb"BM.{12}[\x0c\x10\x28\x34\x38\x40\x6c\x7c]\0\0\0",
    ),
    "avif": ImageFormat(
        title="AVIF",
        pillow="AVIF",
        content_type="image/avif",
        suffixes=("avif", "avifs"),
        signature=_brand(rb"avi[fs]"),
        written=True,
        # AV1 allows 65536, but libavif, which browsers use, opens nothing larger than this.
        max_side=32_768,
    ),
    "heic": ImageFormat(
        title="HEIC",
        pillow="HEIF",
        content_type="image/heic",
        suffixes=("heic", "heif", "hif", "heics", "heifs"),
        # Coded with HEVC. The brand ``mif1`` alone does not name the codec.
        signature=_brand(rb"(?:hei[cxms]|hev[cx])"),
    ),
    "jpeg2000": ImageFormat(
        title="JPEG 2000",
        pillow="JPEG2000",
        content_type="image/jp2",
        suffixes=("jp2", "jpx", "jpf", "j2k", "j2c", "jpc"),
        signature=rb"\0\0\0\x0cjP  \r\n\x87\n|\xff\x4f\xff\x51",
    ),
    "jxl": ImageFormat(
        title="JPEG XL",
        pillow="JXL",
        content_type="image/jxl",
        suffixes=("jxl",),
        signature=rb"\xff\x0a|\0\0\0\x0cJXL ",
    ),
    "dng": ImageFormat(
        title="DNG",
        pillow="DNG",
        content_type="image/x-adobe-dng",
        suffixes=("dng",),
        signature=rb"(?!)",  # never matches: only its tags distinguish a DNG from a TIFF
        extra="raw",
        module="rawpy",
    ),
}

SUPPORTED: Final = ", ".join(each.title for each in FORMATS.values())


def parse_formats(words: Iterable[str]) -> frozenset[str]:
    """Parse names from FORMATS or file extensions; raise ValueError for an unknown word."""
    by_extension = {suffix: name for name, each in FORMATS.items() for suffix in each.suffixes}
    names: set[str] = set()
    for word in words:
        extension = find_word(word, by_extension)
        names.add(by_extension[extension] if extension else parse_word(word, FORMATS))
    return frozenset(names)


RAW: Final = "a camera's raw file"
OTHERS: Final[dict[str, bytes]] = {
    # Canon, Olympus, Panasonic, Fujifilm, Minolta, Sigma. Most others look like a TIFF.
    RAW: rb"II\x2a\0.{4}CR|II\x1a\0.{2}HEAPCCDR|.{4}ftypcrx |II(?:RO|RS|U\0)|MMOR|FUJIFILMCCD-RAW"
    rb"|\0MRM|FOVb",
    "a Photoshop document": rb"8BPS",
    "a PDF document": rb"%PDF-",
    "a web page or an SVG drawing": rb"(?:\xef\xbb\xbf)?\s*<(?i:!doctype|html|svg|\?xml|!--)",
    "a video": rb".{4}ftyp(?:isom|iso\d|mp4\d|M4V |qt  |avc1|3g[p2].|MSNV)|.{4}(?:moov|wide|mdat)"
    rb"|RIFF.{4}AVI |\x1a\x45\xdf\xa3",
    "an archive": rb"PK\x03\x04|Rar!|7z\xbc\xaf\x27\x1c|\x1f\x8b",
}
"""Signatures of unsupported files that users mistake for pictures."""


_SIGNATURES: Final = {
    RAW: OTHERS[RAW],  # first, because some raw files also match the signature of TIFF
    **{name: each.signature for name, each in FORMATS.items()},
    **OTHERS,
}


def recognise(head: bytes) -> str | None:
    """Return the format of a file that begins with *head*, or its name in OTHERS, or None."""
    if head[4:8] == b"ftyp":
        head = head[: int.from_bytes(head[:4], "big")]  # cut at the end of the `ftyp` box
    for name, signature in _SIGNATURES.items():
        if re.match(signature, head, re.DOTALL):
            return name
    return None
