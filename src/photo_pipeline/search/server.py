"""Respond to the requests in the queue ``photos.search``."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from functools import partial
from typing import Final

import structlog

from photo_pipeline.detectors.inference.siglip import LOGIT_BIAS, LOGIT_SCALE
from photo_pipeline.domain.messages.search import SearchRequest, SearchResponse
from photo_pipeline.errors import MalformedMessageError, RetryableError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings.sections import SearchSettings
from photo_pipeline.search.demeaning import PERSON_FILE, classifier, is_demeaning
from photo_pipeline.search.index import VectorIndex
from photo_pipeline.search.ranking import Query, Ranking, SearchIndex
from photo_pipeline.search.vector_math import Vector, as_array
from photo_pipeline.storage.vectors import Vectors

log = structlog.get_logger()

PREFETCH: Final = 2  # one request in the text model while another is in the index
MIN_LEAD: Final = 4.0
"""By how much a hit must beat an average photo, on the model's logit scale. Otherwise a nonsense
query such as a file name would find hits, because it matches every photo a little."""


def min_cosine(text: Vector, mean: Vector, min_match: float) -> float:
    """Return the lowest cosine at which a photo matches *text*; *min_match* is a logit."""
    above_average_photo = float(mean @ text) + MIN_LEAD / LOGIT_SCALE
    configured = (min_match - LOGIT_BIAS) / LOGIT_SCALE
    return max(configured, above_average_photo)


@dataclass(frozen=True, slots=True, kw_only=True)
class SearchServer:
    """Handle each request once; *embed* returns the vector of a text."""

    index: SearchIndex
    vectors: Vectors
    embed: Callable[[str], Awaitable[bytes]]
    publisher: Publisher
    settings: SearchSettings
    metrics: Metrics

    async def __call__(self, delivery: Delivery) -> Settlement:
        try:
            request = SearchRequest.decode(delivery.body)
        except MalformedMessageError as error:
            log.warning("search.malformed", error=error.message)
            return Settlement.ACK
        if delivery.reply_to is not None:
            response = await self.respond(request)
            await self.publisher.reply(response, to=delivery.reply_to, trace=delivery.trace)
        return Settlement.ACK

    async def respond(self, request: SearchRequest) -> SearchResponse:
        started = time.monotonic()
        try:
            response = await self._search(request)
        except RetryableError as error:
            response = SearchResponse(request_id=request.request_id, unavailable=error.message)
        if request.phrases:
            kind = "phrases"
        elif request.about is not None:
            kind = "about"
        else:
            kind = "similar"
        result = "ok" if response.unavailable is None else "unavailable"
        self.metrics.search_seconds.labels(kind, result).observe(time.monotonic() - started)
        return response

    async def _search(self, request: SearchRequest) -> SearchResponse:
        phrase_vectors = tuple([await self.embed(phrase) for phrase in request.phrases])
        reply = partial(SearchResponse, request_id=request.request_id, vectors=phrase_vectors)
        if request.about is not None:
            vector = as_array(await self.embed(request.about))
            min_score = min_cosine(vector, self.index.mean, self.settings.min_match)
            demeaning = is_demeaning(request.about, vector)
        elif request.similar_to is not None:
            photo_vectors = await self.vectors.get_all([request.similar_to])
            if not photo_vectors:
                return reply()
            vector = as_array(photo_vectors[request.similar_to])
            min_score = self.settings.min_similar
            demeaning = False
        else:
            return reply()
        query = Query(
            vector=vector,
            min_score=-math.inf if request.any_score else min_score,
            limit=request.limit,
            among=request.among,
            after=request.after,
            without=classifier(PERSON_FILE) if demeaning else None,
        )
        ranking = await self._rank(query)
        return reply(hits=tuple(ranking.hits), demeaning=demeaning, incomplete=ranking.incomplete)

    async def _rank(self, query: Query) -> Ranking:
        """Rank with the index, unless it is incomplete and the query names its photos.

        In that case, load those photos' vectors from MongoDB, and rank them in a temporary index.
        """
        ranking = await self.index.rank(query)
        if not ranking.incomplete or query.among is None:
            return ranking
        vectors = await self.vectors.get_all(list(query.among))
        temporary_index = VectorIndex(self.index.mean, capacity=len(vectors))
        await asyncio.to_thread(temporary_index.update, (), vectors)
        return Ranking(await asyncio.to_thread(temporary_index.nearest, query))
