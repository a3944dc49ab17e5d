"""Find out which pictures of a file are played as the frames of an animation."""

from contextlib import suppress
from typing import Final

from PIL.ImageFile import ImageFile

from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.decode.header import only_our_errors

ANIMATED: Final = frozenset({"GIF", "PNG", "WEBP", "AVIF"})
"""Pillow's names of the formats whose further pictures are frames, not pages or previews."""


def is_playable(source: ImageFile) -> bool:
    """Return whether *source* has a second frame, without counting all frames."""
    with suppress(PhotoPipelineError), only_our_errors():
        return source.format in ANIMATED and bool(getattr(source, "is_animated", False))
    return False


def played_frames(source: ImageFile) -> range:
    """Return the indexes of the frames.

    An animated PNG may begin with a still picture, for readers without APNG support.
    """
    count = int(getattr(source, "n_frames", 1)) if source.format in ANIMATED else 1
    begins_with_still = source.info.get("default_image") and count > 1
    return range(1 if begins_with_still else 0, count)
