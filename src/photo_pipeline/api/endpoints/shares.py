"""Create and close shares, which show one folder of one owner."""

from datetime import datetime, timedelta
from typing import Annotated, Final

from aiohttp import web
from pydantic import AfterValidator, BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.api_keys.keys import make_token
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import READ
from photo_pipeline.api.access.shares import share_id_of
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_STORE, OWNERS, in_path, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.rules.shares import SHARE_VIEWS, Share
from photo_pipeline.domain.values.names import SHARE_PREFIX, VISITOR
from photo_pipeline.domain.values.owners import MAX_OWNER_BYTES, OwnerId
from photo_pipeline.domain.values.uploads.file_names import MAX_FOLDER_LENGTH, plain_folder
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import BODY_BYTES, OneOf, read_body
from photo_pipeline.runtime.settings.field_types import Seconds

_DAY_S: Final = 86_400
DEFAULT_LIFETIME_S: Final = 30 * _DAY_S
MAX_LIFETIME_S: Final = 366 * _DAY_S
SHARE_BODY_BYTES: Final = 6 * MAX_OWNER_BYTES + 12 * MAX_FOLDER_LENGTH + BODY_BYTES
"""A JSON escape turns one byte into up to six, and one character into up to twelve."""


def _parse_folder(text: str) -> str:
    """Return the folder as an upload stores it, or raise ValueError."""
    folder = plain_folder(text)
    if folder is None:
        raise ValueError("must not be empty")
    if len(folder) > MAX_FOLDER_LENGTH:
        raise ValueError(f"must have at most {MAX_FOLDER_LENGTH} characters")
    return folder


class ShareBody(BaseModel, frozen=True, extra="forbid"):
    """What the share shows, to whom, and for how long."""

    owner: OwnerId
    folder: Annotated[str, AfterValidator(_parse_folder)] = Field(
        description="The exact folder, with its case and accents. Its subfolders are not shown."
    )
    view: Annotated[str, OneOf(SHARE_VIEWS)] = Field(
        default=VISITOR,
        description="`visitor`: only public photos. `guest`: also photos that only `private` or "
        '`serve = "signed"` keeps from visitors, and the field `filename`.',
    )
    lifetime_s: Seconds = Field(
        default=DEFAULT_LIFETIME_S,
        ge=1,
        le=MAX_LIFETIME_S,
        description="How long the share is open.",
    )


class ShareDocument(BaseModel):
    """A new share. The service stores only the hash of its token."""

    id: str = Field(description="Names the share, for example to close it. It opens nothing.")
    token: str = Field(description="Opens `GET /photos` for the share's photos.")
    expires_at: datetime = Field(description="When the share ends, unless it is closed earlier.")


@Endpoint("POST /shares", READ, OWNERS)
async def create_share(request: web.Request) -> web.Response:
    """Share a folder."""
    body = await read_body(request, ShareBody, limit=SHARE_BODY_BYTES)
    stores = request.app[SERVICES].stores
    caller = caller_of(request)
    random_part, _ = make_token()
    token = SHARE_PREFIX + random_part
    now = utc_now()
    share = Share(
        id=share_id_of(token),
        owner=body.owner,
        folder=body.folder,
        view=body.view,
        created_at=now,
        expires_at=now + timedelta(seconds=body.lifetime_s),
        issuer=caller.name,
        by_person=caller.person,
        obeys_earlier_requests=True,
    )
    await stores.shares.add(share)
    # Ask only now: a ban that this check does not see will find the share, and remove it.
    if await stores.owners.is_banned(share.owner):
        await stores.shares.remove(share.id)
        raise errors.MissingScopeError("the owner is banned, so their photos cannot be shared")
    document = ShareDocument(id=share.id, token=token, expires_at=share.expires_at)
    return json_response(document, status=201)


@Endpoint("DELETE /shares/{id}", READ, OWNERS)
async def close_share(request: web.Request) -> web.Response:
    """Close a share."""
    if not await request.app[SERVICES].stores.shares.remove(request.match_info["id"]):
        raise errors.UnknownShareError
    return web.Response(status=204)


API_DOCS[create_share] = EndpointDoc(
    "Return a token that shows one folder of one owner, including later uploads. A browser sends "
    "it like a key, or as `?token=`. It opens only `GET /photos`, with the terms and fields of "
    "`view=visitor`. Other endpoints that need a scope return `403`.\n\n"
    "A guest gets no photo with `hidden_from_guests`, and none that was made private since the "
    "share was made. The URLs of a guest's pictures work only while the share shows their "
    "photo.\n\n"
    "A share ends when it is closed or expires, when its owner is banned or erased, when the key "
    "that made it is removed, and with `recover`. Its token then gets `401`. A banned owner's "
    "folder cannot be shared (`403`).",
    body=json_body(
        ShareBody,
        SHARE_BODY_BYTES,
        proofs={"owner": "ada", "folder": "Smith wedding", "view": "guest"},
        public_gallery={"owner": "ada", "folder": "City marathon", "lifetime_s": MAX_LIFETIME_S},
    ),
    responses={201: Response("Created.", ShareDocument, NO_STORE)},
)
API_DOCS[close_share] = EndpointDoc(
    "End a share at once, with its token and the URLs of its guests' pictures. Public pictures "
    "stay public.",
    parameters=(in_path("id", "The share's id.", "3f1c9a7be2d04c58a6b1f0e97d52c834"),),
    responses={204: Response("Closed.")},
    errors=(errors.UnknownShareError,),
)
