"""Warn of what a site should have decided before other people use it.

These checks run only if PHOTO_PUBLIC_URL names another machine.
"""

from photo_pipeline.domain.values.moderation import Gate
from photo_pipeline.roles.presets_file import read_plans
from photo_pipeline.runtime.finding import Finding, ok, warning
from photo_pipeline.runtime.settings import Settings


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
