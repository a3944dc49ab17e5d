"""Give a photo a new preset without losing restrictions that it must keep.

Only an API key may loosen a photo's preset. Each ``preset_`` function is one of the other cases.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, Final

from photo_pipeline.domain.presets.checks import checks_of, merged_checks
from photo_pipeline.domain.presets.detect import PICTURE_PARAMETERS
from photo_pipeline.domain.presets.narrowing import narrowed
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.domain.presets.restrictions import (
    Stricter,
    added_restrictions,
    stronger_gate,
    surplus_pictures,
    withholds_more,
)
from photo_pipeline.domain.presets.stored import (
    BLUR_FACES,
    StoredStages,
    blur_lists,
    rendition_bounds,
    rendition_names,
    renditions_to_blur,
    review_stage_parameters,
)
from photo_pipeline.domain.values.stage import ORIGINAL

_RESIZE: Final = "resize"
_WATERMARK: Final = "watermark"
_DETECT: Final = "detect"
_WATERMARKED_PICTURES: Final = ("renditions", "unmarked")
"""The parameters of ``watermark`` that decide which pictures exist, and who gets them."""


def preset_for_owner(own: Preset, current: Preset) -> Preset:
    """Return the preset for the run that an owner's edit starts.

    An edit makes a new picture, which should pass today's moderation, and be restricted like
    today's uploads. Other changes of the *current* preset wait for reprocessing.
    """
    if not added_restrictions(current, own, ignore=Stricter.RENDITIONS | Stricter.CONTENT):
        return own
    preset = _with_restrictions(current, own)
    if blur_lists(current.stages) - blur_lists(preset.stages):  # it has kept its watermark instead
        return preset.changed(serve=Serve.SIGNED)
    return preset


def preset_before_detection(own: Preset, new: Preset) -> Preset:
    """Return the preset for a photo that the gate of its *own* preset has yet to judge.

    The photo keeps that gate and its checks, which would have judged it before a later request.
    """
    checks = dict(merged_checks(checks_of(new), checks_of(own)))
    own_stages = review_stage_parameters(checks_of(own))
    if any(checks[name] != parameters for name, parameters in own_stages.items()):
        # A stage cannot run with two sets of parameters, so a moderator must decide.
        checks[_DETECT] = {**checks[_DETECT], "review": 0.0}
    return _with_checks(new, checks).changed(gate=stronger_gate(own, new))


def preset_in_trash(own: Preset, new: Preset) -> Preset:
    """Return a preset that is no more public than the *new* one, nor than the photo's *own*."""
    if withholds_more(own, new):
        own = _with_added_renditions(own, new)
    preset = _with_restrictions(new, own)
    has_other_renditions = preset.stages.get(_RESIZE) != new.stages.get(_RESIZE)
    if has_other_renditions or withholds_more(new, preset):
        return preset.changed(serve=Serve.SIGNED)
    return preset


def preset_for_older_job(
    own: Preset, of_job: Preset, *, own_in_file: Preset | None = None
) -> Preset:
    """Return a preset with every restriction of a job, and of a photo's *own*, later preset.

    The name decides about the photo's next run. It is that of the job's preset, unless only the
    later one needs signed URLs. *own_in_file* is the preset with the name of *own*, which differs
    from *own* if the photo has only kept its signed URLs from an earlier preset.
    """
    stays_signed = own.serve is Serve.SIGNED and (own_in_file or own).serve is Serve.SIGNED
    keeps_name = stays_signed and of_job.serve is not Serve.SIGNED
    return _named_after(own if keeps_name else of_job, _with_both(own, of_job))


def _with_both(own: Preset, of_job: Preset) -> Preset:
    if not added_restrictions(own, of_job):
        return of_job
    if surplus_pictures(own, of_job) and not surplus_pictures(of_job, own):
        preset = _with_restrictions(of_job, own)
    else:
        preset = _with_restrictions(own, of_job)
    preset = _with_checks(preset, merged_checks(checks_of(own), checks_of(of_job)))
    for limit in (own, of_job):
        preset = narrowed(preset, limit)
        if withholds_more(limit, preset):
            preset = preset.changed(serve=Serve.SIGNED)
    return preset


def _named_after(named: Preset, preset: Preset) -> Preset:
    return preset.changed(name=named.name, description=named.description)


def combinations(new: Preset, earlier_presets: Iterable[Preset]) -> Iterator[Preset]:
    """Yield what photos with the *earlier_presets* can get in place of the *new* preset."""
    for own in earlier_presets:
        restricted = _with_restrictions(new, own)
        yield restricted
        yield restricted.changed(serve=Serve.SIGNED)  # a photo in the trash may be stored so
        presets = [new, preset_before_detection(own, new), _named_after(new, _with_both(own, new))]
        if new.serve is Serve.SIGNED:  # it keeps its name after an older job
            presets.append(_named_after(new, _with_both(new, own)))
        for preset in presets:
            yield preset
            yield preset_in_trash(own, preset)


def _with_restrictions(new: Preset, own: Preset) -> Preset:
    """Return the *new* preset with the gate and the access of *own*, where these are stricter.

    If only *own* withholds a picture, the result keeps the stages of *own*, because these make the
    pictures that are served in its place.
    """
    base = _with_own_stages(new, own) if withholds_more(own, new) else new
    for other in (own, new):
        base = _with_blurring(base, other)
    return _with_checks(base, checks_of(new) or checks_of(own)).changed(
        gate=stronger_gate(own, new),
        serve=Serve.SIGNED if Serve.SIGNED in (own.serve, new.serve) else Serve.PUBLIC,
        on_demand=own.on_demand and new.on_demand,
    )


def _with_blurring(base: Preset, other: Preset) -> Preset:
    """Let the blurred copies of *base*, if it has any, also hide what those of *other* hide."""
    renditions = list(renditions_to_blur(base.stages))
    missing = blur_lists(other.stages) - blur_lists(base.stages)
    if not renditions or not missing:
        return base
    parameters = {**base.stages[_DETECT], **dict.fromkeys(missing, renditions)}
    if BLUR_FACES in missing:
        parameters = _with_face_search(parameters, other.stages[_DETECT])
    return base.changed(stages={**base.stages, _DETECT: parameters})


def _with_own_stages(new: Preset, own: Preset) -> Preset:
    """Return *own* with those parameters of *new* that leave the names of its pictures alone.

    The withheld pictures of *own* then stay right, without asking the stages again.
    """
    stages = dict(own.stages)
    has_same_names = rendition_names(own.stages) == rendition_names(new.stages)
    if _RESIZE in new.stages and has_same_names and not _enlarges_thumbnails(new, own):
        stages[_RESIZE] = new.stages[_RESIZE]
    if _WATERMARK in stages and _WATERMARK in new.stages:
        look = new.stages[_WATERMARK]
        stages[_WATERMARK] = _mixed(look, stages[_WATERMARK], _WATERMARKED_PICTURES)
    return own.changed(name=new.name, description=new.description, stages=stages)


def _with_added_renditions(own: Preset, new: Preset) -> Preset:
    """Return *own* with the renditions of *new*, if that only adds some. They are not public."""
    own_names = rendition_names(own.stages)
    new_names = rendition_names(new.stages)
    if not own_names or not own_names < new_names or _enlarges_thumbnails(new, own):
        return own
    # A default watermark withholds nothing, but restricts all names that it does not exempt.
    added = sorted(new_names - own_names) if own.withheld else []
    return own.changed(
        stages={**own.stages, _RESIZE: new.stages[_RESIZE]},
        withheld=[*own.withheld, *added],
        reserved=[*own.reserved, *added] if _RESIZE in own.reserved_stages else own.reserved,
    )


def _enlarges_thumbnails(new: Preset, own: Preset) -> bool:
    """Return whether *new* enlarges a clean rendition that *own* serves because it is small."""
    own_bounds = rendition_bounds(own.stages)
    return any(
        name in (own.visitor_renditions or ())
        and not bounds.fits_into(own_bounds.get(name, bounds))
        for name, bounds in rendition_bounds(new.stages).items()
    )


def _with_checks(base: Preset, checks: StoredStages) -> Preset:
    """Return *base* with the detection and the review stages in *checks*."""
    if not checks:
        return base
    reviewing = review_stage_parameters(checks)
    stages: dict[str, Any] = {}
    # The order matters, because it becomes the photo's pipeline.
    for name, parameters in {**base.stages, _DETECT: _detection(base, checks)}.items():
        if name == _DETECT:
            stages.update(reviewing)
        stages[name] = parameters

    # *base* does not say what these stages read, so nobody gets the pictures that they may make.
    foreign = [name for name in reviewing if reviewing[name] != base.stages.get(name)]
    return base.changed(
        stages=stages,
        left_out=[name for name in base.left_out if name not in stages],
        withheld_stages=list(dict.fromkeys([*base.withheld_stages, *foreign])),
        reserved_stages=[name for name in base.reserved_stages if name not in foreign],
    )


def _detection(base: Preset, checks: StoredStages) -> dict[str, Any]:
    """Return the parameters of ``detect`` that apply *checks* to the pictures of *base*."""
    of_base = base.stages.get(_DETECT, {"rendition": ORIGINAL})
    parameters = _mixed(checks[_DETECT], of_base, PICTURE_PARAMETERS)
    if BLUR_FACES in blur_lists(base.stages):
        return _with_face_search(parameters, of_base)
    return parameters


def _with_face_search(parameters: Mapping[str, Any], blurring: Mapping[str, Any]) -> dict[str, Any]:
    """Return *parameters* of ``detect`` that find the same faces as *blurring*.

    `blur_faces` is valid only with the detector `faces`, and if `min_face` reaches `blur_score`.
    """
    combined = _mixed(parameters, blurring, ("blur_score", "min_face"))
    if "faces" not in combined["detectors"]:
        combined["detectors"] = [*combined["detectors"], "faces"]
    return combined


def _mixed(
    parameters: Mapping[str, Any], others: Mapping[str, Any], names: Collection[str]
) -> dict[str, Any]:
    """Return *parameters*, but with the values that *others* has for these *names*."""
    kept = {name: value for name, value in parameters.items() if name not in names}
    return kept | {name: others[name] for name in names if name in others}
