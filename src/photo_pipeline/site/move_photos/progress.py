"""The file in the volume that shows an unfinished move."""

from datetime import datetime
from pathlib import Path
from typing import Final, Self

from pydantic import BaseModel, ValidationError

from photo_pipeline.storage.local.durable import write_durably

PROGRESS_FILE: Final = "moving-photos.json"


class MoveProgress(BaseModel, frozen=True):
    """How far the move to ``destination`` has come.

    Roles rewrite the id file of their storage every minute. So an id file with another text than
    those here shows that a site has used the bucket, or the volume, in the meantime. The names of
    the fields are stored, and call these files markers.
    """

    destination: str
    copied_markers: frozenset[str] = frozenset()
    """All texts of id files that this move may have written into the bucket."""
    verified_markers: frozenset[str] | None = None
    """The texts of the volume's id files when the bucket was found complete."""
    verified_at: datetime | None = None
    is_backed_up: bool = False
    """Whether a whole backup of the volume was made after ``verified_at``."""

    @classmethod
    def read(cls, volume: Path, destination: str) -> Self | None:
        """Return the progress, or None unless a move to *destination* is unfinished."""
        try:
            progress = cls.model_validate_json((volume / PROGRESS_FILE).read_bytes())
        except FileNotFoundError, ValidationError:
            return None
        return progress if progress.destination == destination else None

    def write(self, volume: Path) -> None:
        write_durably(volume, {PROGRESS_FILE: self.model_dump_json().encode()})
