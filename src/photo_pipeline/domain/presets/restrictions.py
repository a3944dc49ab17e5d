"""Find what one preset restricts beyond another.

``added_restrictions`` is the only definition of "stricter". A caller names the kinds that it
ignores. ``tests/unit/domain/presets/test_parameter_lists.py`` gives every parameter its kind.
"""

from collections.abc import Iterator
from enum import Flag, auto
from math import inf
from typing import Final

from photo_pipeline.domain.presets.clean_renditions import longest_sides
from photo_pipeline.domain.presets.detect import blurred_name
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.stored import (
    BLUR_FACES,
    Bounds,
    blur_lists,
    blur_score,
    kept_groups,
    moderation_parameters,
    rendition_bounds,
    rendition_names,
    renditions_to_blur,
    substitute_bounds,
    watermarked_sources,
)
from photo_pipeline.domain.presets.visibility import (
    WATERMARKED_AND_BLURRED,
    Restriction,
    unmarked_level,
)
from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.domain.values.texts.groups import with_implied

_GATES: Final = (Gate.OFF, Gate.HOLD, Gate.BLOCK)  # weakest first


class Stricter(Flag):
    """The ways in which a preset can be stricter than another. Two presets can both be stricter."""

    NOTHING = 0
    ACCESS = auto()  #: it needs signed URLs, restricts a further picture or has no on-demand sizes
    GATE = auto()  #: its gate is stronger
    CHECKS = auto()  #: it has a gate with other checks, which may hold other photos
    RENDITIONS = auto()  #: it drops a rendition
    CONTENT = auto()  #: its pictures are smaller, fewer or more blurred, or keep less metadata


def added_restrictions(
    new: Preset, old: Preset, *, ignore: Stricter = Stricter.NOTHING
) -> Stricter:
    """Return what the *new* preset restricts beyond the *old* one."""
    added = Stricter.NOTHING
    if _limits_access(new, old):
        added |= Stricter.ACCESS
    if stronger_gate(new, old) is not old.gate:
        added |= Stricter.GATE
    has_other_checks = moderation_parameters(new.stages) != moderation_parameters(old.stages)
    if new.gate is not Gate.OFF and has_other_checks:
        added |= Stricter.CHECKS
    if rendition_names(old.stages) - rendition_names(new.stages):
        added |= Stricter.RENDITIONS
    if _limits_content(new, old):
        added |= Stricter.CONTENT
    return added & ~ignore


def stronger_gate(first: Preset, second: Preset) -> Gate:
    return max(first.gate, second.gate, key=_GATES.index)


def _limits_access(new: Preset, old: Preset) -> bool:
    if new.serve is Serve.SIGNED and old.serve is not Serve.SIGNED:
        return True
    if blur_lists(new.stages) - blur_lists(old.stages):  # the old copies show too much
        return True
    if old.on_demand and not new.on_demand:
        return True
    if _redirects_more(new, old):
        return True
    return any(new.restriction(name) > old.restriction(name) for name in new.withheld)


def withholds_more(first: Preset, second: Preset) -> bool:
    """Return whether *second* serves a kind of picture that *first* restricts more."""
    # This covers blurred copies too.
    if unmarked_level(first.stages) > unmarked_level(second.stages):
        return True
    if _redirects_more(first, second):
        return True
    for name in first.withheld:
        # *second* may have other renditions, so ask for all pictures of their stage.
        stage = _stage_of(name, first)
        if first.restriction(name) > second.restriction(name, stage):
            return True
    return False


def _redirects_more(first: Preset, second: Preset) -> bool:
    """Return whether a default watermark of *first* restricts more than *second* does."""
    if unmarked_level(first.stages) is not Restriction.REDIRECTED:
        return False
    if unmarked_level(second.stages) is Restriction.NONE:
        return True
    # If *first* restricts its own blurred copies, others must not take their place.
    to_blur = set(renditions_to_blur(first.stages))
    has_restricted_copies = not to_blur.issubset(first.visitor_renditions or ())
    if has_restricted_copies and not to_blur.issuperset(renditions_to_blur(second.stages)):
        return True
    own_sides = longest_sides(first.stages)
    watermarked = watermarked_sources(first.stages)
    limit = min((own_sides.get(name, inf) for name in watermarked), default=inf)
    # An old rendition is served until a run replaces it, so its own size counts too.
    return any(
        max(side, own_sides.get(name, 0)) >= limit and _serves_clean(second, name)
        for name, side in longest_sides(second.stages).items()
    )


def _serves_clean(preset: Preset, rendition: str) -> bool:
    """Return whether the stages of *preset* leave *rendition*, or its blurred copy, public."""
    if rendition in renditions_to_blur(preset.stages):
        return not preset.restriction(blurred_name(rendition), "detect")
    return not preset.restriction(rendition, "resize")


def _stage_of(picture: str, preset: Preset) -> str | None:
    renditions = rendition_names(preset.stages)
    if picture in renditions:
        return "resize"
    return "watermark" if picture.removesuffix("-watermarked") in renditions else None


def _limits_content(new: Preset, old: Preset) -> bool:
    if with_implied(kept_groups(old.stages)) - with_implied(kept_groups(new.stages)):
        return True
    if blurs_more(new, old):
        return True
    if renditions_to_blur(old.stages) and unmarked_level(new.stages) > unmarked_level(old.stages):
        return True  # *old* withholds the same pictures, but its blurred copies need no watermark
    return bool(surplus_pictures(old, new))


def blurs_more(first: Preset, second: Preset) -> bool:
    """Return whether both presets blur faces, and *first* also blurs less certain ones."""
    if BLUR_FACES not in blur_lists(first.stages) & blur_lists(second.stages):
        return False
    return blur_score(first.stages) < blur_score(second.stages)


def surplus_pictures(preset: Preset, limit: Preset) -> set[str]:
    """Return the pictures of *preset* that *limit* drops, or makes smaller."""
    surplus = set(_surplus(rendition_bounds(preset.stages), rendition_bounds(limit.stages)))
    substitutes = substitute_bounds(preset.stages)
    for stage, allowed in substitute_bounds(limit.stages).items():
        surplus.update(_surplus(substitutes.get(stage, {}), allowed))
    return surplus


def _surplus(pictures: dict[str, Bounds], allowed: dict[str, Bounds]) -> Iterator[str]:
    for name, bounds in pictures.items():
        # A picture with another name may take the place of a larger one, as `1024` that of `2048`.
        places = {name} if name in allowed else allowed.keys() - pictures.keys()
        if not name.endswith(WATERMARKED_AND_BLURRED):
            places = {each for each in places if not each.endswith(WATERMARKED_AND_BLURRED)}
        if not any(bounds.fits_into(allowed[each]) for each in places):
            yield name
