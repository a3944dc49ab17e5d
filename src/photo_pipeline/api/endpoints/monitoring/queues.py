"""Show the state of every queue of the pipeline, and pause stages."""

import asyncio
from collections import Counter
from collections.abc import Mapping
from datetime import datetime

import structlog
from aiohttp import web
from pydantic import BaseModel, Field

from photo_pipeline import errors
from photo_pipeline.api.access.rules import OPERATE
from photo_pipeline.api.contract.endpoint import Endpoint, Response
from photo_pipeline.api.contract.parts import NO_STORE, OPERATION, in_path, json_body
from photo_pipeline.api.endpoints import API_DOCS, EndpointDoc
from photo_pipeline.api.services import SERVICES, Services
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.pipeline.broker.missing_roles import missing_roles
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.runtime.health.checks import FailedCheck
from photo_pipeline.runtime.http.problems import json_response
from photo_pipeline.runtime.http.validation import BODY_BYTES, read_body
from photo_pipeline.runtime.text.user_input import parse_word
from photo_pipeline.storage.estimates import EXACT_UP_TO
from photo_pipeline.storage.mongo.events.purges import PurgeBacklog

log = structlog.get_logger()


class StageQueue(BaseModel):
    """The queue of a stage, and the photos at this stage."""

    stage: str = Field(description="The stage's name.")
    paused: bool = Field(description="Whether an operator has paused this stage.")
    queue: str = Field(description="The queue's name in RabbitMQ.")
    ready: int = Field(description="Messages that wait in the queue.")
    running: int = Field(description="Photos that workers are processing.")
    retrying: int = Field(description="Photos that wait for another attempt.")
    dead: int = Field(description="Dead letters.")
    consumers: int = Field(description="How many consumers the queue has.")
    rate: float = Field(description="Photos finished per second, over the last minute.")
    oldest_s: float | None = Field(
        description="How many seconds the oldest queued photo has waited for its first attempt."
    )


class SubscriberQueue(BaseModel):
    """The queue of a subscriber to the outcomes."""

    subscriber: str = Field(description="The subscriber's name.")
    queue: str = Field(description="The queue's name in RabbitMQ.")
    ready: int = Field(description="Events that wait in the queue.")
    retrying: int = Field(
        description="Events that wait for another attempt; each webhook URL counts separately. "
        "While a cache is failing, `notify` also counts the pending purges."
    )
    dead: int = Field(description="Dead letters.")
    consumers: int = Field(description="How many consumers the queue has.")


class OwedPurges(BaseModel):
    """The purges that caches have not accepted yet. Without a purge URL, there are none."""

    owed: int = Field(description="Photos that wait for a purge or for its repetition.")
    oldest_s: float | None = Field(description="How many seconds the oldest has waited.")
    error: str | None = Field(description="Why a cache did not accept the latest request.")


class BackgroundUploads(BaseModel):
    """The uploads that wait for their turn, and are in no queue yet."""

    photos: int = Field(
        description="Uploads with `background=true`, and those that wait for earlier uploads of "
        "their owner."
    )
    oldest_s: float | None = Field(description="How many seconds the oldest has waited.")


class Queues(BaseModel):
    """All queues; stages in the order of the pipeline."""

    stages: list[StageQueue] = Field(description="One item for each stage.")
    subscribers: list[SubscriberQueue] = Field(description="One item for each subscriber.")
    background: BackgroundUploads
    purges: OwedPurges
    failed_checks: list[FailedCheck] = Field(
        description="The checks of `/readyz` that fail in any process, up to 30 seconds ago."
    )
    missing_roles: list[str] = Field(
        description="Lists `reconcile` if no process with that role is ready, and likewise "
        "`search` if the API has `PHOTO_UNDERSTANDING=search`."
    )


@Endpoint("GET /queues", OPERATE, OPERATION)
async def get_queues(request: web.Request) -> web.Response:
    """Show the queues."""
    services = request.app[SERVICES]
    queue_counts = await services.count_queues(_queue_names(services))
    stages = await _stage_queues(services, queue_counts)
    background = await services.all_stores.photos.background_backlog()
    purges = await services.stores.purges.backlog()
    subscribers = await _subscriber_queues(services, queue_counts, purges)
    failed_checks = await services.stores.health_reports.failed_checks()
    queues = Queues(
        stages=stages,
        subscribers=subscribers,
        background=BackgroundUploads(
            photos=background.photos, oldest_s=_seconds_since(background.oldest)
        ),
        purges=OwedPurges(
            owed=purges.pending, oldest_s=_seconds_since(purges.oldest), error=purges.error
        ),
        failed_checks=failed_checks,
        missing_roles=missing_roles(
            services.names, queue_counts, failed_checks, services.settings.work
        ),
    )
    return json_response(queues)


def _queue_names(services: Services) -> list[str]:
    """Return the RabbitMQ queues whose counts the response needs."""
    names = services.names
    stages = services.plans.pipeline
    subscribers = services.topology.subscribers
    routing_keys = [*stages, *map(names.subscriber_key, subscribers)]
    return [
        *map(names.stage_queue, stages),
        *map(names.subscriber_queue, subscribers),
        *map(names.dead_queue, routing_keys),
        names.dead_files,
        names.search,
    ]


async def _stage_queues(
    services: Services, queue_counts: Mapping[str, QueueCount]
) -> list[StageQueue]:
    """Combine RabbitMQ's *queue_counts* with the numbers in MongoDB, for each stage."""
    names = services.names
    photos = services.all_stores.photos
    stages = services.plans.pipeline
    photo_counts, paused_stages = await asyncio.gather(
        photos.standings(), services.stage_pauses.paused()
    )
    oldest_times = await asyncio.gather(*map(photos.oldest_waiting, stages))
    items = []
    for stage, oldest_queued_at in zip(stages, oldest_times, strict=True):
        queue = names.stage_queue(stage)
        item = StageQueue(
            stage=stage,
            paused=stage in paused_stages,
            queue=queue,
            ready=queue_counts[queue].ready,
            running=photo_counts.get((stage, StageStatus.RUNNING), 0),
            retrying=photo_counts.get((stage, StageStatus.RETRYING), 0),
            dead=queue_counts[names.dead_queue(stage)].ready,
            consumers=queue_counts[queue].consumers,
            rate=services.throughput.per_second(stage),
            oldest_s=_seconds_since(oldest_queued_at),
        )
        items.append(item)
    return items


async def _subscriber_queues(
    services: Services, queue_counts: Mapping[str, QueueCount], purges: PurgeBacklog
) -> list[SubscriberQueue]:
    """Combine RabbitMQ's *queue_counts* with the retries in MongoDB, for each subscriber."""
    names = services.names
    retry_counts = Counter(await services.stores.retries.counts())
    if purges.error:  # while a CDN refuses purges, the pending purges count as retries
        retry_counts[names.subscriber_key("notify")] += purges.pending
    items = []
    for subscriber in services.topology.subscribers:
        queue = names.subscriber_queue(subscriber)
        routing_key = names.subscriber_key(subscriber)
        item = SubscriberQueue(
            subscriber=subscriber,
            queue=queue,
            ready=queue_counts[queue].ready,
            retrying=retry_counts[routing_key],
            dead=queue_counts[names.dead_queue(routing_key)].ready,
            consumers=queue_counts[queue].consumers,
        )
        items.append(item)
    return items


class Pause(BaseModel, frozen=True, extra="forbid"):
    """Whether a stage is paused."""

    paused: bool


class StagePause(BaseModel):
    """Whether this stage is paused."""

    stage: str
    paused: bool


@Endpoint("POST /queues/{stage}", OPERATE, OPERATION)
async def pause_stage(request: web.Request) -> web.Response:
    """Pause or resume a stage."""
    body = await read_body(request, Pause)
    services = request.app[SERVICES]
    raw = request.match_info["stage"]
    try:
        stage = parse_word(raw, services.plans.pipeline)
    except ValueError as error:
        raise errors.UnknownStageError(f"unknown stage {raw!r}: {error}") from None
    pauses = services.stage_pauses
    if body.paused:
        await pauses.pause(stage)
    else:
        await pauses.resume(stage)
    log.info("stage.switched", stage=stage, paused=body.paused)
    return json_response(StagePause(stage=stage, paused=body.paused))


def _seconds_since(time: datetime | None) -> float | None:
    if time is None:
        return None
    age = utc_now() - time
    return max(age.total_seconds(), 0)


API_DOCS[get_queues] = EndpointDoc(
    "Return the queue of each stage, in the order of the pipeline, and of each subscriber, "
    "the uploads that wait for their turn, the pending purges, the failed health checks of all "
    "processes, and missing roles. `ready`, `dead` and `consumers` come from RabbitMQ, the other "
    "counts from MongoDB. Counts of retrying events, background uploads and purges stop at "
    f"{EXACT_UP_TO:,}. `rate` is based on the changes that this API process saw in the last "
    "minute.",
    responses={200: Response("The queues.", Queues, NO_STORE)},
    errors=(errors.BrokerUnavailableError,),
)
API_DOCS[pause_stage] = EndpointDoc(
    "Pause or resume a stage. The change reaches all workers within seconds. They finish the "
    "photos that they are processing; others wait in the queue, and uploads are accepted. A "
    "pause lasts until the stage is resumed, even if workers restart.",
    parameters=(in_path("stage", "The name of a stage.", "detect"),),
    body=json_body(Pause, BODY_BYTES, pause={"paused": True}, resume={"paused": False}),
    responses={200: Response("The new state.", StagePause)},
    errors=(errors.UnknownStageError,),
)
