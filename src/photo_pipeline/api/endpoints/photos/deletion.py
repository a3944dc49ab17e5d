"""Delete a photo: mark it as deleted, erase its files, then publish the deletion."""

import structlog
from aiohttp import web
from pydantic import BaseModel

from photo_pipeline.api.access.rules import EDIT, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, PHOTOS
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.http.problems import json_response
from photo_pipeline.outbox import erase_deleted
from photo_pipeline.storage.photos import mark_deleted

log = structlog.get_logger()


class Deleted(BaseModel):
    """The response to a deletion."""

    id: str
    status: PhotoStatus


@Endpoint(
    "DELETE /photos/{id}",
    for_owners(EDIT),
    PHOTOS,
    "Delete a photo in any state. From then on, only its status document is served; its "
    "files and the texts of its dead letters are erased right after, and then the event "
    "`photo.deleted` is published. Stages that are "
    "processing the photo no longer change it. Deletion is idempotent.",
    parameters=(ID,),
    responses={202: Response("Deleted.", Deleted)},
)
async def delete_photo(request: web.Request) -> web.Response:
    """Delete a photo."""
    services = request.app[SERVICES]
    photos, dead_letters = services.stores.photos, services.stores.dead_letters
    result = await mark_deleted(photos, request.match_info["id"])
    photo = result.photo
    if result.applied:
        log.info("photo.deleted", photo_id=photo.id)
        erasing = erase_deleted(photo, photos, services.blobs, services.publisher, dead_letters)
        services.background.spawn(f"erase {photo.id}", erasing)
    return json_response(Deleted(id=photo.id, status=photo.status), status=202)
