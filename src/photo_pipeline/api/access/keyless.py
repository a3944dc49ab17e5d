"""Decide which requests an API without keys accepts.

With the strict defaults, it refuses foreign host names, and is open to other machines only if the
operator allows it. Upgraded installations may keep the legacy defaults, which check neither.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Final

import structlog
from aiohttp import hdrs, web

from photo_pipeline.api.http.host_names import HostNames, own_host_names
from photo_pipeline.errors import ForeignHostError, SettingsError, StoreUnavailableError
from photo_pipeline.http.addresses import is_loopback, leads_to_other_machine
from photo_pipeline.running.lifecycle import run_in_background
from photo_pipeline.settings import Settings
from photo_pipeline.storage.defaults import Defaults
from photo_pipeline.storage.mongo.client import READINESS_S, TIMEOUT_MS

log = structlog.get_logger()

QUIET_WAIT_S: Final = TIMEOUT_MS / 1000
"""A healthy MongoDB may take as long as any operation, while other roles of the process start."""

_REMEDY: Final = (
    "make a key with `photo-pipeline key` and name its file in PHOTO_API_KEYS_FILE; or set "
    "PHOTO_OPEN_TO_EVERYBODY=yes, if something else keeps others out, such as a port that Docker "
    "28.3.3 or newer publishes on 127.0.0.1 only. See docs/reference/access.md#without-keys"
)
_DANGER: Final = "everybody who reaches this address may delete photos and see originals"


@dataclass(frozen=True, slots=True, kw_only=True)
class KeylessAccess:
    """The rules of an API that listens on *host*, and whose own host names are *names*.

    *allowed* is true if the operator lets other machines call the API without a key.
    """

    host: str = "127.0.0.1"
    names: HostNames = field(default_factory=HostNames)
    allowed: bool = False
    public_url: str = ""
    defaults: Defaults = field(default_factory=lambda: Defaults(strict=False))

    @property
    def exposed(self) -> bool:
        """Whether other machines can reach the API although the operator has not allowed it."""
        return not (self.allowed or is_loopback(self.host))

    @property
    def is_behind_proxy(self) -> bool:
        """Whether the public URL says that a proxy passes on the requests of other machines."""
        return leads_to_other_machine(self.public_url)

    @property
    def notice(self) -> str:
        """The warning that the web UI shows behind a proxy."""
        return (
            f"This site has no API keys: everybody who reaches {self.public_url} can delete photos "
            "and see originals. Set PHOTO_API_KEYS_FILE; see docs/start/going-live.md."
        )

    def accepts_host(self, request: web.Request) -> bool:
        if self.defaults.strict is False:  # None means not known yet
            return True
        host = request.headers.get(hdrs.HOST, "")
        return self.names.include(host) and not self.exposed

    async def check(self, request: web.Request) -> None:
        """Raise ForeignHostError unless a caller without a key may use the API.

        Raises StoreUnavailableError until MongoDB has confirmed that the site needs no keys.
        """
        if self.defaults.strict is None:  # MongoDB may just have become available
            await self.defaults.known(READINESS_S)
        if self.defaults.strict is None or self.defaults.protected_url:
            raise StoreUnavailableError("MongoDB has not confirmed that this site needs no keys")
        if self.accepts_host(request):
            return
        host = request.headers.get(hdrs.HOST, "")
        # Log it too, because a browser does not show why a WebSocket was refused.
        log.info("http.foreign_host", host=host, path=request.path)
        raise ForeignHostError(
            f"the API has no keys, and {host} is not one of its names. A public site needs keys: "
            "check PHOTO_SETTINGS_FILE or COMPOSE_FILE, or make one with `photo-pipeline key`. "
            "Without keys, call the API by localhost or an IP address; PHOTO_PUBLIC_URL would open "
            "it to everybody who reaches that URL. See docs/reference/access.md#without-keys"
        )


def keyless_access(settings: Settings, defaults: Defaults) -> KeylessAccess:
    allowed = settings.access.open_to_everybody
    host = settings.http.http_host
    names = own_host_names(settings.http, local=allowed)
    public_url = settings.http.public_url.text
    return KeylessAccess(
        host=host, names=names, allowed=allowed, public_url=public_url, defaults=defaults
    )


@asynccontextmanager
async def serving_without_keys(keyless: KeylessAccess) -> AsyncIterator[None]:
    """Raise SettingsError if the API must not run without keys; warn if it is open to others.

    If MongoDB is unavailable, the check happens later, and its error cancels the block.
    """
    can_decide_now = await keyless.defaults.known(READINESS_S) is not None
    if can_decide_now:
        _refuse_or_warn(keyless)
        yield
        return
    async with run_in_background(_refuse_or_warn_later(keyless)):
        yield


def _refuse_or_warn(keyless: KeylessAccess) -> None:
    if url := keyless.defaults.protected_url:
        raise SettingsError(
            f"this database belongs to {url}, which requires API keys, but this process has none. "
            "Set PHOTO_SETTINGS_FILE to the site's settings.env; with Compose, repair "
            "COMPOSE_FILE with `./photo-pipeline up`. For a developer's copy of the "
            "database, see docs/reference/access.md#without-keys"
        )
    if keyless.exposed and keyless.defaults.strict:
        raise SettingsError(
            f"PHOTO_HTTP_HOST={keyless.host} lets other machines call the API, which has no keys: "
            f"{_DANGER}. Either {_REMEDY}"
        )
    if keyless.is_behind_proxy:
        log.warning(
            "api.open_to_everybody", host=keyless.host, url=keyless.public_url, danger=_DANGER
        )
    elif not is_loopback(keyless.host):
        log.warning("api.open_to_everybody", host=keyless.host, danger=_DANGER)


async def _refuse_or_warn_later(keyless: KeylessAccess) -> None:
    if await keyless.defaults.known(QUIET_WAIT_S) is None:
        remedy = _REMEDY if keyless.exposed else "wait for MongoDB, or correct PHOTO_MONGO_URL"
        log.warning("api.closed", reason="no keys, and MongoDB is not available yet", remedy=remedy)
    await keyless.defaults.known()
    _refuse_or_warn(keyless)
