"""The fields that lists do not show, and therefore do not read.

Decoding and validating them would cost more than all the rest of a list.
"""

from typing import Final

from photo_pipeline.domain.pipeline import PIPELINE
from photo_pipeline.storage.mongo.client import Document

_OF_PHOTO: Final = (
    *("timeline", "found", "found_by", "embedded", "text_layers", "texts"),
    *("keywords", "creator", "copyright", "camera", "details"),
)
_OF_STAGES: Final = (
    *("status", "attempts", "unended", "queued_at", "started_at", "finished_at", "worker", "error"),
    *("recipe", "renditions.receipt", "renditions.edits"),
)
_OF_DETECTION: Final = (
    *("groups", "faces", "objects", "tags", "rules", "codes", "unsafe", "colours", "sharpness"),
    *("exposure", "perceptual_hash", "dct_hash", "detectors", "timings_ms"),
)

BRIEF: Final[Document] = dict.fromkeys(
    (
        *_OF_PHOTO,
        *(f"stages.{stage}.{field}" for stage in PIPELINE for field in _OF_STAGES),
        *(f"stages.detect.facts.{fact}" for fact in _OF_DETECTION),
        *("stages.resize.facts.credentials", "stages.watermark.facts.marks"),
    ),
    False,
)
"""A projection by exclusion, so that new fields and the stages of packages are read."""
