"""Owners: the users of the platform, to whom photos belong."""

from dataclasses import dataclass
from datetime import datetime
from hashlib import sha256
from typing import Annotated, Final

from pydantic import AfterValidator, BaseModel, Field

from photo_pipeline import clock
from photo_pipeline.errors import QuotaExceededError

MAX_OWNER_BYTES: Final = 16 * 1024  # the limit of every form field
MAX_NAME_LENGTH: Final = 1000  # characters; the same limit as for a photo's creator

OWNER_MEANS: Final = "Your id for the user who owns the photo. Null if the photo has no owner."


def parse_owner(text: str) -> str:
    """Validate an owner id, or raise ValueError. Ids are compared exactly, so none is trimmed."""
    if not text.strip():
        raise ValueError("must not be empty")
    if "\0" in text or any("\ud800" <= character <= "\udfff" for character in text):
        raise ValueError("must not have a NUL or an unpaired surrogate")
    if len(text.encode()) > MAX_OWNER_BYTES:
        raise ValueError(f"must have at most {MAX_OWNER_BYTES} bytes")
    return text


OwnerId = Annotated[str, AfterValidator(parse_owner)]


def owner_hash(owner: str) -> str:
    """Return a stand-in for *owner* in records that may outlive the owner's erasure."""
    return sha256(owner.encode()).hexdigest()


def daily_counter(owner: str) -> str:
    """Return the name under which the daily limit counts the runs that *owner* starts."""
    return f"owner {owner_hash(owner)}"  # no API key's counter has a space in its name


@dataclass(frozen=True, slots=True)
class Usage:
    """A number of photos and the size of their originals; both are negative for a decrease."""

    photos: int = 0
    bytes: int = 0


def usage_changes(size: int, before: str | None, after: str | None) -> dict[str, Usage]:
    """Return the usage changes when a photo of *size* bytes moves from one owner to another."""
    if before == after:
        return {}
    changes = ((after, Usage(1, size)), (before, Usage(-1, -size)))
    return {owner: usage for owner, usage in changes if owner is not None}


class QuotaHold(BaseModel, frozen=True):
    """The share of a quota that an unfinished resumable upload has reserved."""

    photo: str  # the id of the upload, and of its photo
    bytes: int
    until: datetime


class StoredOwner(BaseModel, frozen=True, extra="ignore", populate_by_name=True):
    """An owner's profile, quotas and usage. ``logo`` is an untrusted, undecoded PNG file."""

    id: str = Field(alias="_id")
    name: str | None = None
    logo: bytes | None = Field(None, repr=False)
    max_photos: int | None = None
    max_bytes: int | None = None
    max_per_day: int | None = None
    banned_at: datetime | None = None  # when `max_per_day` was last set to 0
    usage: Usage = Usage()
    holds: tuple[QuotaHold, ...] = ()

    @property
    def reserved(self) -> dict[str, int]:
        """The sizes of the unfinished uploads that have not expired, by id, the oldest first."""
        now = clock.now()
        return {hold.photo: hold.bytes for hold in self.holds if hold.until > now}

    def refusal(
        self, size: int, pending: Usage | None = None, added: int = 1
    ) -> QuotaExceededError | None:
        """Return the error if *added* more photos with *size* bytes would exceed a quota.

        *pending* is the usage of unfinished uploads, which counts as already used.
        """
        pending = pending or Usage()
        photo_count = self.usage.photos + pending.photos
        used_bytes = self.usage.bytes + pending.bytes
        note = f"; this includes unfinished uploads ({pending.photos})" if pending.photos else ""
        if added and self.max_photos is not None and photo_count >= self.max_photos:
            return QuotaExceededError(
                f"the owner has {photo_count} photos, and max_photos is {self.max_photos}{note}"
            )
        if self.max_bytes is not None and used_bytes + size > self.max_bytes:
            return QuotaExceededError(
                f"the photo does not fit: the owner has {used_bytes} bytes, and max_bytes is "
                f"{self.max_bytes}{note}"
            )
        return None
