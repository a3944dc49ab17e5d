"""Give a public crop of a watermarked rendition a whole watermark.

A public crop must show only pixels that are public anyway. If it were cut from a restricted, clean
rendition, visitors could combine several crops into a picture without a watermark. So the crop is
cut from the watermarked rendition, and moved until the watermark is wholly inside or outside it.
If the crop then lacks a whole watermark, the worker draws a new watermark on it.
"""

from collections.abc import Awaitable, Callable, Sequence
from typing import Any, Final

from photo_pipeline.domain.photo import RESIZE, Photo
from photo_pipeline.domain.presets.encoding import MAX_QUALITY, Encoding
from photo_pipeline.domain.presets.resize import WATERMARK_SHARE
from photo_pipeline.domain.rules.sizes.on_demand import SizedPicture
from photo_pipeline.domain.values.pictures.personal_watermark import WATERMARK
from photo_pipeline.domain.values.stage import ORIGINAL, Box, Output
from photo_pipeline.imaging.watermark.style import WatermarkStyle
from photo_pipeline.pipeline.stages import watermark
from photo_pipeline.pipeline.worker.sandbox.executor import Step
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners

MAX_DENSE_STEP: Final = 0.4
"""If a tiled watermark repeats within this share of the width, every crop shows a whole tile."""

Run = Callable[[Step, dict[str, bytes]], Awaitable[Output]]


async def watermarked_crop(
    picture: SizedPicture, run: Run, blobs: Blobs, owners: MongoOwners | None
) -> bytes | None:
    """Return *picture* at a high quality, for the final encoding; None if a plain crop will do."""
    photo = picture.photo
    # Watermarks are recorded by the name of the clean rendition: 640 for 640-watermarked-blurred.
    name, _, _ = picture.source.name.rpartition("-watermarked")
    box = photo.watermarking.box(name)
    if box is None or not picture.is_public_crop:
        return None
    preset = watermark.STAGE.typed(photo.preset.stages.get(WATERMARK, {}))
    style_by_rendition = watermark.looks(preset)
    style = style_by_rendition.get(name, preset)
    if _shows_whole_tiles(picture, style):
        return None

    source = picture.unwatermarked or picture.source
    parameters = _crop_parameters(picture, source.format)
    parameters["watermark_box"] = None if picture.unwatermarked else _common_box(photo, box)
    source_data = await blobs.read(source.key)
    resize_output = await run(Step(RESIZE, parameters), {ORIGINAL: source_data})
    (crop,) = resize_output.pictures
    shown_share = resize_output.facts.get(WATERMARK_SHARE, 0)  # 1 is the whole watermark
    if shown_share == 1:
        return crop.data

    style_fields = vars(style)
    content_fields = await _drawn_content(photo, name, style, owners)
    overrides = style_fields | content_fields
    overrides["renditions"] = (crop.name,)
    overrides["encoding"] = Encoding()
    overrides["source_qualities"] = {}
    # With this setting, the stage draws the watermark even if the crop is too small to read it.
    overrides["unmarked"] = "withheld"
    if shown_share:  # a part of the first watermark remains, so draw the new one elsewhere
        overrides["position"] = "top-right" if "bottom" in style.position else "bottom-right"
    crop_preset = preset.model_copy(update=overrides)
    step = Step(WATERMARK, crop_preset.model_dump(mode="json"))
    watermark_output = await run(step, {crop.name: crop.data})
    return watermark_output.pictures[0].data


def _common_box(photo: Photo, box: Sequence[float]) -> Box:
    """Return *box*, widened to the same watermark on other renditions, where it may be larger.

    Crops of all widths then move by the same distance.
    """
    facts = photo.watermarking
    boxes = [box]
    for name in facts.drawn_texts:
        other = facts.box(name)
        if other and _overlap(box, other):
            boxes.append(other)
    left = min(x for x, _, _, _ in boxes)
    top = min(y for _, y, _, _ in boxes)
    right = max(x + width for x, _, width, _ in boxes)
    bottom = max(y + height for _, y, _, height in boxes)
    return left, top, right - left, bottom - top


def _overlap(box: Sequence[float], other: Sequence[float]) -> bool:
    x, y, width, height = box
    other_x, other_y, other_width, other_height = other
    shares_columns = x < other_x + other_width and other_x < x + width
    shares_rows = y < other_y + other_height and other_y < y + height
    return shares_columns and shares_rows


def _shows_whole_tiles(picture: SizedPicture, style: WatermarkStyle) -> bool:
    """Return whether the watermark is tiled so densely that any crop shows a whole tile."""
    if not style.tile:
        return False
    tile_step = style.scale * (1 + style.tile.gap)
    crop_share = picture.size.max_width(picture.source) / picture.source.width
    # A crop of less than half the width, as from a panorama, needs proportionally denser tiles.
    max_step = MAX_DENSE_STEP * min(1, 2 * crop_share)
    return tile_step <= max_step


def _crop_parameters(picture: SizedPicture, source_format: str) -> dict[str, Any]:
    """Return the parameters of ``resize`` that make *picture* with hardly any loss."""
    format_ = "jpeg" if source_format == "jpeg" else "png"  # only a JPEG keeps a gain map
    encoding = {"format": format_, "quality": MAX_QUALITY, "chroma": "4:4:4"}
    parameters = dict(picture.parameters)
    parameters["renditions"] = [each | encoding for each in parameters["renditions"]]
    return parameters


async def _drawn_content(
    photo: Photo, name: str, style: WatermarkStyle, owners: MongoOwners | None
) -> dict[str, Any]:
    """Return the parameters that repeat the watermark on the copy of the rendition *name*.

    Use the text or logo that was drawn then. The owner may have changed their name or logo since,
    and moderation has not seen the new one.
    """
    date = photo.taken_at or photo.created_at.isoformat()
    placeholders = {"year": date[:4]}
    fields: dict[str, Any] = {"placeholder_values": placeholders}
    text = photo.watermarking.drawn_texts[name]
    digest = photo.watermarking.owner_logo
    if text is None:  # the watermark is a logo
        if digest and owners and photo.owner is not None:
            fields["owner_logo_data"] = await owners.drawn_logo(photo.owner, digest)
    elif text != style.text:
        # Pass the text as the value of a placeholder. The stage then wraps its lines, but does not
        # expand any braces in it.
        fields["text"] = "{creator}"
        placeholders["creator"] = text
    return fields
