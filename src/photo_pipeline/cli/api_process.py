"""The entry point of the API's child processes: see ``roles/api_processes.py``."""

import asyncio
import os
import pickle
import signal
import sys
from contextlib import suppress

import structlog

from photo_pipeline.cli.environment import run_service
from photo_pipeline.cli.process_setup import prepare_process
from photo_pipeline.roles.api import api_role
from photo_pipeline.roles.api_processes import Assignment
from photo_pipeline.roles.resources import open_resources
from photo_pipeline.runtime.garbage import freeze_existing_objects


async def _serve(assignment: Assignment) -> None:
    loop = asyncio.get_running_loop()
    stop = asyncio.Event()

    def on_input() -> None:
        """Respond to a ping from the parent, or stop if the parent has closed standard input."""
        with suppress(ConnectionError):  # the parent was killed
            if os.read(sys.stdin.fileno(), 1):
                os.write(sys.stdout.fileno(), b"\n")  # responds to a ping
                return
        loop.remove_reader(sys.stdin.fileno())
        stop.set()

    loop.add_reader(sys.stdin.fileno(), on_input)
    loop.add_signal_handler(signal.SIGTERM, stop.set)
    async with (
        open_resources(assignment.settings) as resources,
        api_role(resources, assignment.open()),
    ):
        resources.health.started()
        freeze_existing_objects()
        with suppress(ConnectionError):  # the parent was killed
            os.write(sys.stdout.fileno(), b"\n")  # reports readiness to the parent
        await stop.wait()


def main() -> None:
    """Serve the API until standard input ends."""
    assignment: Assignment = pickle.load(sys.stdin.buffer)  # noqa: S301  # sent by our parent
    prepare_process(assignment.settings)
    structlog.contextvars.bind_contextvars(process=assignment.index)
    run_service(_serve(assignment))


if __name__ == "__main__":
    main()
