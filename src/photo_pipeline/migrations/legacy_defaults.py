"""Warn of the insecure legacy defaults, where these still apply."""

from collections.abc import Collection
from typing import Final

import structlog

from photo_pipeline.http.addresses import is_loopback
from photo_pipeline.settings import Settings
from photo_pipeline.storage.defaults import Defaults

log = structlog.get_logger()

REMEDY: Final = "read docs/operations/upgrade-older.md#from-010 and set PHOTO_STRICT_DEFAULTS=yes"
NOTICE: Final = (
    f"This service is more open than a new one, as in earlier releases. To close it, {REMEDY}."
)


def insecure_defaults(settings: Settings, roles: Collection[str]) -> list[str]:
    """Return what the legacy defaults expose in a process with *roles*."""
    http = settings.http
    access = settings.access
    risks: list[str] = []
    if access.strict_defaults is not None:  # the operator has chosen, so no warning is needed
        return risks
    is_exposed = not is_loopback(http.http_host)
    has_authentication = access.api_keys or access.api_keys_file or access.trusted_proxies
    if "api" in roles and not has_authentication:
        if is_exposed and not access.open_to_everybody:
            risks.append("other machines may call the API without a key (PHOTO_OPEN_TO_EVERYBODY)")
        risks.append("web pages may call it by a name of their own (DNS rebinding)")
    if http.health_port and http.health_host is None and is_exposed:
        risks.append("other machines may read metrics at the probe port (PHOTO_HEALTH_HOST)")
    return risks


def notice(settings: Settings, roles: Collection[str], defaults: Defaults) -> str | None:
    return NOTICE if defaults.strict is False and insecure_defaults(settings, roles) else None


async def report_legacy_defaults(
    settings: Settings, roles: Collection[str], defaults: Defaults
) -> None:
    """Log what is exposed, as soon as it is known which defaults apply."""
    await defaults.known()
    if notice(settings, roles, defaults):
        log.warning("defaults.earlier", open=insecure_defaults(settings, roles), remedy=REMEDY)
