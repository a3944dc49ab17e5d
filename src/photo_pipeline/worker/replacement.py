"""End the run of a replacement: swap the candidate in, delete the files left over, and publish.

Every step can be repeated. The run ends last, so that no other run writes files meanwhile.
"""

from collections.abc import Awaitable, Callable

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.removal.takedowns import decision_time, takedowns_of
from photo_pipeline.domain.runs import replacing
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.errors import PreservedError, QuotaExceededError
from photo_pipeline.file_removal import needed_keys, remove_deleted, remove_former_originals
from photo_pipeline.storage.blobs import Blobs, is_size, photo_prefixes
from photo_pipeline.storage.edit_files import edit_files
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist, label_to_hold
from photo_pipeline.storage.sizes import remove_sizes
from photo_pipeline.takedowns import record_takedowns
from photo_pipeline.worker.attempt import Attempt
from photo_pipeline.worker.detection import store_vector
from photo_pipeline.worker.execution.stage_runner import Results
from photo_pipeline.worker.recorder import Recorder
from photo_pipeline.worker.retry import stage_error

HasArchive = Callable[[], Awaitable[bool]]
"""Return whether the installation has an archive, even if its role is not running."""


async def end_replacement(
    attempt: Attempt,
    recorder: Recorder,
    blobs: Blobs,
    blocklist: MongoBlocklist,
    has_archive: HasArchive,
) -> None:
    """Call this after the last stage, or once the candidate was given up."""
    photo_id, run = attempt.message.photo_id, attempt.message.run
    # List before reading the photo, so that a late worker sees no files of a later run.
    keys = [key for folder in photo_prefixes(photo_id) for key in await blobs.keys_under(folder)]
    photo = await recorder.photos.get(photo_id)
    while photo.run == run and photo.pending_candidate:
        at = decision_time(photo)
        new = replacing.after_swap(photo, at)
        label = await label_to_hold(new, blocklist)
        swap = replacing.candidate_swapped(
            photo, new, label, has_archive=await has_archive(), at=at
        )
        try:
            replacing.require_replaceable(photo)
            photo = (await recorder.record(attempt, swap)).photo
        except (PreservedError, QuotaExceededError) as error:  # this has changed since the request
            failed = replacing.candidate_failed(stage_error(error), attempt.message.stage)
            photo = (await recorder.record(attempt, failed)).photo
    if photo.run == run and photo.status is PhotoStatus.PROCESSING and (file := photo.candidate):
        keys = [key for key in keys if not is_size(key)]
        if is_swapped := photo.original == file.original:
            await remove_sizes(photo_id, blobs, None)  # also those that were made since the listing
            await record_takedowns(takedowns_of(photo), blobs)
            await blobs.write_all(edit_files(photo))
            await store_vector(Results(photo, vector=file.vector), recorder.photos.vectors)
        await remove_former_originals(photo, recorder.photos, blobs)
        for key in sorted(set(keys) - needed_keys(photo)):
            await blobs.delete(key)
        ended = replacing.replacement_ended(None if is_swapped else file.earlier_error, utc_now())
        photo = (await recorder.record(attempt, ended)).photo
    await remove_deleted(photo, recorder.photos, blobs)
    await recorder.publish_outcome(attempt, photo)
