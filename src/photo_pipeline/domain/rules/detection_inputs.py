"""Decide when detection needs the original beside the rendition that it analyses.

One file can show several pictures, depending on the viewer (``imaging/views.py``). A rendition may
lack some of these views: a WebP has no gain map, and a JPEG has no transparency or frames.
"""

from collections.abc import Container, Sequence
from typing import Final

from photo_pipeline.domain.photo import DETECT, RESIZE, Photo
from photo_pipeline.domain.presets.stored import keeps_hdr
from photo_pipeline.domain.values.stage import ORIGINAL

MIN_HDR_SIDE: Final = 640
"""Smaller renditions (longest side in pixels) get no gain map: it would be a fifth of the file."""


def needs_original(stage: str, photo: Photo) -> bool:
    """Return whether *stage* needs the original in addition to the pictures that it reads.

    Detection needs the original, unless it is a JPEG without a gain map, which has only one view.
    Only the first run is sure that there is no gain map: a later run may reuse stored results for
    which nobody has looked for gain maps.
    """
    if stage != DETECT:
        return False
    facts = photo.resizing
    looked_for_map = keeps_hdr(photo.preset.stages) and any(
        max(each.width, each.height) >= MIN_HDR_SIDE
        for each in photo.renditions
        if each.stage == RESIZE and not each.is_delivery
    )
    # If `resize` finds a gain map but has to drop it, it may record a note instead of HDR.
    has_no_map = looked_for_map and photo.run == 1 and not facts.is_hdr and not facts.has_notes
    return not (photo.format == "jpeg" and has_no_map)


def input_names(stage: str, reads: Sequence[str], loaded: Container[str]) -> tuple[str, ...]:
    """Return the pictures to pass to *stage*: detection also gets the original if it is loaded."""
    return (*reads, ORIGINAL) if stage == DETECT and ORIGINAL in loaded else tuple(reads)
