"""The stores that keep their data in the database."""

import asyncio
from dataclasses import dataclass, fields

from photo_pipeline.storage.delivery_log import DeliveryLog
from photo_pipeline.storage.mongo.access.credentials import (
    MongoSessions,
    MongoShares,
    MongoTokens,
    MongoUploadUrls,
)
from photo_pipeline.storage.mongo.access.idempotency import MongoIdempotencyKeys
from photo_pipeline.storage.mongo.access.resumable_uploads import MongoResumableUploads
from photo_pipeline.storage.mongo.access.upload_counts import MongoUploadCounts
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.mongo.deferred_uploads import MongoDeferredUploads
from photo_pipeline.storage.mongo.events.dead_letters import MongoDeadLetters
from photo_pipeline.storage.mongo.events.deliveries import MongoRetries
from photo_pipeline.storage.mongo.events.purges import MongoPurges
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress
from photo_pipeline.storage.mongo.jobs import MongoJobs
from photo_pipeline.storage.mongo.owners.erasures import MongoErasures
from photo_pipeline.storage.mongo.owners.profiles import MongoOwners
from photo_pipeline.storage.mongo.photos import MongoPhotos
from photo_pipeline.storage.mongo.size_uses import MongoSizeUses
from photo_pipeline.storage.owner_views.stores import Batches, Downloads
from photo_pipeline.storage.photos import ScopedPhotos


@dataclass(frozen=True, slots=True, kw_only=True)
class ScopedStores:
    """The stores that every request may use, even a request with an owner's token."""

    photos: ScopedPhotos
    owners: MongoOwners
    tokens: MongoTokens
    shares: MongoShares
    deliveries: DeliveryLog
    idempotency: MongoIdempotencyKeys
    sessions: MongoSessions
    upload_urls: MongoUploadUrls
    resumable_uploads: MongoResumableUploads
    upload_counts: MongoUploadCounts
    downloads: Downloads
    batches: Batches
    dead_letters: MongoDeadLetters
    jobs: MongoJobs
    blocklist: MongoBlocklist
    erasures: MongoErasures
    size_uses: MongoSizeUses
    purges: MongoPurges
    retries: MongoRetries
    search_progress: MongoSearchProgress
    health_reports: MongoHealthReports
    deferred_uploads: MongoDeferredUploads


@dataclass(frozen=True, slots=True, kw_only=True)
class Stores(ScopedStores):
    """One store for each collection. Each must have a method ``ensure_indexes``."""

    photos: MongoPhotos

    async def ensure_indexes(self) -> None:
        """Create the missing indexes of all stores; a failure of one does not stop the others."""
        calls = [getattr(self, field.name).ensure_indexes() for field in fields(self)]
        for result in await asyncio.gather(*calls, return_exceptions=True):
            if isinstance(result, BaseException):
                raise result
