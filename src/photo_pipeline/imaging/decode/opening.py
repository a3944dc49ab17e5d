"""Decode a file into an upright picture in sRGB or Display P3."""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Final

from PIL import Image, ImageChops
from PIL.ImageFile import ImageFile
from PIL.JpegImagePlugin import JpegImageFile
from PIL.TiffImagePlugin import TiffImageFile

from photo_pipeline.domain.values.pictures.edit import Area, PhotoEdit, Size
from photo_pipeline.domain.values.stage import Note
from photo_pipeline.errors import PhotoPipelineError, UnreadableImageError
from photo_pipeline.imaging.containers.jpeg_segments import EOI, SIGNATURE
from photo_pipeline.imaging.decode import orientation, pixel_shape
from photo_pipeline.imaging.decode.colour import Gamut, fitting_gamut, is_usable, to_gamut
from photo_pipeline.imaging.decode.colour_spaces.conversion import (
    MAP_REDUCTION,
    ColourConversion,
    ConvertedPicture,
    Highlights,
    find_conversion,
)
from photo_pipeline.imaging.decode.edit import ORIENTATIONS, cover, cut, size_of, turned
from photo_pipeline.imaging.decode.header import only_our_errors, reopened
from photo_pipeline.imaging.decode.jpeg.reduced import load_reduced, spread
from photo_pipeline.imaging.decode.jpeg.truncation import (
    FASTEST_SCALE,
    hold_back_end,
    is_arithmetic,
    is_broken_off,
    is_nearly_whole,
    is_whole,
    may_be_filled,
)
from photo_pipeline.imaging.decode.legacy import is_lenient_with_jpeg
from photo_pipeline.imaging.decode.playback import is_playable
from photo_pipeline.imaging.decode.readers.tiff import is_negative
from photo_pipeline.imaging.decode.samples import (
    colour_mode,
    deep_samples,
    eight_bit_samples,
    is_deep,
)
from photo_pipeline.imaging.decode.sniff import HEAD_BYTES, sniff
from photo_pipeline.imaging.decode.still_frame import still_frame
from photo_pipeline.imaging.modes import as_mode, plain
from photo_pipeline.imaging.scale import BILINEAR, Region, fit, shrink

_TRUNCATED: Final = "The image cannot be read: the file is truncated"


@dataclass(frozen=True, slots=True)
class Opened:
    """A picture, and notes on defects of its file.

    ``highlights`` are those of a PQ or HLG picture, at the size of its gain map.
    """

    image: Image.Image
    notes: tuple[Note, ...]
    highlights: Highlights | None = None
    gamut: Gamut = Gamut.SRGB


def open_noted(
    data: bytes,
    box: int | None = None,
    tolerance: float = 0.0,
    *,
    edit: PhotoEdit | None = None,
    first_frame: bool = False,
    wide_gamut: bool = False,
) -> Opened:
    """Decode an upload like ``open_stored``, and add notes on accepted defects.

    Refuses a truncated file, even if its decoder fills in the missing pixels. A JPEG that lacks
    at most its last few blocks is accepted. *box* applies after the *edit*.
    """
    _refuse_broken_off_jpeg(data)
    decode = partial(
        _open,
        box=box,
        tolerance=tolerance,
        edit=edit,
        first_frame=first_frame,
        wide_gamut=wide_gamut,
    )
    return _open_or_complete(data, decode, strict=True)


def open_upright(
    data: bytes, box: int | None = None, tolerance: float = 0.0, *, first_frame: bool = False
) -> Image.Image:
    """Decode a picture for display: upright, in sRGB, without metadata.

    With *box*, its longest side is reduced to that many pixels; smaller pictures keep their size.
    With *tolerance*, it may be smaller by that share, if a JPEG can then be decoded at half the
    cost. The mode is RGBA if a pixel is transparent, else RGB.

    An animation yields its first frame. If that has only one colour, it yields a later frame,
    unless *first_frame* is set.

    Raises UnreadableImageError for damaged files and unknown formats, TooManyPixelsError above the
    limit set by ``limit_pixels`` (else Pillow's default), and MemoryError.
    """
    return open_stored(data, box, tolerance, first_frame=first_frame).image


def open_stored(
    data: bytes,
    box: int | None = None,
    tolerance: float = 0.0,
    *,
    first_frame: bool = False,
    wide_gamut: bool = False,
) -> Opened:
    """Decode a rendition or an accepted upload like ``open_upright``.

    With *wide_gamut*, a picture whose profile has colours that sRGB lacks is in Display P3.
    """
    decode = partial(
        _open, box=box, tolerance=tolerance, first_frame=first_frame, wide_gamut=wide_gamut
    )
    return _open_or_complete(data, decode, strict=False)


def _open_or_complete(data: bytes, decode: Callable[..., Opened], *, strict: bool) -> Opened:
    """Call *decode*, and again with an end marker for a JPEG that lacks only its last bytes."""
    try:
        return decode(data, strict=strict)
    except UnreadableImageError:
        if not _is_nearly_whole_jpeg(data):
            raise
        opened = decode(data.rstrip(b"\xff") + EOI, strict=False)
        note = Note("truncated_accepted", "The last bytes of the file are missing.")
        return replace(opened, notes=(note, *opened.notes))


def _open(
    data: bytes,
    box: int | None,
    tolerance: float,
    edit: PhotoEdit | None = None,
    *,
    strict: bool,
    wide_gamut: bool,
    first_frame: bool,
) -> Opened:
    source = reopened(data)
    covered = _covered_areas(source, edit)
    if not first_frame and is_playable(source):
        with only_our_errors():
            source.seek(still_frame(data, covered))

    # Read orientation and colour space from the header, and plan the crop.
    turn = orientation.orientation(source)
    gamut = _gamut(source, colour_mode(source), wide_gamut=wide_gamut)
    conversion = find_conversion(source, gamut)
    upright_crop = None
    if edit and edit.crop:
        upright_crop = edit.kept_area(pixel_shape.displayed_size(source, turn))
    if isinstance(source, TiffImageFile):
        turn = orientation.UPRIGHT  # Pillow rotates a TIFF while decoding
    stored_crop = upright_crop and ORIENTATIONS[turn].unturned_area(upright_crop)
    full_size = source.size

    # Decode, cover and crop the pixels.
    with only_our_errors():
        # A reduced picture would be too small for a crop, and mix its edges with what lies outside.
        decoding_box = None if stored_crop else box
        if conversion:
            size = _wanted_size(source, decoding_box)
            region = None
            image, highlights = _converted(source, data, conversion, strict=strict)
            image = plain(image)  # may copy, so only after the deep samples are freed
        else:
            source, size, region = _decoded(source, data, decoding_box, tolerance, strict=strict)
            image = plain(source)
            highlights = None
            gamut = _gamut(source, image.mode, wide_gamut=wide_gamut)  # a DNG has its profile now
            if is_negative(source):
                image = ImageChops.invert(image)
        image = _covered(image, covered, reduced_from=full_size if region else None)
        if stored_crop:
            image = plain(cut(image, stored_crop))  # drops the alpha if the crop is opaque
            size = size_of(stored_crop, size)
            if box is not None:
                size = fit(size, box)

    # Shrink first, so that colour conversion and rotation have fewer pixels to process.
    image = shrink(image, size, region)
    info = source.info
    del source  # frees the decoded pixels before the next steps make copies
    notes: tuple[Note, ...] = ()
    if not conversion:
        notes = _profile_notes(info, image.mode)
        image = to_gamut(image, info.get("icc_profile"), gamut)
    image = turned(orientation.upright(image, turn), edit)
    image = as_mode(image, "RGBA" if image.mode.endswith("A") else "RGB")
    image.info = {}
    if highlights is None or image.mode == "RGBA":  # a background must not get the photo's gains
        return Opened(image, notes, gamut=gamut)
    levels = _map_levels(highlights.levels, covered, stored_crop, size)
    levels = turned(orientation.upright(levels, turn), edit)
    return Opened(image, notes, highlights._replace(levels=levels), gamut)


def _gamut(source: ImageFile, mode: str, *, wide_gamut: bool) -> Gamut:
    return fitting_gamut(source.info.get("icc_profile"), mode) if wide_gamut else Gamut.SRGB


def _profile_notes(info: Mapping[Any, Any], mode: str) -> tuple[Note, ...]:
    profile = info.get("icc_profile")  # Pillow stores None for an incomplete profile
    if "icc_profile" not in info or is_usable(profile or b"", mode):
        return ()
    return (Note("profile_ignored", "The colour profile is damaged or does not match."),)


def _converted(
    source: ImageFile, data: bytes, conversion: ColourConversion, *, strict: bool
) -> ConvertedPicture:
    """Decode *source* at its full size and depth, and convert its colours."""
    if is_deep(source):
        return conversion.apply(deep_samples(source, data))
    source, _, _ = _decoded(source, data, box=None, tolerance=0, strict=strict)
    return conversion.apply(eight_bit_samples(plain(source)))


def _map_levels(
    levels: Image.Image, covered: list[Area], crop: Area | None, size: Size
) -> Image.Image:
    """Cover and crop the *levels* of highlights, and shrink them for a picture of *size*."""
    cover(levels, covered, colour=(0, 0, 0))  # no gain, so that a cover does not glow
    if crop:
        levels = cut(levels, crop)
    longest_side = max(1, max(size) // MAP_REDUCTION)
    return shrink(levels, fit(size, longest_side), by=BILINEAR)


def _covered_areas(source: ImageFile, edit: PhotoEdit | None) -> list[Area]:
    """Return where the covered regions of *edit* will be in *source* once it is decoded."""
    if edit is None:
        return []
    if isinstance(source, TiffImageFile):
        return edit.covered_areas  # Pillow rotates a TIFF while decoding
    turn = ORIENTATIONS[orientation.orientation(source)]
    return [turn.unturned_area(area) for area in edit.covered_areas]


def _covered(image: Image.Image, areas: list[Area], reduced_from: Size | None) -> Image.Image:
    """Cover the *areas* of *image*, which may have been decoded at a smaller size."""
    if not areas:
        return image
    if reduced_from:
        areas = [spread(area, reduced_from, image.size) for area in areas]
    cover(image, areas)
    return plain(image)  # drops the alpha if all transparent pixels are covered


def _refuse_broken_off_jpeg(data: bytes) -> None:
    if not data.startswith(SIGNATURE) or is_lenient_with_jpeg():
        return
    with only_our_errors():
        if is_broken_off(data):
            raise UnreadableImageError(_TRUNCATED)


def _is_nearly_whole_jpeg(data: bytes) -> bool:
    with suppress(PhotoPipelineError), only_our_errors():
        return sniff(data[:HEAD_BYTES]) == "jpeg" and is_nearly_whole(data)
    return False


def displayed_size(data: bytes) -> tuple[int, int]:
    """Read the displayed size from a picture's header; raise the errors of ``open_upright``."""
    source = reopened(data)
    return pixel_shape.displayed_size(source, orientation.orientation(source))


def _decoded(
    source: ImageFile, data: bytes, box: int | None, tolerance: float, *, strict: bool
) -> tuple[ImageFile, tuple[int, int], Region | None]:
    """Call ``_decode``, and with *strict* refuse a JPEG that lacks pixels.

    Returns the decoded image, and the size and region from ``_decode``. The image is *source*, or
    a new one from the file *data* if the check for truncation needed a second attempt.
    """
    if isinstance(source, JpegImageFile) and is_arithmetic(data):
        source.decodermaxblock = len(data)  # the arithmetic decoder needs all bytes at once
        strict = False  # truncation cannot be detected with arithmetic coding
    # ``hold_back_end`` removes the end marker, so that decoding fails if a pixel is missing.
    if strict and isinstance(source, JpegImageFile) and hold_back_end(source):
        with suppress(OSError):
            size, region = _decode(source, box, tolerance)
            return source, size, region
        if not is_whole(data):
            raise UnreadableImageError(_TRUNCATED)
        source = reopened(data)  # its decoder needs the end marker
    stored_width = source.width
    size, region = _decode(source, box, tolerance)
    if strict and isinstance(source, JpegImageFile):
        scale = max(1, round(stored_width / source.width))
        # libjpeg fills missing pixels with flat blocks. So check a picture whose corner is flat.
        if may_be_filled(source, scale) and not is_whole(data, scale=FASTEST_SCALE):
            raise UnreadableImageError(_TRUNCATED)
    return source, size, region


def _wanted_size(source: ImageFile, box: int | None) -> Size:
    full_size = pixel_shape.square_size(source)
    return full_size if box is None else fit(full_size, box)


def _decode(
    source: ImageFile, box: int | None, tolerance: float
) -> tuple[tuple[int, int], Region | None]:
    """Decode *source* in place; return the size to resample to, and the region to take it from."""
    size = _wanted_size(source, box)
    has_square_pixels = pixel_shape.square_size(source) == source.size
    if box is not None and isinstance(source, JpegImageFile) and has_square_pixels:
        return load_reduced(source, size, tolerance)
    is_reduced = source.format == "DNG" and source.draft(None, size)
    source.load()
    return size, (0, 0, *source.size) if is_reduced else None
