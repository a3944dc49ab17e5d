"""Serve nothing from a restored database until it has the takedowns since its backup."""

from typing import Final

from aiohttp import web
from aiohttp.typedefs import Handler

from photo_pipeline.api.endpoints import documentation, web_ui
from photo_pipeline.api.endpoints.monitoring import probes
from photo_pipeline.api.services import SERVICES
from photo_pipeline.errors import RecoveryNeededError

_WITHOUT_PHOTOS: Final = frozenset(each.__name__ for each in (documentation, probes, web_ui))


@web.middleware
async def require_recovery(request: web.Request, handler: Handler) -> web.StreamResponse:
    """This must run before ``authorize``, because the database may have revoked tokens."""
    shows_photos = request.match_info.handler.__module__ not in _WITHOUT_PHOTOS
    if shows_photos and await request.app[SERVICES].needs_recovery():
        raise RecoveryNeededError
    return await handler(request)
