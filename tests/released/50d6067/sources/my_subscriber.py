import asyncio, json, logging, os, sqlite3, sys
import aio_pika

logging.getLogger("aiormq").setLevel(logging.CRITICAL)  # no traceback for a lost connection
URL = os.environ.get("PHOTO_AMQP_URL", "amqp://guest:guest@127.0.0.1:5672/")
PREFIX = os.environ.get("PHOTO_TOPOLOGY_PREFIX", "")
QUORUM = {"x-queue-type": "quorum"}


def handle(event: dict, done: sqlite3.Connection) -> None:
    # One transaction: if the work fails, the event is not marked as done.
    with done:
        if done.execute("INSERT OR IGNORE INTO events VALUES (?)", [event["event_id"]]).rowcount:
            print(event["type"], event["photo"]["filename"], flush=True)  # your work


async def listen(done: sqlite3.Connection) -> None:
    async with await aio_pika.connect(URL) as connection:
        channel = await connection.channel()
        await channel.set_qos(prefetch_count=1)
        outcomes = await channel.declare_exchange(
            f"{PREFIX}processed_images", "fanout", durable=True
        )
        queue = await channel.declare_queue(
            f"{PREFIX}my-subscriber", durable=True, arguments=QUORUM
        )
        await queue.bind(outcomes)
        async with queue.iterator() as messages:
            async for message in messages:
                handle(json.loads(message.body), done)
                await message.ack()  # last, so that RabbitMQ redelivers the event after a crash


async def main() -> None:
    done = sqlite3.connect("done.db")
    done.execute("CREATE TABLE IF NOT EXISTS events (id TEXT PRIMARY KEY)")
    while True:  # a lost connection or a failed event ends listen()
        (ended,) = await asyncio.gather(listen(done), return_exceptions=True)
        reason = repr(ended) if ended else "connection lost"
        print("listening again in 1 s:", reason, file=sys.stderr, flush=True)
        await asyncio.sleep(1)


asyncio.run(main())
