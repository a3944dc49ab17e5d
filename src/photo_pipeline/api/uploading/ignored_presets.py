"""Refuse a file that would be public because its choice of a preset is ignored."""

from collections.abc import Iterable
from typing import Final

from photo_pipeline.api.access.end_users.owner_scope import current_end_user
from photo_pipeline.api.uploading.form import MAX_SHOWN_NAME, NamedPreset
from photo_pipeline.domain.presets.preset import Preset, Serve
from photo_pipeline.errors import InvalidRequestError, PresetNotAllowedError
from photo_pipeline.runtime.text.user_input import clean, find_word

_REMEDY: Final = "remove it, and send the preset's name as 'preset' with the other fields"


def refuse_ignored_presets(
    ignored: Iterable[NamedPreset], preset: Preset, *, remedy: str | None = None
) -> None:
    """Raise if a photo that is not private gets *preset*, although *ignored* names another one."""
    if preset.serve is Serve.SIGNED:
        return
    for field, value in ignored:
        if not clean(value) or find_word(value, [preset.name]):
            continue
        problem = (
            f"{field[:MAX_SHOWN_NAME]!r} with the value {value[:MAX_SHOWN_NAME]!r} would be "
            f"ignored, and the photo would be public with the preset {preset.name}"
        )
        user = current_end_user()
        if remedy is None and user:
            raise PresetNotAllowedError(f"{problem}; {user.why_ignored('preset')}")
        raise InvalidRequestError(f"{problem}; {remedy or _REMEDY}")
