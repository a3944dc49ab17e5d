"""Erase the search terms that erasures up to release 1.0.0 have left in jobs.

Those releases stored the name of a term as it was sent, and erased only its usual spelling: they
left ``key_word``. They also left the job's ``ambiguous_words``.

They dropped a job's list of photos soon after its end, so it is unknown which had an erased photo.
But an erasure has removed their ``terms_hash``, so a job with a hash keeps its terms.
"""

import json
import re
from collections.abc import Sequence
from typing import Final

from photo_pipeline.domain.rules.removal.erasure import ERASED, is_harmless_term
from photo_pipeline.migrations.scan import Migration
from photo_pipeline.storage.mongo.client import Database, Document, mongo_errors
from photo_pipeline.storage.mongo.migration_guard import OldDocuments
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures

_USUAL_SPELLING: Final = re.compile(
    r"(owner|q|folder|file[\W_]*name|keyword|batch|creator|sha256|metadata)\b", re.IGNORECASE
)


async def _erase_left_terms(database: Database, jobs: Sequence[Document]) -> int:
    with_terms = [job for job in jobs if _has_left_terms(job)]
    with mongo_errors():
        for job in with_terms:
            await MongoErasures(database).erase_terms_of(job)
    return len(with_terms)


def _has_left_terms(job: Document) -> bool:
    terms = json.loads(job["photos"])
    if job.get("ambiguous_words") and ERASED in terms.values():
        return True
    personal = (name for name in terms if not is_harmless_term(name))
    return any(terms[name] != ERASED and not _USUAL_SPELLING.match(name) for name in personal)


MIGRATION: Final = Migration(
    old=OldDocuments(name="terms of jobs", collection="jobs", query={"terms_hash": None}),
    fields=["photos", "ambiguous_words"],
    migrate=_erase_left_terms,
)
