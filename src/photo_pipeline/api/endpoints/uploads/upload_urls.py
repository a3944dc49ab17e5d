"""Accept direct uploads from web pages, at single-use upload URLs.

The web page needs no key, because a caller with a key has created the URL. The URL contains the id
of its photo, and ids are unique. So a URL creates at most one photo, even across API replicas.
"""

from datetime import datetime, timedelta
from functools import partial
from typing import Annotated, Final

from aiohttp import hdrs, web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.api_keys.keys import make_token
from photo_pipeline.api.access.control import call_for, caller_of
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.access.end_users.upload_urls import TOKEN, upload_url
from photo_pipeline.api.access.rules import PUBLIC, UPLOAD
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import (
    NO_STORE,
    PHOTO_ID,
    PHOTOS,
    TEXT,
    header,
    in_path,
    in_query,
    json_body,
)
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.endpoints.uploads.description import (
    IDEMPOTENCY_KEY,
    REFUSALS,
    REPLAYED_HEADER,
    form_body,
)
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.runs import Ignored, ignored_fields
from photo_pipeline.api.uploading import fixed_fields
from photo_pipeline.api.uploading.fields import FIELD_BYTES, with_text_fields
from photo_pipeline.api.uploading.form import misplaced_fields, presets_in_query
from photo_pipeline.api.uploading.form_upload import receive_form
from photo_pipeline.api.uploading.idempotency import KEY
from photo_pipeline.api.uploading.ignored_presets import refuse_ignored_presets
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import Photo, new_photo_id, utc_now
from photo_pipeline.domain.values.owners import OwnerId
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.values.texts.fields import EDITABLE
from photo_pipeline.domain.values.texts.table import Trait
from photo_pipeline.domain.values.uploads.batch import MAX_BATCH_LENGTH
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import BODY_BYTES, read_body
from photo_pipeline.runtime.settings.field_types import Bytes, Seconds
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.mongo.access.credentials import EXPIRED_URL_RETENTION, StoredUploadUrl
from photo_pipeline.storage.photos import find_photo

CREATE_BODY_BYTES: Final = 8 * FIELD_BYTES + BODY_BYTES  # fits JSON-escaped metadata and texts
DEFAULT_LIFETIME_S: Final = 3600
MAX_LIFETIME_S: Final = 86_400  # a web page rarely stays open for more than a day


@with_text_fields(Trait.FIXABLE, fixed_fields.fixed_text)
class UploadAddressBody(BaseModel, frozen=True, extra="forbid"):
    """What may be uploaded, and for how long."""

    preset: str | None = Field(
        default=None, max_length=100, description="Defaults to the preset `default`."
    )
    metadata: fixed_fields.FixedMetadata = Field(
        default_factory=dict, description="Your own data about the photo, as in `/upload/`."
    )
    batch: fixed_fields.FixedBatch | None = Field(
        default=None, description=f"As in `/upload/`: at most {MAX_BATCH_LENGTH} characters."
    )
    owner: OwnerId | None = Field(
        default=None, description="The user to whom the photo will belong."
    )
    private: fixed_fields.FixedPrivate = None
    max_bytes: Annotated[Bytes, Field(ge=1)] | None = Field(
        default=None, description="The maximum file size. Defaults to the service's upload limit."
    )
    lifetime_s: Seconds = Field(
        default=DEFAULT_LIFETIME_S,
        ge=1,
        le=MAX_LIFETIME_S,
        description="How long the URL is valid.",
    )


class FollowLinks(BaseModel):
    """The URLs at which a browser follows the photo's progress without a key."""

    self: str = Field(description="The status document.")
    stream: str = Field(description="The WebSocket.")
    events: str = Field(description="The Server-Sent Events.")


class UploadAddressDocument(BaseModel):
    """A new upload URL; ``id`` is the id that its photo will have."""

    id: str = Field(description="The id that the photo will have.")
    url: str = Field(description="Where to send the photo.")
    expires_at: datetime = Field(description="When the URL expires.")
    max_bytes: int = Field(description="The largest file that the URL accepts.")
    links: FollowLinks
    ignored: Ignored = ()


class AcceptedFromPage(BaseModel):
    """The response to an upload without a key."""

    id: str = Field(description="The photo's id.")
    status: PhotoStatus
    filename: str = Field(description="The name of the uploaded file.")
    links: FollowLinks
    ignored: Ignored = ()


@Endpoint("POST /uploads", UPLOAD, PHOTOS)
async def create_upload_address(request: web.Request) -> web.Response:
    """Create an upload URL."""
    body = await read_body(request, UploadAddressBody, limit=CREATE_BODY_BYTES)
    services = request.app[SERVICES]
    public_url = request.app[PUBLIC_URL]
    largest = services.settings.http.max_upload_bytes
    if (body.max_bytes or 0) > largest:
        raise errors.InvalidRequestError(
            f"invalid request body: max_bytes: must be at most {largest}"
        )
    sender = Sender.of_caller(caller_of(request))
    preset = sender.preset(services.plans, body.preset)
    if not body.private:
        refuse_ignored_presets(presets_in_query(request), preset)
    await sender.check_daily_limit(services.stores.upload_counts)
    if body.owner:
        await services.stores.owners.check_quota(body.owner, 1)  # room for at least one byte
    token, digest = make_token()
    url = StoredUploadUrl(
        photo_id=new_photo_id(),
        token=digest,
        preset=preset.name,
        metadata=body.metadata,
        batch=body.batch or None,
        owner=body.owner,
        private=body.private,
        texts=body.model_dump(include=set(fixed_fields.FIXED_TEXTS), exclude_none=True),
        max_bytes=body.max_bytes or largest,
        expires_at=utc_now() + timedelta(seconds=body.lifetime_s),
        sender=sender.name,
        key_id=caller_of(request).key_id,
        max_per_day=sender.limits.max_per_day,
    )
    await services.stores.upload_urls.add(url)
    document = UploadAddressDocument(
        id=url.photo_id,
        url=public_url.http(f"/uploads/{url.photo_id}?{TOKEN}={token}"),
        expires_at=url.expires_at,
        max_bytes=url.max_bytes,
        links=_links(url.photo_id, token, public_url),
        ignored=ignored_fields(misplaced_fields(request, UploadAddressBody.model_fields)),
    )
    headers = {hdrs.LOCATION: document.url}
    return json_response(document, status=201, headers=headers)


@Endpoint("POST /uploads/{id}", PUBLIC, PHOTOS)  # the URL contains a secret
async def upload_to_address(request: web.Request) -> web.StreamResponse:
    """Upload a photo to an upload URL.

    A used URL is refused before the body is read, unless an idempotency key suggests a retry. If
    two uploads race past this check, only one of them can insert the photo.
    """
    url = await upload_url(request)
    uploaded_photo = await find_photo(request.app[SERVICES].stores.photos, url.photo_id)
    if uploaded_photo:
        may_be_retry = KEY in request.headers
        if not may_be_retry:
            raise errors.UploadAddressUsedError
    elif url.expires_at <= utc_now():
        raise errors.UploadAddressExpiredError(f"the upload URL expired at {url.expires_at:%FT%TZ}")

    async def accept_upload(request: web.Request) -> web.Response:
        respond = partial(_accepted_response, request)
        return await receive_form(request, respond, Sender.of_upload_url(url), url)

    return await call_for(EndUser.of_upload_url(url), request, accept_upload)


def _accepted_response(request: web.Request, photo: Photo, ignored: Ignored) -> web.Response:
    links = _links(photo.id, request.query[TOKEN], request.app[PUBLIC_URL])
    document = AcceptedFromPage(
        id=photo.id,
        status=PhotoStatus.QUEUED,
        filename=photo.filename,
        links=links,
        ignored=ignored,
    )
    return json_response(document, status=202, headers={hdrs.LOCATION: links.self})


def _links(photo_id: str, token: str, public_url: PublicUrl) -> FollowLinks:
    query = f"{TOKEN}={token}"
    return FollowLinks(
        self=public_url.http(f"/status/{photo_id}?{query}"),
        stream=public_url.websocket(f"/ws/{photo_id}?{query}"),
        events=public_url.http(f"/events/{photo_id}?{query}"),
    )


_QUERY: Final = f"?{TOKEN}=Vb3…"

API_DOCS[create_upload_address] = EndpointDoc(
    "Return a URL to which a web page can upload one photo without a key. The photo will "
    "have the returned `id`. Pass `url` and `links` to the page. With `links`, it can read the "
    "photo's status document and streams without a key, until "
    f"{EXPIRED_URL_RETENTION // timedelta(hours=1)} hours after the URL has expired.",
    body=json_body(
        UploadAddressBody,
        CREATE_BODY_BYTES,
        required=False,
        defaults={},
        all_fields={
            "preset": "web",
            "metadata": {"album": "Iceland"},
            "batch": "order-7",
            "owner": "ada",
            "creator": "Ada Lovelace",
            "max_bytes": 20_000_000,
            "lifetime_s": 900,
        },
    ),
    responses={
        201: Response(
            "Created.",
            UploadAddressDocument,
            {"Location": header("The upload URL.", f"/uploads/{PHOTO_ID}{_QUERY}"), **NO_STORE},
        )
    },
    errors=(
        errors.UnknownPresetError,
        errors.PresetNotAllowedError,
        errors.DailyLimitError,
        errors.QuotaExceededError,
        errors.DetectionUnavailableError,
    ),
)
API_DOCS[upload_to_address] = EndpointDoc(
    "Accept the one photo of an upload URL. The URL determines its preset, metadata, batch and "
    "owner, and also `private` and any texts that were set when the URL was created. "
    "A refused or interrupted upload does not use up the URL. The URL accepts one upload at a "
    f"time. To be able to repeat an upload whose response was lost, send an `{KEY}`.",
    parameters=(
        in_path("id", "The photo's id, from the upload URL.", PHOTO_ID),
        {**in_query(TOKEN, "The token of the upload URL.", TEXT), "required": True},
        IDEMPOTENCY_KEY,
    ),
    body=form_body("file", "focal_point", *EDITABLE, "sidecar", "folder", "private"),
    responses={
        202: Response(
            "Accepted.",
            AcceptedFromPage,
            {
                "Location": header("The status document.", f"/status/{PHOTO_ID}{_QUERY}"),
                **REPLAYED_HEADER,
            },
        )
    },
    errors=(
        errors.UnknownUploadAddressError,
        errors.UploadAddressUsedError,
        errors.UploadAddressExpiredError,
        errors.UploadInProgressError,
        *REFUSALS,
    ),
)
