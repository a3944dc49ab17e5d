"""``photo-pipeline submit`` as a user runs it, interrupted and repeated."""

import asyncio
import io
import json
import os
import signal
import sys
from asyncio.subprocess import DEVNULL, Process
from pathlib import Path
from urllib.parse import urlsplit

import psutil
import pytest
from PIL import Image

from photo_pipeline.storage.mongo.client import open_database
from support.servers.processes import Fleet, Space
from support.servers.template import ForkedProcess, fork_command
from support.waiting import until

MAX_MEMORY = 200_000_000
TIMEOUT_S = 900


def make_library(folder: Path, photos: int) -> None:
    for number in range(photos):
        file = folder / f"{number % 7}" / f"IMG_{number // 7:04}.JPG"
        file.parent.mkdir(parents=True, exist_ok=True)
        picture = io.BytesIO()
        Image.new("RGB", (8, 6), (number % 256, number // 256, 0)).save(picture, "JPEG")
        file.write_bytes(picture.getvalue())


@pytest.mark.timeout(3 * TIMEOUT_S)
@pytest.mark.parametrize("photos", [150, pytest.param(5000, marks=pytest.mark.long)])
async def test_interrupted_import_creates_each_photo_once(
    fleet: Fleet, space: Space, tmp_path: Path, photos: int
) -> None:
    library, journal = tmp_path / "library", tmp_path / "import.jsonl"
    make_library(library, photos)
    api = await fleet.start_api()

    async def start(*options: str, forked: bool = True) -> Process | ForkedProcess:
        command = ("submit", str(library), "--background", "--url", api.url, *options)
        if forked:
            with Path(os.devnull).open("wb") as nothing:
                return await fork_command(command, os.environ, nothing.fileno(), nothing.fileno())
        return await asyncio.create_subprocess_exec(
            sys.executable, "-m", "photo_pipeline", *command, stdout=DEVNULL, stderr=DEVNULL
        )

    async def imported(part: float) -> None:
        def enough() -> bool:
            return journal.exists() and journal.read_bytes().count(b"\n") >= part * photos

        await until(enough, within_s=TIMEOUT_S)

    for part, interruption in ((0.2, signal.SIGINT), (0.4, signal.SIGKILL)):
        process = await start("--journal", str(journal))
        await imported(part)
        process.send_signal(interruption)
        assert await process.wait() in (128 + signal.SIGINT, -signal.SIGKILL)
    async with open_database(space.environment["PHOTO_MONGO_URL"]) as database:
        await database["idempotency_keys"].delete_many({})  # as after a day

        process = await start("--journal", str(journal), forked=False)  # to measure its memory
        await imported(0.6)
        api.process.kill()
        await api.process.wait()  # until then it holds the port
        port = str(urlsplit(api.url).port)
        await fleet.start_api(environment={"PHOTO_HTTP_PORT": port})
        await imported(0.9)
        assert psutil.Process(process.pid).memory_info().rss < MAX_MEMORY
        assert await process.wait() == 0

        await database["idempotency_keys"].delete_many({})
        assert await (await start()).wait() == 0, "without the journal"
        stored = [photo["_id"] async for photo in database["photos"].find({}, {"_id": True})]
    records = [json.loads(line) for line in journal.read_text().splitlines()]
    assert len({record["source"] for record in records}) == len(records) == photos
    assert sorted(record["id"] for record in records) == sorted(stored)
