"""The interface of the list of known pictures."""

from collections.abc import Awaitable, Callable, Sequence
from typing import Protocol

from photo_pipeline.domain.blocklist import BlocklistEntry, Likeness, approved, likenesses
from photo_pipeline.domain.moderation import blocklist_label_of
from photo_pipeline.domain.photo import DETECT, Photo


class Blocklist(Protocol):
    """The pictures that are to stay out. Every method may raise StoreUnavailableError."""

    async def ensure_indexes(self) -> None:
        """Create the indexes for the queries below; idempotent."""

    async def label_of(self, likeness: Likeness, ignore: str | None = None) -> str | None:
        """Return the label of the most similar known picture, None if there is none.

        The picture with the id *ignore* does not count.
        """

    async def put(self, pictures: Sequence[BlocklistEntry]) -> int:
        """Remember *pictures*, instead of those with the same ids; return how many are new."""

    async def remove(self, picture_id: str) -> bool:
        """Forget a picture; return whether it was known."""

    async def remove_labelled(self, label: str, limit: int) -> int:
        """Forget at most *limit* pictures with *label*; return how many."""

    async def count(self) -> int:
        """Return about how many pictures are known."""

    async def page(
        self, before: str | None, limit: int, label: str | None = None
    ) -> list[BlocklistEntry]:
        """Return at most *limit* pictures, newest first, that come after the place *before*.

        With a *label*, only those that have it.
        """


async def find_label(
    photo: Photo, label_of: Callable[[Likeness], Awaitable[str | None]]
) -> str | None:
    """Return the label of a blocked picture that any view of *photo* shows, or None."""
    for likeness in likenesses(photo):
        if (label := await label_of(likeness)) is not None:
            return label
    return None


async def label_to_hold(photo: Photo, known: Blocklist) -> str | None:
    """Return the label under which *photo* must be held.

    Return None if its picture is not known, or if a moderator has approved this photo.
    """
    if approved(photo):
        return None
    if (label := await find_label(photo, known.label_of)) is not None:
        return label
    # A preset without detection drops the hash that matched: then the label must leave the list.
    label = blocklist_label_of(photo.moderation)
    was_detected = any(entry.stage == DETECT for entry in photo.timeline)
    lost_hash = was_detected and not any(likeness.hash for likeness in likenesses(photo))
    return label if label and lost_hash and await known.page(None, 1, label) else None
