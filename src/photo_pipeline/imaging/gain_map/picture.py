"""Read the gain map of a photo, and crop it for each rendition."""

import io
from dataclasses import dataclass, replace
from math import inf
from typing import Final, Self, cast

from PIL import Image

from photo_pipeline.domain.rules.detection_inputs import MIN_HDR_SIDE
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.errors import UnreadableImageError
from photo_pipeline.imaging.decode.colour_spaces.conversion import MAP_REDUCTION, Highlights
from photo_pipeline.imaging.decode.edit import apply_edit
from photo_pipeline.imaging.decode.header import only_our_errors, reopened
from photo_pipeline.imaging.decode.orientation import orientation, upright
from photo_pipeline.imaging.decode.pixel_shape import displayed_size
from photo_pipeline.imaging.gain_map.apple import to_standard
from photo_pipeline.imaging.gain_map.container import Parts, find, joined
from photo_pipeline.imaging.gain_map.heif import read_heif_map
from photo_pipeline.imaging.gain_map.metadata import CHANNELS, Gain, GainMapMetadata
from photo_pipeline.imaging.scale import BILINEAR, Region, shrink

QUALITY: Final = 75
SHAPE_TOLERANCE: Final = 0.03
"""Tolerance between the aspect ratios of map and photo, for rounding. A larger difference means
that a program without gain map support has cropped or rotated the photo."""
TYPICAL_METADATA: Final = GainMapMetadata.checked((0, 3), [Gain(0, 3, 1, 0, 0)])
"""The metadata to assume for an iPhone's map if its headroom was stripped along with the EXIF."""
MIN_HEADROOM: Final = 0.25  # Highlights need a gain of this many stops to be worth a gain map.
LEAST_GAIN: Final = (0, 0, 0)  # for covered regions, which must not glow on an HDR screen


@dataclass(frozen=True, slots=True)
class GainMap:
    """A gain map (L or RGB) and its metadata. Apply edits of the picture to ``image`` too."""

    image: Image.Image
    numbers: GainMapMetadata

    @property
    def headroom(self) -> float:
        """How many stops brighter than white a screen must be to show all highlights."""
        _, full_effect = self.numbers.headroom
        return full_effect

    def part(self, region: Region, size: tuple[int, int]) -> Self:
        """Return the map for a rendition of *size* that shows *region* (fractions of the photo)."""
        width, height = self.image.size
        left, top, right, bottom = region
        left, right = left * width, right * width
        top, bottom = top * height, bottom * height
        wanted_width, wanted_height = (round(side / MAP_REDUCTION) for side in size)
        map_size = (
            max(1, min(wanted_width, round(right - left))),
            max(1, min(wanted_height, round(bottom - top))),
        )
        image = shrink(self.image, map_size, (left, top, right, bottom), BILINEAR)
        return replace(self, image=image)

    def cover(self, opacity: Image.Image) -> None:
        """Neutralise the map under something drawn on the photo, whose mask (L) is *opacity*."""
        neutral = tuple(gain.neutral for gain in self.numbers.gains)
        self.image.paste(
            neutral if self.image.mode == "RGB" else neutral[0],
            mask=shrink(opacity, self.image.size, by=BILINEAR),
        )

    def joined_to(self, picture: Picture) -> Picture:
        out = io.BytesIO()
        # No ``optimize``: Pillow would reserve one byte per pixel, too little for coloured noise.
        self.image.save(out, "JPEG", quality=QUALITY, subsampling=0)
        data = joined(Parts(picture.data, out.getvalue()), self.numbers)
        return replace(picture, data=data)


def can_carry(picture: Picture) -> bool:
    """Return whether *picture* is large enough for a gain map, and in a format that can have it."""
    return picture.format == "jpeg" and max(picture.width, picture.height) >= MIN_HDR_SIDE


def from_highlights(highlights: Highlights) -> GainMap | None:
    """Return the gain map that undoes the tone mapping, or None if its gains are negligible."""
    levels, max_stops = highlights
    _, max_level = cast("tuple[int, int]", levels.getextrema())
    headroom = round(max_stops * max_level / 255, 2)
    if headroom < MIN_HEADROOM:
        return None
    gain = Gain(min_stops=0, max_stops=max_stops, gamma=1, offset_sdr=0, offset_hdr=0)
    return GainMap(levels, GainMapMetadata.checked((0, headroom), [gain]))


def read_gain_map(data: bytes, side: float, edit: PhotoEdit | None = None) -> GainMap | None:
    """Return the gain map of the photo *data* after the *edit*, or None if it has none.

    The map's longest side is at least *side*, if the file allows that. Raises UnreadableImageError
    for a map that is damaged, unknown, or belongs to another photo, and TooManyPixelsError.
    """
    with only_our_errors():
        if (found := _read(data, side, edit)) is None:
            return None
        image, metadata = found
        photo = reopened(data)
        if isinstance(metadata, bytes):  # the XMP of an Apple map
            image, metadata = to_standard(image, metadata, photo)
    photo_size = displayed_size(photo, orientation(photo))
    # Compare the aspect ratios by cross-multiplying, and allow one map pixel for rounding.
    photo_width, photo_height = photo_size
    map_shape = image.width * photo_height
    photo_shape = image.height * photo_width
    tolerance = SHAPE_TOLERANCE * max(map_shape, photo_shape) + max(photo_size)
    if abs(map_shape - photo_shape) > tolerance:
        raise UnreadableImageError("The gain map does not fit the photo.")
    image = apply_edit(image, edit, photo_size, LEAST_GAIN)
    # Keep one channel if all channels are equal: Samsung stores a grey map as RGB.
    if len(metadata.gains) == 1 and len({channel.tobytes() for channel in image.split()}) == 1:
        image = image.getchannel(0)
    else:
        image = image.convert("RGB")
        # Repeat a single Gain for each channel.
        metadata = metadata._replace(gains=(metadata.gains * CHANNELS)[:CHANNELS])
    image.info = {}
    return GainMap(image, metadata)


def read_any_gain_map(data: bytes, side: float, edit: PhotoEdit | None = None) -> GainMap | None:
    """Return the gain map for detection: like ``read_gain_map``, but also if it does not fit.

    Renditions omit such a map, but a browser stretches it over the original.
    """
    with only_our_errors():
        if (found := _read(data, side, edit)) is None:
            return None
        image, metadata = found
        if isinstance(metadata, bytes):  # the XMP of an Apple map
            try:
                image, metadata = to_standard(image, metadata, reopened(data))
            except ValueError:
                metadata = TYPICAL_METADATA
    return GainMap(apply_edit(image, edit, image.size, LEAST_GAIN), metadata)


def _read(
    data: bytes, side: float, edit: PhotoEdit | None
) -> tuple[Image.Image, GainMapMetadata | bytes] | None:
    if edit and edit.hides_parts:
        side = inf  # the edges of a crop or a cover need the map at full resolution
    return read_heif_map(data) if data.startswith(b"ftyp", 4) else _read_jpeg(data, side)


def _read_jpeg(data: bytes, side: float) -> tuple[Image.Image, GainMapMetadata | bytes] | None:
    """Return the gain map appended to a JPEG, upright, and reduced to no less than *side*."""
    if (found := find(data)) is None:
        return None
    map_file, metadata = found
    source = reopened(map_file)
    factor = min(1.0, side / max(source.size))
    source.draft(None, (round(source.width * factor), round(source.height * factor)))
    source.load()
    return upright(source, orientation(reopened(data))), metadata
