"""Choose the frame that stands for an animation in a still picture."""

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

from PIL import Image, ImageStat

from photo_pipeline.domain.values.pictures.edit import Area
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.decode.edit import cover
from photo_pipeline.imaging.decode.header import only_our_errors, reopened

MAX_PLAIN_RANGE: Final = 4  # lossy formats do not keep a plain colour exactly
MAX_SEARCHED_PIXELS: Final = 50_000_000  # of all frames together: about a second of decoding
MIN_CONTRAST: Final = 10.0
"""Contrast is the sum of the channels' standard deviations. Less than this is compression noise."""
SAMPLE_SIZE: Final = (64, 64)


def still_frame(data: bytes, covered: Sequence[Area] = ()) -> int:
    """Return the index of the first frame, unless that has only one colour, as in a fade-in.

    Then return the frame with the most contrast, among those before any damage. If all
    frames are plain, the first one stays. The *covered* areas do not count.
    """
    source = reopened(data)
    visible = None
    if covered:
        visible = Image.new("1", source.size, 1)
        cover(visible, covered, colour=(0, 0, 0))
    best = 0
    with suppress(PhotoPipelineError), only_our_errors():  # EOFError after the last frame, too
        if not _is_plain(source, visible):
            return 0
        best_contrast = MIN_CONTRAST
        max_frames = MAX_SEARCHED_PIXELS // (source.width * source.height)
        for index in range(1, max_frames + 1):
            source.seek(index)
            contrast = _contrast(source, visible)
            if contrast > best_contrast:
                best = index
                best_contrast = contrast
    return best


def _is_plain(frame: Image.Image, visible: Image.Image | None) -> bool:
    ranges = ImageStat.Stat(_decoded(frame), visible).extrema
    return all(high - low <= MAX_PLAIN_RANGE for low, high in ranges)


def _contrast(frame: Image.Image, visible: Image.Image | None) -> float:
    sample = _decoded(frame).resize(SAMPLE_SIZE, Image.Resampling.NEAREST)
    mask = visible and visible.resize(SAMPLE_SIZE, Image.Resampling.NEAREST)
    return sum(ImageStat.Stat(sample, mask).stddev)


def _decoded(frame: Image.Image) -> Image.Image:
    frame.load()
    return frame.convert("RGBA")
