"""What users have put into a photo's watermark: texts, and the owner's logo.

Both are published with the picture, so they are part of the version that a verdict is about.
"""

from dataclasses import dataclass
from hashlib import sha256
from typing import Final

from photo_pipeline.domain.facts.watermark import WatermarkFacts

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

    Earlier releases recorded the complete text of a watermark, but neither its placeholders nor
    which logo they drew. With *trusts_logo*, such an unknown logo counts as unchanged.
    """
    texts = after.user_texts
    logo = after.owner_logo
    if before.personal:
        has_new_logo = logo not in (None, before.owner_logo)
        return has_new_logo or not set(texts).issubset(before.user_texts)
    # *before* may be from an earlier release, so search its complete texts for each user's text.
    drawn = before.drawn_texts.values()
    complete_texts = [text or "" for text in drawn]
    for text in texts:
        if not any(text in complete for complete in complete_texts):
            return True
    had_logo = None in drawn  # a watermark without a text is a logo
    return logo is not None and not (trusts_logo and had_logo)
