"""Cache the locales of the web UI, and the names of labels in them."""

from collections.abc import Mapping
from functools import cache
from typing import Any

from photo_pipeline.domain.values.search.label_names import LabelNames
from photo_pipeline.runtime.text.locales import LABELS, read_locales


@cache
def languages() -> Mapping[str, Mapping[str, Any]]:
    return read_locales()


@cache
def label_names() -> LabelNames:
    """Return the translated names of labels, from every locale that has any."""
    return LabelNames({code: each[LABELS] for code, each in languages().items() if LABELS in each})
