"""Store finished photos by running the stages without a queue."""

import hashlib
import io
from collections.abc import Mapping
from contextlib import aclosing
from random import Random
from typing import Any

from PIL import Image

from photo_pipeline.domain.photo import Photo, StageSlot
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import PhotoStatus, StageStatus
from photo_pipeline.imaging.content_credentials.manifest import Certificate
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.execution.recipe import recipe_hash
from photo_pipeline.pipeline.worker.execution.stage_runner import StageRunner
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.operations.attribution import subject_for
from support.fakes.executor import InlineExecutor
from support.pipeline import make_photo

PRESET: Mapping[str, Mapping[str, Any]] = {
    "resize": {"sizes": [160, 80]},
    "watermark": {"renditions": ["160"]},
    "detect": {"rendition": "80"},
}
RENDITIONS = 3  # per photo
COPYRIGHT = "(c) Example"


def small_photo(chance: Random) -> bytes:
    """Return a JPEG with random colours, a copyright and a GPS position."""
    spots = Image.frombytes("RGB", (6, 4), chance.randbytes(72))
    exif = Image.Exif()
    exif[0x8298] = COPYRIGHT
    exif.get_ifd(0x8825).update({1: "N", 2: (48.0, 51.0, 30.0)})
    out = io.BytesIO()
    spots.resize((240, 160), Image.Resampling.BICUBIC).save(out, "JPEG", exif=exif)
    return out.getvalue()


async def finished_photo(
    photos: MongoPhotos,
    blobs: Blobs,
    data: bytes,
    signer: Certificate | None = None,
    alt_text: str | None = None,
) -> Photo:
    """Process a photo in all stages with PRESET and store it, as consumers would."""
    photo = make_photo(
        PIPELINE,
        bytes=len(data),
        sha256=hashlib.sha256(data).hexdigest(),
        preset=Preset(name="small", stages=PRESET),
        alt_text=alt_text,
    )
    await blobs.write(photo.original, data)
    stages = {name: load(name) for name in PIPELINE}
    runner = StageRunner(stages=stages, blobs=blobs, executor=InlineExecutor(stages), signer=signer)
    async with aclosing(runner.run(photo, PIPELINE)) as run:
        async for results in run:
            photo = results.photo
            await blobs.write_all(results.pictures)
    done = {
        name: slot.model_copy(update={"status": StageStatus.DONE})
        for name, slot in photo.stages.items()
    }
    photo = photo.model_copy(update={"status": PhotoStatus.DONE, "stages": done})
    assert await photos.insert(photo)
    return photo


async def replaced(photos: MongoPhotos, blobs: Blobs, photo: Photo, name: str, data: bytes) -> None:
    """Replace the bytes of a rendition, and record their size and SHA-256 in the document."""
    rendition = photo.rendition(name)
    assert rendition is not None
    await blobs.delete(rendition.key)
    await blobs.write(rendition.key, data)
    sha256 = hashlib.sha256(data).hexdigest()
    changed = rendition.model_copy(update={"bytes": len(data), "sha256": sha256})
    slot = photo.stages[rendition.stage]
    renditions = tuple(changed if r.name == name else r for r in slot.renditions)
    slot = slot.model_copy(update={"renditions": renditions})
    stages = {**photo.stages, rendition.stage: slot}
    if rendition.stage == "resize":
        # The recipe hashes of later stages cover these bytes, so update them too.
        stages = {n: await _as_of_now(photo, stages, n) for n in stages}
    await photos.remove(photo.id)
    assert await photos.insert(photo.model_copy(update={"stages": stages}))


async def _as_of_now(photo: Photo, stages: Mapping[str, StageSlot], name: str) -> StageSlot:
    now = photo.model_copy(update={"stages": stages})
    stage = load(name)
    preset = stage.typed(PRESET[name])
    subject = await subject_for(stage, preset, now, owners=None)
    parameters = stage.for_photo(preset, subject).model_dump(mode="json")
    return stages[name].model_copy(update={"recipe": recipe_hash(now, name, stage, parameters)})
