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


def shows_more(before: WatermarkFacts, after: WatermarkFacts, *, trusts_logo: bool) -> bool:
    """Return whether the watermark *after* shows a user's text or logo that *before* did not.

    Stored facts may have the complete text of a watermark, but neither its placeholders nor which
    logo was drawn. With *trusts_logo*, such an unknown logo counts as unchanged.
    """
    lists_user_content = bool(before.personal)
    if not lists_user_content:  # it showed none, or its facts do not list any
        return _shows_more_than_drawn(before, after, trusts_logo=trusts_logo)
    new_texts = set(after.user_texts) - set(before.user_texts)
    has_new_logo = after.owner_logo not in (None, before.owner_logo)
    return bool(new_texts) or has_new_logo


def _shows_more_than_drawn(
    before: WatermarkFacts, after: WatermarkFacts, *, trusts_logo: bool
) -> bool:
    """Compare like ``shows_more``, but only with the complete texts that *before* has drawn."""
    drawn = before.drawn_texts.values()
    complete_texts = [text or "" for text in drawn]
    for text in after.user_texts:
        was_drawn = any(text in complete for complete in complete_texts)
        if not was_drawn:
            return True
    had_logo = None in drawn  # a watermark without a text is a logo
    if trusts_logo and had_logo:
        return False
    return after.owner_logo is not None
