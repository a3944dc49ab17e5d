"""A failure loses no photo: the photo is retried, or fails with a reason."""

import asyncio
import json
import signal
from pathlib import Path

import aio_pika
import psutil

from photo_pipeline.pipeline.broker.topology import Names
from support.outcome_watcher import watching_outcomes
from support.paths import SAMPLES
from support.servers.held_stage import held_at_work
from support.servers.processes import Fleet, Space
from support.servers.quick_presets import QUICK_PRESETS
from support.waiting import DEADLINE_S, until

SMALL = SAMPLES / "cat-small.jpg"


async def test_failed_attempt_returns_through_the_dead_letter_exchange(
    fleet: Fleet, space: Space
) -> None:
    names = Names(space.prefix)
    api = await fleet.start_api("api,watermark,detect", environment=QUICK_PRESETS)
    _, (photo_id,), sandbox = await held_at_work(fleet, api, 1)
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()
        copies = await channel.declare_queue(exclusive=True)
        await copies.bind(names.work, "resize")
        for child in sandbox:
            child.kill()
        retry = await until(lambda: copies.get(fail=False, no_ack=True))
    assert json.loads(retry.body)["photo_id"] == photo_id
    assert retry.headers["x-first-death-queue"] == names.retry(0.2)
    assert retry.headers["x-first-death-reason"] == "expired"
    document = await fleet.outcome(api, photo_id)
    assert document["status"] == "done"
    assert [stage["attempts"] for stage in document["stages"]] == [2, 1, 1]
    (failure,) = (entry for entry in document["timeline"] if entry["type"] == "stage.retrying")
    assert failure["error"]["code"] == "decoder_crashed"


async def test_failed_photo_keeps_its_reason(fleet: Fleet, space: Space, tmp_path: Path) -> None:
    truncated = tmp_path / "truncated.jpg"
    truncated.write_bytes(SMALL.read_bytes()[:20_000])
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api("api,workers,subscribers")
        photo_id = await fleet.upload(api, truncated)
        document = await fleet.outcome(api, photo_id)
        assert document["status"] == "failed"
        assert document["error"]["code"] == "unreadable_image"
        assert document["error"]["stage"] == "resize"
        assert [s["status"] for s in document["stages"]] == ["failed", "pending", "pending"]
        (event,) = await until(watcher.events)
        assert event.type == "photo.failed"

        async def dead() -> list[bytes]:
            # Beside it an event may still wait for its subscriber.
            return (await watcher.left()).get(f"{space.name}.resize.dead", [])

        (letter,) = await until(dead)
        assert json.loads(letter)["photo_id"] == photo_id


async def test_killing_a_busy_stage_loses_no_photo(fleet: Fleet) -> None:
    api = await fleet.start_api("api,watermark,detect", environment=QUICK_PRESETS)
    victim, ids, children = await held_at_work(fleet, api, 3, forked=False)
    victim.kill()
    await victim.process.wait()
    await fleet.start("resize")
    documents = await fleet.outcomes(api, ids)
    assert [d["status"] for d in documents] == ["done"] * 3
    assert max(d["stages"][0]["attempts"] for d in documents) == 2

    def ended() -> bool:
        return all(map(_has_ended, children))

    await until(ended)


def _has_ended(orphan: psutil.Process) -> bool:
    """An orphan stays a zombie until its new parent reaps it, and not every parent does."""
    try:
        return not orphan.is_running() or orphan.status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


async def test_sigterm_finishes_the_current_photo_and_exits_with_0(fleet: Fleet) -> None:
    api = await fleet.start_api("api,watermark,detect", environment=QUICK_PRESETS)
    stage, ids, children = await held_at_work(fleet, api, 4)
    stage.process.send_signal(signal.SIGTERM)
    for child in children:
        child.resume()
    assert await asyncio.wait_for(stage.process.wait(), DEADLINE_S) == 0
    documents = [await fleet.status(api, i) for i in ids]
    standing = {d["stages"][0]["status"] for d in documents}
    assert "running" not in standing
    assert "done" in standing
    await fleet.start("resize")
    documents = await fleet.outcomes(api, ids)
    assert [d["status"] for d in documents] == ["done"] * 4
    assert [d["stages"][0]["attempts"] for d in documents] == [1] * 4, "finished work came again"
    assert await api.terminate() == 0
