"""Download links: the files of a share's photos as a ZIP that needs no key, and that resumes.

Each request plans the ZIP anew from the status documents, so a takedown wins over the link.
"""

from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from typing import Final

from aiohttp import hdrs, web

from photo_pipeline import errors
from photo_pipeline.api.access.api_keys.keys import digest_of, make_token
from photo_pipeline.api.access.control import find_share
from photo_pipeline.api.access.end_users.owner_slots import OWNER_SLOTS, STREAMS
from photo_pipeline.api.access.rules import PUBLIC
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_STORE, PHOTOS, TEXT, header, in_path, in_query
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.pictures.description import CONDITIONAL_HEADERS
from photo_pipeline.api.endpoints.pictures.zipping.contents import documents
from photo_pipeline.api.endpoints.pictures.zipping.member_cache import MEMBER_CACHE, TAKEN_DOWN
from photo_pipeline.api.endpoints.pictures.zipping.plan import Member, ZipPlan, member_of
from photo_pipeline.api.endpoints.pictures.zipping.readiness import (
    find_link_obstacle,
    refuse_unready,
)
from photo_pipeline.api.endpoints.pictures.zipping.response import ZIP, send_chunks, zip_headers
from photo_pipeline.api.http.ranges import ByteRange, not_modified, requested_part
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.search.photo_choice import PhotoChoice, undecided_ids
from photo_pipeline.domain.rules.index_keys import filename_key
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.values.owners import owner_hash
from photo_pipeline.domain.values.stage import DELIVERY
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.storage.mongo.access.credentials import Download

SECRET: Final = "secret"  # noqa: S105  # a query parameter, because paths are logged
DEFAULT_FILENAME: Final = "photos.zip"

_ENDED: Final = "there is no such download link, or its share has ended"
_CANNOT_RESUME: Final = (
    "your part may belong to another ZIP file; delete it and begin again, or send If-Range"
)


async def choose_members(
    choice: PhotoChoice, found_ids: Sequence[str], share: Share, services: Services
) -> list[str]:
    """Return those *found_ids* that *share* shows. Raise an error if a wanted photo has no file.

    A photo that was taken down is not wanted, unless *choice* lists its id or its file name.
    """
    photo_ids = list(dict.fromkeys((*found_ids, *await undecided_ids(choice, services, share))))
    missing_picks = {filename_key(name): name for name in choice.query.filename}
    found = frozenset(found_ids)
    chosen = []
    unready = []
    async for photo_id, photo in documents(services.stores.photos, photo_ids):
        if photo and (obstacle := find_link_obstacle(photo, share)):
            unready.append(obstacle.describe(photo))
        elif photo and photo_id in found and share.shows(photo):
            member_of(photo_id, photo, share)  # raises if it has no file
            chosen.append(photo_id)
            missing_picks.pop(filename_key(photo.filename), None)
        elif choice.ids is not None:
            raise errors.UnknownPhotoError(f"the share has no photo {photo_id}")
    refuse_unready(unready)
    if missing_picks:
        names = ", ".join(map(repr, missing_picks.values()))
        raise errors.UnknownPhotoError(f"no selected photo of the share is called {names}")
    return chosen


async def create_link(
    request: web.Request,
    share: Share,
    photo_ids: Sequence[str],
    filename: str | None,
) -> str:
    """Store a link to these photos of *share*, and return its URL."""
    secret, digest = make_token()
    link = Download(
        id=digest,
        photos=tuple(photo_ids),
        picture=DELIVERY,
        expires_at=share.expires_at,
        owner_hash=owner_hash(share.owner),
        filename=filename,
        share=share.id,
    )
    await request.app[SERVICES].stores.downloads.add(link)
    return request.app[PUBLIC_URL].http(f"/downloads/{link.id}/zip?{SECRET}={secret}")


@Endpoint("GET /downloads/{id}/zip", PUBLIC, PHOTOS)
async def fetch_download_link(request: web.Request) -> web.StreamResponse:
    """Fetch a download link."""
    link = await _find_link(request)
    share = await _open_share(request, link)
    async with request.app[OWNER_SLOTS].hold(STREAMS, share.owner):
        plan = await _current_plan(request, link, share)
        etag = {hdrs.ETAG: f'"{plan.etag}"'}
        if not_modified(request, plan.etag):
            return web.Response(status=304, headers=etag)
        part = _part(request, link, plan)
        headers = zip_headers(link.filename or DEFAULT_FILENAME) | etag
        headers[hdrs.ACCEPT_RANGES] = "bytes"
        headers[hdrs.CONTENT_LENGTH] = str(part.stop - part.start)
        if request.method == hdrs.METH_HEAD:
            return web.Response(headers=headers)
        if part.start == 0:
            await _note_fetch(request, link, plan)
        if part.partial:
            headers[hdrs.CONTENT_RANGE] = f"bytes {part.start}-{part.stop - 1}/{plan.size}"
        response = web.StreamResponse(status=206 if part.partial else 200, headers=headers)
        recheck = partial(_recheck, request, link)
        chunks = plan.read(part.start, part.stop, request.app[SERVICES].blobs, recheck)
        return await send_chunks(request, response, chunks)


async def _find_link(request: web.Request) -> Download:
    digest = digest_of(request.query.get(SECRET, "")).hex()
    link = await request.app[SERVICES].stores.downloads.find(digest)
    if link is None or link.id != request.match_info["id"]:
        raise errors.UnknownDownloadError(_ENDED)
    return link


async def _open_share(request: web.Request, link: Download) -> Share:
    share = await find_share(request, link.share) if link.share else None
    if share is None:
        raise errors.UnknownDownloadError(_ENDED)
    return share


async def _current_plan(request: web.Request, link: Download, share: Share) -> ZipPlan:
    """Plan the ZIP. It has no list of the missing photos, which would name what was taken down."""
    members = await request.app[MEMBER_CACHE].current(link.photos, share)
    if not members:
        raise errors.UnknownPhotoError("no photo of this download is available")
    return ZipPlan(members)


def _part(request: web.Request, link: Download, plan: ZipPlan) -> ByteRange:
    """Return the range to send. Raise an error if the client may have a part of another ZIP.

    Chromium resumes with ``If-Range``, Firefox with ``If-Match``, and curl and wget with neither.
    wget would append the end of a whole file to its part, and takes 416 for a complete download.
    """
    names_this_zip = request.headers.get(hdrs.IF_MATCH) == f'"{plan.etag}"'
    if hdrs.IF_RANGE in request.headers or names_this_zip or link.fetched_etags == (plan.etag,):
        return requested_part(request, plan.etag, plan.size)
    with suppress(errors.RangeNotSatisfiableError):
        part = requested_part(request, plan.etag, plan.size)
        if part.start == 0:
            return part
    raise errors.PreconditionFailedError(_CANNOT_RESUME)


async def _note_fetch(request: web.Request, link: Download, plan: ZipPlan) -> None:
    """Record that a client gets the start of this ZIP. Two different ones are enough to know."""
    if plan.etag not in link.fetched_etags and len(link.fetched_etags) <= 1:
        await request.app[SERVICES].stores.downloads.note_fetch(link.id, plan.etag)


async def _recheck(request: web.Request, link: Download, planned: Member) -> Member:
    """Return the member as it is now. Once the response has begun, an error breaks it off."""
    share = await _open_share(request, link)
    photo = await request.app[SERVICES].stores.photos.get(planned.photo_id)
    member = member_of(planned.photo_id, photo, share)
    if member != planned:
        raise errors.NotReadyError(f"photo {photo.id} has changed; begin the download again")
    return member


_CONTENT: Final = {ZIP: {"type": "string", "format": "binary"}}
_CACHE_HEADERS: Final = {
    "ETag": header("Changes when any byte of the ZIP file does.", '"5d41a0c7"'),
    **NO_STORE,
}
_HEADERS: Final = {
    "Content-Disposition": header("The suggested file name.", 'attachment; filename="photos.zip"'),
    "Accept-Ranges": header("Range requests are supported.", "bytes"),
    **_CACHE_HEADERS,
}
_CONTENT_RANGE: Final = header("The range, and the size of the file.", "bytes 1024-2047/2048")

API_DOCS[fetch_download_link] = EndpointDoc(
    "Return the ZIP file of a link that `POST /downloads` has made for a share. The URL needs no "
    "credentials, and ends with the share. The response has a `Content-Length`.\n\n"
    "The ZIP omits the photos that were taken down. While another photo is being processed, waits "
    "for a moderator or has failed, the response is `503`. If a photo is taken down or changed "
    "before its turn, or the share ends, the connection breaks.\n\n"
    "A `Range` applies if `If-Range` or `If-Match` has the ZIP's `ETag`. With another `If-Range`, "
    "the response is the whole ZIP. Any other range that begins after the first byte gets `412`, "
    "unless this link has sent this ZIP from its start, and never another one.",
    parameters=(
        in_path("id", "The link's id.", "9f86d081884c7d65"),
        in_query(SECRET, "The link's secret.", TEXT),
        *CONDITIONAL_HEADERS,
    ),
    responses={
        200: Response("The ZIP file.", _CONTENT, _HEADERS),
        206: Response(
            "The requested range.", _CONTENT, _HEADERS | {"Content-Range": _CONTENT_RANGE}
        ),
        304: Response("Your copy is up to date.", headers=_CACHE_HEADERS),
    },
    errors=(
        errors.UnknownDownloadError,
        *TAKEN_DOWN,
        errors.UnknownRenditionError,
        errors.DownloadNotReadyError,
        errors.MissingBlobError,
        errors.NotReadyError,
        errors.OverloadedError,
        errors.PreconditionFailedError,
        errors.RangeNotSatisfiableError,
        errors.StoreUnavailableError,
        errors.BlobUnavailableError,
    ),
)
