"""Erase the search terms that erasures up to release 1.0.0 have left in jobs.

Those releases stored the name of a term as it was sent, and erased only its usual spelling: they
left ``key_word``. They also left the job's ``ambiguous_words``.

They dropped a job's list of photos soon after its end, so it is unknown which had an erased photo.
But an erasure has removed their ``terms_hash``, so a job with a hash keeps its terms.
"""

import asyncio
import json
import re
from datetime import timedelta
from typing import Final

from photo_pipeline.domain.rules.removal.erasure import ERASED, is_harmless_term
from photo_pipeline.storage.mongo.bookmarks import MongoBookmark
from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures

INTERVAL_S: Final = 3600.0

_END: Final = "end"
"""The bookmark after the only pass. A restored backup brings its own bookmark, or none."""
_USUAL_SPELLING: Final = re.compile(
    r"(owner|q|folder|file[\W_]*name|keyword|batch|creator|sha256|metadata)\b", re.IGNORECASE
)


async def erase_left_terms(database: Database, bookmark: MongoBookmark, stop: asyncio.Event) -> int:
    """Go through the jobs once; return how many have lost terms."""
    if await bookmark.take(pause=timedelta(0)) in (None, _END):
        return 0
    erasures = MongoErasures(database)
    erased = 0
    with mongo_errors():
        async for job in database["jobs"].find({"terms_hash": None}, ["photos", "ambiguous_words"]):
            if stop.is_set():
                return erased
            if _has_left_terms(job):
                await erasures.erase_terms_of(job)
                erased += 1
    await bookmark.move(_END)
    return erased


def _has_left_terms(job: Document) -> bool:
    terms = json.loads(job["photos"])
    if job.get("ambiguous_words") and ERASED in terms.values():
        return True
    personal = (name for name in terms if not is_harmless_term(name))
    return any(terms[name] != ERASED and not _USUAL_SPELLING.match(name) for name in personal)
