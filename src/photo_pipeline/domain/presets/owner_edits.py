"""Choose the preset for the run that an owner's edit starts.

Only the operator may loosen a photo's preset, by reprocessing it. But an edit makes a new picture,
which should pass today's moderation, and be restricted like today's uploads.
"""

from typing import Any, Final

from photo_pipeline.domain.moderation import Gate
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.stored import moderation_parameters, renditions_to_blur
from photo_pipeline.domain.stage import ORIGINAL

_DETECT: Final = "detect"
_GATES: Final = (Gate.OFF, Gate.HOLD, Gate.BLOCK)  # weakest first
_PICTURE_PARAMETERS: Final = ("rendition", "blur_faces", "blur_score", "blur_encoding", "unblurred")
"""The parameters of ``detect`` that depend on the preset's renditions, or restrict them."""


def preset_for_owner(own: Preset, current: Preset) -> Preset:
    """Return the photo's *own* copy of its preset, unless the *current* preset is stricter.

    If each preset is stricter in some way, return *own* with the moderation of *current*, and with
    the stricter value of ``gate``, ``serve`` and ``on_demand``.
    """
    if not is_stricter(current, own):
        return own
    if not adds_restriction(own, current):
        return current
    fields = own.model_dump() | {
        "gate": max(own.gate, current.gate, key=_GATES.index),
        "serve": Serve.SIGNED if current.serve is Serve.SIGNED else own.serve,
        "on_demand": own.on_demand and current.on_demand,
    }
    if current.gate is not Gate.OFF:
        fields["stages"] = {**own.stages, _DETECT: _detection(own, current)}
        fields["left_out"] = [name for name in own.left_out if name != _DETECT]
    return Preset.model_validate(fields)


def is_stricter(new: Preset, old: Preset) -> bool:
    """Return whether the *new* preset has a further restriction, or a gate with other rules."""
    same_moderation = moderation_parameters(new.stages) == moderation_parameters(old.stages)
    has_new_moderation = new.gate is not Gate.OFF and not same_moderation
    return has_new_moderation or adds_restriction(new, old)


def adds_restriction(first: Preset, second: Preset) -> bool:
    """Return whether *first* has at least one restriction that goes beyond *second*."""
    if _GATES.index(first.gate) > _GATES.index(second.gate):
        return True
    if first.serve is Serve.SIGNED and second.serve is not Serve.SIGNED:
        return True
    if second.on_demand and not first.on_demand:
        return True
    return any(first.restriction(name) > second.restriction(name) for name in first.withheld)


def _detection(own: Preset, current: Preset) -> dict[str, Any]:
    """Return the *current* parameters of ``detect``, but with the picture parameters of *own*."""
    own_parameters = own.stages.get(_DETECT, {"rendition": ORIGINAL})
    parameters = {
        name: value
        for name, value in current.stages[_DETECT].items()
        if name not in _PICTURE_PARAMETERS
    }
    parameters |= {
        name: own_parameters[name] for name in _PICTURE_PARAMETERS if name in own_parameters
    }
    if renditions_to_blur(own.stages):
        # Blurring is valid only with the detector `faces`, and if `min_face` is at least
        # `blur_score`. `blur_score` comes from *own*, so take `min_face` from there too.
        parameters["min_face"] = own_parameters["min_face"]
        if "faces" not in parameters["detectors"]:
            parameters["detectors"] = [*parameters["detectors"], "faces"]
    return parameters
