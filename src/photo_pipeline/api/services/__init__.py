"""The services that request handlers use."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from typing import Final

from aiohttp import web
from structlog.contextvars import bound_contextvars

from photo_pipeline.api.access.end_users.owner_scope import scoped
from photo_pipeline.api.services.background import BackgroundTasks
from photo_pipeline.api.services.pictures.served_photos import ServedPhotos
from photo_pipeline.api.services.pictures.sizes_in_use import SizesInUse
from photo_pipeline.api.services.recent import RecentResponses
from photo_pipeline.api.streaming.change_feed import ChangeFeed
from photo_pipeline.api.streaming.hints import HintRouter
from photo_pipeline.api.streaming.summaries import RecentSummaries
from photo_pipeline.api.streaming.throughput import StageThroughput
from photo_pipeline.domain.messages.bodies import TrialAnswer, TrialMessage
from photo_pipeline.domain.messages.search import AskSearch
from photo_pipeline.domain.photo import Photo
from photo_pipeline.domain.rules.preset_plans import Plans
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.pipeline.broker.topology import Names, Topology
from photo_pipeline.pipeline.outbox import Outbox, RemoveDeadMessages
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.runtime.urls.public_url import PublicUrl
from photo_pipeline.storage.blobs import Blobs, PictureLinks
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses
from photo_pipeline.storage.stores import ScopedStores, Stores


@dataclass(frozen=True, slots=True, kw_only=True)
class Services:
    """Everything that handlers need besides the request.

    ``all_stores`` contains the photos of all owners. Endpoints that accept tokens must use
    ``stores``. If ``picture_links`` is set, clients fetch pictures directly from the storage.
    """

    settings: Settings
    all_stores: Stores
    served: ServedPhotos
    blobs: Blobs
    stage_pauses: MongoStagePauses
    remove_dead_messages: RemoveDeadMessages
    ask_worker: Callable[[TrialMessage, Trace], Awaitable[TrialAnswer]]
    ask_search: AskSearch
    publisher: Publisher
    hint_router: HintRouter
    change_feed: ChangeFeed
    summaries: Callable[[PublicUrl], RecentSummaries]  # shared by the readers with the same URLs
    throughput: StageThroughput
    names: Names
    topology: Topology
    has_archive: Callable[[], Awaitable[bool]]
    needs_recovery: Callable[[], Awaitable[bool]]
    has_moved: Callable[[], bool] = lambda: False  # one reason for ``needs_recovery``
    count_queues: Callable[[Iterable[str]], Awaitable[dict[str, QueueCount]]]
    plans: Plans
    refused_formats: frozenset[str] = frozenset()
    health: Health
    metrics: Metrics
    picture_links: PictureLinks | None = None
    recent: RecentResponses = field(default_factory=RecentResponses)
    sizes_in_use: SizesInUse = field(default_factory=SizesInUse)
    # The tasks that wait for on-demand sizes, by storage key and revision of the photo.
    pending_sizes: dict[tuple[str, int], asyncio.Task[int | None]] = field(default_factory=dict)
    background: BackgroundTasks = field(default_factory=BackgroundTasks)
    stopping: asyncio.Event = field(default_factory=asyncio.Event)

    @property
    def stores(self) -> ScopedStores:
        """The stores, restricted to the owner of the current request if it has a token."""
        return scoped(self.all_stores)

    def publish(self, photo: Photo) -> None:
        """Publish the change that has just led to *photo*, in the background; see ``Outbox``."""
        stores = self.all_stores
        outbox = Outbox(stores.photos, self.blobs, self.publisher, stores.dead_letters)
        with bound_contextvars(trace_id=photo.trace.trace_id):  # for the log of a failure
            self.background.spawn(f"publish {photo.id}", outbox.publish(photo))


SERVICES: Final = web.AppKey("services", Services)
