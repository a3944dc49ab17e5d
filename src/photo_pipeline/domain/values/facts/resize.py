"""Read the facts of the ``resize`` stage. ``texts/fields.py`` reads the file's texts from them."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from photo_pipeline.domain.values import stage
from photo_pipeline.domain.values.pictures.framing import FRAMING


@dataclass(frozen=True, slots=True)
class ResizeFacts:
    """What ``resize`` has found out about the file. A fact that is false is not stored."""

    stored: Mapping[str, Any]

    @property
    def has_run(self) -> bool:
        """Whether there are facts about the pixels; an edit removes them."""
        return "width" in self.stored

    @property
    def is_edited(self) -> bool:
        return stage.EDITED in self.stored

    @property
    def widens_palette(self) -> bool:
        """Whether stages get the original with its 8-bit palette widened to 16 bits."""
        return stage.WIDENED_PALETTE in self.stored

    @property
    def is_transparent(self) -> bool:
        return stage.TRANSPARENT in self.stored

    @property
    def is_graphic(self) -> bool:
        return stage.GRAPHIC in self.stored

    @property
    def framing(self) -> Mapping[str, Any] | None:
        """The stored ``Framing``. Stored photos may lack it."""
        return self.stored.get(FRAMING)

    @property
    def is_hdr(self) -> bool:
        return stage.HDR in self.stored

    @property
    def has_notes(self) -> bool:
        """Whether a rendition deviates from the preset."""
        return "notes" in self.stored

    @property
    def placeholder(self) -> str:
        """A tiny WebP as a data URI; empty before the stage has run."""
        return self.stored.get(stage.PLACEHOLDER) or ""

    @property
    def alt_text(self) -> str | None:
        return self.stored.get(stage.ALT_TEXT)

    @property
    def credentials(self) -> Mapping[str, Any]:
        """What the upload's C2PA manifests say; empty if they were not read."""
        return self.stored.get(stage.CREDENTIALS) or {}
