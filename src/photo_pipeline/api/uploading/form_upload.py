"""Receive a photo that comes in a form, sent with a key or to an upload URL.

Stream the file into temporary storage, check it, choose the photo's id, and call ``accept``. All
uploads to one upload URL have the same id, and so have all retries with one idempotency key.
"""

from collections.abc import Callable
from dataclasses import replace

from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.runs import Ignored, ignored_fields
from photo_pipeline.api.uploading.acceptance import (
    AcceptedPhoto,
    Arrival,
    ChosenId,
    accept,
    counting_refusals,
    replay,
)
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER
from photo_pipeline.api.uploading.checks import check_file, check_limits
from photo_pipeline.api.uploading.fixed_fields import apply_fixed_fields
from photo_pipeline.api.uploading.form import FileLimits, Form, read_form, refuse_ignored_privacy
from photo_pipeline.api.uploading.idempotency import REPLAYED, fingerprint_of, idempotency_key
from photo_pipeline.api.uploading.incoming import Body
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import Photo, new_photo_id
from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.storage.blobs import Upload, Written
from photo_pipeline.storage.mongo.access.credentials import StoredUploadUrl
from photo_pipeline.storage.photos import find_photo


async def receive_form(
    request: web.Request,
    respond: Callable[[Photo, Ignored], web.Response],
    sender: Sender,
    url: StoredUploadUrl | None = None,
) -> web.Response:
    """Accept the photo in *request*, and return the response that *respond* builds.

    Raises UploadAddressUsedError if another upload has used *url*.
    """
    form = Form()
    with counting_refusals(request.app[SERVICES]):
        accepted = await _receive(request, sender, form, url)
    response = respond(accepted.photo, ignored_fields(form.ignored))
    if accepted.is_replay:
        response.headers[REPLAYED] = "true"
    return response


async def _receive(
    request: web.Request, sender: Sender, form: Form, url: StoredUploadUrl | None
) -> AcceptedPhoto:
    services = request.app[SERVICES]
    key = _scoped_key(request, sender, url)  # the idempotency key
    if not key:  # with a key, this may be a retry of an accepted upload, which no limit may refuse
        # The real size is not known yet.
        await check_limits(services, sender, sender.limited_owner, size=1)
    admission = request.app[UPLOAD_LIMITER].admit(
        request.content,
        request.content_length,
        sender=sender.slot_holder,
        upload_url=None if url is None else url.photo_id,
    )
    async with admission as body, services.blobs.upload() as upload:
        await _read_upload(request, body, form, upload, url)
        arrival = Arrival.of_request(request)
        if key:
            return await _accept_once(arrival, sender, form, upload, url, key)
        file = await check_file(services, sender, form, upload)
        return await accept(arrival, sender, form, file, _choose_id(url))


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


def _choose_id(url: StoredUploadUrl | None) -> ChosenId:
    return ChosenId(url.photo_id, is_early=True) if url else ChosenId(new_photo_id())


def _scoped_key(request: web.Request, sender: Sender, url: StoredUploadUrl | None) -> str | None:
    """Return the idempotency key; it is scoped to the upload URL or the token's owner, if any."""
    key = idempotency_key(request.headers)
    if key and url:
        return f"{url.photo_id}/{key}"
    if key and sender.owner:
        return f"{owner_hash(sender.owner)}/{key}"
    return key


async def _accept_once(
    arrival: Arrival,
    sender: Sender,
    form: Form,
    upload: Upload,
    url: StoredUploadUrl | None,
    key: str,
) -> AcceptedPhoto:
    """Accept an upload with the idempotency *key*, unless it was accepted before."""
    services = arrival.services
    apply_fixed_fields(form)  # ignored values may differ in a retry
    written = await upload.written()
    fingerprint = fingerprint_of(form, written.sha256)
    # Look for the photo before any check, because presets and limits may have changed.
    earlier_photo = await _find_accepted(services, key, fingerprint, sender)
    if earlier_photo and _came_from(earlier_photo, written):
        return replay(services, earlier_photo)
    file = await check_file(services, sender, form, upload)
    new_id = _choose_id(url)
    try:
        # Claim the key after all checks, so that a refused upload leaves its key free.
        await check_limits(services, sender, form.owner, written.size)
        keys = services.stores.idempotency
        claimed = await keys.claim(key, fingerprint, new_id.value, sender.name)
        photo_id = replace(new_id, value=claimed, allows_replay=True)
        return await accept(arrival, sender, form, file, photo_id)
    except errors.QuotaExceededError, errors.DailyLimitError:
        # A concurrent attempt of this same upload may have filled the quota.
        if earlier_photo := await _find_accepted(services, key, fingerprint, sender):
            return replay(services, earlier_photo)
        raise


async def _find_accepted(
    services: Services, key: str, fingerprint: str, sender: Sender
) -> Photo | None:
    """Return the photo that this upload has created under *key* before, or None."""
    photo_id = await services.stores.idempotency.find(key, fingerprint, sender.name)
    # If the key has no photo, the earlier attempt is still in progress, or its process has died.
    return await find_photo(services.stores.photos, photo_id)


def _came_from(photo: Photo, file: Written) -> bool:
    """Return whether *photo* has *file* as its original, or may have had it until a replacement."""
    return photo.sha256 == file.sha256 or photo.replaced_at is not None
