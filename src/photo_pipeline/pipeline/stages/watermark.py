"""Copy renditions with a text or a logo on them."""

from collections.abc import Iterator, Mapping, Sequence
from copy import replace
from itertools import product
from typing import Annotated, Any, Final, Literal, Self

from pydantic import (
    Discriminator,
    Field,
    Tag,
    ValidationError,
    ValidationInfo,
    field_validator,
    model_validator,
)
from pydantic_core import InitErrorDetails

from photo_pipeline.domain.presets.clean_renditions import USUAL_RENDITIONS, default_to_watermark
from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.keys import Internal
from photo_pipeline.domain.presets.metadata import MetadataParameters, with_texts
from photo_pipeline.domain.presets.placeholders import placeholder_values, placeholders
from photo_pipeline.domain.presets.quality import SourceQuality, source_qualities
from photo_pipeline.domain.presets.rendition import MAX_RENDITIONS, PictureName
from photo_pipeline.domain.presets.stored import (
    DEFAULT_FALLBACK,
    LEGACY_WATERMARK_TEXT,
    LEGIBLE_CONTRAST,
    REDIRECTED,
    StoredStages,
    kept_groups,
)
from photo_pipeline.domain.presets.warnings import PresetWarning
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import ORIGINAL, Output, Parameters, Stage, Subject
from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.imaging.watermark.font_files import font_stack, read_font
from photo_pipeline.imaging.watermark.lettering import is_long, missing_glyphs, system_dependencies
from photo_pipeline.imaging.watermark.placement import Position
from photo_pipeline.imaging.watermark.style import (
    IMAGE_FILE,
    Contrast,
    Image64,
    Line,
    Margin,
    Opacity,
    PhotoInputs,
    Scale,
    Tiling,
    ToneWanted,
    WatermarkStyle,
    check_template,
    marked_name,
    placeholder_warnings,
)
from photo_pipeline.runtime.omitted_fields import is_empty, is_none
from photo_pipeline.runtime.text.direction import LTR_MARK

MIN_USUAL_OPACITY: Final = 0.5
"""A lower opacity asks for a faint watermark, which a legible contrast would prevent."""
MAX_SHORT_WORD: Final = 12  # in characters; it fits into a line of any usual rendition
_TEXT_FIELDS: Final = ("text", "fallback_text")


class OwnLook(Parameters, frozen=True):
    """A rendition whose watermark differs from the others; missing fields are inherited.

    Its `text` replaces a logo, and its `image` replaces a text. Either one also replaces the
    owner's logo, unless the table also sets `owner_logo`.
    """

    name: PictureName
    text: Line | None = None
    fallback_text: Line | None = Field(default=None, exclude_if=is_none)
    image: Annotated[Image64 | None, IMAGE_FILE] = None
    owner_logo: bool | None = Field(default=None, exclude_if=is_none)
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


class WatermarkParameters(WatermarkStyle, frozen=True):
    """Which renditions get a watermark, and how it looks.

    The minimum values below ensure that the watermark is visible. See
    docs/guides/watermarks.md.
    """

    renditions: Annotated[tuple[Marked, ...], Field(max_length=MAX_RENDITIONS)] = USUAL_RENDITIONS
    """The renditions that get a watermarked copy, such as `1280-watermarked`. If the preset has
    other sizes, the default is its first two renditions. The default also has every still
    rendition above 640 px."""
    unmarked: Literal["redirected", "served", "signed", "withheld"] = REDIRECTED
    """Who gets the renditions without a watermark.

    With `redirected`, only those that are smaller than every watermarked one are public. The others
    need a key or a signed URL, and visitors are redirected to the watermarked copy. With `served`,
    all are public. With `signed`, all need a signed URL or a key, and so does the original. With
    `withheld`, nobody gets them or the original.
    """
    source_qualities: Internal[Mapping[str, SourceQuality]] = Field(default={}, exclude_if=is_empty)
    """The qualities that the preset sets for the renditions, and that their copies inherit."""
    placeholder_values: Internal[Mapping[str, str]] = Field(default={}, exclude_if=is_empty)
    """The photo's values. They come from users, so only the sandbox draws them."""
    owner_logo_data: Internal[str | None] = Field(default=None, exclude_if=is_none)
    """The logo of the photo's owner, which only the sandbox decodes."""
    original_metadata: Internal[MetadataParameters] = Field(
        default=MetadataParameters(), exclude_if=lambda metadata: metadata == MetadataParameters()
    )
    """The photo's texts, for a copy of the original."""

    @model_validator(mode="before")
    @classmethod
    def _from_version_1(cls, given: Any) -> Any:
        """Accept ``quality`` outside of ``encoding``, where version 1 of this stage stored it."""
        if isinstance(given, Mapping) and "quality" in given and "encoding" not in given:
            rest = {name: value for name, value in given.items() if name != "quality"}
            return {**rest, "encoding": {"quality": given["quality"]}}
        return given

    @model_validator(mode="before")
    @classmethod
    def _keep_hashes_of_logos(cls, given: Any) -> Any:
        """Default to the legacy text if the watermark is a logo.

        The text is part of the recipe hash even if it is not drawn. With another default, stored
        photos would count as outdated.
        """
        has_logo = isinstance(given, Mapping) and given.get("image") is not None
        return {"text": LEGACY_WATERMARK_TEXT, **given} if has_logo else given

    @field_validator("renditions")
    @classmethod
    def _unique(cls, renditions: tuple[str | OwnLook, ...]) -> tuple[str | OwnLook, ...]:
        if len(set(map(_name, renditions))) < len(renditions):
            raise ValueError("each rendition may be listed only once")
        return renditions

    @field_validator("renditions")
    @classmethod
    def _drawable(
        cls, renditions: tuple[str | OwnLook, ...], info: ValidationInfo
    ) -> tuple[str | OwnLook, ...]:
        """Check the texts of renditions here, where the fonts are known."""
        errors: list[InitErrorDetails] = []
        for (index, rendition), field in product(enumerate(renditions), _TEXT_FIELDS):
            if text := getattr(rendition, field, None):
                try:
                    check_template(text, info.data.get("fonts", ()))
                except ValueError as error:
                    location = (index, "look", field)
                    context = {"error": error}
                    errors.append(
                        InitErrorDetails(type="value_error", loc=location, input=text, ctx=context)
                    )
        if errors:
            raise ValidationError.from_exception_data(cls.__name__, errors)
        return renditions

    @model_validator(mode="after")
    def _text_or_image(self) -> Self:
        own_looks = (each for each in self.renditions if isinstance(each, OwnLook))
        conflicts = [look.name for look in own_looks if look.text and look.image]
        if conflicts:
            raise ValueError(f"set either text or image, not both, for {', '.join(conflicts)}")
        return self

    def completed(self, pictures: Sequence[str], earlier: StoredStages) -> Self:
        """Add the defaults that depend on other parameters, or on the *earlier* stages."""
        given = self.model_fields_set
        update: dict[str, Any] = {}
        renditions = self.renditions
        if "renditions" not in given:
            renditions = default_to_watermark(pictures, earlier)
        if "contrast" not in given:
            update["contrast"] = _default_contrast(self.opacity)
            renditions = tuple(_with_contrast(each, update["contrast"]) for each in renditions)
        if "text" not in given and Group.CREATOR not in kept_groups(earlier):
            update["text"] = DEFAULT_FALLBACK
        update["renditions"] = renditions
        update["source_qualities"] = source_qualities(earlier, map(_name, renditions))
        return self.model_copy(update=update)

    def preset_warnings(self) -> Iterator[PresetWarning]:
        """Yield the warnings about unknown placeholders."""
        tables: dict[str, WatermarkParameters | OwnLook] = {"": self}  # by the prefix of their keys
        for index, rendition in enumerate(self.renditions):
            if isinstance(rendition, OwnLook):
                tables[f"renditions.{index}."] = rendition
        for (prefix, table), field in product(tables.items(), _TEXT_FIELDS):
            if text := getattr(table, field):
                yield from placeholder_warnings(f"{prefix}{field}", text)


def _default_contrast(opacity: float) -> float:
    return 1.0 if opacity < MIN_USUAL_OPACITY else LEGIBLE_CONTRAST


def _with_contrast(rendition: str | OwnLook, common_contrast: float) -> str | OwnLook:
    """Give a rendition the default contrast of its own opacity, if that is not the common one."""
    if isinstance(rendition, str) or rendition.opacity is None or rendition.contrast is not None:
        return rendition
    contrast = _default_contrast(rendition.opacity)
    if contrast == common_contrast:
        return rendition
    return replace(rendition, contrast=contrast)


def watermark(inputs: Mapping[str, bytes], parameters: WatermarkParameters) -> Output:
    """Make a watermarked copy of each rendition: see ``pipeline/transforms/watermark.py``."""
    from photo_pipeline.pipeline.transforms import watermark as work

    return work.watermark(
        inputs,
        looks(parameters),
        must_mark=_must_mark(parameters),
        photo=_photo_inputs(parameters),
        qualities=parameters.source_qualities,
    )


def check(
    inputs: Mapping[str, bytes], outputs: Mapping[str, bytes], parameters: WatermarkParameters
) -> dict[str, Receipt]:
    from photo_pipeline.pipeline.transforms import watermark as work

    return work.check(
        inputs,
        outputs,
        looks(parameters),
        must_mark=_must_mark(parameters),
        photo=_photo_inputs(parameters),
    )


def _must_mark(parameters: WatermarkParameters) -> bool:
    """Return whether even an illegible watermark is drawn, as no clean picture is public."""
    return parameters.unmarked in ("signed", "withheld")


def _photo_inputs(parameters: WatermarkParameters) -> PhotoInputs:
    return PhotoInputs(
        parameters.placeholder_values, parameters.owner_logo_data, parameters.original_metadata
    )


def _warm() -> None:
    import photo_pipeline.pipeline.transforms.watermark  # noqa: F401

    font_stack()


def looks(parameters: WatermarkParameters) -> dict[str, WatermarkStyle]:
    """Return the style of each rendition's watermark, by rendition name."""
    common = {field: getattr(parameters, field) for field in WatermarkStyle.model_fields}
    styles = {}
    for rendition in parameters.renditions:
        overrides = _style_overrides(rendition) if isinstance(rendition, OwnLook) else {}
        styles[_name(rendition)] = WatermarkStyle.model_construct(**(common | overrides))
    return styles


def _style_overrides(look: OwnLook) -> dict[str, Any]:
    """Return the fields in which one rendition's watermark differs from the common style."""
    values = {field: getattr(look, field, None) for field in WatermarkStyle.model_fields}
    overrides = {field: value for field, value in values.items() if value is not None}
    if "text" in overrides or "image" in overrides:
        overrides.setdefault("owner_logo", False)  # either one replaces the owner's logo
    if "text" in overrides:
        overrides["image"] = None  # a text replaces the common logo
    return overrides


def _name(rendition: str | OwnLook) -> str:
    return rendition if isinstance(rendition, str) else rendition.name


def _templates(parameters: WatermarkParameters) -> list[str]:
    """Return the texts that may be drawn."""
    templates = []
    for style in looks(parameters).values():
        if style.image is None:
            templates.append(style.text)
            if placeholders(style.text):
                templates += [style.fallback_text, DEFAULT_FALLBACK]
    return templates


def _placeholders(parameters: WatermarkParameters) -> list[str]:
    return [name for text in _templates(parameters) for name in placeholders(text)]


def _uses_owner_logo(parameters: WatermarkParameters) -> bool:
    return any(style.owner_logo for style in looks(parameters).values())


def _needs_attribution(parameters: WatermarkParameters) -> bool:
    return bool(_placeholders(parameters)) or _uses_owner_logo(parameters)


def _for_photo(parameters: WatermarkParameters, subject: Subject) -> WatermarkParameters:
    """Add only the photo's values that the watermark uses, because they change the recipe hash."""
    attribution = subject.attribution
    values = placeholder_values(_placeholders(parameters), attribution)
    logo = attribution.owner_logo if _uses_owner_logo(parameters) else None
    metadata = MetadataParameters()
    if ORIGINAL in _reads(parameters):
        metadata = with_texts(metadata, subject)
    return parameters.model_copy(update=PhotoInputs(values, logo, metadata)._asdict())


def _ingredients(parameters: WatermarkParameters) -> dict[str, str]:
    """Return the versions that go into the recipe hash.

    Each entry applies only to the photos that a certain change affects. Adding or bumping an entry
    changes the hash of these photos, so that reprocessing draws their watermarks again.
    """
    # Bump "original" if only copies of originals change: changed renditions are new inputs anyway.
    ingredients = {"original": "3"} if ORIGINAL in _reads(parameters) else {}
    if parameters.owner_logo_data:  # Only the sandbox may decode it, and see if it is coloured.
        ingredients["owner_logo"] = "3"
    if _has_coloured_logo(parameters):
        ingredients["outline"] = "2"  # Older results have a wide halo, or are opaque.
    templates = _templates(parameters)
    if any(is_long(text, parameters.fonts) for text in templates if not placeholders(text)):
        ingredients["wrapping"] = "1"  # Older results have one line.
    if templates and any(read_font(font).regular_axes for font in parameters.fonts):
        ingredients["weight"] = "1"  # Older results have a variable font's default weight.
    inserted_text = " ".join(parameters.placeholder_values.values())
    has_copyright_sign = "©" in inserted_text or "(c)" in inserted_text.lower()
    if has_copyright_sign or missing_glyphs(inserted_text):
        # Older results may have two copyright signs, or the fallback text for a name with emoji.
        ingredients["values"] = "1"
    if "\N{ZERO WIDTH JOINER}" in inserted_text and missing_glyphs(inserted_text):
        ingredients["emoji"] = "1"  # Older results may show a part of an emoji sequence.
    all_text = " ".join([*templates, inserted_text])
    if inserted_text and max(map(len, all_text.split())) > MAX_SHORT_WORD:
        ingredients["words"] = "1"  # Older results may have a line break inside such a word.
    if LTR_MARK in all_text:
        ingredients["numbers"] = "1"  # Older results may have a line break inside a marked number.
    if dependencies := system_dependencies(all_text):
        ingredients["lettering"] = " ".join(dependencies)
    return ingredients


def _has_coloured_logo(parameters: WatermarkParameters) -> bool:
    logos = [style.image for style in looks(parameters).values() if style.image is not None]
    if not logos:
        return False
    # Imported late, because decoding needs NumPy, which processes without a logo do not load.
    from photo_pipeline.imaging.watermark.logo import read_logo

    return any(read_logo(logo).coloured for logo in logos)


def _reads(parameters: WatermarkParameters) -> tuple[str, ...]:
    return tuple(map(_name, parameters.renditions))


def _writes(parameters: WatermarkParameters) -> tuple[str, ...]:
    return tuple(map(marked_name, _reads(parameters)))


STAGE: Final = Stage(
    version=9,
    parameters=WatermarkParameters,
    transform=watermark,
    reads=_reads,
    writes=_writes,
    withholds=lambda parameters, earlier: earlier if parameters.unmarked == "withheld" else (),
    reserves=lambda parameters, earlier: earlier if parameters.unmarked == "signed" else (),
    check=check,
    warm=_warm,
    needs_attribution=_needs_attribution,
    for_photo=_for_photo,
    ingredients=_ingredients,
)
