"""Handle dry runs: run the stage on a photo, store nothing, and reply with the result."""

import time
from contextlib import aclosing
from dataclasses import dataclass
from datetime import timedelta
from typing import Final

import structlog

from photo_pipeline import __version__
from photo_pipeline.domain.messages.bodies import TrialAnswer, TrialError, TrialMessage
from photo_pipeline.domain.messages.dead_letters.error_origin import fingerprint, origin_of
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import MalformedMessageError
from photo_pipeline.pipeline.broker.deliveries import Delivery, Settlement
from photo_pipeline.pipeline.worker.consumer import StageConsumer
from photo_pipeline.pipeline.worker.retry import stage_error

log = structlog.get_logger()

MAX_CLOCK_SKEW: Final = timedelta(minutes=5)
"""Tolerance for a request's deadline, which the API sets by its own clock."""


@dataclass(frozen=True, slots=True)
class DryRuns:
    """Handle the dry runs in a stage's queue, and pass all other deliveries to *consumer*."""

    consumer: StageConsumer

    async def __call__(self, delivery: Delivery) -> Settlement:
        if delivery.reply_to is None:
            return await self.consumer(delivery)
        try:
            request = TrialMessage.decode(delivery.body)
        except MalformedMessageError:
            return await self.consumer(delivery)
        # A redelivered dry run has probably crashed a worker, so it is dropped.
        if not delivery.redelivered and utc_now() < request.answer_before + MAX_CLOCK_SKEW:
            response = await self._try_stage(request)
            publisher = self.consumer.recorder.publisher
            await publisher.reply(response, to=delivery.reply_to, trace=delivery.trace)
        return Settlement.ACK

    async def _try_stage(self, request: TrialMessage) -> TrialAnswer:
        started = time.monotonic()
        failure = None
        try:
            photo = await self.consumer.recorder.photos.get(request.photo_id)
            async with aclosing(self.consumer.runner.run(photo, [self.consumer.name])) as run:
                await anext(run)
        except Exception as error:  # noqa: BLE001  # any error is the result
            reason = stage_error(error)
            origin = origin_of(error)
            failure = TrialError(
                code=reason.code,
                message=reason.message,
                type=origin.type,
                fingerprint=fingerprint(self.consumer.name, reason.code, origin),
            )
        response = TrialAnswer(
            photo_id=request.photo_id,
            stage=self.consumer.name,
            worker=self.consumer.worker,
            version=__version__,
            work_ms=round((time.monotonic() - started) * 1000),
            error=failure,
        )
        log.info("trial.answered", **response.model_dump(exclude_none=True))
        return response
