"""Delete a photo: mark it as deleted, remove its files, then publish the deletion."""

from datetime import datetime
from typing import Final

import structlog
from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import EDIT, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, PHOTOS, in_query
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.erasure import start_photo_erasure
from photo_pipeline.api.services.runs import Ignored, IgnoredField
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.removal.recovery_records import removal_kind, removal_of
from photo_pipeline.domain.rules.removal.trash import new_trash
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.views.document import RESTORABLE_MEANS
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import parse_query
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.storage.operations.recovery_records import try_to_record
from photo_pipeline.storage.photos import mark_deleted

log = structlog.get_logger()


class DeletionQuery(BaseModel):
    """The query parameters of a deletion."""

    erase: bool = False


class Deleted(BaseModel):
    """The response to a deletion."""

    id: str = Field(description="The photo's id.")
    status: PhotoStatus
    restorable_until: datetime | None = Field(
        default=None, description=RESTORABLE_MEANS, exclude_if=is_none
    )
    job: str | None = Field(
        default=None,
        description="With `erase`: the id of the job.",
        exclude_if=is_none,
    )
    ignored: Ignored = ()


@Endpoint("DELETE /photos/{id}", for_owners(EDIT), PHOTOS)
async def delete_photo(request: web.Request) -> web.Response:
    """Delete a photo."""
    services = request.app[SERVICES]
    photo_id = request.match_info["id"]
    erase, ignored = _wants_erasure(request)
    actor = caller_of(request).actor
    by_owner = actor.by_owner
    trash = None if erase else new_trash(services.settings.store.trash_s, by_owner=by_owner)
    result = await mark_deleted(services.stores.photos, photo_id, trash, actor)
    photo = result.photo
    if erase and photo.trash:
        photo = await _end_time_in_trash(photo, services)
    if result.applied:
        log.info("photo.deleted", photo_id=photo.id)
        services.publish(photo)
    job_id = None
    if erase:
        job = await start_photo_erasure(photo.id, services.stores, actor)
        job_id = str(job.id)
    kind = removal_kind(erased=erase, by_owner=by_owner)
    await try_to_record([removal_of(photo, kind)], services.blobs)
    deleted = Deleted(
        id=photo.id,
        status=photo.status,
        restorable_until=photo.restorable_until,
        job=job_id,
        ignored=ignored,
    )
    return json_response(deleted, status=202)


async def _end_time_in_trash(tombstone: Photo, services: Services) -> Photo:
    """Make a restore of *tombstone* impossible, and return the photo with the result."""
    await services.all_stores.photos.retention.begin_emptying(tombstone)
    current = await services.stores.photos.get(tombstone.id)
    # That update keeps the revision. A newer revision comes from another request, such as a
    # restore, and does not belong in the response to this deletion.
    return current if current.revision == tombstone.revision else tombstone


def _wants_erasure(request: web.Request) -> tuple[bool, list[IgnoredField]]:
    """Return the query parameter ``erase``, and the fields to report as ignored.

    An invalid value is ignored instead of refused, so that no query prevents a deletion.
    """
    given = [(name, value) for name, value in request.query.items() if name.lower() == "erase"]
    try:
        return parse_query(given, DeletionQuery).erase, []
    except InvalidRequestError:
        return False, [IgnoredField(field="erase", reason="must be true or false")]


_ERASE: Final = in_query(
    "erase",
    "`true`: skip the trash, or take the photo out of it for good. A job also erases the archived "
    "copies and all data except the id, including the file name and the checksum. With an owner's "
    "token, moderators' decisions, the blocklist entry and jobs stay.",
    {"type": "boolean"},
)

API_DOCS[delete_photo] = EndpointDoc(
    "Delete a photo in any state. From then on, only its status document is served, and the event "
    "`photo.deleted` is published. Stages that are processing the photo no longer change it. The "
    "content of its dead letters is erased. Deletion is idempotent.\n\n"
    "The photo stays in the trash, and can be restored until `restorable_until`: for seven days, "
    "or `PHOTO_TRASH_S`. Then its files are removed. A preserved photo keeps its files, and even "
    "an erasure waits for the end of its preservation.",
    parameters=(ID, _ERASE),
    responses={202: Response("Deleted.", Deleted)},
)
