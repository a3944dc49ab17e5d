"""The command line: parse arguments, call the command, return its exit status."""

import os
import signal
import sys
from collections.abc import Callable
from typing import Final

FAILED: Final = 1


def main() -> int:
    """Run the command line and return its exit status."""
    stop_at_sigterm()  # now, because the imports below take most of a second
    from photo_pipeline.runtime.garbage import collect_seldom

    collect_seldom()  # fewer garbage collections speed up the imports below
    try:
        return _run_command()
    except ImportError:
        from photo_pipeline.runtime.server_packages import SERVICE_REMEDY, missing_server_packages

        problem = missing_server_packages()
        if problem is None:
            raise
        sys.stderr.write(f"photo-pipeline: {problem}; {SERVICE_REMEDY}\n")
        return FAILED


def _run_command() -> int:
    from photo_pipeline.cli import commands  # noqa: F401  # the import registers the commands
    from photo_pipeline.cli.arguments import app

    return report_errors(lambda: app(sys.argv[1:], result_action="return_value") or 0)


def stop_at_sigterm() -> None:
    """In a container, PID 1 ignores signals for which it has no handler. Roles set their own."""
    if os.getpid() == 1:
        signal.signal(signal.SIGTERM, lambda signum, _frame: os._exit(128 + signum))


def report_errors(command: Callable[[], int]) -> int:
    """Return the exit status of *command*, and print its error without a traceback."""
    from photo_pipeline.cli.arguments import WRONG_USE
    from photo_pipeline.errors import PhotoPipelineError, SetupError

    try:
        return command()
    except BrokenPipeError:  # the reader closed the pipe early, as `head` does
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())  # discard buffered output
        return FAILED
    except (PhotoPipelineError, OSError) as error:
        from photo_pipeline.runtime.console import printable
        from photo_pipeline.runtime.log.output import LogOutput

        text = error.message if isinstance(error, PhotoPipelineError) else str(error)
        for line in text.splitlines():
            LogOutput(sys.stderr).write(f"photo-pipeline: {printable(line)}\n")
        return WRONG_USE if isinstance(error, SetupError) else FAILED
