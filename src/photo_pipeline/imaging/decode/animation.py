"""Decode all frames of an animation."""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import Final

from PIL import Image
from PIL.ImageFile import ImageFile

from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.imaging.decode import orientation
from photo_pipeline.imaging.decode.colour import Gamut, to_gamut
from photo_pipeline.imaging.decode.colour_spaces.conversion import find_conversion
from photo_pipeline.imaging.decode.edit import apply_edit
from photo_pipeline.imaging.decode.header import only_our_errors, reopened
from photo_pipeline.imaging.decode.playback import played_frames
from photo_pipeline.imaging.decode.readers.gif import MAX_FRAMES
from photo_pipeline.imaging.decode.samples import eight_bit_samples
from photo_pipeline.imaging.modes import as_mode, plain
from photo_pipeline.imaging.scale import Region, shrink

MAX_DECODED_PIXELS: Final = 400_000_000
"""Limit on all frames together, at their stored size: about ten seconds of decoding."""
MAX_HELD_PIXELS: Final = 50_000_000
"""Limit on all frames together, at the rendition's size: 200 MB, and as much again to encode."""
MIN_DURATION_MS: Final = 11
"""Browsers show a frame for 100 ms if its stated duration is 10 ms or less."""
USUAL_DURATION_MS: Final = 100

DEFAULT_PLAYS: Final = {"AVIF": 0}
"""The play count of a file that states none: an AVIF loops forever, others play once."""
MAX_PLAYS: Final = 0xFFFF  # the largest play count that a WebP can store
GIF_REPEATS: Final = re.compile(
    rb"!\xff\x0b(?:NETSCAPE2\.0|ANIMEXTS1\.0)\x03\x01(?P<repeats>..)", re.DOTALL
)
"""The GIF extension with the number of repeats. Pillow finds it only under the name NETSCAPE2.0,
and only before the first frame."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Frames:
    """An animation: pictures (RGB or RGBA) of one size, and how long to show each.

    ``loop`` is the play count; 0 means forever.
    """

    images: tuple[Image.Image, ...]
    durations_ms: tuple[int, ...]
    loop: int


def frame_count(data: bytes) -> int:
    """Return the number of frames that are played: 1 for a still picture.

    TIFF pages and HEIC pictures do not count. Raises UnreadableImageError or TooManyPixelsError.
    """
    source = reopened(data)
    with only_our_errors():
        return len(played_frames(source))


def is_animated(data: bytes) -> bool:
    """Return whether the file is an animation that has more than one picture."""
    source = reopened(data)
    with only_our_errors():
        # Unlike the length, `stop` also counts the still picture that may begin an animated PNG.
        return played_frames(source).stop > 1


def holdable(data: bytes, size: tuple[int, int]) -> bool:
    """Return whether all frames can be decoded, and kept in memory at *size*."""
    width, height = size
    source = reopened(data)
    with only_our_errors():
        count = len(played_frames(source))
        return (
            count <= MAX_FRAMES
            and count * source.width * source.height <= MAX_DECODED_PIXELS
            and count * width * height <= MAX_HELD_PIXELS
        )


def open_frames(
    data: bytes,
    size: tuple[int, int],
    crop: Region = (0, 0, 1, 1),
    *,
    edit: PhotoEdit | None = None,
    gamut: Gamut = Gamut.SRGB,
) -> Frames:
    """Decode every frame, upright and in *gamut*, and resample its part *crop* to *size*.

    *crop* is left, top, right and bottom in fractions of the displayed picture, after the *edit*.
    Raises UnreadableImageError, TooManyPixelsError or MemoryError.
    """
    source = reopened(data)
    exif_orientation = orientation.orientation(source)
    with only_our_errors():
        timed_frames = list(_shown(source, exif_orientation, size, crop, edit, gamut))
        play_count = _plays(source, data)
    transparent = any(image.mode == "RGBA" for image, _ in timed_frames)
    return Frames(
        images=tuple(as_mode(image, "RGBA") if transparent else image for image, _ in timed_frames),
        durations_ms=tuple(duration for _, duration in timed_frames),
        loop=play_count,
    )


def _plays(source: ImageFile, data: bytes) -> int:
    """Return how often to play an animation; 0 means forever.

    PNG and WebP count plays. A GIF counts the repeats after the first play.
    """
    if source.format == "GIF":
        found = GIF_REPEATS.search(data)
        if found is None:
            return 1
        repeats = int.from_bytes(found["repeats"], "little")
        plays = repeats + 1 if repeats else 0
    else:
        plays = int(source.info.get("loop", DEFAULT_PLAYS.get(str(source.format), 1)))
    return min(plays, MAX_PLAYS)


def _shown(
    source: ImageFile,
    exif_orientation: int,
    size: tuple[int, int],
    crop: Region,
    edit: PhotoEdit | None,
    gamut: Gamut,
) -> Iterator[tuple[Image.Image, int]]:
    conversion = find_conversion(source, gamut)
    for number in played_frames(source):
        source.seek(number)
        source.load()
        duration = round(source.info.get("duration", 0))
        frame = orientation.upright(plain(source.copy()), exif_orientation)
        frame = apply_edit(frame, edit, frame.size)
        if edit and edit.cover:
            frame = plain(frame)  # drops the alpha if all transparent pixels are covered
        width, height = frame.size
        left, top, right, bottom = crop
        region = (left * width, top * height, right * width, bottom * height)
        image = shrink(frame, size, region)
        if conversion:
            image = conversion.apply(eight_bit_samples(image)).image
        else:
            image = to_gamut(image, source.info.get("icc_profile"), gamut)
        image = as_mode(image, "RGBA" if image.mode.endswith("A") else "RGB")
        image.info = {}
        if duration < MIN_DURATION_MS:
            duration = USUAL_DURATION_MS
        yield image, duration
