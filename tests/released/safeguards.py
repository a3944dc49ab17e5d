"""Observe what each value of ``PHOTO_SAFEGUARDS`` refuses and accepts. A value keeps its meaning.

``pin.py`` calls ``safeguards.py SOURCE FOLDER``. The package of the release is in SOURCE.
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

NAMES = {"true": "safeguards", "0.9": "safeguards_0_9", "0.10": "safeguards_0_10"}
"""Each value has the program NAME_program.py, whose results a release keeps in NAME.json."""
PRESETS = """
default = { resize.sizes = [160], watermark = false, detect = false }
smaller = { resize.sizes = [96], watermark = false, detect = false }
signed = { serve = "signed", resize.sizes = [160], watermark = false, detect = false }
"""


def results_file(release: Path, value: str) -> Path:
    return release / f"{NAMES[value]}.json"


async def observe_safeguards(
    fleet: Fleet, folder: Path, value: str, *, service: Path, client: Path
) -> dict[str, Any]:
    """Run the program for *value* with the sources *service* and *client*; return its results."""
    presets = folder / "presets.toml"
    presets.write_text(PRESETS)
    settings = {
        "PHOTO_SAFEGUARDS": value,
        "PHOTO_PRESETS_FILE": str(presets),
        "PHOTO_API_KEYS": KEYS,
        "PHOTO_SIGNING_SECRETS": "a-signing-secret-of-this-test-alone",
        "PHOTO_TRASH_S": "7d",
    }
    api = await fleet.start_api("api,resize,reconcile", source=service, environment=settings)
    program = Path(__file__).with_name(f"{NAMES[value]}_program.py")
    call = [sys.executable, program, api.url, OPERATOR, SAMPLES / "cat-small.jpg"]
    environment = {**os.environ, "PYTHONPATH": str(client)}
    return json.loads(await asyncio.to_thread(subprocess.check_output, call, env=environment))


async def _record(source: Path, home: Path, value: str) -> dict[str, Any]:
    async with (
        embedded_servers(home / "servers") as servers,
        Fleet(new_space(servers, home)) as fleet,
    ):
        return await observe_safeguards(fleet, home, value, service=source, client=source)


if __name__ == "__main__":
    source, release = map(Path, sys.argv[1:])
    manual = (source.parent / "docs/reference/safeguards.md").read_text()
    for known_value in [value for value in NAMES if f"{value}`" in manual]:
        with TemporaryDirectory() as temporary:
            observed = asyncio.run(_record(source, Path(temporary), known_value))
        text = json.dumps(observed, indent=1, sort_keys=True)
        results_file(release, known_value).write_text(f"{text}\n")
