"""Report a successful backup to a monitor, which alerts when the reports stop."""

from collections.abc import Mapping
from typing import Final

import aiohttp
from yarl import URL

from photo_pipeline.backup.programs import show
from photo_pipeline.errors import SettingsError
from photo_pipeline.runtime.http.request_urls import request_url
from photo_pipeline.runtime.text.user_input import clean

HEARTBEAT_URL: Final = "BACKUP_HEARTBEAT_URL"
TIMEOUT: Final = aiohttp.ClientTimeout(total=30)


def read_heartbeat_url(variables: Mapping[str, str]) -> URL | None:
    """Return the URL, if it is set; raise SettingsError if it is invalid."""
    text = clean(variables.get(HEARTBEAT_URL, ""))
    if not text:
        return None
    try:
        return request_url(text)
    except ValueError:
        raise SettingsError(
            f"{HEARTBEAT_URL}: must be empty, or a URL such as https://monitor.example/ping/1234"
        ) from None


async def send_heartbeat(url: URL) -> None:
    """Request *url*, and show the result. Only the host is shown, because the rest is a secret."""
    try:
        async with aiohttp.ClientSession(timeout=TIMEOUT, trust_env=True) as session:
            response = await session.get(url)
            response.close()
    except aiohttp.ClientConnectorError as error:
        problem = str(error)  # has only the host and the port
    except (aiohttp.ClientError, TimeoutError, ValueError) as error:  # these may quote the URL
        problem = type(error).__name__
    else:
        if response.ok:
            show(f"sent the heartbeat to {url.host}")
            return
        problem = f"status {response.status}"
    show(
        f"warning: the backup is complete, but its heartbeat to {url.host} has failed "
        f"({problem}); check {HEARTBEAT_URL}"
    )
