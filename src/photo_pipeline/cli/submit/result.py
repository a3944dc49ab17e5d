"""The result of submitting a file."""

from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Any, Final

from photo_pipeline.domain.photo import PhotoError
from photo_pipeline.domain.rules.takedowns import Takedown
from photo_pipeline.domain.views.document import StatusDocument
from photo_pipeline.runtime.console import printable


class Ending(StrEnum):
    """The final state of the photo, or why it is unknown."""

    DONE = "done"
    FAILED = "failed"
    DELETED = "deleted"
    REFUSED = "refused"  #: the service refused the upload
    UNREADABLE = "unreadable"  #: the local file cannot be read
    UNSAVED = "unsaved"  #: done, but its renditions could not be saved
    UNREACHABLE = "unreachable"  #: the service did not respond to the upload
    UNKNOWN = "unknown"  #: accepted, but the service stopped responding before the outcome
    INTERRUPTED = "interrupted"  #: the user did not wait; an accepted photo is still processed
    UPLOADED = "uploaded"  #: accepted; this command does not wait for the outcome
    KNOWN = "known"  #: uploaded by an earlier command; the photo may have been taken down since


class PhotoChange(StrEnum):
    """What a command has done to the photo of a file."""

    NEW = "new"
    UPDATED = "updated"  #: uploaded by an earlier command; its file, texts or metadata have changed
    UNCHANGED = "unchanged"


SUCCESSFUL: Final = frozenset({Ending.DONE, Ending.UPLOADED, Ending.KNOWN})


@dataclass(frozen=True, slots=True, kw_only=True)
class SubmitResult:
    """A file or URL, its result, and the seconds from upload to outcome."""

    file: Path | str
    status: Ending = Ending.INTERRUPTED
    photo_id: str | None = None
    error: PhotoError | None = None
    document: StatusDocument | None = None
    seconds: float | None = None
    change: PhotoChange | None = None
    takedown: Takedown | None = None  # why the file was left out

    @property
    def rendition_bytes(self) -> int:
        return sum(r.bytes for r in self.document.renditions) if self.document else 0


def final_result(
    file: Path | str, document: StatusDocument, *, upload_s: float, waited_s: float
) -> SubmitResult:
    """Return the result of a photo that has its outcome.

    Take the duration from the service's timestamps, because this client may have noticed the
    outcome late. If the photo has no ``finished_at``, use *waited_s*.
    """
    took_s = waited_s
    if document.finished_at is not None:
        took_s = max(0.0, (document.finished_at - document.created_at).total_seconds())
    return SubmitResult(
        file=file,
        status=Ending(document.status.value),
        photo_id=document.id,
        error=document.error,
        document=document,
        seconds=upload_s + took_s,
    )


def result_object(result: SubmitResult, base: str) -> dict[str, Any]:
    """Return the result as a JSON object, with *base* as the prefix of relative URLs."""
    document = result.document
    stages = document.stages if document else []
    renditions = document.renditions if document else []
    moderation = document.moderation if document else None
    verdict_fields = {"verdict", "reason"}
    stage_fields = {"name", "status", "attempts", "wait_ms", "work_ms"}
    rendition_fields = {"name", "width", "height", "format", "bytes"}
    return {
        "file": printable(str(result.file)),
        "id": result.photo_id,
        "status": result.status.value,
        "stages": [stage.model_dump(mode="json", include=stage_fields) for stage in stages],
        "renditions": [
            {
                **r.model_dump(mode="json", include=rendition_fields),
                "url": base + r.url if r.url.startswith("/") else r.url,
            }
            for r in renditions
        ],
        "rendition_bytes": result.rendition_bytes,
        "total_ms": None if result.seconds is None else round(result.seconds * 1000),
        "moderation": moderation and moderation.model_dump(mode="json", include=verdict_fields),
        "error": result.error.model_dump() if result.error else None,
        "change": result.change and result.change.value,
        "takedown": result.takedown and result.takedown.value,
    }
