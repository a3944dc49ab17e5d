"""Request a dry run from a worker and wait for its response."""

import asyncio

from aio_pika.abc import AbstractIncomingMessage
from aio_pika.exceptions import PublishError

from photo_pipeline.domain.messages.bodies import TrialAnswer, TrialMessage
from photo_pipeline.domain.photo import utc_now
from photo_pipeline.domain.values.trace_context import Trace
from photo_pipeline.errors import MalformedMessageError, TrialUnansweredError
from photo_pipeline.pipeline.broker.connection import amqp_errors, connect
from photo_pipeline.pipeline.broker.publisher import CONFIRM_TIMEOUT_S, as_message
from photo_pipeline.pipeline.broker.topology import Names


async def ask_worker(url: str, names: Names, message: TrialMessage, trace: Trace) -> TrialAnswer:
    """Send *message* to a worker of its stage and return the response.

    Dry runs are rare, so each call opens a connection, whose end deletes the reply queue.
    Raises BrokerUnavailableError, or TrialUnansweredError if no response arrives in time.
    """
    with amqp_errors():
        async with await connect(url) as connection:
            channel = await connection.channel(on_return_raises=True)
            # Only the first response counts.
            received_bodies: asyncio.Queue[bytes] = asyncio.Queue(maxsize=1)

            async def on_response(response: AbstractIncomingMessage) -> None:
                if not received_bodies.full():
                    received_bodies.put_nowait(response.body)

            reply_queue = await channel.declare_queue(exclusive=True, auto_delete=True)
            await reply_queue.consume(on_response, no_ack=True)
            request = as_message(
                message.encode(),
                photo_id=message.photo_id,
                headers=trace.headers(),
                reply_to=reply_queue.name,
            )
            exchange = await channel.get_exchange(names.work, ensure=False)
            try:
                await exchange.publish(request, message.stage, timeout=CONFIRM_TIMEOUT_S)
            except PublishError as error:
                raise TrialUnansweredError(
                    f"no worker is running for stage {message.stage}"
                ) from error
            limit_s = (message.answer_before - utc_now()).total_seconds()
            return await _first(received_bodies, message.stage, limit_s)


async def _first(responses: asyncio.Queue[bytes], stage: str, limit_s: float) -> TrialAnswer:
    try:
        async with asyncio.timeout(limit_s):
            return TrialAnswer.decode(await responses.get())
    except TimeoutError:
        raise TrialUnansweredError(
            f"no worker for stage {stage} responded within {limit_s:.0f} s"
        ) from None
    except MalformedMessageError as error:
        raise TrialUnansweredError(f"invalid response from a worker for stage {stage}") from error
