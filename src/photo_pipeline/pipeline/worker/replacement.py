"""End the run of a replacement: swap the candidate in, delete the files left over, and publish.

A replacement gives a photo a new original. The new file is the candidate: it passes through all
stages while the photo keeps its old pictures. The swap then makes the candidate the original. If a
stage fails, the candidate is given up, and the photo stays as it was.

Every step can be repeated. The run ends last, so that no other run writes files meanwhile.
"""

from collections.abc import Awaitable, Callable
from functools import partial

from photo_pipeline.domain.photo import Candidate, Photo
from photo_pipeline.domain.rules.removal.recovery_records import decision_time, recovery_records_of
from photo_pipeline.domain.rules.runs import replacing
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.errors import PreservedError, QuotaExceededError
from photo_pipeline.pipeline.worker.attempt import Attempt
from photo_pipeline.pipeline.worker.detection import store_vector
from photo_pipeline.pipeline.worker.execution.stage_runner import Results
from photo_pipeline.pipeline.worker.recorder import Recorder
from photo_pipeline.pipeline.worker.retry import stage_error
from photo_pipeline.pipeline.worker.run_end import RunEnds
from photo_pipeline.storage.blobs import Blobs, is_size, photo_prefixes
from photo_pipeline.storage.edit_files import edit_files
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.operations.blocklist_matching import label_to_hold
from photo_pipeline.storage.operations.file_removal import (
    needed_keys,
    remove_deleted,
    remove_former_originals,
)
from photo_pipeline.storage.operations.recovery_records import write_recovery_records
from photo_pipeline.storage.sizes import remove_sizes

type HasArchive = Callable[[], Awaitable[bool]]
"""Return whether the installation has an archive, even if its role is not running."""


async def end_replacement(
    attempt: Attempt, run_ends: RunEnds, blobs: Blobs, has_archive: HasArchive
) -> None:
    """End the run after its last stage, or after the candidate was given up."""
    recorder = run_ends.recorder
    photo_id = attempt.message.photo_id
    run = attempt.message.run
    # List the files before reading the photo. If the photo is then still in this run, the list
    # cannot contain files of a later run, which must not be deleted.
    stored_keys = await _keys_without_sizes(photo_id, blobs)
    photo = await recorder.photos.get(photo_id)

    # Retry the swap until it applies: it does not if the photo has changed since it was read.
    while photo.run == run and photo.pending_candidate:
        photo = await _swap(photo, attempt, recorder, run_ends.blocklist, has_archive)

    is_running = photo.run == run and photo.status is PhotoStatus.PROCESSING
    if is_running and photo.candidate:
        is_swapped_in = photo.original == photo.candidate.original
        if is_swapped_in:
            await _complete_swap(photo, photo.candidate, recorder, blobs)
            error = None
        else:
            error = photo.candidate.earlier_error  # the photo's error from before the replacement
        await remove_former_originals(photo, recorder.photos, blobs)
        for key in sorted(stored_keys - needed_keys(photo)):
            await blobs.delete(key)
        photo = await run_ends.record(attempt, photo, partial(replacing.replacement_ended, error))

    await remove_deleted(photo, recorder.photos, blobs)
    await recorder.publish_outcome(attempt, photo)


async def _keys_without_sizes(photo_id: str, blobs: Blobs) -> set[str]:
    """List a photo's files, except on-demand sizes, which stay valid if the candidate fails."""
    keys = []
    for folder in photo_prefixes(photo_id):
        keys += await blobs.keys_under(folder)
    return {key for key in keys if not is_size(key)}


async def _swap(
    photo: Photo,
    attempt: Attempt,
    recorder: Recorder,
    blocklist: MongoBlocklist,
    has_archive: HasArchive,
) -> Photo:
    """Try to swap the candidate in, or give it up. Return the photo as it is stored afterwards."""
    at = decision_time(photo)
    swapped_photo = replacing.after_swap(photo, at)
    label = await label_to_hold(swapped_photo, blocklist)
    archive_exists = await has_archive()
    swap = replacing.candidate_swapped(
        photo, swapped_photo, label, has_archive=archive_exists, at=at
    )
    try:
        replacing.require_replaceable(photo)
        result = await recorder.record(attempt, swap)
    except (PreservedError, QuotaExceededError) as error:
        # Since the request, the photo has been preserved, or its owner's quota has run out.
        failed = replacing.candidate_failed(stage_error(error), attempt.message.stage)
        result = await recorder.record(attempt, failed)
    return result.photo


async def _complete_swap(
    photo: Photo, candidate: Candidate, recorder: Recorder, blobs: Blobs
) -> None:
    """Update what is stored outside the status document: sizes, records and the vector."""
    await remove_sizes(photo.id, blobs, None)
    await write_recovery_records(recovery_records_of(photo), blobs)
    await blobs.write_all(edit_files(photo))
    results = Results(photo, vector=candidate.vector)
    await store_vector(results, recorder.photos.vectors)
