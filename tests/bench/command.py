"""Run a benchmark that starts role processes, as a command."""

import argparse
import asyncio
import json
import signal
import tempfile
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

Measure = Callable[[argparse.Namespace, Path], Coroutine[Any, Any, Any]]


def run_command(parser: argparse.ArgumentParser, measure: Measure) -> None:
    """Call *measure* with the arguments and a temporary folder; ``--json`` saves its results."""
    parser.add_argument("--json", type=Path, help="write the results to this file")
    arguments = parser.parse_args()
    # Stop as after Ctrl+C, because the workers would outlive a killed benchmark.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    with tempfile.TemporaryDirectory(prefix="photo-bench-") as folder:
        found = asyncio.run(measure(arguments, Path(folder)))
    if arguments.json:
        arguments.json.write_text(json.dumps(found, indent=2) + "\n", encoding="utf-8")
