"""Turn the filters for photos into a query.

The field KEYS has a photo's search keys: the words of its texts, and exact values such as its
preset. A search word matches as a prefix. Its *completions* are the stored keys that begin with it.
"""

import asyncio
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from photo_pipeline.domain.rules.index_keys import (
    SOURCES,
    VISITOR_DETAILS,
    detail_key,
    picture_key,
    preset_key,
    text_of,
)
from photo_pipeline.domain.values.search.plurals import other_numbers
from photo_pipeline.domain.values.search.taken_order import AFTER_PERIOD
from photo_pipeline.domain.values.search.words import split_words
from photo_pipeline.domain.values.stage import ALT_TEXT
from photo_pipeline.domain.values.texts.fields import TAKEN_AT
from photo_pipeline.domain.views.visitor import SEARCHED_TEXTS
from photo_pipeline.storage.mongo.client import Collection, Document, one_or_any, starts_with
from photo_pipeline.storage.mongo.queries.distinct_keys import distinct_keys
from photo_pipeline.storage.mongo.queries.photo_indexes import (
    DELETING_JOBS,
    DELETION_JOB,
    HIDING_JOBS,
    KEYS,
    MADE_WITH_AI,
    PUBLISHED,
    TAGS,
    WITHOUT_ALT_TEXT,
)
from photo_pipeline.storage.mongo.queries.public_photos import public_condition
from photo_pipeline.storage.mongo.queries.shared_photos import shared_condition
from photo_pipeline.storage.mongo.queries.visitor_texts import (
    NOT_BLURRED,
    SHOWS_FILENAME,
    readable_condition,
)
from photo_pipeline.storage.photos import Selection

MAX_COMPLETIONS: Final = 20
"""Expand a prefix to at most this many words; the index then returns the newest photos first."""

MAX_LABELS: Final = 150
"""The limit per word. From 200 values on, MongoDB sorts all photos instead of merging ranges."""

KEYS_PER_READ: Final = 50  # index keys per query, when a prefix is expanded to words


async def query_for(selection: Selection, photos: Collection) -> Document:
    """Return the query for the photos of *selection*, without the bounds of a page."""
    matching: Document = {"status": {"$in": list(selection.statuses)}}
    optional = (
        ("position.stage", selection.stage),
        (TAGS, selection.any_tag),
        ("found.faces", selection.faces),
        ("found.colours", selection.any_colour),
        ("sha256", selection.sha256),
        ("owner", selection.owners),
        ("error.code", selection.error),
        ("error.fingerprint", selection.fingerprint),
    )
    matching |= {field: one_or_any(value) for field, value in optional if value is not None}
    matching |= _taken(selection)
    matching |= _published(selection)
    matching |= _deleted(selection)
    if selection.ai:
        matching |= MADE_WITH_AI
    if selection.without_alt_text and not selection.for_visitors:
        matching |= WITHOUT_ALT_TEXT
    conditions: list[Document] = [{KEYS: _any_of(each)} for each in selection.keys]
    conditions += [{TAGS: one_or_any(tag)} for tag in selection.all_tags]
    conditions += [{"found.colours": colour} for colour in selection.all_colours]
    if selection.folders:
        conditions.append(_in_folders(selection.folders))
    for word in selection.words:
        conditions += await _word_conditions(word, selection, photos)
    if selection.outdated is not None:
        conditions.append({KEYS: await _outdated(selection.outdated, photos)})
    if selection.ids is not None:  # in $and, because paging also filters by _id
        conditions.append({"_id": one_or_any(selection.ids)})
    conditions += _visitor_conditions(selection)
    conditions += _claimed(selection)
    conditions += _audience(selection)
    if share := selection.share:
        matching |= {"owner": share.owner, "folder": share.folder}  # for the choice of an index
    if conditions:
        matching["$and"] = conditions
    if selection.excluded:
        matching["$nor"] = [_excluded(words, selection) for words in selection.excluded]
    return matching


def _audience(selection: Selection) -> Iterator[Document]:
    """Yield the conditions on who gets the photos."""
    if selection.public is not None:
        yield public_condition(public=selection.public)
    if selection.share:
        shown = {} if selection.whole_folder else shared_condition(selection.share)
        yield shown | owned_by(selection.owners)


def _taken(selection: Selection) -> Document:
    """Return the condition on the date taken."""
    if selection.taken_from or selection.taken_to:
        end = (selection.taken_to or "") + AFTER_PERIOD
        return {TAKEN_AT: {"$gte": selection.taken_from or "", "$lt": end}}
    if selection.undated:
        return {TAKEN_AT: None}
    return {}


def _published(selection: Selection) -> Document:
    return PUBLISHED if selection.by_published else {}


def _deleted(selection: Selection) -> Document:
    """Return the conditions on the time and the job of the deletion, and on the trash."""
    matching: Document = {}
    bounds = {"$gte": selection.deleted_from, "$lt": selection.deleted_before}
    if period := {condition: at for condition, at in bounds.items() if at is not None}:
        matching["finished_at"] = period
    if selection.restorable_after is not None:
        matching["trash.until"] = {"$gt": selection.restorable_after}
    if selection.deleted_by_job is not None:
        matching |= {DELETION_JOB: selection.deleted_by_job, "deleted_again_at": None}
    if selection.deleted_by_owner:
        matching["trash.by_owner"] = True
    return matching


def _claimed(selection: Selection) -> list[Document]:
    """Return the conditions for the photos that have the claim of a job."""
    conditions: list[Document] = []
    if (job_id := selection.hidden_by_job) is not None:
        # A stored photo may have been published and still have its claims.
        conditions.append({HIDING_JOBS: job_id, "private": True})
    if (job_id := selection.claimed_by_deletion_job) is not None:
        conditions.append({"$or": [{DELETION_JOB: job_id}, {DELETING_JOBS: job_id}]})
    return conditions


def owned_by(owners: tuple[str, ...] | None) -> Document:
    """Return the condition for the photos of *owners*; None means all photos."""
    return {} if owners is None else {"owner": one_or_any(owners)}


def page_bounds(selection: Selection, cursor: str | None = None) -> Document:
    """Return the range of sort keys for the page after *cursor*."""
    bounds = {"$gte": selection.begin, "$lt": selection.end}
    if selection.oldest_first:
        bounds["$gt"] = cursor
    elif cursor is not None:
        bounds["$lt"] = min(cursor, selection.end or cursor)
    return {condition: key for condition, key in bounds.items() if key is not None}


def _in_folders(folders: Sequence[str]) -> Document:
    # "0" is the character after "/", so each range has exactly the paths that begin "<folder>/".
    in_subfolders = [{"folder": {"$gte": f"{each}/", "$lt": f"{each}0"}} for each in folders]
    directly_inside = {"folder": one_or_any(tuple(folders))}
    return {"$or": [directly_inside, *in_subfolders]}


def _any_of(keys: Sequence[object]) -> object:
    """Return the condition for any of *keys*; a single key needs no ``$in``."""
    return one_or_any(keys[0] if len(keys) == 1 else tuple(keys))


async def _word_conditions(word: str, selection: Selection, photos: Collection) -> list[Document]:
    """Return the conditions for photos with a text that has *word*, or a label that it names."""
    labels = selection.labels.get(word, ())
    prefixes = _as_keys([word], picture_text=selection.picture_text)
    completions = await asyncio.gather(*(_completions(prefix, photos) for prefix in prefixes))
    is_expanded = max(map(len, completions)) <= MAX_COMPLETIONS  # otherwise search by prefix
    singular_or_plural = _as_keys(other_numbers(word), picture_text=selection.picture_text)
    exact_keys = [key for keys in completions for key in keys]
    exact_keys += singular_or_plural
    if is_expanded:
        in_text = {KEYS: _any_of(exact_keys)}
    else:
        in_text = {KEYS: _any_of([*map(starts_with, prefixes), *singular_or_plural])}
    if not labels:
        return [in_text]
    has_label = {TAGS: one_or_any(tuple(labels))}
    if not exact_keys:  # no stored text has the word
        return [has_label]
    text_or_label = {"$or": [in_text, has_label]}
    if not is_expanded or len(labels) > MAX_LABELS:
        return [text_or_label]
    # The words of labels are search keys too, so the first condition reads all candidates in order
    # from one index. That also finds photos whose texts merely contain a word of a label, and the
    # second condition drops these.
    return [{KEYS: {"$in": [*exact_keys, *_keys_covering(labels)]}}, text_or_label]


def _as_keys(words: Sequence[str], *, picture_text: bool = True) -> list[str]:
    """Return the search keys of *words*; with *picture_text*, also for text in the picture."""
    return [*words, *map(picture_key, words)] if picture_text else list(words)


async def _completions(prefix: str, photos: Collection) -> list[str]:
    return await distinct_keys(photos, KEYS, prefix, MAX_COMPLETIONS + 1, at_once=KEYS_PER_READ)


def _visitor_conditions(selection: Selection) -> list[Document]:
    """Return a visitor's further conditions. No index serves these, so the usual ones stay."""
    if not selection.for_visitors:
        return []
    conditions = [_visible_word(word, selection) for word in selection.words]
    conditions += [_shows(text) for keys in selection.keys if (text := text_of(keys[0]))]
    if selection.any_colour or selection.all_colours:  # they are measured before the blur
        conditions.append(NOT_BLURRED)
    if selection.without_alt_text:
        is_readable = readable_condition(ALT_TEXT)
        conditions.append({"$or": [WITHOUT_ALT_TEXT, {"$nor": [is_readable]}]})
    return conditions


def _shows(text: str) -> Document:
    return SHOWS_FILENAME if text == "filename" else readable_condition(text)


def _visible_word(word: str, selection: Selection) -> Document:
    """Return the condition for photos that have *word* in a text or tag that visitors see."""
    keys = [starts_with(word), *other_numbers(word)]
    in_texts = [_in_visible_text(name, keys) for name in SEARCHED_TEXTS]
    in_texts += [_in_visible_detail(name, word) for name in VISITOR_DETAILS]
    has_label = {TAGS: {"$in": selection.labels.get(word, ())}}
    return {"$or": [*in_texts, _in_source("found", keys), has_label]}


def _in_visible_text(name: str, keys: Sequence[object]) -> Document:
    return _in_source(name, keys) | readable_condition(name)


def _in_visible_detail(name: str, word: str) -> Document:
    prefix = starts_with(detail_key(name, word))
    singular_or_plural = [detail_key(name, other) for other in other_numbers(word)]
    return _in_source("details", [prefix, *singular_or_plural]) | readable_condition(name)


def _in_source(source: str, keys: Sequence[object]) -> Document:
    return {f"found_by.{SOURCES.index(source)}.keys": {"$in": keys}}


def _excluded(words: Sequence[str], selection: Selection) -> Document:
    """Return the condition for photos with all *words*.

    Each word is matched as a prefix, because its list of completions might miss a key.
    """
    if selection.for_visitors:
        return {"$and": [_visible_word(word, selection) for word in words]}
    conditions = []
    for word in words:
        prefixes = map(starts_with, _as_keys([word]))
        keys = [*prefixes, *_as_keys(other_numbers(word)), None]  # None: the photo has no keys yet
        labels = selection.labels.get(word, ())
        conditions.append({"$or": [{KEYS: {"$in": keys}}, {TAGS: {"$in": labels}}]})
    return {"$and": conditions}


def _keys_covering(labels: Sequence[str]) -> list[str]:
    """Return a few search keys that include at least one word of each of the *labels*."""
    # Start with the labels that have the fewest words. Unless a chosen word already covers a label,
    # choose its longest word.
    chosen: dict[str, None] = {}
    for words in sorted(map(split_words, labels), key=len):
        if chosen.keys().isdisjoint(words):
            chosen[max(words, key=len)] = None
    return list(chosen)


async def _outdated(versions: Mapping[str, str], photos: Collection) -> object:
    """Return the condition for outdated photos; *versions* has each preset's current version."""
    outdated_keys: list[str] = []
    for name, version in versions.items():
        current_key = preset_key(name, version)
        stored_keys = await distinct_keys(
            photos, KEYS, f"{preset_key(name)}:", None, at_once=KEYS_PER_READ
        )
        outdated_keys += [key for key in stored_keys if key != current_key]
    return _any_of(outdated_keys)
