"""What visitors get with each preset. Like model.py, this imports nothing from the product.

Nothing here says which preset is stricter. The service chooses whether it refuses a request, skips
a photo or combines two presets. The model says only what visitors may get afterwards.
"""

from dataclasses import dataclass, field, replace
from enum import Flag, auto
from typing import NamedTuple


class Gets(Flag):
    """What a preset lets visitors get. With two presets in force, they get the intersection."""

    NOTHING = 0
    UNSIGNED = auto()  #: pictures without a signed URL
    UNMARKED = auto()  #: pictures without a watermark
    UNMARKED_BY_KEY = auto()  #: such pictures, if a key, a token or a signature lets them
    UNBLURRED = auto()  #: pictures that were not searched for licence plates
    SECOND_SIZE = auto()
    METADATA = auto()
    UNJUDGED = auto()  #: photos that detection has not seen
    DOUBTFUL = auto()  #: photos with any unsafe score
    FLAGGED = auto()  #: photos with ``STAGE_FLAG``, which a stage of a package gives every photo
    WITH_WORD = auto()  #: photos with ``LISTED_WORD``
    UNRULED = auto()  #: photos for which a rule could not be checked


PICTURES = Gets.UNSIGNED | Gets.UNMARKED | Gets.UNMARKED_BY_KEY | Gets.UNBLURRED
DETAILS = Gets.SECOND_SIZE | Gets.METADATA
PHOTOS = ~(PICTURES | DETAILS)


class Choice(NamedTuple):
    """What the service has chosen for a photo, where the manual leaves it a choice."""

    name: str
    version: str
    credited: bool
    wide_gamut: bool
    checks: Gets  # the photos that its gate holds


@dataclass(frozen=True)
class Preset:
    """A preset of the file, or one that is combined with a photo's own restrictions."""

    name: str
    gets: Gets
    version: str = ""  # as the service reports it
    credited: bool = False  # the watermark shows the creator
    wide_gamut: bool = False
    reads_text: bool = field(default=False, compare=False)
    combinations: int = field(default=0, compare=False)  # how many in a row have led to it

    @property
    def signed(self) -> bool:
        return Gets.UNSIGNED not in self.gets

    @property
    def watermarked(self) -> bool:
        return Gets.UNMARKED not in self.gets

    @property
    def withholds_clean(self) -> bool:
        return self.blurred or Gets.UNMARKED_BY_KEY not in self.gets

    @property
    def blurred(self) -> bool:
        return Gets.UNBLURRED not in self.gets

    @property
    def gate(self) -> bool:
        return Gets.UNJUDGED not in self.gets

    @property
    def detected(self) -> str | None:
        """The verdict that detection gives the harmless photos of the machine."""
        if not self.gate:
            return None
        passes = Gets.DOUBTFUL | Gets.FLAGGED | Gets.UNRULED in self.gets
        return "passed" if passes else "review"

    @property
    def access(self) -> Gets:
        return self.gets & PICTURES

    def holds_drawn(self, creator: str | None) -> bool:
        """Return whether a watermark that newly shows *creator* ends an approval."""
        is_flagged = creator == LISTED_WORD and Gets.WITH_WORD not in self.gets
        return is_flagged or Gets.DOUBTFUL | Gets.FLAGGED not in self.gets

    def is_chosen(self, choice: Choice) -> bool:
        return (self.name, self.version) == (choice.name, choice.version)

    def keeping(self, own: Preset, kept: Gets, choice: Choice) -> Preset:
        """Return this preset for a photo whose visitors must gain nothing of *kept*."""
        assert choice.credited in (self.credited, own.credited), choice
        assert choice.wide_gamut in (self.wide_gamut, own.wide_gamut), choice
        combined = replace(
            self,
            gets=self.gets & (own.gets | ~kept),
            version=choice.version,
            credited=choice.credited,
            wide_gamut=choice.wide_gamut,
            reads_text=self.reads_text or own.reads_text,
            combinations=self.combinations + own.combinations + 1,
        )
        return self if combined == self else combined


STRICTEST = "strictest"
UNCHECKED = "unchecked"  # one of its checks cannot run
CARS = "cars"  # only for scripted steps, because each run of the plate model takes a second
EDITED = "edited"  # the operator gives it the table of one of the ``EDITIONS``
EDITIONS = ("two-sizes", "public", "bare", "signed", "watermarked", "gated", "moderated")
LISTED_WORD = "Y"
STAGE_FLAG = "stagesflag"

_PUBLIC = ~Gets.SECOND_SIZE
_GATED = _PUBLIC & ~Gets.UNJUDGED
_PROOFS = _PUBLIC & ~Gets.UNMARKED & ~Gets.UNMARKED_BY_KEY
_HELD_PROOFS = _GATED & ~Gets.DOUBTFUL & _PROOFS
_PRESETS = (
    Preset("public", _PUBLIC),
    Preset("two-sizes", _PUBLIC | Gets.SECOND_SIZE),
    Preset("bare", _PUBLIC & ~Gets.METADATA),
    Preset("signed", _PUBLIC & ~Gets.UNSIGNED),
    Preset("watermarked", _PUBLIC & ~Gets.UNMARKED),
    Preset("proofs", _PROOFS, wide_gamut=True),
    Preset(CARS, _PUBLIC & ~Gets.UNBLURRED),
    Preset("gated", _GATED),
    Preset("screened", _GATED, reads_text=True),
    Preset(UNCHECKED, _GATED & ~Gets.UNRULED),
    Preset("moderated", _GATED & ~Gets.FLAGGED),
    Preset("bylined", _GATED & ~Gets.UNMARKED, credited=True),
    Preset(
        "credited", _HELD_PROOFS & ~Gets.WITH_WORD, credited=True, wide_gamut=True, reads_text=True
    ),
    Preset(STRICTEST, _HELD_PROOFS & ~Gets.UNSIGNED, wide_gamut=True),
)
PRESETS = {preset.name: preset for preset in _PRESETS}


def presets_of_file(edition: str, versions: dict[str, str]) -> dict[str, Preset]:
    presets = PRESETS | {EDITED: PRESETS[edition]}
    return {
        name: replace(each, name=name, version=versions[name]) for name, each in presets.items()
    }
