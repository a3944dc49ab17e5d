"""Accept an upload: store the photo durably, and start its first run.

``form_upload.py`` or, for tus, ``appending.py`` has streamed the file into temporary storage,
checked it, and chosen the photo's id. ``accept`` then takes the same steps for every upload:

1. Build the status document, with the first message in its outbox.
2. Count the photo against the daily limits, and reserve its share of its owner's quota.
3. Give the file its final name.
4. Insert the status document. This accepts the photo.
5. Store the photo's owner and preset beside its files, for ``recover``.
6. Publish the message while the API responds. A background upload is published later.

A refused upload leaves nothing behind. The same upload may arrive again after a crash, or several
times at once. Each attempt writes the same bytes to the same name. Only one insert succeeds.
"""

import asyncio
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, contextmanager, suppress
from copy import replace
from dataclasses import dataclass
from datetime import datetime
from typing import NamedTuple, Self

import structlog
from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.access.control import received_at
from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.owner_limits import DailyRun
from photo_pipeline.api.uploading.checks import CheckedFile
from photo_pipeline.api.uploading.form import Form
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import Photo, new_photo_id
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes
from photo_pipeline.domain.rules.runs.new_photo import new_photo
from photo_pipeline.domain.values.owners import upload_of
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.trace_context import TRACE_HEADERS, Trace, trace_of
from photo_pipeline.runtime.http.validation import PRIVATE
from photo_pipeline.storage.blobs import Upload, original_key
from photo_pipeline.storage.mongo.owners.usage import Reservation
from photo_pipeline.storage.operations.file_removal import remove_deleted
from photo_pipeline.storage.operations.recovery_records import unless_unavailable
from photo_pipeline.storage.upload_records import write_upload_record

log = structlog.get_logger()


@dataclass(frozen=True, slots=True)
class Arrival:
    """What ``accept`` needs of the request that has completed a file."""

    services: Services
    trace: Trace
    received_at: datetime  # when the request began
    complete_at: float  # time.perf_counter() after the last byte

    @classmethod
    def of_request(cls, request: web.Request) -> Self:
        """Describe *request*, whose file has just become complete."""
        headers = {name: ",".join(request.headers.getall(name, ())) for name in TRACE_HEADERS}
        services = request.app[SERVICES]
        return cls(services, trace_of(headers), received_at(request), time.perf_counter())


@dataclass(frozen=True, slots=True)
class ChosenId:
    """The id for a new photo. Several requests may bring the same id; the first one gets it.

    ``is_early``: the id was created before the file was sent, for an upload URL or with tus. So
    different files may arrive for it. ``allows_replay``: a later request with the same file gets
    the existing photo instead of an error.
    """

    value: str
    is_early: bool = False
    allows_replay: bool = False

    @property
    def is_repeatable(self) -> bool:
        """Whether a retry of the upload has the same id."""
        return self.is_early or self.allows_replay


class AcceptedPhoto(NamedTuple):
    """The photo of an upload; ``is_replay`` means that an earlier request has created it."""

    photo: Photo
    is_replay: bool


async def accept(
    arrival: Arrival, sender: Sender, form: Form, file: CheckedFile, photo_id: ChosenId
) -> AcceptedPhoto:
    """Store *file* as the photo *photo_id*, and start its first run, unless that photo exists.

    Raises DailyLimitError, QuotaExceededError, OwnerErasedError and UploadAddressUsedError.
    """
    services = arrival.services
    photo = await _build_photo(arrival, sender, form, file, photo_id)
    async with _reserve(arrival, sender, photo) as reservation:
        await _commit_file(arrival, photo, file.upload)
        reservation.applied = await _insert(services, photo, repeatable=photo_id.is_repeatable)
        if reservation.applied:
            async with unless_unavailable("upload.not_recorded"):
                await write_upload_record(photo, services.blobs)
    if not reservation.applied:  # another request has inserted a photo with this id
        return await _resolve_duplicate_id(services, photo, photo_id)
    _log_accepted(arrival, photo)
    services.publish(photo)
    return AcceptedPhoto(photo, is_replay=False)


async def _build_photo(
    arrival: Arrival, sender: Sender, form: Form, file: CheckedFile, photo_id: ChosenId
) -> Photo:
    services = arrival.services
    written = file.written
    probed = file.probed
    user = current_end_user()
    is_users_choice = user is not None and not form.private_is_fixed
    is_banned = await services.all_stores.owners.is_banned(form.owner)
    if is_banned and PRIVATE in form.used and not form.private:
        form.ignore(PRIVATE, "the owner is banned, so the photo is private")
    deferred = await _must_defer(services, form)
    # The checksum keeps apart the files that are sent for one id at the same time.
    original_name = f"{written.sha256}-{form.filename}" if photo_id.is_early else form.filename
    photo = new_photo(
        id=photo_id.value,
        filename=form.filename,
        format=probed.format,
        content_type=probed.content_type,
        bytes=written.size,
        sha256=written.sha256,
        width=probed.width,
        height=probed.height,
        focal_point=form.focal_point,
        metadata=form.metadata,
        alt_text=form.alt_text,
        texts=form.texts,
        trusted_texts=user.fixed if user else form.texts,
        sidecar=form.sidecar,
        folder=form.folder or form.folder_of_file,
        owner=form.owner,
        batch=form.batch,
        background=form.background or deferred,
        deferred=deferred,
        private=form.private or is_banned,
        private_by_owner=form.private and is_users_choice,
        uploaded_by=sender.shown_name,
        original=original_key(photo_id.value, original_name, probed.format),
        preset=file.preset,
        blocklist_label=await services.stores.blocklist.label_of(BasicHashes(written.sha256)),
        pipeline=services.plans.stages_of(file.preset),
        trace=arrival.trace,
    )
    if photo_id.is_early:  # lists must sort the photo by its arrival, not by the age of its id
        return replace(photo, listed_as=new_photo_id())
    return photo


async def _must_defer(services: Services, form: Form) -> bool:
    """Return whether the upload must wait for earlier photos of its owner or batch."""
    if form.background:  # the client wants an even lower priority
        return False
    limit = services.settings.http.owner_max_queued
    return await services.stores.deferred_uploads.must_defer(form.owner, form.batch, limit)


@asynccontextmanager
async def _reserve(arrival: Arrival, sender: Sender, photo: Photo) -> AsyncIterator[Reservation]:
    """Charge *photo* to the daily limits and the quota, and add its batch.

    The charges are undone unless the block sets ``applied``.
    """
    services = arrival.services
    stores = services.stores
    usage = {} if photo.owner is None else {photo.owner: upload_of(photo.bytes)}
    async with DailyRun(services, sender.limited_owner) as daily_run:
        await daily_run.count()
        if await _owner_erased(arrival, photo):  # reserving quota would recreate the erased owner
            raise errors.OwnerErasedError
        await sender.count(stores.upload_counts)
        reservation = Reservation()  # stays unapplied if the quota is exceeded
        try:
            async with stores.owners.reserve(photo.id, usage) as reservation:
                if photo.batch:  # added first, so that no photo refers to an unknown batch
                    await stores.batches.add(photo.batch, sender.shown_name)
                yield reservation
        finally:
            daily_run.started = reservation.applied
            if sender.limits.max_per_day is not None and not reservation.applied:
                undo = stores.upload_counts.undo_add(sender.name)
                services.background.spawn("uncount upload", undo)


async def _commit_file(arrival: Arrival, photo: Photo, upload: Upload) -> None:
    """Give the file its final name, unless the photo's owner has been erased meanwhile."""
    await upload.commit(photo.original)
    # This is the last check. An erasure that begins after it waits for the reservation.
    if await _owner_erased(arrival, photo):
        await arrival.services.blobs.delete(photo.original)
        raise errors.OwnerErasedError


async def _owner_erased(arrival: Arrival, photo: Photo) -> bool:
    """Return whether the erasure or a ban of the photo's owner has begun during this upload."""
    owners = arrival.services.stores.owners
    return photo.owner is not None and await owners.revoked_since(photo.owner, arrival.received_at)


async def _insert(services: Services, photo: Photo, *, repeatable: bool) -> bool:
    """Insert the status document; return False if its id exists."""
    try:
        return await services.stores.photos.insert(photo)
    except BaseException as error:
        # If the upload can be repeated, leave the file: the retry may need it now or later.
        if not repeatable:
            # Shielded, because a disconnect cancels this task, and the file must still be deleted.
            await asyncio.shield(_undo(services, photo, in_doubt=_in_doubt(error)))
        raise


def _in_doubt(error: BaseException) -> bool:
    """Return whether MongoDB may have inserted the document, or may still do so."""
    if isinstance(error, errors.StoreUnavailableError):
        return error.in_doubt
    return isinstance(error, asyncio.CancelledError)


async def _undo(services: Services, photo: Photo, *, in_doubt: bool) -> None:
    """Delete the file of a photo that was not accepted, unless its document may still appear.

    A frozen MongoDB server completes the insert when it resumes, even if ``remove`` found nothing.
    The photo is then processed, which is better than a document without its file.
    """
    with suppress(errors.StoreUnavailableError):
        has_no_document = not in_doubt or await services.stores.photos.remove(photo.id)
        if has_no_document:
            await services.blobs.delete(photo.original)
            return
    log.warning(
        "upload.result_unknown",
        photo_id=photo.id,
        key=photo.original,
        trace_id=photo.trace.trace_id,
    )


async def _resolve_duplicate_id(
    services: Services, photo: Photo, photo_id: ChosenId
) -> AcceptedPhoto:
    """Return the stored photo that has the id of *photo*, and delete this attempt's surplus file.

    Raises UploadAddressUsedError if that photo has a different file, or the id allows no replay.
    """
    earlier_photo = await services.stores.photos.get(photo.id)
    if earlier_photo.status is PhotoStatus.DELETED:
        # This upload has just written the file again.
        await remove_deleted(earlier_photo, services.all_stores.photos, services.blobs)
    elif earlier_photo.original != photo.original:
        await services.blobs.delete(photo.original)
    if not photo_id.allows_replay or earlier_photo.sha256 != photo.sha256:
        raise errors.UploadAddressUsedError
    return replay(services, earlier_photo)


def replay(services: Services, photo: Photo) -> AcceptedPhoto:
    """Count and log the repetition of the upload that has created *photo*."""
    services.metrics.uploads.labels("replayed").inc()
    log.info("photo.replayed", photo_id=photo.id, trace_id=photo.trace.trace_id)
    return AcceptedPhoto(photo, is_replay=True)


def _log_accepted(arrival: Arrival, photo: Photo) -> None:
    """Count and log a new photo. The measured time leaves out the client's transfer."""
    metrics = arrival.services.metrics
    metrics.upload_store_seconds.observe(time.perf_counter() - arrival.complete_at)
    metrics.uploads.labels("accepted").inc()
    log.info(
        "photo.accepted",
        photo_id=photo.id,
        bytes=photo.bytes,
        format=photo.format,
        trace_id=photo.trace.trace_id,
    )


@contextmanager
def counting_refusals(services: Services) -> Iterator[None]:
    """Count any error of the block in the upload metrics, by its code."""
    try:
        yield
    except BaseException as error:
        label = error.code if isinstance(error, errors.PhotoPipelineError) else "refused"
        services.metrics.uploads.labels(label).inc()
        raise
