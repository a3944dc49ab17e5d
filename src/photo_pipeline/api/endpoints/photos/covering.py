"""Cover regions of a photo, such as a house number, and uncover them."""

from collections.abc import Callable
from typing import Annotated, Any, Final

import structlog
from aiohttp import web
from pydantic import AfterValidator, BaseModel, BeforeValidator, Field

from photo_pipeline import errors
from photo_pipeline.api.access.control import caller_of
from photo_pipeline.api.access.rules import COVER, EDIT, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, IF_MATCH, NO_CACHE, PHOTOS, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.revisions import require_match
from photo_pipeline.api.services import SERVICES
from photo_pipeline.api.services.owner_limits import update_within_limits
from photo_pipeline.api.services.picture_edits import cover_change, start_run
from photo_pipeline.api.services.runs import changed_response
from photo_pipeline.domain.photo import Photo, utc_now
from photo_pipeline.domain.rules.changes import Change, photo_edited
from photo_pipeline.domain.values.pictures.edit import (
    MAX_COVERED_REGIONS,
    MAX_OVERHANG,
    UNEDITED,
    FractionBox,
    PhotoEdit,
    inside_picture,
)
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.runtime.http.validation import BODY_BYTES, read_body

log = structlog.get_logger()


def _not_in_pixels(box: Any) -> Any:
    numbers = box if isinstance(box, list) else []
    if any(isinstance(each, int | float) and each > 1 + MAX_OVERHANG for each in numbers):
        raise ValueError("must be fractions from 0 to 1; divide pixels by the width or the height")
    return box


_Region = Annotated[FractionBox, BeforeValidator(_not_in_pixels), AfterValidator(inside_picture)]


class CoverBody(BaseModel, frozen=True, extra="forbid"):
    """The regions to cover, besides those that are covered already."""

    regions: list[_Region] = Field(
        min_length=1,
        max_length=MAX_COVERED_REGIONS,
        description="Left, top, width and height of each region, as fractions of the edited "
        f"picture. A photo can have {MAX_COVERED_REGIONS} regions.",
    )


@Endpoint("POST /photos/{id}/cover", for_owners(COVER), PHOTOS)
async def cover_photo(request: web.Request) -> web.Response:
    """Cover regions of a photo."""
    body = await read_body(request, CoverBody)
    return await _change_cover(request, lambda edit: edit.covering(body.regions))


@Endpoint("DELETE /photos/{id}/cover", EDIT, PHOTOS)
async def uncover_photo(request: web.Request) -> web.Response:
    """Uncover all regions of a photo."""
    return await _change_cover(request, PhotoEdit.uncovered)


async def _change_cover(
    request: web.Request, new_edit: Callable[[PhotoEdit], PhotoEdit]
) -> web.Response:
    services = request.app[SERVICES]

    async def decide(photo: Photo) -> list[Change]:
        require_match(request, photo.existing())
        edit = new_edit(photo.edit or UNEDITED).or_none()
        run_start = await cover_change(edit, photo, services)
        if run_start is None:
            return []
        return [photo_edited(photo, {}, by=caller_of(request).actor.name, at=utc_now()), run_start]

    result = await update_within_limits(services, request.match_info["id"], decide)
    if result.applied:
        log.info("photo.edited", photo_id=result.photo.id, fields=["cover"])
        start_run(result.photo, services)
    return changed_response(request, result.photo)


_RESPONSES: Final = {200: Response("The status document.", StatusDocument, NO_CACHE)}
_ERRORS: Final = (
    errors.PhotoDeletedError,
    errors.PreconditionFailedError,
    errors.NotFinishedError,
    errors.DetectionUnavailableError,
)

API_DOCS[cover_photo] = EndpointDoc(
    "Fill regions with grey, in every picture but the original. This is an edit: the old pictures "
    "end at once, caches are purged, another run starts, and moderation judges the result. The "
    "photo must be `done` or `failed`. It keeps its version of the preset, unless the current one "
    "is stricter.\n\n"
    'Later edits keep the regions, even `"edit": null`. Only uncovering or a new file ends them. '
    "A request that adds no region changes nothing.",
    parameters=(ID, IF_MATCH),
    body=json_body(CoverBody, BODY_BYTES, house_number={"regions": [[0.55, 0.68, 0.08, 0.07]]}),
    responses=_RESPONSES,
    errors=(*_ERRORS, errors.EditLimitError, errors.DailyLimitError),
)
API_DOCS[uncover_photo] = EndpointDoc(
    "Show all covered regions again. Like covering, this is an edit that starts another run. "
    "The photo then waits for a moderator, even without a gate. "
    "Owners' tokens and moderators can only add regions, so neither can remove the other's.",
    parameters=(ID, IF_MATCH),
    responses=_RESPONSES,
    errors=_ERRORS,
)
