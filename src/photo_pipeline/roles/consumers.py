"""The roles of stages, and what all consumers of a queue share."""

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial

import structlog

from photo_pipeline.detectors.inference.classifier_files import classifier_fingerprint
from photo_pipeline.domain.photo import DETECT, RESIZE
from photo_pipeline.domain.rules.runs.job import JobAction
from photo_pipeline.domain.values.pictures.personal_watermark import WATERMARK
from photo_pipeline.imaging.content_credentials.manifest import Certificate
from photo_pipeline.migrations.read_metadata import ReadMetadata
from photo_pipeline.pipeline.broker.consumer import Usable, consuming
from photo_pipeline.pipeline.broker.deliveries import ConsumerLimits, Handler
from photo_pipeline.pipeline.broker.topology import SIZES, Topology
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.pipeline.stages import load
from photo_pipeline.pipeline.worker.consumer import StageConsumer
from photo_pipeline.pipeline.worker.dry_run import DryRuns
from photo_pipeline.pipeline.worker.execution.phrase_vectors import PhraseVectors
from photo_pipeline.pipeline.worker.execution.stage_runner import StageRunner
from photo_pipeline.pipeline.worker.failures import Failures
from photo_pipeline.pipeline.worker.first_runs import FirstRuns
from photo_pipeline.pipeline.worker.on_demand import Sizes
from photo_pipeline.pipeline.worker.pauses import Pauses
from photo_pipeline.pipeline.worker.recorder import Recorder
from photo_pipeline.pipeline.worker.sandbox.executor import Sandbox, sandbox
from photo_pipeline.reconcile.jobs import runner as jobs
from photo_pipeline.roles.certificate import open_signer
from photo_pipeline.roles.health_reports import report_detectors
from photo_pipeline.roles.resources import Resources
from photo_pipeline.roles.stage_models import StageModels, check_fallbacks
from photo_pipeline.runtime.garbage import keep_freed_memory
from photo_pipeline.runtime.health.checks import service_check
from photo_pipeline.runtime.lifecycle import run_in_background, run_until
from photo_pipeline.runtime.periodic import PeriodicTask, run_periodic_tasks
from photo_pipeline.storage.mongo.installation.health_reports import MongoHealthReports
from photo_pipeline.storage.mongo.installation.state import MongoStagePauses, MongoSubscriberUses

log = structlog.get_logger()


@asynccontextmanager
async def stages_role(
    names: Sequence[str], resources: Resources, stop: asyncio.Event
) -> AsyncIterator[None]:
    """Consume the queues of the stages *names*, which share their child processes.

    These may take minutes to start, so *stop* ends their start.
    """
    keep_freed_memory()
    publisher = resources.publisher
    worker = resources.worker
    work = resources.settings.work
    stages = {name: load(name) for name in names}
    recorder = Recorder(photos=resources.stores.photos, publisher=publisher)
    delays_s = resources.settings.broker.retry_delays_s
    failures = Failures(
        recorder=recorder, publisher=publisher, worker=worker, retry_delays_s=delays_s
    )
    first_runs = _first_runs(resources)
    signer = _open_monitored_signer(resources)
    pauses = Pauses(MongoStagePauses(resources.database), resources.metrics)
    models = StageModels(stages, pauses)
    # The `resize` stage also makes on-demand crops, which may need a watermark.
    in_sandbox = [*names, WATERMARK] if RESIZE in names and WATERMARK not in names else names
    async with AsyncExitStack() as stack:
        executor = await run_until(stop, stack.enter_async_context(sandbox(in_sandbox, work)))
        if executor is None:
            yield
            return
        fingerprint = classifier_fingerprint() if DETECT in stages else None  # caches it, too
        if fingerprint:
            log.info("model.chosen", model=work.unsafe_model, fingerprint=fingerprint)
        if DETECT in stages:
            reports = MongoHealthReports(resources.database, "detectors")
            reporting = report_detectors(
                partial(models.missing_detectors, executor), reports, worker
            )
            await stack.enter_async_context(run_in_background(reporting))
        runner = StageRunner(
            owners=resources.stores.owners,
            stages=stages,
            blobs=resources.blobs,
            executor=executor,
            signer=signer,
            phrase_vectors=PhraseVectors(resources.search.ask),
        )
        for name, stage in stages.items():
            consumer = StageConsumer(
                name=name,
                runner=runner,
                recorder=recorder,
                blocklist=resources.stores.blocklist,
                outbox=_outbox(resources),
                first_runs=first_runs,
                failures=failures,
                metrics=resources.metrics,
                worker=worker,
                pauses=pauses,
                has_archive=partial(_has_archive, resources),
            )
            queue = resources.names.stage_queue(name)
            usable = partial(_require_usable, name, pauses, resources)
            consuming_stage = consuming_queue(
                resources, name, queue, DryRuns(consumer), prefetch=work.concurrency, usable=usable
            )
            await stack.enter_async_context(consuming_stage)
            if not stage.confined:  # a confined stage cannot call a service
                check_service = partial(pauses.outages.check, name)
                stack.enter_context(
                    resources.health.watching(service_check(name), check_service, optional=True)
                )
        if RESIZE in stages:
            await stack.enter_async_context(_making_sizes(executor, resources))
            await stack.enter_async_context(_reading_metadata(executor, resources))
        for name, check in (("models", models.check), ("fallback model", check_fallbacks)):
            watching = resources.health.watching(name, partial(check, executor), optional=True)
            stack.enter_context(watching)
        # Start the download last, so that a shutdown cancels it first.
        await stack.enter_async_context(run_in_background(models.download(executor)))
        yield


def _first_runs(resources: Resources) -> FirstRuns:
    stores = resources.stores
    return FirstRuns(stores.jobs, stores.blocklist, _outbox(resources), resources.worker)


def _outbox(resources: Resources) -> Outbox:
    stores = resources.stores
    return Outbox(stores.photos, resources.blobs, resources.publisher, stores.dead_letters)


def _open_monitored_signer(resources: Resources) -> Certificate | None:
    """Return the signer, if there is one, and add its expiry to the health checks and metrics."""
    signing = resources.settings.signing
    signer = open_signer(signing.c2pa_chain_file, signing.c2pa_key_file)
    if signer is not None:
        resources.health.expires("content credentials", signer.expires)
        expiry = resources.metrics.certificate_expiry.labels("content credentials")
        expiry.set(signer.expires.timestamp())
    return signer


@asynccontextmanager
async def _making_sizes(executor: Sandbox, resources: Resources) -> AsyncIterator[None]:
    """Consume the requests for on-demand sizes, and make the sizes in the background."""
    stores = resources.stores
    sizes = Sizes(
        stores.photos, resources.blobs, executor, stores.size_uses, stores.owners, resources.worker
    )
    resources.metrics.sizes_waiting.set_function(lambda: len(sizes.waiting))
    async with (
        run_in_background(sizes.run()),
        consuming_queue(resources, SIZES, resources.names.sizes, sizes, prefetch=16),
    ):
        yield


@asynccontextmanager
async def _reading_metadata(executor: Sandbox, resources: Resources) -> AsyncIterator[None]:
    """Run the jobs that read metadata; only a stage has the sandbox that parses originals."""
    photos = resources.stores.photos
    action = ReadMetadata(_outbox(resources), executor.read_metadata)
    runner = jobs.JobRunner(
        jobs=resources.stores.jobs,
        photos=photos,
        actions={JobAction.READ_METADATA: action},
        process=resources.worker,
        role=RESIZE,
    )
    task = PeriodicTask("metadata jobs", jobs.INTERVAL_S, runner.run)
    async with run_in_background(run_periodic_tasks([task], asyncio.Event())):
        yield


async def _has_archive(resources: Resources) -> bool:
    if resources.settings.archive.archive_url is not None:  # its role may not have started yet
        return True
    return await MongoSubscriberUses(resources.database).last("archive") is not None


async def _require_usable(stage: str, pauses: Pauses, resources: Resources) -> None:
    await pauses.require_running(stage)
    await resources.blobs.require_usable()


@asynccontextmanager
async def consuming_queue(
    resources: Resources,
    name: str,
    queue: str,
    handler: Handler,
    *,
    prefetch: int,
    usable: Usable | None = None,
    topology: Topology | None = None,
) -> AsyncIterator[None]:
    """Call *handler* with every delivery of *queue*, and report the consumer's health.

    If *queue* is not part of the default topology, pass the *topology* that declares it.
    """
    settings = resources.settings
    async with consuming(
        settings.broker.amqp_url,
        queue,
        handler,
        name=f"{name}@{resources.worker}",
        topology=topology or resources.topology,
        limits=ConsumerLimits(
            prefetch=prefetch,
            handling_s=settings.work.handling_s,
            grace_s=settings.process.shutdown_grace_s,
        ),
        writable=resources.publisher.writable,
        usable=usable,
        declarations=resources.declarations,
    ) as consumer:
        with resources.health.watching(f"{name} consumer", consumer.check, needs_broker=True):
            yield
