"""The violations and counts that a verification reports."""

from collections import Counter
from dataclasses import asdict, dataclass, field
from typing import Any, override

from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.runtime.text.plurals import counted


@dataclass(frozen=True, slots=True)
class Violation:
    """A problem with one picture of a photo.

    ``rendition`` may be ``original``. ``what`` is ``bytes``, ``sha256``, ``privacy``, ``fidelity``,
    ``credentials`` or ``takedown``, or the error code if a file could not be read or compared. For
    ``takedown``, ``rendition`` is ``photo`` or ``owner``. For an owner, ``photo_id`` is the owner's
    hash.
    """

    photo_id: str
    rendition: str
    what: str
    value: str

    @override
    def __str__(self) -> str:
        return f"{self.photo_id} {self.rendition}: {self.what}: {self.value}"


@dataclass(frozen=True, slots=True)
class PhotoFindings:
    """The result for one photo. VerificationReport explains ``older``."""

    renditions: int
    older: int
    violations: list[Violation]


@dataclass(slots=True)
class VerificationReport:
    """The numbers of checked photos and renditions, and all violations.

    ``older`` counts renditions written before their texts changed, or by another version of their
    stage. Only their bytes and metadata are checked, not their fidelity. ``changed`` counts photos
    that changed during their check. ``unknown`` counts originals without a status document.
    """

    photos: int = 0
    renditions: int = 0
    older: int = 0
    changed: int = 0
    unknown: int = 0
    skipped: Counter[PhotoStatus] = field(default_factory=Counter)
    violations: list[Violation] = field(default_factory=list)

    def document(self) -> dict[str, Any]:
        return asdict(self) | {"skipped": dict(sorted(self.skipped.items()))}

    @property
    def is_empty(self) -> bool:
        return not (self.photos or self.skipped or self.changed)

    @property
    def summary(self) -> str:
        skipped = ", ".join(f"{count} {status}" for status, count in sorted(self.skipped.items()))
        photos = counted(self.photos, "photo")
        renditions = counted(self.renditions, "rendition")
        unknown = counted(self.unknown, "stored photo")
        parts = [
            f"{photos} with {renditions} checked",
            f"skipped: {skipped}" if skipped else "",
            f"{self.changed} changed during the check" if self.changed else "",
            f"{self.older} renditions predate a text edit or a stage update" if self.older else "",
            f"{unknown} without a status document" if self.unknown else "",
            counted(len(self.violations), "violation"),
        ]
        return "; ".join(part for part in parts if part)
