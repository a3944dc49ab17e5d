"""Check which photos a selection finds only through their detail tags.

The indexed tags and search keys do not say which tag is a detail, so a query finds these photos
too. The facts of the ``detect`` stage do say it, whichever release has stored them.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import chain
from typing import Any, Final

from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.values.search.terms import detail_tags
from photo_pipeline.domain.values.search.words import has_word, index_words
from photo_pipeline.storage.mongo.client import Document
from photo_pipeline.storage.mongo.search_keys import TAG_FACTS
from photo_pipeline.storage.photos import Selection

DETECTED_TAGS: Final = f"stages.{DETECT}.facts.tags"
"""``has_wanted_detail`` needs only this field."""
TAG_FIELDS: Final = ("found", *TAG_FACTS)
"""``without_details`` needs these fields."""


def must_check_details(selection: Selection) -> bool:
    """Return whether *selection* ignores detail tags, and has a term that could match one."""
    return not selection.detail_tags and bool(selection.words or _tag_terms(selection))


def has_wanted_detail(document: Document, selection: Selection) -> bool:
    """Return whether a word or a tag of *selection* matches a detail tag of the photo."""
    details = detail_tags(_facts(document))
    if not details:
        return False
    wanted_tags = chain(*_tag_terms(selection), *selection.labels.values())
    if not details.isdisjoint(wanted_tags):
        return True
    keys = index_words(" ".join(details), None)
    return any(has_word(word, keys) for word in selection.words)


def without_details(document: Document) -> Document:
    """Return a copy of *document* whose search terms lack its detail tags."""
    details = detail_tags(_facts(document))
    found = document.get("found") or {}
    tags = [tag for tag in found.get("tags", ()) if tag not in details]
    return {**document, "found": {**found, "tags": tags}}


def has_wanted_tags(document: Document, selection: Selection) -> bool:
    """Return whether the result of ``without_details`` has the tags that *selection* asks for."""
    tags = set(document["found"]["tags"])
    return all(not tags.isdisjoint(alternatives) for alternatives in _tag_terms(selection))


def only_words(selection: Selection) -> Selection:
    """Return *selection* without the other terms that depend on search keys."""
    return replace(selection, excluded=(), keys=(), outdated=None)


def _tag_terms(selection: Selection) -> list[Iterable[str]]:
    """Return the alternative tags of each term. A photo needs one tag of every term."""
    terms = (
        selection.all_tags
        if selection.any_tag is None
        else (selection.any_tag, *selection.all_tags)
    )
    return [(term,) if isinstance(term, str) else term for term in terms]


def _facts(document: Document) -> Mapping[str, Any]:
    return document.get("stages", {}).get(DETECT, {}).get("facts") or {}
