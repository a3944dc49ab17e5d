"""Receipts: the results of checking a rendition after it was written."""

from collections.abc import Mapping
from typing import Final

from pydantic import BaseModel, Field

from photo_pipeline.domain.values.pictures.content_credentials import CredentialsReceipt
from photo_pipeline.runtime.omitted_fields import is_none

MIN_SSIM: Final = 0.75
MAX_COLOUR_DIFFERENCE: Final = 5.0
"""Both limits come from measurements of photographs and drawings in all formats, with qualities
from 30 to 95 and sizes from 16 px. The worst correct rendition had an SSIM of 0.94 and a colour
difference of 3.4 (for pure noise: 0.97 and 2.0).

Photographs that are inverted, rotated, mirrored, half grey, too bright or have swapped channels
break a limit. Wide-gamut colours that are misread as sRGB differ by only 1 to 4, so the colour
profile is checked separately."""


class PrivacyReceipt(BaseModel, frozen=True):
    """Which metadata was removed and which was kept."""

    removed: tuple[str, ...] = Field(
        default=(),
        description="The groups of metadata that the source has and the rendition lacks.",
    )
    kept: Mapping[str, str] = Field(
        default_factory=dict, description="The rendition's metadata fields and values."
    )
    found: Mapping[str, int] = Field(
        default_factory=dict,
        description="Counts of forbidden metadata by group. Empty for a correct rendition.",
    )


class FidelityReceipt(BaseModel, frozen=True):
    """How similar the rendition is to its upright, colour-managed source, at a small size."""

    ssim: float | None = Field(
        description="The structural similarity (Wang et al. 2004), which is 1 for equal "
        "pictures. Null if the picture cannot be judged, for example with a side below 16 px."
    )
    colour_difference: float = Field(
        description="The mean CIEDE2000 (ISO/CIE 11664-6), which is 0 for equal pictures."
    )

    @property
    def deviations(self) -> tuple[str, ...]:
        """The limits that the rendition exceeds."""
        if self == UNLIKE:
            return ("cannot be compared: not decodable, or other proportions or colour space",)
        if self.ssim is None:
            return ()
        exceeded = []
        if self.ssim < MIN_SSIM:
            exceeded.append(f"ssim: {self.ssim} < {MIN_SSIM}")
        if self.colour_difference > MAX_COLOUR_DIFFERENCE:
            exceeded.append(
                f"colour_difference: {self.colour_difference} > {MAX_COLOUR_DIFFERENCE}"
            )
        return tuple(exceeded)


UNLIKE: Final = FidelityReceipt(ssim=-1.0, colour_difference=100.0)
"""The receipt of a rendition that cannot be decoded, or has the wrong aspect ratio or gamut."""


class Receipt(BaseModel, frozen=True):
    """The result of checking a rendition after it was written."""

    privacy: PrivacyReceipt = Field(description="The check of its metadata.")
    fidelity: FidelityReceipt = Field(description="The check of its pixels.")
    credentials: CredentialsReceipt | None = Field(
        default=None,
        exclude_if=is_none,
        description="Its C2PA manifest. Missing if it is not signed.",
    )

    @property
    def leaks(self) -> tuple[str, ...]:
        return tuple(f"{group}: {count}" for group, count in self.privacy.found.items())

    @property
    def deviations(self) -> tuple[str, ...]:
        """The limits of similarity that the rendition exceeds."""
        return self.fidelity.deviations

    def violations(self) -> tuple[str, ...]:
        """Return every reason not to publish the rendition."""
        return self.leaks + self.deviations
