"""Recreate the status documents of stored photos.

The photos keep their ids and URLs, and their recovery records apply. The role ``reconcile`` then
starts their runs.
"""

import asyncio
import sys

from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.presets.plans import Plans
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.runs.editing import with_edit
from photo_pipeline.domain.runs.new_photo import new_photo
from photo_pipeline.domain.runs.restoring import recreated
from photo_pipeline.domain.trace_context import trace_of
from photo_pipeline.errors import BadInputError, MissingBlobError
from photo_pipeline.settings import Settings
from photo_pipeline.storage import inventory
from photo_pipeline.storage.blobs import Blobs
from photo_pipeline.storage.edit_files import read_edit
from photo_pipeline.storage.inventory import unknown_photos
from photo_pipeline.storage.photos import Photos
from photo_pipeline.tools.recovery.files import read_original
from photo_pipeline.tools.recovery.takedowns import TakedownRecovery


async def wait_for_new_files(photos: Photos, blobs: Blobs) -> None:
    """Wait until the originals without a document are too old to be uploads in progress."""
    unknown_ids = {id_ async for id_, _ in unknown_photos(photos, blobs, any_age=True)}
    if not unknown_ids:
        return
    old_ids = {id_ async for id_, _ in unknown_photos(photos, blobs)}
    if recent_ids := unknown_ids - old_ids:
        seconds = inventory.MIN_AGE.total_seconds()
        count = len(recent_ids)
        message = f"waiting {seconds:.0f} s, because {count} stored photos may still be uploading"
        print(message, file=sys.stderr)  # noqa: T201
        await asyncio.sleep(seconds + 1)  # S3 rounds times to seconds


async def create_documents(
    takedowns: TakedownRecovery, settings: Settings, *, preset: str
) -> tuple[int, int]:
    """Create all missing documents with *preset*; return the numbers created and failed."""
    photos = takedowns.stores.photos
    blobs = takedowns.blobs
    plans = takedowns.plans()
    chosen_preset = plans.presets.named(preset)
    created = 0
    failed = 0
    async for photo_id, key in unknown_photos(photos, blobs):
        try:
            photo = await _photo_of(photo_id, key, blobs, chosen_preset, plans, settings)
        except (BadInputError, MissingBlobError) as error:
            print(f"{key}: {error.message}", file=sys.stderr)  # noqa: T201
            failed += 1
        else:
            if await photos.insert(photo):
                created += 1
            # Schedule a purge: cached pictures may predate an edit, or use a less strict preset.
            await takedowns.stores.purges.owe(photo_id, utc_now())
            await takedowns.repeat(await takedowns.missing.of_photo(photo_id))
            await takedowns.report_if_public(photo_id)
    return created, failed


async def _photo_of(
    photo_id: str, key: str, blobs: Blobs, preset: Preset, plans: Plans, settings: Settings
) -> Photo:
    original = await read_original(key, blobs, settings.work.max_pixels)
    photo = new_photo(
        id=photo_id,
        **vars(original),
        preset=preset,
        pipeline=plans.stages_of(preset),
        trace=trace_of({}),
    )
    if stored := await read_edit(photo_id, blobs):
        photo = with_edit(photo, stored.edit, focal_point=None, at=stored.at)
    return recreated(photo)
