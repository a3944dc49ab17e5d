"""Read the ``Idempotency-Key`` of an upload, and recognize the same upload.

See draft-ietf-httpapi-idempotency-key-header.
"""

import json
import re
from hashlib import sha256
from typing import Final

from multidict import CIMultiDictProxy

from photo_pipeline.api.uploading.form import Form
from photo_pipeline.domain.values.names import DEFAULT_PRESET
from photo_pipeline.errors import InvalidRequestError

KEY: Final = "Idempotency-Key"
REPLAYED: Final = "Idempotency-Replayed"

MAX_KEY_LENGTH: Final = 255  # characters: enough for any identifier, too few to store data in

_ADDED_LATER: Final = ("title", "taken_at")
"""Stored hashes do not cover these fields. Leaving them out keeps those hashes valid."""
_QUOTED: Final = re.compile(r'"(?P<text>(?:[ !#-\[\]-~]|\\["\\])*)"')  # RFC 8941, 3.3.3
_BARE: Final = re.compile(r"[!#-~][ -~]*")  # printable ASCII, not starting with space or quote


def idempotency_key(headers: CIMultiDictProxy[str]) -> str | None:
    """Return the idempotency key of a request, or None without the header.

    The draft requires a quoted string (RFC 8941), but most clients omit the quotes. Both forms mean
    the same key. Raises InvalidRequestError for an invalid key.
    """
    values = headers.getall(KEY, [])
    if not values:
        return None
    if len(values) > 1:
        raise InvalidRequestError(f"send one {KEY}")
    value = values[0].strip(" \t")
    if quoted := _QUOTED.fullmatch(value):
        key = re.sub(r"\\(.)", r"\1", quoted["text"])  # remove the escapes
    else:
        key = value if _BARE.fullmatch(value) else ""
    if not 1 <= len(key) <= MAX_KEY_LENGTH:
        raise InvalidRequestError(f"{KEY} must be 1 to {MAX_KEY_LENGTH} printable ASCII characters")
    return key


def fingerprint_of(form: Form, checksum: str) -> str:
    """Return the request hash of the file and its fields: equal for two attempts of one upload."""
    preset = form.preset or DEFAULT_PRESET
    parts = [checksum, form.filename, preset, form.focal_point, form.metadata]
    if form.alt_text:  # omit empty fields, so that stored hashes without them match
        parts.append(form.alt_text)
    if form.owner:
        parts.append({"owner": form.owner})
    if form.folder:
        parts.append({"folder": form.folder})
    if form.private:
        parts.append({"private": True})
    if texts := {name: text for name, text in form.texts.items() if name not in _ADDED_LATER}:
        parts.append({"texts": texts})
    return sha256(json.dumps(parts, sort_keys=True).encode()).hexdigest()
