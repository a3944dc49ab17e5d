"""Find out from manifests how a picture came about, and whether it may be used for data mining.

Many programs say so there only, not in XMP too. No library is needed: so whatever else is wrong
with a manifest, or not installed, the label of an AI picture and a reservation are not lost.
"""

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final, NamedTuple

from photo_pipeline.content_credentials.jumbf import read_contents
from photo_pipeline.domain.provenance import AI_SOURCE_TYPES, read_source_type, read_uses

ACTIONS: Final = "c2pa.actions"
INGREDIENT: Final = "c2pa.ingredient"
BEGINNINGS: Final = ("c2pa.created", "c2pa.opened")
DATA_MINING: Final = ("cawg.training-mining", "c2pa.training-mining")
"""Training and Data Mining Assertion 1.1 of the CAWG, and the same in C2PA 1."""


class Labels(NamedTuple):
    """The IPTC code of how a picture came about, and a word for data mining, if known.

    They have the forms of ``domain/provenance.py``.
    """

    source_type: str | None = None
    data_mining: str | None = None


def read_labels(store: bytes) -> Labels:
    """Return what the manifests in *store* say, up to the first damage.

    The source type is that of an AI if any step has one, otherwise that of the beginning. About
    data mining the newest manifest decides that says something. Manifests that are not valid count
    too, because hardly anybody forges these labels.
    """
    codes: list[str] = []
    data_mining = None
    with suppress(ValueError, RecursionError):
        for box in read_contents(store):  # the newest manifest is the last
            label = box.labels[-1] if box.labels else ""
            if label.startswith(ACTIONS):
                codes += _source_types(box.value())
            elif label.startswith(INGREDIENT):
                codes += _source_type(box.value())
            elif label.startswith(DATA_MINING):
                data_mining = read_uses(_uses(box.value())) or data_mining
    made_by_ai = (code for code in codes if code in AI_SOURCE_TYPES)
    return Labels(next(made_by_ai, codes[0] if codes else None), data_mining)


def _source_types(assertion: Any) -> Iterator[str]:
    actions = assertion.get("actions") if isinstance(assertion, dict) else None
    for action in actions if isinstance(actions, list) else ():
        for code in _source_type(action):
            # That of a later step, such as a crop, is not that of the picture.
            if code in AI_SOURCE_TYPES or action.get("action") in BEGINNINGS:
                yield code


def _source_type(described: Any) -> Iterator[str]:
    uri = described.get("digitalSourceType") if isinstance(described, dict) else None
    if isinstance(uri, str) and (code := read_source_type(uri)):
        yield code


def _uses(assertion: Any) -> dict[str, str]:
    """Return ``allowed``, ``notAllowed`` or ``constrained`` by use, such as ``ai_training``."""
    entries = assertion.get("entries") if isinstance(assertion, dict) else None
    return {
        str(name).partition(".")[2]: use
        for name, entry in (entries if isinstance(entries, dict) else {}).items()
        if isinstance(entry, dict) and isinstance(use := entry.get("use"), str)
    }
