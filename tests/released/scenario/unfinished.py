"""Leave the work that a stopped release has not finished: events, runs and a job."""

import json
from collections import deque
from typing import Any

import aio_pika
from aiohttp import web

from released.pictures import large_picture, sample
from released.scenario.library import Photos
from released.scenario.processing import RUN_TWICE
from support.servers.processes import RoleProcess, Space
from support.waiting import until
from support.webhook_receiver import Receiver

ALWAYS_FULL: dict[str, Any] = {"x-max-length": 0, "x-overflow": "reject-publish"}


async def miss_a_webhook(photos: Photos, receiver: Receiver) -> None:
    """Wait for the earlier webhooks; then let one of two receivers miss that of ``late``."""

    def has_called(name: str, runs: int) -> bool:
        calls = [call for call in receiver.calls if photos.ids[name].encode() in call.body]
        paths = [call.path for call in calls if json.loads(call.body)["type"] == "photo.done"]
        return paths.count("/heard") == runs <= paths.count("/missed")

    for name in ("hidden_late", "credited_late"):  # ``leave_runs`` changes them
        await photos.add(name, sample("cat-small.jpg"))
    await until(lambda: all(has_called(name, 2) for name in RUN_TWICE))
    await until(lambda: has_called("hidden_late", 1) and has_called("credited_late", 1))

    receiver.responses["/missed"] = deque(web.Response(status=500) for _ in range(100))
    await photos.add("late", sample("cat-small.jpg"))
    await until(lambda: has_called("late", 1))


async def refuse_an_event(photos: Photos, space: Space, process: RoleProcess) -> None:
    """Finish a photo while a listener's queue is full, and stop *process*."""
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()
        full = await channel.declare_queue(exclusive=True, arguments=ALWAYS_FULL)
        await full.bind(f"{space.prefix}processed_images")
        await photos.add("refused", sample("cat-small.jpg"), preset="signed")
        await photos.finish("refused")
        await process.terminate()


async def leave_runs(photos: Photos) -> None:
    """Change and upload photos while only an API runs, which queues one upload for each owner."""
    await photos.api.json(photos.path("hidden_late"), "PATCH", json={"private": True})
    await photos.api.json(photos.path("credited_late"), "PATCH", json={"creator": "Ann Lee"})
    for name in ("waiting", "deferred"):
        await photos.add(name, sample("cat-small.jpg"), owner="max")
    assert (await photos.api.json(photos.path("deferred")))["waits_for"] == "other photos"

    picture = large_picture("olive")
    await photos.add("own_text_queued", picture, preset="own-text")
    assert await photos.api.replace_file(photos.ids["own_text_replacing"], picture) == 202


async def pause_a_job(photos: Photos) -> str:
    """Create a paused job that would give a photo the site's own watermark; return its id."""
    terms = {"id": photos.ids["in_paused_job"]}
    job = await photos.api.start_job("reprocess", terms, to="own-text", state="paused")
    return job["id"]
