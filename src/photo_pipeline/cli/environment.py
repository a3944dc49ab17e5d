"""Read the settings that a command needs, and run it.

Nothing is imported before it is needed, so that --help stays quick.
"""

import os
from collections.abc import Collection, Coroutine, Mapping
from typing import TYPE_CHECKING, Any, TypedDict

if TYPE_CHECKING:
    from photo_pipeline.runtime.settings import Settings


def run_async[T](work: Coroutine[Any, Any, T]) -> T:
    import asyncio

    return asyncio.run(work)


def run_interruptible(work: Coroutine[Any, Any, int]) -> int:
    """Return the exit status of *work*. SIGTERM cancels it as Ctrl+C does, so that it cleans up."""
    import asyncio
    import signal

    from photo_pipeline.runtime.lifecycle import SIGNAL_EXIT_BASE

    async def run() -> int:
        task = asyncio.create_task(work)
        asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, task.cancel)
        return await task

    try:
        return asyncio.run(run())
    except asyncio.CancelledError:
        return SIGNAL_EXIT_BASE + signal.SIGTERM


def run_service(work: Coroutine[Any, Any, None]) -> None:
    """Run *work* in uvloop, which has less overhead than asyncio's event loop."""
    import uvloop

    uvloop.run(work)


class ServiceOptions(TypedDict):
    """The URL of the service, and the headers that every request needs."""

    url: str
    headers: Mapping[str, str]


def service(url: str | None) -> ServiceOptions:
    """Return how to call the service: at *url*, else at PHOTO_URL, else on this machine."""
    from photo_pipeline.runtime.http.addresses import local_url
    from photo_pipeline.runtime.settings import read_settings, with_settings_file

    # Read only these variables and their _FILE forms: an invalid server setting must not matter.
    names = ("PHOTO_URL", "PHOTO_HTTP_HOST", "PHOTO_HTTP_PORT", "PHOTO_API_KEY")
    variables = with_settings_file(os.environ).items()
    client_variables = {
        name: value for name, value in variables if name.removesuffix("_FILE") in names
    }
    settings = read_settings(client_variables)
    http = settings.http
    return {
        "url": url or http.url or local_url(http.http_host, http.http_port or 8000),
        "headers": settings.access.key_headers,
    }


def set_up(*, quiet: bool = False, plain: bool = False) -> Settings:
    """Read all settings, and prepare this process.

    By default, a *quiet* process logs only warnings, and a *plain* one logs sentences.
    """
    from photo_pipeline.cli.process_setup import prepare_process
    from photo_pipeline.runtime.settings import read_settings

    settings = read_settings()
    prepare_process(settings, quiet=quiet, plain=plain)
    return settings


def check_start(roles: Collection[str], settings: Settings) -> None:
    """Check ports and files that *roles* need, before any server starts.

    Raises OSError or SettingsError.
    """
    from photo_pipeline.errors import reading_setting
    from photo_pipeline.roles import check_ports
    from photo_pipeline.roles.presets_file import read_plans

    check_ports(roles, settings.http)
    if "api" in roles:
        read_plans(settings)
        if (keys_file := settings.access.api_keys_file) is not None:
            from photo_pipeline.api.access.api_keys.key_file import read_keys

            with reading_setting("PHOTO_API_KEYS_FILE"):
                read_keys(keys_file)
