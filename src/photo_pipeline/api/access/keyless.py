"""Decide which requests an API without keys accepts.

It refuses foreign host names, and is open to other machines only if the operator allows it.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from typing import Final

import structlog
from aiohttp import hdrs, web

from photo_pipeline.api.http.host_names import HostNames, own_host_names
from photo_pipeline.errors import ForeignHostError, SettingsError, StoreUnavailableError
from photo_pipeline.runtime.http.addresses import is_loopback, leads_to_other_machine
from photo_pipeline.runtime.lifecycle import run_in_background
from photo_pipeline.runtime.settings import Settings
from photo_pipeline.storage.mongo.client import READINESS_S, TIMEOUT_MS
from photo_pipeline.storage.mongo.installation.protected_url import ProtectedUrl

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

    hosts: tuple[str, ...] = ("127.0.0.1",)
    names: HostNames = field(default_factory=HostNames)
    allowed: bool = False
    public_url: str = ""
    protected: ProtectedUrl = field(default_factory=ProtectedUrl.absent)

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
        return self.names.include(request.headers.get(hdrs.HOST, ""))

    async def check(self, request: web.Request) -> None:
        """Raise ForeignHostError unless a caller without a key may use the API.

        Raises StoreUnavailableError until MongoDB has confirmed that the site needs no keys.
        """
        is_known = await self.protected.wait(READINESS_S)  # MongoDB may just have become available
        if not is_known or self.protected.url:
            raise StoreUnavailableError("MongoDB has not confirmed that this site needs no keys")
        if self.accepts_host(request):
            return
        host = request.headers.get(hdrs.HOST, "")
        # Log it too, because a browser does not show why a WebSocket was refused.
        log.info("http.foreign_host", host=host, path=request.path)
        raise ForeignHostError(
            f"the API has no keys, and {host} is not one of its names. A public site needs keys: "
            "check PHOTO_SETTINGS_FILE or COMPOSE_FILE, or make one with `photo-pipeline key`. "
            "Without keys, call the API by localhost or an IP address. "
            "See docs/reference/access.md#without-keys"
        )


def keyless_access(settings: Settings, protected: ProtectedUrl) -> KeylessAccess:
    allowed = settings.access.open_to_everybody
    hosts = settings.http.http_host
    names = own_host_names(settings.http, local=allowed)
    public_url = settings.http.public_url.text
    return KeylessAccess(
        hosts=hosts, names=names, allowed=allowed, public_url=public_url, protected=protected
    )


@asynccontextmanager
async def serving_without_keys(keyless: KeylessAccess) -> AsyncIterator[None]:
    """Raise SettingsError if the API must not run without keys; warn if it is open to others.

    If MongoDB is unavailable, the check of its site happens later, and its error cancels the block.
    """
    is_known = await keyless.protected.wait(READINESS_S)
    _refuse_protected_site(keyless.protected)
    _refuse_or_warn_if_open(keyless)
    if is_known:
        yield
        return
    async with run_in_background(_refuse_protected_site_later(keyless.protected)):
        yield


def _refuse_protected_site(protected: ProtectedUrl) -> None:
    if protected.url:
        raise SettingsError(
            f"this database belongs to {protected.url}, which requires API keys, but this process "
            "has none. Set PHOTO_SETTINGS_FILE to the site's settings.env; with Compose, repair "
            "COMPOSE_FILE with `./photo-pipeline up`. For a developer's copy of the database, make "
            "a key with `photo-pipeline key`"
        )


async def _refuse_protected_site_later(protected: ProtectedUrl) -> None:
    if not await protected.wait(QUIET_WAIT_S):
        remedy = "wait for MongoDB, or correct PHOTO_MONGO_URL"
        log.warning("api.closed", reason="no keys, and MongoDB is not available yet", remedy=remedy)
    await protected.wait()
    _refuse_protected_site(protected)


def _refuse_or_warn_if_open(keyless: KeylessAccess) -> None:
    if keyless.is_behind_proxy:
        setting = f"PHOTO_PUBLIC_URL={keyless.public_url}"
    elif not is_loopback(keyless.hosts):
        setting = f"PHOTO_HTTP_HOST={', '.join(keyless.hosts)}"
    else:
        return
    if not keyless.allowed:
        raise SettingsError(
            f"{setting} lets other machines call the API, which has no keys: {_DANGER}. "
            f"Either {_REMEDY}"
        )
    log.warning("api.open_to_everybody", setting=setting, danger=_DANGER)
