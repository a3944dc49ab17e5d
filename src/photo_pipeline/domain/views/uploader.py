"""What an uploader without an API key, and an owner with a token, may see of a photo.

Visible are its status, renditions, error codes and verdict. Hidden are the names of machines and
keys, the moderator, the reason, and the unsafe score and rules, which would help to tune a picture
until it passes. The title, creator, date taken, camera, details and watermark text need the scope
``read``.
"""

from collections.abc import Mapping
from typing import Any, Final, TypeVar

from pydantic import BaseModel

from photo_pipeline.domain.document import StatusDocument
from photo_pipeline.domain.messages import StatusEvent
from photo_pipeline.domain.moderation import FLAGS, RULES, UNSAFE, Moderation
from photo_pipeline.domain.photo import PhotoError, StageError
from photo_pipeline.domain.presets.detect import EXTRA_TAGS_MISSING
from photo_pipeline.domain.views.summary import PhotoSummary
from photo_pipeline.errors import error_class

_HIDDEN: Final = {"worker": None, "by": None, "reason": None}
_FOR_READERS: Final[dict[str, Any]] = {
    **dict.fromkeys(("title", "creator", "copyright", "taken_at", "camera")),
    "details": {},
}
_HIDDEN_FACTS: Final = (UNSAFE, RULES, FLAGS, "detectors", EXTRA_TAGS_MISSING)
"""The last two say why a detector did not run."""

E = TypeVar("E", PhotoError, StageError)


def uploader_document(document: StatusDocument) -> StatusDocument:
    """Return *document* without what its uploader may not know."""
    facts = dict(document.facts)
    if watermark := facts.get("watermark"):
        marks = {name: _without_text(mark) for name, mark in watermark.get("marks", {}).items()}
        facts["watermark"] = _without_text(watermark) | {"marks": marks}
    return _owner_document(document).model_copy(update=_FOR_READERS | {"facts": facts})


def _without_text(facts: Mapping[str, Any]) -> dict[str, Any]:
    """Blank the text of a watermark, because its placeholders may show the creator."""
    return {name: None if name == "text" else value for name, value in facts.items()}


def owner_view(value: Any) -> Any:
    """Return *value* without what owners may not know of the photos in it, at any depth."""
    match value:
        case StatusDocument():
            return _owner_document(value)
        case PhotoSummary():
            return value.model_copy(update=_outcome(value.moderation, value.error))
        case StatusEvent():
            return uploader_event(value)
        case list():
            return list(map(owner_view, value))
        case BaseModel():
            nested = {k: owner_view(v) for k, v in value if isinstance(v, BaseModel | list)}
            return value.model_copy(update=nested)
        case _:
            return value


def _outcome(moderation: Moderation | None, error: PhotoError | None) -> dict[str, Any]:
    hidden = {"score": None, "band": None, "reason": None, "by": None, "flags": ()}
    return {
        "moderation": moderation and moderation.model_copy(update=hidden),
        "error": _general(error),
    }


def _owner_document(document: StatusDocument) -> StatusDocument:
    detection = document.detection
    return document.model_copy(
        update={
            **_outcome(document.moderation, document.error),
            "uploaded_by": None,
            "stages": [
                stage.model_copy(update={"worker": None, "error": _general(stage.error)})
                for stage in document.stages
            ],
            "timeline": [
                entry.model_copy(update={**_HIDDEN, "error": _general(entry.error)})
                for entry in document.timeline
            ],
            "detection": detection
            and {k: v for k, v in detection.items() if k not in _HIDDEN_FACTS},
        }
    )


def uploader_event(event: StatusEvent) -> StatusEvent:
    """Return *event* without what the photo's uploader may not know."""
    return event.model_copy(update={**_HIDDEN, "error": _general(event.error)})


def _general(error: E | None) -> E | None:
    """Replace the message, which may name servers and files, by what its code means."""
    if error is None:
        return None
    cls = error_class(error.code)
    message = cls.meaning() if cls else "The photo could not be processed."
    return error.model_copy(update={"message": message})
