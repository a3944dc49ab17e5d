"""Refuse requests while the database is from a backup, until ``recover`` has run.

The backup lacks later takedowns. Until the recovery has repeated them, the API would serve photos
that were taken down. So would a server that a restore has superseded.
"""

from typing import Final

from aiohttp import web
from aiohttp.typedefs import Handler

from photo_pipeline.api.endpoints import documentation, web_ui
from photo_pipeline.api.endpoints.monitoring import probes
from photo_pipeline.api.services import SERVICES
from photo_pipeline.errors import RecoveryNeededError, SiteMovedError

_MODULES_WITHOUT_PHOTOS: Final = frozenset(
    each.__name__ for each in (documentation, probes, web_ui)
)


@web.middleware
async def require_recovery(request: web.Request, handler: Handler) -> web.StreamResponse:
    """Raise RecoveryNeededError if a recovery is pending and the endpoint may show photos.

    This must run before ``authorize``: the backup may contain tokens that were revoked since.
    """
    shows_photos = request.match_info.handler.__module__ not in _MODULES_WITHOUT_PHOTOS
    services = request.app[SERVICES]
    if shows_photos and await services.needs_recovery():
        raise SiteMovedError if services.has_moved() else RecoveryNeededError
    return await handler(request)
