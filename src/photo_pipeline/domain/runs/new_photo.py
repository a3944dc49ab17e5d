"""Build the status document of a new photo."""

from collections.abc import Mapping
from typing import Any

from photo_pipeline.domain.moderation import awaiting
from photo_pipeline.domain.photo import Photo, Position, StageSlot, TimelineEntry, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.stage import CAPTION, HEADLINE, KEYWORDS
from photo_pipeline.domain.status import EventType, StageStatus
from photo_pipeline.domain.trace_context import Trace


def new_photo(
    *,
    preset: Preset,
    pipeline: tuple[str, ...],
    trace: Trace,
    texts: Mapping[str, str] | None = None,
    background: bool = False,
    blocklist_label: str | None = None,
    **upload: Any,
) -> Photo:
    """Return a photo that waits for its first stage; *upload* are its fields about the upload.

    With a *blocklist_label*, it is held from the start.
    """
    now, texts = utc_now(), texts or {}
    stages = {name: StageSlot() for name in pipeline}
    if not background:
        stages[pipeline[0]] = StageSlot(queued_at=now)
    position = Position(stage=pipeline[0], status=StageStatus.PENDING, since=now)
    return Photo(
        **upload,
        **trace.headers(),
        preset=preset,
        pipeline=pipeline,
        created_at=now,
        updated_at=now,
        moderation=awaiting(preset.gate, known=blocklist_label, at=now),
        texts=texts,
        headline=texts.get(HEADLINE),
        caption=texts.get(CAPTION),
        keywords=tuple(texts[KEYWORDS].split("; ")) if KEYWORDS in texts else None,
        background=background,
        position=None if background else position,
        stages=stages,
        timeline=(TimelineEntry(at=now, type=EventType.PHOTO_QUEUED),),
    )
