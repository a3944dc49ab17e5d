"""Take photos from the queue of a stage through all consecutive stages of this process.

Each delivery goes through these steps, in this order:

1. consume: parse the message and read the status document
2. load: open the files that the first stage reads
3. transform: run the stages in a child process
4. store: write all renditions durably, and the vector
5. record: update the status document once, with everything that has happened
6. forward: publish the message for the next stage, or the outcome after the last
7. acknowledge

Nothing is acknowledged before its effects are durable. If the worker dies between two steps,
RabbitMQ redelivers the message and the next attempt repeats work or a publish. So everything
downstream must tolerate repeats.

Steps 4 and 5 can overlap step 3. The worker stores files while the last stage runs, and records the
photo's progress during a slow stage, so that clients see it.

The run of a replacement processes a candidate: a new file that becomes the photo's original once
all stages have succeeded (``replacement.py``).
"""

import asyncio
import time
from collections.abc import AsyncGenerator
from contextlib import aclosing, suppress
from dataclasses import dataclass
from functools import partial
from itertools import takewhile
from typing import Final

import structlog

from photo_pipeline import errors
from photo_pipeline.domain.messages.bodies import WorkMessage
from photo_pipeline.domain.photo import DETECT, Photo, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.values.status import STAGE_TRANSITIONS, StageStatus, sources
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.outbox import Outbox
from photo_pipeline.pipeline.worker.attempt import Attempt
from photo_pipeline.pipeline.worker.detection import PendingDetection
from photo_pipeline.pipeline.worker.execution.stage_runner import Results, StageRunner
from photo_pipeline.pipeline.worker.failures import Failures
from photo_pipeline.pipeline.worker.first_runs import FirstRuns
from photo_pipeline.pipeline.worker.pauses import Pauses
from photo_pipeline.pipeline.worker.recorder import Recorder
from photo_pipeline.pipeline.worker.replacement import HasArchive, end_replacement
from photo_pipeline.pipeline.worker.result import AttemptResult
from photo_pipeline.pipeline.worker.run_end import RunEnds
from photo_pipeline.runtime.metrics import Metrics
from photo_pipeline.storage.mongo.blocklist import MongoBlocklist
from photo_pipeline.storage.operations.file_removal import remove_deleted

log = structlog.get_logger()

MAX_STARTS: Final = 15
"""A photo whose stage has started this often without ending probably crashes its worker.

This must stay below the queue's delivery limit. At that limit RabbitMQ dead-letters the message
itself, and the photo's status would never show the failure."""

MAX_RECORD_DELAY_S: Final = 0.25
"""Changes wait at most this long to be recorded together, so most photos need only one update."""

_STARTABLE: Final = sources(STAGE_TRANSITIONS, StageStatus.RUNNING)


@dataclass(frozen=True, slots=True, kw_only=True)
class StageConsumer:
    """Handle the deliveries of the queue of the stage *name*."""

    name: str
    runner: StageRunner
    recorder: Recorder
    blocklist: MongoBlocklist
    outbox: Outbox
    first_runs: FirstRuns
    failures: Failures
    metrics: Metrics
    worker: str
    pauses: Pauses
    has_archive: HasArchive
    max_record_delay_s: float = MAX_RECORD_DELAY_S

    @property
    def _run_ends(self) -> RunEnds:
        return RunEnds(self.recorder, self.blocklist, self.outbox)

    async def __call__(self, delivery: Delivery) -> Settlement:
        try:
            attempt = self._parse(delivery)
        except errors.MalformedMessageError as error:
            return await self.failures.handle_malformed(self.name, delivery, error)
        await self.pauses.outages.rest(self.name)
        with structlog.contextvars.bound_contextvars(
            photo_id=attempt.message.photo_id, stage=self.name, attempt=attempt.message.attempt
        ):
            try:
                result = await self._advance(attempt)
            except Exception as error:  # noqa: BLE001  # failures.handle decides
                if isinstance(error, errors.ServiceUnavailableError):
                    self.pauses.outages.record(
                        attempt.current.stage,
                        error,
                        photo_id=attempt.message.photo_id,
                        owner=attempt.owner,
                        max_retry_s=max(self.failures.retry_delays_s),
                    )
                result = await self.failures.handle(attempt, error)
            if result is AttemptResult.OBSOLETE:
                result = await self._end_obsolete(attempt)
        self._count(attempt, result)
        return Settlement.REQUEUE if result is AttemptResult.RETURNED else Settlement.ACK

    def _parse(self, delivery: Delivery) -> Attempt:
        message = WorkMessage.decode(delivery.body)
        if message.stage != self.name:
            raise errors.MalformedMessageError(f"for stage {message.stage!r}, not {self.name!r}")
        return Attempt(
            message=message,
            trace=delivery.trace,
            redelivered=delivery.redelivered,
            worker=self.worker,
            detection=PendingDetection(self.recorder.photos.vectors, self.blocklist),
        )

    async def _advance(self, attempt: Attempt) -> AttemptResult:
        """Take the photo through its stages, from wherever an earlier attempt has left it."""
        photo = await self._begin(attempt)
        if attempt.is_replacement and not photo.pending_candidate:
            # The candidate is already swapped in or given up, so at most the clean-up is left.
            await self._end_replacement(attempt)
            return attempt.result
        if attempt.stage_status(photo) in _STARTABLE:
            if not attempt.is_replacement and await self.first_runs.replace_if_restricted(photo):
                return AttemptResult.OBSOLETE
            await self._transform(attempt, photo)
            photo = await self._save(attempt)
        match attempt.stage_status(photo):
            case StageStatus.DONE:
                # Forward even if an earlier worker did the stage: it may have died before this.
                await self._forward(attempt, photo)
            case StageStatus.FAILED:
                # An earlier worker may have died before it published the outcome: fail again.
                raise _recorded_failure(photo, attempt.message.stage)
            case _:
                log.info("stage.obsolete", run=photo.run, status=photo.status)
                return AttemptResult.OBSOLETE
        log.info("stage.advanced", result=attempt.result, revision=photo.revision)
        return attempt.result

    async def _begin(self, attempt: Attempt) -> Photo:
        """Start the first stage and return the photo.

        After a redelivery, record the start at once. An earlier worker may have crashed on this
        photo, and only recorded starts count towards MAX_STARTS.
        """
        attempt.start()
        photo = await self.recorder.read(attempt)
        attempt.owner = photo.owner
        if not attempt.redelivered:
            return photo
        photo = await self._save(attempt)
        is_running = attempt.stage_status(photo) is StageStatus.RUNNING
        if is_running and photo.stages[self.name].unended > MAX_STARTS:
            raise errors.CrashLoopError(f"started {MAX_STARTS} times without finishing or failing")
        return photo

    async def _transform(self, attempt: Attempt, photo: Photo) -> None:
        missing_model_error = self.pauses.request_models(photo.preset.stages)
        if missing_model_error and self.name == DETECT:
            raise missing_model_error
        stages = self._stages_to_run(attempt, can_detect=missing_model_error is None)
        if not attempt.is_replacement:
            photo = await attempt.detection.prepare(photo)
        may_retry = attempt.message.attempt <= len(self.failures.retry_delays_s)
        async with aclosing(self.runner.run(photo, stages, may_retry=may_retry)) as run:
            for stage in stages:
                is_last = stage == stages[-1]
                with self.metrics.stage_running.labels(stage).track_inprogress():
                    results = await self._next(run, attempt, last=is_last)
                if not results.reused:
                    self.pauses.outages.end(stage, photo.id)
                attempt.result = AttemptResult.REUSED if results.reused else AttemptResult.DONE
                if not is_last:  # __call__ counts the last stage
                    self._count(attempt, attempt.result)
                await attempt.finish(results, stays=not is_last)

    def _stages_to_run(self, attempt: Attempt, *, can_detect: bool) -> list[str]:
        """Return this stage, and the stages after it that this process can run now."""
        # Only a first attempt runs several stages, so that a retry shows which stage is at fault.
        if attempt.message.attempt != 1 or attempt.redelivered:
            return [self.name]
        runnable_stages = self.runner.stages.keys() - self.pauses.stages
        # During an outage only the stage's own consumer tries the service, after each rest.
        runnable_stages -= self.pauses.outages.stages
        if not can_detect:
            runnable_stages.discard(DETECT)
        later_stages = takewhile(lambda stage: stage in runnable_stages, attempt.message.remaining)
        return [self.name, *later_stages]

    async def _next(self, run: AsyncGenerator[Results], attempt: Attempt, *, last: bool) -> Results:
        """Return the results of the next stage; save earlier progress if it is slow or fails.

        While the *last* stage runs, store the files of earlier stages, so that they add no latency.
        """
        task = asyncio.ensure_future(anext(run))
        try:
            if last:
                await self._store(attempt)
            if attempt.changes:
                oldest_change_age = utc_now() - attempt.changes[0].entry.at
                time_left_s = self.max_record_delay_s - oldest_change_age.total_seconds()
                await asyncio.wait([task], timeout=time_left_s)
                if not task.done():
                    await self._save(attempt)
            return await task
        except Exception:
            # Save the stages that have finished. A single change is only this stage's start.
            if len(attempt.changes) > 1:
                await self._save(attempt)
            raise
        finally:
            if not task.done():
                task.cancel()
                await asyncio.gather(task, return_exceptions=True)

    async def _store(self, attempt: Attempt) -> None:
        if attempt.pictures:
            await self.runner.blobs.write_all(attempt.pictures)
            attempt.pictures = {}

    async def _save(self, attempt: Attempt) -> Photo:
        await self._store(attempt)
        recorded = await self.recorder.apply(attempt, *attempt.changes)
        # The update fails after a moderator's decision or an edit of texts. Repeat it with those.
        while not recorded.applied and await attempt.adapt_to(recorded.photo):
            recorded = await self.recorder.apply(attempt, *attempt.changes)
        if recorded.applied:
            for replaced_key in attempt.mark_saved():
                with suppress(errors.BlobUnavailableError):  # reconcile deletes the file later
                    await self.runner.blobs.delete(replaced_key)
            structlog.contextvars.bind_contextvars(stage=attempt.message.stage)
        return recorded.photo

    async def _forward(self, attempt: Attempt, photo: Photo) -> None:
        """Publish the message for the next unfinished stage, or the outcome after the last."""
        try:
            message = attempt.message.forward()
            while message is not None and photo.stages[message.stage].status is StageStatus.DONE:
                message = message.forward()  # another attempt has taken the photo further
            if message is not None:
                await self.recorder.publisher.work(message, trace=attempt.trace)
                return
            if attempt.is_replacement:
                await self._end_replacement(attempt)
                return
            done = partial(changes.photo_done, run=photo.run)
            photo = await self._run_ends.record(attempt, photo, done)
            await self.recorder.publish_outcome(attempt, photo)
        except errors.RetryableError:
            raise
        except Exception as error:
            raise errors.ForwardFailedError(f"{type(error).__name__}: {error}") from error

    async def _end_replacement(self, attempt: Attempt) -> None:
        await end_replacement(attempt, self._run_ends, self.runner.blobs, self.has_archive)

    async def _end_obsolete(self, attempt: Attempt) -> AttemptResult:
        """Publish the outcome of the message's run; remove the files of a deleted photo."""
        try:
            photo = await self.recorder.photos.get(attempt.message.photo_id)
            await self.recorder.publish_outcome(attempt, photo)
            await remove_deleted(photo, self.recorder.photos, self.runner.blobs)
        except errors.RetryableError as error:
            log.warning("stage.not_ended", error=error.message)
            return AttemptResult.RETURNED
        except errors.UnknownPhotoError:
            pass
        return AttemptResult.OBSOLETE

    def _count(self, attempt: Attempt, result: AttemptResult) -> None:
        stage = attempt.current.stage
        self.metrics.stage_attempts.labels(stage, result).inc()
        self.metrics.stage_seconds.labels(stage).observe(time.monotonic() - attempt.began)


def _recorded_failure(photo: Photo, stage: str) -> errors.StageFailedError:
    error = photo.stages[stage].error
    if error is None:
        return errors.StageFailedError(f"{stage} has failed", errors.StageFailedError.code)
    return errors.StageFailedError(error.message, error.code)
