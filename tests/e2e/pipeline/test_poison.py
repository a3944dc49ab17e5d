"""Photos that kill or hang their decoder and a malformed message do not affect good photos."""

import asyncio
import io
import json
import os
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any

import aio_pika
import aiohttp
import pytest
from aio_pika.abc import AbstractIncomingMessage

from support.outcome_watcher import watching_outcomes
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, RoleProcess, Space
from support.servers.quick_presets import QUICK_PRESETS
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
GOOD = 17
FEW = 3  # of them are done while another one hangs, also on a loaded machine
STAGE_TIMEOUT_S = 6.0  # many times what a stage needs for PHOTO, also on a loaded machine

POISONED = '''
"""Only in a child process, makes resize die or hang if a photo's last bytes say so."""
import sys

if "--stage=resize" in sys.orig_argv:
    import dataclasses, os, time
    from photo_pipeline.pipeline.stages import resize

    transform = resize.STAGE.transform

    def poisoned(inputs, parameters):
        data = bytes(inputs["original"])
        if data.endswith(b"die"):
            os.abort()
        if data.endswith(b"hang"):
            time.sleep(3600)
        return transform(inputs, parameters)

    resize.STAGE = dataclasses.replace(resize.STAGE, transform=poisoned)
'''


@pytest.mark.long
async def test_3_poison_photos_do_not_delay_17_others(
    fleet: Fleet, space: Space, tmp_path: Path
) -> None:
    """The poison photos are uploaded first, so that all others wait behind them.

    One hangs until its time limit, twice. Good photos are done meanwhile.
    """
    (tmp_path / "sitecustomize.py").write_text(POISONED)
    environment = {
        "PYTHONPATH": os.pathsep.join([str(tmp_path), str(ROOT / "src")]),
        "PHOTO_STAGE_TIMEOUT_S": f"{STAGE_TIMEOUT_S:g}",
    }
    async with watching_outcomes(space) as watcher:
        api = await fleet.start_api(environment=QUICK_PRESETS)
        workers = [await fleet.start("resize", environment=environment) for _ in range(3)]
        workers.append(await fleet.start("watermark,detect"))
        names = {f"{os.uname().nodename}-{worker.pid}" for worker in workers}

        mangled = await _upload_and_mangle(fleet, api, space)
        poison = await _upload(fleet, api, [b"die", b"hang"])
        good = await _upload(fleet, api, [b""] * GOOD)
        documents = await fleet.outcomes(api, good)
        assert [document["status"] for document in documents] == ["done"] * GOOD
        assert {s["attempts"] for d in documents for s in d["stages"]} == {1}
        killer, hanger = await fleet.outcomes(api, poison)
        assert sum(d["finished_at"] < hanger["finished_at"] for d in documents) >= FEW
        for document, code in ((killer, "decoder_crashed"), (hanger, "stage_timeout")):
            assert (document["status"], document["error"]["code"]) == ("failed", code)
            assert document["stages"][0]["attempts"] == 2
        assert {s["worker"] for d in (*documents, killer, hanger) for s in d["stages"]} <= {
            *names,
            None,
        }
        assert [worker.process.returncode for worker in workers] == [None] * len(workers)

        letters: list[Any] = []

        async def all_dead() -> bool:
            letters.extend(await watcher.dead("resize"))
            return len(letters) >= 3

        await until(all_dead)
        reasons = {headers["x-error-code"]: body for body, headers in letters}
        assert set(reasons) == {"decoder_crashed", "stage_timeout", "malformed_message"}
        assert reasons["malformed_message"] == _mangle(mangled).encode()
        assert json.loads(reasons["decoder_crashed"])["photo_id"] == killer["id"]
        assert json.loads(reasons["stage_timeout"])["photo_id"] == hanger["id"]


async def _upload(fleet: Fleet, api: RoleProcess, tails: Sequence[bytes]) -> list[str]:
    """Upload a photo for each of *tails*, which are appended to the file."""

    async def one(tail: bytes) -> str:
        form = aiohttp.FormData()
        form.add_field("file", io.BytesIO(PHOTO.read_bytes() + tail), filename=PHOTO.name)
        async with fleet.http.post(f"{api.url}/upload/", data=form) as response:
            assert response.status == 202
            return str((await response.json())["id"])

    return [await one(tail) for tail in tails]


def _mangle(body: str) -> str:
    return body[: len(body) // 2]


async def _upload_and_mangle(fleet: Fleet, api: RoleProcess, space: Space) -> str:
    """Upload a photo and truncate its first message in the queue; return the original message."""
    async with _first_in_line(space) as taken:
        (photo_id,) = await _upload(fleet, api, [b""])
        message = await asyncio.wait_for(taken.get(), 30)
        body = message.body.decode()
        assert json.loads(body)["photo_id"] == photo_id
        work = await message.channel.basic_publish(
            _mangle(body).encode(),
            exchange=f"{space.prefix}photos",
            routing_key="resize",
            properties=message.properties,
        )
        assert work is not None
        await message.ack()
    return body


@asynccontextmanager
async def _first_in_line(space: Space) -> AsyncIterator[asyncio.Queue[AbstractIncomingMessage]]:
    """Take messages from the queue of resize before its workers do."""
    async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
        channel = await connection.channel()
        await channel.set_qos(prefetch_count=1)
        queue = await channel.get_queue(f"{space.prefix}resize", ensure=False)
        taken: asyncio.Queue[AbstractIncomingMessage] = asyncio.Queue()
        await queue.consume(taken.put, arguments={"x-priority": 10})
        yield taken
