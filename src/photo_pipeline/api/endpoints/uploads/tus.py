"""Resumable uploads with the protocol tus 1.0.0 (https://tus.io/protocols/resumable-upload).

Only the caller that started an upload may continue it; the field ``holder`` names that caller. The
upload's *writer* is the one request that is appending bytes at the moment.

Hand-written because most of it is this service's rules: callers, limits and storage. aiohttp-tus
was last released in 2022, and reads each request into memory.
"""

import asyncio
import re
from contextlib import suppress
from dataclasses import replace
from email.utils import formatdate
from typing import Final
from urllib.parse import quote

from aiohttp import hdrs, web

from photo_pipeline import errors
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import caller_of, received_at
from photo_pipeline.api.access.rules import PUBLIC, UPLOAD, UPLOAD_OR_OPERATE, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import PHOTO_ID, PHOTOS, header, in_header, in_path
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.uploads.description import REFUSALS
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.owner_limits import DailyRun
from photo_pipeline.api.uploading.acceptance import counting_refusals
from photo_pipeline.api.uploading.admission import UPLOAD_LIMITER
from photo_pipeline.api.uploading.appending import Appender
from photo_pipeline.api.uploading.checks import check_limits, preset_for_upload
from photo_pipeline.api.uploading.fixed_fields import apply_fixed_fields
from photo_pipeline.api.uploading.form import (
    Form,
    check_size,
    read_query_fields,
    read_tus_metadata,
    refuse_ignored_privacy,
)
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import new_photo_id
from photo_pipeline.domain.values.owners import daily_counter
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL, public_path
from photo_pipeline.runtime.http.problems import problem_of
from photo_pipeline.runtime.http.validation import PRIVATE
from photo_pipeline.storage.mongo.access.resumable_uploads import (
    IDLE_AFTER_S,
    MAX_UNFINISHED,
    ResumableUpload,
)

VERSION: Final = "1.0.0"
EXTENSIONS: Final = "creation,creation-with-upload,expiration,termination"
CONTENT_TYPE: Final = "application/offset+octet-stream"
IGNORED: Final = "Ignored-Parameters"
MAX_ECHO_LENGTH: Final = 2048  # nginx refuses a response with more than 4 kB of headers
MAX_IGNORED_LENGTH: Final = 1024  # for the same reason
# How often HEAD reads the upload again while it waits for a writer; see _wait_for_writer.
MIN_POLLS: Final = 3
MAX_POLLS: Final = 30
POLL_INTERVAL_S: Final = 0.15


@Endpoint("OPTIONS /tus/", PUBLIC, PHOTOS)
async def describe_tus(request: web.Request) -> web.Response:
    """Describe resumable uploads."""
    max_bytes = request.app[SERVICES].settings.http.max_upload_bytes
    headers = {"Tus-Extension": EXTENSIONS, "Tus-Max-Size": str(max_bytes)}
    return web.Response(status=204, headers=headers)


@Endpoint("POST /tus/", for_owners(UPLOAD), PHOTOS)
async def create_resumable_upload(request: web.Request) -> web.Response:
    """Begin a resumable upload."""
    services = request.app[SERVICES]
    with counting_refusals(services):
        _require_version(request)
        length = _read_length(request)
        form = await read_tus_metadata(request.headers.get("Upload-Metadata", ""))
        read_query_fields(request, form)
        refuse_ignored_privacy(request, form)
        upload = await _new_upload(request, length, form)
        await services.stores.resumable_uploads.add(upload)
        try:
            await _hold_quota(request, upload)
            if request.body_exists:
                appender = Appender(request, upload)
                await _append(request, appender, offset=0)
                upload = appender.upload
            if request.transport is None:  # the client has disconnected
                raise ConnectionResetError
        except errors.PhotoPipelineError, ConnectionError:
            # The client never learns the upload's URL, so it could not resume the upload.
            await services.stores.resumable_uploads.discard(upload.id, services.blobs)
            raise
    headers = _progress_headers(upload)
    headers[hdrs.LOCATION] = request.app[PUBLIC_URL].http(f"/tus/{upload.id}")
    if form.ignored:
        headers[IGNORED] = _ignored_names(form)
    return web.Response(status=201, headers=headers)


def _read_length(request: web.Request) -> int:
    """Return the size of the file that *request* announces, or refuse the request."""
    if "Upload-Defer-Length" in request.headers and "Upload-Length" not in request.headers:
        raise errors.InvalidRequestError("a deferred length is not supported: send Upload-Length")
    length = _read_number(request, "Upload-Length")
    if "Upload-Concat" in request.headers:  # the first piece would become a truncated photo
        raise errors.InvalidRequestError("send a photo in one piece: switch off parallel uploads")
    if not length:
        raise errors.EmptyFileError
    check_size(length, request.app[SERVICES].settings.http.max_upload_bytes)
    return length


async def _new_upload(request: web.Request, length: int, form: Form) -> ResumableUpload:
    """Return the record of a new upload, unless its fields or the caller's limits refuse it."""
    services = request.app[SERVICES]
    caller = caller_of(request)
    sender = Sender.of_caller(caller)
    # Refuse early what ``check_file`` would refuse after the last byte.
    apply_fixed_fields(form)
    preset = await preset_for_upload(services, sender, form)
    form.preset = preset.name
    await check_limits(services, sender, form.owner, length)
    await request.app[UPLOAD_LIMITER].check_space(length)
    await _limit_unfinished(request, sender)
    metadata = request.headers.get("Upload-Metadata", "")
    can_echo = metadata.isascii() and len(metadata) <= MAX_ECHO_LENGTH
    return ResumableUpload(
        id=new_photo_id(),
        holder=_holder(request),
        owner=form.owner,
        length=length,
        form=form.stored(),
        metadata_header=metadata if can_echo else "",
    )


async def _limit_unfinished(request: web.Request, sender: Sender) -> None:
    """Limit how many unfinished uploads the caller has.

    The daily limits count only finished photos, so a caller could begin any number of uploads.
    The same numbers therefore also limit unfinished uploads. At the limit, discard idle uploads to
    make room, or raise DailyLimitError if none is idle.
    """
    services = request.app[SERVICES]
    owner_limit = await DailyRun(services, sender.owner).limit()
    limits = [sender.limits.max_per_day, owner_limit]
    if sender.owner:
        limits.append(MAX_UNFINISHED)
    limit = min(filter(None, limits), default=None)
    if limit is None:
        return
    uploads = services.stores.resumable_uploads
    holder = _holder(request)
    while await uploads.unfinished(holder) >= limit:
        if not await uploads.discard_longest_idle(holder, services.blobs):
            message = f"{limit} uploads are unfinished; finish or terminate one"
            raise errors.DailyLimitError(message, retry_after_s=int(IDLE_AFTER_S))


async def _hold_quota(request: web.Request, upload: ResumableUpload) -> None:
    """Reserve room for *upload* in the quota of its owner, if it has one."""
    if not upload.owner:
        return
    owners = request.app[SERVICES].stores.owners
    await owners.hold(upload.owner, upload.id, upload.length, upload.expires_at)
    if await owners.revoked_since(upload.owner, received_at(request)):
        # The owner was erased during this request, and the erasure may have missed this upload.
        raise errors.OwnerErasedError


def _ignored_names(form: Form) -> str:
    """List the ignored fields for a header. Clients choose the names, so they are escaped."""
    names = set()
    for name in form.ignored:
        outer_name, _, _ = name.partition(".")  # "sidecar" of "sidecar.title"
        names.add(quote(outer_name or name, safe=""))
    listed = ", ".join(sorted(names))
    if len(listed) > MAX_IGNORED_LENGTH:  # cut the list after the last name that fits
        listed, _, _ = listed[:MAX_IGNORED_LENGTH].rpartition(", ")
    return listed


@Endpoint("HEAD /tus/{id}", for_owners(UPLOAD), PHOTOS)
async def get_upload_offset(request: web.Request) -> web.Response:
    """Read the offset of a resumable upload."""
    upload = await _wait_for_writer(request)
    appender = Appender(request, upload)
    status = await appender.finish_if_accepted()
    upload = appender.upload
    if status is PhotoStatus.DELETED:  # let the client send the same file anew
        gone = problem_of(request, errors.PhotoDeletedError())
        gone.headers["Photo-Id"] = upload.id
        return gone
    headers = _progress_headers(upload)
    headers["Upload-Length"] = str(upload.length)
    if upload.metadata_header:
        headers["Upload-Metadata"] = upload.metadata_header
    return web.Response(headers=headers)


@Endpoint("GET /tus/{id}", for_owners(UPLOAD), PHOTOS, allow_head=False)
async def get_upload_offset_through_cache(request: web.Request) -> web.StreamResponse:
    """Read the offset of a resumable upload with GET."""
    return await get_upload_offset.handler(request)


async def _wait_for_writer(request: web.Request) -> ResumableUpload:
    """Wait briefly until no request is appending to the upload, and return the upload.

    A client asks for the offset right after its PATCH was cut off. The API may still be storing
    the bytes of that PATCH, so the offset would be outdated and the next chunk refused. The PATCH
    may not even have registered as the writer yet, so poll at least MIN_POLLS times.
    """
    upload = await _find(request)
    for polls in range(MAX_POLLS):
        if upload.finished:
            break
        if polls >= MIN_POLLS and not upload.writer:
            break
        await asyncio.sleep(POLL_INTERVAL_S)
        upload = await _find(request)
    return upload


@Endpoint("PATCH /tus/{id}", for_owners(UPLOAD), PHOTOS)
async def continue_upload(request: web.Request) -> web.Response:
    """Continue a resumable upload."""
    try:
        with counting_refusals(request.app[SERVICES]):
            upload = await _find(request)
            appender = Appender(request, upload)
            offset = _read_number(request, "Upload-Offset")
            await _append(request, appender, offset)
    except (errors.WrongOffsetError, errors.StalledChunkError) as error:
        return await _problem_with_offset(request, error)
    headers = _progress_headers(appender.upload)
    if late_fields := _late_fields(request):
        headers[IGNORED] = late_fields
    return web.Response(status=204, headers=headers)


def _late_fields(request: web.Request) -> str:
    """List the fields in the query of a PATCH. Only the creation of an upload sets its fields."""
    form = Form()
    read_query_fields(request, form)
    if form.private:
        form.ignore(PRIVATE, "the upload has begun")
    return _ignored_names(form)


async def _problem_with_offset(request: web.Request, error: Exception) -> web.Response:
    """Report *error* with the offset at which to continue, for clients that retry without HEAD."""
    response = problem_of(request, error)
    with suppress(errors.UnknownUploadAddressError):  # the upload has ended, so it has no offset
        upload = await _find(request)  # another request may have changed it
        appender = Appender(request, upload)
        await appender.finish_if_accepted()
        response.headers.update(_progress_headers(appender.upload))
    return response


@Endpoint("DELETE /tus/{id}", for_owners(UPLOAD_OR_OPERATE), PHOTOS)
async def terminate_upload(request: web.Request) -> web.Response:
    """Terminate a resumable upload."""
    services = request.app[SERVICES]
    is_operator = Scope.OPERATE in caller_of(request).scopes
    upload = await _find(request, of_anybody=is_operator)
    await services.stores.resumable_uploads.discard(upload.id, services.blobs)
    return web.Response(status=204)


@Endpoint("POST /tus/{id}", for_owners(UPLOAD), PHOTOS)
async def override_method(request: web.Request) -> web.StreamResponse:
    """Continue or terminate a resumable upload with POST."""
    for endpoint in (get_upload_offset, continue_upload, terminate_upload):
        if request.headers.get("X-HTTP-Method-Override") == endpoint.method:
            return await endpoint.handler(request)
    raise errors.InvalidRequestError("X-HTTP-Method-Override must be HEAD, PATCH or DELETE")


async def set_tus_headers(request: web.Request, response: web.StreamResponse) -> None:
    """Name the protocol's version in every response, also in errors and CORS preflights."""
    if public_path(request).startswith(f"{request.app[PUBLIC_URL].path}/tus"):
        response.headers.update({"Tus-Resumable": VERSION, "Tus-Version": VERSION})
        # Do not reuse connections. If a reused connection breaks, browsers silently repeat the
        # PATCH at its outdated offset.
        response.headers[hdrs.CONNECTION] = "close"
        response.force_close()  # at this point, aiohttp no longer sets the header itself


def _require_version(request: web.Request) -> None:
    if request.headers.get("Tus-Resumable") != VERSION:
        raise errors.TusVersionError(f"send Tus-Resumable: {VERSION}, as tus clients do")


def _holder(request: web.Request) -> str:
    """Return the name under which the caller's uploads are stored.

    The name stays the same if the caller gets a new key or token, so it can still resume.
    """
    sender = Sender.of_caller(caller_of(request))
    if sender.owner:
        return daily_counter(sender.owner)  # the text "owner <hash>", which no key has as its name
    return sender.name


async def _find(request: web.Request, *, of_anybody: bool = False) -> ResumableUpload:
    """Return the upload that the path names. By default, it must be the caller's own."""
    _require_version(request)
    holder = None if of_anybody else _holder(request)
    uploads = request.app[SERVICES].stores.resumable_uploads
    if upload := await uploads.find(request.match_info["id"], holder):
        return upload
    raise errors.UnknownUploadAddressError("there is no such upload, or it has expired")


async def _append(request: web.Request, appender: Appender, offset: int) -> None:
    if request.content_type != CONTENT_TYPE:
        raise errors.WrongContentTypeError(f"the Content-Type must be {CONTENT_TYPE}")
    await appender.finish_if_accepted()
    if offset != appender.upload.offset:
        raise errors.WrongOffsetError(f"the upload is at the offset {appender.upload.offset}")
    if not appender.upload.finished:
        await appender.append(Sender.of_caller(caller_of(request)))


def _read_number(request: web.Request, name: str) -> int:
    text = request.headers.get(name, "")
    if not re.fullmatch("[0-9]{1,30}", text):
        raise errors.InvalidRequestError(f"{name} must be a number of bytes")
    return int(text)


def _progress_headers(upload: ResumableUpload) -> dict[str, str]:
    headers = {"Upload-Offset": str(upload.offset)}
    if upload.finished:
        headers["Photo-Id"] = upload.id
    else:
        headers["Upload-Expires"] = formatdate(upload.expires_at.timestamp(), usegmt=True)
    return headers


_REQUIRED: Final = {"required": True}
_TUS: Final = in_header("Tus-Resumable", f"Must be `{VERSION}`.", VERSION) | _REQUIRED
_LENGTH: Final = in_header("Upload-Length", "The file's size in bytes.", "30000000") | _REQUIRED
_OFFSET: Final = in_header("Upload-Offset", "The offset that `HEAD` reports.", "0") | _REQUIRED
_METADATA: Final = in_header("Upload-Metadata", "Values are base64.", "name YS5qcGc=,preset d2Vi")
_UPLOAD: Final = (in_path("id", "The upload's id, from its `Location`.", PHOTO_ID), _TUS)
# These endpoints declare no request body, because client generators refuse CONTENT_TYPE. So the
# errors that a body would imply are listed here.
_REFUSALS: Final = (
    errors.InvalidRequestError,
    errors.BodyTooLargeError,
    errors.PresetNotAllowedError,
    errors.WrongOffsetError,
    errors.StalledChunkError,
    *(each for each in REFUSALS if each is not errors.StalledUploadError),
)
_PROGRESS: Final = {
    "Upload-Offset": header("The number of stored bytes.", 5_000_000),
    "Upload-Expires": header("The expiry.", "Tue, 10 Mar 2026 09:30:00 GMT", required=False),
    "Photo-Id": header("The photo, once it is stored durably.", PHOTO_ID, required=False),
}
_UNUSED: Final = {IGNORED: header("The fields that were not used.", "altText", required=False)}
_CREATED: Final = {
    "Location": header("The upload.", f"/tus/{PHOTO_ID}"),
    **_UNUSED,
    **_PROGRESS,
}
_ERRORS: Final = (errors.PreconditionFailedError, errors.UnknownUploadAddressError)

API_DOCS[describe_tus] = EndpointDoc(
    f"`/tus/` speaks [tus](https://tus.io/protocols/resumable-upload) {VERSION}, as Uppy does.",
    responses={204: Response("Supported.", None, {"Tus-Extension": header("A list.", EXTENSIONS)})},
)
API_DOCS[create_resumable_upload] = EndpointDoc(
    "`Upload-Metadata` has `filename` (or `name`) and the fields of `POST /upload/`. The body may "
    "begin the file, as with `PATCH`. Only the same key or owner can continue. If a quota has no "
    "room, the owner's uploads that have been idle for a minute are discarded, oldest first.",
    parameters=(_TUS, _LENGTH, _METADATA),
    responses={201: Response("Created.", None, _CREATED)},
    errors=(errors.PreconditionFailedError, *_REFUSALS),
)
API_DOCS[get_upload_offset] = EndpointDoc(
    "Return the offset at which to continue. A finished upload has `Photo-Id` for another day.",
    parameters=_UPLOAD,
    responses={200: Response("The upload.", None, _PROGRESS)},
    errors=(*_ERRORS, errors.PhotoDeletedError),
)
API_DOCS[get_upload_offset_through_cache] = replace(
    API_DOCS[get_upload_offset], text="Respond as to `HEAD`, which many caches turn into `GET`."
)
API_DOCS[continue_upload] = EndpointDoc(
    f"Append the body, of the type `{CONTENT_TYPE}`, even if it is cut off. The last byte creates "
    "the photo, as `POST /upload/` does, with the preset and the fixed fields of the token that "
    "sends this byte. A refused file ends the upload. After `409` or `423`, continue at the "
    "`Upload-Offset` of the response.",
    parameters=(*_UPLOAD, _OFFSET),
    responses={204: Response("Stored.", None, _UNUSED | _PROGRESS)},
    errors=(*_ERRORS, *_REFUSALS),
)
API_DOCS[override_method] = EndpointDoc(
    "Act as the method in `X-HTTP-Method-Override`, for clients that cannot send that method.",
    parameters=_UPLOAD,
    responses={200: Response("As for `HEAD`."), 204: Response("As for `PATCH` or `DELETE`.")},
    errors=API_DOCS[continue_upload].errors,
)
API_DOCS[terminate_upload] = EndpointDoc(
    "Discard an upload, and free its share of the quota. The photo of a finished upload stays. "
    "With the `operate` scope, a key can discard anybody's upload.",
    parameters=_UPLOAD,
    responses={204: Response("Discarded.")},
    errors=(*_ERRORS, errors.BlobUnavailableError),
)
