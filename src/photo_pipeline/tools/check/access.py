"""Check who may call the API and read the probe port."""

from contextlib import suppress

from photo_pipeline.api.access.keyless import keyless_access
from photo_pipeline.api.access.opening import open_access
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.http.addresses import is_loopback
from photo_pipeline.migrations.legacy_defaults import REMEDY, insecure_defaults
from photo_pipeline.settings import Settings
from photo_pipeline.storage.defaults import Defaults
from photo_pipeline.storage.mongo.access.credentials import MongoSessions
from photo_pipeline.storage.mongo.client import Database, mongo_errors, open_database
from photo_pipeline.storage.mongo.installation.first_defaults import would_begin_strict
from photo_pipeline.storage.mongo.installation.protected_url import read_protected_url
from photo_pipeline.tools.check.finding import Finding, ok, warning


async def check_access(settings: Settings) -> Finding:
    """Load the access settings as the API does; raise SettingsError if it would not start."""
    host = settings.http.http_host
    async with open_database(settings.store.mongo_url) as database:
        defaults = await _defaults(settings, database)
        keyless = keyless_access(settings, defaults)
        async with open_access(  # opening validates the settings
            settings.access, MongoSessions(database), host, keyless=keyless
        ) as access:
            pass
    uses_legacy_defaults = defaults.strict is False  # None if MongoDB is unavailable
    risks = insecure_defaults(settings, roles=["api"]) if uses_legacy_defaults else ()
    if risks:
        return warning("; ".join(risks), REMEDY)
    if access.enabled:
        return ok("callers must have a key, or sign in through a proxy")
    if is_loopback(host) and not keyless.is_behind_proxy:
        return ok("open to everybody on this machine")
    place = keyless.public_url if keyless.is_behind_proxy else host
    return warning(
        f"anyone who can reach {place} can delete photos",
        "set PHOTO_API_KEYS_FILE, see `photo-pipeline key --help`",
    )


async def check_probes(settings: Settings) -> Finding:
    """Find out who may read the probe port of a process without the API."""
    async with open_database(settings.store.mongo_url) as database:
        defaults = await _defaults(settings, database)
    if defaults.strict is None:
        return warning(
            "other machines may reach them: MongoDB is unavailable, so the defaults are unknown",
            "repeat the check when MongoDB runs",
        )
    if not defaults.strict:
        return warning("; ".join(insecure_defaults(settings, roles=[])), REMEDY)
    return ok("reachable only from this machine")


async def _defaults(settings: Settings, database: Database) -> Defaults:
    """Return whether the strict or the legacy defaults apply, without recording the choice."""
    chosen = settings.access.strict_defaults
    defaults = Defaults(strict=chosen)
    if chosen is not False:
        with suppress(StoreUnavailableError), mongo_errors():
            strict = chosen or await would_begin_strict(database)
            protected_url = await read_protected_url(database)
            defaults.decide(strict=strict, protected_url=protected_url)
    return defaults
