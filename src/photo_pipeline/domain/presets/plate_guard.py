"""The stored form of a preset with ``blur_plates``.

It has two additions, which reading removes again:

- a further withheld name
- a copy of the parameter in ``blur_encoding``

Some stored presets have lost the parameter, and have only the copy. So queries look for the copy:
if it were not written, visitors' searches would find the hidden texts of these photos.
"""

from collections.abc import Mapping
from typing import Any, Final

from photo_pipeline.domain.presets.stored import BLUR_PLATES, StoredStages, blurs_plates

_SHARP_PLATES: Final = "sharp plates"  # no picture has a space in its name
_CARRIER: Final = "blur_encoding"
GUARDED_PLATES: Final = f"stages.detect.{_CARRIER}.{BLUR_PLATES}"  # for queries


def guarded_names(withheld: tuple[str, ...], stages: StoredStages) -> tuple[str, ...]:
    return (*withheld, _SHARP_PLATES) if blurs_plates(stages) else withheld


def guarded_stages(stages: StoredStages) -> StoredStages:
    if not blurs_plates(stages):
        return stages
    detect = stages["detect"]
    carrier = {**detect.get(_CARRIER, {}), BLUR_PLATES: detect[BLUR_PLATES]}
    return {**stages, "detect": {**detect, _CARRIER: carrier}}


def unguarded(stored: Mapping[str, Any]) -> Mapping[str, Any]:
    """Return the fields of a *stored* preset without both additions."""
    fields = dict(stored)
    if _SHARP_PLATES in stored.get("withheld", ()):
        fields["withheld"] = [name for name in stored["withheld"] if name != _SHARP_PLATES]
    detect = stored.get("stages", {}).get("detect", {})
    if BLUR_PLATES in detect.get(_CARRIER, {}):
        carrier = dict(detect[_CARRIER])
        renditions = carrier.pop(BLUR_PLATES)
        detect = {**detect, _CARRIER: carrier}
        detect.setdefault(BLUR_PLATES, renditions)
        fields["stages"] = {**stored["stages"], "detect": detect}
    return fields
