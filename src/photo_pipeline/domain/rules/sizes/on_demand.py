"""On-demand sizes, named in the URL: ``w800``, ``w800.webp``, ``w800-16x9``, ``h600``, ``800x600``.

Each size shows the same content as a public rendition, so it reveals nothing that the preset hides.

A *box* is a size with both a width and a height. A *public crop* is a box that is named by its
width and aspect ratio, such as ``w800-16x9``. The *plain* format is JPEG or PNG, which every
browser can show.
"""

import hashlib
import json
import re
from base64 import b64decode
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cached_property, lru_cache
from itertools import takewhile
from math import prod
from typing import Any, Final, Self

from photo_pipeline.domain.photo import RESIZE, Photo, Rendition
from photo_pipeline.domain.presets.rendition import MAX_SIDE, scaled
from photo_pipeline.domain.presets.resize import ResizeParameters
from photo_pipeline.domain.presets.stored import (
    analysed_picture,
    default_focal_point,
    keeps_wide_gamut,
    on_demand_options,
    sets_quality,
)
from photo_pipeline.domain.presets.visibility import Access
from photo_pipeline.domain.rules.detection_inputs import MIN_HDR_SIDE
from photo_pipeline.domain.rules.sizes.uncropped import whole_among, whole_pictures
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.pictures.framing import FRAMING_VERSION, can_be_padded
from photo_pipeline.domain.values.pictures.personal_watermark import WATERMARK
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import PhotoStatus

SRCSET_WIDTHS: Final = (160, 320, 480, 640, 960, 1280, 1600, 1920, 2560, 3840)
_NEXT_JS_WIDTHS: Final = (16, 32, 48, 64, 96, 128, 256, 384, 640, 750, 828, 1080, 1200, 1920, 2048)
"""The default ``imageSizes`` and ``deviceSizes`` of next/image; SRCSET_WIDTHS adds its 3840."""
WIDTHS: Final = tuple(sorted({240, 800, *SRCSET_WIDTHS, *_NEXT_JS_WIDTHS}))
"""The widths that need no signature. The list is short, so that caches get hits and clients cannot
fill the storage."""
EXTENSIONS: Final = {"avif": "avif", "webp": "webp", "jpg": "jpeg", "jpeg": "jpeg", "png": "png"}
MAX_SOURCE_PIXELS: Final = 25_000_000  # such a JPEG is decoded in a quarter of a second
MAX_WATERMARK_GROWTH: Final = 1.1  # a watermark's share of the width varies, because of rounding
MIN_ENLARGEMENT: Final = 1.5
"""An AVIF looks as good as a stored JPEG if it is made from a JPEG this many times as wide."""
MAX_PNG_BYTES: Final = 65_536  # a larger PNG is converted, unless it is a graphic

_SIDE: Final = r"([1-9]\d{0,8})"
_BOX: Final = f"{_SIDE}x{_SIDE}"
_EXTENSION: Final = "|".join(EXTENSIONS)
_SIZE: Final = re.compile(rf"(?:w{_SIDE}(?:-{_BOX})?|h{_SIDE}|{_BOX})(?:\.({_EXTENSION}))?")
_UNIVERSAL_FORMATS: Final = ("jpeg", "png")

# The header of a WebP file in the extended format.
_WEBP_CHUNK_TYPE: Final = slice(12, 16)
_WEBP_FLAGS_OFFSET: Final = 20
_WEBP_ALPHA_FLAG: Final = 0x10


@dataclass(frozen=True, slots=True)
class Size:
    """A width, a height, or a box to fill, in pixels; with a format if the URL names one."""

    width: int | None = None
    height: int | None = None
    format: str | None = None
    ratio: tuple[int, int] | None = None  # of a public crop, whose height follows from it

    @classmethod
    def parse(cls, text: str) -> Self | None:
        """Return the size that the last segment of a URL names, or None.

        A size above the largest of WIDTHS is reduced to it.
        """
        found = _SIZE.fullmatch(text)
        if found is None:
            return None
        lone_width, across, down, lone_height, box_width, box_height, extension = found.groups()
        width = int(lone_width or box_width or 0)
        height = int(lone_height or box_height or 0)
        if (longest := max(width, height)) > WIDTHS[-1]:
            reduced_width, reduced_height = scaled((width, height), WIDTHS[-1], longest)
            width = reduced_width if width else 0
            height = reduced_height if height else 0
        ratio = (int(across), int(down)) if across else None
        size = cls(width or None, height or None, EXTENSIONS.get(extension), ratio)
        return size.with_width(width) if ratio else size

    def with_width(self, width: int) -> Self:
        height = None
        if self.ratio:
            across, _ = self.ratio
            _, height = scaled(self.ratio, width, across)
        return replace(self, width=width, height=height)

    def max_width(self, rendition: Rendition, *, padded: bool = False) -> int:
        """Return the width of the largest picture with this aspect ratio from *rendition*."""
        if not self.ratio:
            return rendition.width
        across, down = self.ratio
        at_full_height = rendition.height * across // down
        if padded:
            width = max(rendition.width, at_full_height)
        else:
            width = min(rendition.width, at_full_height)
        at_max_height = MAX_SIDE * across // down
        return max(1, min(width, at_max_height))

    def changes_ratio_of(self, rendition: Rendition) -> bool:
        """Return whether this size has an aspect ratio that cuts over a pixel off *rendition*."""
        if not (self.width and self.height):
            return False
        across, down = self.ratio or (self.width, self.height)
        difference = abs(rendition.width * down - rendition.height * across)
        # A crop would cut `difference / down` pixels of the width, or `difference / across` of the
        # height. Up to one pixel is only rounding.
        return difference > max(across, down)

    def pads(self, photo: Photo) -> bool:
        """Return whether *photo* is padded to this size, and not cropped."""
        if not (self.width and self.height) or _focal_point(photo) or not _is_graphic(photo):
            return False
        shape = self.ratio or (self.width, self.height)
        return can_be_padded((photo.width, photo.height), shape)

    @property
    def name(self) -> str:
        if self.ratio:
            return f"w{self.width}-{self.ratio[0]}x{self.ratio[1]}"
        if self.width and self.height:
            return f"{self.width}x{self.height}"
        return f"w{self.width}" if self.width else f"h{self.height}"

    @property
    def pixels(self) -> int:
        """The estimated number of pixels. A size with only one side counts as a square."""
        width = self.width or self.height or 0
        height = self.height or width
        return width * height

    @property
    def step(self) -> int | None:
        """The width rounded up to one of WIDTHS; None for a height or a free box."""
        if not self.width or (self.height and not self.ratio):
            return None
        return next(width for width in WIDTHS if width >= self.width)

    def is_custom(self, photo: Photo) -> bool:
        """Return whether this size is neither one of WIDTHS nor the largest from a rendition."""
        padded = self.pads(photo)
        largest = [self.max_width(rendition, padded=padded) for rendition in photo.renditions]
        return self.step is None or self.width not in (*WIDTHS, *largest)


@dataclass(frozen=True, kw_only=True)
class SizedPicture:
    """An on-demand size of a photo in one format, and the rendition to make it from."""

    photo: Photo
    size: Size
    source: Rendition
    format: str
    found_framing: Mapping[str, Any] | None = None  # what a worker has found in `framing_source`

    @property
    def source_suffices(self) -> bool:
        """Whether the source can be served as it is. Pictures are never enlarged."""
        source = self.source
        width, height = self.size.width, self.size.height
        crops = bool(width and height) and (source.width, source.height) != (width, height)
        small_enough = source.width <= (width or 0) or source.height <= (height or 0)
        return small_enough and not crops and source.format == self.format and not source.moving

    @property
    def is_public_crop(self) -> bool:
        """Whether the size names an aspect ratio, and that differs from the source's."""
        return self.size.ratio is not None and self.changes_ratio

    @property
    def changes_ratio(self) -> bool:
        return self.size.changes_ratio_of(self.source)

    @cached_property
    def is_graphic(self) -> bool:
        """Whether the photo is a chart, a screenshot or the like."""
        return _is_graphic(self.photo)

    @property
    def fills_box(self) -> bool:
        return bool(self.size.width and self.size.height)

    @cached_property
    def recorded_framing(self) -> Mapping[str, Any] | None:
        """The ``Framing`` as far as the run has recorded it.

        The faces of ``resize`` override those of ``detect``, so that crops equal renditions.
        """
        photo = self.photo
        recorded = photo.resizing.framing
        if recorded is None:
            needs_no_analysis = self.is_graphic or _focal_point(photo)
            size = photo.width, photo.height
            basic_framing = {"size": size, "graphic": self.is_graphic, "faces": photo.faces}
            return basic_framing if needs_no_analysis else None
        if recorded.get("faces") is None and photo.detection.face_count is not None:
            return {**recorded, "faces": photo.faces or photo.detection.doubtful_faces}
        return recorded

    @cached_property
    def detected_subject(self) -> Mapping[str, Any] | None:
        """Where ``detect`` has found the subject, if this crop should follow it.

        A crop must equal a rendition of its aspect ratio, which was cut before ``detect`` ran.
        """
        photo = self.photo
        subject = photo.detection.subject
        if not subject or self.is_graphic or _focal_point(photo):
            return None
        resized = (r for r in photo.renditions if r.stage == RESIZE)
        is_new_ratio = all(map(self.size.changes_ratio_of, resized))
        return subject if is_new_ratio and _is_analysed_whole(photo) else None

    @cached_property
    def framing_source(self) -> Rendition | None:
        """The rendition that a worker analyses if the run has not recorded enough to place a crop.

        It is None if no analysis is needed. All sizes and formats use the same rendition, so that
        they show the same region.
        """
        if not self.fills_box or self.is_graphic or _focal_point(self.photo):
            return None
        recorded = self.recorded_framing
        if recorded and recorded.get("faces") is not None:
            return None
        return max(whole_pictures(self.photo), key=_pixels)

    @property
    def larger_copies(self) -> list[Rendition]:
        """The public renditions that are larger than the source, and show the same."""
        return [r for r in whole_pictures(self.photo) if _is_larger_copy(r, self)]

    @property
    def has_better_original(self) -> bool:
        """Whether the original shows the same in more pixels, is cheap to read, and is as public.

        Only a JPEG qualifies. Other formats may have transparent pixels that a rendition hides.
        """
        photo = self.photo
        is_same = self.source.stage == RESIZE and photo.status is PhotoStatus.DONE
        is_cheap = photo.format == "jpeg" and prod(photo.original_size) <= MAX_SOURCE_PIXELS
        is_public = photo.access(ORIGINAL) in (Access.PUBLIC, Access.SIGNED)
        return is_same and is_cheap and is_public and photo.width > self.dimensions[0]

    @cached_property
    def unwatermarked(self) -> Rendition | None:
        """The source of a public crop without its watermark, if that rendition is public too."""
        name = self.source.name.replace("-watermarked", "")
        others = whole_pictures(self.photo) if self.is_public_crop else ()
        return next((r for r in others if r.name == name and name != self.source.name), None)

    @property
    def dimensions(self) -> tuple[int, int]:
        """Width and height. For a box, the requested size, which a small source may not fill."""
        source = self.source
        width, height = self.size.width, self.size.height
        if width and height:
            return width, height
        requested_side = width or height or 0
        source_side = source.width if width else source.height
        return scaled((source.width, source.height), min(requested_side, source_side), source_side)

    @property
    def parameters(self) -> Mapping[str, Any]:
        """The parameters with which ``resize`` makes the picture from its source."""
        parameters: dict[str, Any] = json.loads(self._parameters_json)
        parameters["metadata"].pop("alt_text", None)  # the preset's would override the source's
        # This stays out of the hash, so that stored sizes keep their keys. The hash of the source
        # already depends on the gamut.
        if keeps_wide_gamut(self.photo.preset.stages):
            parameters["wide_gamut"] = True
        # A cut-out would get a fringe, because ``resize`` cannot find its edge in a JPEG.
        if _is_transparent(self.photo):
            parameters.pop("sharpen", None)
        if self.fills_box:
            parameters["focal_point"] = _focal_point(self.photo)
            framing = self.found_framing or self.recorded_framing
            if framing:
                framing = {**framing, "subject": self.detected_subject}
            parameters["framing"] = framing
            parameters["ratio"] = self.size.ratio
        return parameters

    @property
    def _parameters_json(self) -> str:
        photo = self.photo
        options = on_demand_options(photo.preset.stages)
        options |= {"focal_point": photo.focal_point, "faces": photo.faces}
        return _resize_parameters(self.size, self.format, json.dumps(options))

    @cached_property
    def sha256(self) -> str:
        """A hash of all that the picture depends on; it also identifies the bytes."""
        source_hashes = self.source.sha256
        if self.unwatermarked:
            source_hashes += self.unwatermarked.sha256
        inputs_json = f'["{source_hashes}", {self._parameters_json}]'
        if self.fills_box:
            inputs_json += json.dumps(self._framing_inputs, sort_keys=True)
        return hashlib.sha256(inputs_json.encode()).hexdigest()

    @property
    def _framing_inputs(self) -> list[object]:
        searched_file = self.framing_source.sha256 if self.framing_source else None
        focal_point = _focal_point(self.photo)
        inputs: list[object] = [FRAMING_VERSION, focal_point, self.recorded_framing, searched_file]
        if self.detected_subject:  # other crops keep the hashes under which they are stored
            inputs.append(self.detected_subject)
        return inputs

    @property
    def extension(self) -> str:
        return FORMATS[self.format].extension


@lru_cache(maxsize=512)  # each request calls this, often with the same arguments
def _resize_parameters(size: Size, format_: str, options: str) -> str:
    """Return the complete parameters of ``resize`` as JSON; *options* is JSON too."""
    rendition = {
        "name": size.name,
        "width": size.width,
        "height": size.height,
        "fit": "fill" if size.width and size.height else "fit",
        "format": format_,
    }
    parameters = ResizeParameters.model_validate(
        {"sizes": (), "renditions": (rendition,), **json.loads(options)}
    )
    return json.dumps(parameters.model_dump(mode="json"), sort_keys=True)


def sized_picture(photo: Photo, size: Size, format_: str) -> SizedPicture | None:
    """Return the picture of exactly *size*, or None if no rendition shows the whole photo.

    The picture's hash names its file, so APIs and workers of all releases must get the same result.
    """
    sources = whole_pictures(photo)
    if not sources:
        return None
    return _in_format(photo, size, _closest(sources, size), format_)


def negotiated_picture(photo: Photo, size: Size, accepted: Sequence[str]) -> SizedPicture | None:
    """Return what to serve for *size*, or None if no rendition shows the whole photo.

    *accepted* are the client's formats, best first. A width or height beyond the largest rendition
    is clamped, so that such requests share one stored file.
    """
    sources = whole_pictures(photo)
    if not sources:
        return None
    size = _clamped(size, photo, sources)
    closest_sources = _closest(sources, size)
    if size.format:
        return _in_format(photo, size, closest_sources, size.format)
    plain_format = _plain_format(photo, closest_sources, accepted)
    plain = _in_format(photo, size, closest_sources, plain_format)  # JPEG or PNG
    if plain.format in accepted and _has_extras(plain):
        return plain
    if plain.is_graphic and "webp" in accepted:
        accepted = _formats_for_graphic(plain, sources, accepted)
    modern_formats = _modern_formats(plain, accepted)
    options = [_in_format(photo, size, closest_sources, format_) for format_ in modern_formats]
    options.append(plain)
    stored_option = next((p for p in options if p.source_suffices and p.format in accepted), None)
    if stored_option and _is_better_unconverted(stored_option):
        return stored_option
    return options[0]


def _clamped(size: Size, photo: Photo, sources: Sequence[Rendition]) -> Size:
    """Reduce *size* to the largest of *sources*. A box without a named ratio stays as it is."""
    if size.width and size.step:
        padded = size.pads(photo)
        max_width = max(size.max_width(source, padded=padded) for source in sources)
        return size.with_width(min(size.width, max_width))
    if size.height and not size.width:
        max_height = max(source.height for source in sources)
        return replace(size, height=min(size.height, max_height))
    return size


def _modern_formats(plain: SizedPicture, accepted: Sequence[str]) -> list[str]:
    """Return AVIF and WebP, as far as the client prefers them to *plain* and they fit its size."""
    longest_side = max(plain.dimensions)
    preferred = takewhile(lambda format_: format_ != plain.format, accepted)
    return [
        format_
        for format_ in preferred
        if format_ in ("avif", "webp") and longest_side <= FORMATS[format_].max_side
    ]


def _formats_for_graphic(
    plain: SizedPicture, sources: Sequence[Rendition], accepted: Sequence[str]
) -> list[str]:
    """Return *accepted* without either WebP or AVIF, whichever suits this graphic less.

    Near-lossless WebP is smaller and crisper than AVIF. But a graphic that is too detailed for it
    is stored as JPEG, and would become a lossy WebP, which smudges coloured text.
    """
    stored_formats = {r.format for r in sources if r.width >= plain.source.width}
    unsuitable = "webp" if stored_formats == {"jpeg"} else "avif"
    return [format_ for format_ in accepted if format_ != unsuitable]


def srcset_sizes(
    photo: Photo, sources: Sequence[Rendition]
) -> Iterator[tuple[str, int, Rendition]]:
    """Yield name, real width and source for each of SRCSET_WIDTHS, up to the widest source."""
    if not (sources and photo.preset.on_demand):
        return
    widest = max(r.width for r in sources)
    taken = {r.name for r in photo.renditions}  # a rendition named w640 overrides that size
    source = None
    for step in SRCSET_WIDTHS:
        width = min(step, widest)
        if source is None or source.width < width:
            closest = _closest(sources, Size(width))
            source = _source(photo, closest, "avif")  # browsers prefer AVIF
        if (name := f"w{step}") not in taken:
            yield name, width, source
        if width == widest:
            return


def _closest(sources: Sequence[Rendition], size: Size) -> list[Rendition]:
    """Return the smallest of *sources* that is large enough, in each format that it exists in."""
    # Among equal sizes prefer the latest stage, whose rendition is the watermarked one. `min` and
    # `max` return the first of equal items, so reverse the pipeline order.
    sources = sources[::-1]
    min_width, min_height = size.width or 0, size.height or 0
    large = [r for r in sources if r.width >= min_width and r.height >= min_height]
    source = min(large, key=_pixels) if large else max(sources, key=_pixels)
    pixels = _pixels(source)
    return [r for r in sources if r.stage == source.stage and _pixels(r) == pixels]


def _source(photo: Photo, closest: Sequence[Rendition], format_: str) -> Rendition:
    """Return the best of *closest* for *format_*: one in that format, or with transparency."""
    source = next((r for r in closest if r.format == format_), closest[0])
    converts_jpeg = source.format == "jpeg" and format_ != "jpeg"
    if converts_jpeg and len(closest) > 1 and _is_transparent(photo):
        return next((r for r in closest if r.format != "jpeg"), source)
    return source


def _in_format(
    photo: Photo, size: Size, closest: Sequence[Rendition], format_: str
) -> SizedPicture:
    source = _source(photo, closest, format_)
    return SizedPicture(photo=photo, size=size, source=source, format=format_)


def _plain_format(photo: Photo, closest: Sequence[Rendition], accepted: Sequence[str]) -> str:
    """Choose between JPEG and PNG: as in a rendition, or else PNG for a transparent photo.

    The weights in ``Accept`` are ignored, because Safari and Firefox rank PNG above JPEG. But a
    client that accepts only one of the two formats gets that format.
    """
    existing = next((r.format for r in closest if r.format in _UNIVERSAL_FORMATS), None)
    allowed = [each for each in accepted if each in _UNIVERSAL_FORMATS]
    if len(allowed) == 1:
        return allowed[0]
    if existing:
        return existing
    return "png" if _is_transparent(photo) else "jpeg"


def _has_extras(plain: SizedPicture) -> bool:
    """Return whether *plain* has a gain map or Content Credentials, which a conversion loses."""
    credentials = plain.source.credentials
    is_signed = plain.source_suffices and credentials is not None and credentials.kind == "embedded"
    is_hdr = plain.photo.resizing.is_hdr and plain.format == plain.source.format == "jpeg"
    return is_signed or (is_hdr and max(plain.dimensions) >= MIN_HDR_SIDE)


def _is_better_unconverted(stored: SizedPicture) -> bool:
    """Return whether a *stored* rendition would be worse or larger in another format."""
    source = stored.source
    if stored.is_graphic or sets_quality(stored.photo.preset.stages, source.name):
        return True
    if source.format == "png":
        return source.bytes <= MAX_PNG_BYTES
    if source.format != "jpeg":
        return True
    has_better_copy = any(r.width >= MIN_ENLARGEMENT * source.width for r in stored.larger_copies)
    return not (has_better_copy or stored.has_better_original)


def _is_larger_copy(other: Rendition, picture: SizedPicture) -> bool:
    """Return whether *other* shows the same as the source of *picture*, in more pixels.

    Only ``resize`` and ``watermark`` qualify: other stages may change more than the size.
    """
    photo = picture.photo
    source = picture.source
    is_larger = other.width > source.width and _pixels(other) <= MAX_SOURCE_PIXELS
    if other.stage != source.stage or not is_larger:
        return False
    stages = photo.preset.stages
    is_coarser = other.format in ("jpeg", "avif") and other.format != source.format
    is_coarser |= sets_quality(stages, other.name) and not sets_quality(stages, source.name)
    if is_coarser:
        return False
    has_jpeg = "jpeg" in (source.format, other.format)
    if has_jpeg and _is_transparent(photo):  # each JPEG has its own background
        return False
    if source.stage == WATERMARK:
        return _has_same_watermark(photo, source, other)
    return source.stage == RESIZE


def _has_same_watermark(photo: Photo, smaller: Rendition, larger: Rendition) -> bool:
    """Return whether two watermarked renditions show the same watermark at the same scale."""
    listed = photo.preset.stages.get(WATERMARK, {}).get("renditions")
    has_own_styles = any(isinstance(each, Mapping) for each in listed or ())
    if has_own_styles:
        return False
    facts = photo.watermarking
    small_name, _, _ = smaller.name.rpartition("-watermarked")
    large_name, _, _ = larger.name.rpartition("-watermarked")
    texts = facts.drawn_texts  # lacks a watermark that was omitted as illegible
    if not {small_name, large_name} <= texts.keys() or texts[small_name] != texts[large_name]:
        return False
    # A small rendition may have an enlarged watermark, to keep it legible. So compare the widths of
    # the boxes (left, top, width, height, as fractions). A tiled watermark has the width 1 at any
    # scale, so it never counts as the same.
    small_box = facts.box(small_name)
    large_box = facts.box(large_name)
    small_width = small_box[2] if small_box else 1
    large_width = large_box[2] if large_box else 1
    return bool(small_width < 1 and small_width <= MAX_WATERMARK_GROWTH * large_width)


def _focal_point(photo: Photo) -> Sequence[float] | None:
    return photo.focal_point or default_focal_point(photo.preset.stages)


def _is_analysed_whole(photo: Photo) -> bool:
    """Return whether ``detect`` has seen the whole photo, so that its positions fit every crop."""
    name = analysed_picture(photo.preset.stages)
    if name == ORIGINAL:
        return True
    rendition = photo.rendition(name)
    return rendition is not None and bool(whole_among([rendition], photo))


def _is_graphic(photo: Photo) -> bool:
    """Return whether *photo* is a chart, a screenshot or the like.

    Stored graphics may lack GRAPHIC. But among opaque photos, only graphics have ``sizes``
    that are not JPEG.
    """
    if photo.resizing.is_graphic or photo.resizing.framing:
        return photo.resizing.is_graphic
    has_only_sizes = not photo.preset.stages.get(RESIZE, {}).get("renditions")
    has_webp = any((r.stage, r.format) == (RESIZE, "webp") for r in photo.renditions)
    return has_only_sizes and has_webp and not _is_transparent(photo)


def _is_transparent(photo: Photo) -> bool:
    """Return whether some pixels of *photo* are not opaque.

    Stored photos may lack TRANSPARENT. But the placeholder of such a photo is a WebP, whose
    header has an alpha flag (RFC 9649, 2.7).
    """
    facts = photo.resizing
    webp = b64decode(facts.placeholder.partition(",")[2])  # the payload of the data URI
    is_extended = webp[_WEBP_CHUNK_TYPE] == b"VP8X"
    has_alpha_flag = is_extended and bool(webp[_WEBP_FLAGS_OFFSET] & _WEBP_ALPHA_FLAG)
    return facts.is_transparent or has_alpha_flag


def _pixels(rendition: Rendition) -> int:
    return rendition.width * rendition.height
