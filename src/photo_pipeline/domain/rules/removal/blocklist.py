"""The blocklist: its entries, and how photos are matched against them."""

from collections.abc import Iterable
from datetime import datetime
from enum import StrEnum
from typing import Annotated, Any, Final, NamedTuple, Self

from pydantic import BaseModel, BeforeValidator, Field

from photo_pipeline.domain.photo import Photo, new_photo_id
from photo_pipeline.domain.values.facts.detect import MAIN_VIEW
from photo_pipeline.domain.values.moderation import DoubtfulLabel
from photo_pipeline.domain.values.pictures.edit import UNEDITED_VIEW
from photo_pipeline.domain.values.pictures.fingerprint import Fingerprint, turned_hashes
from photo_pipeline.domain.values.search.terms import (
    HASH_BITS,
    MAX_DUPLICATE_DISTANCE,
    bands,
    hamming,
)
from photo_pipeline.domain.values.status import VERDICT_EVENTS, EventType
from photo_pipeline.runtime.omitted_fields import is_none

MAX_LABEL: Final = 100  # a word, or the name of a list

SAME_FILE: Final = -1  # a distance below that of any two pictures

MAX_BLOCKED: Final = 1_000_000
"""At this size, each perceptual hash of a photo is compared with about 1300 entries."""


def _one_line(text: Any) -> Any:
    return " ".join(text.split()) if isinstance(text, str) else text


Label = Annotated[str, Field(min_length=1, max_length=MAX_LABEL), BeforeValidator(_one_line)]
"""The label of a blocklist entry, shown as the reason of a verdict."""


BLOCK_BITS: Final = 16
"""A hash is indexed as 4 blocks. If two hashes differ in at most 6 bits, then one of the blocks
differs in at most 1 bit. Looking up these variants selects 0.1 % of a blocklist for comparison. The
7 shorter parts that ``bands`` makes would select 1.4 %, which is too slow for a long list."""


class Kind(StrEnum):
    """The kind of hash that matches a photo."""

    PHASH64 = "phash64"  #: it looks the same
    SHA256 = "sha256"  #: it is the same file


class BasicHashes(NamedTuple):
    """The basic hashes: the SHA-256 of a file, and the perceptual hash of its picture.

    ``hash`` is None if the perceptual hash is unknown, or if too many pictures have a similar one.
    """

    sha256: str | None
    hash: str | None = None

    @classmethod
    def of(cls, photo: Photo) -> Self:
        """Return the basic hashes of *photo*; before detection, it has no perceptual hash."""
        basic_hashes = cls(photo.sha256, photo.detection.dct_hash)
        return basic_hashes if basic_hashes.is_distinct else cls(photo.sha256)

    @property
    def is_distinct(self) -> bool:
        """False if the hash would match too many pictures, as that of a blank picture does."""
        return self.hash is None or bool(bands(self.hash))  # `bands` is empty for such a hash

    @property
    def keys(self) -> tuple[str, ...]:
        """The SHA-256 and the blocks of the hash, to be indexed."""
        return self._keys(xor_masks=[0])

    @property
    def similar_keys(self) -> tuple[str, ...]:
        """The keys to look up. Every similar picture is indexed under at least one of them."""
        one_bit_masks = (1 << bit for bit in range(BLOCK_BITS))
        return self._keys(xor_masks=[0, *one_bit_masks])  # blocks with 0 or 1 changed bits

    def _keys(self, xor_masks: list[int]) -> tuple[str, ...]:
        keys = [self.sha256] if self.sha256 else []
        if self.hash is not None:
            bits = int(self.hash, 16)
            for number in range(HASH_BITS // BLOCK_BITS):
                block = (bits >> (number * BLOCK_BITS)) % 2**BLOCK_BITS
                keys += (f"{number}:{block ^ mask:04x}" for mask in xor_masks)
        return tuple(keys)

    def distance(self, other: BasicHashes) -> int | None:
        """Return the Hamming distance to *other*: -1 for the same file, None if not similar."""
        if self.sha256 is not None and self.sha256 == other.sha256:
            return SAME_FILE
        if self.hash is None or other.hash is None:
            return None
        bits = hamming(self.hash, other.hash)
        return bits if bits <= MAX_DUPLICATE_DISTANCE else None


def basic_hashes_of_views(photo: Photo) -> list[BasicHashes]:
    """Return the basic hashes of *photo* and of its other views, such as the HDR view."""
    views = (BasicHashes(None, view["dct_hash"]) for view in photo.detection.views)
    return [BasicHashes.of(photo), *dict.fromkeys(view for view in views if view.is_distinct)]


class HashedPicture(NamedTuple):
    """All hashes of a picture: its basic hashes and its picture fingerprint.

    Hash lists supply no fingerprint, and stored photos and entries may lack it.
    """

    basic_hashes: BasicHashes
    fingerprint: Fingerprint | None = None

    @property
    def variants(self) -> list[BasicHashes]:
        """The picture as it is, mirrored, without its borders, and turned by quarters."""
        hashes = list(self.fingerprint.variants) if self.fingerprint else []
        if hashes and self.basic_hashes.hash:
            hashes += turned_hashes(self.basic_hashes.hash, mirrored_hash=hashes[0])
        others = (BasicHashes(None, each) for each in hashes if each != self.basic_hashes.hash)
        return [self.basic_hashes, *(each for each in others if each.is_distinct)]

    def copy_distance(self, listed: HashedPicture) -> int | None:
        """Return the distance to a *listed* picture, or None unless this one is a copy of it."""
        distance = self.basic_hashes.distance(listed.basic_hashes)
        if distance in (None, SAME_FILE) or listed.fingerprint is None:
            return distance
        if self.fingerprint and self.fingerprint.has_same_detail(listed.fingerprint):
            return distance
        return None

    def resembles(self, listed: HashedPicture) -> bool:
        if any(each.distance(listed.basic_hashes) is not None for each in self.variants):
            return True
        if self.fingerprint is None or listed.fingerprint is None:
            return False
        return self.fingerprint.overlaps(listed.fingerprint)


def hashed_pictures(photo: Photo) -> list[HashedPicture]:
    """Return the hashes of *photo* and of its other views."""
    by_view = {MAIN_VIEW: BasicHashes.of(photo)}
    for view in photo.detection.views:
        basic_hashes = BasicHashes(None, view["dct_hash"])
        by_view[view["name"]] = basic_hashes if basic_hashes.is_distinct else BasicHashes(None)
    pictures = (
        HashedPicture(basic_hashes, Fingerprint.decode(photo.detection.fingerprints.get(name)))
        for name, basic_hashes in by_view.items()
    )
    return list(dict.fromkeys(pictures))


class BlocklistEntry(BaseModel, frozen=True, extra="ignore", populate_by_name=True):
    """A blocked picture.

    The entry of a rejected photo uses the photo's id, so that undoing the rejection finds it. Other
    entries use their hashes as the id, so that adding one again updates it. ``sort_key`` increases
    with time, because MongoDB takes three times as long to index random keys.
    """

    id: Annotated[str, Field(alias="_id")]
    label: str
    sha256: str | None = None
    hash: str | None = None
    unedited_hash: str | None = Field(default=None, exclude_if=is_none)
    """The perceptual hash of the original, if the rejected photo was edited."""
    fingerprint: str | None = Field(default=None, exclude_if=is_none)
    unedited_fingerprint: str | None = Field(default=None, exclude_if=is_none)
    photo_id: str | None = None
    by: str | None = None
    at: datetime
    sort_key: Annotated[str, Field(alias="place")] = Field(default_factory=new_photo_id)

    @property
    def basic_hashes(self) -> BasicHashes:
        return BasicHashes(self.sha256, self.hash)

    @property
    def pictures(self) -> list[HashedPicture]:
        """The blocked picture, and its original if it was edited."""
        pictures = [HashedPicture(self.basic_hashes, Fingerprint.decode(self.fingerprint))]
        if self.unedited_hash or self.unedited_fingerprint:
            unedited = BasicHashes(None, self.unedited_hash or self.hash)
            pictures.append(HashedPicture(unedited, Fingerprint.decode(self.unedited_fingerprint)))
        return pictures


def matching_label(picture: HashedPicture, entries: Iterable[BlocklistEntry]) -> str | None:
    """Return the label of the nearest entry of which *picture* is a copy.

    If it only resembles some *entries*, return the label of the first as a DoubtfulLabel.
    """
    labelled_pictures = [(entry.label, blocked) for entry in entries for blocked in entry.pictures]
    distances = ((picture.copy_distance(blocked), label) for label, blocked in labelled_pictures)
    copies = [(distance, label) for distance, label in distances if distance is not None]
    if copies:
        _, label = min(copies)
        return label
    for label, blocked in labelled_pictures:
        if picture.resembles(blocked):
            return DoubtfulLabel(label)
    return None


def picture_hashes(photo: Photo) -> tuple[str | None, str | None]:
    """Return the perceptual hashes of the picture that detection saw last, and of the original."""
    if not photo.detection and photo.last_edit:
        # An edit has cleared the results of detection. Until detection has run again, a rejection
        # uses the hashes that the edit has saved.
        return photo.last_edit.earlier_hash, photo.last_edit.unedited_hash
    seen_hash = BasicHashes.of(photo).hash
    views = {view["name"]: view["dct_hash"] for view in photo.detection.views}
    unedited = BasicHashes(None, views.get(UNEDITED_VIEW) if photo.edit else seen_hash)
    return seen_hash, (unedited.hash if unedited.is_distinct else None)


def picture_fingerprints(photo: Photo) -> tuple[str | None, str | None]:
    """Return the fingerprints that belong to ``picture_hashes``; the second only after an edit."""
    if not photo.detection and photo.last_edit:
        return photo.last_edit.earlier_fingerprint, photo.last_edit.unedited_fingerprint
    fingerprints = photo.detection.fingerprints
    return fingerprints.get(MAIN_VIEW), fingerprints.get(UNEDITED_VIEW)


def blocklist_entry(photo: Photo, *, label: str, by: str | None, at: datetime) -> BlocklistEntry:
    hash_, unedited_hash = picture_hashes(photo)
    fingerprint, unedited_fingerprint = picture_fingerprints(photo)
    return BlocklistEntry(
        id=photo.id,
        label=label,
        sha256=photo.sha256,
        hash=hash_,
        unedited_hash=None if unedited_hash == hash_ else unedited_hash,
        fingerprint=fingerprint,
        unedited_fingerprint=unedited_fingerprint,
        photo_id=photo.id,
        by=by,
        at=at,
    )


def listed_picture(
    sha256: str | None,
    hash_: str | None,
    *,
    label: str,
    by: str | None,
    at: datetime,
    fingerprint: str | None = None,
) -> BlocklistEntry:
    """Return the entry for a picture of which at least one hash is known."""
    id_ = hash_ or sha256 or ""
    if hash_ and sha256:
        # Use both hashes in the id, so that a later import of only one cannot replace this entry.
        id_ = f"{hash_}-{sha256[:16]}"
    return BlocklistEntry(
        id=id_, label=label, sha256=sha256, hash=hash_, fingerprint=fingerprint, by=by, at=at
    )


def approved(photo: Photo) -> bool:
    """Return whether a moderator has approved *photo*, even if it has no gate any more.

    An approval before the latest edit does not count.
    """
    # The timeline has one entry per revision, so a revision is also an index into the timeline.
    since = photo.last_edit.revision if photo.last_edit else 0
    verdicts = [entry.type for entry in photo.timeline[since:] if entry.type in VERDICT_EVENTS]
    return bool(verdicts) and verdicts[-1] == EventType.PHOTO_APPROVED
