"""Observe what ``PHOTO_SAFEGUARDS=true`` refuses and accepts. That value keeps its meaning.

``pin.py`` calls ``safeguards.py SOURCE FILE``. The package of the release is in SOURCE.
``e2e/upgrades/test_released_meanings.py`` compares today's processes with these files.
"""

import asyncio
import json
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from photo_pipeline.tools.embedded.servers import embedded_servers
from support.owners import KEYS, OPERATOR
from support.paths import SAMPLES
from support.servers.processes import Fleet, new_space

PROGRAM = Path(__file__).with_name("safeguards_program.py")
PRESETS = """
default = { resize.sizes = [160], watermark = false, detect = false }
smaller = { resize.sizes = [96], watermark = false, detect = false }
signed = { serve = "signed", resize.sizes = [160], watermark = false, detect = false }
"""


async def observe_safeguards(
    fleet: Fleet, folder: Path, *, service: Path, client: Path
) -> dict[str, Any]:
    """Run the program with the sources *service* and *client*, and return its results by case."""
    presets = folder / "presets.toml"
    presets.write_text(PRESETS)
    settings = {
        "PHOTO_SAFEGUARDS": "true",
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_SIGNING_SECRETS": "a-signing-secret-of-this-test-alone",
        "PHOTO_TRASH_S": "7d",
    }
    api = await fleet.start_api("api,resize,reconcile", source=service, environment=settings)
    call = [sys.executable, PROGRAM, api.url, OPERATOR, SAMPLES / "cat-small.jpg"]
    environment = {**os.environ, "PYTHONPATH": str(client)}
    return json.loads(await asyncio.to_thread(subprocess.check_output, call, env=environment))


async def _record(source: Path, home: Path) -> dict[str, Any]:
    async with (
        embedded_servers(home / "servers") as servers,
        Fleet(new_space(servers, home)) as fleet,
    ):
        return await observe_safeguards(fleet, home, service=source, client=source)


if __name__ == "__main__":
    source, file = map(Path, sys.argv[1:])
    with TemporaryDirectory() as temporary:
        observed = asyncio.run(_record(source, Path(temporary)))
    file.write_text(json.dumps(observed, indent=1, sort_keys=True) + "\n")
