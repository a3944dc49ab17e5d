"""Process photos with Celery tasks, one queue per step.

``celery -A bench.peers.celery_tasks worker`` runs the workers. Run as a module, this file queues a
photo for each line of standard input, which has an id and a path.
"""

import os
import sys

from celery import Celery, chain

from bench.peers import tasks

app = Celery("bench", broker=tasks.AMQP_URL)
app.conf.update(
    task_acks_late=True,
    task_ignore_result=True,
    task_reject_on_worker_lost=True,  # otherwise a killed process loses its photo
    task_create_missing_queue_type="quorum",
    broker_transport_options={"confirm_publish": True},
    broker_connection_retry_on_startup=True,
    worker_prefetch_multiplier=int(os.environ["BENCH_PREFETCH"]),
    worker_hijack_root_logger=False,
)
advance = app.task(name="advance")(tasks.advance)


def main() -> None:
    """Queue photos from standard input."""
    for line in sys.stdin:
        photo_id, path = line.rstrip("\n").split(" ", 1)
        steps = [
            advance.si(step, photo_id, path).set(queue=tasks.queue(step)) for step in tasks.STEPS
        ]
        chain(*steps).apply_async()


if __name__ == "__main__":
    main()
