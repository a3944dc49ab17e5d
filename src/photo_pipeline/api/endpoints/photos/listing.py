"""List photos, and search them."""

import time
from dataclasses import replace
from enum import Enum, auto
from functools import partial
from typing import Annotated, Final, Literal

from aiohttp import web
from pydantic import BaseModel, Field
from pydantic.json_schema import SkipJsonSchema

from photo_pipeline.api.access.control import caller_of, public_url_for
from photo_pipeline.api.access.rules import READ, for_owners, for_shares, for_visitors
from photo_pipeline.api.contract.endpoint import Endpoint
from photo_pipeline.api.contract.parts import ITEMS_MEAN, PHOTOS, documented_page, optional_flag
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.http.paging import page_response
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.api.services.search.best_matches import BestMatches, Description
from photo_pipeline.api.services.search.ordered_pages import INCOMPLETE, TAKEN, OrderedPageQuery
from photo_pipeline.api.services.search.photo_query import (
    PhotoTerms,
    ambiguous_words_field,
    selection_of,
)
from photo_pipeline.api.services.search.visitor_search import ViewedTerms, read_search
from photo_pipeline.domain.messages.search import SearchRequest
from photo_pipeline.domain.values.search.name_order import NamePosition
from photo_pipeline.domain.values.search.published_order import PublishedKey
from photo_pipeline.domain.values.search.taken_order import TakenKey
from photo_pipeline.domain.views.summary import Listed, PhotoSummary, without_reserved
from photo_pipeline.domain.views.visitor import VisitorPhoto
from photo_pipeline.errors import InvalidQueryError, SearchUnavailableError
from photo_pipeline.runtime.http.validation import OneOf
from photo_pipeline.runtime.omitted_fields import is_empty
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.photos import ScopedPhotos, Selection

NEWEST: Final = "newest"
OLDEST: Final = "oldest"
PUBLISHED: Final = "published"
TAKEN_ASC: Final = "taken_asc"
FILENAME: Final = "filename"

MAX_HORIZONS: Final = 5
"""A search that has found nothing yet continues past its deadline, up to this many steps in all."""


class ListQuery(ViewedTerms, OrderedPageQuery):
    """The query parameters of the list of photos."""

    about: Description = Field(
        default=None,
        description="What the photos show, in your own words and in any common language. The best "
        "matches come first, each with a `score`. The name of a tag, such as `people`, also finds "
        "the photos with that tag. Photos that are held, rejected, deleted or have "
        "blurred copies are never listed. A demeaning text, such as an insult, finds no photos of "
        "people. Negation is not understood: use `q=-dog`. It cannot be combined with `order`, and "
        "needs the `search` role.",
        examples=["a dog on a beach"],
    )
    order: Annotated[str, OneOf((NEWEST, OLDEST, PUBLISHED, TAKEN, TAKEN_ASC, FILENAME))] = Field(
        default=NEWEST,
        description="The sort order: `newest` and `oldest` use the upload time. `published` is "
        "for a feed: it has only the photos with `published_at`, latest first. `taken` sorts by "
        "the local time taken, latest first, and `taken_asc` earliest first; both put photos "
        "without a date last. A share's default is `taken_asc`. "
        "`filename` is only for the guests of a share: it ignores case, puts "
        "`Smith-2` before `Smith-10`, and puts photos without a `filename` last.",
    )
    count: bool = Field(default=False, description="`true`: add the `total` of all pages.")


class _Total(Enum):
    NOT_REQUESTED = auto()  # unlike None, which says that there are too many photos to count


class PhotoPage(BaseModel):
    """A page of photos."""

    items: list[PhotoSummary | SkipJsonSchema[VisitorPhoto]] = Field(description=ITEMS_MEAN)
    next_cursor: str | None = Field(
        description="Pass it as `cursor` to get the next page. Null on the last page."
    )
    incomplete: bool = optional_flag(
        f"{INCOMPLETE} With `about`, it can also mean that the search index lacks photos, or has "
        "no further hits to give: then other photos may match too."
    )
    withheld_labels: list[str] = Field(
        default_factory=list,
        exclude_if=is_empty,
        description="The labels in `label` or `q` that match no photo because they are withheld; "
        "see `PHOTO_ALLOWED_LABELS`. Missing if there are none.",
    )
    ambiguous_words: list[str] = ambiguous_words_field()
    total: int | SkipJsonSchema[Literal[_Total.NOT_REQUESTED]] | None = Field(
        default_factory=lambda: _Total.NOT_REQUESTED,
        exclude_if=lambda total: total is _Total.NOT_REQUESTED,
        description="How many photos all pages have together. Only with `count=true`; null if "
        "there are too many to count quickly. With `view=visitor`, it may be some seconds old.",
    )


@Endpoint("GET /photos", for_shares(for_visitors(for_owners(READ))), PHOTOS)
async def list_photos(request: web.Request) -> web.Response:
    """List photos."""
    query = read_search(request, ListQuery)
    services = request.app[SERVICES]
    selection = replace(selection_of(query, services), share=caller_of(request).share)
    if query.about is not None:
        return await _list_best_matches(request, query, selection)
    url = public_url_for(request)
    read = partial(_read_page, services, query, _ordered(selection, query), url)
    if query.for_visitors:  # many of them ask for the same page at once
        caller = caller_of(request)
        reader = caller.name, caller.key_id, caller.share, query.view, url
        page = await services.recent.share(("visitors' page", reader, request.query_string), read)
    else:
        page = await read()
    return page_response(request, "/photos", page, page.next_cursor)


async def _read_page(
    services: Services, query: ListQuery, selection: Selection, url: PublicUrl
) -> PhotoPage:
    page = await _search(services.stores.photos, selection, query, url)
    if query.public:
        page.items = [without_reserved(item) for item in page.items]
    page.withheld_labels = query.withheld()
    page.ambiguous_words = query.ambiguous_words()
    if query.count:
        page.total = await _total(services, query, selection, page)
    return page


def _ordered(selection: Selection, query: ListQuery) -> Selection:
    """Return *selection* with the order and the cursor of *query*."""
    order = query.order
    if selection.share and "order" not in query.model_fields_set:
        order = TAKEN_ASC
    if order == FILENAME:
        if not query.for_guests:  # only the index of a folder has this order
            raise InvalidQueryError(f"order: {FILENAME} is only for the guests of a share")
        return replace(selection, by_name=True, after_name=query.name_position())
    if order == PUBLISHED:
        return replace(selection, by_published=True, after_published=query.published_position())
    by_taken = order in (TAKEN, TAKEN_ASC)
    before, after_taken = query.position(by_taken=by_taken)
    return replace(
        selection,
        before=before,
        oldest_first=order in (OLDEST, TAKEN_ASC),
        by_taken=by_taken,
        after_taken=after_taken,
    )


async def _total(
    services: Services, query: ListQuery, selection: Selection, page: PhotoPage
) -> int | None:
    """Count the photos of all pages. Visitors share a recent count, which has read each photo."""
    count = partial(services.stores.photos.counts.selected, selection)
    if not query.for_visitors:
        return await count()
    if query.cursor is None and page.next_cursor is None:
        return len(page.items)
    terms = query.model_dump_json(include=set(PhotoTerms.model_fields))
    key = "visitors' total", selection.share, query.view, selection.by_published, terms
    return await services.recent.get(key, count)


async def _search(
    photos: ScopedPhotos, selection: Selection, query: ListQuery, url: PublicUrl
) -> PhotoPage:
    """Search in steps, until the page is full or the time is up.

    Each step ends at a horizon: the position up to which MongoDB can search quickly.
    """
    deadline = query.deadline()
    limit = query.limit
    steps = 0
    rows: list[Listed] = []
    while True:
        horizon = await photos.horizon(selection)
        rows_needed = limit + 1 - len(rows)  # the extra photo shows whether there is a next page
        rows += await photos.summaries(replace(selection, until=horizon), rows_needed, url)
        items = [row.item for row in rows[:limit]]
        if len(rows) > limit:
            return PhotoPage(items=items, next_cursor=_cursor_after(rows[limit - 1], selection))
        if horizon is None:  # there is no horizon, so this step has searched all remaining photos
            return PhotoPage(items=items, next_cursor=None)
        # The next step, or the next page, begins at the horizon.
        if isinstance(horizon, TakenKey):
            cursor = horizon.cursor
            selection = replace(selection, after_taken=horizon)
        elif isinstance(horizon, PublishedKey):
            cursor = horizon.cursor
            selection = replace(selection, after_published=horizon)
        else:
            cursor = horizon
            selection = replace(selection, before=horizon)
        steps += 1
        may_stop = bool(items) or steps >= MAX_HORIZONS
        if time.monotonic() >= deadline and may_stop:
            return PhotoPage(items=items, next_cursor=cursor, incomplete=True)


async def _list_best_matches(
    request: web.Request, query: ListQuery, selection: Selection
) -> web.Response:
    if "order" in query.model_fields_set:
        raise InvalidQueryError("order: with about, the best matches come first")
    search = BestMatches(request.app[SERVICES], selection, SearchRequest(about=query.about))
    match_page = await search.page(query.cursor, query.limit, public_url_for(request))
    page = PhotoPage(
        items=match_page.items, next_cursor=match_page.next_cursor, incomplete=match_page.incomplete
    )
    page.withheld_labels = query.withheld()
    page.ambiguous_words = query.ambiguous_words()
    if query.count:
        page.total = await search.count()
    return page_response(request, "/photos", page, page.next_cursor)


def _cursor_after(listed: Listed, selection: Selection) -> str:
    if selection.by_taken:
        return TakenKey(listed.item.taken_at or "", listed.item.id).cursor
    if selection.by_published and listed.item.published_at:
        return PublishedKey(listed.item.published_at, listed.sort_key).cursor
    if selection.by_name:
        return NamePosition(listed.name_key, listed.item.id).cursor
    return listed.sort_key


API_DOCS[list_photos] = EndpointDoc(
    "Return a page of photos, newest first. To get the next page, pass `next_cursor` as "
    "`cursor`. Continue until it is null. Only the last page is short, unless a page has "
    "`incomplete`. New uploads and publications do not shift the pages, so no photo is "
    "repeated or skipped.\n\n"
    "Deleted photos are only listed with `status=deleted`.\n\n"
    "A share's token gets the photos of that share, earliest taken first, with the terms and "
    "fields of `view=visitor`. A guest also gets `filename`. No term widens a share.",
    query=ListQuery,
    responses={200: documented_page(PhotoPage, "/photos")},
    errors=(SearchUnavailableError,),
)
