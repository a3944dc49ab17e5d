"""Read a picture's digital source type and data mining policy from its C2PA manifests.

Many programs record these labels only in the manifests, not in XMP. This module does not use
c2pa-python, so it also finds them in an invalid manifest, or if that library is not installed.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final, NamedTuple

from photo_pipeline.domain.values.provenance import AI_SOURCE_TYPES, read_source_type, read_uses
from photo_pipeline.imaging.content_credentials.jumbf import Content, read_contents

ACTIONS: Final = "c2pa.actions"
INGREDIENT: Final = "c2pa.ingredient"
FIRST_ACTIONS: Final = ("c2pa.created", "c2pa.opened")
DATA_MINING: Final = ("cawg.training-mining", "c2pa.training-mining")
"""The label of the data mining assertion in CAWG 1.1, and its earlier label in C2PA 1."""


class SourceLabels(NamedTuple):
    """The IPTC digital source type and data mining policy (see ``domain/values/provenance.py``)."""

    source_type: str | None = None
    data_mining: str | None = None


def read_labels(store: bytes) -> SourceLabels:
    """Return the labels of the manifests in *store*, up to the first corrupt box header.

    An AI source type in any action takes precedence. Otherwise the first action's source type
    counts. The newest manifest with a data mining assertion decides the policy. Invalid manifests
    count too, because these labels are rarely forged.
    """
    codes: list[str] = []
    data_mining = None
    with suppress(ValueError):
        for box in read_contents(store):  # the newest manifest is the last
            label = box.labels[-1] if box.labels else ""
            if label.startswith(ACTIONS):
                codes += _action_source_types(_assertion(box))
            elif label.startswith(INGREDIENT):
                if code := _source_type(_assertion(box)):
                    codes.append(code)
            elif label.startswith(DATA_MINING):
                data_mining = read_uses(_uses(_assertion(box))) or data_mining
    ai_codes = (code for code in codes if code in AI_SOURCE_TYPES)
    first_code = codes[0] if codes else None
    return SourceLabels(next(ai_codes, first_code), data_mining)


def _assertion(box: Content) -> Any:
    """Return the value in *box*, or None if it is unreadable: a later box may have the AI label."""
    try:
        return box.value()
    except ValueError, RecursionError:
        return None


def _action_source_types(assertion: Any) -> Iterator[str]:
    actions = assertion.get("actions") if isinstance(assertion, dict) else None
    if not isinstance(actions, list):
        return
    for action in actions:
        code = _source_type(action)
        if not code:
            continue
        # The source type of a later action, such as a crop, does not describe the picture.
        if code in AI_SOURCE_TYPES or action.get("action") in FIRST_ACTIONS:
            yield code


def _source_type(entry: Any) -> str | None:
    """Return the code of the source type in *entry*, which is an action or an ingredient."""
    uri = entry.get("digitalSourceType") if isinstance(entry, dict) else None
    return read_source_type(uri) if isinstance(uri, str) else None


def _uses(assertion: Any) -> dict[str, str]:
    """Map each use, such as ``ai_training``, to ``allowed``, ``notAllowed`` or ``constrained``."""
    entries = assertion.get("entries") if isinstance(assertion, dict) else None
    if not isinstance(entries, dict):
        return {}
    uses = {}
    for name, entry in entries.items():
        permission = entry.get("use") if isinstance(entry, dict) else None
        if isinstance(permission, str):
            _prefix, _, use = str(name).partition(".")  # such as "cawg.ai_training"
            uses[use] = permission
    return uses
