"""Draw watermarks onto renditions; in a JPEG, only onto the rows that change."""

from dataclasses import dataclass, replace
from typing import Final

from photo_pipeline.domain.presets.encoding import AUTO, Encoding
from photo_pipeline.domain.values.pictures.formats import FORMATS
from photo_pipeline.domain.values.stage import Picture
from photo_pipeline.imaging.checks.fidelity import Reference
from photo_pipeline.imaging.decode.animation import Frames, frame_count, open_frames
from photo_pipeline.imaging.decode.colour import Gamut, to_gamut
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import SRGB_PROFILE
from photo_pipeline.imaging.decode.opening import displayed_size, open_stored
from photo_pipeline.imaging.encode import Fields, encode, encode_animation, flat
from photo_pipeline.imaging.resize.ground import ground
from photo_pipeline.imaging.scale import fit, shrink
from photo_pipeline.imaging.watermark.arrangement import arrange, make_mark
from photo_pipeline.imaging.watermark.jpeg_splice import McuRows, open_rows, with_rows
from photo_pipeline.imaging.watermark.mark import Mark, Shape, stamp
from photo_pipeline.imaging.watermark.placement import Point
from photo_pipeline.imaging.watermark.style import WatermarkStyle

MIN_SPLICED_SIDE_PX: Final = 640
"""Minimum longest side for watermarking only some rows. Smaller JPEGs are quick to re-encode."""


@dataclass(frozen=True, slots=True)
class MarkedRows:
    """A JPEG in which only the rows under the watermark are decoded."""

    size: Point
    rows: McuRows
    mark: Mark

    def reference(self) -> Reference:
        return Reference(self.rows.whole())

    def encoded(self, name: str, encoding: Encoding, fields: Fields) -> Picture | None:
        """Encode these rows only; return None if all of the file must be encoded."""
        return with_rows(name, self.rows, encoding, fields)


@dataclass(frozen=True, slots=True)
class MarkedFrames:
    """A picture, or all frames of an animation, with the same watermark or none."""

    size: Point
    frames: Frames
    mark: Mark | None
    gamut: Gamut = Gamut.SRGB

    def reference(self) -> Reference:
        """Return what the watermarked picture should look like: its first frame."""
        return Reference(self.frames.images[0])

    def encoded(self, name: str, encoding: Encoding, fields: Fields) -> Picture:
        """Encode the picture; only WebP keeps an animation."""
        if len(self.frames.images) > 1 and encoding.format == "webp":
            return encode_animation(name, self.frames, encoding, fields, self.gamut)
        return encode(name, self.frames.images[0], encoding, fields, self.gamut)


def mark_rows(data: bytes, style: WatermarkStyle, gamut: Gamut = Gamut.SRGB) -> MarkedRows | None:
    """Draw the watermark onto the rows below it, or return None if that is not possible."""
    size = displayed_size(data)
    if style.tile or max(size) < MIN_SPLICED_SIDE_PX or style.encoding.format not in {AUTO, "jpeg"}:
        return None
    shape, corners = arrange(size, style)
    x, y = corners[0]  # the only copy, because the watermark is not tiled
    _, height = shape.size
    rows = open_rows(data, y, y + height, gamut)
    if rows is None:
        return None
    mark = make_mark(rows.image, style, _converted(shape, gamut), ((x, y - rows.top),))
    stamp(rows.image, mark)
    return MarkedRows(size, rows, replace(mark, places=((x, y),)))


def mark_all(data: bytes, style: WatermarkStyle, gamut: Gamut = Gamut.SRGB) -> MarkedFrames:
    """Draw the watermark onto the whole rendition, and identically onto every frame."""
    frames = unmarked(data, style, gamut).frames
    first = frames.images[0]
    shape, corners = arrange(first.size, style)
    mark = make_mark(first, style, _converted(shape, gamut), corners)
    for image in frames.images:
        stamp(image, mark)
    return MarkedFrames(first.size, frames, mark, gamut)


def unmarked(data: bytes, style: WatermarkStyle, gamut: Gamut = Gamut.SRGB) -> MarkedFrames:
    """Decode a rendition for a copy without a watermark, within the limits of its format."""
    if frame_count(data) > 1:
        frames = open_frames(data, displayed_size(data), gamut=gamut)
    else:
        still = open_stored(data, wide_gamut=gamut is Gamut.P3).image
        frames = Frames(images=(still,), durations_ms=(0,), loop=0)
    if style.encoding.format == "jpeg":  # fill in transparency before the contrast is measured
        colour = ground(frames.images[0], gamut.from_srgb(style.encoding.background))
        frames = replace(frames, images=tuple(flat(image, colour) for image in frames.images))
    if style.encoding.format != AUTO:
        largest = FORMATS[style.encoding.format].max_side
        images = tuple(shrink(image, fit(image.size, largest)) for image in frames.images)
        frames = replace(frames, images=images)
    return MarkedFrames(frames.images[0].size, frames, None, gamut)


def _converted(shape: Shape, gamut: Gamut) -> Shape:
    """Convert a coloured logo from sRGB to *gamut*. Other watermarks are black and white."""
    if shape.colours is None or gamut is Gamut.SRGB:
        return shape
    return replace(shape, colours=to_gamut(shape.colours, SRGB_PROFILE, gamut))
