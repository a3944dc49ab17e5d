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

from support.paths import SAMPLES

PHOTO = SAMPLES / "cat-small.jpg"
WITHIN_S = 120
ID = re.compile(r"\b[0-9a-f]{8}(?:-[0-9a-f]{4}){3}-[0-9a-f]{12}\b")


async def _start(*arguments: str | Path, environment: Mapping[str, str]) -> Process:
    command = (sys.executable, "-m", "photo_pipeline", *map(str, arguments))
    return await asyncio.create_subprocess_exec(*command, env=environment, stdout=PIPE)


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
