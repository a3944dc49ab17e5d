"""What the manual promises of a share. Like model.py, this imports nothing from the product."""

from dataclasses import dataclass, field

from lifecycle.history import now
from lifecycle.model import CLEAN, ORIGINAL, SECOND_SIZE, VISITOR, WAITING, Photo

SHOOT = "shoot"  # the folder of all shares
GUEST = "guest"


@dataclass(kw_only=True)
class Share:
    """A share of the folder SHOOT. Its id is also the name of the caller with its token."""

    id: str
    owner: str
    view: str
    created_at: int = field(default_factory=now)
    ended: bool = False
    signed_urls: dict[str, Photo] = field(default_factory=dict)  # all that its lists have had
    link: str = ""  # the URL of its download link
    ordered: list[Photo] = field(default_factory=list)  # the photos of that link

    def reaches(self, photo: Photo) -> bool:
        """Return whether only the verdict and the preset could keep *photo* out of the share."""
        if self.ended or photo.deleted or (photo.owner, photo.folder) != (self.owner, SHOOT):
            return False
        if self.view != GUEST:
            return not photo.private
        since = max(self.created_at, photo.uploaded_at)
        is_hidden_since = any(each.at > since for each in photo.hidings.against_guests)
        return not is_hidden_since and not photo.hidings.hides_from_guests

    def awaits_review(self, photo: Photo) -> bool:
        """Return whether no download link can be made for *photo* until a moderator decides."""
        is_for_view = self.view == GUEST or not photo.needs_key
        return self.reaches(photo) and is_for_view and photo.verdict in WAITING

    def shows(self, photo: Photo, picture: str) -> bool:
        if not self.reaches(photo):
            return False
        is_reserved = picture == ORIGINAL or (
            picture in (CLEAN, SECOND_SIZE) and photo.rules.watermarked
        )
        return not is_reserved and bool(
            photo.shows(VISITOR, picture, signed_url=self.view == GUEST)
        )

    def lists(self, photo: Photo) -> bool:
        return any(self.shows(photo, picture) for picture in photo.renditions)

    def delivers(self, photo: Photo) -> bool:
        return self.lists(photo) and not photo.rules.withholds_clean

    def refusal(self, photo: Photo) -> int:
        """Return the status of a request for a link to *photo*, which the share cannot deliver."""
        if self.awaits_review(photo):
            return 409
        return 403 if self.lists(photo) else 404

    def names(self, photo: Photo) -> bool:
        """Return whether the share's list and its download have the file name of *photo*."""
        return self.view == GUEST and not (photo.covered or photo.rules.blurred)
