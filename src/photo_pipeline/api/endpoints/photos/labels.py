"""List the labels that photos have, for autocompletion and for a page of topics."""

import asyncio
from collections.abc import Mapping, Sequence
from dataclasses import replace
from itertools import batched
from typing import Annotated, Final

from aiohttp import hdrs, web
from pydantic import BaseModel, Field

from photo_pipeline.api.access.rules import READ, for_owners, for_visitors
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_CACHE, PHOTOS, optional_flag
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import PageQuery
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.languages import label_names
from photo_pipeline.api.services.search.photo_query import (
    ambiguous_words_field,
    selection_of,
)
from photo_pipeline.api.services.search.visitor_search import ViewedTerms, read_search
from photo_pipeline.domain.values.search.terms import Tag
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import matching
from photo_pipeline.runtime.omitted_fields import is_none
from photo_pipeline.storage.estimates import any_estimated
from photo_pipeline.storage.photos import MAX_TAGGED, Selection

MAX_TRANSLATED: Final = 400
"""At most this many labels are looked up because their translation starts with the prefix."""

RECOUNTED_AT_ONCE: Final = 12
"""The most frequent labels are counted again with the search terms, in rounds of this size."""

_LANGUAGE: Final = "[A-Za-z]{2,3}([-_][A-Za-z0-9]+)*"


class LabelQuery(ViewedTerms, PageQuery):
    """The query parameters of the labels."""

    prefix: Tag | None = Field(
        default=None,
        description="Only the labels with this prefix. Case does not matter.",
        examples=["ca"],
    )
    language: Annotated[str, matching(_LANGUAGE, "the code of a language, such as es")] = Field(
        default="en",
        description="Also match the translations of labels into this language, and return them as "
        "`text`. The web UI has names in `es`.",
        examples=["es"],
    )


class Label(BaseModel):
    """A label, synonym, group or object, and the number of photos in which detection found it."""

    name: str = Field(description="The value for the search parameter `label`.")
    text: str | None = Field(
        default=None,
        description="Its name in the requested `language`, if there is one.",
        exclude_if=is_none,
    )
    photos: int = Field(description="The number of photos with this label.")
    estimated: bool = optional_flag(
        "The library is then so large that `photos` is estimated from a sample. Without `prefix`, "
        f"it is the number among {MAX_TAGGED:,} of the matching photos."
    )


class Labels(BaseModel):
    """Labels, the most frequent first."""

    labels: list[Label] = Field(description="The labels in use.")
    incomplete: bool = optional_flag(
        "Some labels are then missing, because counting their photos took too long. Send a longer "
        "`prefix`, or a term such as `owner`."
    )
    ambiguous_words: list[str] = ambiguous_words_field()


@Endpoint("GET /labels", for_visitors(for_owners(READ)), PHOTOS)
async def list_labels(request: web.Request) -> web.Response:
    """List labels in use."""
    query = read_search(request, LabelQuery)
    services = request.app[SERVICES]
    selection = selection_of(query, services)
    language_tag = query.language.lower().replace("_", "-")
    language, _, _ = language_tag.partition("-")  # es_MX becomes es
    read = services.recent.get if query.may_use_recent_counts else services.recent.share
    counts = await read(
        ("labels", request.query_string, query.view),
        lambda: _count(services, query, language, selection),
    )
    photo_counts = {name: count for name, count in (counts or {}).items() if count}
    most_frequent_first = sorted(photo_counts, key=lambda name: (-photo_counts[name], name))
    labels = [
        Label(
            name=name,
            text=label_names().name(language, name),
            photos=photo_counts[name],
            estimated=any_estimated([photo_counts[name]]),
        )
        for name in most_frequent_first
    ]
    result = Labels(
        labels=labels[: query.limit],
        incomplete=counts is None or None in counts.values(),
        ambiguous_words=query.ambiguous_words(),
    )
    return json_response(result, headers={hdrs.CACHE_CONTROL: "no-cache"})


async def _count(
    services: Services, query: LabelQuery, language: str, selection: Selection
) -> Mapping[str, int | None] | None:
    if query.prefix is None:
        return await services.stores.photos.counts.frequent_tags(selection, query.limit)
    return await _count_by_prefix(services, query.prefix, language, selection, query.limit)


async def _count_by_prefix(
    services: Services, prefix: str, language: str, selection: Selection, limit: int
) -> Mapping[str, int | None]:
    """Count the photos of each label that starts with *prefix* in *language*; None if too slow."""
    translations = label_names()
    matched_by_translation = translations.labels_like(language, prefix)[:MAX_TRANSLATED]
    owners = selection.owners
    unfiltered_counts = await services.stores.photos.counts.by_tag(
        prefix, matched_by_translation, owners=owners
    )
    # If a label has a translation, its English name matches only in full: a Spanish user who types
    # "ca" means "caballo", not "cat".
    photo_counts = {
        name: count
        for name, count in unfiltered_counts.items()
        if name in matched_by_translation
        or name == prefix
        or translations.name(language, name) is None
    }
    if selection == Selection(statuses=NOT_DELETED, owners=owners):
        return photo_counts  # the search has no terms except owners, which by_tag has applied
    # The counts so far ignore the other search terms. Count the most frequent labels again.
    most_frequent_first = sorted(photo_counts, key=lambda name: -photo_counts[name])
    top_labels = most_frequent_first[: max(limit, RECOUNTED_AT_ONCE)]
    return await _recount(services, top_labels, selection)


async def _recount(
    services: Services, labels: Sequence[str], selection: Selection
) -> Mapping[str, int | None]:
    """Count the photos of *selection* with each label, until a count takes too long."""
    counts: dict[str, int | None] = {}
    for names in batched(labels, RECOUNTED_AT_ONCE):
        selections = (replace(selection, all_tags=(*selection.all_tags, name)) for name in names)
        recounted = await asyncio.gather(*map(services.stores.photos.counts.selected, selections))
        counts.update(zip(names, recounted, strict=True))
        if None in recounted:
            break
    return counts


API_DOCS[list_labels] = EndpointDoc(
    "Return the labels, synonyms, groups and objects that were detected, the most frequent first. "
    "Pass one as `label` to `GET /photos`. With search terms, only matching photos count. Use "
    "`prefix` for autocompletion, and leave it out for a page of topics.",
    query=LabelQuery,
    responses={200: Response("The labels.", Labels, NO_CACHE)},
)
