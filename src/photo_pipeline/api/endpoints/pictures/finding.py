"""Find the stored file of a picture, if the client may have it.

A *grant* says what authorizes the request: the picture is public, or there is a signature, a key
or a share. A *reserved* picture always needs a signature or a key. A *manifest* is the file with
the Content Credentials of a rendition.
"""

from collections.abc import Awaitable, Callable
from dataclasses import dataclass, replace
from typing import Final

from aiohttp import web
from yarl import URL

from photo_pipeline import errors
from photo_pipeline.api.endpoints.pictures import sizing
from photo_pipeline.api.endpoints.pictures.attachments import requested_name
from photo_pipeline.api.endpoints.pictures.caching import (
    PRIVATE_CACHE,
    ByKey,
    ByShare,
    BySignature,
    Grant,
    Public,
    rendition_cache,
    substitute_cache,
)
from photo_pipeline.api.endpoints.pictures.stored_file import (
    StoredFile,
    manifest_file,
    original_file,
    rendition_file,
)
from photo_pipeline.api.http.accept import accepted_formats
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo, Rendition
from photo_pipeline.domain.presets.visibility import NOT_FOR_VISITORS, Access
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.rules.sizes.on_demand import Size, SizedPicture, negotiated_picture
from photo_pipeline.domain.rules.sizes.uncropped import is_uncropped
from photo_pipeline.domain.values.pictures.content_credentials import EXTENSION, Credentials
from photo_pipeline.domain.values.stage import ORIGINAL
from photo_pipeline.domain.values.status import TERMINAL
from photo_pipeline.domain.views.document import (
    VERSION,
    legacy_picture_version,
    picture_version,
    sidecar_url,
    version,
)
from photo_pipeline.runtime.http.cache_policy import CachePolicy
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.urls.signed_urls import DOWNLOAD, SIGNATURE

_MANIFEST_SUFFIX: Final = f".{EXTENSION}"


async def _never() -> bool:
    return False


@dataclass(frozen=True, slots=True)
class PictureRequest:
    """A request for the picture *name*: ``original``, a rendition or an on-demand size.

    *check_credentials* authorizes the request for a picture that is not public, or raises
    InvalidSignatureError or SignatureExpiredError. *accepted* is the ``Accept`` header. *stale* is
    true if the photo was not read from the primary of MongoDB. If *is_visitor* returns true, the
    request for a clean rendition is redirected to the watermarked copy. *share* is the open share
    that has signed the URL, if there is one.
    """

    request: web.Request
    name: str
    check_credentials: Callable[[], Awaitable[BySignature | ByKey]]
    accepted: str = ""
    lookup: sizing.Lookup = sizing.Lookup.WAIT
    stale: bool = False
    is_visitor: Callable[[], Awaitable[bool]] = _never
    share: Share | None = None


async def find_picture(wanted: PictureRequest, photo: Photo) -> StoredFile:
    """Return the original or a rendition; raise the error that explains why there is none."""
    photo.existing()  # raises if the photo was deleted
    if wanted.name == ORIGINAL:
        return await _find_original(wanted, photo)
    name = wanted.name.removesuffix(_MANIFEST_SUFFIX)
    rendition = photo.rendition(name)
    grant = await _authorize(wanted, photo, name, rendition.stage if rendition else None)
    file = await _find_granted(wanted, photo, rendition, grant)
    if isinstance(grant, ByShare):
        return replace(file, may_redirect=False, reserved_rendition=None)
    return file


async def _find_granted(
    wanted: PictureRequest, photo: Photo, rendition: Rendition | None, grant: Grant
) -> StoredFile:
    if rendition is None:
        if file := await _find_size(wanted, photo, grant):
            return file
        raise await _missing_rendition(wanted, photo, wanted.name.removesuffix(_MANIFEST_SUFFIX))
    if wanted.name.endswith(_MANIFEST_SUFFIX):
        return _find_manifest(wanted.request, photo, rendition, grant)
    return _find_rendition(wanted.request, photo, rendition, grant)


async def _find_original(wanted: PictureRequest, photo: Photo) -> StoredFile:
    access = photo.access(ORIGINAL)
    match access:
        case Access.PUBLIC | Access.SIGNED:
            pass  # the endpoint has checked that the client may read the photo
        case Access.RESERVED:  # needs credentials even if access control is off
            await wanted.check_credentials()
        case _:
            if photo.preset.reserves(ORIGINAL):  # only an authorized client learns the reason
                await wanted.check_credentials()
            raise _refusal(photo, ORIGINAL, access)
    return original_file(photo, PRIVATE_CACHE)


def _find_rendition(
    request: web.Request, photo: Photo, rendition: Rendition, grant: Grant
) -> StoredFile:
    file = rendition_file(photo, rendition, _cache_policy(request, photo, grant, rendition))
    public_url = request.app[PUBLIC_URL]
    if rendition.credentials and isinstance(grant, BySignature):
        public_url = public_url.signing_private()  # the client has no key for the manifest
    elif rendition.credentials and isinstance(grant, ByShare):
        public_url = public_url.for_share(grant.share.id, grant.share.expires_at)
    url = sidecar_url(photo, rendition, public_url)
    return replace(file, manifest_url=url) if url else file


def _find_manifest(
    request: web.Request, photo: Photo, rendition: Rendition, grant: Grant
) -> StoredFile:
    manifest = rendition.credentials
    if manifest is None or manifest.key is None:
        raise errors.UnknownRenditionError(
            f"rendition {rendition.name!r} has no manifest beside it"
        )
    return manifest_file(rendition, manifest, _cache_policy(request, photo, grant, manifest))


async def _find_size(wanted: PictureRequest, photo: Photo, grant: Grant) -> StoredFile | None:
    """Return the on-demand size that the request names, or None if there is none."""
    request = wanted.request
    size = Size.parse(wanted.name) if photo.preset.on_demand else None
    if size is None or await _is_pending_rendition(wanted, photo, size):
        return None
    ratios = request.app[SERVICES].settings.http.aspect_ratios
    sizing.check_ratio(size, ratios)
    if isinstance(grant, Public) and size.step:  # only the standard widths need no credentials
        sizing.redirect_to_step(request, photo, wanted.name)
    elif isinstance(grant, Public):
        try:
            grant = await wanted.check_credentials()
        except errors.InvalidSignatureError:
            needs = "a height or a box needs a key, or a URL that your back end has signed"
            raise errors.InvalidSignatureError(f"{needs}; {sizing.public_crops(ratios)}") from None
    accepted = accepted_formats(wanted.accepted)
    picture = negotiated_picture(photo, size, accepted)
    if picture is None:
        return None
    # A crop moves with the focal point, so the version of its source does not identify it.
    versioned_by = None if picture.is_public_crop else picture.source
    cache = _cache_policy(request, photo, grant, versioned_by)
    if photo.status not in TERMINAL:  # a later stage may watermark or blur its source
        cache = substitute_cache(cache)
    file = await sizing.find_sized(request, picture, cache, wanted.lookup, accepted)
    larger_rendition = _larger_reserved(picture, size) if SIGNATURE in request.query else None
    return replace(file, reserved_rendition=larger_rendition) if larger_rendition else file


async def _missing_rendition(
    wanted: PictureRequest, photo: Photo, name: str
) -> errors.PhotoPipelineError:
    """Return NotReadyError if the rendition may still be made, else UnknownRenditionError."""
    is_size = False
    if photo.preset.on_demand:
        sizing.check_spelling(wanted.name)
        is_size = Size.parse(wanted.name) is not None
    if photo.status not in TERMINAL:
        # For a stale photo, assume that the rendition may come: the lookup needs the primary.
        may_come = is_size or wanted.stale
        if may_come or await will_have_rendition(wanted.request, photo.id, name):
            return errors.NotReadyError(f"rendition {name!r} is not ready yet")
    hint = "use a name from `renditions` in its status document"
    if photo.preset.on_demand:
        hint += ", or a width such as w1280.jpg"
    return errors.UnknownRenditionError(f"photo {photo.id} has no rendition {name!r}; {hint}")


async def _authorize(wanted: PictureRequest, photo: Photo, name: str, stage: str | None) -> Grant:
    """Return how the request for the picture *name* is authorized, or raise the refusal."""
    access = photo.access(name, stage)
    match access:
        case Access.PUBLIC:
            return Public()
        case Access.SIGNED if wanted.share and wanted.share.shows(photo):
            return ByShare(wanted.share)
        case Access.SIGNED | Access.RESERVED:
            return await wanted.check_credentials()
        case Access.REDIRECTED:
            await _redirect_visitor(wanted, photo)
            return await wanted.check_credentials()
        case _:
            if photo.signs(name, stage):  # only a client with a signature or key learns the reason
                await wanted.check_credentials()
            raise _refusal(photo, name, access)


async def _redirect_visitor(wanted: PictureRequest, photo: Photo) -> None:
    """Raise a redirect to the watermarked copy, if there is one and a visitor asks.

    No cache may store the redirect, because the same URL gives a key the clean picture.
    """
    copy = photo.public_copy(wanted.name)
    if copy is not None and await wanted.is_visitor():
        path = f"{wanted.request.app[PUBLIC_URL].path}/photos/{photo.id}/{copy.name}"
        query = {VERSION: version(copy)}
        if (name := requested_name(wanted.request)) is not None:
            query[DOWNLOAD] = name
        raise web.HTTPTemporaryRedirect(URL(path).with_query(query))


async def _is_pending_rendition(wanted: PictureRequest, photo: Photo, size: Size) -> bool:
    """Return whether the name of *size* belongs to a rendition that is still being made.

    This is only checked for a size that would otherwise be redirected or refused.
    """
    if photo.status in TERMINAL or SIGNATURE in wanted.request.query:
        return False
    is_plain_width = size.step and not size.ratio
    if is_plain_width and sizing.next_step(wanted.name) == wanted.name:
        return False  # a standard width is served at once
    return wanted.stale or await will_have_rendition(wanted.request, photo.id, wanted.name)


async def will_have_rendition(request: web.Request, photo_id: str, name: str) -> bool:
    """Return whether the photo's preset makes the rendition *name*.

    This reads the whole status document. Listing the renditions validates all stage parameters,
    and a picture request has read only a part of the document.
    """
    services = request.app[SERVICES]
    photo = await services.stores.photos.get(photo_id)
    return name in services.plans.renditions(photo)


def _larger_reserved(picture: SizedPicture, size: Size) -> str | None:
    """Return the reserved rendition that comes closest to *size*, if the source is too small.

    Sizes are never made from a reserved rendition. Otherwise a site that signs every URL would
    publish the picture without its watermark.
    """
    photo = picture.photo

    def is_large_enough(rendition: Rendition) -> bool:
        return rendition.width >= (size.width or 0) and rendition.height >= (size.height or 0)

    reserved = (r for r in photo.renditions if photo.access(r.name, r.stage) in NOT_FOR_VISITORS)
    larger = [r for r in reserved if r.width > picture.source.width and is_uncropped(r, photo)]
    if is_large_enough(picture.source) or not larger:
        return None
    larger.sort(key=lambda rendition: rendition.width)
    for rendition in larger:
        if is_large_enough(rendition):
            return rendition.name
    return larger[-1].name


def _cache_policy(
    request: web.Request, photo: Photo, grant: Grant, source: Rendition | Credentials | None
) -> CachePolicy:
    """Return the cache policy of *source*, or of an on-demand size that is made from it."""
    url_version = request.query.get(VERSION)
    valid_version = version(source) if source else picture_version(photo)
    if url_version not in (None, valid_version):
        # The URL does not have the expected version, but it may have another one that is still
        # valid. That includes the legacy version, which applications may have stored.
        legacy_version = legacy_picture_version(photo)
        is_rendition = isinstance(source, Rendition)
        if is_rendition and url_version in (picture_version(photo), legacy_version):
            valid_version = url_version  # a version of the whole photo also identifies this picture
        elif url_version in (legacy_version, *map(version, photo.renditions)):
            # The version is valid only for other pictures of the photo: treat it as missing.
            url_version = None
    settings = request.app[SERVICES].settings.http
    return rendition_cache(url_version, valid_version, grant, settings, moderated=photo.moderated)


def _refusal(photo: Photo, name: str, access: Access) -> errors.PhotoPipelineError:
    match access:
        case Access.PENDING:
            return errors.AwaitingDetectionError(f"detection of photo {photo.id} has not finished")
        case Access.HELD if photo.held:  # the whole photo is held, not only its original
            return errors.HeldError(
                f"photo {photo.id} is held: see moderation in its status document"
            )
        case _:
            return errors.WithheldError(f"{name!r} of photo {photo.id} is not served")
