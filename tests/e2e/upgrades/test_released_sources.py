"""Role processes whose stages and subscribers are those of a release, unchanged.

With them run the examples of its manual: a stage, a built-in subscriber, and a program of its own.
"""

import asyncio
import json
import os
import shutil
import sys
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager, suppress
from pathlib import Path

import aio_pika
import pytest
from aio_pika.exceptions import ChannelClosed

from released.releases import LATEST_FIRST, since
from support.paths import ROOT, SAMPLES
from support.servers.processes import Fleet, Space
from support.waiting import until
from support.webhook_receiver import receiving

REGISTRY = "photo_pipeline/domain/pipeline.py"
EXAMPLES = {'"resize",': '"resize", "monochrome",', '"monitor",': '"monitor", "palette",'}


def _package(release: Path, folder: Path) -> Path:
    """Return today's package with the stages and subscribers of the release."""
    shutil.copytree(ROOT / "src", folder)  # with its byte code, which is renewed where needed
    shutil.copytree(release / "sources", folder / "photo_pipeline", dirs_exist_ok=True)
    if (folder / "photo_pipeline/stages/monochrome.py").exists():
        text = (folder / REGISTRY).read_text()
        for before, after in EXAMPLES.items():
            assert before in text
            text = text.replace(before, after)
        (folder / REGISTRY).write_text(text)
    return folder


@asynccontextmanager
async def _program(path: Path, space: Space, output: Path) -> AsyncIterator[None]:
    """Run the program of the manual, once it listens, and kill it at the end."""
    with output.open("wb") as file:
        process = await asyncio.create_subprocess_exec(
            *(sys.executable, str(path)),
            cwd=output.parent,
            env={**os.environ, **space.environment},
            stdout=file,
        )

    async def listens() -> bool:
        async with await aio_pika.connect(space.environment["PHOTO_AMQP_URL"]) as connection:
            channel = await connection.channel()
            with suppress(ChannelClosed):
                queue = await channel.get_queue(f"{space.prefix}my-subscriber")
                return queue.declaration_result.consumer_count == 1
        return False

    try:
        await until(listens)
        yield
    finally:
        process.kill()
        await process.wait()


@pytest.mark.parametrize("release", LATEST_FIRST)
async def test_released_stages_and_subscribers_take_a_photo_to_its_outcome(
    fleet: Fleet, space: Space, release: Path, tmp_path: Path
) -> None:
    archive, source = tmp_path / "archive", _package(release, tmp_path / "src")
    program, output = release / "sources/my_subscriber.py", tmp_path / "output"
    async with AsyncExitStack() as stack:
        receiver = await stack.enter_async_context(receiving())
        environment = {
            "PHOTO_ARCHIVE_URL": archive.as_uri(),
            "PHOTO_WEBHOOK_URLS": f"{receiver.url}/hook",
            "PHOTO_WEBHOOK_SECRET": "whsec_c2VjcmV0IG9mIDI0IHJhbmRvbSBieXRl",
            "PHOTO_WEBHOOK_ALLOWED_NETWORKS": "127.0.0.1/32",
        }
        if release in since("543e70e"):  # the manual assumes the setting since 0.8.0
            environment["PHOTO_SAFEGUARDS"] = "true"
        if program.exists():
            await stack.enter_async_context(_program(program, space, output))
        api = await fleet.start_api("all", source=source, environment=environment)
        document = await fleet.outcome(api, await fleet.upload(api, SAMPLES / "cat-small.jpg"))
        assert document["status"] == "done", document["error"]
        assert {stage["status"] for stage in document["stages"]} == {"done"}
        names = {rendition["name"] for rendition in document["renditions"]}
        assert {"320", "1280-watermarked"} <= names
        assert document["detection"]["labels"]
        assert len(await until(lambda: receiver.received("/hook"))) == 1
        # The archive writes its status document last.
        assert await until(lambda: list(archive.glob("*/*/*/*/*/status.json")))
        if program.exists():
            assert "/monochrome?" in document["srcset"]["webp"]
            await until(lambda: "palette.found" in api.log.read_text())
            await until(output.read_text)
            assert output.read_text() == "photo.done cat-small.jpg\n"

        async with fleet.http.delete(f"{api.url}/photos/{document['id']}") as response:
            assert response.status == 202
        await fleet.upload(api, SAMPLES / "cat-small.jpg")
        # Release 0.1.0 promised its subscribers no event for a deletion.
        types = ["photo.done", "photo.deleted", "photo.done"]
        if release.name == "68c151b":
            types.remove("photo.deleted")
        calls = await until(lambda: receiver.received("/hook", len(types)))
        assert [json.loads(call.body)["type"] for call in calls] == types
        async with fleet.http.get(f"{api.url}/metrics") as response:
            assert 'photo_outcomes_total{status="deleted"}' not in await response.text()
