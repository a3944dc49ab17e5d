"""Parameters of a rendition: its name, size and encoding."""

from typing import Annotated, Final, Literal, NamedTuple, Self

from pydantic import AfterValidator, Field, model_validator

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.values.names import NAME, NAME_RULE
from photo_pipeline.domain.values.pictures.content_credentials import Choice
from photo_pipeline.domain.values.stage import ORIGINAL

MAX_SIDE: Final = 10_000
"""A square with a side this long has nearly as many pixels as the default pixel limit."""

MAX_PROPORTION: Final = 4
"""Beyond this aspect ratio, the shorter side determines the size, so that the text of a full-page
screenshot stays legible. Few panoramas are that long."""

MAX_RENDITIONS: Final = 16
"""Bounds the work that a preset can ask of one stage; no ``srcset`` needs as many."""


Side = Annotated[int, Field(ge=1, le=MAX_SIDE)]
PictureName = Annotated[str, Field(min_length=1, max_length=64)]
"""The name of the original, or of a rendition that an earlier stage makes."""


def _validate_name(name: str) -> str:
    if not NAME.fullmatch(name):
        raise ValueError(NAME_RULE)
    return name


Name = Annotated[str, AfterValidator(_validate_name)]


class _Scale(NamedTuple):
    """A scale factor, as two exact lengths."""

    new: int
    old: int


class RenditionParameters(Encoding, frozen=True):
    """One rendition, in one size and format.

    Set either `longest_side`, or `width` and `height`.
    """

    name: Name
    """The name in URLs: lower-case letters, digits, `-` and `_`."""
    longest_side: Side | None = None
    """The longest side in pixels.

    If the aspect ratio is beyond 4:1, the shorter side gets a quarter of this size, so the longer
    side exceeds it.
    """
    width: Side | None = None
    """The largest width in pixels."""
    height: Side | None = None
    """The largest height in pixels."""
    fit: Literal["fit", "fill"] = "fit"
    """`fit` scales the whole photo into the box. `fill` fills the box and crops the photo."""
    gravity: Literal["smart", "centre"] = "smart"
    """What a crop keeps if the photo has neither a focal point nor faces: the most salient part
    (`smart`) or the middle (`centre`)."""
    enlarge: bool = False
    """Allows a rendition that is larger than the photo.

    Otherwise a small photo gives a rendition that is smaller than requested, with the same
    proportions.
    """
    animation: Literal["first", "all"] = "first"
    """Whether an animation keeps one frame or all frames. `all` needs `format = "webp"`.

    If the first frame has only one colour, as in a fade-in, stills show a later frame. Set `first`
    explicitly to keep the first frame in all stills of the preset.
    """
    # Omitted unless set, so that the versions of older presets and recipe hashes stay valid.
    credentials: Choice = Field(default="auto", exclude_if=lambda choice: choice == "auto")
    """Where the C2PA manifest goes if the service has a certificate: into the file (`embedded`, not
    for AVIF) or into a `sidecar` file. `auto` embeds it in renditions of 1000 px or more."""

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.name == ORIGINAL:
            raise ValueError(f"the name {ORIGINAL!r} is reserved for the upload")
        has_box = self.width is not None or self.height is not None
        if has_box == (self.longest_side is not None):  # both, or neither
            raise ValueError("needs either longest_side, or width and height")
        if self.fit == "fill" and not (self.width and self.height):
            raise ValueError('fit = "fill" needs width and height')
        if self.animation == "all" and self.format != "webp":
            raise ValueError('animation = "all" needs format = "webp"')
        return self

    def shape(self, displayed: tuple[int, int]) -> tuple[int, int]:
        """Return the box to fill, or else *displayed*, the size of the photo."""
        if self.fit == "fill" and self.width and self.height:
            return self.width, self.height
        return displayed

    def size(self, displayed: tuple[int, int]) -> tuple[int, int]:
        """Return width and height for a photo of the size *displayed*, rounded half up."""
        photo_width, photo_height = displayed
        if self.fit == "fill" and self.width and self.height:
            box = self.width, self.height
            if self.enlarge or (self.width <= photo_width and self.height <= photo_height):
                return box
            # The largest part of the photo that has the proportions of the box.
            is_narrower_than_box = photo_width * self.height <= photo_height * self.width
            if is_narrower_than_box:
                return scaled(box, photo_width, self.width)
            return scaled(box, photo_height, self.height)
        limits = []
        if self.longest_side:
            capped_longest_side = min(max(displayed), MAX_PROPORTION * min(displayed))
            limits.append(_Scale(new=self.longest_side, old=capped_longest_side))
        else:
            if self.width:
                limits.append(_Scale(new=self.width, old=photo_width))
            if self.height:
                limits.append(_Scale(new=self.height, old=photo_height))
        scale = min(limits, key=lambda limit: limit.new / limit.old)
        if scale.new > scale.old and not self.enlarge:
            return displayed
        return scaled(displayed, scale.new, scale.old)


def scaled(size: tuple[int, int], new: int, old: int) -> tuple[int, int]:
    """Return *size* times *new* / *old*, each side rounded half up and at least 1 px."""
    # This is floor(side * new / old + 0.5) in exact integer arithmetic.
    width, height = (max(1, (2 * side * new + old) // (2 * old)) for side in size)
    return width, height
