"""Exchange an API key for a session cookie, and end the session."""

from datetime import timedelta

from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access import browser_sessions
from photo_pipeline.api.access.api_keys.keys import digest_of
from photo_pipeline.api.access.caller import Caller, Scope
from photo_pipeline.api.access.control import (
    ACCESS,
    ONLY_LISTS,
    TOKEN_PREFIXES,
    authenticate,
    identify,
    sent_key,
)
from photo_pipeline.api.access.end_users.visible_fields import visible
from photo_pipeline.api.access.rules import PUBLIC
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_STORE, SESSION, header, json_body
from photo_pipeline.api.contract.schemas import Json
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.values.texts.licence import WEB_STATEMENT
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import BODY_BYTES, read_body
from photo_pipeline.runtime.omitted_fields import is_empty, is_none
from photo_pipeline.storage.mongo.access.credentials import SESSION_LIFETIME


class SessionBody(BaseModel, frozen=True, extra="forbid", hide_input_in_errors=True):
    """The key or token, unless you send it in a header."""

    key: str | None = None


class CallerDocument(BaseModel):
    """The name of the caller and its scopes."""

    name: str | None = Field(description="Null without a key.")
    scopes: list[Scope] = Field(description="What the caller may do.")
    owner: str | None = Field(default=None, exclude_if=is_none, description="The owner of a token.")
    view: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="`visitor` if the key reads only what is public. Otherwise missing.",
    )
    fixed: list[str] = Field(
        default=[],
        exclude_if=is_empty,
        description="The fields that a token cannot edit.",
    )
    notice: str | None = Field(
        default=None,
        exclude_if=is_none,
        description="For callers with the `operate` scope: what to change in the settings.",
    )
    trash_s: float = Field(
        default=0,
        exclude_if=is_empty,
        description="For how many seconds a photo can be restored after its deletion. Missing if "
        "deletions are final, and for callers without scopes.",
    )
    search_by_description: bool = Field(
        default=False,
        exclude_if=is_empty,
        description="True if the API has `PHOTO_UNDERSTANDING=search`. Otherwise missing, as it "
        "is for callers without scopes.",
    )


@Endpoint("GET /session", PUBLIC, SESSION)
async def get_session(request: web.Request) -> web.Response:
    """Show the caller."""
    caller = await identify(request)
    return _response(request, caller)


@Endpoint("POST /session", PUBLIC, SESSION)
async def begin_session(request: web.Request) -> web.Response:
    """Begin a session."""
    access = request.app[ACCESS]
    body = await read_body(request, SessionBody)
    secret = (body.key or "").strip() or sent_key(request.headers)
    is_token = secret.startswith(TOKEN_PREFIXES)
    if not access.enabled and not is_token:  # without access control, only tokens get a session
        caller = await identify(request)
        return _response(request, caller)
    caller = await authenticate(request, secret)
    if caller.share:
        raise errors.MissingScopeError(ONLY_LISTS)
    response = _response(request, caller)
    await browser_sessions.begin_session(request, response, access.sessions, digest_of(secret))
    if is_token:  # end the token's oldest sessions if it has too many
        await access.sessions.trim(digest_of(secret).hex())
    return response


@Endpoint("DELETE /session", PUBLIC, SESSION)
async def end_session(request: web.Request) -> web.Response:
    """End the session."""
    response = web.Response(status=204)
    await browser_sessions.end_session(request, response, request.app[ACCESS].sessions)
    return response


def _response(request: web.Request, caller: Caller) -> web.Response:
    scopes = [scope for scope in Scope if scope in caller.scopes]
    notice = request.app[ACCESS].notice() if Scope.OPERATE in scopes else None
    document = CallerDocument(name=caller.name, scopes=scopes, owner=caller.owner, notice=notice)
    document.view = caller.limits.view
    settings = request.app[SERVICES].settings
    if scopes:
        document.trash_s = settings.store.trash_s
        document.search_by_description = settings.work.understanding == "search"
    if user := caller.end_user:
        document.fixed = sorted(user.fixed_names - {"owner", "preset", WEB_STATEMENT})
        document = visible(document, user)
    return json_response(document)


def _cookie(description: str, value: str, *, required: bool) -> Json:
    cookie = f"{browser_sessions.COOKIE}={value}; HttpOnly; Path=/; SameSite=Strict"
    return {"Set-Cookie": header(description, cookie, required=required)}


API_DOCS[get_session] = EndpointDoc(
    "Return the name and the scopes of the caller. Without keys everybody has all scopes.",
    responses={200: Response("The caller.", CallerDocument, NO_STORE)},
    errors=(errors.NotAuthenticatedError, errors.StoreUnavailableError),
)
API_DOCS[begin_session] = EndpointDoc(
    "Exchange an API key or an owner's token for a cookie, which a browser also sends with "
    "WebSockets, an `EventSource` and pictures. Send the key or token in the body, or in a "
    f"header as with other requests. The session lasts {SESSION_LIFETIME // timedelta(hours=1)} "
    "hours, but ends earlier if the key is removed or the browser sends another key. With HTTPS "
    f"the cookie is called `{browser_sessions.SECURE_COOKIE}`. A share's token gets `403`.",
    body=json_body(SessionBody, BODY_BYTES, required=False, a_key={"key": "photo_…"}),
    responses={
        200: Response(
            "The caller.",
            CallerDocument,
            {**NO_STORE, **_cookie("Missing without keys.", "…", required=False)},
        )
    },
    errors=(errors.NotAuthenticatedError, errors.MissingScopeError, errors.StoreUnavailableError),
)
API_DOCS[end_session] = EndpointDoc(
    "End the session and remove its cookie. Without a session nothing happens.",
    responses={204: Response("Ended.", headers=_cookie("Removes it.", '""', required=True))},
    errors=(errors.StoreUnavailableError,),
)
