"""Check who may call the API."""

from contextlib import suppress

from photo_pipeline.api.access.keyless import keyless_access
from photo_pipeline.api.access.opening import open_access
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.runtime.finding import Finding, ok, warning
from photo_pipeline.runtime.http.addresses import is_loopback
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.mongo.access.credentials import MongoSessions
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.protected_url import ProtectedUrl, read_protected_url


async def check_access(settings: Settings) -> Finding:
    """Load the access settings as the API does; raise SettingsError if it would not start."""
    hosts = settings.http.http_host
    async with open_database(settings.store.mongo_url) as database:
        protected = ProtectedUrl()
        with suppress(StoreUnavailableError):  # the check of MongoDB reports that
            protected.set(await read_protected_url(database))
        keyless = keyless_access(settings, protected)
        async with open_access(settings.access, MongoSessions(database), keyless) as access:
            pass  # opening validates the settings
    if access.enabled:
        return ok("callers must have a key, or sign in through a proxy")
    if is_loopback(hosts) and not keyless.is_behind_proxy:
        return ok("open to everybody on this machine")
    place = keyless.public_url if keyless.is_behind_proxy else ", ".join(hosts)
    return warning(
        f"anyone who can reach {place} can delete photos",
        "set PHOTO_API_KEYS_FILE, see `photo-pipeline key --help`",
    )
