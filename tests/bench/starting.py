"""Measure how long each role takes to become ready, and its idle memory with child processes.

The roles use the default settings, so ``detect`` loads all models.
"""

import argparse
import asyncio
import json
import statistics
import sys
import tempfile
from collections import defaultdict
from pathlib import Path
from typing import Any, Final

import aiohttp

sys.path.insert(0, str(Path(__file__).parents[1]))

from bench.nsfw_model import write_nsfw_model
from bench.ours import in_space
from bench.processes import SOURCE, cpu_ms, pss_mb, running
from photo_pipeline.embedded.servers import embedded_servers

ROUNDS: Final = 5
ROLES: Final = ("api", "resize", "workers", "notify")
FIGURES: Final = ("ready_s", "cpu_s", "idle_mb")


async def measure(sources: dict[str, Path], rounds: int, folder: Path) -> dict[str, Any]:
    """Return medians by source and role; the first round compiles modules and does not count."""
    starts = defaultdict(list)
    async with embedded_servers(folder / "servers") as servers, aiohttp.ClientSession() as http:
        space = in_space(servers, folder, "starting") | {"PHOTO_PRESETS_FILE": ""}
        space["PHOTO_UNSAFE_MODEL"] = write_nsfw_model(folder)
        for tree, source in [*sources.items()] * (rounds + 1):
            own = {**space, "PYTHONPATH": str(source), "PYTHONDONTWRITEBYTECODE": ""}
            for name in ROLES:
                async with running(name, own, http) as role:
                    start = role.cold_start_s, cpu_ms(role.pids) / 1000, pss_mb(role.pids)
                    starts[tree, name].append(start)
    found: dict[str, Any] = defaultdict(dict)
    for (tree, name), (_, *taken) in starts.items():
        medians = (round(statistics.median(values), 2) for values in zip(*taken, strict=True))
        found[tree][name] = dict(zip(FIGURES, medians, strict=True))
        print(f"{tree:8}{name:8}{found[tree][name]}")
    return found


def main() -> None:
    """Measure, print, and write JSON if requested."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--before", type=Path, help="src of another checkout, measured too")
    parser.add_argument("--rounds", type=int, default=ROUNDS)
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    before: Path | None = arguments.before
    sources = {"ours": SOURCE} | ({"before": before.resolve()} if before else {})
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        found = asyncio.run(measure(sources, arguments.rounds, Path(folder)))
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")


if __name__ == "__main__":
    main()
