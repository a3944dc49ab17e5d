"""Build the status document of a new photo."""

from collections.abc import Mapping
from copy import replace
from typing import Any

from photo_pipeline.domain.photo import Photo, Position, StageSlot, TimelineEntry, utc_now
from photo_pipeline.domain.presets.preset import Preset
from photo_pipeline.domain.rules import verdicts
from photo_pipeline.domain.values.claims import Claim, only
from photo_pipeline.domain.values.moderation import needs_moderator
from photo_pipeline.domain.values.pictures.decoding import DecoderVersion
from photo_pipeline.domain.values.stage import ALT_TEXT
from photo_pipeline.domain.values.status import EventType, StageStatus
from photo_pipeline.domain.values.texts.fields import TextLayers
from photo_pipeline.domain.values.trace_context import Trace


def new_photo(
    *,
    preset: Preset,
    pipeline: tuple[str, ...],
    trace: Trace,
    texts: Mapping[str, str] | None = None,
    trusted_texts: Mapping[str, str] | None = None,
    alt_text: str | None = None,
    sidecar: Mapping[str, str] | None = None,
    background: bool = False,
    private: bool = False,
    private_by_owner: bool = False,
    blocklist_label: str | None = None,
    decoder_version: DecoderVersion = DecoderVersion.CURRENT,
    **upload: Any,
) -> Photo:
    """Return a photo that waits for its first stage. *upload* has further fields of ``Photo``.

    With a *blocklist_label*, moderation holds the photo. A *background* photo is not queued yet.
    *trusted_texts* are the *texts* that a key has sent or fixed.
    """
    now = utc_now()
    sent = dict(texts or {})
    if alt_text:
        sent[ALT_TEXT] = alt_text
    layers = TextLayers(filename=upload["filename"], sidecar=sidecar or {}, upload=sent)
    layers = layers.trusting(trusted_texts or {})
    stages = {name: StageSlot() for name in pipeline}
    if not background:
        stages[pipeline[0]] = replace(stages[pipeline[0]], queued_at=now)
    position = Position(stage=pipeline[0], status=StageStatus.PENDING, since=now)
    moderation = verdicts.on_upload(preset, blocklist_label, now)
    return Photo(
        **(layers.stored | layers.shown | upload),
        **trace.headers(),
        unchecked_texts=(),
        decoder_version=decoder_version,
        preset=preset,
        pipeline=pipeline,
        created_at=now,
        updated_at=now,
        tracks_publication=True,
        moderation=moderation,
        private=private,
        private_by_owner=private_by_owner,
        hidden_by=only(Claim(at=now, by_owner=private_by_owner), now) if private else None,
        # The recovery record keeps the photo private or held if `recover` recreates its document.
        taken_down_at=now if private or needs_moderator(moderation) else None,
        background=background,
        position=None if background else position,
        stages=stages,
        timeline=(TimelineEntry(at=now, type=EventType.PHOTO_QUEUED),),
    )
