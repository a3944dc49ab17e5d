"""Issue tokens, with which a browser or an app acts for one owner."""

from datetime import datetime, timedelta
from typing import Annotated, Final

from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.api_keys.keys import digest_of, make_token
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.end_users.owner_tokens import TOKEN_PREFIX, TOKEN_SCOPES, may_grant
from photo_pipeline.api.access.rules import Rule
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_STORE, OWNERS, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.uploading import fixed_fields
from photo_pipeline.api.uploading.fields import FIELD_BYTES, with_text_fields
from photo_pipeline.api.uploading.form import presets_in_query
from photo_pipeline.api.uploading.ignored_presets import refuse_ignored_presets
from photo_pipeline.api.uploading.sender import Sender
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.owners import MAX_OWNER_BYTES, OwnerId
from photo_pipeline.domain.values.texts.table import Trait
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import BODY_BYTES, OneOf, read_body
from photo_pipeline.runtime.settings.field_types import Seconds
from photo_pipeline.storage.mongo.access.credentials import StoredToken

DEFAULT_LIFETIME_S: Final = 3600
MAX_LIFETIME_S: Final = 86_400
TOKEN_BODY_BYTES: Final = 6 * MAX_OWNER_BYTES + 8 * FIELD_BYTES + BODY_BYTES
"""Room for the owner (a JSON escape turns one byte into up to six), the metadata and the texts."""
FIXED_FIELDS: Final = {*fixed_fields.FIXED_TEXTS, "batch", "metadata", "private"}


@with_text_fields(Trait.FIXABLE, fixed_fields.fixed_text)
class TokenBody(BaseModel, frozen=True, extra="forbid"):
    """For whom the token acts, what it may do, and for how long."""

    owner: OwnerId
    scopes: list[Annotated[str, OneOf(TOKEN_SCOPES)]] = Field(
        min_length=1, description="`edit` changes and deletes photos."
    )
    preset: str | None = Field(
        default=None,
        max_length=100,
        description="The preset of all its uploads. Defaults to the one preset to which the "
        "caller's key is limited, or else to `default`.",
    )
    batch: fixed_fields.FixedBatch | None = Field(
        default=None, description='The batch of all its uploads, or `""` for none.'
    )
    metadata: fixed_fields.FixedMetadata | None = Field(
        default=None,
        description="The whole `metadata` of its uploads. If it is set, the user cannot change it.",
    )
    private: fixed_fields.FixedPrivate = None
    lifetime_s: Seconds = Field(
        default=DEFAULT_LIFETIME_S,
        ge=1,
        le=MAX_LIFETIME_S,
        description="How long the token is valid.",
    )


class TokenDocument(BaseModel):
    """A new token. The service stores only its hash."""

    token: str
    expires_at: datetime


@Endpoint("POST /tokens", Rule(frozenset({*TOKEN_SCOPES, Scope.OPERATE})), OWNERS)
async def create_token(request: web.Request) -> web.Response:
    """Create a token for an owner."""
    body = await read_body(request, TokenBody, limit=TOKEN_BODY_BYTES)
    services = request.app[SERVICES]
    caller = caller_of(request)
    scopes = tuple(scope for scope in TOKEN_SCOPES if scope in body.scopes)
    if lacking := [scope for scope in scopes if not may_grant(caller, scope)]:
        raise errors.MissingScopeError(f"the caller lacks the scope {lacking[0]} itself")
    preset = caller.limits.default_preset
    if body.preset:
        preset = Sender.of_caller(caller).preset(services.plans, body.preset).name
    ignored_presets = presets_in_query(request)
    if ignored_presets and not body.private:
        refuse_ignored_presets(ignored_presets, services.plans.presets.named(preset))
    random_part, _ = make_token()
    secret = TOKEN_PREFIX + random_part
    token = StoredToken(
        digest=digest_of(secret).hex(),
        owner=body.owner,
        scopes=tuple(map(str, scopes)),
        preset=preset,
        expires_at=utc_now() + timedelta(seconds=body.lifetime_s),
        issuer=caller.name,
        key_id=caller.key_id,
        by_person=caller.person,
        max_per_day=caller.limits.max_per_day,
        fixed={name: value for name, value in body if name in FIXED_FIELDS and value is not None},
    )
    await services.stores.tokens.add(token)
    document = TokenDocument(token=secret, expires_at=token.expires_at)
    return json_response(document, status=201)


API_DOCS[create_token] = EndpointDoc(
    "Return a token that a browser or an app sends like a key. Uploads with the token get the "
    "token's owner and preset. Other owners' photos return `404`, and administrative endpoints "
    "return `403`. The caller needs the requested scopes itself; `operate` includes `edit`. The "
    "limits of the caller's key also apply to the token.\n\n"
    "Uploads also get the texts, `batch`, `metadata` and `private` that you set here. Other values "
    "for these fields are ignored, in uploads and in edits.\n\n"
    "The token of a banned owner can only read. A public upload gets `403` if it names another "
    "preset than the token's.",
    body=json_body(
        TokenBody,
        TOKEN_BODY_BYTES,
        own_gallery={"owner": "ada", "scopes": ["upload", "read", "edit"]},
        fixed_fields={"owner": "ada", "scopes": ["upload", "edit"], "creator": "Ada Lovelace"},
        uploads_only={"owner": "ada", "scopes": ["upload"], "preset": "web", "lifetime_s": 900},
    ),
    responses={201: Response("Created.", TokenDocument, NO_STORE)},
    errors=(
        errors.UnknownPresetError,
        errors.PresetNotAllowedError,
        errors.DetectionUnavailableError,
    ),
)
