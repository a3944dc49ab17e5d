"""Make the summaries of lists from the few fields that they show."""

from collections.abc import Callable, Collection, Hashable, Sequence
from functools import partial
from hashlib import sha256
from typing import Any, Final

import bson
from bson.raw_bson import RawBSONDocument
from cachetools import LRUCache

from photo_pipeline.domain.photo import Photo, Removal
from photo_pipeline.domain.presets.preset import VERSION
from photo_pipeline.domain.rules.published_texts import shows_filename
from photo_pipeline.domain.rules.removal.trash import SAVED_FIELDS
from photo_pipeline.domain.values.pipeline import PIPELINE
from photo_pipeline.domain.values.status import PhotoStatus
from photo_pipeline.domain.views.summary import Listed, PhotoSummary, list_item
from photo_pipeline.domain.views.visitor import VisitorPhoto
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.mongo.client import Database, Document
from photo_pipeline.storage.mongo.long_values import LongValues
from photo_pipeline.storage.mongo.queries.photo_indexes import NAME_KEY
from photo_pipeline.storage.photos import Selection

MAX_KEPT: Final = 500  # summaries, of about 15 kB each
MAX_KEPT_FOR_VISITORS: Final = 4000  # 80 pages of a public site, with about 9 kB for each photo

_UNUSED_FIELDS: Final = (
    *("timeline", "found", "found_by", "embedded", "text_layers", "texts", "candidate"),
    *("camera", "details", "uploaded_by", "tracestate", NAME_KEY),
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
preset is read, because its version must be computed if it is not stored."""

_WITH_SAVED_STAGES: Final[Document] = SUMMARY_FIELDS | {
    f"{SAVED_FIELDS}.{path}": False for path in SUMMARY_FIELDS if path.startswith("stages.")
}


_READ_FOR_VISITORS: Final = ("camera", "details", "embedded", "text_layers", "texts", NAME_KEY)
_FOR_VISITORS: Final[Document] = {
    **{path: False for path in SUMMARY_FIELDS if path not in _READ_FOR_VISITORS},
    "metadata": False,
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
        self._cache: LRUCache[Hashable, Listed] = LRUCache(MAX_KEPT)
        self._visitors_cache: LRUCache[Hashable, Listed] = LRUCache(MAX_KEPT_FOR_VISITORS)

    async def of(
        self, public_url: PublicUrl, selection: Selection, documents: Sequence[Any]
    ) -> list[Listed]:
        """Return the summaries of the readable *documents*, in the view of *selection*."""
        for_visitors = selection.for_visitors
        make_item = partial(
            list_item,
            public_url=public_url,
            for_visitors=for_visitors,
            for_guests=selection.for_guests,
            shows_owner=selection.shows_owners,
        )
        signer = public_url.signer
        # Plain values, because hashing a dataclass for each photo would slow lists down.
        urls = public_url.text, tuple(signer.secrets), signer.signs_private, signer.expiry()
        variant = urls, selection.share, selection.shows_owners
        cache = self._visitors_cache if for_visitors else self._cache
        summaries = [await self._listed(each.raw, variant, make_item, cache) for each in documents]
        return [each for each in summaries if each]

    async def _listed(
        self,
        encoded: bytes,
        variant: Hashable,
        make_item: Callable[[Photo], PhotoSummary | VisitorPhoto],
        cache: LRUCache[Hashable, Listed],
    ) -> Listed | None:
        cache_key = sha256(encoded).digest(), variant
        if cached := cache.get(cache_key):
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
        name_key = document.get(NAME_KEY, "") if shows_filename(photo) else ""
        listed = Listed(photo.sort_key, make_item(photo), name_key)
        if not can_expire:
            cache[cache_key] = listed
        return listed
