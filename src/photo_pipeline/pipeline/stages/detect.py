"""Detect what a photo shows, measure it, and blur faces and licence plates."""

from collections.abc import Mapping
from typing import Any, Final

from photo_pipeline.detectors.inference.model_files import missing_runtime
from photo_pipeline.detectors.inference.nsfw_files import is_superseded
from photo_pipeline.detectors.inference.problems import LoadReport
from photo_pipeline.detectors.models import PROBLEMS, chosen, missing
from photo_pipeline.domain.presets.detect import (
    RENDITION,
    DetectParameters,
    blurred_name,
)
from photo_pipeline.domain.values.facts.detect import NOT_WANTED, TEXT, UNSAFE, DetectFacts
from photo_pipeline.domain.values.receipt import Receipt
from photo_pipeline.domain.values.stage import ORIGINAL, PLACEHOLDER, Output, Stage, Subject

BLUR_VERSION: Final = "5"
"""The version of the blurring. Bump it instead of the stage's if only blurred copies change."""
PLATES_VERSION: Final = "1"  # likewise, if only the copies of presets with `blur_plates` change
FACE_SEARCH_VERSION: Final = "1"  # likewise for `blur_faces`


def detect(inputs: Mapping[str, bytes], parameters: DetectParameters) -> Output:
    """Return facts about the photo, and blurred copies (``pipeline/transforms/detect.py``)."""
    from photo_pipeline.pipeline.transforms import detect as work

    return work.detect(inputs, parameters)


def check(
    inputs: Mapping[str, bytes], outputs: Mapping[str, bytes], parameters: DetectParameters
) -> dict[str, Receipt]:
    from photo_pipeline.pipeline.transforms import detect as work

    return work.check(inputs, outputs, parameters)


def _warm() -> LoadReport:
    import photo_pipeline.pipeline.transforms.detect  # noqa: F401
    from photo_pipeline.detectors.registry import warm

    return warm()


def _facts_are_current(facts: Mapping[str, Any]) -> bool:
    """Return False if a detector that did not run, or failed, might succeed now.

    Since the facts were stored, the operator may have installed a package, configured an object
    model, or upgraded to a release with a new detector.
    """
    problems = {name: find_problem() for name, find_problem in PROBLEMS.items()}
    detection = DetectFacts(facts)
    reports = detection.reports
    has_new_detector = any(name not in reports for name in problems)
    if has_new_detector or detection.lacks_extra_tags or detection.predates_genres:
        return False
    if is_superseded(detection.report(UNSAFE).model_sha256):
        return False
    # Each detector has run, was not wanted, or still has the same problem.
    return all(
        report.has_run or report.reason in {NOT_WANTED, problems.get(name)}
        for name, report in reports.items()
    )


def _missing() -> dict[str, str]:
    """Return why detectors cannot run, by detector.

    The API refuses a photo that needs moderation if its detector is listed here. Only workers have
    the files of the NSFW model, so that detector is listed only if its runtime is missing.
    """
    reasons = missing()
    if not missing_runtime():
        reasons.pop(UNSAFE, None)
    return reasons


def _defaults(earlier: tuple[str, ...]) -> dict[str, Any]:
    """Pick the smallest size that reaches RENDITION, else the largest size, else the original."""
    sizes = sorted((name for name in earlier if name.isdecimal()), key=int)
    large_enough = [name for name in sizes if int(name) >= int(RENDITION)]
    if large_enough:
        return {"rendition": large_enough[0]}
    return {"rendition": sizes[-1] if sizes else ORIGINAL}


def _reads(parameters: DetectParameters) -> tuple[str, ...]:
    names = [parameters.rendition, *parameters.renditions_to_blur]
    needs_detail = parameters.review_codes or parameters.blur_plates or TEXT in parameters.wanted
    if parameters.edit or needs_detail:
        names.append(ORIGINAL)
    # The owner's logo is checked too. If it was replaced, only a rendition still shows the old one.
    if parameters.drawn_logo and parameters.drawn_logo.data is None:
        names.append(parameters.drawn_logo.rendition)
    return tuple(dict.fromkeys(names))


def _for_photo(parameters: DetectParameters, subject: Subject) -> DetectParameters:
    watermark_texts = subject.watermark_texts if parameters.checks_text else ()
    update = {
        "edit": subject.edit,
        "drawn_logo": subject.drawn_logo,
        "watermark_texts": watermark_texts,
        "wide_gamut": subject.wide_gamut,
        "stage_flags": _stage_flags(parameters, subject),
    }
    return parameters.model_copy(update=update)


def _stage_flags(parameters: DetectParameters, subject: Subject) -> tuple[str, ...]:
    """Return the flags of the stages that the preset lists. A stage without results holds too."""
    names = []
    for stage in parameters.review_stages:
        flags = subject.stage_flags.get(stage, ("did not run",))
        names += [f"{stage}/{flag}" for flag in flags]
    return tuple(names)


def _writes(parameters: DetectParameters) -> tuple[str, ...]:
    return tuple(map(blurred_name, parameters.renditions_to_blur))


def _withheld_pictures(parameters: DetectParameters, earlier: tuple[str, ...]) -> tuple[str, ...]:
    """Return the pictures that nobody gets; *earlier* names the pictures of earlier stages."""
    if not parameters.renditions_to_blur:
        return ()
    # Also withhold the tiny preview, which shows a large face more clearly than a blurred copy.
    if parameters.unblurred == "signed":
        return (PLACEHOLDER,)
    return (*earlier, PLACEHOLDER)


def _reserved_pictures(parameters: DetectParameters, earlier: tuple[str, ...]) -> tuple[str, ...]:
    """Return the pictures that need a signed URL or an API key."""
    return earlier if parameters.renditions_to_blur and parameters.unblurred == "signed" else ()


def _moderating_detector(parameters: DetectParameters) -> str | None:
    """Return the detector whose score a gate needs, or None if the preset does not run it."""
    return UNSAFE if UNSAFE in parameters.detectors else None


def _ingredients(parameters: DetectParameters) -> Mapping[str, str]:
    """Return the models and versions that affect the results, for the recipe hash."""
    ingredients = chosen(parameters.wanted)
    if parameters.renditions_to_blur:
        ingredients["blur"] = BLUR_VERSION
    if parameters.blur_faces:
        ingredients["face_search"] = FACE_SEARCH_VERSION
    if parameters.blur_plates:
        ingredients["plates"] = PLATES_VERSION
    return ingredients


STAGE: Final = Stage(
    version=13,
    parameters=DetectParameters,
    transform=detect,
    reads=_reads,
    for_photo=_for_photo,
    defaults=_defaults,
    writes=_writes,
    withholds=_withheld_pictures,
    reserves=_reserved_pictures,
    check=check,
    warm=_warm,
    complete=_facts_are_current,
    ingredients=_ingredients,
    missing=_missing,
    judge=_moderating_detector,
)
