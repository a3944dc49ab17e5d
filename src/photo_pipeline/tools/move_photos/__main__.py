"""Run one step of a move: ``python -m photo_pipeline.tools.move_photos STEP URL``."""

import argparse
import asyncio
import os
import signal
from pathlib import Path
from typing import Final

from photo_pipeline.errors import PhotoPipelineError
from photo_pipeline.running.lifecycle import SIGNAL_EXIT_BASE
from photo_pipeline.running.log import set_up_logging
from photo_pipeline.settings import ProcessSettings
from photo_pipeline.tools.backup.programs import show
from photo_pipeline.tools.move_photos.steps import STEPS, Move

VOLUME: Final = Path("/var/lib/photo-pipeline/photos")


def main() -> int:
    parser = argparse.ArgumentParser(prog="python -m photo_pipeline.tools.move_photos")
    parser.add_argument("step", choices=STEPS)
    parser.add_argument("url", help="the future PHOTO_STORAGE_URL")
    parser.add_argument("--volume", type=Path, default=VOLUME, help="default: %(default)s")
    arguments = parser.parse_args()
    # In a container, PID 1 ignores signals without a handler. A step needs no clean-up.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, lambda received, _frame: os._exit(SIGNAL_EXIT_BASE + received))
    set_up_logging(ProcessSettings(log_level="warning"))
    try:
        move = Move.from_environment(arguments.volume, arguments.url)
        asyncio.run(STEPS[arguments.step](move))
    except (PhotoPipelineError, OSError) as error:
        for line in str(error).splitlines():
            show(f"photo-pipeline: {line}")
        return 1
    return 0


if __name__ == "__main__":
    raise SystemExit(main())
