"""On-demand sizes, named in the URL: ``w800``, ``w800.webp``, ``h600``, ``800x600``.

Each is made from a public rendition, so it shows nothing that the preset hides.
"""

import hashlib
import json
import re
from base64 import b64decode
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, Final, Self

from photo_pipeline.domain.photo import RESIZE, Photo, Rendition
from photo_pipeline.domain.pictures.formats import FORMATS
from photo_pipeline.domain.presets.rendition import RenditionParameters
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.stage import PLACEHOLDER, TRANSPARENT
from photo_pipeline.domain.views.uncropped import whole_pictures

WIDTHS: Final = (160, 240, 320, 480, 640, 800, 960, 1280, 1600, 1920, 2560)
"""The widths that need no signature: few, so that caches share them and nobody fills the
storage."""

_SIZE: Final = re.compile(
    r"(?:w([1-9]\d{0,4})|h([1-9]\d{0,4})|([1-9]\d{0,4})x([1-9]\d{0,4}))(?:\.(webp|avif|jpg))?"
)
_FORMATS: Final = {"webp": "webp", "avif": "avif", "jpg": "jpeg"}
_SHOWN_EVERYWHERE: Final = ("jpeg", "png")


@dataclass(frozen=True, slots=True)
class Size:
    """A width, a height, or a box to fill, in pixels; with a format if the URL names one."""

    width: int | None = None
    height: int | None = None
    format: str | None = None

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Return the size that the last segment of a URL names, or None."""
        found = _SIZE.fullmatch(text)
        if found is None:
            return None
        width, height = int(found[1] or found[3] or 0), int(found[2] or found[4] or 0)
        if max(width, height) > WIDTHS[-1]:
            return None
        return cls(width or None, height or None, _FORMATS.get(found[5]))

    @property
    def name(self) -> str:
        """The size as written in URLs, without a format."""
        if self.width and self.height:
            return f"{self.width}x{self.height}"
        return f"w{self.width}" if self.width else f"h{self.height}"

    @property
    def step(self) -> int | None:
        """The width rounded up to WIDTHS; None for heights and boxes, which have no steps."""
        if self.height or not self.width:
            return None
        return next(width for width in WIDTHS if width >= self.width)


@dataclass(frozen=True, slots=True, kw_only=True)
class SizedPicture:
    """A picture to make of *source*."""

    photo: Photo
    size: Size
    source: Rendition
    format: str

    @property
    def source_suffices(self) -> bool:
        """Whether the source is that picture already, because nothing is enlarged."""
        source, width, height = self.source, self.size.width, self.size.height
        crops = bool(width and height) and (source.width, source.height) != (width, height)
        smaller = source.width <= (width or 0) or source.height <= (height or 0)
        is_format = source.format == self.format or (
            self.size.format is None and source.format in _SHOWN_EVERYWHERE
        )
        return smaller and not crops and is_format and not source.moving

    @property
    def parameters(self) -> Mapping[str, Any]:
        """The parameters with which ``resize`` makes it of its source."""
        size, subject = self.size, self.photo.subject
        rendition = RenditionParameters(
            name=size.name,
            width=size.width,
            height=size.height,
            fit="fill" if size.width and size.height else "fit",
            format=self.format,
        )
        resize = self.photo.preset.stages.get(RESIZE, {})
        return ResizeParameters.model_validate(
            {
                "sizes": (),
                "renditions": (rendition,),
                "tolerance": 0,
                "focal_point": subject.focal_point,
                "faces": subject.faces,
                **{name: resize[name] for name in ("metadata", "hdr") if name in resize},
            }
        ).model_dump(mode="json")

    @property
    def sha256(self) -> str:
        """A hash of all that the picture depends on; it also identifies the bytes."""
        depends = json.dumps([self.source.sha256, self.parameters], sort_keys=True)
        return hashlib.sha256(depends.encode()).hexdigest()

    @property
    def extension(self) -> str:
        """The file extension."""
        return FORMATS[self.format].extension


def sized_picture(photo: Photo, size: Size, format_: str | None) -> SizedPicture | None:
    """Return what to make for *size*, or None if no rendition shows the whole photo.

    Without a format it has that of its source. If not every client supports that format, it is a
    JPEG, or a PNG if the photo is transparent.
    """
    width, height = size.width or 0, size.height or 0
    # Among equal sizes take the last one, which is watermarked if any is.
    sources = [*reversed(whole_pictures(photo))]
    large = [r for r in sources if r.width >= width and r.height >= height]
    if not sources:
        return None
    source = min(large, key=_pixels) if large else max(sources, key=_pixels)
    formats = (format_,) if format_ else _SHOWN_EVERYWHERE
    same = [r for r in sources if (r.stage, _pixels(r)) == (source.stage, _pixels(source))]
    source = next((r for r in same if r.format in formats), source)
    if format_ is None and source.format not in _SHOWN_EVERYWHERE:
        format_ = "png" if _is_transparent(photo) else "jpeg"
    return SizedPicture(photo=photo, size=size, source=source, format=format_ or source.format)


def _is_transparent(photo: Photo) -> bool:
    """Return whether some pixels of *photo* are not opaque.

    Photos that version 0.2.0 has resized lack the fact, but their placeholder is a WebP whose
    header has an alpha flag (RFC 9649, 2.7).
    """
    facts = photo.facts(RESIZE)
    webp = b64decode(facts.get(PLACEHOLDER, "").partition(",")[2])
    return TRANSPARENT in facts or (webp[12:16] == b"VP8X" and bool(webp[20] & 0x10))


def _pixels(rendition: Rendition) -> int:
    return rendition.width * rendition.height
