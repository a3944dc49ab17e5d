"""Compare the restrictions of presets, and give a photo a new preset without losing its own.

Only an API key may loosen a photo's preset, and not in the trash. Owners' edits, queued photos and
the trash get the result of ``with_restrictions``.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, Final

from photo_pipeline.domain.moderation import Gate
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.stored import (
    moderation_parameters,
    rendition_names,
    renditions_to_blur,
    review_stage_parameters,
    unmarked_access,
)
from photo_pipeline.domain.presets.visibility import UNWATERMARKED
from photo_pipeline.domain.stage import ORIGINAL

_RESIZE: Final = "resize"
_WATERMARK: Final = "watermark"
_DETECT: Final = "detect"
_GATES: Final = (Gate.OFF, Gate.HOLD, Gate.BLOCK)  # weakest first
_PICTURE_PARAMETERS: Final = ("rendition", "blur_faces", "blur_score", "blur_encoding", "unblurred")
"""The parameters of ``detect`` that depend on the preset's renditions, or restrict them."""
_WATERMARKED_PICTURES: Final = ("renditions", "unmarked")
"""The parameters of ``watermark`` that decide which pictures exist, and who gets them."""


def with_restrictions(new: Preset, own: Preset) -> Preset:
    """Return the *new* preset with every restriction that a photo's *own* preset has.

    The result has the stricter value of ``gate``, ``serve`` and ``on_demand``. If only *own*
    withholds a picture, the result keeps the stages of *own*, because these make the pictures that
    are served in its place.
    """
    needs_own_stages = _withholds_more(own, new)
    if not needs_own_stages and not adds_restriction(own, new):
        return new
    base = _with_own_stages(new, own) if needs_own_stages else new
    moderating = own if new.gate is Gate.OFF else new
    if moderating.gate is not Gate.OFF and _DETECT in moderating.stages:
        base = _with_checks(base, moderating)
    fields = base.model_dump() | {
        "gate": max(own.gate, new.gate, key=_GATES.index),
        "serve": Serve.SIGNED if Serve.SIGNED in (own.serve, new.serve) else Serve.PUBLIC,
        "on_demand": own.on_demand and new.on_demand,
    }
    return Preset.model_validate(fields)


def preset_for_owner(own: Preset, current: Preset) -> Preset:
    """Return the preset for the run that an owner's edit starts.

    An edit makes a new picture, which should pass today's moderation, and be restricted like
    today's uploads. Other changes of the *current* preset wait for reprocessing.
    """
    return with_restrictions(current, own) if is_stricter(current, own) else own


def preset_before_detection(own: Preset, new: Preset) -> Preset:
    """Return the preset for a photo that the gate of its *own* preset has yet to judge.

    The photo keeps that gate, because it would have been judged if the request had come later.
    """
    detection = {name: values for name, values in own.stages.items() if name == _DETECT}
    checks = {**review_stage_parameters(own.stages), **detection}
    gate_alone = Preset(name=own.name, stages=checks, gate=own.gate)
    return with_restrictions(new, gate_alone)


def preset_in_trash(own: Preset, new: Preset) -> Preset:
    """Return a preset that is no more public than the *new* one, nor than the photo's *own*."""
    preset = with_restrictions(new, own)
    if not _shows_more(preset, new):
        return preset
    return Preset.model_validate(preset.model_dump() | {"serve": Serve.SIGNED})


def combinations(new: Preset, earlier_presets: Iterable[Preset]) -> Iterator[Preset]:
    """Yield what photos with the *earlier_presets* can get in place of the *new* preset."""
    for own in earlier_presets:
        yield with_restrictions(new, own)
        yield preset_before_detection(own, new)
        yield preset_in_trash(own, new)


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


def _withholds_more(first: Preset, second: Preset) -> bool:
    """Return whether *second* serves a kind of picture that *first* restricts more."""
    first_level, second_level = (
        UNWATERMARKED.get(unmarked_access(each.stages), 0) for each in (first, second)
    )
    if first_level > second_level:  # this covers blurred copies without a watermark too
        return True
    for name in first.withheld:
        # *second* may have other renditions, so ask for all pictures of their stage.
        stage = _stage_of(name, first)
        if first.restriction(name) > second.restriction(name, stage):
            return True
    return False


def _stage_of(picture: str, preset: Preset) -> str | None:
    renditions = rendition_names(preset.stages)
    if picture in renditions:
        return _RESIZE
    return _WATERMARK if picture.removesuffix("-watermarked") in renditions else None


def _shows_more(preset: Preset, new: Preset) -> bool:
    """Return whether *preset* may show what *new* drops, or serves only to some."""
    has_other_renditions = preset.stages.get(_RESIZE) != new.stages.get(_RESIZE)
    return has_other_renditions or _withholds_more(new, preset)


def _with_own_stages(new: Preset, own: Preset) -> Preset:
    """Return *own* with those parameters of *new* that leave the names of its pictures alone.

    The withheld pictures of *own* then stay right, without asking the stages again.
    """
    stages = dict(own.stages)
    if _RESIZE in new.stages and rendition_names(own.stages) == rendition_names(new.stages):
        stages[_RESIZE] = new.stages[_RESIZE]
    if _WATERMARK in stages and _WATERMARK in new.stages:
        look = new.stages[_WATERMARK]
        stages[_WATERMARK] = _mixed(look, stages[_WATERMARK], _WATERMARKED_PICTURES)
    changes = {"name": new.name, "description": new.description, "stages": stages}
    return Preset.model_validate(own.model_dump() | changes)


def _with_checks(base: Preset, moderating: Preset) -> Preset:
    """Return *base* with the detection and the review stages of *moderating*."""
    checks = review_stage_parameters(moderating.stages)
    stages: dict[str, Any] = {}
    # The order matters, because it becomes the photo's pipeline.
    for name, parameters in {**base.stages, _DETECT: _detection(base, moderating)}.items():
        if name == _DETECT:
            stages.update(checks)
        stages[name] = parameters

    # *base* does not say what these stages read, so nobody gets the pictures that they may make.
    foreign = [name for name in checks if checks[name] != base.stages.get(name)]
    changes = {
        "stages": stages,
        "left_out": [name for name in base.left_out if name not in stages],
        "withheld_stages": list(dict.fromkeys([*base.withheld_stages, *foreign])),
        "reserved_stages": [name for name in base.reserved_stages if name not in foreign],
    }
    return Preset.model_validate(base.model_dump() | changes)


def _detection(base: Preset, moderating: Preset) -> dict[str, Any]:
    """Return the parameters of ``detect`` that judge as *moderating* does, for those pictures."""
    of_base = base.stages.get(_DETECT, {"rendition": ORIGINAL})
    parameters = _mixed(moderating.stages[_DETECT], of_base, _PICTURE_PARAMETERS)
    if renditions_to_blur(base.stages):
        # Blurring is valid only with the detector `faces`, and if `min_face` is at least
        # `blur_score`. `blur_score` comes from *base*, so take `min_face` from there too.
        parameters["min_face"] = of_base["min_face"]
        if "faces" not in parameters["detectors"]:
            parameters["detectors"] = [*parameters["detectors"], "faces"]
    return parameters


def _mixed(
    parameters: Mapping[str, Any], others: Mapping[str, Any], names: Collection[str]
) -> dict[str, Any]:
    """Return *parameters*, but with the values that *others* has for these *names*."""
    kept = {name: value for name, value in parameters.items() if name not in names}
    return kept | {name: others[name] for name in names if name in others}
