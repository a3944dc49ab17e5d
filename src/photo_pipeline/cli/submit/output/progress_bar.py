"""Show the progress of all photos in one line of a terminal."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from rich.console import Console
from rich.progress import BarColumn, TextColumn, TimeRemainingColumn
from rich.progress import Progress as ProgressLine

from photo_pipeline.cli.submit.batch import Watch
from photo_pipeline.cli.submit.progress import Phase, Progress
from photo_pipeline.cli.submit.result import SUCCESSFUL, Ending

REFRESH_PER_S: Final = 4
RATE_WINDOW_S: Final = 30.0  # long enough to even out photos of different sizes
DELAY_NOTES: Final = {
    Phase.RECONNECTING: "reconnecting",
    Phase.BUSY: "service is busy",
    Phase.THROTTLED: "rate-limited by a host",
}


@contextmanager
def showing_progress(console: Console, total: int | None) -> Iterator[Watch]:
    """Show a progress bar while the block runs; yield the function that updates it."""
    columns = (
        TextColumn("{task.completed}" if total is None else "{task.completed} of {task.total}"),
        BarColumn(),
        TimeRemainingColumn(compact=True),
        TextColumn("{task.description}"),
    )
    latest: dict[int, Phase | Ending] = {}  # by file index; omits files that have succeeded
    count: Counter[Phase | Ending] = Counter()
    with ProgressLine(
        *columns,
        console=console,
        refresh_per_second=REFRESH_PER_S,
        speed_estimate_period=RATE_WINDOW_S,
        transient=True,
    ) as line:
        task = line.add_task("", total=total)

        def watch(index: int, progress: Progress) -> None:
            if index in latest:  # the file leaves its previous phase
                previous_phase = latest.pop(index)
                count[previous_phase] -= 1
            count[progress.phase] += 1
            if progress.phase not in SUCCESSFUL:
                latest[index] = progress.phase
            finished = sum(count[status] for status in Ending)
            failed = finished - sum(count[status] for status in SUCCESSFUL)
            notes = [f"[red]{failed} failed[/]"] if failed else []
            notes += [f"[yellow]{note}[/]" for phase, note in DELAY_NOTES.items() if count[phase]]
            line.update(task, completed=finished, description=" · ".join(notes))

        yield watch
