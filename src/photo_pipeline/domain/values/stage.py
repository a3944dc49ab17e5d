"""The interface of a stage: a module with a ``STAGE`` of the class Stage."""

import json
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from typing import Any, Final, cast

from pydantic import BaseModel
from pydantic_core import to_jsonable_python

from photo_pipeline.domain.values.pictures.content_credentials import Edit
from photo_pipeline.domain.values.pictures.edit import PhotoEdit
from photo_pipeline.domain.values.pictures.personal_watermark import DrawnLogo
from photo_pipeline.domain.values.receipt import Receipt

ORIGINAL: Final = "original"
"""Picture name of the uploaded file, for ``Stage.reads``."""
DELIVERY: Final = "delivery"
"""The rendition that ``resize.delivery`` adds. No stage may read it."""

# Keys of facts that the pipeline itself uses.
TIMINGS: Final = "timings_ms"
STAGE_FLAGS: Final = "photo_pipeline:flags"
"""Stores ``Output.flags``. The key is not ``flags``, which a stage may use for something else."""
WIDENED_PALETTE: Final = "photo_pipeline:widened_palette"
"""True if the stage has decoded the original as ``DecoderVersion.WIDE_PALETTES``.

A photo with that version has only this fact, and no ``decoder_version``. Each run passes it on."""
PLACEHOLDER: Final = "placeholder"
"""A tiny picture, shown while the photo loads."""
ANIMATED: Final = "animated"
"""True if the photo is an animation; missing otherwise."""
TRANSPARENT: Final = "transparent"
"""True if some pixels of the photo are not opaque; missing otherwise."""
GRAPHIC: Final = "graphic"
"""True if the photo consists of lines, text and flat colours; missing otherwise."""
EDITED: Final = "edited"
"""True if the renditions show an edit of the photo; missing otherwise."""
HDR: Final = "hdr"
"""How many stops brighter than white the renditions can get; missing without a gain map."""
ORIGIN: Final = "origin"
DATA_MINING: Final = "data_mining"
ALT_TEXT: Final = "alt_text"
HEADLINE: Final = "headline"
CAPTION: Final = "caption"
KEYWORDS: Final = "keywords"
"""Facts that ``resize`` reads from the file's metadata; missing if the file lacks them."""
OF_FILE: Final = (HEADLINE, CAPTION, KEYWORDS, ORIGIN, DATA_MINING)
"""The facts that are copied from the file to the status document."""
CREDENTIALS: Final = "credentials"
"""What the manifests of the upload say (C2PA), with their ``state``."""


class Parameters(BaseModel, frozen=True, extra="forbid"):
    """Base class of a stage's parameters: frozen, serializable to JSON, without unknown keys."""


Box = tuple[float, float, float, float]
"""Left, top, width and height, as fractions of the displayed picture."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Attribution:
    """Who made and owns a photo. All values are unchecked user input."""

    year: str | None = None  # when the photo was taken, or else uploaded
    creator: str | None = None  # from the client
    embedded_creator: str | None = None  # from the file
    copyright: str | None = None
    metadata: Mapping[str, Any] = field(default_factory=dict)
    owner_name: str | None = None
    owner_logo: str | None = None  # a PNG in base64; decode it only in `Stage.transform`


@dataclass(frozen=True, slots=True, kw_only=True)
class Subject:
    """What a photo shows and where, as far as known.

    The client sets ``focal_point``: x and y, as fractions of the displayed picture. ``faces`` were
    detected in an earlier run. ``alt_text``, ``taken_at`` and the other ``texts``, such as
    ``copyright``, come from the client, and override the fields in ``sidecar``. ``inherited`` has
    the texts of replaced files, which apply where the current file has none.
    """

    focal_point: tuple[float, float] | None = None
    faces: tuple[Box, ...] = ()
    edit: PhotoEdit | None = None
    """The flip, rotation and crop of the upload. Points and boxes refer to the edited picture."""
    alt_text: str | None = None
    texts: Mapping[str, str] = field(default_factory=dict)
    taken_at: str | None = None
    sidecar: Mapping[str, str] = field(default_factory=dict)
    inherited: Mapping[str, str] = field(default_factory=dict)
    attribution: Attribution = field(default_factory=Attribution)
    """Empty unless the ``needs_attribution`` stage."""
    drawn_logo: DrawnLogo | None = None
    """The owner's logo, if the latest watermark shows it."""
    watermark_texts: tuple[str, ...] = ()
    """The texts that users have put into the latest watermark."""
    wide_gamut: bool = False
    """Whether the preset's renditions keep Display P3."""
    stage_flags: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The ``Output.flags`` of each stage that has results, by stage name."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Picture:
    """An encoded picture that a stage returns; width and height in displayed pixels.

    ``format`` is a key of FORMATS, ``moving`` is true for animations. ``receipt`` is the result of
    decoding and checking ``data`` again. ``edits`` are for Content Credentials: what was done
    beyond size, crop and format (``c2pa.edited``, ``c2pa.filtered`` or ``c2pa.addedText``). Set
    ``in_srcset`` if the picture looks like the photo, so that web pages may show it instead. The
    built-in stages need not set it.

    A name such as ``640-monochrome`` makes it a copy of the rendition ``640``. To get a receipt,
    call ``make_receipt``. To change a field, use ``dataclasses.replace``.
    """

    name: str
    data: bytes
    width: int
    height: int
    format: str
    moving: bool = False
    receipt: Receipt | None = None
    edits: tuple[Edit, ...] = field(default=(), compare=False)
    in_srcset: bool = False


@dataclass(frozen=True, slots=True)
class Note:
    """A warning with a stable code: the stage deviated from its parameters, but did not fail."""

    code: str
    message: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Output:
    """The result of a stage: pictures, and facts (JSON values) about the photo.

    ``timings_ms`` is the CPU time of each step. It differs from run to run, so it is kept apart
    from the facts and ignored when outputs are compared.

    ``vector`` is the photo's embedding for search, as little-endian float16. Vectors are stored
    apart from ``facts``, which clients can read.

    ``flags`` name what a moderator should see, such as ``("violence",)``. A gate holds the photo
    for them if the preset lists the stage in ``detect.review_stages``. End users never see them.
    The worker keeps 20 flags of 64 characters, and replaces unusual characters with ``_``.
    """

    pictures: tuple[Picture, ...] = ()
    facts: Mapping[str, Any] = field(default_factory=dict)
    timings_ms: Mapping[str, float] = field(default_factory=dict, compare=False)
    vector: bytes | None = field(default=None, repr=False)
    flags: tuple[str, ...] = ()

    def __post_init__(self) -> None:
        flags: object = self.flags  # a stage may ignore the annotation
        if isinstance(flags, str):
            raise TypeError('flags must be a tuple of names, such as ("violence",)')

    @property
    def recorded(self) -> Mapping[str, Any]:
        """The facts to store, with the timings and the flags if there are any."""
        facts = dict(self.facts)
        if self.timings_ms:
            facts[TIMINGS] = self.timings_ms
        if self.flags:
            facts[STAGE_FLAGS] = list(self.flags)
        return facts


@dataclass(frozen=True, slots=True, kw_only=True)
class Stage[P: Parameters]:
    """A pure function from pictures to pictures, and what the pipeline must know about it.

    ``version``, ``parameters``, ``transform`` and ``reads`` are required. The stage's name is that
    of its module or entry point; queues, retries, status and metrics follow from it.
    """

    version: int
    """Increment it whenever ``transform`` returns something new for the same input."""

    parameters: type[P]
    """The model of this stage's table in a preset."""

    transform: Callable[[Mapping[str, bytes], P], Output]
    """Turn the pictures that ``reads`` names into an output.

    The same input must give the same output, because files are stored under the recipe hash:
    a hash of input, ``version``, parameters and ``ingredients``."""

    reads: Callable[[P], tuple[str, ...]]
    """Name the pictures to read: ORIGINAL, or renditions of earlier stages."""

    after: str = "resize"
    """The stage that this one follows; only for stages from packages.

    By default it runs before ``watermark`` and ``detect``, which can then withhold its pictures."""

    in_every_preset: bool = False
    """Whether it also runs for presets that do not name it; only for stages from packages."""

    defaults: Callable[[tuple[str, ...]], Mapping[str, Any]] = lambda _: {}
    """Return the defaults that depend on the pictures of earlier stages.

    The argument has their names, ORIGINAL first."""

    writes: Callable[[P], tuple[str, ...]] = lambda _: ()
    """Name the renditions that ``transform`` makes."""

    warm: Callable[[], object] = lambda: None
    """Prepare a child process before its first photo, such as by loading a model."""

    confined: bool = True
    """Whether ``transform`` works without files, programs and the network.

    If True, its process can only read the files of the program. An attacker who takes it over with
    a crafted photo then gets no further. Load other files in ``warm``, and use ``io.BytesIO``
    instead of temporary files.

    If False, it can do whatever the worker's user can, but the service's settings (``PHOTO_…``,
    ``AWS_…``) are not in its environment. In a worker with several stages, it gets child processes
    of its own, which take memory."""

    for_photo: Callable[[P, Subject], P] = lambda parameters, _: parameters
    """Adapt the preset's parameters to the subject of one photo.

    ``transform`` gets the result, and the recipe hash covers it."""

    needs_attribution: Callable[[P], bool] = lambda _: False
    """Return whether ``for_photo`` reads ``Subject.attribution``.

    Attribution costs a lookup of the owner, and another request to the sandbox."""

    complete: Callable[[Mapping[str, Any]], bool] = lambda _: True
    """Return whether stored facts are complete. If not, the next run recomputes them, even if
    the recipe hash is the same."""

    ingredients: Callable[[P], Mapping[str, str]] = lambda _: {}
    """Return what else the output depends on, by name, such as the SHA-256 of a custom model."""

    missing: Callable[[], Mapping[str, str]] = dict
    """Return the optional parts that are not available, such as detectors, with the reason."""

    judge: Callable[[P], str | None] = lambda _: None
    """Name the detector (a key of ``missing``) that a gate needs; only for ``detect``.

    Only ``detect`` judges, so this holds no photo in any other stage. To hold a photo, return
    ``Output.flags``, and list the stage in the preset's ``detect.review_stages``."""

    withholds: Callable[[P, tuple[str, ...]], tuple[str, ...]] = lambda _, __: ()
    """Select the pictures that must not be served. The second argument lists the candidates: the
    original and the renditions of earlier stages. Pictures that later stages derive from a withheld
    picture are withheld too."""

    reserves: Callable[[P, tuple[str, ...]], tuple[str, ...]] = lambda _, __: ()
    """Select, in the same way, the pictures that need a signed URL, or a key."""

    check: Callable[[Mapping[str, bytes], Mapping[str, bytes], P], Mapping[str, Receipt]] | None = (
        None
    )
    """Check stored renditions again. The arguments are the pictures that the stage read and the
    pictures that it wrote, by name; some may be missing. Return a receipt for each rendition whose
    source is there; ``make_receipt`` makes one."""

    def typed(self, parameters: Mapping[str, Any]) -> P:
        """Return *parameters* as an instance of the model, or raise ValidationError.

        Cached, because most photos come with the same few presets.
        """
        text = json.dumps(to_jsonable_python(parameters))
        cached_validate = _validated if len(text) < _MIN_LARGE_JSON else _validated_large
        return cast("P", cached_validate(self.parameters, text))


def _validate(model: type[Parameters], parameters: str) -> Parameters:
    return model.model_validate_json(parameters)


_MIN_LARGE_JSON: Final = 100_000  # characters
_validated = lru_cache(maxsize=64)(_validate)
_validated_large = lru_cache(maxsize=8)(_validate)
"""This cache is small, because logos and fonts take megabytes, and differ for each owner."""
