"""Set up the access control from the settings."""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, nullcontext

from photo_pipeline.api.access.api_keys.key_file import following_key_file
from photo_pipeline.api.access.api_keys.keys import Keyring, parse_key_setting
from photo_pipeline.api.access.control import AccessControl
from photo_pipeline.api.access.keyless import KeylessAccess, serving_without_keys
from photo_pipeline.api.access.proxies import TrustedProxies, parse_group_scopes
from photo_pipeline.errors import reading_setting
from photo_pipeline.runtime.health.checks import Health
from photo_pipeline.runtime.settings import AccessSettings
from photo_pipeline.storage.mongo.access.credentials import MongoSessions


@asynccontextmanager
async def open_access(
    settings: AccessSettings,
    sessions: MongoSessions,
    keyless: KeylessAccess,
    health: Health | None = None,
) -> AsyncIterator[AccessControl]:
    """Yield the access control of an API; raise SettingsError for invalid settings.

    If the API has no keys, *keyless* decides whether it may be open to other machines.
    """
    with reading_setting("PHOTO_GROUP_SCOPES"):
        scopes = parse_group_scopes(settings.group_scopes)
    keyring = Keyring()
    access = AccessControl(
        sessions=sessions,
        keyring=keyring,
        proxies=TrustedProxies(
            networks=settings.trusted_proxies,
            user_header=settings.proxy_user_header,
            groups_header=settings.proxy_groups_header,
            scopes=scopes,
        ),
        keyless=keyless,
        has_key_file=settings.api_keys_file is not None,
    )
    if settings.api_keys_file is not None:
        async with following_key_file(settings.api_keys_file, keyring, health):
            yield access
        return
    if settings.api_keys:
        with reading_setting("PHOTO_API_KEYS"):
            keyring.keys = parse_key_setting(settings.api_keys)
    keyless_check = nullcontext() if access.enabled else serving_without_keys(keyless)
    async with keyless_check:
        yield access
