"""Parameters of the ``detect`` stage: what to look for, and what to blur."""

import re
from collections.abc import Collection, Mapping, Sequence
from copy import replace
from typing import Annotated, Any, Final, Literal, Self, get_args

from pydantic import BeforeValidator, Field, ValidationInfo, field_validator, model_validator

from photo_pipeline.domain.presets.encoding import Encoding
from photo_pipeline.domain.presets.keys import Internal
from photo_pipeline.domain.presets.quality import SourceQuality, source_qualities
from photo_pipeline.domain.presets.rendition import MAX_RENDITIONS, PictureName
from photo_pipeline.domain.presets.stored import StoredStages
from photo_pipeline.domain.presets.validation import IN_PRESETS_FILE
from photo_pipeline.domain.values.pictures.edit import EditParameter
from photo_pipeline.domain.values.pictures.personal_watermark import DrawnLogo
from photo_pipeline.domain.values.search.terms import MAX_TAG_LENGTH, as_tag
from photo_pipeline.domain.values.stage import ORIGINAL, Parameters
from photo_pipeline.runtime.omitted_fields import is_empty
from photo_pipeline.runtime.text.user_input import clean, find_similar, find_word, parse_word

RENDITION: Final = "1280"
MAX_COLOURS: Final = 16
"""Web pages need only a few dominant colours. Further colours would only describe noise."""
MAX_DETECTORS: Final = 16

DetectorName = Literal["labels", "faces", "unsafe", "objects", "tags", "codes"]
_ALL: Final[tuple[DetectorName, ...]] = ("labels", "faces", "unsafe", "objects")
"""A marker for "all detectors", including `tags` and `codes`: these four names, in this order.
Stored presets have this list, and their version depends on it. If a presets file has this list,
``_only_listed`` reorders it to mean just these four."""

DEFAULT_MIN_SCORE: Final = 0.5
DEFAULT_MIN_RULE: Final = 0.18
"""The default of ``min_rule`` in a presets file: a logit of -8, as for search by description."""

_LOWEST_THRESHOLD: Final = 0.1
_MinScore = Annotated[
    float, Field(ge=_LOWEST_THRESHOLD, le=1, exclude_if=lambda score: score == DEFAULT_MIN_SCORE)
]
_OMIT_EMPTY: Final = Field(exclude_if=is_empty)

MAX_PHRASES: Final = 400
"""Limits rules and extra tags together, because the worker sends their vectors with each photo."""
MAX_PHRASE_LENGTH: Final = 200  # characters; the model reads about 50 words
RULE_NAME: Final = re.compile(r"\w[\w -]{0,63}")

CONTACT_KINDS: Final = ("phone", "email", "url", "handle")
MAX_REVIEW_WORDS: Final = 1000  # every photo stores its preset

PICTURE_PARAMETERS: Final = (
    "rendition",
    "blur_faces",
    "blur_plates",
    "blur_score",
    "blur_encoding",
    "source_qualities",
    "unblurred",
)
"""The parameters that depend on the preset's renditions, or restrict them."""

PhraseVectors = Mapping[str, str] | str
"""The vector of each phrase (float16, in hexadecimal digits), or why there are none."""


def parse_extra_tags(raw: Any) -> tuple[str, ...]:
    return tuple(dict.fromkeys(map(as_tag, _phrases(raw, MAX_TAG_LENGTH))))


def parse_rules(raw: Any) -> dict[str, tuple[str, ...]]:
    if not isinstance(raw, Mapping):
        raise ValueError('must be a table, such as rules.weapon = ["a gun"]')  # noqa: TRY004
    rules = {}
    for name, phrases in raw.items():
        if not RULE_NAME.fullmatch(name):
            raise ValueError(f"{name!r}: a name has up to 64 letters, digits, spaces, - and _")
        try:
            rules[name] = () if phrases is False else _phrases(phrases, MAX_PHRASE_LENGTH)
        except ValueError as error:
            raise ValueError(f"{name}: {error}") from None
        if not rules[name]:
            raise ValueError(f'{name}: must have at least one phrase, or name a rule of ["*"]')
    return rules


def _parse_rule_thresholds(raw: Any) -> Mapping[str, float]:
    if not isinstance(raw, Mapping):
        raise ValueError("must be a table, such as rule_thresholds.weapon = 0.5")  # noqa: TRY004
    for name, threshold in raw.items():
        is_number = isinstance(threshold, int | float) and not isinstance(threshold, bool)
        if not (is_number and _LOWEST_THRESHOLD <= threshold <= 1):
            raise ValueError(f"{name!r}: must be a number from {_LOWEST_THRESHOLD} to 1")
    return raw


def _rule_named(name: str, rules: Collection[str]) -> str:
    if rule := find_word(name, rules):
        return rule
    similar = find_similar(name, rules, cutoff=0)
    hint = f"did you mean {similar}?" if similar else "it has no rules"
    raise ValueError(f"{name!r} is no rule of the preset; {hint}")


def _parse_contact_kinds(raw: Any) -> tuple[str, ...]:
    kinds = (parse_word(text, CONTACT_KINDS) for text in _phrases(raw, MAX_PHRASE_LENGTH))
    return tuple(dict.fromkeys(kinds))


def _parse_review_words(raw: Any) -> tuple[str, ...]:
    phrases = _phrases(raw, MAX_PHRASE_LENGTH)
    if len(phrases) > MAX_REVIEW_WORDS:
        raise ValueError(f"must have at most {MAX_REVIEW_WORDS} words or phrases")
    return phrases


def _phrases(raw: Any, max_length: int) -> tuple[str, ...]:
    texts = re.split("[,;\n]", raw) if isinstance(raw, str) else raw
    if not isinstance(texts, list | tuple) or not all(isinstance(text, str) for text in texts):
        raise ValueError("must be a list of texts")
    cleaned = (" ".join(clean(text).split()) for text in texts)
    phrases = tuple(dict.fromkeys(text for text in cleaned if text))  # without duplicates
    if any(len(phrase) > max_length for phrase in phrases):
        raise ValueError(f"a text must have at most {max_length} characters")
    return phrases


def blurred_name(rendition: str) -> str:
    """Return the name of the copy of *rendition* with blurred faces or plates."""
    return f"{rendition}-blurred"


class DetectParameters(Parameters, frozen=True):
    """Which detectors to run, their thresholds, and what to blur.

    The thresholds have minimum values, which keep noise out of search results. See
    docs/reference/detection.md.
    """

    rendition: PictureName = RENDITION
    """The picture to analyse.

    In a larger picture, detection finds smaller faces. If the preset has no rendition `1280`, the
    default is the next larger size, or else the largest size, or else the original.
    """
    detectors: Annotated[tuple[DetectorName, ...], Field(max_length=MAX_DETECTORS)] = _ALL
    """The detectors to run; a gate adds `unsafe`. A detector whose model is missing is reported as
    `not_run`. `GET /presets` shows the default as `labels`, `faces`, `unsafe`, `objects`, in this
    order. Default: all."""
    min_label: Annotated[float, Field(ge=0.05, le=1)] = 0.15
    """The lowest score of a label."""
    min_group: Annotated[float, Field(ge=0.1, le=1)] = 0.4
    """The lowest score of a group of labels."""
    min_face: Annotated[float, Field(ge=0.5, le=1)] = 0.9
    """The lowest score of a face."""
    review: Annotated[float, Field(ge=0, le=1)] = 0.2
    """The unsafe score at which the band `review` begins. Below it, the band is `ok`. With 0, a
    gate holds every photo."""
    block: Annotated[float, Field(ge=0.01, le=1)] = 0.8
    """The unsafe score at which the band `block` begins."""
    min_object: Annotated[float, Field(ge=0.1, le=1)] = 0.5
    """The lowest score of an object."""
    colours: Annotated[int, Field(ge=1, le=MAX_COLOURS)] = 5
    """The largest number of dominant colours."""
    blur_faces: Annotated[tuple[PictureName, ...], Field(max_length=MAX_RENDITIONS)] = ()
    """The renditions that get a copy with blurred faces, such as `1280-blurred`. Only these copies
    are then public. Each listed rendition gets its own, more thorough search for faces. Faces found
    in `rendition` or in a larger copy are blurred too, unless the copy is cropped differently.
    """
    blur_plates: Annotated[
        tuple[PictureName, ...], Field(max_length=MAX_RENDITIONS), _OMIT_EMPTY
    ] = ()
    """The renditions that get a copy with blurred licence plates, as for `blur_faces`. With both
    lists, each rendition in either list gets one copy, in which faces and plates are blurred. See
    docs/guides/blurring.md."""
    blur_score: Annotated[float, Field(ge=0.3, le=1)] = 0.6
    """The lowest score of a face to blur.

    It is lower than `min_face`, because blurring something by mistake does less harm than missing a
    face.
    """
    blur_encoding: Encoding = Encoding()
    """How to encode the blurred copies. Default: like the rendition."""
    source_qualities: Internal[Mapping[str, SourceQuality]] = Field(default={}, exclude_if=is_empty)
    """The qualities that the preset sets for the renditions, and that blurred copies inherit."""
    unblurred: Literal["signed", "withheld"] = Field(
        default="withheld", exclude_if=lambda served: served == "withheld"
    )
    """Who may see the unblurred pictures of a photo with blurred copies: clients with a signed URL
    (`signed`) or nobody (`withheld`).
    """
    min_tag: _MinScore = DEFAULT_MIN_SCORE
    """The lowest score of a tag."""
    min_rule: _MinScore = DEFAULT_MIN_SCORE
    """The lowest score at which a rule matches, unless `rule_thresholds` names the rule. A phrase
    that names one of the photo's tags has at least the score of that tag. Default: `0.18`."""
    extra_tags: Annotated[Sequence[str], BeforeValidator(parse_extra_tags), _OMIT_EMPTY] = ()
    """Your own tags to look for, in addition to the vocabulary."""
    rules: Annotated[Mapping[str, Sequence[str]], BeforeValidator(parse_rules), _OMIT_EMPTY] = {}
    """Your own moderation rules, such as `rules.weapon = ["a gun"]`. A gate holds photos that match
    a phrase. Rules and extra tags can have 400 phrases in total."""
    rule_thresholds: Annotated[
        Mapping[str, float], BeforeValidator(_parse_rule_thresholds), _OMIT_EMPTY
    ] = {}
    """Overrides `min_rule` for single rules, such as `rule_thresholds.weapon = 0.5`, with a number
    from 0.1 to 1. If one is below `min_rule`, `GET /presets` shows it as `min_rule`, and lists the
    other rules here."""
    rule_detail: Literal["whole", "parts", "tiles"] = Field(
        default="whole", exclude_if=lambda detail: detail == "whole"
    )
    """What rules look at. With `whole`, they see mainly the subject. With `parts`, they also see
    things beside it, and report a `point`. `tiles` adds four enlarged crops for small things, and
    runs the image model five times."""
    review_codes: Annotated[bool, _OMIT_EMPTY] = False
    """Whether a gate holds photos with a QR code or barcode."""
    read_text: Annotated[bool, _OMIT_EMPTY] = False
    """Whether to read the text in the picture (OCR), so that `q` finds it. `review_text` and
    `review_words` imply this. With `blur_faces` or `blur_plates`, no text is stored."""
    review_text: Annotated[Sequence[str], BeforeValidator(_parse_contact_kinds), _OMIT_EMPTY] = ()
    """The contact details for which a gate holds a photo: `phone`, `email`, `url` or `handle`.
    They count in the picture, and in the texts that visitors read, such as the caption."""
    review_words: Annotated[Sequence[str], BeforeValidator(_parse_review_words), _OMIT_EMPTY] = ()
    """Up to 1000 words or phrases for which a gate holds a photo. They match whole words, whatever
    their case and accents, in the same places as `review_text`."""
    review_stages: Annotated[tuple[str, ...], _OMIT_EMPTY] = ()
    """Your own stages, for whose flags a gate holds a photo. They must run before `detect`."""
    stage_flags: Internal[Annotated[tuple[str, ...], _OMIT_EMPTY]] = ()
    """The flags of the `review_stages` for the photo, as `stage/flag`."""
    phrase_vectors: Internal[PhraseVectors] = Field(default="no text model", exclude=True)
    """The vectors of the phrases, which the worker adds for the sandbox."""
    edit: Internal[EditParameter] = None
    """The photo's edit."""
    drawn_logo: Internal[Annotated[DrawnLogo | None, _OMIT_EMPTY]] = None
    """The owner's logo in the photo's watermark."""
    watermark_texts: Internal[Annotated[tuple[str, ...], _OMIT_EMPTY]] = ()
    """The users' texts in the photo's watermark."""
    wide_gamut: Internal[Annotated[bool, _OMIT_EMPTY]] = False
    """Whether renditions keep the wide gamut of the original."""

    @model_validator(mode="before")
    @classmethod
    def _with_min_rule(cls, given: Any, info: ValidationInfo) -> Any:
        """Store the default explicitly: in a stored preset, a missing ``min_rule`` means 0.5."""
        if info.context == IN_PRESETS_FILE and isinstance(given, Mapping) and given.get("rules"):
            return {"min_rule": DEFAULT_MIN_RULE, **given}
        return given

    @field_validator("detectors", "blur_faces", "blur_plates", "review_stages")
    @classmethod
    def _unique(cls, names: tuple[str, ...]) -> tuple[str, ...]:
        if len(set(names)) < len(names):
            raise ValueError("each name may be listed only once")
        return names

    @field_validator("detectors")
    @classmethod
    def _only_listed(cls, names: tuple[str, ...], info: ValidationInfo) -> tuple[str, ...]:
        would_mean_all = info.context == IN_PRESETS_FILE and names == _ALL
        return tuple(sorted(names)) if would_mean_all else names  # another order is not the marker

    @field_validator("rule_thresholds")
    @classmethod
    def _of_rules(cls, given: Mapping[str, float], info: ValidationInfo) -> Mapping[str, float]:
        """Spell each name like its rule."""
        if info.context != IN_PRESETS_FILE or "rules" not in info.data:  # invalid rules are missing
            return given
        thresholds = {_rule_named(name, info.data["rules"]): given[name] for name in given}
        if len(thresholds) < len(given):
            raise ValueError("each rule may be listed only once")
        return thresholds

    @model_validator(mode="after")
    def _with_lowest_min_rule(self, info: ValidationInfo) -> DetectParameters:
        """Store the lowest of all thresholds as ``min_rule``. Each rule keeps its threshold.

        Stored presets have this form, and their version and recipe hash depend on it.
        """
        lowest = min(self.rule_thresholds.values(), default=self.min_rule)
        if info.context != IN_PRESETS_FILE or lowest >= self.min_rule:
            return self
        thresholds = {name: self.threshold_of(name) for name in self.rules}
        return replace(self, min_rule=lowest, rule_thresholds=thresholds)

    @model_validator(mode="after")
    def _consistent(self) -> Self:
        if self.review > self.block:
            raise ValueError("review must not be above block")
        if ORIGINAL in self.blur_faces:
            raise ValueError(f"blur_faces takes renditions, not the {ORIGINAL}")
        if ORIGINAL in self.blur_plates:
            raise ValueError(f"blur_plates takes renditions, not the {ORIGINAL}")
        if self.blur_faces and "faces" not in self.detectors:
            raise ValueError("blur_faces needs the detector faces")
        if self.blur_faces and self.blur_score > self.min_face:
            raise ValueError("blur_score must not be above min_face")
        if self.extra_tags and "tags" not in self._chosen:
            raise ValueError("extra_tags needs the detector tags")
        if self.review_codes and "codes" not in self._chosen:
            raise ValueError("review_codes needs the detector codes")
        if len(self.phrases) > MAX_PHRASES:
            raise ValueError(f"rules and extra_tags must have at most {MAX_PHRASES} phrases in all")
        return self

    def threshold_of(self, rule: str) -> float:
        """Return the lowest score at which *rule* matches."""
        return self.rule_thresholds.get(rule, self.min_rule)

    @property
    def _chosen(self) -> tuple[str, ...]:
        return get_args(DetectorName) if self.detectors == _ALL else self.detectors

    def completed(self, _pictures: Sequence[str], earlier: StoredStages) -> DetectParameters:
        qualities = source_qualities(earlier, self.renditions_to_blur)
        return replace(self, source_qualities=qualities)

    def with_detector(self, name: DetectorName) -> DetectParameters:
        if name in self._chosen:
            return self
        return replace(self, detectors=(*self.detectors, name))

    @property
    def renditions_to_blur(self) -> tuple[str, ...]:
        """The renditions that get a blurred copy."""
        return tuple(dict.fromkeys((*self.blur_faces, *self.blur_plates)))

    @property
    def checks_text(self) -> bool:
        """Whether text can hold a photo."""
        return bool(self.review_text or self.review_words)

    @property
    def phrases(self) -> tuple[str, ...]:
        """The texts whose vectors the stage needs."""
        rule_phrases = (phrase for phrases in self.rules.values() for phrase in phrases)
        return tuple(dict.fromkeys((*self.extra_tags, *rule_phrases)))

    @property
    def wanted(self) -> Mapping[str, Mapping[str, float]]:
        """The thresholds of each detector to run, by its name."""
        thresholds: dict[str, Mapping[str, float]] = {
            "labels": {"label": self.min_label, "group": self.min_group},
            "faces": {"score": self.min_face},
            "unsafe": {"review": self.review, "block": self.block},
            "objects": {"score": self.min_object},
            "tags": {"score": self.min_tag},
            "codes": {},
            "text": {},
            "rules": {"score": self.min_rule},
        }
        names = list(self._chosen)
        if self.rules:
            names.append("rules")
        if self.renditions_to_blur and not self.review_codes:  # a code could name what is blurred
            names = [name for name in names if name != "codes"]
        if self.checks_text or (self.read_text and not self.renditions_to_blur):
            names.append("text")
        return {name: thresholds[name] for name in names}
