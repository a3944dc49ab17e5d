"""Warn of what a site should have decided before other people use it.

These checks run only if PHOTO_PUBLIC_URL names another machine.
"""

from collections.abc import Sequence

from photo_pipeline.api.access.api_keys.key_file import read_keys
from photo_pipeline.api.access.api_keys.keys import ApiKey, parse_key_setting
from photo_pipeline.api.access.caller import Scope
from photo_pipeline.domain.moderation import Gate
from photo_pipeline.domain.names import DEFAULT_PRESET
from photo_pipeline.domain.presets.stored import WATERMARK_TEXT
from photo_pipeline.errors import reading_setting
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.settings import AccessSettings, Settings, StoreSettings
from photo_pipeline.tools.check.finding import Finding, ok, warning


async def check_watermark(settings: Settings) -> Finding:
    watermark = read_plans(settings).presets.named(DEFAULT_PRESET).stages.get("watermark")
    if watermark is None:
        return ok("the preset default has none")
    if watermark.get("text") != WATERMARK_TEXT:
        return ok("the preset default has your own")
    return warning(
        f'the preset default draws "{WATERMARK_TEXT}" on your photos',
        "write watermark = false, or your own watermark.text, under [default] in your presets file",
    )


async def check_gate(settings: Settings) -> Finding:
    """Warn if an uploader can avoid the site's gate by choosing a built-in preset."""
    presets = read_plans(settings).presets
    if all(preset.gate is Gate.OFF for preset in presets):
        return ok("no preset has one, so no upload waits for moderation")
    without_gate = [preset.name for preset in presets if preset.gate is Gate.OFF]
    if not without_gate:
        return ok("every preset has one")
    built_in = [name for name in without_gate if name not in presets.own_names]
    names = dict.fromkeys(key.name for key in _keys(settings.access) if _chooses_presets(key))
    if not built_in or not names:
        return ok("only moderators' keys can avoid it with a built-in preset")
    return warning(
        f"uploads can avoid it with a built-in preset, such as {built_in[0]}, with these keys and "
        f"their tokens: {', '.join(names)}",
        "add preset=* or preset=NAME to each key's line; see `photo-pipeline key --help`",
    )


async def check_caching(settings: Settings) -> Finding:
    """Warn if the site purges a CDN that may keep none of its moderated pictures."""
    if all(preset.gate is Gate.OFF for preset in read_plans(settings).presets):
        return ok("a CDN may keep public pictures")
    if settings.http.gated_max_age_s:
        return ok("a CDN may keep public pictures, also those of presets with a gate")
    text = "no CDN may keep the pictures of presets with a gate"
    if not settings.notify.purge_urls or "gated_max_age_s" in settings.http.model_fields_set:
        return ok(f"{text}; see PHOTO_GATED_MAX_AGE_S")
    return warning(text, "set PHOTO_GATED_MAX_AGE_S to a time such as 1d, or to 0 if you mean it")


def _keys(access: AccessSettings) -> Sequence[ApiKey]:
    if access.api_keys_file is not None:
        with reading_setting("PHOTO_API_KEYS_FILE"):
            return read_keys(access.api_keys_file)
    with reading_setting("PHOTO_API_KEYS"):
        return parse_key_setting(access.api_keys) if access.api_keys else ()


def _chooses_presets(key: ApiKey) -> bool:
    is_uploader = Scope.UPLOAD in key.scopes and Scope.REVIEW not in key.scopes
    return is_uploader and key.limits.preset is None


async def check_trash(store: StoreSettings) -> Finding:
    if store.trash_s:
        return ok("deleted photos can be restored")
    if "trash_s" in store.model_fields_set:
        return ok("turned off, so deletions are final")
    return warning(
        "there is none, so deletions are final",
        "set PHOTO_TRASH_S to a time such as 7d, or to 0 if you want no trash",
    )
