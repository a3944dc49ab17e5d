"""Search by vectors: the role ``search`` ranks the photos, and MongoDB decides which are shown.

The index knows nothing of owners, moderation or other terms, and may be outdated. So every hit is
checked against its status document, and a hit that fails never reaches the client.

The model matches a short text such as "people" poorly. If the text names a tag, the ranking
therefore continues below the lowest score of a hit, with only the photos that have this tag.
"""

import asyncio
import re
from collections.abc import AsyncGenerator, Sequence
from contextlib import aclosing, suppress
from dataclasses import dataclass, replace
from typing import Annotated, Final, Self
from unicodedata import normalize

from pydantic import BeforeValidator, WithJsonSchema

from photo_pipeline.api.http.paging import EXPECTED_CURSOR, MAX_PAGE, read_page
from photo_pipeline.api.services import Services
from photo_pipeline.detectors.vocabulary import named_tags
from photo_pipeline.domain.photo import DETECT, Photo
from photo_pipeline.domain.presets.stored import extra_tags
from photo_pipeline.domain.search.label_rules import may_misname_person, shows_person
from photo_pipeline.domain.search.messages import (
    MAX_AMONG,
    MAX_HITS,
    MAX_TEXT_LENGTH,
    SCORE_DIGITS,
    Hit,
    SearchRequest,
)
from photo_pipeline.domain.search.vectors import is_searchable
from photo_pipeline.domain.status import NOT_DELETED
from photo_pipeline.domain.views.summary import PhotoSummary, summary
from photo_pipeline.errors import InvalidQueryError, SearchUnavailableError
from photo_pipeline.storage.photos import Selection
from photo_pipeline.text.user_input import clean
from photo_pipeline.urls.public_url import PublicUrl

HITS_PER_ROUND: Final = (1000, *[MAX_HITS] * 4)
"""How many hits to request in each round, until a page is full. Later rounds are needed only if the
search terms filter out most of the best hits."""
MAX_COUNTED: Final = 500  # low, because counting reads the status document of each match
MAX_SELECTING_S: Final = 1.0  # the time limit for listing the ids that the terms select
_IDS_PER_QUERY: Final = 1000
_WITHOUT_TERMS: Final = Selection(statuses=NOT_DELETED)
_CURSOR: Final = re.compile("(-?[0-9]{1,7})_([0-9a-f-]{36})")

TURNED_OFF: Final = (
    "PHOTO_UNDERSTANDING is off; set it to tags for similar photos, or to search for about too"
)

Match = tuple[float, Photo]


def _parse_description(text: str) -> str:
    words = " ".join(normalize("NFKC", clean(text)).split())
    if not 0 < len(words) <= MAX_TEXT_LENGTH:
        raise ValueError(f"must have 1 to {MAX_TEXT_LENGTH} characters")
    return words


Description = Annotated[
    str | None, BeforeValidator(_parse_description), WithJsonSchema({"type": "string"})
]


@dataclass(frozen=True, slots=True)
class BestMatches:
    """The photos of *selection* that best match *request*; methods raise SearchUnavailableError."""

    services: Services
    selection: Selection
    request: SearchRequest
    tags: tuple[str, ...] = ()  # set only in the search for the tags that the text names

    async def page(
        self, cursor: str | None, limit: int, public_url: PublicUrl
    ) -> tuple[list[PhotoSummary], str | None]:
        """Return the items after *cursor*, and the cursor of the next page."""
        after = _parse_cursor(cursor) if cursor else None
        shown, next_cursor = await read_page(lambda count: self.best(count, after), limit, _cursor)
        items = []
        for cosine, photo in shown:
            score = max(cosine, 0.0)  # a photo that only its tag has found may be below 0
            items.append(summary(photo, public_url).model_copy(update={"score": score}))
        return items, next_cursor

    async def count(self) -> int | None:
        """Return the total number of matches, or None if it exceeds MAX_COUNTED."""
        found = len(await self.best(MAX_COUNTED + 1, None))
        return found if found <= MAX_COUNTED else None

    async def best(self, limit: int, after: Hit | None) -> list[Match]:
        """Return at most *limit* matches that rank below *after*."""
        if self.services.settings.work.understanding == "off":
            raise SearchUnavailableError(TURNED_OFF)
        found = list[Match]()
        async with aclosing(self._hits(after)) as chunks:
            async for hits, demeaning in chunks:
                found += await self._shown(hits, limit - len(found), demeaning=demeaning)
                if len(found) == limit:
                    return found
                after = hits[-1]
        if tagged := self._tagged():
            found += await tagged.best(limit - len(found), after)
        return found

    def _tagged(self) -> Self | None:
        """Return the search that follows this one, if the text names a tag."""
        if self.request.about is None or self.tags:
            return None
        presets = self.services.plans.presets
        own_tags = {tag for preset in presets for tag in extra_tags(preset.stages)}
        tags = tuple(sorted(named_tags([self.request.about], own_tags)))
        if not tags:
            return None
        selection = replace(self.selection, tags=(*self.selection.tags, tags))
        request = self.request.model_copy(update={"any_score": True})
        return replace(self, selection=selection, request=request, tags=tags)

    async def _hits(self, after: Hit | None) -> AsyncGenerator[tuple[Sequence[Hit], bool], None]:
        """Yield chunks of hits, best first, each with whether the text is demeaning."""
        among = await self._few_selected()
        if among == () and self.tags:
            return  # no photo has the tag, and the first search has already reported any outage
        for limit in HITS_PER_ROUND:
            bounds = {"among": among, "after": after, "limit": limit}
            response = await self.services.ask_search(self.request.model_copy(update=bounds))
            hits = response.hits
            for start in range(0, len(hits), _IDS_PER_QUERY):
                yield hits[start : start + _IDS_PER_QUERY], response.demeaning
            if len(hits) < limit:
                return
            after = hits[-1]

    async def _few_selected(self) -> tuple[str, ...] | None:
        """Return the ids of the selected photos, or None if there are many.

        Given ids, the index ranks only those photos. Otherwise one owner's few photos might all
        rank below thousands of other hits.
        """
        if self.selection == _WITHOUT_TERMS:
            return None
        ids: list[str] = []
        with suppress(TimeoutError):
            async with asyncio.timeout(MAX_SELECTING_S):
                async for chunk in self.services.stores.photos.ids(self.selection):
                    ids += chunk
                    if len(ids) > MAX_AMONG:
                        return None
            return tuple(ids)
        return None

    async def _shown(self, hits: Sequence[Hit], limit: int, *, demeaning: bool) -> list[Match]:
        """Return the first *limit* photos of *hits* that are selected and may be shown."""
        wanted = self.selection.ids
        scores = {
            photo_id: score
            for score, photo_id in hits
            if photo_id != self.request.similar_to and (wanted is None or photo_id in wanted)
        }
        photos, ids = self.services.stores.photos, list(scores)
        if self.selection != _WITHOUT_TERMS:
            selection = replace(self.selection, ids=tuple(ids))
            selected = {photo_id async for chunk in photos.ids(selection) for photo_id in chunk}
            ids = [photo_id for photo_id in ids if photo_id in selected]
        shown = list[Match]()
        while ids and len(shown) < limit:
            count = min(limit - len(shown), MAX_PAGE)
            chunk, ids = ids[:count], ids[count:]
            by_id = {photo.id: photo for photo in await photos.get_all(chunk)}
            found = (by_id[photo_id] for photo_id in chunk if photo_id in by_id)
            shown += [
                (scores[photo.id], photo)
                for photo in found
                if self._may_show(photo, demeaning=demeaning)
            ]
        return shown

    def _may_show(self, photo: Photo, *, demeaning: bool) -> bool:
        facts = photo.facts(DETECT)
        if demeaning and shows_person(facts):
            return False
        if self.tags and may_misname_person(facts, self.tags):
            return False
        return is_searchable(photo)


def _cursor(match: Match) -> str:
    score, photo = match
    return f"{round(score * 10**SCORE_DIGITS)}_{photo.id}"


def _parse_cursor(cursor: str) -> Hit:
    if (found := _CURSOR.fullmatch(cursor)) is None:
        raise InvalidQueryError(f"cursor: must be {EXPECTED_CURSOR}")
    return int(found[1]) / 10**SCORE_DIGITS, found[2]
