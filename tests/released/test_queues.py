"""The queues of each release keep their arguments, because RabbitMQ refuses any others."""

from released.queues import queue_lines
from released.releases import lines_of


def test_released_queues_are_declared_as_before() -> None:
    released = lines_of("queues.txt")
    assert released
    assert released - set(queue_lines()) == set()
