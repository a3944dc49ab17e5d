"""Read the facts of the ``watermark`` stage."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final

USER_TEXTS: Final = "user_texts"
OWNER_LOGO: Final = "owner_logo"


@dataclass(frozen=True, slots=True)
class WatermarkFacts:
    """What the watermarks of a photo show, and where."""

    stored: Mapping[str, Any]

    @property
    def user_texts(self) -> Sequence[str]:
        """The values of the placeholders that were drawn."""
        return self.stored.get(USER_TEXTS) or ()

    @property
    def owner_logo(self) -> str | None:
        """The ``logo_digest`` of the owner's logo, if that was drawn."""
        return self.stored.get(OWNER_LOGO)

    @property
    def personal(self) -> Mapping[str, Any]:
        """The stored facts about what users have supplied; empty if nothing of theirs is shown."""
        return {name: self.stored[name] for name in (USER_TEXTS, OWNER_LOGO) if name in self.stored}

    @property
    def drawn_texts(self) -> Mapping[str, str | None]:
        """The text of each watermark by the name of its source rendition; None for a logo."""
        common_text = self.stored.get("text")
        return {name: mark.get("text", common_text) for name, mark in self._marks.items()}

    @property
    def logo_rendition(self) -> str | None:
        """The name of a rendition that shows the owner's logo."""
        if self.owner_logo is None:
            return None
        sources = [name for name, text in self.drawn_texts.items() if text is None]
        return f"{sources[0]}-watermarked" if sources else None

    def box(self, source: str) -> Sequence[float] | None:
        """Return where the watermark was drawn on the rendition *source*, or None if unknown."""
        return self._marks.get(source, {}).get("box")

    @property
    def _marks(self) -> Mapping[str, Mapping[str, Any]]:
        return self.stored.get("marks") or {}
