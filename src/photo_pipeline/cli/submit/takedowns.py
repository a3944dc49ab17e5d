"""Leave out the files whose photos were taken down, because a new photo would undo that."""

from collections.abc import Iterable, Mapping
from typing import Any, Final

from photo_pipeline.client import Client
from photo_pipeline.domain.rules.takedowns import Takedown
from photo_pipeline.domain.values.status import PhotoStatus

_PAGE_SIZE: Final = "200"  # the API's maximum

type ListItem = Mapping[str, Any]


class TakenDownError(Exception):
    """The photo ``photo_id`` has or had the file's bytes, and was taken down."""

    def __init__(self, photo_id: str, takedown: Takedown) -> None:
        super().__init__(describe_takedown(takedown))
        self.photo_id = photo_id
        self.takedown = takedown


def describe_takedown(takedown: Takedown) -> str:
    return f"{takedown} since its import"


async def find_same_bytes(service: Client, sha256: str, owner: str | None) -> list[ListItem]:
    """Return the photos with these bytes, deleted ones too. Without *owner*, any owner matches."""
    return await _find(service, "sha256", sha256, owner)


async def find_former_bytes(service: Client, sha256: str, owner: str | None) -> list[ListItem]:
    """Like ``find_same_bytes``, but return the photos in which these bytes were replaced."""
    return await _find(service, "former_sha256", sha256, owner)


async def _find(service: Client, term: str, sha256: str, owner: str | None) -> list[ListItem]:
    query = {term: sha256, "status": ",".join(PhotoStatus), "limit": _PAGE_SIZE}
    if owner:
        query["owner"] = owner
    photos: list[ListItem] = []
    while True:
        page = await service.call("GET", "photos", query=query)
        photos += page.get("items", ())
        if not page.get("next_cursor"):
            return photos
        query["cursor"] = page["next_cursor"]


def require_no_takedown(photos: Iterable[ListItem]) -> None:
    """Raise TakenDownError if one of *photos* was taken down."""
    for photo in photos:
        if takedown := photo.get("takedown"):
            raise TakenDownError(photo["id"], Takedown(takedown))
