"""Decide which dead letters need an operator.

The alert ``PhotoDeadLetters``, ``photo-pipeline check`` and the web UI all show this one count.
"""

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from photo_pipeline.errors import TooManyPixelsError, UnreadableImageError

DAMAGED_UPLOAD_CODES: Final = (UnreadableImageError.code, TooManyPixelsError.code)
"""The uploaded file is the cause of these errors, so only its uploader can help."""

MAX_DAMAGED_PER_HOUR: Final = 20
MAX_DAMAGED_SHARE: Final = 0.2
"""Above both limits, the cause may be a client, a proxy or a decoder. The alert
``PhotoManyDamaged`` repeats the limits, because Prometheus evaluates it."""


@dataclass(frozen=True, slots=True, kw_only=True)
class DeadLetterKind:
    """The properties of an open record that decide whether it needs an operator."""

    stage: str
    code: str
    is_erased: bool  # because its photo was deleted
    is_deletion_event: bool

    @property
    def needs_operator(self) -> bool:
        if self.code in DAMAGED_UPLOAD_CODES:
            return False
        # A deletion makes a record obsolete, unless a subscriber has missed that very deletion.
        return self.is_deletion_event or not self.is_erased


def are_many_damaged(damaged: int, photos: int) -> bool:
    """Return whether *damaged* uploads among the *photos* of one hour need an operator."""
    return damaged > MAX_DAMAGED_PER_HOUR and damaged > MAX_DAMAGED_SHARE * photos


def needing_operator(counts: Mapping[DeadLetterKind, int]) -> Counter[DeadLetterKind]:
    return Counter({kind: count for kind, count in counts.items() if kind.needs_operator})
