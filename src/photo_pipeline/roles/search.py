"""The role that searches photos by their vectors."""

import asyncio
from collections.abc import AsyncIterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from functools import partial
from typing import Never

import structlog

from photo_pipeline.detectors.models import TEXT_MODELS
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import SearchUnavailableError, StoreUnavailableError
from photo_pipeline.pipeline.broker.topology import SEARCH
from photo_pipeline.pipeline.model_download.download import keep_downloading
from photo_pipeline.roles.consumers import consuming_queue
from photo_pipeline.roles.resources import Resources
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.search.index import VectorIndex
from photo_pipeline.search.live_index import LiveIndex
from photo_pipeline.search.polling import POLL_INTERVAL_S
from photo_pipeline.search.ranking import SearchIndex
from photo_pipeline.search.server import PREFETCH, SearchServer
from photo_pipeline.search.text_model import TextModelProcess
from photo_pipeline.search.vector_math import mean_vector
from photo_pipeline.storage.backends import needing_pgvector
from photo_pipeline.storage.mongo.installation.search_progress import MongoSearchProgress

log = structlog.get_logger()


@asynccontextmanager
async def search_role(resources: Resources) -> AsyncIterator[None]:
    """Load the index and the text model in the background, and respond to requests.

    The process is ready once it takes requests, or at once if it also serves the API.
    """
    settings = resources.settings
    text_model = TextModelProcess(settings.work.models_dir)
    url = settings.search.search_url
    async with AsyncExitStack() as stack:
        if url is None:
            progress = resources.stores.search_progress
            await stack.enter_async_context(run_in_background(_leave_postgres(progress)))
        if settings.work.understanding == "off":
            if url is not None:  # erasures must still remove previously indexed vectors
                await stack.enter_async_context(_index_in_postgres(url, resources))
            yield
            return
        opening = _index_in_memory(resources) if url is None else _index_in_postgres(url, resources)
        index = await stack.enter_async_context(opening)
        resources.metrics.search_lag.set_function(partial(_lag_s, index))
        if settings.work.understanding == "search":
            download = partial(keep_downloading, TEXT_MODELS)
            await stack.enter_async_context(run_in_background(text_model.keep_running(download)))
            watching = resources.health.watching("text model", text_model.check, optional=True)
            stack.enter_context(watching)
        server = SearchServer(
            index=index,
            vectors=resources.stores.photos.vectors,
            embed=text_model.embed,
            publisher=resources.publisher,
            settings=settings.search,
            metrics=resources.metrics,
        )
        resources.search.has_local_replica = True
        await stack.enter_async_context(run_in_background(_consume(server, text_model, resources)))
        yield


def _lag_s(index: SearchIndex) -> float:
    return (utc_now() - index.indexed_until).total_seconds()


@asynccontextmanager
async def _index_in_memory(resources: Resources) -> AsyncIterator[SearchIndex]:
    index = VectorIndex(mean_vector(), resources.settings.search.search_max_photos)
    resources.metrics.search_vectors.labels("indexed").set_function(partial(len, index))
    resources.metrics.search_vectors.labels("evicted").set_function(lambda: index.evicted)
    with ThreadPoolExecutor(1, "index") as thread:
        live = LiveIndex(index, resources.stores.photos.vectors, thread)
        with (
            resources.health.watching("search index", live.check_loaded, needs_broker=True),
            resources.health.watching("search capacity", live.check_capacity, optional=True),
        ):
            async with run_in_background(live.follow()):
                yield live


async def _leave_postgres(progress: MongoSearchProgress) -> None:
    """Let erasures stop waiting for an index in PostgreSQL that is no longer configured."""
    while True:
        with suppress(StoreUnavailableError):
            if await progress.forget():
                remedy = "drop its tables, or set PHOTO_SEARCH_URL for every replica of this role"
                log.warning("search.postgres_abandoned", remedy=remedy)
            return
        await asyncio.sleep(POLL_INTERVAL_S)


@asynccontextmanager
async def _index_in_postgres(url: str, resources: Resources) -> AsyncIterator[SearchIndex]:
    with needing_pgvector():
        from photo_pipeline.search.pgvector_index import open_pgvector_index  # noqa: PLC0415
    async with open_pgvector_index(
        url,
        mean=mean_vector(),
        vectors=resources.stores.photos.vectors,
        progress=resources.stores.search_progress,
        installation=resources.stores.erasures.storage_id,
    ) as index:
        resources.metrics.search_vectors.labels("indexed").set_function(lambda: index.size)
        # The role stays ready without PostgreSQL, because workers need its text model for rules.
        with (
            resources.health.watching("search index", index.check, optional=True),
            resources.health.watching("postgresql", index.check_server, optional=True),
        ):
            yield index


async def _consume(
    server: SearchServer, text_model: TextModelProcess, resources: Resources
) -> Never:
    """Take requests; while the index or the text model loads, leave them to other replicas."""
    queue = resources.names.search
    while True:
        async with AsyncExitStack() as stack:
            # This check fails until the block ends, so a rolling update keeps the old replica until
            # this one consumes. Afterwards, `stack` keeps the consumer running.
            with resources.health.watching("search start-up", _still_loading, needs_broker=True):
                await server.index.wait_until_loaded()
                await text_model.settled.wait()
                consuming = consuming_queue(resources, SEARCH, queue, server, prefetch=PREFETCH)
                await stack.enter_async_context(consuming)
            await text_model.loading.wait()  # then stop consuming, until it is loaded again


async def _still_loading() -> Never:
    raise SearchUnavailableError("takes no requests until the index and the text model are loaded")
