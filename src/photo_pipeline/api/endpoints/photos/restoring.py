"""Restore a photo from the trash."""

from functools import partial

import structlog
from aiohttp import web

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import EDIT, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, NO_CACHE, PHOTOS
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.owner_limits import update_within_limits
from photo_pipeline.api.services.runs import changed_response
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.storage.operations.restoring import restoring_changes

log = structlog.get_logger()


@Endpoint("POST /photos/{id}/restore", for_owners(EDIT), PHOTOS)
async def restore_photo(request: web.Request) -> web.Response:
    """Restore a deleted photo."""
    services = request.app[SERVICES]
    decide = partial(
        restoring_changes,
        blobs=services.blobs,
        blocklist=services.stores.blocklist,
        actor=caller_of(request).actor,
    )
    result = await update_within_limits(services, request.match_info["id"], decide)
    photo = result.photo
    if result.applied:
        log.info("photo.restored", photo_id=photo.id)
        services.publish(photo)
    response = changed_response(request, photo)
    response.set_status(202)
    return response


API_DOCS[restore_photo] = EndpointDoc(
    "Take a photo out of the trash, before its `restorable_until`. It gets back its status, URLs, "
    "texts and verdict at once, and counts against its owner's quota again. The blocklist is "
    "checked again, and an interrupted run starts again. Then the event `photo.restored` is "
    "published. A photo that is not deleted stays as it is.\n\n"
    "An owner's token restores only what that owner has deleted.",
    parameters=(ID,),
    responses={202: Response("Restored.", StatusDocument, NO_CACHE)},
    errors=(
        errors.PhotoDeletedError,
        errors.QuotaExceededError,
        errors.EditLimitError,
        errors.DailyLimitError,
    ),
)
