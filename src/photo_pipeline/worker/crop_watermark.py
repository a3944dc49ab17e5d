"""Give a public crop of a watermarked rendition a whole watermark.

A crop shows only pixels that are public anyway. If it were cut from a restricted, clean rendition,
visitors could combine several crops into a picture without a watermark. So the crop moves until
the watermark is wholly inside or outside. Unless it is inside, the crop gets one of its own.
"""

from collections.abc import Awaitable, Callable
from typing import Final

from photo_pipeline.domain.photo import RESIZE
from photo_pipeline.domain.pictures.on_demand import SizedPicture
from photo_pipeline.domain.pictures.personal_watermark import WATERMARK
from photo_pipeline.domain.presets.encoding import MAX_QUALITY, Encoding
from photo_pipeline.domain.presets.resize import WATERMARK_SHARE, ResizeParameters
from photo_pipeline.domain.stage import ORIGINAL, Output
from photo_pipeline.stages import resize, watermark
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.worker.execution.attribution import subject_for
from photo_pipeline.worker.sandbox.executor import Step

MAX_DENSE_STEP: Final = 0.4  # if tiles repeat within this share of the width, a crop has whole ones
Run = Callable[[Step, dict[str, bytes]], Awaitable[Output]]


async def watermarked_crop(
    picture: SizedPicture, run: Run, blobs: Blobs, owners: MongoOwners | None
) -> bytes | None:
    """Return *picture* at a high quality, for the final encoding; None if a plain crop will do."""
    photo, name = picture.photo, picture.source.name.rpartition("-watermarked")[0]
    box = photo.watermarking.box(name)
    if box is None or not picture.is_public_crop:
        return None
    preset = watermark.STAGE.typed(photo.preset.stages.get(WATERMARK, {}))
    style = watermark.looks(preset).get(name, preset)
    shown = picture.size.max_width(picture.source) / picture.source.width  # little of a panorama
    if style.tile and style.scale * (1 + style.tile.gap) <= MAX_DENSE_STEP * min(1, 2 * shown):
        return None
    source = picture.unwatermarked or picture.source
    format_ = "jpeg" if source.format == "jpeg" else "png"  # only a JPEG keeps a gain map
    encoding = {"format": format_, "quality": MAX_QUALITY, "chroma": "4:4:4"}
    parameters = {**picture.parameters, "watermark_box": None if picture.unwatermarked else box}
    parameters["renditions"] = [each | encoding for each in parameters["renditions"]]
    cropped = await run(Step(RESIZE, parameters), {ORIGINAL: await blobs.read(source.key)})
    (crop,), share = cropped.pictures, cropped.facts.get(WATERMARK_SHARE, 0)
    if share == 1:
        return crop.data
    fields = vars(style) | {"renditions": (crop.name,), "encoding": Encoding()}
    fields["unmarked"] = "withheld"  # so that even the smallest crop gets a watermark
    if share:  # keep clear of the rest of the first watermark
        fields["position"] = "top-right" if "bottom" in style.position else "bottom-right"
    # Repeat what the rendition shows: moderation may not have seen a user's current name or logo.
    text = photo.watermarking.drawn_texts[name]
    fields["placeholder_values"] = {"year": (photo.taken_at or photo.created_at.isoformat())[:4]}
    if text is None:
        logo = (await subject_for(resize.STAGE, ResizeParameters(), photo, owners)).drawn_logo
        fields["owner_logo_data"] = logo and logo.data
    elif text != style.text:  # as a placeholder's value, the text is wrapped but not expanded
        fields["text"], fields["placeholder_values"]["creator"] = "{creator}", text
    step = Step(WATERMARK, preset.model_copy(update=fields).model_dump(mode="json"))
    return (await run(step, {crop.name: crop.data})).pictures[0].data
