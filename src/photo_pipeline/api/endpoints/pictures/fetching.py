"""Serve originals and renditions, if the client may have them.

A photo is *stale* if it was not read from the primary of MongoDB, as during a failover.
"""

from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from typing import Final

import structlog
from aiohttp import hdrs, web

from photo_pipeline import errors
from photo_pipeline.api.access.control import (
    caller_of,
    comes_from_visitor,
    has_key_to_read,
    if_open,
    picture_path,
    seconds_left,
)
from photo_pipeline.api.access.rules import EDIT, PUBLIC, READ_OR_SIGNED, REVIEW, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import ID, PHOTOS, TEXT, header, in_path, in_query
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.pictures import description
from photo_pipeline.api.endpoints.pictures.attachments import as_attachment, requested_name
from photo_pipeline.api.endpoints.pictures.caching import (
    OUTDATED_CACHE,
    PLAIN_CACHE,
    PRIVATE_CACHE,
    REVIEW_CACHE,
    STALE_MAX_AGE_S,
    VERSIONED_CACHE,
    ByKey,
    BySignature,
    gated_cache,
    signed_cache,
)
from photo_pipeline.api.endpoints.pictures.finding import PictureRequest, find_picture
from photo_pipeline.api.endpoints.pictures.purgeable import make_purgeable, purgeable_policy
from photo_pipeline.api.endpoints.pictures.sending import RESERVED_RENDITION, send_file
from photo_pipeline.api.endpoints.pictures.sizing import Lookup
from photo_pipeline.api.endpoints.pictures.stored_file import (
    StoredFile,
    original_file,
    rendition_file,
)
from photo_pipeline.api.http.origins import allow_any_origin
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.pictures.served_photos import NEEDS_PRIMARY, Served
from photo_pipeline.domain.photo import Removal
from photo_pipeline.domain.rules.removal.trash import require_restorable, thumbnail_of, undeleted
from photo_pipeline.domain.rules.sizes.on_demand import WIDTHS
from photo_pipeline.domain.values.pictures.content_credentials import CONTENT_TYPE
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.views.document import VERSION
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.urls.signed_urls import EXPIRY, SHARE, SIGNATURE
from photo_pipeline.storage.blobs import is_size

log = structlog.get_logger()

type Find = Callable[[web.Request, Served, Lookup], Awaitable[StoredFile]]

_SIGNATURE_ERRORS: Final = (errors.InvalidSignatureError, errors.SignatureExpiredError)


@Endpoint("GET /photos/{id}/original", for_owners(READ_OR_SIGNED), PHOTOS)
async def get_original(request: web.Request) -> web.StreamResponse:
    """Fetch the original."""
    return await _respond(request, _find_picture)


@Endpoint("GET /photos/{id}/{rendition}", for_owners(PUBLIC), PHOTOS)  # websites embed renditions
async def get_rendition(request: web.Request) -> web.StreamResponse:
    """Fetch a rendition."""
    allow_any_origin(request)
    return await _respond(request, _find_picture)


@Endpoint("GET /review/{id}/{rendition}", REVIEW, PHOTOS)
async def get_reviewed_picture(request: web.Request) -> web.StreamResponse:
    """Fetch a picture under review."""
    return await _respond(request, _find_reviewed)


@Endpoint("GET /trash/{id}/thumbnail", for_owners(EDIT), PHOTOS)  # the rule of a restore
async def get_thumbnail(request: web.Request) -> web.StreamResponse:
    """Fetch the thumbnail of a photo in the trash."""
    return await _respond(request, _find_thumbnail)


async def _respond(request: web.Request, find: Find) -> web.StreamResponse:
    make_purgeable(request)
    services = request.app[SERVICES]
    photo_id = request.match_info["id"]
    served = await services.served.get(photo_id, _signing_share(request))
    # First assume that the file exists, which saves a request to the storage.
    file = await _find_file(request, find, served, Lookup.ASSUME)
    try:
        response = await _send(request, file)
    except errors.MissingBlobError as error:
        return await _respond_again(request, find, served, file, error)
    if is_size(file.key):  # record the use, so that the on-demand size is not deleted as unused
        services.sizes_in_use.note(file.key, services.stores.size_uses, services.background)
    return response


def _signing_share(request: web.Request) -> str | None:
    """Return the id of the share whose valid signature the URL has, or None."""
    share_id = request.query.get(SHARE)
    if share_id is None:
        return None
    try:
        request.app[PUBLIC_URL].signer.seconds_left(picture_path(request), request.query, share_id)
    except _SIGNATURE_ERRORS:
        return None
    return share_id


async def _respond_again(
    request: web.Request,
    find: Find,
    served: Served,
    missing_file: StoredFile,
    error: errors.MissingBlobError,
) -> web.StreamResponse:
    """Try again after the storage did not have *missing_file*.

    The file may be an on-demand size that a worker has yet to make. Or the photo may have changed
    since it was read. If neither is the case, the file is lost, and this raises *error*.
    """
    services = request.app[SERVICES]
    retry_file = None
    with suppress(errors.OverloadedError):  # no worker has made the size in time
        lookup = Lookup.SUBSTITUTE if served.stale else Lookup.WAIT
        retry_file = await _find_file(request, find, served, lookup)
    # Meanwhile a run may have replaced the file, or a request may have taken the photo down.
    latest = await services.served.get(request.match_info["id"])
    if latest.photo.revision > served.photo.revision:
        return await _respond(request, find)
    if retry_file is None:  # look once more for a stand-in, without waiting
        retry_file = await _find_file(request, find, served, Lookup.SUBSTITUTE)
    if retry_file == missing_file:  # nothing has changed, so another attempt would fail too
        if served.stale:
            raise errors.StoreUnavailableError(NEEDS_PRIMARY) from None
        await services.blobs.size(missing_file.key)  # raises if the API uses the wrong storage
        log.error("blob.missing", key=missing_file.key)
        raise error
    try:
        return await _send(request, retry_file)
    except errors.MissingBlobError:
        if not is_size(retry_file.key):
            raise
    # A worker has just removed the on-demand size to make room for others. Start over.
    return await _respond(request, find)


async def _send(request: web.Request, file: StoredFile) -> web.StreamResponse:
    cache = purgeable_policy(request, file.cache)
    if cache is not file.cache:
        file = replace(file, cache=cache)
    if (name := requested_name(request)) is not None:
        file = as_attachment(file, name)
    return await send_file(request, file)


async def _find_file(
    request: web.Request, find: Find, served: Served, lookup: Lookup
) -> StoredFile:
    """Return the file. If the photo is stale, return only a file that shared caches may keep."""
    if not served.stale:
        return await find(request, served, lookup)
    # Never serve a stale photo that is moderated, because its verdict may have changed.
    if served.photo.existing().moderation is None:
        # Do not report a refusal, because the current revision may allow the request.
        with suppress(errors.PhotoPipelineError):
            file = await find(request, served, lookup)
            if file.cache.shared:
                return replace(file, cache=file.cache.at_most(STALE_MAX_AGE_S))
    raise errors.StoreUnavailableError(NEEDS_PRIMARY)


async def _find_picture(request: web.Request, served: Served, lookup: Lookup) -> StoredFile:
    picture_request = PictureRequest(
        request,
        name=request.match_info.get("rendition", ORIGINAL),
        check_credentials=partial(_check_credentials, request, served),
        accepted=request.headers.get(hdrs.ACCEPT, ""),
        lookup=lookup,
        stale=served.stale,
        is_visitor=partial(comes_from_visitor, request, served.photo.owner),
        share=if_open(request, served.share),
    )
    return await find_picture(picture_request, served.photo.existing())


async def _find_reviewed(request: web.Request, served: Served, _: Lookup) -> StoredFile:
    photo = served.photo
    name = request.match_info["rendition"]
    if photo.removal is Removal.RESTORABLE or (photo.trash and photo.preserve_until):
        tombstone = await request.app[SERVICES].stores.photos.get(photo.id)
        photo = undeleted(tombstone)
    if not (photo.existing().moderation or photo.report_count or photo.preserve_until):
        raise errors.NotModeratedError(f"preset {photo.preset.name!r} of the photo has no gate")
    if name == ORIGINAL:
        return original_file(photo, REVIEW_CACHE)
    rendition = photo.rendition(name)
    if rendition is None:
        raise errors.UnknownRenditionError(f"photo {photo.id} has no rendition {name!r}")
    return rendition_file(photo, rendition, REVIEW_CACHE)


async def _find_thumbnail(request: web.Request, served: Served, _: Lookup) -> StoredFile:
    tombstone = await request.app[SERVICES].stores.photos.get(served.photo.id)
    if tombstone.removal is Removal.NONE:
        raise errors.UnknownRenditionError(f"photo {tombstone.id} is not in the trash")
    require_restorable(tombstone, by_owner=caller_of(request).actor.by_owner)
    photo = undeleted(tombstone)
    thumbnail = thumbnail_of(photo)
    if thumbnail is None:
        raise errors.UnknownRenditionError(f"photo {photo.id} has no rendition that may be served")
    return rendition_file(photo, thumbnail, PRIVATE_CACHE)


async def _check_credentials(request: web.Request, served: Served) -> BySignature | ByKey:
    """Return how the request is authorized for a picture that is not public.

    Raises InvalidSignatureError or SignatureExpiredError.
    """
    # Fail early: for a stale photo, _find_file refuses a response that shared caches may not keep.
    if served.stale and not request.app[SERVICES].settings.http.cache_signed_urls:
        raise errors.StoreUnavailableError(NEEDS_PRIMARY)
    try:
        return BySignature(seconds_left(request))
    except _SIGNATURE_ERRORS:
        if not served.stale and await has_key_to_read(request, served.photo.owner):
            return ByKey()
        raise


_HELD: Final = (errors.WithheldError, errors.HeldError, errors.AwaitingDetectionError)
_NOT_YET: Final = (errors.NotReadyError, errors.OverloadedError)
_DATES_NOTE: Final = "`If-Modified-Since` and other date conditions are ignored; use `ETag`."
_SIGNED_URL_PARAMETERS: Final = (
    in_query(EXPIRY, "When a signed URL expires, in Unix seconds.", TEXT),
    in_query(SIGNATURE, "The signature of a signed URL.", TEXT),
)

API_DOCS[get_original] = EndpointDoc(
    f"Return the uploaded file, unchanged and with its metadata. {_DATES_NOTE}",
    parameters=(ID, *_SIGNED_URL_PARAMETERS, *description.FILE_PARAMETERS),
    responses=description.file_responses(
        header(
            "Shared caches must not store it, because its metadata may contain the location. "
            "Browsers revalidate each time, with the `ETag`.",
            PRIVATE_CACHE.header,
        )
    ),
    errors=(*description.FILE_ERRORS, *_HELD, *_SIGNATURE_ERRORS),
)
API_DOCS[get_rendition] = EndpointDoc(
    "Return a rendition. The preset defines a photo's renditions, and the status document lists "
    "each with its `url`. If a rendition has Content Credentials in a sidecar file, append "
    "`.c2pa` to its name to get that file. The header `Link` also has this URL.\n\n"
    f"The parameter `{VERSION}` in that `url` identifies the file's content, so caches may "
    "keep it forever. If another run replaces the rendition, the status document has a new "
    "`url`; the old URL then returns the new file, which caches must revalidate.\n\n"
    f"A size such as `w800` gives the photo in that width: {', '.join(map(str, WIDTHS))}. Other "
    "widths redirect to the next larger width, or to the largest. `w800-16x9` is a crop in one of "
    "the `PHOTO_ASPECT_RATIOS`. A height such as `h600` and a box such as `800x600` need a "
    "signed URL. A photo is never enlarged. The extension `.avif`, "
    "`.webp`, `.jpg`, `.jpeg` or `.png` selects the format. Otherwise the header `Accept` "
    "decides, with its `q`: AVIF or WebP if it names them, else JPEG (PNG for a transparent "
    "photo). A picture keeps its format if a conversion would enlarge it, or lose an HDR gain map "
    "or Content Credentials. Any picture is immutable with the photo's `picture_version` as "
    f"`{VERSION}`, and an uncropped size also with that of its source rendition.\n\n"
    "A `reserved` rendition without a watermark needs a key, a token, a session or a signed URL. "
    "By default, other requests are redirected to its watermarked copy.\n\n"
    "If the preset requires a signed URL for the rendition, its `url` is valid for a limited "
    f"time and has the parameters `{EXPIRY}` and `{SIGNATURE}`. Requests with the `read` scope "
    f"need no signature. A guest's `url` also has `{SHARE}`, and works while that share shows the "
    f"photo. {_DATES_NOTE}",
    parameters=(
        ID,
        in_path("rendition", "The rendition's name, or a size.", "1280"),
        in_query(VERSION, "The version from the `url` in the status document.", TEXT),
        in_query(SHARE, "The share's id, in the signed URL of a guest.", TEXT),
        *_SIGNED_URL_PARAMETERS,
        *description.FILE_PARAMETERS,
    ),
    responses=description.file_responses(
        header(
            f"The example is for a URL with the current `{VERSION}`. A URL without `{VERSION}` "
            f"gets `{PLAIN_CACHE.header}`, and an outdated URL gets `{OUTDATED_CACHE.header}`. "
            f"If the preset has a gate, the value is `{PRIVATE_CACHE.header}`, or "
            f"`{gated_cache(300).header}` with `PHOTO_PURGE_URLS`; `PHOTO_GATED_MAX_AGE_S` sets "
            "that time. A signed URL is cached until it expires, as in "
            f"`{signed_cache(3600).header}`; "
            "`PHOTO_CACHE_SIGNED_URLS` makes it `public`. A download, or a path with "
            "percent-encoding or a trailing slash, is never `public`.",
            VERSIONED_CACHE.header,
        ),
        {**description.IMAGE, CONTENT_TYPE: description.IMAGE["image/*"]},
        Link=header(
            "The Content Credentials, if they are in a sidecar file.",
            f'<320.c2pa?{VERSION}=07ca>; rel="c2pa-manifest"',
            required=False,
        ),
        **{
            RESERVED_RENDITION: header(
                "A signed size is smaller than requested, because sizes are made from public "
                "renditions. Sign the URL of this larger, reserved rendition instead.",
                "2048",
                required=False,
            )
        },
    )
    | {307: description.TO_WATERMARKED_COPY},
    errors=(
        *description.FILE_ERRORS,
        *_HELD,
        errors.UnknownRenditionError,
        *_NOT_YET,
        *_SIGNATURE_ERRORS,
    ),
)
API_DOCS[get_thumbnail] = EndpointDoc(
    "Return the smallest rendition of a photo in the trash that is not withheld or held. The "
    "photo's `links.thumbnail` has this URL if there is such a rendition. Whoever may restore the "
    "photo may fetch it, so an owner's token gets only what that owner has deleted.",
    parameters=(ID, *description.FILE_PARAMETERS),
    responses=description.file_responses(
        header("Shared caches must not store it, and browsers revalidate.", PRIVATE_CACHE.header)
    ),
    errors=(*description.FILE_ERRORS, errors.UnknownRenditionError),
)
API_DOCS[get_reviewed_picture] = EndpointDoc(
    "Return the `original` or a rendition of a photo that has a verdict or a report, even while "
    "the photo is held. A preserved photo is returned even after its deletion or erasure. This "
    "endpoint is for moderators. If you use no API keys, restrict `/review` at your proxy.",
    parameters=(
        ID,
        in_path("rendition", "`original`, or the rendition's name.", "1280"),
        *description.FILE_PARAMETERS,
    ),
    responses=description.file_responses(header("Caches must not store it.", REVIEW_CACHE.header)),
    errors=(*description.FILE_ERRORS, errors.UnknownRenditionError, errors.NotModeratedError),
)
