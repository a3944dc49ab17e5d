"""Owners: the users of the platform, to whom photos belong."""

from dataclasses import dataclass
from datetime import datetime
from hashlib import sha256
from typing import Annotated, Final

from pydantic import AfterValidator, BaseModel, Field

from photo_pipeline import clock
from photo_pipeline.errors import QuotaExceededError
from photo_pipeline.runtime.text.plurals import counted

MAX_OWNER_BYTES: Final = 16 * 1024  # the limit of every form field
MAX_NAME_LENGTH: Final = 1000  # characters; the same limit as for a photo's creator
QUOTAS_WITH_TRASH: Final = 2
"""An owner's photos and trash together may use this many times the quota. Without a bound, an owner
could fill the storage by uploading and deleting."""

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
    """A number of photos and the size of their originals."""

    photos: int = 0
    bytes: int = 0


@dataclass(frozen=True, slots=True)
class UsageChange:
    """What a write adds to an owner's photos and to the owner's trash; a decrease is negative."""

    photos: int = 0
    bytes: int = 0
    trash: Usage = Usage()
    is_upload: bool = False  # only an upload needs room beside the trash


def upload_of(size: int) -> UsageChange:
    """Return the usage change of a new photo with *size* bytes."""
    return UsageChange(1, size, is_upload=True)


def replacement_of(extra_bytes: int) -> UsageChange:
    """Return the usage change of a new file that has *extra_bytes* more than the old file."""
    return UsageChange(0, extra_bytes, is_upload=True)


def usage_changes(size: int, before: str | None, after: str | None) -> dict[str, UsageChange]:
    """Return the usage changes when a photo of *size* bytes moves from one owner to another."""
    if before == after:
        return {}
    changes = ((after, UsageChange(1, size)), (before, UsageChange(-1, -size)))
    return {owner: usage for owner, usage in changes if owner is not None}


class QuotaHold(BaseModel, frozen=True):
    """The share of a quota that an unfinished resumable upload has reserved."""

    photo: str  # the id of the upload, and of its photo
    bytes: int
    until: datetime


class StoredOwner(BaseModel, frozen=True, extra="ignore", populate_by_name=True):
    """An owner's profile, quotas and usage. ``logo`` is an untrusted, undecoded PNG file."""

    id: Annotated[str, Field(alias="_id")]
    name: str | None = None
    logo: bytes | None = Field(default=None, repr=False)
    max_photos: int | None = None
    max_bytes: int | None = None
    max_per_day: int | None = None
    banned_at: datetime | None = None  # when `max_per_day` was last set to 0
    usage: Usage = Usage()
    trash: Usage = Usage()  # see ``domain/rules/removal/owners_trash.py``
    holds: tuple[QuotaHold, ...] = ()

    @property
    def reserved(self) -> dict[str, int]:
        """The sizes of the unfinished uploads that have not expired, by id, the oldest first."""
        now = clock.now()
        return {hold.photo: hold.bytes for hold in self.holds if hold.until > now}

    def refusal(self, change: UsageChange, pending: Usage) -> QuotaExceededError | None:
        """Return the error if *change* would exceed a quota.

        *pending* is the usage of unfinished uploads, which counts as already used.
        """
        used = Usage(self.usage.photos + pending.photos, self.usage.bytes + pending.bytes)
        reason = self._exceeded_quota(change, used)
        if reason is None and change.is_upload:
            reason = self._exceeded_with_trash(change, used)
        if reason is None:
            return None
        note = f"; this includes unfinished uploads ({pending.photos})" if pending.photos else ""
        return QuotaExceededError(reason + note)

    def _exceeded_quota(self, change: UsageChange, used: Usage) -> str | None:
        if change.photos and _exceeds(used.photos + change.photos, self.max_photos):
            photos = counted(used.photos, "photo")
            return f"the owner has {photos}, and max_photos is {self.max_photos}"
        if _exceeds(used.bytes + change.bytes, self.max_bytes):
            return (
                f"the photo does not fit: the owner has {used.bytes} bytes, and max_bytes is "
                f"{self.max_bytes}"
            )
        return None

    def _exceeded_with_trash(self, change: UsageChange, used: Usage) -> str | None:
        trash = self.trash
        all_photos = used.photos + trash.photos + change.photos
        if change.photos and _exceeds(all_photos, self.max_photos, QUOTAS_WITH_TRASH):
            photos = counted(used.photos, "photo")
            return (
                f"empty the trash first: the owner has {photos}, and {trash.photos} in "
                f"the trash; the limit for both is twice the max_photos of {self.max_photos}"
            )
        all_bytes = used.bytes + trash.bytes + change.bytes
        if _exceeds(all_bytes, self.max_bytes, QUOTAS_WITH_TRASH):
            return (
                f"empty the trash first: the owner has {used.bytes} bytes, and {trash.bytes} in "
                f"the trash; the limit for both is twice the max_bytes of {self.max_bytes}"
            )
        return None


def _exceeds(amount: int, quota: int | None, quotas: int = 1) -> bool:
    return quota is not None and amount > quotas * quota
