"""Measure all figures of docs/internals/performance.md, or the named parts.

Each part runs in a process of its own and leaves a file in the results folder, so a part that fails
loses no other and can be repeated alone. ``publish.py`` writes these files into the manual.
"""

import argparse
import json
import os
import platform
import signal
import subprocess
import sys
import time
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

import psutil

BENCH: Final = Path(__file__).parent
FOLDER: Final = BENCH.parents[1] / "data" / "bench"
PART_TIMEOUT_S: Final = 1800  # over twice the longest part on two cores
STOP_TIMEOUT_S: Final = 60
VNNI_FLAGS: Final = frozenset({"avx512_vnni", "avx_vnni", "asimddp"})
"""The flags of the int8 dot products that the models use; the last is ARM's."""

_FEW: Final = "--rounds 1 --photos 8"
PARTS: Final = {
    "models": ("system.py models", _FEW),
    "stages": ("stages.py", "--rounds 1 --photos 1"),
    "pipeline": ("system.py pipeline", _FEW),
    "messages": ("system.py messages", _FEW),
    "kinds": ("kinds.py", "--rounds 1"),
    "delivery": ("delivery.py", "--rounds 1 --requests 200 --library 1000"),
    "feed": ("feed.py", "--rounds 1 --requests 4"),
    "first-view": ("first_view.py", "--rounds 1 --photos 1 --widths 640"),
    "formats": ("formats.py", "--photos 1 --widths 640"),
    "picture-quality": ("picture_quality.py", "--photos 1"),
    "preset-costs": ("preset_costs.py", "--photos 1 --rounds 1"),
    "streams": ("streams.py", "--clients 30 --photos 40 --seconds 1"),
    "scaling": ("scaling.py", "--slots 4 --sleep 0.5"),
}
"""The command of each part, and its arguments for ``--quick``."""


def conditions(cpuinfo: str) -> dict[str, Any]:
    """Describe today and this machine, whose /proc/cpuinfo has the text *cpuinfo*."""
    lines = cpuinfo.splitlines()
    models = (line.partition(": ")[2] for line in lines if line.startswith("model name"))
    return {
        "date": datetime.now(UTC).date().isoformat(),
        "cores": os.cpu_count(),
        "processor": next(models, platform.machine()),
        "memory_gib": round(psutil.virtual_memory().total / 2**30),
        "python": platform.python_version(),
        "vnni": not VNNI_FLAGS.isdisjoint(cpuinfo.split()),
    }


def run_part(name: str, folder: Path, *, quick: bool) -> bool:
    """Run the part *name*; return whether it has written new results to *folder*."""
    command, shorter = PARTS[name]
    script, *arguments = f"{command} {shorter if quick else ''}".split()
    unfinished = folder / f"{name}.part"
    source = str(BENCH.parents[1] / "src")
    with subprocess.Popen(
        [sys.executable, BENCH / script, *arguments, "--json", unfinished],
        env=os.environ | {"PYTHONPATH": source, "PYTHONDONTWRITEBYTECODE": ""},
        start_new_session=True,
    ) as process:
        try:
            with suppress(subprocess.TimeoutExpired):
                process.wait(PART_TIMEOUT_S)
        finally:
            _stop(process)
    if process.returncode:
        return False
    found: dict[str, Any] = json.loads(unfinished.read_text(encoding="utf-8"))
    found["conditions"] = conditions(Path("/proc/cpuinfo").read_text(encoding="utf-8"))
    unfinished.write_text(json.dumps(found), encoding="utf-8")
    unfinished.replace(folder / f"{name}.json")
    return True


def _stop(process: subprocess.Popen[bytes]) -> None:
    """Let *process* clean up, then kill what is left of its group, which would slow other parts."""
    process.send_signal(signal.SIGINT)
    with suppress(subprocess.TimeoutExpired):
        process.wait(STOP_TIMEOUT_S)
    with suppress(ProcessLookupError):
        os.killpg(process.pid, signal.SIGKILL)


def main() -> None:
    """Run the parts; exit with an error that names those that failed."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("parts", nargs="*", help=f"default: {' '.join(PARTS)}")
    parser.add_argument("--folder", type=Path, default=FOLDER, help="where the results go")
    parser.add_argument("--quick", action="store_true", help="only check that the parts work")
    arguments = parser.parse_args()
    if unknown := set(arguments.parts) - PARTS.keys():
        parser.error(f"unknown parts: {' '.join(sorted(unknown))}; known: {' '.join(PARTS)}")
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    folder = arguments.folder / "quick" if arguments.quick else arguments.folder
    folder.mkdir(parents=True, exist_ok=True)
    failed = []
    for name in arguments.parts or PARTS:
        print(f"\n== {name}", flush=True)
        start = time.monotonic()
        if not run_part(name, folder, quick=arguments.quick):
            failed.append(name)
        print(f"== {name} took {time.monotonic() - start:.0f} s", flush=True)
    if failed:
        sys.exit(f'failed; repeat with: make bench PARTS="{" ".join(failed)}"')


if __name__ == "__main__":
    main()
