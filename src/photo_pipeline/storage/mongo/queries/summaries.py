"""Make the summaries of lists from the few fields that they show."""

from collections.abc import Callable, Collection, Sequence
from hashlib import sha256
from typing import Any, Final

import bson
from bson.raw_bson import RawBSONDocument
from cachetools import LRUCache

from photo_pipeline.domain.photo import Photo, Removal
from photo_pipeline.domain.pipeline import PIPELINE
from photo_pipeline.domain.presets.preset import VERSION
from photo_pipeline.domain.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.status import PhotoStatus
from photo_pipeline.domain.views.summary import Listed, list_item
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.long_values import LongValues
from photo_pipeline.urls.public_url import PublicUrl

MAX_KEPT: Final = 500  # summaries, of about 15 kB each

_UNUSED_FIELDS: Final = (
    *("timeline", "found", "found_by", "embedded", "text_layers", "texts", "candidate"),
    *("camera", "details", "uploaded_by", "tracestate"),
)
_UNUSED_STAGE_FIELDS: Final = (
    *("status", "attempts", "unended", "queued_at", "started_at", "finished_at", "worker", "error"),
    *("recipe", "renditions.receipt", "renditions.edits"),
)
_UNUSED_DETECT_FACTS: Final = (
    *("faces.score", "faces.landmarks"),
    *("exposure", "perceptual_hash", "dct_hash", "fingerprints", "detectors", "timings_ms"),
    *("objects", "rules", "codes", "text", "unsafe", "colours", "sharpness"),
)

SUMMARY_FIELDS: Final[Document] = dict.fromkeys(
    (
        *_UNUSED_FIELDS,
        *(f"stages.{stage}.{field}" for stage in PIPELINE for field in _UNUSED_STAGE_FIELDS),
        *(f"stages.detect.facts.{fact}" for fact in _UNUSED_DETECT_FACTS),
        *("stages.resize.facts.credentials", "stages.watermark.facts"),
    ),
    False,
)
"""This projection excludes fields, so that new fields and the stages of packages are still read.
Decoding and validating the excluded fields would more than double the cost of a list. The whole
preset is read, because its version must be computed if an earlier release did not store it."""

_WITH_SAVED_STAGES: Final[Document] = SUMMARY_FIELDS | {
    f"{SAVED_FIELDS}.{path}": False for path in SUMMARY_FIELDS if path.startswith("stages.")
}


_FOR_VISITORS: Final[Document] = {
    **{path: False for path in SUMMARY_FIELDS if path != "camera"},
    "metadata": False,
    "stages.detect.facts.labels": False,
}


def summary_fields(statuses: Collection[PhotoStatus], *, for_visitors: bool = False) -> Document:
    """Return the projection for a list. Only a list of deleted photos pays for the longer one."""
    if for_visitors:
        return _FOR_VISITORS
    return _WITH_SAVED_STAGES if PhotoStatus.DELETED in statuses else SUMMARY_FIELDS


class Summaries:
    """Makes and caches summaries from raw BSON, which the attribute ``database`` returns.

    Every list reads its documents anew. A summary is reused only for exactly the same bytes, so it
    is never stale. The cache key is their hash, because a document can take megabytes.
    """

    def __init__(
        self,
        database: Database,
        long_values: LongValues,
        validate: Callable[[Document], Photo | None],
    ) -> None:
        self._long_values = long_values
        self._options = database.codec_options
        raw: Any = self._options.with_options(document_class=RawBSONDocument)
        self.database: Database = database.with_options(codec_options=raw)
        self._validate = validate
        self._cache: LRUCache[tuple[bytes, bool], Listed] = LRUCache(MAX_KEPT)
        self._cached_url_and_expiry: tuple[PublicUrl, int] | None = None

    async def of(
        self, public_url: PublicUrl, documents: Sequence[Any], *, for_visitors: bool = False
    ) -> list[Listed]:
        """Return the summaries of the readable *documents*."""
        url_and_expiry = public_url, public_url.signer.expiry()
        if self._cached_url_and_expiry != url_and_expiry:
            self._cache.clear()  # the URLs in the cached summaries are outdated
            self._cached_url_and_expiry = url_and_expiry
        summaries = [
            await self._listed(each.raw, public_url, for_visitors=for_visitors)
            for each in documents
        ]
        return [each for each in summaries if each]

    async def _listed(
        self, encoded: bytes, public_url: PublicUrl, *, for_visitors: bool
    ) -> Listed | None:
        cache_key = sha256(encoded).digest(), for_visitors
        if cached := self._cache.get(cache_key):
            return cached
        document = bson.decode(encoded, self._options)
        if VERSION not in document.get("preset", ()):
            # Computing the version needs the whole preset, but its logos are stored apart.
            await self._long_values.attach([document])
        document["timeline"] = ()  # required, but not read
        photo = self._validate(document)
        if photo is None:
            return None
        can_expire = photo.removal is Removal.RESTORABLE  # which does not change the document
        listed = Listed(photo.sort_key, list_item(photo, public_url, for_visitors=for_visitors))
        if not can_expire:
            self._cache[cache_key] = listed
        return listed
