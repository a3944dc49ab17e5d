"""Check the settings of subscribers, without connecting to their receivers."""

import asyncio
import socket
from contextlib import suppress
from urllib.parse import urlsplit

from photo_pipeline.domain.photo import utc_now
from photo_pipeline.errors import StoreUnavailableError
from photo_pipeline.pipeline.webhooks.addresses import may_be_reached
from photo_pipeline.roles.unconfigured_subscriber import REMEMBERED
from photo_pipeline.runtime.finding import Finding, failed, ok, warning
from photo_pipeline.runtime.settings import NotifySettings, StoreSettings
from photo_pipeline.runtime.webhook_signing import KEY_PREFIX, RECIPE, is_plain, signing_keys
from photo_pipeline.site.check.settings_list import hosts_of
from photo_pipeline.storage.mongo.client import open_database
from photo_pipeline.storage.mongo.installation.state import MongoSubscriberUses

_NEW_SECRET = f'PHOTO_WEBHOOK_SECRET="{KEY_PREFIX}$({RECIPE})"'


async def check_webhooks(settings: NotifySettings) -> Finding:
    """Resolve every receiver, and check that webhooks may reach its IP addresses."""
    if not settings.webhook_urls or settings.webhook_secret is None:
        return ok("off, because PHOTO_WEBHOOK_URLS is not set")
    secret = settings.webhook_secret.get_secret_value()
    try:
        signing_keys(secret)
    except ValueError as error:
        return failed(f"PHOTO_WEBHOOK_SECRET: {error}", _NEW_SECRET, lasting=True)
    for url in settings.webhook_urls:
        try:
            addresses = await _resolve(url)
        except OSError as error:
            return warning(
                f"{hosts_of(url)}: {error.strerror}", "correct PHOTO_WEBHOOK_URLS, or the DNS"
            )
        for address in addresses:
            if not may_be_reached(address, settings.webhook_allowed_networks):
                return warning(
                    f"{hosts_of(url)} resolves to {address}, which is not a public address",
                    "allow it with PHOTO_WEBHOOK_ALLOWED_NETWORKS",
                )
    if is_plain(secret):
        return warning("Standard Webhooks libraries reject a plain-text secret", _NEW_SECRET)
    hosts = ", ".join(dict.fromkeys(map(hosts_of, settings.webhook_urls)))
    return ok(f"{hosts}: the IP addresses are allowed; no webhook was sent")


async def check_purges(settings: NotifySettings) -> Finding:
    """Resolve the host of every purge URL, which may have any IP address."""
    for url in settings.purge_urls:
        try:
            await _resolve(url)
        except OSError as error:
            return warning(
                f"{hosts_of(url)}: {error.strerror}", "correct PHOTO_PURGE_URLS, or the DNS"
            )
    hosts = ", ".join(dict.fromkeys(map(hosts_of, settings.purge_urls)))
    return ok(f"{hosts}: resolved; no purge was sent")


async def _resolve(url: str) -> list[str]:
    parts = urlsplit(url)
    address_infos = await asyncio.get_running_loop().getaddrinfo(
        parts.hostname, parts.port, type=socket.SOCK_STREAM
    )
    ip_addresses = (str(socket_address[0]) for *_, socket_address in address_infos)
    return list(dict.fromkeys(ip_addresses))


async def check_missing_setting(subscriber: str, setting: str, store: StoreSettings) -> Finding:
    """Report that *subscriber* is off here; warn if another process has its *setting*."""
    with suppress(StoreUnavailableError):
        async with open_database(store.mongo_url) as database:
            last = await MongoSubscriberUses(database).last(subscriber)
        if last is not None and utc_now() - last.at < REMEMBERED:
            return warning(
                f"off, because {setting} is not set here, although it is set on {last.host}",
                f"set it for every process with the role {subscriber}",
            )
    return ok(f"off, because {setting} is not set")
