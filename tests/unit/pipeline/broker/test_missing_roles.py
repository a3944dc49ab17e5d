"""Which roles count as missing."""

import pytest

from photo_pipeline.pipeline.broker.missing_roles import missing_roles
from photo_pipeline.pipeline.broker.queue_counts import QueueCount
from photo_pipeline.pipeline.broker.topology import Names
from photo_pipeline.runtime.health.checks import FailedCheck
from photo_pipeline.runtime.settings import read_settings


@pytest.mark.parametrize(
    ("understanding", "consumers", "failing", "expected"),
    [
        ("search", 1, [], []),
        ("search", 0, ["models"], ["reconcile", "search"]),
        ("tags", 0, [], ["reconcile"]),
        ("search", 0, ["start-up"], []),
        ("search", 0, ["search start-up"], ["reconcile"]),
        ("search", 0, ["search consumer"], ["reconcile"]),
        ("search", 0, ["filing consumer"], ["search"]),
    ],
)
def test_role_without_a_consumer_is_missing_unless_optional_or_waiting(
    understanding: str, consumers: int, failing: list[str], expected: list[str]
) -> None:
    names = Names("")
    count = QueueCount(ready=0, consumers=consumers)
    counts = {names.dead_files: count, names.search: count}
    failures = [FailedCheck(check=check, reason="why", processes=["host-1"]) for check in failing]
    settings = read_settings({"PHOTO_UNDERSTANDING": understanding})
    assert missing_roles(names, counts, failures, settings.work) == expected
