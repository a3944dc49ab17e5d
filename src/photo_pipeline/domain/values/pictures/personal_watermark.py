"""What users have put into a photo's watermark: texts, and the owner's logo.

Both are published with the picture, so they are part of the version that a verdict is about.
"""

from dataclasses import dataclass
from hashlib import sha256
from typing import Final

from photo_pipeline.domain.values.facts.watermark import WatermarkFacts

WATERMARK: Final = "watermark"


@dataclass(frozen=True, slots=True)
class DrawnLogo:
    """The owner's logo in the watermark of a rendition."""

    rendition: str
    data: str | None  # a PNG in base64; None if the owner has replaced the logo since


def logo_digest(logo: str) -> str:
    return sha256(logo.encode()).hexdigest()[:32]


def new_texts(before: WatermarkFacts, after: WatermarkFacts) -> list[str]:
    """Return the users' texts that the watermark *after* shows, and *before* did not."""
    if before.personal:
        return [text for text in after.user_texts if text not in before.user_texts]
    # It showed none, or its stored facts have only the complete texts.
    complete_texts = [text for text in before.drawn_texts.values() if text]
    return [text for text in after.user_texts if not any(text in each for each in complete_texts)]


def has_new_logo(before: WatermarkFacts, after: WatermarkFacts, *, trusts_logo: bool) -> bool:
    """Return whether the watermark *after* shows an owner's logo that *before* did not.

    Stored facts may not say which logo was drawn. With *trusts_logo*, it counts as unchanged.
    """
    had_logo = None in before.drawn_texts.values()  # a watermark without a text is a logo
    if trusts_logo and had_logo and not before.personal:
        return False
    return after.owner_logo not in (None, before.owner_logo)
