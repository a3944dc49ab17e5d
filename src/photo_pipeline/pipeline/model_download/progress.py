"""Report the progress of a model's download, as a bar or in the log."""

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import TYPE_CHECKING, Final

import structlog

from photo_pipeline.detectors.inference.hub_models import HubModel
from photo_pipeline.detectors.inference.model_folder import stored_path

if TYPE_CHECKING:
    from rich.progress import Progress

log = structlog.get_logger()

BAR_INTERVAL_S: Final = 0.2
LOG_INTERVAL_S: Final = 10.0


@contextmanager
def progress_bars() -> Iterator[Progress | None]:
    """Yield a display for bars on standard error, or None if that is not a terminal."""
    from rich import console, progress  # noqa: PLC0415  # only commands show bars

    terminal = console.Console(stderr=True)
    if not terminal.is_terminal:
        yield None
        return
    with progress.Progress(
        progress.TextColumn("{task.description}"),
        progress.BarColumn(),
        progress.DownloadColumn(),
        progress.TransferSpeedColumn(),
        progress.TimeRemainingColumn(),
        console=terminal,
        transient=True,
    ) as bars:
        yield bars


async def report_progress(model: HubModel, bars: Progress | None) -> None:
    """Report how much of *model* has arrived, until cancelled.

    It watches the partial file, so it also shows the progress of another process.
    """
    if bars is None:
        while True:
            await asyncio.sleep(LOG_INTERVAL_S)
            log.info("model.progress", model=model.name, bytes=_arrived(model), size=model.size)
    task = bars.add_task(model.name, total=model.size, completed=_arrived(model))
    try:
        while True:
            await asyncio.sleep(BAR_INTERVAL_S)
            if arrived := _arrived(model):  # 0 once the finished download has deleted its file
                bars.update(task, completed=arrived)
    finally:
        bars.remove_task(task)


def _arrived(model: HubModel) -> int:
    with suppress(OSError):
        if path := stored_path(model.partial_name):
            return path.stat().st_size
    return 0
