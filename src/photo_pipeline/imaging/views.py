"""Render the other pictures that a file can show: its views.

What a viewer sees depends on the screen (gain map), on the background (transparency) and on the
time (animation). Each of these can reveal a picture that ``open_upright`` does not return.
An edited photo has one more view: its original, as it was uploaded. For a DNG, some programs show a
preview, and others the sensor data.
"""

from bisect import bisect
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import accumulate
from typing import TYPE_CHECKING, Final, cast

from PIL import Image
from PIL.TiffImagePlugin import TiffImageFile

from photo_pipeline.domain.values.facts.detect import PAGES
from photo_pipeline.domain.values.pictures.edit import UNEDITED_VIEW, PhotoEdit
from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.imaging.containers.tiff import MAX_PREVIEWS, is_reduced
from photo_pipeline.imaging.decode.animation import holdable, is_animated, open_frames
from photo_pipeline.imaging.decode.colour import Gamut, to_srgb
from photo_pipeline.imaging.decode.colour_spaces.icc_profiles import hdr_transfer
from photo_pipeline.imaging.decode.header import only_our_errors, reopened
from photo_pipeline.imaging.decode.opening import open_noted
from photo_pipeline.imaging.gain_map.container import split
from photo_pipeline.imaging.gain_map.display import MAP_ALONE, hdr_views
from photo_pipeline.imaging.gain_map.picture import GainMap, from_highlights, read_any_gain_map
from photo_pipeline.imaging.modes import as_mode, on_background, on_grey
from photo_pipeline.imaging.scale import fit, shrink

if TYPE_CHECKING:
    from photo_pipeline.imaging.decode.readers.dng import Dng

SIDE: Final = 512
"""Longest side of a view in pixels. The detector ``unsafe`` needs 256, the perceptual hash 32."""
FRAME_SIDE: Final = 200
"""Longest side of a frame in pixels: at this size, the longest animation fits into memory."""
MOMENTS: Final = (1 / 8, 3 / 8, 5 / 8, 7 / 8)
"""Fractions of an animation's duration at which to take a frame. The last frame is taken too,
because it stays on screen when the animation ends."""

BACKGROUNDS: Final = ("black", "white")
LOGO_VIEW: Final = "logo"
LOGO_SIDE: Final = 1280  # as large as the main picture, because a logo may have a small QR code

View = tuple[str, Image.Image]


@dataclass(slots=True)
class Views:
    """RGB pictures by name, and the parts of the file that could not be rendered.

    ``gamuts`` has the gamut of each picture that may not be in sRGB.
    """

    pictures: dict[str, Image.Image] = field(default_factory=dict)
    missing: list[str] = field(default_factory=list)
    gamuts: dict[str, Gamut] = field(default_factory=dict)

    def luma(self, name: str) -> Image.Image:
        """Return a picture for hashes: the luma of its sRGB values, which no preset changes."""
        gamut = self.gamuts.get(name, Gamut.SRGB)
        return to_srgb(self.pictures[name], gamut.profile).convert("L")


def other_views(
    original: bytes,
    rendition: bytes,
    image: Image.Image,
    edit: PhotoEdit | None = None,
    gamut: Gamut = Gamut.SRGB,
) -> Views:
    """Return the views of *original* other than *image*, the decoded *rendition* of it.

    The views that a rendition can show have the *edit* and the *gamut* of *image*. If the file has
    only one view, only its header is read. Raises MemoryError.
    """
    views = Views()
    _render(views, "gain_map", _hdr(original, rendition, image, edit))
    _render(views, "transparency", _transparency(original, rendition, image, edit, gamut))
    _render(views, "frames", _frames(original, image, edit, gamut))
    views.gamuts = {name: gamut for name in views.pictures if name != MAP_ALONE}
    _render(views, UNEDITED_VIEW, _unedited(original, edit))
    for part, part_views in _dng_pictures(original):
        _render(views, part, part_views)
    if _has_more_pages(original):
        views.missing.append(PAGES)
    return views


def _render(views: Views, part: str, part_views: Iterator[View]) -> None:
    """Add *part_views* to *views*. The generator renders only now, so each part fails alone."""
    try:
        views.pictures.update(part_views)
    except PhotoPipelineError:
        views.missing.append(part)


def logo_views(picture: bytes) -> Views:
    """Return the views of an owner's logo, or of a rendition that shows it."""
    try:
        logo = open_noted(picture, LOGO_SIDE).image
    except PhotoPipelineError:
        return Views(missing=[LOGO_VIEW])
    backgrounds = BACKGROUNDS if logo.mode == "RGBA" else ()
    others = {f"{LOGO_VIEW}_on_{colour}": on_background(logo, colour) for colour in backgrounds}
    return Views({LOGO_VIEW: on_grey(logo), **others})


def _hdr(
    original: bytes, rendition: bytes, image: Image.Image, edit: PhotoEdit | None
) -> Iterator[View]:
    # Prefer the rendition's small gain map, which decodes faster than the original's in a HEIC.
    rendition_has_map = rendition != original and split(rendition).gain_map
    gain_map = _gain_map(rendition, None) if rendition_has_map else _gain_map(original, edit)
    if gain_map:
        yield from hdr_views(on_grey(shrink(image, fit(image.size, SIDE))), gain_map)


def _gain_map(data: bytes, edit: PhotoEdit | None) -> GainMap | None:
    has_hdr_profile = hdr_transfer(reopened(data).info.get("icc_profile") or b"")
    if has_hdr_profile:
        opened = open_noted(data, 2 * SIDE, edit=edit)
        if opened.highlights is not None:
            return from_highlights(opened.highlights)
    return read_any_gain_map(data, SIDE, edit)


def _transparency(
    original: bytes, rendition: bytes, image: Image.Image, edit: PhotoEdit | None, gamut: Gamut
) -> Iterator[View]:
    # A JPEG rendition is RGB even if the original is transparent.
    is_opaque = image.mode == "RGB" and reopened(rendition).format != "JPEG"
    if is_opaque or not reopened(original).has_transparency_data:
        return
    # Decode at full size, because resampling would lose the colours of transparent pixels.
    full_size = open_noted(original, edit=edit, wide_gamut=gamut is Gamut.P3).image
    if full_size.mode == "RGBA":
        size = fit(full_size.size, SIDE)
        small = shrink(full_size, size)
        yield from ((f"on_{colour}", on_background(small, colour)) for colour in BACKGROUNDS)
        yield "without_alpha", shrink(as_mode(full_size, "RGB"), size)


def _frames(
    original: bytes, image: Image.Image, edit: PhotoEdit | None, gamut: Gamut
) -> Iterator[View]:
    size = fit(image.size, FRAME_SIDE)
    if not is_animated(original):
        return
    fits_in_memory = holdable(original, size)
    if not fits_in_memory:
        return  # it exceeds a limit at every size, so all its renditions are stills
    frames = open_frames(original, size, edit=edit, gamut=gamut)
    end_times_ms = list(accumulate(frames.durations_ms))
    duration_ms = end_times_ms[-1]
    last_index = len(end_times_ms) - 1
    indexes = {bisect(end_times_ms, moment * duration_ms) for moment in MOMENTS}
    indexes.add(last_index)
    for index in sorted(indexes):
        yield f"frame_{index + 1}", on_grey(frames.images[index])


def _unedited(original: bytes, edit: PhotoEdit | None) -> Iterator[View]:
    """Yield the upload, so that no edit can hide content from moderation and the blocklist."""
    if edit is not None:
        yield UNEDITED_VIEW, on_grey(open_noted(original, SIDE).image)


def _dng_pictures(original: bytes) -> list[tuple[str, Iterator[View]]]:
    """Return a generator for each other picture of a DNG (unedited), so that each fails alone."""
    source = cast("Dng", reopened(original))
    if source.format != "DNG":
        return []
    pages = source.other_pictures()

    def rendered(name: str) -> Iterator[View]:
        with only_our_errors():
            yield name, source.view(pages[name], SIDE)

    return [(name, rendered(name)) for name in pages]


def _has_more_pages(original: bytes) -> bool:
    """Return whether the file has further pictures that are not previews or depth maps."""
    source = reopened(original)
    if source.info.get("has_more"):  # DNG and JPEG XL
        return True
    if not isinstance(source, TiffImageFile):
        return source.format == "HEIF" and getattr(source, "n_frames", 1) > 1
    try:
        with only_our_errors():
            for _ in range(MAX_PREVIEWS):
                is_last_page = not source.tag_v2.next
                if is_last_page:
                    return False
                source.seek(source.tell() + 1)
                is_preview = is_reduced(source.tag_v2)
                if not is_preview:
                    return True
    except PhotoPipelineError:
        return True  # another program may be able to read the broken page
    return True  # too many previews to check what follows them
