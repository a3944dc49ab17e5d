"""Describe how the installed package shows unusual stored photos, one promise per line."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any
from unittest.mock import patch

from bson import json_util

from photo_pipeline.domain import pipeline
from photo_pipeline.domain.document import status_document
from photo_pipeline.domain.photo import Photo
from released.archives import stored_by

OLDEST = Path(__file__).parent / "68c151b"
"""Every release can read the data of this one."""
MANY_CHANGES = 200


def document_lines() -> Iterator[str]:
    """Yield the promises that the status document keeps."""
    stored = _finished_photo()
    timeline = (stored["timeline"] * MANY_CHANGES)[:MANY_CHANGES]
    photo = Photo.model_validate(stored | {"timeline": timeline, "revision": MANY_CHANGES})
    if len(status_document(photo).timeline) == MANY_CHANGES:
        yield f"timeline has all of {MANY_CHANGES} changes"

    resize = stored["stages"]["resize"]
    added = resize["renditions"][0] | {"name": "monochrome", "stage": "monochrome"}
    stored["stages"]["monochrome"] = resize | {"renditions": [added]}
    stored["pipeline"].append("monochrome")
    with patch.object(pipeline, "PIPELINE", tuple(stored["pipeline"])):
        if "/monochrome?" in str(status_document(Photo.model_validate(stored)).srcset):
            yield "srcset has the pictures of a stage that was added to the source"


def _finished_photo() -> dict[str, Any]:
    text = (stored_by(OLDEST) / "documents.json").read_text()
    photos = json_util.loads(text, json_options=json_util.JSONOptions(tz_aware=True))
    return next(p for p in photos["photos"] if p["status"] == "done" and not p.get("moderation"))
