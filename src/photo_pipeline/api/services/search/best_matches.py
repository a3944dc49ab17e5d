"""Search by vectors: the ``search`` role ranks the photos, and MongoDB decides which are shown.

The index knows nothing of owners, moderation or other terms, and may be outdated. So every hit is
checked against its status document, and a hit that fails never reaches the client.

A *hit* is a score and a photo id from the index. A *match* is a hit that has passed this check.

The model gives low scores for a short text such as "people". So if the text names a tag, a second
search follows once the hits run out. It ranks only the photos with this tag, at any score.
"""

import asyncio
import heapq
import re
from collections.abc import Sequence
from copy import replace
from dataclasses import dataclass
from itertools import batched
from typing import Annotated, Final, NamedTuple
from unicodedata import normalize
from uuid import uuid4

from pydantic import BeforeValidator, WithJsonSchema

from photo_pipeline.api.access.end_users.owner_scope import current_owner
from photo_pipeline.api.http.paging import EXPECTED_CURSOR, MAX_PAGE
from photo_pipeline.api.services import Services
from photo_pipeline.detectors.vocabulary import named_tags
from photo_pipeline.domain.messages.search import (
    MAX_AMONG,
    MAX_HITS,
    MAX_TEXT_LENGTH,
    SCORE_DIGITS,
    Hit,
    SearchRequest,
    SearchResponse,
)
from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.presets.stored import extra_tags
from photo_pipeline.domain.rules.vectors import is_searchable
from photo_pipeline.domain.values.search.label_rules import may_misname_person, shows_person
from photo_pipeline.domain.values.status import NOT_DELETED
from photo_pipeline.domain.views.summary import PhotoSummary, list_item, without_reserved
from photo_pipeline.domain.views.visitor import VisitorPhoto
from photo_pipeline.errors import InvalidQueryError, SearchUnavailableError
from photo_pipeline.runtime.text.user_input import clean
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.photos import Selection

HITS_PER_ROUND: Final = (1000, MAX_HITS, MAX_HITS, MAX_HITS, MAX_HITS)
"""How many hits to request in each round, until a page is full. Later rounds are needed only if the
search terms filter out most of the best hits."""
SPARE_HITS: Final = 100  # a small first round adds this many hits, to make up for hidden photos
MAX_OWNER_PHOTOS: Final = 50_000
"""An owner's photos are ranked exactly up to this number. Each page lists all their ids."""
MAX_COUNTED: Final = 500  # low, because counting reads the status document of each match
MAX_SELECTING_S: Final = 1.0  # the time limit for listing the ids that the terms select
_IDS_PER_QUERY: Final = 1000
_WITHOUT_TERMS: Final = Selection(statuses=NOT_DELETED)
_CURSOR: Final = re.compile("(?P<score>-?[0-9]{1,7})_(?P<id>[0-9a-f-]{36})")
_HIGHEST_ID: Final = "ffffffff-ffff-ffff-ffff-ffffffffffff"

TURNED_OFF: Final = (
    "PHOTO_UNDERSTANDING is off; set it to tags for similar photos, or to search for about too"
)

INCOMPLETE: Final = (
    "Other photos may match too. Either the search stopped before the page was full, and continues "
    "at `next_cursor`; or the search index lacks photos, or has no further hits to give."
)


class Match(NamedTuple):
    """A photo that may be shown, and its cosine similarity."""

    score: float
    photo: Photo

    @property
    def hit(self) -> Hit:
        return self.score, self.photo.id


def _parse_description(text: str) -> str:
    words = " ".join(normalize("NFKC", clean(text)).split())
    if not 0 < len(words) <= MAX_TEXT_LENGTH:
        raise ValueError(f"must have 1 to {MAX_TEXT_LENGTH} characters")
    return words


Description = Annotated[
    str | None, BeforeValidator(_parse_description), WithJsonSchema({"type": "string"})
]


@dataclass(frozen=True, slots=True)
class Found:
    """The matches, best first. If they are ``incomplete``, other photos may match too."""

    matches: list[Match]
    incomplete: bool = False
    stopped_at: Hit | None = None  # the last hit that was checked, if unchecked ones follow


@dataclass(frozen=True, slots=True, kw_only=True)
class MatchPage:
    """A page of matches."""

    items: list[PhotoSummary | VisitorPhoto]
    next_cursor: str | None
    incomplete: bool


@dataclass(frozen=True, slots=True)
class BestMatches:
    """The photos of *selection* that best match *request*; methods raise SearchUnavailableError."""

    services: Services
    selection: Selection
    request: SearchRequest
    tags: tuple[str, ...] = ()  # set only in the search for the tags that the text names

    async def page(self, cursor: str | None, limit: int, public_url: PublicUrl) -> MatchPage:
        """Return the items after *cursor*."""
        after = _parse_cursor(cursor) if cursor else None
        found = await self.best(limit + 1, after)  # the extra match shows that a next page exists
        items = []
        for match in found.matches[:limit]:
            score = max(match.score, 0.0)  # a photo that only its tag has found may be below 0
            item = list_item(
                match.photo,
                public_url,
                for_visitors=self.selection.for_visitors,
                for_guests=self.selection.for_guests,
                shows_owner=self.selection.shows_owners,
            )
            items.append(item.model_copy(update={"score": score}))
        if self.selection.public:
            items = [without_reserved(item) for item in items]
        if len(found.matches) > limit:
            next_page_after: Hit | None = found.matches[limit - 1].hit
        else:
            next_page_after = _continuation(found, after)
        next_cursor = _cursor(next_page_after) if next_page_after else None
        return MatchPage(items=items, next_cursor=next_cursor, incomplete=found.incomplete)

    async def count(self) -> int | None:
        """Return the total number of matches, or None if it is unknown or exceeds MAX_COUNTED."""
        found = await self.best(MAX_COUNTED + 1, None)
        if found.incomplete or len(found.matches) > MAX_COUNTED:
            return None
        return len(found.matches)

    async def best(self, limit: int, after: Hit | None) -> Found:
        """Return at most *limit* matches that rank below *after*."""
        if self.services.settings.work.understanding == "off":
            raise SearchUnavailableError(TURNED_OFF)
        among = await self._ids_to_rank()
        if among == [] and self.tags:
            return Found([])  # no photo has the tag, and the first search has reported any outage
        matches: list[Match] = []
        incomplete = False
        for hit_count in self._rounds(limit, among):
            response = await self._ask(among, after, hit_count)
            incomplete = incomplete or response.incomplete
            matches += await self._matches_in_response(response, limit - len(matches))
            if len(matches) == limit:
                return Found(matches, incomplete)
            if response.hits:
                after = response.hits[-1]
            if len(response.hits) < hit_count:  # the index has no further hits
                return await self._add_tagged(Found(matches, incomplete), limit, after)
        # All rounds are used up, although the index may have further hits.
        return Found(matches, incomplete=True, stopped_at=after)

    async def _add_tagged(self, by_text: Found, limit: int, after: Hit | None) -> Found:
        """Fill *by_text* up to *limit* matches with photos that have a tag named in the text."""
        tag_search = self._search_by_tags()
        if tag_search is None:
            return by_text
        by_tags = await tag_search.best(limit - len(by_text.matches), after)
        return Found(
            matches=by_text.matches + by_tags.matches,
            incomplete=by_text.incomplete or by_tags.incomplete,
            stopped_at=by_tags.stopped_at,
        )

    def _search_by_tags(self) -> BestMatches | None:
        """Return the search that follows this one, if the text names a tag."""
        if self.request.about is None or self.tags:
            return None
        presets = self.services.plans.presets
        own_tags = {tag for preset in presets for tag in extra_tags(preset.stages)}
        tags = tuple(sorted(named_tags([self.request.about], own_tags)))
        if not tags:
            return None
        selection = replace(self.selection, all_tags=(*self.selection.all_tags, tags))
        request = replace(self.request, any_score=True)
        return replace(self, selection=selection, request=request, tags=tags)

    def _rounds(self, limit: int, among: Sequence[str] | None) -> Sequence[int]:
        """Return how many hits to request in each round."""
        # If the index ranks the whole library, the search terms may discard most of its hits.
        may_discard_most = among is None and self._has_terms
        if may_discard_most:
            return HITS_PER_ROUND
        return (limit + SPARE_HITS, *HITS_PER_ROUND)

    @property
    def _has_terms(self) -> bool:
        return self.selection != _WITHOUT_TERMS or current_owner() is not None

    async def _ask(
        self, among: Sequence[str] | None, after: Hit | None, limit: int
    ) -> SearchResponse:
        """Return the best hits. Many ids take several requests, whose hits are merged."""
        request = replace(self.request, after=after, limit=limit)
        if among is None:
            return await self.services.ask_search(request)
        responses: list[SearchResponse] = []
        # Send one request even if *among* is empty, so that an outage is reported.
        for start in range(0, max(len(among), 1), MAX_AMONG):
            chunk = tuple(among[start : start + MAX_AMONG])
            update = {"request_id": uuid4().hex, "among": chunk}
            responses.append(await self.services.ask_search(request.model_copy(update=update)))
        hits = heapq.nlargest(limit, (hit for response in responses for hit in response.hits))
        return replace(responses[-1], hits=tuple(hits))

    async def _ids_to_rank(self) -> list[str] | None:
        """Return the ids of the selected photos, or None to rank the whole library.

        Given ids, the index ranks those photos exactly. Otherwise one owner's photos might all
        rank below thousands of other hits.
        """
        if not self._has_terms:
            return None
        photos = self.services.stores.photos
        if self.selection.owners or current_owner() is not None:
            counts = await photos.counts.by_status(owners=self.selection.owners)
            if sum(counts.values()) <= MAX_OWNER_PHOTOS:
                return [each async for chunk in photos.ids(self.selection) for each in chunk]
        # List the selected ids, but give up if there are too many or if listing takes too long.
        ids: list[str] = []
        try:
            async with asyncio.timeout(MAX_SELECTING_S):
                async for chunk in photos.ids(self.selection):
                    ids += chunk
                    if len(ids) > MAX_AMONG:
                        return None
        except TimeoutError:
            return None
        return ids

    async def _matches_in_response(self, response: SearchResponse, limit: int) -> list[Match]:
        """Check the hits of *response* in chunks, until *limit* of them may be shown."""
        matches: list[Match] = []
        for hits in batched(response.hits, _IDS_PER_QUERY):
            matches += await self._matches_in_chunk(
                hits, limit - len(matches), demeaning=response.demeaning
            )
            if len(matches) == limit:
                break
        return matches

    async def _matches_in_chunk(
        self, hits: Sequence[Hit], limit: int, *, demeaning: bool
    ) -> list[Match]:
        """Return the first *limit* photos of *hits* that are selected and may be shown."""
        requested_ids = self.selection.ids
        scores = {
            photo_id: score
            for score, photo_id in hits
            if photo_id != self.request.similar_to
            and (requested_ids is None or photo_id in requested_ids)
        }
        ranked_ids = await self._filter_by_terms(list(scores))
        # Read the status documents in order of rank, and only as many as are still needed.
        matches: list[Match] = []
        while ranked_ids and len(matches) < limit:
            count = min(limit - len(matches), MAX_PAGE)
            photos = await self._read_in_order(ranked_ids[:count])
            shown = [photo for photo in photos if self._may_show(photo, demeaning=demeaning)]
            matches += [Match(scores[photo.id], photo) for photo in shown]
            ranked_ids = ranked_ids[count:]
        return matches

    async def _filter_by_terms(self, ids: list[str]) -> list[str]:
        """Return the *ids* that the search terms select, in the same order."""
        if not self._has_terms:
            return ids
        selection = replace(self.selection, ids=tuple(ids))
        selected_ids: set[str] = set()
        async for chunk in self.services.stores.photos.ids(selection):
            selected_ids.update(chunk)
        return [photo_id for photo_id in ids if photo_id in selected_ids]

    async def _read_in_order(self, ids: list[str]) -> list[Photo]:
        """Return the photos that exist, in the order of their *ids*."""
        by_id = {photo.id: photo for photo in await self.services.stores.photos.get_all(ids)}
        return [by_id[photo_id] for photo_id in ids if photo_id in by_id]

    def _may_show(self, photo: Photo, *, demeaning: bool) -> bool:
        """Return whether *photo* may be listed; *demeaning* says that the search text insults."""
        # The photo may have been hidden since the terms selected its id. Its URLs are then signed.
        if self.selection.public is not None and photo.public != self.selection.public:
            return False
        if self.selection.share and not self.selection.share.shows(photo):
            return False
        facts = photo.facts(DETECT)
        if demeaning and shows_person(facts):
            return False
        if self.tags and may_misname_person(facts, self.tags):
            return False
        return is_searchable(photo)


def _continuation(found: Found, after: Hit | None) -> Hit | None:
    """Return the position for the next cursor of a short page, or None if no page follows.

    *after* is the position at which this page began. Hits are listed in descending order.
    """
    if found.stopped_at is None:
        return None
    # The last checked hit may be a photo that the client must not know of. So replace its id with
    # the highest id: the next page then begins with the first hit that has this score.
    score, _ = found.stopped_at
    position = (score, _HIGHEST_ID)
    if found.matches:  # do not repeat a match of this page that has the same score
        position = min(position, found.matches[-1].hit)
    has_advanced = after is None or position < after
    return position if has_advanced else None


def _cursor(hit: Hit) -> str:
    score, photo_id = hit
    return f"{round(score * 10**SCORE_DIGITS)}_{photo_id}"


def _parse_cursor(cursor: str) -> Hit:
    found = _CURSOR.fullmatch(cursor)
    if found is None:
        raise InvalidQueryError(f"cursor: must be {EXPECTED_CURSOR}")
    return int(found["score"]) / 10**SCORE_DIGITS, found["id"]
