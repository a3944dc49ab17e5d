"""Judge the other views of a photo (``imaging/views.py``), for the gate and the blocklist."""

from typing import Any

from photo_pipeline.detectors.registry import Detections, run_detectors
from photo_pipeline.detectors.unsafe import UNSAFE
from photo_pipeline.imaging.analysis.perceptual_hash import phash
from photo_pipeline.imaging.gain_map.display import MAP_ALONE
from photo_pipeline.imaging.views import Views


def judge_views(views: Views, found: Detections) -> None:
    """Add the facts of *views* to those *found* in the ordinary picture.

    ``unsafe`` becomes that of the worst view, with its name as ``view``. If the detector fails on
    one of them, it has failed for the photo.
    """
    name = UNSAFE.name
    for view, picture in views.pictures.items():
        facts: dict[str, Any] = {"name": view, "dct_hash": phash(picture.convert("L"))}
        found.facts.setdefault("views", []).append(facts)
        # No screen shows a map alone, and the model flags a tenth of the harmless ones.
        if name not in found.facts or view == MAP_ALONE:
            continue
        own = run_detectors(picture, {name: found.reports[name]["thresholds"]}, (UNSAFE,))
        if name not in own.facts:
            found.reports |= own.reports
            del found.facts[name]
            continue
        found.timings_ms[name] = round(found.timings_ms[name] + own.timings_ms[name], 1)
        facts[name] = own.facts[name]["score"]
        if facts[name] > found.facts[name]["score"]:
            found.facts[name] = {**own.facts[name], "view": view}
    if views.missing:
        found.facts["unchecked"] = views.missing
