"""Process photos with aio-pika and Motor alone, as a minimum.

It sends the same messages between the steps (quorum queues, publisher confirms, late acknowledge)
and as many status writes as our own roles, with the same drivers. With the argument ``work`` it
runs one process per queue and worker, as separate roles do; without it, it queues photos from
standard input, as the other peers do.
"""

import asyncio
import multiprocessing
import os
import signal
import sys
from typing import Any, Final

import aio_pika
from aio_pika.abc import AbstractChannel, AbstractIncomingMessage, AbstractQueue
from motor.motor_asyncio import AsyncIOMotorClient
from pamqp.common import FieldTable

from bench.peers import tasks
from bench.turns import WORKERS

QUORUM: Final[FieldTable] = {"x-queue-type": "quorum"}


async def work(step: str, following: str | None) -> None:
    """Process photos in *step* for ever."""
    client: AsyncIOMotorClient[dict[str, Any]] = AsyncIOMotorClient(
        os.environ["BENCH_MONGO_URL"], w="majority", journal=True
    )
    photos = client.get_default_database()["photos"]
    taking, sending = [await aio_pika.connect(tasks.AMQP_URL) for _ in range(2)]
    channel, exchange = await taking.channel(), (await sending.channel()).default_exchange
    await channel.set_qos(int(os.environ["BENCH_PREFETCH"]))

    async def advance(message: AbstractIncomingMessage) -> None:
        photo_id, path = message.body.decode().split(" ", 1)
        # This may block the event loop, because there is one photo at a time.
        tasks.make(step, photo_id, path)
        await photos.find_one_and_update({"_id": photo_id}, tasks.done(step))
        if following is not None:
            await exchange.publish(persistent(message.body), tasks.queue(following))
        await message.ack()

    await (await declared(channel, step)).consume(advance)
    await asyncio.Event().wait()


def persistent(body: bytes) -> aio_pika.Message:
    """Return a message that survives a restart of the broker."""
    return aio_pika.Message(body, delivery_mode=aio_pika.DeliveryMode.PERSISTENT)


async def declared(channel: AbstractChannel, step: str) -> AbstractQueue:
    """Declare the queue of *step*."""
    return await channel.declare_queue(tasks.queue(step), durable=True, arguments=QUORUM)


async def send() -> None:
    """Queue a photo for each line of standard input, which has an id and a path."""
    async with await aio_pika.connect(tasks.AMQP_URL) as connection:
        channel = await connection.channel()
        first, *_ = [await declared(channel, step) for step in tasks.STEPS]
        for line in sys.stdin:
            await channel.default_exchange.publish(persistent(line.strip().encode()), first.name)


def _worker(step: str, following: str | None) -> None:
    asyncio.run(work(step, following))


def main() -> None:
    """Queue photos, or process them until terminated."""
    if sys.argv[1:] != ["work"]:
        asyncio.run(send())
        return
    processes = [
        multiprocessing.Process(target=_worker, args=way, daemon=True)
        for way in zip(tasks.STEPS, (*tasks.STEPS[1:], None), strict=True)
        for _ in range(WORKERS)
    ]
    signal.signal(
        signal.SIGTERM, lambda *_: sys.exit()
    )  # otherwise the children outlive this process
    for process in processes:
        process.start()
    for process in processes:
        process.join()


if __name__ == "__main__":
    main()
