"""Content Credentials (C2PA) of renditions: the options in presets, and the stored record."""

from collections.abc import Iterable
from typing import Final, Literal

from pydantic import BaseModel, Field

from photo_pipeline.domain.values.pictures.edit import UNEDITED, PhotoEdit
from photo_pipeline.runtime.omitted_fields import is_none

Choice = Literal["auto", "embedded", "sidecar", "none"]
"""Where a manifest goes. ``auto`` embeds it in large files, and uses a sidecar for small files."""

Kind = Literal["embedded", "sidecar"]

Edit = Literal["c2pa.addedText", "c2pa.edited", "c2pa.filtered"]
"""What a stage did to a picture, beyond its size, crop and format (C2PA 2.2, 18.15.2)."""

EMBED_FROM: Final = 1000
"""``auto`` embeds the manifest if the longest side has at least this many pixels. A manifest takes
2 kB, which is 2 % of such a file, but a sixth of a 320 px file."""

EXTENSION: Final = "c2pa"
CONTENT_TYPE: Final = "application/c2pa"


class CredentialsReceipt(BaseModel, frozen=True, extra="ignore"):
    """The C2PA manifest of a rendition."""

    kind: Kind = Field(description="Whether the manifest is embedded or a sidecar file.")
    bytes: int = Field(description="The size of the manifest.")
    sha256: str = Field(description="The SHA-256 of the manifest.")
    parent: Literal["none", "dropped"] = Field(
        description="`dropped` if the upload had a manifest, which renditions never contain."
    )


class Credentials(CredentialsReceipt, frozen=True):
    """The stored record of a manifest."""

    key: str | None = Field(default=None, exclude_if=is_none)  # the blob of a sidecar
    signer: str  # identifies the certificate
    unsigned_sha256: str  # of the rendition without its manifest, as later stages read it


def is_copy(name: str, source: str) -> bool:
    """Return whether the rendition *name* is a copy of *source*, such as ``640-watermarked``."""
    return name.startswith(f"{source}-")


def actions(
    uploaded: tuple[int, int],
    made: tuple[int, int],
    edits: Iterable[Edit],
    *,
    converted: bool,
    edit: PhotoEdit | None = None,
) -> list[str]:
    """Return the C2PA names of the actions that led to a rendition.

    *edit* is the user's cover, flip, rotation and crop, whereas *edits* are the actions that the
    stages have reported. *uploaded* is the size of the photo after the user's edit, and *made* is
    the size of the rendition, both in displayed pixels.
    """
    user_edit = edit or UNEDITED
    names = ["c2pa.drawing"] if user_edit.cover else []
    if user_edit.flip or user_edit.rotate:
        names.append("c2pa.orientation")
    width, height = made
    photo_width, photo_height = uploaded
    scale = max(width / photo_width, height / photo_height)
    # Compare the aspect ratios by cross-multiplying, with a tolerance of one pixel for rounding.
    has_other_ratio = abs(width * photo_height - height * photo_width) > max(uploaded)
    if user_edit.crop or has_other_ratio:
        names.append("c2pa.cropped")
    if scale != 1:
        names.append("c2pa.resized.proportional")
    stage_actions = dict.fromkeys(edits)  # without duplicates
    names += stage_actions
    if converted:
        names.append("c2pa.converted")
    return names
