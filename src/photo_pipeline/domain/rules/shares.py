"""Shares: closable links to one folder of one owner.

``Share.shows`` alone decides which photos a share has. ``queries/shared_photos.py`` is the same
rule as a query. ``Photo.access`` still decides about each picture.
"""

from datetime import datetime
from typing import Annotated, Final

from pydantic import BaseModel, Field

from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.presets.preset import Serve
from photo_pipeline.domain.presets.visibility import Access
from photo_pipeline.domain.rules.privacy import is_hidden_from_guests
from photo_pipeline.domain.values.moderation import Verdict
from photo_pipeline.domain.values.names import GUEST, VISITOR
from photo_pipeline.domain.values.status import PhotoStatus

SHARE_VIEWS: Final = (VISITOR, GUEST)

_SHOWN: Final = (Access.PUBLIC, Access.SIGNED)


class Share(BaseModel, frozen=True, populate_by_name=True):
    """A stored share. Its ``id`` is a hash of its token, so the id opens nothing."""

    id: Annotated[str, Field(alias="_id")]
    owner: str
    folder: str  # exactly this folder, without its subfolders
    view: str  # one of SHARE_VIEWS
    created_at: datetime
    expires_at: datetime
    issuer: str | None  # the key or person that made the share; None without access control
    by_person: bool = False
    obeys_earlier_requests: bool = False
    """A stored share may lack this. It keeps the photos that requests had hidden before it."""

    @property
    def for_guests(self) -> bool:
        return self.view == GUEST

    def shows(self, photo: Photo) -> bool:
        """Return whether the share has *photo*."""
        if not self.expects(photo):
            return False
        return any(photo.access(r.name, r.stage) in _SHOWN for r in photo.renditions)

    def expects(self, photo: Photo) -> bool:
        """Return whether *photo* belongs to the share, even if it lacks pictures or an approval."""
        if (photo.owner, photo.folder) != (self.owner, self.folder):
            return False
        is_rejected = photo.moderation is not None and photo.moderation.verdict is Verdict.REJECTED
        if photo.status is PhotoStatus.DELETED or is_rejected:
            return False
        if self.for_guests:
            return not self._is_taken_down(photo)
        return not photo.private and photo.preset.serve is not Serve.SIGNED

    def _is_taken_down(self, photo: Photo) -> bool:
        """Return whether *photo* is hidden from all guests, or was hidden since the share was made.

        A private upload is no takedown. Its claim has the time of the photo's creation.
        """
        if not (photo.private and photo.hidden_by):
            return False
        if self.obeys_earlier_requests and is_hidden_from_guests(photo):
            return True
        return any(
            claim.job or (claim.at >= self.created_at and claim.at > photo.created_at)
            for claim in photo.hidden_by.against_guests
        )
