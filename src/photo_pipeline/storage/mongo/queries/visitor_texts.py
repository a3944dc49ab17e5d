"""The condition for photos of which visitors may read a text.

This is ``visitor_texts`` as a query; ``tests/integration/stores/test_visitor_texts.py`` tests both
with the same photos.
"""

from typing import Final

from photo_pipeline.domain.presets.metadata import MetadataParameters
from photo_pipeline.domain.presets.plate_guard import GUARDED_PLATES
from photo_pipeline.domain.rules.published_texts import PUBLISHED_DETAILS
from photo_pipeline.domain.values.stage import ALT_TEXT
from photo_pipeline.domain.values.texts.fields import DESCRIPTIONS, FIELDS
from photo_pipeline.domain.values.texts.groups import Group
from photo_pipeline.storage.mongo.client import Document

_EXISTS: Final[Document] = {"$exists": True}
_KEPT_GROUPS: Final = "preset.stages.resize.metadata.keep"
_DEFAULT_GROUPS: Final = MetadataParameters().keep
NOT_BLURRED: Final[Document] = {
    "preset.stages.detect.blur_faces.0": {"$exists": False},
    f"preset.{GUARDED_PLATES}": {"$exists": False},
}

SHOWS_FILENAME: Final[Document] = {**NOT_BLURRED, "edit.cover.0": {"$exists": False}}
"""This is ``shows_filename`` as a query."""

_ALT_TEXTS_OF_FILE: Final = ["$embedded.alt_text", "$stages.resize.facts.alt_text"]
_HAS_LEGACY_ALT_TEXT: Final[Document] = {
    "text_layers": None,
    "$expr": {"$not": {"$in": ["$alt_text", _ALT_TEXTS_OF_FILE]}},
}


def readable_condition(name: str) -> Document:
    """Return the condition for photos whose text *name* visitors may read, if it has a value."""
    shows_text_of_file: Document = {}
    if name in DESCRIPTIONS:
        shows_text_of_file |= NOT_BLURRED
    if group := FIELDS.get(name):
        shows_text_of_file |= _keeps(group)
    if name in PUBLISHED_DETAILS:
        return shows_text_of_file | {"unchecked_texts": {"$nin": [None, name]}}
    return {"$or": [shows_text_of_file, *_given_by_client(name)]}


def _keeps(group: Group) -> Document:
    if group in _DEFAULT_GROUPS:  # a stored preset may have no list
        return {_KEPT_GROUPS: {"$in": [group, None]}}
    return {_KEPT_GROUPS: group}


def _given_by_client(name: str) -> list[Document]:
    """Return alternative conditions for a text from a form field or an edit."""
    conditions: list[Document] = [
        {f"text_layers.upload.{name}": _EXISTS},
        {f"text_layers.edits.{name}": _EXISTS},
        # Stored photos may have no layers; see ``TextLayers.unexplained``.
        {f"texts.{name}": _EXISTS, f"text_layers.sidecar.{name}": None},
    ]
    if name == ALT_TEXT:
        conditions.append(_HAS_LEGACY_ALT_TEXT)
    return conditions
