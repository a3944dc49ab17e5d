"""Set the name, logo and quotas of owners, report their usage, and erase them."""

from base64 import b64decode, urlsafe_b64decode, urlsafe_b64encode
from functools import partial
from io import BytesIO
from typing import Annotated, Any, Final, Self

from aiohttp import hdrs, web
from pydantic import AfterValidator, BaseModel, BeforeValidator, Field, WithJsonSchema

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import OPERATE, READ
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_CACHE, OWNERS, documented_page, in_path, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http import paging
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.erasure import start_owner_erasure
from photo_pipeline.api.services.job_document import JobDocument
from photo_pipeline.api.services.owner_limits import wait_for_uploads
from photo_pipeline.api.uploading.fields import parse_credit
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.owners import MAX_NAME_LENGTH, OwnerId, StoredOwner, parse_owner
from photo_pipeline.domain.values.search.name_patterns import MAX_QUERY_LENGTH
from photo_pipeline.imaging.decode.probe import probe
from photo_pipeline.imaging.watermark.logo import MAX_LOGO_BYTES, MAX_LOGO_PIXELS
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import MAX_VALUES, read_body, read_query
from photo_pipeline.runtime.settings import MIB
from photo_pipeline.runtime.settings.field_types import Bytes
from photo_pipeline.storage.operations.recovery_records import (
    record_ban,
    record_owner_erasure,
    unless_unavailable,
)

MAX_QUOTA: Final = 2**53  # the largest integer that every JSON parser reads exactly
MAX_LISTED_UPLOADS: Final = 100
OWNER_BODY_BYTES: Final = 2 * MAX_LOGO_BYTES  # base64 with line breaks, and the other fields


def _parse_logo(text: Any) -> bytes:
    """Return the PNG file from base64 or a data URL. Only the sandbox decodes its pixels."""
    try:
        _, _, encoded = text.rpartition("base64,")  # drops the prefix of a data URL
        unpadded = "".join(encoded.split()).rstrip("=")
        padding = "=" * (-len(unpadded) % 4)  # to a multiple of four characters
        logo = b64decode(unpadded + padding, altchars=b"-_", validate=True)  # URL-safe base64 too
    except AttributeError, ValueError:  # AttributeError: *text* is not a string
        raise ValueError("must be a PNG file in base64") from None
    if len(logo) > MAX_LOGO_BYTES:
        raise ValueError(f"has {len(logo)} bytes; at most {MAX_LOGO_BYTES} are allowed")
    try:
        file_format = probe(BytesIO(logo), MAX_LOGO_PIXELS).format
    except errors.TooManyPixelsError as error:
        raise ValueError(f"is too large; scale it down. {error.message}") from None
    except errors.BadInputError as error:
        raise ValueError(f"must be a PNG file: {error.message}") from None
    if file_format != "png":
        raise ValueError(f"must be a PNG file, not {file_format.upper()}")
    return logo


_Name = Annotated[
    str, Field(max_length=MAX_NAME_LENGTH), AfterValidator(lambda name: parse_credit(name) or None)
]
_Logo = Annotated[bytes, BeforeValidator(_parse_logo), WithJsonSchema({"type": "string"})]


class OwnerBody(BaseModel, frozen=True, extra="forbid"):
    """The new values. Null removes a value, and an omitted field stays unchanged."""

    name: _Name | None = Field(default=None, description="The name that watermarks show.")
    logo: _Logo | None = Field(
        default=None, description=f"A PNG file of at most {MAX_LOGO_BYTES // MIB} MiB, in base64."
    )
    max_photos: int | None = Field(
        default=None, ge=0, le=MAX_QUOTA, description="The quota for the number of photos."
    )
    max_bytes: Annotated[Bytes, Field(ge=0, le=MAX_QUOTA)] | None = Field(
        default=None, description="The quota for the total size of the originals."
    )
    max_per_day: int | None = Field(
        default=None,
        ge=0,
        le=MAX_QUOTA,
        description="The daily limit for uploads, replacements and edits that start a run, with "
        "the owner's tokens and upload URLs. Without it, `PHOTO_OWNER_MAX_PER_DAY` applies.",
    )


class OwnerDocument(BaseModel):
    """An owner's profile, quotas and usage. Deleted photos do not count."""

    owner: str = Field(description="Your id for the user.")
    name: str | None = Field(description="The display name, as in watermarks.")
    logo: bool = Field(description="Whether the owner has a logo.")
    max_photos: int | None = Field(description="The quota of photos; null for none.")
    max_bytes: int | None = Field(description="The quota of bytes; null for none.")
    max_per_day: int | None = Field(description="Null if the default applies.")
    photos: int = Field(description="The number of photos.")
    bytes: int = Field(description="The total size of the originals.")
    reserved_photos: int = Field(
        description="The number of unfinished resumable uploads. They count against `max_photos`."
    )
    reserved_bytes: int = Field(description="Their total size, which counts against `max_bytes`.")
    unfinished_uploads: list[str] = Field(
        description=f"The ids of the oldest {MAX_LISTED_UPLOADS}, for `DELETE /tus/{{id}}`."
    )

    @classmethod
    def of(cls, owner: StoredOwner) -> Self:
        bytes_by_upload = owner.reserved
        return cls(
            owner=owner.id,
            name=owner.name,
            logo=owner.logo is not None,
            max_photos=owner.max_photos,
            max_bytes=owner.max_bytes,
            max_per_day=owner.max_per_day,
            photos=owner.usage.photos,
            bytes=owner.usage.bytes,
            reserved_photos=len(bytes_by_upload),
            reserved_bytes=sum(bytes_by_upload.values()),
            unfinished_uploads=list(bytes_by_upload)[:MAX_LISTED_UPLOADS],
        )


class OwnerPage(BaseModel):
    """A page of owners, sorted by id; ``next_cursor`` leads to the next page."""

    items: list[OwnerDocument]
    next_cursor: str | None


def _cursor(owner: StoredOwner) -> str:
    return urlsafe_b64encode(owner.id.encode()).decode().rstrip("=")


def _parse_cursor(cursor: str) -> str:
    try:
        return urlsafe_b64decode(f"{cursor}==").decode()  # surplus padding is ignored
    except ValueError:
        raise ValueError(f"must be {paging.EXPECTED_CURSOR}") from None


class OwnerQuery(paging.PageQuery):
    """The query parameters of the list of owners."""

    cursor: Annotated[str | None, BeforeValidator(_parse_cursor)] = Field(
        default=None, description=paging.CURSOR
    )
    id: tuple[OwnerId, ...] = Field(
        default=(),
        max_length=MAX_VALUES,
        description="Only this owner. Repeat it for several owners.",
    )
    q: str | None = Field(
        default=None,
        max_length=MAX_QUERY_LENGTH,
        description="Only owners whose name has words that begin with these, whatever their case "
        "and accents.",
    )


def owner_in_path(request: web.Request) -> str:
    """Return the owner that the path names, or raise InvalidRequestError."""
    try:
        return parse_owner(request.match_info["owner"])
    except ValueError as error:
        raise errors.InvalidRequestError(f"the owner {error}") from None


@Endpoint("GET /owners", READ, OWNERS)
async def list_owners(request: web.Request) -> web.Response:
    """List owners."""
    query = read_query(request, OwnerQuery)
    store = request.app[SERVICES].stores.owners
    read = partial(store.page, query.cursor, ids=query.id, name=query.q)
    owners, cursor = await paging.read_page(read, query.limit, _cursor)
    page = OwnerPage(items=list(map(OwnerDocument.of, owners)), next_cursor=cursor)
    return paging.page_response(request, "/owners", page, cursor)


@Endpoint("GET /owners/{owner}", READ, OWNERS)
async def get_owner(request: web.Request) -> web.Response:
    """Read an owner."""
    owner = await request.app[SERVICES].stores.owners.describe(owner_in_path(request))
    if owner is None:
        raise errors.UnknownOwnerError
    return json_response(OwnerDocument.of(owner), headers={hdrs.CACHE_CONTROL: "no-cache"})


@Endpoint("PUT /owners/{owner}", OPERATE, OWNERS)
async def put_owner(request: web.Request) -> web.StreamResponse:
    """Set up an owner."""
    owner = owner_in_path(request)
    body = await read_body(request, OwnerBody, limit=OWNER_BODY_BYTES)
    fields = {name: getattr(body, name) for name in body.model_fields_set}
    services = request.app[SERVICES]
    owners = services.stores.owners
    sets_ban = body.max_per_day == 0
    replaces_ban = "max_per_day" in fields and await owners.is_banned(owner)
    if sets_ban:
        fields["banned_at"] = utc_now()
    await owners.put(owner, fields)
    if sets_ban:
        await owners.revoke(owner)
    if sets_ban or replaces_ban:  # a repeated ban too, because its first record may be missing
        await record_ban(owner, services.all_stores, services.blobs, lifted=not sets_ban)
    if sets_ban:
        await wait_for_uploads(owner, services.stores)
    return await get_owner.handler(request)


@Endpoint("DELETE /owners/{owner}", OPERATE, OWNERS)
async def erase_owner(request: web.Request) -> web.Response:
    """Erase an owner."""
    services = request.app[SERVICES]
    actor = caller_of(request).actor
    job = await start_owner_erasure(owner_in_path(request), services.stores, actor)
    # If a server is unavailable, skip these two steps. The role reconcile repeats them later.
    async with unless_unavailable():
        await record_owner_erasure(job, services.all_stores, services.blobs)
        await services.stores.resumable_uploads.discard_expired(services.blobs, services.stopping)
    return json_response(JobDocument.of(job), status=202)


_OWNER: Final = in_path("owner", "The owner's id, percent-encoded.", "ada")

API_DOCS[list_owners] = EndpointDoc(
    "Return the owners who have had a photo or were set up with `PUT`, sorted by id.",
    query=OwnerQuery,
    responses={200: documented_page(OwnerPage, "/owners")},
)
API_DOCS[get_owner] = EndpointDoc(
    "Return an owner's name, quotas and usage, and what unfinished uploads have reserved.",
    parameters=(_OWNER,),
    responses={200: Response("The owner.", OwnerDocument, NO_CACHE)},
    errors=(errors.InvalidRequestError, errors.UnknownOwnerError),
)
API_DOCS[put_owner] = EndpointDoc(
    "Set an owner's name and logo, which watermarks can show, and quotas. A missing field stays "
    "as it is, and `null` removes a value. You can upload photos for an owner without this "
    "request. A quota below the current usage deletes nothing, but refuses further photos.\n\n"
    "To ban or suspend a user, set `max_per_day` to 0. That revokes the owner's tokens, shares, "
    "sessions and upload URLs. Their new tokens can only read, your key's uploads for them are "
    "private, and only the undo of a job publishes their private photos. "
    "Then create the job `hide` with the term `owner`, and keep its id. To lift the ban, set "
    "`null`, and create the job `unhide` with that id in `hidden_by_job`.",
    parameters=(_OWNER,),
    body=json_body(
        OwnerBody,
        OWNER_BODY_BYTES,
        name_and_quotas={"name": "Ada Lovelace", "max_photos": 1000, "max_bytes": 5_000_000_000},
        ban={"max_per_day": 0},
        remove_a_quota={"max_photos": None},
    ),
    responses={200: Response("The owner.", OwnerDocument, NO_CACHE)},
)
API_DOCS[erase_owner] = EndpointDoc(
    "Erase an owner. The API immediately revokes the owner's tokens, shares, sessions and upload "
    "URLs, and removes name, logo and unfinished uploads. A job (`erase`) then erases the owner's "
    "photos, including deleted photos and archived copies. Only their ids remain. Photos that "
    "the job cannot erase count as `failed`. Repeat the request to retry them. The job is "
    "`done` only when every cache has accepted the purges. For an unknown owner, the job is empty.",
    parameters=(_OWNER,),
    responses={202: Response("The job.", JobDocument)},
    errors=(errors.InvalidRequestError,),
)
