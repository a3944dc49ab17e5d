"""Parse the field ``sidecar``: the metadata that a client has found in files beside a photo.

The client sends JSON, not the files, so that the API need not parse untrusted file formats.
"""

import json
from collections.abc import Mapping
from itertools import islice
from typing import Any, Final

from photo_pipeline.domain.values.texts.capture_time import parse_capture_time
from photo_pipeline.domain.values.texts.fields import DIGITIZED_AT, SEPARATOR, TAKEN_AT
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.imaging.metadata import xmp
from photo_pipeline.imaging.metadata.camera_defaults import has_grok_signature, is_camera_default
from photo_pipeline.imaging.metadata.items import as_field
from photo_pipeline.imaging.metadata.sidecar import FIELDS

SIDECAR: Final = "sidecar"
SIDECAR_BYTES: Final = 256 * 1024  # all fields at their limits, as escaped JSON
MAX_IGNORED: Final = 100  # the response lists at most this many ignored fields

_READERS: Final = {**xmp.READERS, **dict.fromkeys((TAKEN_AT, DIGITIZED_AT), parse_capture_time)}


def load_sidecar(text: str) -> Mapping[str, Any]:
    try:
        fields = json.loads(text)
    except ValueError, RecursionError:
        fields = None
    if not isinstance(fields, dict):
        raise InvalidRequestError('sidecar must be a JSON object, such as {"title": "Harbour"}')
    return fields


def parse_sidecar(fields: Mapping[str, Any]) -> tuple[dict[str, str], dict[str, str]]:
    """Return the usable *fields* as texts, and the reason why each other field is ignored."""
    texts = {}
    reasons_by_field = {}
    for name, value in fields.items():
        items = value if isinstance(value, list) else [value or ""]
        full_name = f"{SIDECAR}.{name}"
        if name not in FIELDS:
            reasons_by_field[full_name] = "unknown field"
            continue
        if not all(isinstance(each, str) for each in items):
            reasons_by_field[full_name] = "must be text or a list of texts"
            continue
        texts[name] = as_field(name, SEPARATOR.join(items))

    from_grok = has_grok_signature(texts.values())
    usable_fields = {}
    for name, text in texts.items():
        if not text or is_camera_default(name, text, from_grok=from_grok):
            continue
        parse = _READERS.get(name, str)  # most fields take any text
        if parsed := parse(text):
            usable_fields[name] = parsed
        else:
            reasons_by_field[f"{SIDECAR}.{name}"] = "not a valid value for this field"
    return usable_fields, dict(islice(reasons_by_field.items(), MAX_IGNORED))
