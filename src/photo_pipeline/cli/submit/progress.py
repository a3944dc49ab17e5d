"""The progress of a file, from its upload to its outcome."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Final

from photo_pipeline.cli.submit.result import Ending
from photo_pipeline.domain.values.status import TERMINAL, StageStatus
from photo_pipeline.domain.views.document import StatusDocument


class Phase(StrEnum):
    """The state of a file that has no result yet."""

    WAITING = "waiting"
    THROTTLED = "throttled"  #: the host of its URL asked for a pause
    UPLOADING = "uploading"
    BUSY = "busy"  #: the service asked the client to retry
    ACCEPTED = "accepted"
    QUEUED = "queued"  #: the next stage has not begun
    RUNNING = "running"
    RETRYING = "retrying"
    FINISHING = "finishing"  #: all stages are done
    SAVING = "saving"  #: its renditions are being downloaded
    RECONNECTING = "reconnecting"


@dataclass(frozen=True, slots=True, kw_only=True)
class Progress:
    """The progress of a file, with its current stage and last error code.

    ``hindrance`` is the message of an error that blocks the upload until an operator fixes it. A
    ``notice`` is printed only once, even if many files report it.
    """

    phase: Phase | Ending = Phase.WAITING
    stage: str | None = None
    code: str | None = None
    hindrance: str | None = None
    notice: str | None = None
    stages: Mapping[str, StageStatus] = field(default_factory=dict)
    revision: int = 0

    @property
    def finished(self) -> bool:
        return isinstance(self.phase, Ending)


Report = Callable[[Progress], None]


_PHASES: Final = {
    StageStatus.RUNNING: Phase.RUNNING,
    StageStatus.RETRYING: Phase.RETRYING,
    StageStatus.PENDING: Phase.QUEUED,
}


def progress_of(document: StatusDocument) -> Progress:
    current = next((stage for stage in document.stages if stage.status in _PHASES), None)
    phase: Phase | Ending = _PHASES[current.status] if current else Phase.FINISHING
    code = current.error.code if current and current.error else None
    if document.status in TERMINAL:
        phase = Ending(document.status.value)
        code = document.error.code if document.error else None
    return Progress(
        phase=phase,
        stage=current.name if current else None,
        code=code,
        stages={stage.name: stage.status for stage in document.stages},
        revision=document.revision,
    )
