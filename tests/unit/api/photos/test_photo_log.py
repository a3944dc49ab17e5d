"""The log names a change truly, and leads from each line about a run to its trace."""

import pytest
from structlog.contextvars import merge_contextvars
from structlog.testing import capture_logs

from photo_pipeline.errors import BrokerUnavailableError
from support.fakes.site import FakeSite, fake_site  # noqa: F401

pytestmark = pytest.mark.mongodb


async def test_move_to_the_trash_is_not_logged_as_an_erasure(site: FakeSite) -> None:
    with capture_logs() as log:
        await site.delete(site.operator)
    events = [line["event"] for line in log if "photo_id" in line]
    assert events == ["photo.deleted", "deletion.published"]


@pytest.mark.parametrize("by_job", [False, True])
async def test_start_of_another_run_is_logged_with_its_trace_id(
    site: FakeSite, *, by_job: bool
) -> None:
    with capture_logs() as log:
        if by_job:
            await site.run_job("reprocess", {"ids": [site.photo.id]}, to="other")
        else:
            await site.json("POST", "/photos/{}/reprocess", 202, json={"preset": "other"})
    trace_ids = {line["event"]: line.get("trace_id") for line in log}
    assert trace_ids["photo.requeued"] == trace_ids["photo.dispatched"] == site.photo.trace.trace_id


async def test_interrupted_dispatch_is_logged_with_its_trace_id(
    site: FakeSite, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def refuse(*_: object, **__: object) -> None:
        raise BrokerUnavailableError("it is down")

    monkeypatch.setattr(site.world.publisher, "work", refuse)
    with capture_logs([merge_contextvars]) as log:
        await site.json("POST", "/photos/{}/reprocess", 202, json={"preset": "other"})
    (line,) = (line for line in log if line["event"] == "background.interrupted")
    assert line["trace_id"] == site.photo.trace.trace_id
