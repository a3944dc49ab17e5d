"""The upload fields whose values a token or an upload URL sets, so that end users cannot."""

import json
from dataclasses import fields
from typing import Annotated, Any, Final

from pydantic import AfterValidator, Field

from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.access.end_users.permissions import EndUser
from photo_pipeline.api.uploading.fields import FIELD_BYTES, check_metadata
from photo_pipeline.api.uploading.form import PRESET, Form
from photo_pipeline.domain.presets.metadata import MAX_FIELD
from photo_pipeline.domain.values.texts.fields import SENT
from photo_pipeline.domain.values.texts.licence import LICENCE_TEXTS, parse_licence
from photo_pipeline.domain.values.texts.table import Text, Trait, names_with
from photo_pipeline.domain.values.uploads.batch import parse_batch
from photo_pipeline.errors import InvalidRequestError
from photo_pipeline.imaging.metadata.items import one_line
from photo_pipeline.runtime.http.validation import BODY_BYTES
from photo_pipeline.runtime.text.user_input import find_word

FIXED_TEXTS: Final = names_with(Trait.FIXABLE)
MAX_METADATA_BYTES: Final = FIELD_BYTES + BODY_BYTES

_INTERNAL: Final = (
    *("texts", "folder_of_file", "private_is_fixed"),
    *("received", "used", "ignored", "unset", "ignored_presets", "hiding_fields"),
)
"""These attributes of a ``Form`` are not fields that a client sends."""
_FORM_FIELDS: Final = sorted(each.name for each in fields(Form) if each.name not in _INTERNAL)


def _checked_metadata(metadata: dict[str, Any]) -> dict[str, Any]:
    try:
        check_metadata(metadata)
    except InvalidRequestError as error:
        raise ValueError(error.message) from None
    text = json.dumps(metadata, ensure_ascii=False, separators=(",", ":"))
    if len(text.encode()) > MAX_METADATA_BYTES:
        raise ValueError(f"must have at most {MAX_METADATA_BYTES} bytes")
    return metadata


FixedMetadata = Annotated[dict[str, Any], AfterValidator(_checked_metadata)]
FixedBatch = Annotated[str, AfterValidator(lambda text: parse_batch(text) or "")]
FixedPrivate = Annotated[
    bool | None,
    Field(description="As in `/upload/`. If it is set, even to false, the user cannot change it."),
]


def fixed_text(text: Text) -> Any:
    """Return the type of the field that fixes *text*."""
    parse = parse_licence if Trait.URL in text.traits else one_line
    description = 'As in `/upload/`. If it is set, even to `""`, the user cannot change it.'
    if text.name in LICENCE_TEXTS:
        description += " Either of `licence` and `usage_terms` fixes both."
    value = Annotated[str, Field(max_length=MAX_FIELD), AfterValidator(parse)]
    return Annotated[value | None, Field(description=description)]


def apply_fixed_fields(form: Form) -> None:
    """Reset each field that the end user may not write to its fixed value, or else to its default.

    The back end may write everything. A second call changes nothing.
    """
    user = current_end_user()
    if user is None:
        return
    named_preset = form.preset
    _reset_fields(form, user)
    _apply_fixed_texts(form, user)
    if named_preset and named_preset != form.preset:
        form.note_ignored_preset(PRESET, named_preset)


def _reset_fields(form: Form, user: EndUser) -> None:
    empty_form = Form()
    if form.preset:
        # Another spelling of the fixed preset's name must not count as a different value below.
        form.preset = find_word(form.preset, [user.fixed["preset"]]) or form.preset
    for name in _FORM_FIELDS:
        if user.may_write(name):
            continue
        default_value = getattr(empty_form, name)
        fixed_value = user.fixed.get(name) or default_value
        value = getattr(form, name)
        was_sent = value != default_value or name in form.used
        if was_sent and value != fixed_value:
            form.ignore(name, user.why_ignored(name))
        setattr(form, name, fixed_value)
    if user.fixed.get("private"):
        form.private_is_fixed = True


def _apply_fixed_texts(form: Form, user: EndUser) -> None:
    for name in SENT:  # title, caption and so on
        if user.may_write(name):
            continue
        fixed_value = user.fixed.get(name)
        sent_text = form.texts.pop(name, fixed_value)
        if sent_text != fixed_value:
            form.ignore(name, user.why_ignored(name))
        # Even an empty value overrides the metadata in the file or sidecar.
        if fixed_value is not None:
            form.texts[name] = fixed_value
