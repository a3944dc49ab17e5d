"""Logging of the API's background tasks."""

from structlog.testing import capture_logs

from photo_pipeline.api.services.background import BackgroundTasks
from photo_pipeline.errors import BrokerUnavailableError
from support.waiting import DEADLINE_S


async def _fail() -> None:
    raise BrokerUnavailableError("no response")


async def test_an_outage_that_interrupts_many_tasks_is_one_line() -> None:
    background = BackgroundTasks()
    with capture_logs() as lines:
        for number in range(300):
            background.spawn(f"erase {number}", _fail())
        await background.drain(grace_s=DEADLINE_S)
    assert [(line["event"], line["error"]) for line in lines] == [
        ("background.interrupted", "no response")
    ]
