"""Accept an upload: store the photo durably, respond, and start its first run.

1. Stream the file into temporary storage, under limits, while hashing it.
2. Apply the caller's rules, and validate the picture (``accept_file``, also for replacements).
3. Claim the idempotency key, if there is one: every retry then gets the same photo id.
4. Reserve the photo's share of its owner's quota, and give the file its final name.
5. Insert the status document, with the first message in its outbox. This accepts the photo.
6. Store the photo's owner and preset beside its files, for ``recover``.
7. Respond, publish the message, clear the outbox. A background upload is published later.

All uploads to one upload URL have the same photo id, so only the first insert succeeds.

A refused upload leaves nothing behind. The same upload may arrive again after a crash, or several
times at once. Each attempt writes the same bytes to the same name. Only one insert succeeds.
"""

import asyncio
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from functools import partial

import structlog
from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of, received_at
from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.owner_limits import DailyRun
from photo_pipeline.api.services.picture_edits import preset_for_new_picture
from photo_pipeline.api.services.runs import Ignored, ignored_fields
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER
from photo_pipeline.api.uploading.fixed_fields import apply_fixed_fields
from photo_pipeline.api.uploading.form import FileLimits, Form, read_form, refuse_ignored_privacy
from photo_pipeline.api.uploading.idempotency import REPLAYED, fingerprint_of, idempotency_key
from photo_pipeline.api.uploading.ignored_presets import refuse_ignored_presets
from photo_pipeline.api.uploading.incoming import Body
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import Photo, new_photo_id
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules.removal.blocklist import BasicHashes
from photo_pipeline.domain.rules.runs.new_photo import new_photo
from photo_pipeline.domain.values.owners import owner_hash, upload_of
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.trace_context import TRACE_HEADERS, trace_of
from photo_pipeline.imaging.decode.probe import Probe, probe
from photo_pipeline.runtime.http.middleware import METRICS
from photo_pipeline.runtime.http.validation import PRIVATE
from photo_pipeline.storage.blobs import Upload, Written, original_key
from photo_pipeline.storage.mongo.access.credentials import StoredUploadUrl
from photo_pipeline.storage.operations.file_removal import remove_deleted
from photo_pipeline.storage.operations.recovery_records import unless_unavailable
from photo_pipeline.storage.photos import find_photo
from photo_pipeline.storage.upload_records import write_upload_record

log = structlog.get_logger()


@dataclass(frozen=True, slots=True)
class AlreadyAccepted:
    """The photo of an upload that was accepted before."""

    photo: Photo


@dataclass(frozen=True, slots=True)
class AcceptedFile:
    """A file that has passed the caller's rules, with the fields and the preset that apply."""

    form: Form
    preset: Preset
    written: Written
    probed: Probe


async def accept_file(
    services: Services, sender: Sender, form: Form, upload: Upload, replaces: Photo | None = None
) -> AcceptedFile:
    """Apply the rules of the current caller to a complete file, or refuse the file.

    Every file passes here, whether it came in a form, with tus, or as a replacement. A resumable
    upload may have begun with another token, whose rules were weaker. Quotas and daily limits are
    counted later, together with the write that needs them.
    """
    apply_fixed_fields(form)
    if replaces:
        preset = preset_for_replacement(services, sender, replaces)
    else:
        preset = await preset_for_upload(services, sender, form)
    written = await upload.written()
    max_pixels = services.settings.work.max_pixels
    examine = partial(probe, max_pixels=max_pixels, refused=services.refused_formats)
    probed = await upload.examine(examine)
    return AcceptedFile(form, preset, written, probed)


async def preset_for_upload(services: Services, sender: Sender, form: Form) -> Preset:
    """Return the preset for a new photo, unless *sender* may not use it, or may mean another."""
    preset = sender.preset(services.plans, form.preset)
    may_be_mistake = form.ignored_presets and not form.private
    # A banned owner's upload is private.
    if may_be_mistake and not await services.all_stores.owners.is_banned(form.owner):
        refuse_ignored_presets(form.ignored_presets, preset)
    return preset


def preset_for_replacement(services: Services, sender: Sender, photo: Photo) -> Preset:
    """Return the preset for a new file of *photo*, unless *sender* may not use that preset."""
    preset = preset_for_new_picture(services, photo)
    sender.check_replacement(services.plans, preset)
    return preset


async def accept(
    request: web.Request,
    respond: Callable[[Photo, Ignored], web.Response],
    sender: Sender,
    url: StoredUploadUrl | None = None,
) -> web.Response:
    """Accept one photo, start its first run, and return the response that *respond* builds."""
    form = Form()
    with counting_refusals(request):
        received = await receive(request, form, sender, url)
    ignored = ignored_fields(form.ignored)
    photo = _announce(request, received)
    response = respond(photo, ignored)
    if isinstance(received, AlreadyAccepted):
        response.headers[REPLAYED] = "true"
    return response


async def accept_assembled(request: web.Request, photo_id: str, form: Form, upload: Upload) -> None:
    """Accept the file of a resumable upload as the photo *photo_id*, unless that photo exists."""
    services = request.app[SERVICES]
    sender = Sender.of_caller(caller_of(request))
    complete_at = time.perf_counter()
    file = await accept_file(services, sender, form, upload)
    photo = await _new_photo(request, photo_id, file, sender)
    # As with an upload URL, the id was created when the upload began, and concurrent requests may
    # bring different files for that id.
    photo = _as_direct_upload(photo)
    async with DailyRun(services, sender.owner) as daily_run:
        await daily_run.count()
        daily_run.started = await _store(request, photo, upload, sender, repeatable=True)
    if daily_run.started:
        _measure_storing(request, complete_at)
        _announce(request, photo)
    else:
        earlier = await _resolve_duplicate_id(services, photo, repeatable=True)
        _announce(request, earlier)


@contextmanager
def counting_refusals(request: web.Request) -> Iterator[None]:
    """Count any error of the block in the upload metrics, by its code."""
    try:
        yield
    except BaseException as error:
        label = error.code if isinstance(error, errors.PhotoPipelineError) else "refused"
        request.app[METRICS].uploads.labels(label).inc()
        raise


def _measure_storing(request: web.Request, complete_at: float) -> None:
    """Record the time since the file was complete, which leaves out the client's transfer."""
    request.app[METRICS].upload_store_seconds.observe(time.perf_counter() - complete_at)


def _announce(request: web.Request, received: Photo | AlreadyAccepted) -> Photo:
    """Count and log an accepted upload, and start the first run of a new photo."""
    if isinstance(received, AlreadyAccepted):
        request.app[METRICS].uploads.labels("replayed").inc()
        log.info("photo.replayed", photo_id=received.photo.id)
        return received.photo
    photo = received
    request.app[METRICS].uploads.labels("accepted").inc()
    log.info(
        "photo.accepted",
        photo_id=photo.id,
        bytes=photo.bytes,
        format=photo.format,
        trace_id=photo.trace.trace_id,
    )
    request.app[SERVICES].publish(photo)
    return photo


async def receive(
    request: web.Request, form: Form, sender: Sender, url: StoredUploadUrl | None = None
) -> Photo | AlreadyAccepted:
    """Read an upload into *form* and store it durably, unless it was accepted before.

    Raises UploadAddressUsedError if another upload has used *url*.
    """
    services = request.app[SERVICES]
    stores = services.stores
    key = _scoped_key(request, sender, url)  # the idempotency key
    daily_run = DailyRun(services, url.owner if url else sender.owner)
    if not key:  # with a key, this may be a retry of an accepted upload, which no limit may refuse
        # The real size is not known yet.
        await check_limits(sender, daily_run, daily_run.owner, size=1)
    admission = request.app[UPLOAD_LIMITER].admit(
        request.content,
        request.content_length,
        sender=sender.slot_holder,
        upload_url=None if url is None else url.photo_id,
    )
    async with daily_run, admission as body, services.blobs.upload() as upload:
        await _read_upload(request, body, form, upload, url)
        complete_at = time.perf_counter()
        fingerprint = ""
        if key:  # look for the photo before validation, because presets and limits may change
            apply_fixed_fields(form)  # ignored values may differ in a retry
            written = await upload.written()
            fingerprint = fingerprint_of(form, written.sha256)
            earlier_photo = await _find_accepted(services, key, fingerprint, sender)
            if earlier_photo and _came_from(earlier_photo, written):
                return AlreadyAccepted(earlier_photo)
        file = await accept_file(services, sender, form, upload)
        photo_id = new_photo_id() if url is None else url.photo_id
        try:
            if key:  # after validation, so that a refused upload leaves its key free
                await check_limits(sender, daily_run, form.owner, file.written.size)
                photo_id = await stores.idempotency.claim(key, fingerprint, photo_id, sender.name)
            photo = await _new_photo(request, photo_id, file, sender)
            if url:
                photo = _as_direct_upload(photo)
            await daily_run.count()
            repeatable = bool(key or url)
            daily_run.started = await _store(request, photo, upload, sender, repeatable=repeatable)
            if daily_run.started:
                _measure_storing(request, complete_at)
                return photo
        except (errors.QuotaExceededError, errors.DailyLimitError):
            if not key:
                raise
            # A concurrent attempt of this same upload may have filled the quota.
            if earlier_photo := await _find_accepted(services, key, fingerprint, sender):
                return AlreadyAccepted(earlier_photo)
            raise
    # _store has inserted nothing, because a photo with this id already exists.
    return await _resolve_duplicate_id(services, photo, repeatable=bool(key))


def _came_from(photo: Photo, file: Written) -> bool:
    """Return whether *photo* has *file* as its original, or may have had it until a replacement."""
    return photo.sha256 == file.sha256 or photo.replaced_at is not None


async def _read_upload(
    request: web.Request, body: Body, form: Form, upload: Upload, url: StoredUploadUrl | None
) -> None:
    """Read *body* into *form* and *upload*, under the limits of the service and of *url*."""
    services = request.app[SERVICES]
    max_bytes = services.settings.http.max_upload_bytes
    if url:
        max_bytes = min(max_bytes, url.max_bytes)
    limits = FileLimits(max_bytes, services.refused_formats)
    await read_form(request, body, form, upload, limits)
    refuse_ignored_privacy(request, form)
    if url and (form.preset or form.metadata):
        raise errors.InvalidRequestError(
            "the upload URL decides preset and metadata: omit them, and create the URL with them"
        )


async def check_limits(sender: Sender, run: DailyRun, owner: str | None, size: int) -> None:
    """Raise if a daily limit is reached, or if *size* more bytes exceed the quota of *owner*."""
    stores = run.services.stores
    await sender.check_daily_limit(stores.upload_counts)
    await run.check()
    if owner:
        await stores.owners.check_quota(owner, size)


def _scoped_key(request: web.Request, sender: Sender, url: StoredUploadUrl | None) -> str | None:
    """Return the idempotency key; it is scoped to the upload URL or the token's owner, if any."""
    key = idempotency_key(request.headers)
    if key and url:
        return f"{url.photo_id}/{key}"
    if key and sender.owner:
        return f"{owner_hash(sender.owner)}/{key}"
    return key


def _as_direct_upload(photo: Photo) -> Photo:
    """Adapt *photo* to an upload URL, to which different files may be sent at the same time.

    The checksum keeps their blob keys apart. Lists sort by ``listed_as``, which is set to a new id
    because the photo's own id dates from the creation of the URL.
    """
    original = original_key(photo.id, f"{photo.sha256}-{photo.filename}", photo.format)
    return photo.model_copy(update={"original": original, "listed_as": new_photo_id()})


async def _new_photo(
    request: web.Request, photo_id: str, file: AcceptedFile, sender: Sender
) -> Photo:
    services = request.app[SERVICES]
    form = file.form
    written = file.written
    probed = file.probed
    trace_headers = {name: ",".join(request.headers.getall(name, ())) for name in TRACE_HEADERS}
    is_users_choice = current_end_user() is not None and not form.private_is_fixed
    is_banned = await services.all_stores.owners.is_banned(form.owner)
    if is_banned and PRIVATE in form.used and not form.private:
        form.ignore(PRIVATE, "the owner is banned, so the photo is private")
    deferred = await _must_defer(services, form)
    return new_photo(
        id=photo_id,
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
        sidecar=form.sidecar,
        folder=form.folder or form.folder_of_file,
        owner=form.owner,
        batch=form.batch,
        background=form.background or deferred,
        deferred=deferred,
        private=form.private or is_banned,
        private_by_owner=form.private and is_users_choice,
        uploaded_by=sender.shown_name,
        original=original_key(photo_id, form.filename, probed.format),
        preset=file.preset,
        blocklist_label=await services.stores.blocklist.label_of(BasicHashes(written.sha256)),
        pipeline=services.plans.stages_of(file.preset),
        trace=trace_of(trace_headers),
    )


async def _must_defer(services: Services, form: Form) -> bool:
    """Return whether the upload must wait for earlier photos of its owner or batch."""
    if form.background:  # the client wants an even lower priority
        return False
    limit = services.settings.http.owner_max_queued
    return await services.stores.deferred_uploads.must_defer(form.owner, form.batch, limit)


async def _store(
    request: web.Request, photo: Photo, upload: Upload, sender: Sender, *, repeatable: bool
) -> bool:
    """Commit the file and insert *photo*. Return False if its id exists; it then uses no quota.

    *repeatable* means that a retry of the upload gets the same photo id.
    """
    services = request.app[SERVICES]
    stores = services.stores
    usage = {} if photo.owner is None else {photo.owner: upload_of(photo.bytes)}
    if await _owner_erased(request, photo):  # reserving quota would recreate the erased owner
        raise errors.OwnerErasedError
    await sender.count(stores.upload_counts)
    inserted = False
    try:
        async with stores.owners.reserve(photo.id, usage) as reservation:
            if photo.batch:  # added first, so that no photo refers to an unknown batch
                await stores.batches.add(photo.batch, sender.shown_name)
            await upload.commit(photo.original)
            # Check again. An erasure that begins after this check waits for the reservation.
            if await _owner_erased(request, photo):
                await services.blobs.delete(photo.original)
                raise errors.OwnerErasedError
            inserted = await _insert(services, photo, repeatable=repeatable)
            reservation.applied = inserted  # otherwise the reserved quota is released
            if inserted:
                async with unless_unavailable("upload.not_recorded"):
                    await write_upload_record(photo, services.blobs)
        return inserted
    finally:
        if sender.limits.max_per_day is not None and not inserted:
            undo = services.stores.upload_counts.undo_add(sender.name)
            services.background.spawn("uncount upload", undo)


async def _owner_erased(request: web.Request, photo: Photo) -> bool:
    """Return whether the erasure or a ban of the photo's owner has begun during this upload."""
    owners = request.app[SERVICES].stores.owners
    return photo.owner is not None and await owners.revoked_since(photo.owner, received_at(request))


async def _find_accepted(
    services: Services, key: str, fingerprint: str, sender: Sender
) -> Photo | None:
    """Return the photo that this upload has created under *key* before, or None."""
    photo_id = await services.stores.idempotency.find(key, fingerprint, sender.name)
    # If the key has no photo, the earlier attempt is still in progress, or its process has died.
    return await find_photo(services.stores.photos, photo_id)


async def _insert(services: Services, photo: Photo, *, repeatable: bool) -> bool:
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
    log.warning("upload.result_unknown", photo_id=photo.id, key=photo.original)


async def _resolve_duplicate_id(
    services: Services, photo: Photo, *, repeatable: bool
) -> AlreadyAccepted:
    """Return the stored photo that has the id of *photo*, and delete this attempt's surplus file.

    Raises UploadAddressUsedError if that photo has a different file, or *repeatable* is false.
    """
    earlier_photo = await services.stores.photos.get(photo.id)
    if earlier_photo.status is PhotoStatus.DELETED:
        # This upload has just written the file again.
        await remove_deleted(earlier_photo, services.all_stores.photos, services.blobs)
    elif earlier_photo.original != photo.original:
        await services.blobs.delete(photo.original)
    if not repeatable or earlier_photo.sha256 != photo.sha256:
        raise errors.UploadAddressUsedError
    return AlreadyAccepted(earlier_photo)
