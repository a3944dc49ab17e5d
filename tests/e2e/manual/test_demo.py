"""The demo, as a first-time user sees it."""

import asyncio
import json
import os
import re
import signal
import sys
from asyncio.subprocess import PIPE, Process
from collections.abc import Mapping
from pathlib import Path

import pytest

from support.mock_hub import mock_hub
from support.paths import SAMPLES
from support.waiting import until

PHOTO = SAMPLES / "cat-small.jpg"
WITHIN_S = 120
ID = re.compile(r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b")


async def _start(
    *arguments: str | Path, environment: Mapping[str, str], stderr: int | None = None
) -> Process:
    command = (sys.executable, "-m", "photo_pipeline", *map(str, arguments))
    return await asyncio.create_subprocess_exec(
        *command, env=environment, stdout=PIPE, stderr=stderr
    )


async def _output(process: Process) -> str:
    output, _ = await asyncio.wait_for(process.communicate(), WITHIN_S)
    assert process.returncode == 0, output
    return output.decode()


async def _read_until(process: Process, pattern: str) -> tuple[str, re.Match[str]]:
    assert process.stdout is not None
    output = ""
    async with asyncio.timeout(WITHIN_S):
        while line := await process.stdout.readline():
            output += line.decode()
            if found := re.search(pattern, output):
                return output, found
    raise AssertionError(output)


@pytest.mark.long
async def test_submit_recognizes_the_photos_of_the_first_demo(tmp_path: Path) -> None:
    environment = {**os.environ, "PHOTO_HTTP_PORT": "0"}
    data = ("--data", tmp_path / "data")
    serving = await _start("demo", PHOTO, *data, "--keep-serving", environment=environment)
    try:
        output, url = await _read_until(serving, r"serving on (http://\S+),")
        submitted = await _start(
            "submit", PHOTO, "--json", "--url", url[1], environment=environment
        )
        (photo,) = json.loads(await _output(submitted))
    finally:
        serving.send_signal(signal.SIGINT)
        await _output(serving)
    assert photo["status"] == "done"
    assert ID.findall(output) == [photo["id"]]

    # A later demo shows what the present code makes of the photo.
    (later,) = ID.findall(
        await _output(await _start("demo", PHOTO, *data, environment=environment))
    )
    assert later != photo["id"]


async def test_servers_start_during_the_download_and_an_interruption_names_it(
    tmp_path: Path,
) -> None:
    data = tmp_path / "data"
    async with mock_hub("no response") as hub:
        settings = hub.environment(tmp_path) | {"HF_HUB_DOWNLOAD_TIMEOUT": "600"}
        del settings["XDG_CACHE_HOME"]  # the usual cache has MongoDB
        settings["PHOTO_MODELS_DIR"] = str(tmp_path / "models")
        settings["PHOTO_UNDERSTANDING"] = "off"
        environment = os.environ | settings
        demo = await _start("demo", PHOTO, "--data", data, environment=environment, stderr=PIPE)
        try:
            await until((data / "rabbitmq/server.pid").exists, within_s=WITHIN_S)
        finally:
            demo.send_signal(signal.SIGINT)
            _, errors = await asyncio.wait_for(demo.communicate(), WITHIN_S)
    assert demo.returncode == 1
    assert "downloading the models was interrupted" in errors.decode()
    assert not list(data.glob("*/server.pid"))
