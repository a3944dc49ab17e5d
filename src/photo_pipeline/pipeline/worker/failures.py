"""Retry, postpone or dead-letter the message of a failed attempt, as ``retry.py`` decides."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass

import structlog

from photo_pipeline import errors
from photo_pipeline.domain.messages.bodies import describe_body
from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint, origin_of
from photo_pipeline.domain.photo import StageError, utc_now
from photo_pipeline.domain.rules import changes
from photo_pipeline.domain.rules.changes import Change
from photo_pipeline.domain.rules.runs.replacing import candidate_failed
from photo_pipeline.domain.values.status import StageStatus
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.broker.publisher import Publisher
from photo_pipeline.pipeline.worker.attempt import Attempt
from photo_pipeline.pipeline.worker.dead_letter_headers import dead_letter_headers
from photo_pipeline.pipeline.worker.recorder import Recorder
from photo_pipeline.pipeline.worker.result import AttemptResult
from photo_pipeline.pipeline.worker.retry import GiveUp, Retry, decide

log = structlog.get_logger()


@dataclass(frozen=True, slots=True, kw_only=True)
class Failures:
    """Handle failed attempts of any stage."""

    recorder: Recorder
    publisher: Publisher
    worker: str
    retry_delays_s: Sequence[float]

    async def handle(self, attempt: Attempt, error: Exception) -> AttemptResult:
        """Retry, postpone or dead-letter the message.

        If that fails too, because RabbitMQ or MongoDB is down, the result is RETURNED.
        """
        number = attempt.message.attempt
        crashes = attempt.message.crashes
        try:
            match decide(error, attempt=number, crashes=crashes, delays_s=self.retry_delays_s):
                case Retry() as retry:
                    return await self._retry(attempt, retry, error)
                case GiveUp(reason):
                    return await self._fail(attempt, reason, error)
        except (errors.RetryableError, errors.UnroutableError) as handling_error:
            # Unroutable: one of our queues was deleted; reconnecting declares it again.
            log.warning("stage.returned", error=str(handling_error), cause=str(error))
            return AttemptResult.RETURNED
        except Exception as handling_error:
            # The failure cannot be recorded, for example because the status document is invalid.
            # Requeueing would repeat that for ever, so keep the message as a dead letter.
            log.exception("stage.unhandled", error=str(handling_error), cause=str(error))
            try:
                await self._dead_letter(attempt, handling_error)
            except Exception as publish_error:  # noqa: BLE001  # never lose the message
                log.warning("stage.returned", error=str(publish_error), cause=str(handling_error))
                return AttemptResult.RETURNED
            return AttemptResult.UNHANDLED

    async def _retry(self, attempt: Attempt, retry: Retry, error: Exception) -> AttemptResult:
        reason = retry.error
        delay_s = retry.delay_s
        is_retry = retry.result is AttemptResult.RETRYING
        event = "stage.retrying" if is_retry else "stage.postponed"
        log.warning(event, code=reason.code, error=reason.message, delay_s=delay_s)
        if is_retry:  # a postponement does not show in the status document
            early_result = await self._record(attempt, changes.stage_retrying, reason, error)
            if early_result is not None:
                return early_result
        message = attempt.message.again(attempt=retry.attempt, crashes=retry.crashes)
        await self.publisher.work(message, delay_s=delay_s, trace=attempt.trace)
        return retry.result

    async def _fail(self, attempt: Attempt, reason: StageError, error: Exception) -> AttemptResult:
        """Record the failure, publish the outcome, and keep the message as a dead letter.

        An earlier worker may have done any of these steps before it died.
        """
        log.error("stage.failed", code=reason.code, error=reason.message)
        if attempt.is_replacement:
            return await self._fail_candidate(attempt, reason, error)
        with suppress(errors.UnknownPhotoError):  # then there is no status to record
            if early_result := await self._record(attempt, changes.stage_failed, reason, error):
                return early_result
            stage = attempt.message.stage
            cause = fingerprint(stage, reason.code, origin_of(error))
            change = changes.photo_failed(
                reason, stage, fingerprint=cause, at=utc_now(), run=attempt.message.run
            )
            recorded = await self.recorder.apply(attempt, change)
            await self.recorder.publish_outcome(attempt, recorded.photo)
        await self._dead_letter(attempt, error)
        return AttemptResult.FAILED

    async def _fail_candidate(
        self, attempt: Attempt, reason: StageError, error: Exception
    ) -> AttemptResult:
        """Give up the new file that was to replace the photo's original.

        That file will be deleted, so a dead letter could not be replayed.
        """
        change = candidate_failed(reason, attempt.message.stage)
        recorded = await self.recorder.apply(attempt, *attempt.pending_start, change)
        if recorded.applied:
            # Publish the message again. Its consumer sees the failure, and ends the run.
            await self.publisher.work(attempt.message, trace=attempt.trace)
            return AttemptResult.FAILED
        if recorded.photo.finished_at or recorded.photo.run != attempt.message.run:
            return AttemptResult.OBSOLETE  # the run has ended, and its file is gone
        await self._dead_letter(attempt, error)  # the failure could not be recorded
        return AttemptResult.UNHANDLED

    async def _record(
        self,
        attempt: Attempt,
        make_change: Callable[..., Change],
        reason: StageError,
        error: Exception,
    ) -> AttemptResult | None:
        """Record the failure and return None, or return a result if the failure no longer matters.

        If the stage is already done, either this attempt could not forward the photo, or a
        duplicate delivery succeeded. The message is then requeued, so that the consumer forwards
        the photo. Only ForwardFailedError, which is permanent, fails such a photo.
        """
        change = make_change(
            attempt.message.stage,
            error=reason,
            attempt=attempt.message.attempt,
            worker=attempt.worker,
            at=utc_now(),
        )
        recorded = await self.recorder.apply(attempt, *attempt.pending_start, change)
        photo = recorded.photo
        match attempt.stage_status(photo):
            case None:
                return AttemptResult.OBSOLETE
            case StageStatus.DONE if not isinstance(error, errors.ForwardFailedError):
                log.info("stage.not_forwarded", revision=photo.revision)
                return AttemptResult.RETURNED
        return None

    async def _dead_letter(self, attempt: Attempt, error: Exception) -> None:
        message = attempt.message
        headers = dead_letter_headers(
            error, worker=self.worker, trace=attempt.trace, attempt=message.attempt
        )
        await self.publisher.dead_letter(
            message.encode(),
            key=message.stage,
            message_id=f"{message.photo_id}:{message.run}:{message.stage}:dead",
            photo_id=message.photo_id,
            headers=headers,
        )

    async def handle_malformed(
        self, stage: str, delivery: Delivery, error: errors.MalformedMessageError
    ) -> Settlement:
        """Dead-letter a message that cannot be parsed, so that it never blocks the queue."""
        log.error("message.malformed", error=error.message, **describe_body(delivery.body))
        headers = dead_letter_headers(error, worker=self.worker, trace=delivery.trace)
        try:
            await self.publisher.dead_letter(
                delivery.body,
                key=stage,
                message_id=delivery.message_id,
                photo_id=delivery.correlation_id,
                headers=headers,
            )
        except Exception as publish_error:  # noqa: BLE001  # never lose the message
            log.warning("message.returned", error=str(publish_error))
            return Settlement.REQUEUE
        return Settlement.ACK
