"""Parameters for encoding a picture: format, quality and effort."""

from typing import Annotated, Final, Literal

from pydantic import AfterValidator, Field

from photo_pipeline.domain.values.stage import Parameters
from photo_pipeline.runtime.text.user_input import parse_colour

AUTO: Final = "auto"

QUALITY: Final = {"jpeg": 82, "webp": 82, "avif": 60}
"""The default quality of each lossy format."""
MAX_QUALITY: Final = 95
"""Above this quality, files grow steeply without a visible gain (libjpeg's documentation)."""
MAX_EFFORT: Final = 9

WrittenFormat = Literal["jpeg", "png", "webp", "avif"]


class Encoding(Parameters, frozen=True):
    """How to encode a picture."""

    format: Literal["auto", WrittenFormat] = "auto"
    """`auto` chooses JPEG for photographs, and WebP for graphics and for photographs with
    transparency. See docs/reference/presets.md."""
    quality: Annotated[int, Field(ge=1, le=MAX_QUALITY)] | None = None
    """The quality of all formats but PNG.

    By default, graphics in WebP are lossless, and a photo that is not scaled is encoded at no more
    than the upload's quality. A quality above the default also raises that of on-demand sizes.
    WebP at 87 and AVIF at 68 keep about as much detail as JPEG at 82. Default: 82, or 60 for AVIF.
    """
    effort: Annotated[int, Field(ge=0, le=MAX_EFFORT)] | None = None
    """Trades encoding time for size at the same quality: 0 is fast and 9 is small. Default: the
    least effort that pays off in each format."""
    progressive: bool = False
    """Writes a progressive JPEG. Browsers show a rough picture early, but encoding takes four times
    as long."""
    chroma: Literal["4:2:0", "4:4:4"] = "4:2:0"
    """The chroma subsampling of JPEG and AVIF. `4:4:4` keeps the full colour resolution, for
    proofs, fine coloured lines and text."""
    background: Annotated[str, AfterValidator(parse_colour)] = "#ffffff"
    """The colour that replaces transparency in formats without it: `#ffffff`, `#fff` or a CSS name.
    A picture that would be invisible on it, such as a white logo, gets a dark background."""
