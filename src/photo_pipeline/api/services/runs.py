"""Choose the preset of a run, and respond to the requests that create or change photos."""

from collections.abc import Mapping, Sequence
from typing import Annotated

from aiohttp import ETag, hdrs, web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.control import public_url_for
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Preset, Presets
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.views.document import (
    LinksDocument,
    StatusDocument,
    links,
    status_document,
)
from photo_pipeline.errors import UnknownPresetError
from photo_pipeline.runtime.http.path_prefix import PUBLIC_URL
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.omitted_fields import is_empty, is_none


class IgnoredField(BaseModel):
    """A field of a request that had no effect."""

    field: str
    reason: str


Ignored = Annotated[
    Sequence[IgnoredField],
    Field(
        exclude_if=is_empty,
        description="Unknown fields, and values that could not be used. Missing if none.",
    ),
]


class Accepted(BaseModel):
    """The response to an upload, and to a request for another run."""

    id: str = Field(description="The photo's id.")
    status: PhotoStatus
    filename: str = Field(description="The name of the uploaded file.")
    links: LinksDocument
    ignored: Ignored = ()
    inherited_texts: Sequence[str] | None = Field(
        default=None,
        exclude_if=is_none,
        description="Only for a replacement: the fields that keep a text of an earlier file, "
        "unless the new file has its own. Afterwards, `replacement` has the final list.",
    )


def current_preset(presets: Presets, photo: Photo, name: str | None = None) -> Preset:
    """Return the preset *name*, or by default the current version of the photo's own preset."""
    if name is not None:
        return presets.named(name)
    try:
        return presets.named(photo.preset.name)
    except UnknownPresetError:
        return photo.preset  # the operator has removed it: use the copy in the status document


def accepted_response(
    request: web.Request,
    photo: Photo,
    ignored: Ignored = (),
    status: PhotoStatus = PhotoStatus.QUEUED,
    inherited_texts: Sequence[str] | None = None,
) -> web.Response:
    accepted = Accepted(
        id=photo.id,
        status=status,
        filename=photo.filename,
        links=links(photo, request.app[PUBLIC_URL]),
        ignored=ignored,
        inherited_texts=inherited_texts,
    )
    return json_response(accepted, status=202, headers={hdrs.LOCATION: accepted.links.self})


def ignored_fields(reasons: Mapping[str, str]) -> list[IgnoredField]:
    return [IgnoredField(field=name, reason=reason) for name, reason in reasons.items()]


def changed_response(
    request: web.Request, photo: Photo, model: type[StatusDocument] | None = None, **more: object
) -> web.Response:
    """Respond with the status document of *photo*, or with a *model* that has *more* fields."""
    document = status_document(photo, public_url_for(request))
    if model:
        document = model.model_validate(dict(document) | more)
    response = json_response(document, headers={hdrs.CACHE_CONTROL: "no-cache"})
    response.etag = ETag(str(photo.revision))
    return response
