"""Download the pictures of many photos as one ZIP file.

A browser can only save an answer of any size without keeping it in memory if it navigates to an
address. So the page sends its choice first, and gets an address for it.
"""

import asyncio
from collections.abc import Awaitable, Sequence
from contextlib import aclosing
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final

from aiohttp import hdrs, web
from pydantic import BaseModel, ConfigDict, Field

from photo_pipeline import errors
from photo_pipeline.api.access.caller import ANYBODY
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.keys import make_token
from photo_pipeline.api.access.rules import READ
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import (
    NO_STORE,
    PHOTO_ID,
    PHOTOS,
    header,
    in_path,
    json_body,
)
from photo_pipeline.api.endpoints.pictures.finding import Asked, find_picture
from photo_pipeline.api.endpoints.pictures.sizing import next_step
from photo_pipeline.api.endpoints.pictures.stored_file import StoredFile
from photo_pipeline.api.endpoints.pictures.zipping.contents import Zip
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.photo_choice import CHOICE_BYTES, MAX_IDS, choose_some
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.stage import ORIGINAL
from photo_pipeline.http.path_prefix import PUBLIC_URL
from photo_pipeline.http.problems import json_response
from photo_pipeline.http.validation import read_body
from photo_pipeline.storage.interfaces import Download

LIFETIME: Final = timedelta(hours=1)
"""Long enough to try again what a browser lists as interrupted."""
MAX_STALL_S: Final = 120.0
"""In which a client must accept a chunk of up to 1 MiB. One that stops reading would keep its
buffers and a file for ever."""

_ZIP: Final = "application/zip"
_EXAMPLE: Final = "Vb3kQ9"


class DownloadBody(BaseModel):
    """Which picture of which photos."""

    model_config = ConfigDict(frozen=True, extra="forbid")

    photos: dict[str, Any] = Field(
        description=f"`ids`: a list of at most {MAX_IDS} ids; or parameters of `GET /photos` that "
        "find no more."
    )
    picture: str = Field(
        ORIGINAL,
        min_length=1,
        max_length=100,
        description="`original`, the name of a rendition, or a size such as `w1280`.",
    )


class DownloadDocument(BaseModel):
    """Where a browser finds the ZIP file."""

    url: str
    photos: int = Field(description="How many were chosen.")
    expires_at: datetime


_BODY: Final = json_body(
    DownloadBody,
    CHOICE_BYTES,
    required=True,
    originals={"photos": {"ids": [PHOTO_ID]}},
    pictures_for_a_website={"photos": {"folder": "Iceland"}, "picture": "w1280"},
)
_ANSWER: Final = Response(
    "The ZIP file.",
    {_ZIP: {"type": "string", "format": "binary"}},
    {
        "Content-Disposition": header(
            "A name to save it by.", 'attachment; filename="photos-2026-12-24.zip"'
        ),
        **NO_STORE,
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


@Endpoint(
    "POST /photos/download",
    READ,
    PHOTOS,
    "Return a picture of each photo in one ZIP file, which is written while it is sent. Files are "
    "called as they were uploaded, in their folders. What each caller may have is the same as for "
    "single pictures. `missing photos.txt` in the ZIP says which photos are not there, and why; if "
    "that is so for all, the answer is the error of the first.",
    body=_BODY,
    responses={200: _ANSWER},
    errors=_ERRORS,
)
async def download_photos(request: web.Request) -> web.StreamResponse:
    """Download many photos as a ZIP file."""
    body = await read_body(request, DownloadBody, limit=CHOICE_BYTES)
    return await _send(request, await _checked(request, body))


@Endpoint(
    "POST /downloads",
    READ,
    PHOTOS,
    "Return an address at which a browser finds the ZIP file of `POST /photos/download`. So it can "
    "save gigabytes without keeping them in memory. The address needs a key or session with the "
    f"scope `read`, and is valid for {LIFETIME // timedelta(minutes=1)} minutes.",
    body=_BODY,
    responses={
        201: Response(
            "Created.",
            DownloadDocument,
            {"Location": header("The address.", f"/downloads/{_EXAMPLE}"), **NO_STORE},
        )
    },
    errors=_ERRORS,
)
async def prepare_download(request: web.Request) -> web.Response:
    """Prepare a download for a browser."""
    body = await read_body(request, DownloadBody, limit=CHOICE_BYTES)
    chosen = await _checked(request, body)
    token, _ = make_token()
    download = Download(
        id=token,
        photos=tuple(chosen.photo_ids),
        picture=body.picture,
        expires_at=utc_now() + LIFETIME,
    )
    await request.app[SERVICES].stores.downloads.add(download)
    answer = DownloadDocument(
        url=request.app[PUBLIC_URL].http(f"/downloads/{token}"),
        photos=len(download.photos),
        expires_at=download.expires_at,
    )
    headers = {hdrs.LOCATION: answer.url, hdrs.CACHE_CONTROL: "no-store"}
    return json_response(answer, status=201, headers=headers)


@Endpoint(
    "GET /downloads/{id}",
    READ,
    PHOTOS,
    "Return the ZIP file of a prepared download, as `POST /photos/download` does.",
    parameters=(in_path("id", "The last part of the address.", _EXAMPLE),),
    responses={200: _ANSWER},
    errors=(errors.UnknownDownloadError, errors.StoreUnavailableError),
    allow_head=False,
)
async def fetch_download(request: web.Request) -> web.StreamResponse:
    """Fetch a prepared download."""
    download = await request.app[SERVICES].stores.downloads.find(request.match_info["id"])
    if download is None:
        raise errors.UnknownDownloadError("there is no such download (any more): begin it again")
    return await _send(request, _zip(request, download.photos, download.picture))


async def _checked(request: web.Request, body: DownloadBody) -> Zip:
    """Return the ZIP that *body* describes, or raise the error that leaves it empty."""
    photo_ids = await choose_some(body.photos, request.app[SERVICES])
    if not photo_ids:
        raise errors.UnknownPhotoError("no photo matches")
    chosen = _zip(request, photo_ids, body.picture)
    await chosen.check()
    return chosen


def _zip(request: web.Request, photo_ids: Sequence[str], picture: str) -> Zip:
    services = request.app[SERVICES]
    return Zip(
        photos=services.stores.photos,
        blobs=services.blobs,
        photo_ids=photo_ids,
        find=partial(_find, request, picture),
    )


async def _find(request: web.Request, picture: str, photo: Photo) -> StoredFile:
    listed = photo.rendition(picture) is not None

    async def signed_for_s() -> int:
        # Lists give everybody who may read them the signed addresses of renditions.
        if listed or caller_of(request) is not ANYBODY:
            return 0
        raise errors.InvalidSignatureError(f"{picture!r} of photo {photo.id} needs a key")

    name = picture if listed else next_step(picture)
    return await find_picture(Asked(request, name, signed_for_s), photo)


async def _send(request: web.Request, chosen: Zip) -> web.StreamResponse:
    headers = {
        hdrs.CONTENT_TYPE: _ZIP,
        hdrs.CONTENT_DISPOSITION: f'attachment; filename="photos-{utc_now():%Y-%m-%d}.zip"',
        hdrs.CACHE_CONTROL: "no-store",
        "X-Accel-Buffering": "no",  # nginx would write up to a gigabyte to its disk
    }
    response = web.StreamResponse(headers=headers)
    async with aclosing(chosen.stream()) as chunks:
        first = await anext(chunks)  # before the status line, so that an error has its own
        await response.prepare(request)
        await _unless_stalled(response.write(first))
        async for chunk in chunks:
            await _unless_stalled(response.write(chunk))
    await _unless_stalled(response.write_eof())
    return response


async def _unless_stalled(write: Awaitable[None]) -> None:
    """Await *write*; raise ConnectionError if the client has left or stopped reading."""
    try:
        async with asyncio.timeout(MAX_STALL_S):
            await write
    except TimeoutError:
        raise ConnectionAbortedError("the client has stopped reading") from None
