"""Get the vectors of a preset's phrases from the ``search`` role, which has the text model."""

import asyncio
import time
from collections.abc import Iterable, Mapping
from itertools import batched
from typing import Any, Final

import structlog
from cachetools import FIFOCache

from photo_pipeline.detectors.models import siglip_turned_off
from photo_pipeline.domain.messages.search import MAX_PHRASES, AskSearch, SearchRequest
from photo_pipeline.domain.presets.detect import DetectParameters
from photo_pipeline.errors import SearchSlowError, SearchUnavailableError

log = structlog.get_logger()

MAX_CACHED: Final = 10_000  # 15 MB
STARTUP_WAIT_S: Final = 10.0
"""Retry for this long after the worker's start, because the ``search`` role may still be starting.
Without the vectors, moderation would hold photos for review."""
RETRY_INTERVAL_S: Final = 0.5


class PhraseVectors:
    """A cache of vectors, so that a process asks once for each phrase."""

    def __init__(self, ask: AskSearch) -> None:
        self._ask = ask
        self._cached = FIFOCache[str, bytes](MAX_CACHED)
        self._retry_until = time.monotonic() + STARTUP_WAIT_S

    async def __call__(self, phrases: Iterable[str]) -> dict[str, bytes]:
        """Return the vector of each phrase; raise SearchUnavailableError with the reason."""
        unique_phrases = tuple(dict.fromkeys(phrases))
        vectors = {
            phrase: self._cached[phrase] for phrase in unique_phrases if phrase in self._cached
        }
        uncached_phrases = tuple(phrase for phrase in unique_phrases if phrase not in vectors)
        for batch in batched(uncached_phrases, MAX_PHRASES):
            response = await self._ask(SearchRequest(phrases=batch))
            new_vectors = dict(zip(batch, response.vectors, strict=True))
            vectors |= new_vectors
            self._cached.update(new_vectors)
        return {phrase: vectors[phrase] for phrase in unique_phrases}

    async def for_sandbox(
        self, parameters: object, *, may_retry: bool = False
    ) -> Mapping[str, Any]:
        """Return the parameter ``phrase_vectors``, if a stage with these *parameters* needs it.

        The value maps each phrase to its vector in hexadecimal, or is an error message if there are
        no vectors. ``detectors/tags.py`` decodes it.

        If the stage *may_retry*, raise SearchSlowError while the role is only slow.
        """
        if not isinstance(parameters, DetectParameters) or not parameters.phrases:
            return {}
        try:
            vectors = await self._get_with_retries(parameters.phrases)
        except SearchUnavailableError as error:
            if may_retry and isinstance(error, SearchSlowError):
                raise
            log.warning("phrases.unavailable", error=error.message)
            return {"phrase_vectors": error.message}
        return {"phrase_vectors": {text: vector.hex() for text, vector in vectors.items()}}

    async def _get_with_retries(self, phrases: Iterable[str]) -> dict[str, bytes]:
        if problem := siglip_turned_off():
            raise SearchUnavailableError(problem.value)
        while True:
            try:
                return await self(phrases)
            except SearchUnavailableError:
                if time.monotonic() >= self._retry_until:
                    raise
            await asyncio.sleep(RETRY_INTERVAL_S)
