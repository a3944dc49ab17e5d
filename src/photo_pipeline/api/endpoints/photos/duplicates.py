"""List other photos with the same bytes, or that look alike."""

from collections.abc import Sequence
from datetime import datetime
from typing import Any, Final

from aiohttp import hdrs, web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.api.access.control import caller_of, public_url_for
from photo_pipeline.api.access.rules import READ, REVIEW, Rule, for_owners
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import ID, NO_CACHE, PHOTOS, optional_flag
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.removal.trash import as_if_restored
from photo_pipeline.domain.values.search.terms import HASH_BITS, MAX_DUPLICATE_DISTANCE, hamming
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.domain.views.document import LinksDocument, links
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import read_query
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.estimates import Incomplete
from photo_pipeline.storage.photos import ScopedPhotos, Selection

MAX_DUPLICATES: Final = 100  # in each of the two lists; nobody looks through more


class DuplicatesQuery(BaseModel):
    """The query parameters of the duplicates."""

    public: bool = Field(default=False, description="`true`: list only public photos.")


class Duplicate(BaseModel):
    """Another photo."""

    id: str = Field(description="The photo's id.")
    filename: str = Field(description="The name of the uploaded file.")
    created_at: datetime = Field(description="When the photo was uploaded.")
    links: LinksDocument


class NearDuplicate(Duplicate):
    """A similar photo; ``distance`` counts the differing bits of the perceptual hashes."""

    distance: int = Field(description="How many bits of the perceptual hashes differ.")


class Duplicates(BaseModel):
    """The duplicates of a photo at this moment."""

    id: str = Field(description="The id of the compared photo.")
    exact: list[Duplicate] = Field(description="Photos with the same bytes, newest first.")
    exact_count: int = Field(
        default=0, description="How many there are, including those beyond the list."
    )
    near: list[NearDuplicate] | None = Field(
        description="Photos with other bytes that look alike, most similar first. "
        "Null until detection has finished."
    )
    incomplete: bool = optional_flag(
        "`near` may then lack some photos, because the library has over a million to compare."
    )


@Endpoint("GET /photos/{id}/duplicates", for_owners(Rule(READ.scopes | REVIEW.scopes)), PHOTOS)
async def list_duplicates(request: web.Request) -> web.Response:
    """List duplicates of a photo."""
    only_public = read_query(request, DuplicatesQuery).public
    photos = request.app[SERVICES].stores.photos
    public_url = public_url_for(request)
    stored = await photos.get(request.match_info["id"])
    if Scope.REVIEW in caller_of(request).scopes:  # a moderator can reject copies from the trash
        stored = as_if_restored(stored)
    photo = stored.existing()
    exact = await photos.exact_duplicates(photo, MAX_DUPLICATES)
    exact_count = await _count_exact(photo, photos, exact, only_public=only_public)
    near = None
    similar_photos = []
    # ``photo.found`` has the results of detection, including the perceptual hash.
    own_hash = photo.found.hash if photo.found else None
    if own_hash is not None:
        similar_photos = await photos.near_duplicates(photo, MAX_DUPLICATES)
        near = [
            NearDuplicate(**_summary(other, public_url), distance=hamming(_hash(other), own_hash))
            for other in similar_photos
            if other.public or not only_public
        ]
    duplicates = Duplicates(
        id=photo.id,
        exact=[
            Duplicate(**_summary(other, public_url))
            for other in exact
            if other.public or not only_public
        ],
        exact_count=exact_count,
        near=near,
        incomplete=isinstance(similar_photos, Incomplete),
    )
    return json_response(duplicates, headers={hdrs.CACHE_CONTROL: "no-cache"})


async def _count_exact(
    photo: Photo, photos: ScopedPhotos, found: Sequence[Photo], *, only_public: bool
) -> int:
    """Count the other photos with the same bytes, of which the store has *found* some."""
    listed = sum(other.public or not only_public for other in found)
    if len(found) < MAX_DUPLICATES:
        return listed
    public = True if only_public else None
    same_file = Selection(statuses=NOT_DELETED, sha256=(photo.sha256,), public=public)
    count = await photos.counts.selected(same_file)
    if count is None:  # there are too many to count quickly
        return listed
    is_counted = not photo.trash and (photo.public or not only_public)
    return count - 1 if is_counted else count  # without the photo itself


def _hash(photo: Photo) -> str:
    if photo.found and photo.found.hash:
        return photo.found.hash
    return "0"  # a near duplicate always has a hash


def _summary(photo: Photo, public_url: PublicUrl) -> dict[str, Any]:
    return {
        "id": photo.id,
        "filename": photo.filename,
        "created_at": photo.created_at,
        "links": links(photo, public_url),
    }


API_DOCS[list_duplicates] = EndpointDoc(
    "Return other photos with the same bytes (`exact`), and photos that look alike (`near`): "
    f"their perceptual hashes differ in at most {MAX_DUPLICATE_DISTANCE} of {HASH_BITS} bits, "
    "as after a change of "
    "size, format or quality. Deleted photos are not listed. Each list has at most "
    f"{MAX_DUPLICATES} photos.\n\n"
    "`near` is null until detection has finished. It is empty for nearly blank pictures, because "
    "these all look alike. With the `review` scope, the photo itself may be in the trash. "
    "If the photo has a rendition named `duplicates`, this URL returns that picture instead.",
    parameters=(ID,),
    query=DuplicatesQuery,
    responses={200: Response("The duplicates.", Duplicates, NO_CACHE)},
    errors=(errors.PhotoDeletedError,),
)
