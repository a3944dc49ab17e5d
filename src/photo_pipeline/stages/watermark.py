"""Copy renditions with a text or a logo on them."""

from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal, Self

from pydantic import Discriminator, Field, Tag, field_validator, model_validator

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.rendition import MAX_RENDITIONS, PictureName
from photo_pipeline.domain.receipt import Receipt
from photo_pipeline.domain.stage import ORIGINAL, Output, Parameters, Stage
from photo_pipeline.imaging.watermark.placement import Position
from photo_pipeline.imaging.watermark.style import (
    Contrast,
    Image64,
    Margin,
    Opacity,
    Scale,
    Text,
    Tiling,
    ToneWanted,
    WatermarkStyle,
    marked_name,
)

RENDITIONS: Final = ("2048", "1280")


class OwnLook(Parameters):
    """A rendition whose watermark differs from the others; missing fields are inherited.

    Its ``text`` replaces a logo, its ``image`` a text.
    """

    name: PictureName
    text: Text | None = None
    image: Image64 | None = None
    tone: ToneWanted | None = None
    opacity: Opacity | None = None
    contrast: Contrast | None = None
    position: Position | None = None
    scale: Scale | None = None
    margin: Margin | None = None
    tile: Tiling | None = None
    encoding: Encoding | None = None


def _kind(rendition: Any) -> str:
    """Pick the union member for an entry, so that errors describe only that member."""
    return "name" if isinstance(rendition, str) else "look"


Marked = Annotated[
    Annotated[PictureName, Tag("name")] | Annotated[OwnLook, Tag("look")], Discriminator(_kind)
]


class WatermarkParameters(WatermarkStyle):
    """Which renditions get a watermark, and how it looks.

    - ``renditions``: names, or tables with a ``name`` and the fields that differ for it. If a
      preset has other sizes than the default ones, the default is its first two renditions.
    - ``text``, or ``image``: one line of text, or a PNG logo in base64, which replaces the text.
    - ``tone``: ``light``, ``dark``, or ``auto``, which is light on a dark background and dark on a
      light one. Logos with colours keep them.
    - ``opacity``: 0.1 to 1. It is raised, and a halo drawn, where contrast would be too low.
    - ``contrast``: the ratio to reach, 1 to 21, as in WCAG 2.2 (measured by
      ``imaging/watermark/legibility.py``). 1 leaves the watermark as given.
    - ``position``, ``scale``, ``margin``: where it goes, its width as a share of the picture's
      width, and its distance from the edges as a share of the picture's shorter side.
    - ``tile``: true, or a table with ``angle`` and ``gap``, repeats it all over the picture.
    - ``encoding``: how to write the copies. Without it they have the format of their rendition,
      and JPEGs its quality too. With it, but no ``format`` in it, only the format stays.
    - ``unmarked``: who gets the original and the renditions without a watermark: everybody
      (``served``), clients with a signed URL (``signed``), or nobody (``withheld``).

    The lower limits keep the watermark visible: an invisible one is always a mistake.
    """

    renditions: Annotated[tuple[Marked, ...], Field(max_length=MAX_RENDITIONS)] = RENDITIONS
    unmarked: Literal["served", "signed", "withheld"] = "served"

    @model_validator(mode="before")
    @classmethod
    def _from_version_1(cls, given: Any) -> Any:
        """Accept ``quality`` outside of ``encoding``, as photos of version 1 have stored it."""
        if isinstance(given, Mapping) and "quality" in given and "encoding" not in given:
            rest = {name: value for name, value in given.items() if name != "quality"}
            return {**rest, "encoding": {"quality": given["quality"]}}
        return given

    @field_validator("renditions")
    @classmethod
    def _unique(cls, renditions: tuple[str | OwnLook, ...]) -> tuple[str | OwnLook, ...]:
        if len(set(map(_name, renditions))) < len(renditions):
            raise ValueError("each rendition may be listed only once")
        return renditions

    @model_validator(mode="after")
    def _text_or_image(self) -> Self:
        both = [r.name for r in self.renditions if isinstance(r, OwnLook) and r.text and r.image]
        if both:
            raise ValueError(f"set either text or image, not both, for {', '.join(both)}")
        return self


def watermark(inputs: Mapping[str, bytes], parameters: WatermarkParameters) -> Output:
    """Make a watermarked copy of each rendition: see ``transforms/watermark.py``."""
    from photo_pipeline.transforms import watermark as work

    return work.watermark(inputs, looks(parameters), must_mark=parameters.unmarked != "served")


def check(
    inputs: Mapping[str, bytes], outputs: Mapping[str, bytes], parameters: WatermarkParameters
) -> dict[str, Receipt]:
    """Watermark the inputs again, compare the stored copies with them, and return receipts."""
    from photo_pipeline.transforms import watermark as work

    return work.check(inputs, outputs, looks(parameters))


def _warm() -> None:
    import photo_pipeline.transforms.watermark  # noqa: F401


def looks(parameters: WatermarkParameters) -> dict[str, WatermarkStyle]:
    """Return the style of each rendition's watermark, by rendition name."""
    fields = WatermarkStyle.model_fields
    common = {field: getattr(parameters, field) for field in fields}
    styles = {}
    for rendition in parameters.renditions:
        own: dict[str, Any] = {}
        if isinstance(rendition, OwnLook):
            own = {field: getattr(rendition, field) for field in fields}
            own = {field: value for field, value in own.items() if value is not None}
        if "text" in own:
            own["image"] = None
        styles[_name(rendition)] = WatermarkStyle.model_construct(**{**common, **own})
    return styles


def _name(rendition: str | OwnLook) -> str:
    return rendition if isinstance(rendition, str) else rendition.name


def _defaults(earlier: tuple[str, ...]) -> dict[str, Any]:
    if set(RENDITIONS) <= set(earlier):
        return {}
    return {"renditions": earlier[1 : 1 + len(RENDITIONS)] or earlier}


def _reads(parameters: WatermarkParameters) -> tuple[str, ...]:
    return tuple(map(_name, parameters.renditions))


def _writes(parameters: WatermarkParameters) -> tuple[str, ...]:
    return tuple(map(marked_name, _reads(parameters)))


STAGE: Final = Stage(
    version=8,
    parameters=WatermarkParameters,
    transform=watermark,
    reads=_reads,
    defaults=_defaults,
    writes=_writes,
    withholds=lambda parameters, earlier: earlier if parameters.unmarked == "withheld" else (),
    reserves=lambda parameters, earlier: earlier if parameters.unmarked == "signed" else (),
    check=check,
    warm=_warm,
    # Bump this if only copies of originals change. Changed renditions are other inputs anyway.
    ingredients=lambda parameters: {"original": "2"} if ORIGINAL in _reads(parameters) else {},
    confined=True,
)
