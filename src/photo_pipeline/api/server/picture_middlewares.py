"""The middlewares that serve pictures before ``authorize`` runs."""

import re
from typing import Final

from aiohttp import hdrs, web
from aiohttp.typedefs import Handler

from photo_pipeline.api.access.control import authorize_by, sent_token
from photo_pipeline.api.endpoints.pictures import fetching
from photo_pipeline.api.endpoints.pictures.fetching import get_rendition
from photo_pipeline.api.endpoints.pictures.finding import will_have_rendition
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.pictures.served_photos import NEEDS_PRIMARY
from photo_pipeline.errors import StoreUnavailableError, UnknownPhotoError
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL, public_path

_PICTURE_RULES: Final = {
    endpoint.handler: endpoint.access
    for endpoint in (
        fetching.get_original,
        fetching.get_rendition,
        fetching.get_reviewed_picture,
        fetching.get_thumbnail,
    )
}

_AMBIGUOUS_PATH: Final = re.compile(r"/photos/(?P<id>[^/]+)/(?P<rendition>duplicates|similar)/?")


@web.middleware
async def bypass_lookups(request: web.Request, handler: Handler) -> web.StreamResponse:
    """While MongoDB has no primary, serve public pictures anonymously and refuse the others.

    ``authorize`` looks up tokens and session cookies in MongoDB, and would wait for the primary.
    So this middleware must run before it.
    """
    endpoint = request.match_info.handler
    rule = _PICTURE_RULES.get(endpoint)
    if rule is None:
        return await handler(request)
    needs_lookup = sent_token(request) or (rule.scopes and hdrs.COOKIE in request.headers)
    if not needs_lookup:
        return await handler(request)
    served = request.app[SERVICES].served
    if await served.has_primary():
        try:
            return await handler(request)
        except StoreUnavailableError:
            # The primary can fail after the check. Then start again, as if the check had failed.
            if await served.has_primary():
                raise
    if rule.scopes:  # the endpoint is not public
        raise StoreUnavailableError(NEEDS_PRIMARY)
    return await endpoint(request)  # skips the remaining middlewares


@web.middleware
async def prefer_renditions(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Serve a rendition whose URL is also that of another GET endpoint.

    A preset may name a rendition ``duplicates`` or ``similar``. The rendition takes precedence if
    the photo has it or will have it. This must run before ``authorize``, because renditions need
    no key.
    """
    path = public_path(request).removeprefix(request.app[PUBLIC_URL].path)
    found = _AMBIGUOUS_PATH.fullmatch(path)
    is_read = request.method in (hdrs.METH_GET, hdrs.METH_HEAD)
    if found is None or not is_read:
        return await handler(request)
    if not await _has_rendition(request, found["id"], found["rendition"]):
        return await handler(request)
    request.match_info.update(found.groupdict())
    return await authorize_by(get_rendition.access, request, get_rendition.handler)


async def _has_rendition(request: web.Request, photo_id: str, name: str) -> bool:
    try:
        photo, stale, _ = await request.app[SERVICES].served.get(photo_id)
        if photo.rendition(name) is not None:
            return True
        return not stale and await will_have_rendition(request, photo_id, name)
    except UnknownPhotoError:
        return False
