"""Run one or several roles in this process."""

import asyncio
from collections.abc import Callable, Collection, Iterable, Sequence
from contextlib import AbstractAsyncContextManager
from functools import partial
from typing import Final

import structlog

from photo_pipeline import __version__
from photo_pipeline.domain.photo import DETECT
from photo_pipeline.domain.values.pipeline import PIPELINE, SUBSCRIBERS
from photo_pipeline.errors import SettingsError
from photo_pipeline.pipeline import extensions
from photo_pipeline.pipeline.extensions import search_role_name
from photo_pipeline.roles.health_reports import report_health
from photo_pipeline.roles.resources import Resources, open_resources
from photo_pipeline.runtime.garbage import freeze_existing_objects
from photo_pipeline.runtime.http.addresses import check_port
from photo_pipeline.runtime.lifecycle import run_in_background, run_until, stop_on_signals
from photo_pipeline.runtime.settings import HttpSettings, Settings
from photo_pipeline.runtime.text.user_input import find_word, split_list

log = structlog.get_logger()

ROLES: Final = ("api", *PIPELINE, *SUBSCRIBERS, "reconcile", "search")
"""The built-in roles. Each stage and subscriber of an installed package is a role too."""
GROUPS: Final = ("workers", "subscribers", "all")

type ApiUrl = str | None
type OpenPart = Callable[[Resources], AbstractAsyncContextManager[ApiUrl]]


def _split_into_parts(roles: Sequence[str]) -> list[list[str]]:
    """Give each role a part of its own, but all stages one part, to share child processes."""
    stages = [role for role in roles if role in extensions.stage_names()]
    parts = [[role] for role in roles if role not in stages]
    return [*parts, stages] if stages else parts


def _import_part(roles: Sequence[str], stop: asyncio.Event) -> OpenPart:
    """Return the function that opens one role, or several stages. Only ``api`` yields a URL.

    Each role is imported on demand, so that a worker does not load the API.
    """
    match roles[0]:
        case "api":
            from photo_pipeline.roles.api import api_role

            return api_role
        case "reconcile":
            from photo_pipeline.roles.reconcile import reconcile_role

            return reconcile_role
        case name if name == search_role_name():
            from photo_pipeline.roles.search import search_role

            return search_role
        case name if name in extensions.subscriber_names():
            from photo_pipeline.roles.subscribers import subscriber_role

            return partial(subscriber_role, name)
        case _:
            from photo_pipeline.roles.consumers import stages_role

            return partial(stages_role, roles, stop=stop)


def expand_roles(wanted: str, subscribers: Collection[str] | None = None) -> tuple[str, ...]:
    """Expand a list of roles and groups to roles, without duplicates.

    Groups include only the chosen *subscribers*. Raises SettingsError if a role is unknown, or is a
    subscriber that was not chosen.
    """
    stages = extensions.stage_names()
    all_subscribers = extensions.subscriber_names()
    all_roles = ("api", *stages, *all_subscribers, "reconcile", search_role_name())
    groups = dict(zip(GROUPS, (stages, all_subscribers, all_roles), strict=True))
    roles_by_name = {role: (role,) for role in all_roles} | groups
    names = [find_word(name, roles_by_name) or name for name in split_list(wanted)]
    unknown_names = [name for name in names if name not in roles_by_name]
    if unknown_names or not names:
        listing = ", ".join(unknown_names) or "(none)"
        raise SettingsError(f"--role: unknown role: {listing}; known: {', '.join(roles_by_name)}")
    disabled_subscribers: set[str] = set()
    if subscribers is not None:
        disabled_subscribers = set(all_subscribers).difference(subscribers)
    roles: dict[str, None] = {}  # an ordered set
    for name in names:
        enabled_roles = [role for role in roles_by_name[name] if role not in disabled_subscribers]
        if not enabled_roles:
            raise SettingsError(f"--role: PHOTO_SUBSCRIBERS leaves out {name}")
        roles |= dict.fromkeys(enabled_roles)
    return tuple(roles)


def check_ports(roles: Iterable[str], settings: HttpSettings) -> None:
    """Raise OSError if another process uses a port that *roles* need."""
    if "api" in roles:
        check_port(settings.http_host, settings.http_port, "PHOTO_HTTP_PORT")
    check_port(settings.health_host, settings.health_port, "PHOTO_HEALTH_PORT")


async def run_roles(
    roles: Iterable[str],
    settings: Settings,
    stop: asyncio.Event,
    on_ready: Callable[[ApiUrl], None] = lambda _: None,
) -> None:
    """Run *roles* concurrently until *stop*, and let each finish its work in progress.

    When all roles have started, *on_ready* is called with the API's URL, or None without the API.
    If a role fails, the others shut down gracefully, and its error is raised.
    """
    roles = tuple(roles)
    log.info("process.starting", roles=",".join(roles), version=__version__)
    parts = _split_into_parts(roles)
    # Imports block the event loop, so they must end before the time limit of a connection begins.
    openers = [_import_part(part, stop) for part in parts]
    urls: list[ApiUrl] = []

    async def run(part: Sequence[str], open_part: OpenPart, resources: Resources) -> None:
        try:
            if DETECT in part and settings.work.unsafe_model:
                from photo_pipeline.pipeline.model_download.download import download_classifier

                await run_until(stop, download_classifier())
                if stop.is_set():
                    return
            async with open_part(resources) as url:
                urls.append(url)
                if len(urls) == len(parts) and not stop.is_set():  # this part was the last
                    resources.health.started()
                    freeze_existing_objects()
                    api_url = next(filter(None, urls), None)
                    on_ready(api_url)
                await stop.wait()
        finally:
            stop.set()

    async with (
        open_resources(settings, roles) as resources,
        run_in_background(
            report_health(
                resources.health,
                resources.stores.health_reports,
                resources.worker,
                resources.metrics,
            )
        ),
    ):
        runs = [run(part, opener, resources) for part, opener in zip(parts, openers, strict=True)]
        results = await asyncio.gather(*runs, return_exceptions=True)
    for part, result in zip(parts, results, strict=True):
        if isinstance(result, BaseException):
            log.error(
                "role.failed", role=",".join(part), error=str(result) or type(result).__name__
            )
            raise result
    log.info("process.stopped")


async def run_until_signal(roles: Iterable[str], settings: Settings) -> None:
    with stop_on_signals() as stop:
        await run_roles(roles, settings, stop)
