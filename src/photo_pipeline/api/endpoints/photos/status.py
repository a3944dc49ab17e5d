"""Read the status document of a photo, or wait for the outcome."""

import asyncio
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256
from typing import Annotated, Final

from aiohttp import hdrs, web
from aiohttp.helpers import ETAG_ANY, ETag
from pydantic import BeforeValidator, Field

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of, public_url_for
from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.access.rules import FOLLOW, for_owners, for_visitors
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import EXAMPLES, ID, NO_CACHE, PHOTOS, header, in_header
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.search.visitor_search import ViewQuery, require_public
from photo_pipeline.domain.photo import Photo, Removal
from photo_pipeline.domain.rules.removal.trash import as_if_restored
from photo_pipeline.domain.rules.reports import open_reports
from photo_pipeline.domain.values.status import TERMINAL, ReplacementStatus
from photo_pipeline.domain.views.document import StatusDocument, has_signatures, status_document
from photo_pipeline.domain.views.visitor import visitor_photo
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import read_query
from photo_pipeline.runtime.text.user_input import parse_seconds
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.photos import RevisionAndOwner

MAX_WAIT_S: Final = 60.0  # the largest ``wait`` that is accepted
MAX_POLL_S: Final = 45.0
"""A long poll returns within this time. Otherwise a client gets 504 from its proxy: nginx and the
load balancers of AWS give up after 60 s, HAProxy on Debian after 50 s."""

_DEADLINE: Final = web.RequestKey("long_poll_deadline", float)


class StatusQuery(ViewQuery):
    """The query parameters of a status document."""

    wait: Annotated[float, BeforeValidator(parse_seconds)] = Field(
        default=0,
        ge=0,
        le=MAX_WAIT_S,
        description="Wait for the outcome, at most this many seconds. The response comes after "
        f"{MAX_POLL_S:g} s at the latest, so that proxies do not time out. If the photo is not "
        "finished, poll again.",
    )


@Endpoint("GET /status/{id}", for_visitors(for_owners(FOLLOW)), PHOTOS)
async def get_status(request: web.Request) -> web.Response:
    """Read the status document."""
    query = read_query(request, StatusQuery)
    if query.view or caller_of(request).is_visitor:
        return await _respond_to_visitor(request)
    photo = await _wait_for_outcome(request, request.match_info["id"])
    public_url = public_url_for(request)
    etag = _etag(photo, public_url)
    if (user := current_end_user()) and user.owner is None:
        etag += "-uploader"  # the user of an upload URL gets a document with fewer fields
    if _is_cached(request, etag):
        return _with_etag(web.Response(status=304), etag)
    return _with_etag(json_response(status_document(photo, public_url)), etag)


async def _respond_to_visitor(request: web.Request) -> web.Response:
    """Respond at once, because a wait would show that a photo exists."""
    services = request.app[SERVICES]
    photo = await services.stores.photos.get(request.match_info["id"])
    require_public(photo)
    shows_owner = caller_of(request).shows_owners
    view = visitor_photo(photo, request.app[PUBLIC_URL], shows_owner=shows_owner)
    # Not the revision, which also counts reports and other changes that visitors do not see.
    etag = sha256(view.model_dump_json().encode()).hexdigest()[:32]
    response = web.Response(status=304) if _is_cached(request, etag) else json_response(view)
    return _with_etag(response, etag)


def _is_cached(request: web.Request, etag: str) -> bool:
    # Ignore the prefix W/, which a compressing proxy adds to an ETag (RFC 9110, 13.1.2).
    cached = {tag.value for tag in request.if_none_match or ()}
    return bool(cached & {etag, ETAG_ANY})


def _with_etag(response: web.Response, etag: str) -> web.Response:
    response.etag = ETag(etag)
    response.headers[hdrs.CACHE_CONTROL] = "no-cache"
    return response


def _etag(photo: Photo, public_url: PublicUrl) -> str:
    """Return the ETag of the status document: the photo's revision, and perhaps suffixes.

    Some parts of the document change without a new revision, such as the expiry of signed URLs.
    Each such part adds a suffix.
    """
    etag = str(photo.revision)
    if has_signatures(photo, public_url):
        etag += f"-{public_url.signer.expiry()}"
    if photo.replacement and photo.replacement.status is ReplacementStatus.REFUSED:
        etag += f"-{photo.replacement.at.timestamp():.3f}"
    if photo.trash and photo.removal is Removal.RESTORABLE:
        etag += "-owners-trash" if photo.trash.by_owner else "-trash"
    if current_end_user() is None:  # end users must not learn of reports or of a preservation
        reports = open_reports(as_if_restored(photo))
        if reports.count > len(reports.entries):
            etag += f"-{reports.count}"
        if photo.preserve_until:
            etag += f"-{photo.preserve_until.timestamp():.3f}"
    return etag


def long_poll_deadline(request: web.Request) -> float | None:
    """Return the event loop's time at which a long poll must end; None for another request.

    The first call sets the deadline, so that the wait for a permit to open counts too.
    """
    try:
        wait_s = read_query(request, StatusQuery).wait if request.query else 0
    except errors.InvalidRequestError:  # the endpoint reports it, after the access check
        return None
    if not wait_s:
        return None
    deadline = asyncio.get_running_loop().time() + min(wait_s, MAX_POLL_S)
    first_deadline: float = request.setdefault(_DEADLINE, deadline)
    return first_deadline


async def _wait_for_outcome(request: web.Request, photo_id: str) -> Photo:
    services = request.app[SERVICES]
    loop = asyncio.get_running_loop()
    deadline = long_poll_deadline(request) or loop.time()

    def interrupted() -> bool:
        client_disconnected = request.transport is None
        return services.stopping.is_set() or client_disconnected

    # Subscribe before reading, so that no change is missed between the two.
    with services.hint_router.subscribe(photo_id) as inbox:
        while True:
            photo = await services.stores.photos.get(photo_id)
            if photo.status in TERMINAL or loop.time() >= deadline or interrupted():
                return photo
            known = RevisionAndOwner(photo.revision, photo.owner)
            del photo  # a waiting listener must keep no document
            with suppress(TimeoutError):
                async with asyncio.timeout_at(deadline):
                    await inbox.next(known, interrupted)


@Endpoint("GET /photos/{id}", get_status.access, PHOTOS)
async def get_photo(request: web.Request) -> web.StreamResponse:
    """Read a photo's status document."""
    return await get_status.handler(request)


_REASONS: Final = ", ".join(
    f"`{error.code}`"
    for error in (
        errors.UnreadableImageError,
        errors.StageTimeoutError,
        errors.MemoryLimitError,
        errors.DecoderCrashedError,
    )
)
_ETAG: Final = f'"{EXAMPLES["getStatus 200"]["revision"]}"'
_CACHE_HEADERS: Final = {
    "ETag": header("Changes with the document; it begins with the photo's revision.", _ETAG),
    **NO_CACHE,
}

API_DOCS[get_status] = EndpointDoc(
    "Return everything about a photo: its status, stages, renditions and timeline. Each change "
    "increments `revision`.\n\n"
    "With `wait`, the response comes as soon as the photo is `done`, `failed` or `deleted`, or "
    "when the time is up. With `If-None-Match`, an unchanged document is not sent again.\n\n"
    f"For a photo that is `failed`, `error` has the reason with a stable code such as {_REASONS}.",
    parameters=(ID, in_header("If-None-Match", "The `ETag` of your copy.", _ETAG)),
    query=StatusQuery,
    responses={
        200: Response(
            "The status document. With `view=visitor`, it is a `VisitorPhoto` instead.",
            StatusDocument,
            _CACHE_HEADERS,
        ),
        304: Response("The document has not changed.", headers=_CACHE_HEADERS),
    },
)
API_DOCS[get_photo] = replace(API_DOCS[get_status], text="The same as `GET /status/{id}`.")
