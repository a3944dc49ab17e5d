"""Flag a photo for moderators because of a preset's rules, a code, its text, or another stage."""

from collections.abc import Sequence
from typing import Any

from PIL import Image

from photo_pipeline.detectors.codes import MAX_CODES, SMALL_CODES
from photo_pipeline.detectors.detector import Detector
from photo_pipeline.detectors.registry import Detections, run_on_view
from photo_pipeline.detectors.text.checks import add_text
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.domain.values.facts.detect import CODES, FLAGS, RULES
from photo_pipeline.domain.values.moderation import Flag
from photo_pipeline.domain.values.pictures.edit import UNEDITED_VIEW
from photo_pipeline.imaging.gain_map.display import MAP_ALONE
from photo_pipeline.imaging.views import LOGO_VIEW, Views


def add_flags(
    views: Views,
    found: Detections,
    parameters: DetectParameters,
    detectors: Sequence[Detector[Any]],
    to_read: Image.Image | None = None,
) -> None:
    """Add the fact ``flags`` to the detection results *found*, if any flag applies.

    *views* are other pictures that the file can show, as on an HDR screen. They are searched too.
    If the preset reads text, *to_read* is the picture for OCR, and *found* also gets its text.
    """
    flags = [Flag(kind="rule", name=name) for name in parameters.stage_flags]
    by_name = {detector.name: detector for detector in detectors}
    if parameters.rules:
        _search_views(views, found, by_name[RULES], key="name")
        if RULES in found.facts:
            flags += [Flag(kind="rule", name=rule["name"]) for rule in found.facts[RULES]]
        else:  # the detector did not run or failed, so any rule may apply
            flags += [Flag(kind="rule", name=name, checked=False) for name in parameters.rules]
    if parameters.review_codes:
        _search_views(views, found, by_name[CODES], key="format")
        if CODES in found.facts:
            formats = dict.fromkeys(code["format"] for code in found.facts[CODES])
            flags += [Flag(kind="code", name=name) for name in formats]
            if parameters.edit and parameters.edit.hides_parts:
                found.facts[CODES] = _without_other_views(found.facts[CODES])
        else:
            flags.append(Flag(kind="code", name="any", checked=False))
        if parameters.renditions_to_blur:  # the text of a code may identify a person or a car
            found.facts.pop(CODES, None)
    if to_read is not None:
        flags += add_text(to_read, _searched(views), found, parameters)
    if flags:
        found.facts[FLAGS] = [flag.model_dump() for flag in flags]


def _without_other_views(codes: Sequence[dict[str, Any]]) -> list[dict[str, Any]]:
    """Return the codes of the picture and the logo. A DNG's previews show what an edit hides."""
    return [code for code in codes if "view" not in code or code["view"].startswith(LOGO_VIEW)]


def add_small_codes(large: Image.Image, found: Detections) -> None:
    """Add the codes that only a *large* version of the photo shows."""
    if CODES not in found.facts:
        return
    if (results := run_on_view(large, SMALL_CODES, found)) is not None:
        known_contents = {(code["format"], code["text"]) for code in found.facts[CODES]}
        new_codes = [
            code for code in results if (code["format"], code["text"]) not in known_contents
        ]
        found.facts[CODES] = [*found.facts[CODES], *new_codes][:MAX_CODES]


def _search_views(views: Views, found: Detections, detector: Detector[Any], key: str) -> None:
    """Add what *detector* finds only in other views, with the name of the view.

    Results are compared by their field *key*. One that several views have gets its best score,
    which decides whether a higher threshold would hold the photo. If the detector fails on a view,
    it has failed for the photo.
    """
    name = detector.name
    for view, picture in _searched(views).items():
        if name not in found.facts:
            continue
        if (results := run_on_view(picture, detector, found)) is None:
            continue
        known = {each[key]: each for each in found.facts[name]}
        for result in results:
            result.pop("point", None)  # it would be taken for a point of the main picture
            if result[key] not in known:
                found.facts[name].append({**result, "view": view})
            elif "score" in result:
                earlier = known[result[key]]
                earlier["score"] = max(earlier["score"], result["score"])


def _searched(views: Views) -> dict[str, Image.Image]:
    """Return the views to search.

    No screen shows the bare gain map, and results from the unedited original would reveal what was
    cropped away or covered.
    """
    skipped = (MAP_ALONE, UNEDITED_VIEW)
    return {name: picture for name, picture in views.pictures.items() if name not in skipped}
