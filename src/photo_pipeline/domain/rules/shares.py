"""Shares: closable links to one folder of one owner.

``Share.shows`` alone decides which photos a share has. ``queries/shared_photos.py`` is the same
rule as a query. ``Photo.access`` still decides about each picture.
"""

from datetime import datetime
from typing import Final

from pydantic import BaseModel, Field

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.visibility import Access
from photo_pipeline.domain.values.names import GUEST, VISITOR
from photo_pipeline.domain.values.status import PhotoStatus

SHARE_VIEWS: Final = (VISITOR, GUEST)

_FOR_GUESTS: Final = (Access.PUBLIC, Access.SIGNED)


class Share(BaseModel, frozen=True, populate_by_name=True):
    """A stored share. Its ``id`` is a hash of its token, so the id opens nothing."""

    id: str = Field(alias="_id")
    owner: str
    folder: str  # exactly this folder, without its subfolders
    view: str  # one of SHARE_VIEWS
    created_at: datetime
    expires_at: datetime
    issuer: str | None  # the key or person that made the share; None without access control
    by_person: bool = False

    @property
    def for_guests(self) -> bool:
        return self.view == GUEST

    def shows(self, photo: Photo) -> bool:
        """Return whether the share has *photo*."""
        if (photo.owner, photo.folder) != (self.owner, self.folder):
            return False
        if photo.status is PhotoStatus.DELETED:
            return False
        if not self.for_guests:
            return photo.public
        if self._is_taken_down(photo):
            return False
        return any(photo.access(r.name, r.stage) in _FOR_GUESTS for r in photo.renditions)

    def _is_taken_down(self, photo: Photo) -> bool:
        """Return whether a job hides *photo*, or a request has hidden it since the share was made.

        A private upload is no takedown. Its claim has the time of the photo's creation.
        """
        if not (photo.private and photo.hidden_by):
            return False
        return any(
            claim.job or (claim.at >= self.created_at and claim.at > photo.created_at)
            for claim in photo.hidden_by.all
        )
