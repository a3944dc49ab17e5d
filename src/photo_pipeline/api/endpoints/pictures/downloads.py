"""Download the pictures of many photos as one ZIP file.

A browser streams a response to disk only if it navigates to a URL. So the web UI first posts its
selection, and then navigates to the URL in the response.
"""

from collections.abc import AsyncIterator, Sequence
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Annotated, Any, Final
from urllib.parse import quote

from aiohttp import hdrs, web
from pydantic import AfterValidator, BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.api_keys.keys import make_token
from photo_pipeline.api.access.caller import ANYBODY
from photo_pipeline.api.access.control import caller_of, find_share, is_from_back_end
from photo_pipeline.api.access.rules import READ, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_STORE, PHOTO_ID, PHOTOS, header, in_path, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.pictures.caching import ByKey
from photo_pipeline.api.endpoints.pictures.download_links import choose_members, create_link
from photo_pipeline.api.endpoints.pictures.finding import PictureRequest, find_picture
from photo_pipeline.api.endpoints.pictures.sizing import next_step
from photo_pipeline.api.endpoints.pictures.stored_file import StoredFile
from photo_pipeline.api.endpoints.pictures.zipping.contents import Zip, documents
from photo_pipeline.api.endpoints.pictures.zipping.names import zip_name
from photo_pipeline.api.endpoints.pictures.zipping.readiness import (
    Obstacle,
    find_obstacle,
    is_reported,
    refuse_unready,
)
from photo_pipeline.api.endpoints.pictures.zipping.response import ZIP, send_chunks, zip_headers
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.photo_choice import (
    MAX_IDS,
    SELECTION_BYTES,
    Confirmation,
    PhotoChoice,
    choose_ids,
)
from photo_pipeline.api.services.search.photo_query import ambiguous_words_field
from photo_pipeline.api.services.search.visitor_search import require_public
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.shares import Share
from photo_pipeline.domain.rules.sizes.on_demand import Size
from photo_pipeline.domain.values.search.words import MAX_WORD_LENGTH
from photo_pipeline.domain.values.stage import DELIVERY, ORIGINAL
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import read_body
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.storage.mongo.access.credentials import Download

LIFETIME: Final = timedelta(hours=1)  # This is long enough to retry an interrupted download.

_CONFIRM: Final = 'If you mean all photos, send "all": true beside "photos"'
_AMBIGUOUS_WORD: Final = "Ambiguous-Word"


_ZipName = Annotated[str, Field(min_length=1, max_length=255), AfterValidator(zip_name)]


class DownloadBody(BaseModel, frozen=True, extra="forbid"):
    """The photos to download, and the picture to take from each."""

    photos: dict[str, Any] = Field(
        description=f"`ids`: a list of at most {MAX_IDS} ids; or parameters of `GET /photos` that "
        "match no more photos than that."
    )
    picture: str = Field(
        default=ORIGINAL,
        min_length=1,
        max_length=100,
        description="`original`, the name of a rendition, or a size such as `w1280`.",
    )
    all: bool = Field(
        default=False,
        description="Confirms that `photos` has no terms, and so selects everybody's photos. "
        "A key gets `400` without it; tokens and sessions do not need it.",
    )


class PreparedDownloadBody(DownloadBody, frozen=True):
    """The photos to download. With `share`, the result is a link that needs no key."""

    share: str | None = Field(
        default=None,
        description="The `id` of a share. `photos` then selects among its photos, and `picture` is "
        "`delivery`. Only a key may send it.",
    )
    filename: _ZipName | None = Field(
        default=None, description="The name under which browsers save the ZIP file."
    )


class DownloadDocument(BaseModel):
    """The URL of the ZIP file."""

    url: str = Field(description="Where to get the ZIP file.")
    photos: int = Field(description="The number of selected photos.")
    missing: int | None = Field(
        default=None,
        exclude_if=is_none,
        description="How many of them do not have the picture now. Not counted for an on-demand "
        "size or a share.",
    )
    expires_at: datetime = Field(description="When the URL expires.")
    ambiguous_words: list[str] = ambiguous_words_field()


@Endpoint("POST /photos/download", for_owners(READ), PHOTOS)
async def download_photos(request: web.Request) -> web.StreamResponse:
    """Download many photos as a ZIP file."""
    body = await read_body(request, DownloadBody, limit=SELECTION_BYTES)
    choice = PhotoChoice.parse(body.photos, request.app[SERVICES])
    zip_file = await _checked_zip(request, body, choice)
    return await _send(request, zip_file, choice.query.ambiguous_words())


@Endpoint("POST /downloads", for_owners(READ), PHOTOS)
async def prepare_download(request: web.Request) -> web.Response:
    """Prepare a download for a browser, or make a download link."""
    body = await read_body(request, PreparedDownloadBody, limit=SELECTION_BYTES)
    choice = PhotoChoice.parse(body.photos, request.app[SERVICES])
    if body.share is None:
        document = await _prepare(request, body, choice)
    else:
        document = await _prepare_link(request, body.share, body, choice)
    return json_response(document, status=201, headers={hdrs.LOCATION: document.url})


async def _prepare(
    request: web.Request, body: PreparedDownloadBody, choice: PhotoChoice
) -> DownloadDocument:
    zip_file = await _checked_zip(request, body, choice)
    is_on_demand = Size.parse(body.picture) is not None  # counting would make every picture
    missing = None if is_on_demand else await zip_file.count_missing()
    token, _ = make_token()
    download = Download(
        id=token,
        photos=tuple(zip_file.photo_ids),
        picture=body.picture,
        expires_at=utc_now() + LIFETIME,
        only_public=bool(choice.query.public),
        filename=body.filename,
    )
    await request.app[SERVICES].stores.downloads.add(download)
    return DownloadDocument(
        url=request.app[PUBLIC_URL].http(f"/downloads/{token}"),
        photos=len(download.photos),
        missing=missing,
        expires_at=download.expires_at,
        ambiguous_words=choice.query.ambiguous_words(),
    )


async def _prepare_link(
    request: web.Request, share_id: str, body: PreparedDownloadBody, choice: PhotoChoice
) -> DownloadDocument:
    if caller_of(request).end_user:
        raise errors.MissingScopeError("a download link needs a key, not a token")
    if "picture" in body.model_fields_set and body.picture != DELIVERY:
        raise errors.InvalidRequestError(f"picture: must be {DELIVERY} or left out with share")
    share = await find_share(request, share_id)
    if share is None:
        raise errors.UnknownShareError
    confirmation = Confirmation(is_given=body.all, remedy=_CONFIRM, scope="the whole share")
    photo_ids = await _chosen_ids(request, choice, confirmation, share)
    return DownloadDocument(
        url=await create_link(request, share, photo_ids, body.filename),
        photos=len(photo_ids),
        expires_at=share.expires_at,
        ambiguous_words=choice.query.ambiguous_words(),
    )


@Endpoint("GET /downloads/{id}", for_owners(READ), PHOTOS, allow_head=False)
async def fetch_download(request: web.Request) -> web.StreamResponse:
    """Fetch a prepared download."""
    download = await request.app[SERVICES].stores.downloads.find(request.match_info["id"])
    if download is None or download.share:  # a link has rules of its own
        raise errors.UnknownDownloadError("there is no such download (any more): begin it again")
    async for photo, obstacle in _obstacles(request, download.photos, download.picture):
        if obstacle is Obstacle.RUN and not is_reported(photo):
            raise errors.DownloadNotReadyError
    zip_file = _zip(request, download.photos, download.picture, only_public=download.only_public)
    return await _send(request, zip_file, filename=download.filename)


async def _checked_zip(request: web.Request, body: DownloadBody, choice: PhotoChoice) -> Zip:
    """Return the requested ZIP. Raise an error if a photo is not ready, or none has the picture."""
    photo_ids = await _chosen_ids(request, choice, _confirmation(request, body))
    # An end user cannot end a review, and must still get all other photos.
    awaited = {Obstacle.RUN} if caller_of(request).end_user else {Obstacle.RUN, Obstacle.REVIEW}
    obstacles = _obstacles(request, photo_ids, body.picture)
    refuse_unready([each.describe(photo) async for photo, each in obstacles if each in awaited])
    only_public = bool(choice.query.public)
    zip_file = _zip(request, photo_ids, body.picture, only_public=only_public)
    await zip_file.check()
    return zip_file


async def _chosen_ids(
    request: web.Request,
    choice: PhotoChoice,
    confirmation: Confirmation,
    share: Share | None = None,
) -> list[str]:
    services = request.app[SERVICES]
    photo_ids = await choose_ids(choice, services, confirmation, share=share)
    if share:
        photo_ids = await choose_members(choice, photo_ids, share, services)
    if not photo_ids:
        ambiguous = choice.query.ambiguous_words()
        notice = f"; {ambiguous[0]!r} was searched for, not excluded" if ambiguous else ""
        raise errors.UnknownPhotoError(f"no photo matches{notice}")
    return photo_ids


async def _obstacles(
    request: web.Request, photo_ids: Sequence[str], picture: str
) -> AsyncIterator[tuple[Photo, Obstacle]]:
    """Yield each photo whose *picture* is not ready, with the reason."""
    async for _, photo in documents(request.app[SERVICES].stores.photos, photo_ids):
        if photo and (obstacle := _obstacle_of(photo, picture)):
            yield photo, obstacle


def _obstacle_of(photo: Photo, picture: str) -> Obstacle | None:
    if picture == ORIGINAL and not photo.held and not photo.pending_candidate:
        return None  # no other run changes an original
    return find_obstacle(photo)


def _confirmation(request: web.Request, body: DownloadBody) -> Confirmation:
    """Only a back end must confirm, because it may pass the file on to one of its users."""
    may_be_back_end = is_from_back_end(request) or caller_of(request) is ANYBODY
    return Confirmation(is_given=body.all or not may_be_back_end, remedy=_CONFIRM)


def _zip(request: web.Request, photo_ids: Sequence[str], picture: str, *, only_public: bool) -> Zip:
    services = request.app[SERVICES]
    find = partial(_find, request, picture, only_public=only_public)
    return Zip(photos=services.stores.photos, blobs=services.blobs, photo_ids=photo_ids, find=find)


async def _find(
    request: web.Request, picture: str, photo: Photo, *, only_public: bool
) -> StoredFile:
    if only_public:  # the photo may have been hidden since it was selected
        require_public(photo)
    obstacle = _obstacle_of(photo, picture)
    # Otherwise it would get its former picture, or be said to wait for detection.
    if obstacle and (obstacle is Obstacle.FAILURE or not photo.held):
        raise errors.NotReadyError(obstacle.describe(photo))
    is_rendition = photo.rendition(picture) is not None

    async def check_credentials() -> ByKey:
        has_credentials = caller_of(request) is not ANYBODY
        # A rendition needs no key, because whoever may list photos gets its signed URL anyway.
        if is_rendition or has_credentials:
            return ByKey()
        raise errors.InvalidSignatureError(f"{picture!r} of photo {photo.id} needs a key")

    name = picture if is_rendition else next_step(picture)  # rounds up to a standard width
    return await find_picture(PictureRequest(request, name, check_credentials), photo)


async def _send(
    request: web.Request, zip_file: Zip, ambiguous: Sequence[str] = (), filename: str | None = None
) -> web.StreamResponse:
    headers = zip_headers(filename or f"photos-{utc_now():%Y-%m-%d}.zip")
    if ambiguous:  # only one short word, because proxies refuse long headers
        headers[_AMBIGUOUS_WORD] = quote(ambiguous[0][:MAX_WORD_LENGTH], safe="")
    return await send_chunks(request, web.StreamResponse(headers=headers), zip_file.stream())


_EXAMPLE: Final = "Vb3kQ9"
_EXAMPLES: Final[dict[str, Any]] = {
    "originals": {"photos": {"ids": [PHOTO_ID]}},
    "pictures_for_a_website": {"photos": {"folder": "Iceland"}, "picture": "w1280"},
}
_LINK_EXAMPLE: Final = {
    "share": "3f1c9a7be2d04c58a6b1f0e97d52c834",
    "photos": {"rating": [4, 5]},
    "filename": "Smith wedding.zip",
}
_ZIP_RESPONSE: Final = Response(
    "The ZIP file.",
    {ZIP: {"type": "string", "format": "binary"}},
    {
        "Content-Disposition": header(
            "The suggested file name.", 'attachment; filename="photos-2026-12-24.zip"'
        ),
        **NO_STORE,
    },
)
_SEARCH_RESPONSE: Final = replace(
    _ZIP_RESPONSE,
    headers={
        **_ZIP_RESPONSE.headers,
        _AMBIGUOUS_WORD: header(
            "The first word in `q` that was searched for although it starts with `-`, "
            "percent-encoded. Missing if there is none.",
            "-4k",
            required=False,
        ),
    },
)
_ERRORS: Final = (
    errors.UnknownPhotoError,
    errors.PhotoDeletedError,
    errors.UnknownRenditionError,
    errors.NotReadyError,
    errors.WithheldError,
    errors.HeldError,
    errors.AwaitingDetectionError,
    errors.InvalidSignatureError,
    errors.StoreUnavailableError,
    errors.BlobUnavailableError,
)

API_DOCS[download_photos] = EndpointDoc(
    "Return a picture of each photo in one ZIP file, which is streamed. Files keep their uploaded "
    "names and folders. The access rules are the same as for single pictures.\n\n"
    "While a selected photo is being processed or waits for a moderator, the response is `409`. "
    "An original that is served need not wait for a run, and an owner's token waits for no "
    "moderator. `missing photos.txt` in the ZIP lists the other omitted photos with the reasons; "
    "if all are missing, the response is the first photo's error.",
    body=json_body(DownloadBody, SELECTION_BYTES, **_EXAMPLES),
    responses={200: _SEARCH_RESPONSE},
    errors=_ERRORS,
)
API_DOCS[prepare_download] = EndpointDoc(
    "Return a URL for the ZIP file of `POST /photos/download`, so that a browser can "
    "save gigabytes without keeping them in memory. The URL needs a key or session with the "
    f"scope `read`, and is valid for {LIFETIME // timedelta(minutes=1)} minutes.\n\n"
    "With `share`, return a download link instead: a URL that needs no credentials, ends with the "
    "share, and resumes. Its ZIP has the rendition `delivery` of each photo, without folders. "
    "Terms skip the photos that were taken down, but nothing else is left out silently. A photo "
    "that is being processed, waits for a moderator or has failed gives `409`. An id outside the "
    "share, and a photo that lacks or withholds the rendition, fail the request too. Without "
    'terms, every caller must send `"all": true`.',
    body=json_body(PreparedDownloadBody, SELECTION_BYTES, **_EXAMPLES, download_link=_LINK_EXAMPLE),
    responses={
        201: Response(
            "Created.",
            DownloadDocument,
            {"Location": header("The URL.", f"/downloads/{_EXAMPLE}"), **NO_STORE},
        )
    },
    errors=(*_ERRORS, errors.UnknownShareError),
)
API_DOCS[fetch_download] = EndpointDoc(
    "Return the ZIP file of a prepared download, as `POST /photos/download` does. While one of its "
    "pictures is being made anew, the response is `503`.",
    parameters=(in_path("id", "The last part of the URL.", _EXAMPLE),),
    responses={200: _ZIP_RESPONSE},
    errors=(
        errors.UnknownDownloadError,
        errors.DownloadNotReadyError,
        errors.StoreUnavailableError,
    ),
)
