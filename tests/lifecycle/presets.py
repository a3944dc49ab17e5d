"""What the presets in presets.toml mean. Like model.py, this imports nothing from the product."""

from dataclasses import dataclass, field, replace
from typing import NamedTuple


class Gate(NamedTuple):
    verdict: str  # what detection gives a harmless photo
    reads_text: bool = False
    flags_word: bool = False  # see ``LISTED_WORD``
    has_review_stage: bool = False  # a stage of a package gives every photo ``STAGE_FLAG``


@dataclass(frozen=True)
class Preset:
    """A preset of the file, or one that is combined with a photo's own restrictions."""

    name: str
    gate: Gate | None = None
    signed: bool = False
    watermarked: bool = False  # the other pictures are withheld
    credited: bool = False  # the watermark shows the creator
    wide_gamut: bool = False
    combinations: int = field(default=0, compare=False)  # how many in a row have led to it

    @property
    def detected(self) -> str | None:
        return self.gate.verdict if self.gate else None

    @property
    def access(self) -> tuple[bool, bool]:
        return self.signed, self.watermarked

    def adds_restriction_to(self, other: "Preset") -> bool:
        """Return whether it has a gate that *other* lacks, or hides a further picture."""
        if self.gate and not other.gate:
            return True
        pairs = zip(self.access, other.access, strict=True)
        return any(own and not others for own, others in pairs)

    def is_stricter_than(self, other: "Preset") -> bool:
        """A gate with other rules counts as stricter too."""
        return self.adds_restriction_to(other) or self.gate not in (None, other.gate)

    def with_restrictions_of(self, own: "Preset") -> "Preset":
        """Return the preset for a photo in the trash, which keeps its *own* restrictions."""
        combined = replace(
            self,
            gate=self.gate or own.gate,
            signed=self.signed or own.signed,
            watermarked=self.watermarked or own.watermarked,
            credited=self.credited if self.watermarked else own.credited,
        )
        return self._counted(combined, own)

    def with_gate_of(self, own: "Preset") -> "Preset":
        """Return the preset for a photo that its *own* gate has not judged yet."""
        return self._counted(replace(self, gate=self.gate or own.gate), own)

    def _counted(self, combined: "Preset", own: "Preset") -> "Preset":
        if combined == self:
            return self
        return replace(combined, combinations=own.combinations + 1)


STRICTEST = "strictest"
UNCHECKED = "unchecked"  # one of its checks cannot run
LISTED_WORD = "Y"
STAGE_FLAG = "stagesflag"
_PRESETS = (
    Preset("public"),
    Preset("signed", signed=True),
    Preset("proofs", watermarked=True, wide_gamut=True),
    Preset("screened", Gate("passed", reads_text=True)),
    Preset(UNCHECKED, Gate("review")),
    Preset("moderated", Gate("review", has_review_stage=True)),
    Preset(
        "credited",
        Gate("review", reads_text=True, flags_word=True),
        watermarked=True,
        credited=True,
        wide_gamut=True,
    ),
    Preset(STRICTEST, Gate("review"), signed=True, watermarked=True, wide_gamut=True),
)
PRESETS = {preset.name: preset for preset in _PRESETS}
