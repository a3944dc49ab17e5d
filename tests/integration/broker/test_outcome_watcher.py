"""The check for empty queues, on which the failure tests rely, can fail."""

import aio_pika
import pytest

from support.outcome_watcher import watching_outcomes


async def test_stranded_message_is_reported_and_stays_in_its_queue(space, settings):
    dead = f"{space.prefix}resize.dead"
    async with (
        watching_outcomes(space) as watcher,
        await aio_pika.connect(settings.broker.amqp_url) as connection,
    ):
        await watcher.until_queues_empty()
        channel = await connection.channel()
        await channel.default_exchange.publish(aio_pika.Message(b"stranded"), dead)
        with pytest.raises(AssertionError, match=dead):
            await watcher.until_queues_empty(within_s=0.2)
        assert await watcher.left() == {dead: [b"stranded"]}
