"""Check the views of a photo for unsafe content, and hash them for the blocklist.

A view is another picture that the file can show, such as a later frame of an animation. Each takes
a run of the NSFW model. Tags, labels, faces and objects come only from the main picture.
"""

from typing import Any

from PIL import Image

from photo_pipeline.detectors.registry import Detections, run_on_view
from photo_pipeline.detectors.unsafe import UNSAFE
from photo_pipeline.domain.values.facts.detect import MAIN_VIEW
from photo_pipeline.domain.values.pictures.edit import UNEDITED_VIEW
from photo_pipeline.domain.values.pictures.fingerprint import Fingerprint
from photo_pipeline.imaging.analysis.fingerprint import detail, fingerprint
from photo_pipeline.imaging.analysis.perceptual_hash import phash
from photo_pipeline.imaging.gain_map.display import MAP_ALONE
from photo_pipeline.imaging.views import Views


def judge_views(views: Views, found: Detections) -> None:
    """Add the facts of *views* to *found*, the results for the main picture.

    ``unsafe`` takes the result of the worst view, and names that view as ``view``. If the detector
    fails on any view, it has failed for the photo.
    """
    fact_name = UNSAFE.name
    for view_name, picture in views.pictures.items():
        view_facts: dict[str, Any] = {"name": view_name, "dct_hash": phash(views.luma(view_name))}
        found.facts.setdefault("views", []).append(view_facts)
        # No screen shows a gain map alone, and the model flags a tenth of harmless gain maps.
        if fact_name not in found.facts or view_name == MAP_ALONE:
            continue
        if (result := run_on_view(picture, UNSAFE, found)) is None:
            continue
        view_facts[fact_name] = result["score"]
        if result["score"] > found.facts[fact_name]["score"]:
            found.facts[fact_name] = {**result, "view": view_name}
    if views.missing:
        found.facts["unchecked"] = views.missing


def fingerprint_views(luma: Image.Image, views: Views) -> dict[str, str]:
    """Return the encoded picture fingerprints of the main picture *luma* and its *views*, by name.

    A full fingerprint includes the hashes of crops, which take most of its time and space. So only
    the pictures that can become blocklist entries get one: the main and the unedited picture.
    """
    by_view = {MAIN_VIEW: fingerprint(luma)}
    for name in views.pictures:
        grey = views.luma(name)
        by_view[name] = fingerprint(grey) if name == UNEDITED_VIEW else Fingerprint(detail(grey))
    return {name: each.encode() for name, each in by_view.items()}
